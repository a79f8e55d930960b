package io.kintsugi.storage.origin.marker;

import io.kintsugi.contract.catalog.CatalogOriginContract.OriginRow;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.core.format.FileCipher;
import io.kintsugi.core.format.FormatMismatch;
import io.kintsugi.core.format.JournalFileName;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.OriginMarker;
import io.kintsugi.core.format.SealedKeyRing;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.EncryptingDriver;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.origin.io.IoTask;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// What a shard origin's marker says about keys: whether the origin is encrypted, and which version
/// of the key ring it has. Thread-safe.
///
/// An origin takes only data whose key generation is in its own marker, so that the origin and the
/// cluster key are enough to read it.
public final class OriginKeyState {
  private record Seen(OriginMarker marker, int newestGeneration) {}

  private final KeyRing keys;
  private final StorageDriver backend;
  private final StorageDriver encrypting;
  private final boolean mustEncrypt;
  private volatile @Nullable Seen seen;

  public OriginKeyState(KeyRing keys, StorageDriver backend, boolean mustEncrypt) {
    this.keys = keys;
    this.backend = backend;
    this.mustEncrypt = mustEncrypt;
    encrypting = new EncryptingDriver(backend, keys);
  }

  /// A marker can turn encryption on, for a disk that is named only by its path, but never off.
  public boolean isEncrypted() {
    var last = seen;
    return mustEncrypt || (last != null && last.marker.encrypted());
  }

  /// Returns whether the origin's definition asks for encryption.
  boolean mustEncrypt() {
    return mustEncrypt;
  }

  /// Returns the driver for everything but the marker.
  public StorageDriver driver() {
    return isEncrypted() ? encrypting : backend;
  }

  /// Records an authentic marker, and learns its ring if that is newer.
  ///
  /// @param ofThisStore takes the ring even if it is not related to the node's
  void record(OriginMarker marker, boolean ofThisStore) {
    var ring = marker.keyRing();
    var last = seen;
    if (ring != null) {
      keys.offer(ring, ofThisStore);
    }
    if (last == null || !last.marker.equals(marker) || last.newestGeneration < 0) {
      var generations = ring == null ? keys.generations() : keys.open(ring);
      seen = new Seen(marker, generations == null ? -1 : generations.newest());
    }
  }

  /// Returns why the origin cannot be used as it is defined, or null.
  @Nullable String findProblem(OriginMarker marker) {
    if (mustEncrypt && !marker.encrypted()) {
      return "the origin was created without encryption; set encrypt_at_rest to false for it";
    }
    return marker.encrypted() && !FileCipher.isAvailable()
        ? "an encrypted origin needs libcrypto.so.3; install OpenSSL 3"
        : null;
  }

  public boolean hasSeen(@Nullable String incarnation) {
    var last = seen;
    return last != null && last.marker.incarnation().equals(incarnation);
  }

  /// Returns the newest of the node's generations that the marker has, or -1 if that is not known.
  public int generation() {
    var last = seen;
    var held = keys.sealed();
    var ring = last == null ? null : last.marker.keyRing();
    boolean unrelated = held != null && (ring == null || ring.lineage() != held.lineage());
    return last == null || unrelated ? -1 : last.newestGeneration;
  }

  public boolean accepts(int generation) {
    return keys.sealed() == null
        || (generation <= generation() && keys.findGeneration(generation) != null);
  }

  public boolean acceptsNewData() {
    return accepts(keys.generations().active());
  }

  public boolean isOutdated() {
    var last = seen;
    return last != null && isOutdated(last.marker);
  }

  /// Only an earlier version of the same ring may be overwritten. Any other has keys of its own.
  private boolean isOutdated(OriginMarker marker) {
    var held = keys.sealed();
    return held != null && marker.keyRing() != null && held.isNewerThan(marker.keyRing());
  }

  /// Returns whether an earlier release would still accept the origin.
  public boolean hasOlderFormat() {
    var last = seen;
    return last != null && last.marker.format() < FormatMismatch.CURRENT;
  }

  public boolean needsNewMarker() {
    var last = seen;
    return last != null && needsReplacement(last.marker);
  }

  private boolean needsReplacement(OriginMarker marker) {
    return isOutdated(marker)
        || (marker.format() < FormatMismatch.CURRENT
            && Objects.equals(marker.keyRing(), keys.sealed()));
  }

  /// Encodes a marker with the node's ring. The result is deterministic.
  byte[] encode(String clusterId, OriginRow row, boolean encrypted) {
    // The ring and the signing key must be of the same version.
    synchronized (keys) {
      return new OriginMarker(
              clusterId, row.originId(), row.incarnation(), row.created(), encrypted, keys.sealed())
          .encode(keys.current());
    }
  }

  /// Replaces an outdated marker, unless another disk has taken the origin's place. Blocks.
  void update(String clusterId, OriginRow row) throws DriverException {
    var stored = backend.readSmall(OriginMarker.FILE_NAME, OriginMarker.MAX_BYTES + 1);
    if (!(OriginMarker.decode(stored, clusterId, keys)
            instanceof OriginMarker.Decoded.Authentic(var marker))
        || !marker.incarnation().equals(row.incarnation())
        || !needsReplacement(marker)) {
      return;
    }
    var bytes = encode(clusterId, row, marker.encrypted());
    if (isOutdated(marker)) {
      writeSpare();
      CrashPoint.KEYS_SPARE_WRITTEN.hit();
    }
    try {
      replaceMarker(bytes);
    } catch (DriverException e) {
      if (!(e.error() instanceof DriverError.NoSpace)) {
        throw e;
      }
      // The journal waits for the marker, and no space is freed without the journal.
      backend.remove(JournalFileName.BALLAST_PATH);
      backend.flushDirectory(JournalFileName.DIRECTORY);
      replaceMarker(bytes);
    }
    CrashPoint.MARKER_REPLACED.hit();
    backend.flushDirectory("");
  }

  private void replaceMarker(byte[] bytes) throws DriverException {
    try (var file = backend.createReplacing(OriginMarker.FILE_NAME, bytes.length)) {
      file.write(ByteBuffer.wrap(bytes));
      CrashPoint.MARKER_WRITTEN.hit();
      file.publish();
    } catch (DriverException e) {
      // Some SFTP servers cannot rename one file over another.
      if (!(e.error() instanceof DriverError.Misconfigured)) {
        throw e;
      }
      SpareMarker.rewrite(backend, bytes);
    }
  }

  /// Returns whether a marker that a crash has torn was restored. Blocks.
  boolean restoreTornMarker() throws DriverException {
    return SpareMarker.restore(backend, keys);
  }

  /// Stores the ring a second time, so that `extract` can do without the marker. Blocks.
  void writeSpare() throws DriverException {
    var ring = keys.sealed();
    if (ring != null) {
      backend.remove(SealedKeyRing.SPARE_PATH);
      backend.createSmall(
          SealedKeyRing.SPARE_PATH, ring.toString().getBytes(StandardCharsets.US_ASCII));
    }
  }

  /// Returns whether the spare ring belongs to another store. Blocks.
  boolean hasForeignSpare() throws DriverException {
    var held = keys.sealed();
    var stored =
        IoTask.unlessMissing(
            () -> backend.readSmall(SealedKeyRing.SPARE_PATH, OriginMarker.MAX_BYTES), new byte[0]);
    try {
      return held != null
          && SealedKeyRing.parse(new String(stored, StandardCharsets.US_ASCII)).lineage()
              != held.lineage();
    } catch (IllegalArgumentException _) {
      return false;
    }
  }
}
