package io.kintsugi.origin.registry;

import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Vertx;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Reopens an unhealthy origin when its credential or certificate files change, so that key
/// rotation needs no restart. Also retries origins that failed to open.
public final class CredentialReloader {
  private static final Logger LOG = LoggerFactory.getLogger(CredentialReloader.class);
  private static final String FILE = "_file";

  /// An origin that failed to open is retried after this time even if no file changed.
  private static final Duration REST = Duration.ofMinutes(5);

  /// The fingerprints of an origin's files when it was last opened.
  private record Opened(Map<String, String> files, long atNanos) {}

  private final RuntimeEnvironment env;
  private final Vertx vertx;
  private final OriginRegistry registry;
  private final Map<String, Opened> opened = new HashMap<>();

  public CredentialReloader(RuntimeEnvironment env, Vertx vertx, OriginRegistry registry) {
    this.env = env;
    this.vertx = vertx;
    this.registry = registry;
  }

  public void look() {
    for (var entry : registry.entries()) {
      var definition = entry.definition();
      if (definition.enabled()) {
        vertx
            .executeBlocking(() -> files(definition), false)
            .onSuccess(files -> consider(entry, files));
      }
    }
  }

  /// Returns modification time and size for each `*_file` setting, keyed by path. Blocks.
  private static Map<String, String> files(OriginDefinition definition) {
    var files = new TreeMap<String, String>();
    definition
        .settings()
        .forEach((name, value) -> {
          if (name.endsWith(FILE)) {
            files.put(value, stamp(Path.of(value)));
          }
        });
    return files;
  }

  private static String stamp(Path file) {
    try {
      return Files.getLastModifiedTime(file) + " " + Files.size(file);
    } catch (IOException e) {
      return "";
    }
  }

  private void consider(OriginRegistryEntry entry, Map<String, String> files) {
    var id = entry.definition().id();
    long now = env.nanos();
    var before = opened.computeIfAbsent(id, _ -> new Opened(files, now));
    var state = entry.told();
    boolean changed = !files.equals(before.files());
    boolean refused = !entry.isServed() && state.flags().contains(OriginState.MISCONFIGURED);
    boolean due = refused && now - before.atNanos() > REST.toNanos();
    if (!due && !(changed && (refused || state.health().equals("unhealthy")))) {
      return;
    }
    opened.put(id, new Opened(files, now));
    LOG.info("Reopening origin origin={} reason={}", id, changed ? "credential files changed" : "previous attempt failed");
    registry
        .alone(id, () -> registry.release(entry).compose(_ -> registry.serve(entry)))
        .onFailure(cause ->
            LOG.debug("Failed to reopen origin origin={} error={}", id, KintsugiException.from(cause).text()));
  }
}
