package io.kintsugi.core.format;

import java.util.HexFormat;
import java.util.Optional;
import java.util.regex.Pattern;

/// Builds and parses shard paths. Paths are relative to the origin root and use `/`.
public final class StoragePaths {
  public static final String OBJECTS = "objects";
  public static final int PARTITIONS = 4096;

  private static final Pattern PARTITION = Pattern.compile("[0-9a-f]{3}");

  /// The length of `<write id>.<two-digit index>.<attempt id>`.
  private static final int FILE_NAME_CHARS = 2 * WriteId.TEXT_CHARS + 4;

  private StoragePaths() {}

  /// The name of a shard file. It includes the attempt id, so no name is ever written twice.
  public record ShardName(WriteId writeId, int index, WriteId attemptId) {
    public ShardName {
      FormatStrings.require(
          index >= 0 && index < ErasureGeometry.MAX_K + ErasureGeometry.MAX_M,
          "Shard index out of range");
    }

    public String partition() {
      return StoragePaths.partition(writeId);
    }

    public String fileName() {
      return writeId
          + "."
          + (char) ('0' + index / 10)
          + (char) ('0' + index % 10)
          + "."
          + attemptId;
    }

    public String path() {
      return partitionPath(partition()) + "/" + fileName();
    }

    @Override
    public String toString() {
      return path();
    }
  }

  /// Returns the partition of a write as three hexadecimal digits. All its shards use the same one,
  /// as do runs of 256 consecutive writes.
  public static String partition(WriteId writeId) {
    return partition((int) (writeId.session() + (writeId.counter() >>> 8)) & (PARTITIONS - 1));
  }

  /// Formats a partition number from 0 to 4095.
  public static String partition(int number) {
    FormatStrings.require(number >= 0 && number < PARTITIONS, "Partition number out of range");
    return HexFormat.of().toHexDigits(number, 3);
  }

  public static boolean isPartition(String name) {
    return PARTITION.matcher(name).matches();
  }

  public static String partitionPath(String partition) {
    return OBJECTS + "/" + partition;
  }

  public static String shardPath(WriteId writeId, int index, WriteId attemptId) {
    return new ShardName(writeId, index, attemptId).path();
  }

  public static String shardPath(String writeId, int index, String attemptId) {
    return shardPath(WriteId.parse(writeId), index, WriteId.parse(attemptId));
  }

  /// Parses a path; empty if it is not a shard path or is in the wrong partition.
  public static Optional<ShardName> parse(String path) {
    int slash = path.lastIndexOf('/');
    if (slash < 0) {
      return Optional.empty();
    }
    return parseFileName(path.substring(slash + 1))
        .filter(name -> {
          var directory = partitionPath(name.partition());
          return slash == directory.length() && path.startsWith(directory);
        });
  }

  /// Parses a name without its directory; empty if it is not a shard name.
  public static Optional<ShardName> parseFileName(String name) {
    int dot = WriteId.TEXT_CHARS;
    if (name.length() != FILE_NAME_CHARS
        || name.charAt(dot) != '.'
        || name.charAt(dot + 3) != '.') {
      return Optional.empty();
    }
    var writeId = name.substring(0, dot);
    var attemptId = name.substring(dot + 4);
    int tens = name.charAt(dot + 1) - '0';
    int ones = name.charAt(dot + 2) - '0';
    int index = 10 * tens + ones;
    boolean isShard =
        WriteId.isValid(writeId)
            && WriteId.isValid(attemptId)
            && tens >= 0
            && ones >= 0
            && ones <= 9
            && index < ErasureGeometry.MAX_K + ErasureGeometry.MAX_M;
    return isShard
        ? Optional.of(new ShardName(WriteId.parse(writeId), index, WriteId.parse(attemptId)))
        : Optional.empty();
  }
}
