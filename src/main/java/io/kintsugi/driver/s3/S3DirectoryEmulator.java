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

/// Root and folders, where only keys are. What was seen of them is remembered, so that not every
/// writing asks for its folder first.
final class S3DirectoryEmulator {
  /// For so long a root that vanished may still be taken for one that is there.
  private static final Duration REMEMBERED = Duration.ofSeconds(2);

  private static final int KNOWN_MAX = 20_000;

  private final S3BucketOperations place;

  /// Folders of the root that was seen last. One that another node takes away was empty, and is
  /// there again with the first key below it.
  private final Set<String> known = ConcurrentHashMap.newKeySet();

  /// Folders whose marks were made here, of which some are forgotten.
  private final Set<String> made = ConcurrentHashMap.newKeySet();

  private volatile @Nullable Seen seen;

  /// @param atNanos before it was asked for
  /// @param toldNanos after it
  private record Seen(String identity, long atNanos, long toldNanos) {}

  S3DirectoryEmulator(S3BucketOperations place) {
    this.place = place;
  }

  /// Of the root; fails if it is not there. What is missing may be so because the root is, so it is
  /// looked for anew after that.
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

  /// Asks whether the bucket is there and ours to use, then for the root's mark; null if there is
  /// no root.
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
          throw new DriverException(new DriverError.Misconfigured("", "there is no " + bucket));
      case 400, 401, 403 ->
          throw new DriverException(
              new DriverError.Misconfigured("", "the server lets us not use " + bucket));
      default -> place.done("", response);
    }
  }

  private @Nullable String rootIdentity() throws DriverException {
    var response = place.send("", S3ClientRequest.of(HttpMethod.GET, place.markKey("")));
    if (!response.isMissing()) {
      return place.done("", response).body().toString(UTF_8);
    }
    // Others' keys may stand there, below which a root was never made.
    var settings = place.settings();
    return place.hasKeys("") ? settings.bucket() + "/" + settings.prefix() : null;
  }

  void forget() {
    seen = null;
    known.clear();
  }

  /// Fails if a folder is not there.
  ///
  /// @param name that is worked on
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

  /// Makes a folder in one that is there.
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

  /// Whether the mark of a folder was made here, and is to go with it.
  boolean unmake(String directory) {
    known.remove(directory);
    return made.remove(directory);
  }

  /// Makes the folder of a file, if only that is missing.
  void makeFor(String name) throws DriverException {
    var directory = PathValidator.directory(name);
    if (directory.isEmpty()) {
      identity();
    } else if (known.contains(directory)) {
      identity();
      // What was known of another root is forgotten by now.
      if (!known.contains(directory)) {
        make(directory);
      }
    } else {
      make(directory);
    }
  }
}
