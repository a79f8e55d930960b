package io.kintsugi.format;

import org.jspecify.annotations.Nullable;

/// The format of a segment's shards, as numbered in their headers, the manifest and the catalog.
public enum ShardFormat {
  /// Blocks have only a checksum. Existing shards are read and healed, but no segment is created.
  UNTAGGED(1),
  /// Every block also has a keyed tag.
  TAGGED(2);

  /// The format of new segments.
  public static final ShardFormat CURRENT = TAGGED;

  private final int number;

  ShardFormat(int number) {
    this.number = number;
  }

  public int number() {
    return number;
  }

  public static ShardFormat of(int number) {
    var format = find(number);
    if (format == null) {
      throw new IllegalArgumentException("Unknown shard format " + number);
    }
    return format;
  }

  /// Returns null if this build does not know the format.
  static @Nullable ShardFormat find(long number) {
    for (var format : values()) {
      if (format.number == number) {
        return format;
      }
    }
    return null;
  }
}
