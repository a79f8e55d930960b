package io.kintsugi.driver.s3;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.TempFileNames;
import io.kintsugi.driver.s3.client.S3ClientRequest;
import io.kintsugi.driver.s3.client.S3ClientResponse;
import io.vertx.core.http.HttpMethod;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Determines once whether the server enforces `If-None-Match: *`, by writing a temporary key
/// twice. Some servers accept the header but ignore it.
final class S3ConditionalWriteProbe {
  private static final Logger LOG = LoggerFactory.getLogger(S3ConditionalWriteProbe.class);

  private final S3BucketOperations place;
  private volatile @Nullable Boolean refuses;

  S3ConditionalWriteProbe(S3BucketOperations place) {
    this.place = place;
  }

  boolean refusesSecond() throws DriverException {
    var known = refuses;
    if (known == null) {
      known = look();
    }
    return known;
  }

  private synchronized boolean look() throws DriverException {
    var known = refuses;
    if (known != null) {
      return known;
    }
    var name = TempFileNames.beside("");
    boolean found;
    try {
      found = accepts(name) && isRefused(name);
    } finally {
      place.send(name, S3ClientRequest.of(HttpMethod.DELETE, place.key(name)));
    }
    if (!found) {
      LOG.warn("S3 server limitation bucket={} detail={}", place.settings().bucket(), LIMIT);
    }
    refuses = found;
    return found;
  }

  private static final String LIMIT =
      "the server does not support conditional writes, so each new key is checked for existence first";

  private boolean accepts(String name) throws DriverException {
    var response = put(name);
    if (response.status() == 501 || response.status() == 400) {
      return false;
    }
    place.done(name, response);
    return true;
  }

  private boolean isRefused(String name) throws DriverException {
    var response = put(name);
    if (response.status() == 412) {
      return true;
    }
    place.done(name, response);
    return false;
  }

  private S3ClientResponse put(String name) throws DriverException {
    return place.send(
        name,
        S3ClientRequest.of(HttpMethod.PUT, place.key(name))
            .header("if-none-match", "*")
            .body("probe".getBytes(UTF_8)));
  }

  List<String> limits() {
    var all = new ArrayList<String>();
    var known = refuses;
    if (known != null && !known) {
      all.add(LIMIT);
    }
    return all;
  }
}
