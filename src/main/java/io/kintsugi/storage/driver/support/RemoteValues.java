package io.kintsugi.storage.driver.support;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.core.Pure;
import io.kintsugi.core.UntrustedText;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver.Entry;
import io.kintsugi.storage.driver.StorageDriver.Identity;
import io.kintsugi.storage.driver.StorageDriver.Kind;
import io.kintsugi.storage.driver.StorageDriver.Space;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/// Checks the names, sizes, times and tags that a server reports, before they reach arithmetic, a
/// path on another origin or the catalog.
@Pure
public final class RemoteValues {
  /// The limit of common file systems, which count bytes or UTF-16 units.
  private static final int MAX_FILE_NAME_CHARS = 255;

  private static final int MAX_TAG_CHARS = 256;
  private static final int MAX_IDENTITY_CHARS = 4096;
  private static final long MAX_FILE_BYTES = 1L << 50;

  /// The capacities of a thousand origins can be added without overflow.
  private static final long MAX_CAPACITY_BYTES = 1L << 53;

  private static final Instant MIN_TIME = Instant.parse("1900-01-01T00:00:00Z");
  private static final Instant MAX_TIME = Instant.parse("2200-01-01T00:00:00Z");

  /// Marks a name that cannot be addressed. Decoders also substitute it for invalid bytes.
  private static final char REPLACEMENT_CHAR = '\uFFFD';

  private RemoteValues() {}

  /// Returns the name of a file system's entry, with U+FFFD for the parts that no file system could
  /// have stored.
  public static String fileName(String name) {
    if (name.length() <= MAX_FILE_NAME_CHARS && PathValidator.isSegment(name)) {
      return name;
    }
    return UntrustedText.truncate(name, MAX_FILE_NAME_CHARS)
            .replace('/', REPLACEMENT_CHAR)
            .replace('\0', REPLACEMENT_CHAR)
        + REPLACEMENT_CHAR;
  }

  /// Returns the entry that reports a name which no path can denote.
  public static Entry unusableName(String name) {
    var label = fileName(name + " ") + OriginFileReadContract.UNUSABLE_NAME;
    return new Entry(label, Kind.OTHER, 0, Instant.EPOCH, null);
  }

  /// Returns the entry for a valid name. It is unreadable if the size is impossible.
  public static Entry entry(
      String name, Kind kind, long sizeBytes, Instant modified, @Nullable String tag) {
    var time = isPlausible(modified) ? modified : Instant.EPOCH;
    if (kind != Kind.FILE) {
      return new Entry(name, kind, 0, time, null);
    }
    return isValidSize(sizeBytes)
        ? new Entry(name, kind, sizeBytes, time, tag == null ? null : tag(tag))
        : new Entry(name, Kind.UNREADABLE, 0, time, null);
  }

  /// Returns the size, or fails with `DriverError.Io` if no file can have it.
  public static long requireSize(String name, long sizeBytes) throws DriverException {
    if (!isValidSize(sizeBytes)) {
      throw DriverException.io(name, "the server reported an invalid size: " + sizeBytes);
    }
    return sizeBytes;
  }

  private static boolean isValidSize(long sizeBytes) {
    return sizeBytes >= 0 && sizeBytes <= MAX_FILE_BYTES;
  }

  public static boolean isPlausible(Instant time) {
    return time.isAfter(MIN_TIME) && time.isBefore(MAX_TIME);
  }

  /// Tags are only compared, so a hash can stand in for one that is unfit to store.
  private static String tag(String tag) {
    boolean storable = tag.length() <= MAX_TAG_CHARS && UntrustedText.printable(tag).equals(tag);
    return storable ? tag : Digests.sha256Hex(tag);
  }

  /// Hashes a key that the catalog cannot store.
  public static Identity identity(String key) {
    boolean storable = key.length() <= MAX_IDENTITY_CHARS && key.indexOf('\0') < 0;
    return new Identity(storable ? key : Digests.sha256Hex(key));
  }

  /// Returns a capacity whose free space is between zero and the total. Servers without a limit
  /// report a huge total, which counts as unknown.
  public static Space space(long totalBytes, long freeBytes, long freeInodes) {
    if (totalBytes < 0 || totalBytes > MAX_CAPACITY_BYTES) {
      return Space.UNKNOWN;
    }
    long maxFreeBytes = totalBytes == 0 ? MAX_CAPACITY_BYTES : totalBytes;
    return new Space(totalBytes, Math.clamp(freeBytes, 0, maxFreeBytes), Math.max(-1, freeInodes));
  }
}
