package io.kintsugi.driver.s3;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.s3.client.S3ClientRequest;
import io.kintsugi.driver.support.PathValidator;
import io.vertx.core.http.HttpMethod;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/// Emulates a root and directories on S3 with marker objects. Their existence is cached so that
/// most writes need no extra request.
final class S3DirectoryEmulator {
  /// A deleted root may go unnoticed for this long.
  private static final Duration REMEMBERED = Duration.ofSeconds(2);

  private static final int KNOWN_MAX = 20_000;

  private final S3BucketOperations place;

  /// Directories known to exist under the cached root. Stale entries are harmless: a removed
  /// directory was empty and reappears with its first key.
  private final Set<String> known = ConcurrentHashMap.newKeySet();

  /// Directories whose marker this driver created. Cleared when full.
  private final Set<String> made = ConcurrentHashMap.newKeySet();

  private volatile @Nullable Seen seen;

  private record Seen(String identity, long atNanos, long toldNanos) {}

  S3DirectoryEmulator(S3BucketOperations place) {
    this.place = place;
  }

  /// Returns the root's identity, or fails with [DriverError.NotFound]. The cache is bypassed after
  /// any NotFound error, since a missing root could be its cause.
  String identity() throws DriverException {
    place.requireOpen("");
    var last = seen;
    if (last != null
        && System.nanoTime() - last.atNanos() < REMEMBERED.toNanos()
        && place.missedNothingSince(last.toldNanos())) {
      return last.identity();
    }
    var found = lookAtRoot();
    if (found == null) {
      throw new DriverException(new DriverError.NotFound(""));
    }
    return found;
  }

  /// Checks bucket access and reads the root's identity. Returns null if there is no root.
  @Nullable String lookAtRoot() throws DriverException {
    var at = System.nanoTime();
    requireBucket();
    var found = rootIdentity();
    var before = seen;
    if (found == null || before == null || !before.identity().equals(found)) {
      known.clear();
    }
    seen = found == null ? null : new Seen(found, at, System.nanoTime());
    return found;
  }

  private void requireBucket() throws DriverException {
    var response = place.send("", S3ClientRequest.of(HttpMethod.HEAD, ""));
    var bucket = "bucket " + place.settings().bucket();
    switch (response.status()) {
      case 404 ->
          throw new DriverException(new DriverError.Misconfigured("", bucket + " does not exist"));
      case 400, 401, 403 ->
          throw new DriverException(
              new DriverError.Misconfigured("", "access to " + bucket + " was denied; check the credentials and region"));
      default -> place.done("", response);
    }
  }

  private @Nullable String rootIdentity() throws DriverException {
    var response = place.send("", S3ClientRequest.of(HttpMethod.GET, place.markKey("")));
    if (!response.isMissing()) {
      return place.done("", response).body().toString(UTF_8);
    }
    // A prefix populated by other applications is a valid root without a marker.
    var settings = place.settings();
    return place.hasKeys("") ? settings.bucket() + "/" + settings.prefix() : null;
  }

  void forget() {
    seen = null;
    known.clear();
  }

  /// Fails with [DriverError.NotFound] for `name` if the directory does not exist.
  void require(String directory, String name) throws DriverException {
    identity();
    if (!directory.isEmpty() && !isThere(directory)) {
      throw new DriverException(new DriverError.NotFound(name));
    }
  }

  private boolean isThere(String directory) throws DriverException {
    if (known.contains(directory)) {
      return true;
    }
    boolean there = place.hasKeys(directory);
    if (there) {
      remember(directory);
    }
    return there;
  }

  private void remember(String directory) {
    if (known.size() >= KNOWN_MAX) {
      known.clear();
    }
    known.add(directory);
  }

  /// Creates a directory whose parent exists. Idempotent.
  void make(String directory) throws DriverException {
    place.key(directory);
    require(PathValidator.directory(directory), directory);
    if (isThere(directory)) {
      return;
    }
    if (place.isFile(directory)) {
      throw new DriverException(new DriverError.Exists(directory));
    }
    place.ask(
        directory, S3ClientRequest.of(HttpMethod.PUT, place.markKey(directory)).body(new byte[0]));
    remember(directory);
    if (made.size() >= KNOWN_MAX) {
      made.clear();
    }
    made.add(directory);
  }

  /// Drops a directory from the caches and returns whether this driver created its marker.
  boolean unmake(String directory) {
    known.remove(directory);
    return made.remove(directory);
  }

  /// Creates a file's parent directory if necessary, but no further ancestors.
  void makeFor(String name) throws DriverException {
    var directory = PathValidator.directory(name);
    if (directory.isEmpty()) {
      identity();
    } else if (known.contains(directory)) {
      identity();
      // identity() clears the cache if the root has changed.
      if (!known.contains(directory)) {
        make(directory);
      }
    } else {
      make(directory);
    }
  }
}
