package io.kintsugi.storage.driver.support;

import java.io.Closeable;
import java.io.IOException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Closes resources during cleanup, logging failures instead of throwing them.
public final class Closeables {
  private static final Logger LOG = LoggerFactory.getLogger(Closeables.class);

  private Closeables() {}

  public static void closeQuietly(Closeable resource) {
    try {
      resource.close();
    } catch (IOException | RuntimeException e) {
      LOG.debug("Failed to close resource error={}", e.getClass().getSimpleName());
    }
  }
}
