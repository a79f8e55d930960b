package io.kintsugi.maintenance.scan.task;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.core.Pure;
import io.kintsugi.core.format.PackName;
import io.kintsugi.core.format.StoragePaths;
import java.net.URLDecoder;
import java.net.URLEncoder;
import java.util.List;
import java.util.Locale;

/// The part of the store that one scan task covers. Unit ids sort in scan order: in a full scan
/// partitions come before packs, and other scans prefix each id with its rank.
@Pure
public sealed interface ScanUnit {
  /// The shard files of one partition, on every origin.
  record Partition(String name) implements ScanUnit {
    @Override
    public String id() {
      return name;
    }
  }

  /// One pack of one origin.
  record Pack(String originId, String pack) implements ScanUnit {
    @Override
    public String id() {
      return pack + SEPARATOR + originId;
    }

    /// Returns an id that sorts by the pack's number, after all plain ids. Names start with a write
    /// session of one origin, so in their order a scan would read one disk at a time.
    public String interleavedId() {
      long number = PackName.parse(pack).map(PackName::number).orElse(0L);
      var digits = Long.toString(1_000_000_000 + (number % 1_000_000_000)).substring(1);
      return "~" + digits + RANK_SEPARATOR + id();
    }
  }

  /// All packs of one origin, checked by name and size only.
  record PackInventory(String originId) implements ScanUnit {
    @Override
    public String id() {
      return ALL_PACKS + SEPARATOR + originId;
    }
  }

  /// The shard files of one partition on one origin.
  record OriginPartition(String originId, String name) implements ScanUnit {
    @Override
    public String id() {
      return name + SEPARATOR + originId;
    }
  }

  /// The segments between two positions of one of [ScanSpec#sources()].
  record Range(int source, String after, String until) implements ScanUnit {
    @Override
    public String id() {
      return RANGE
          + source
          + ":"
          + URLEncoder.encode(after, UTF_8)
          + ":"
          + URLEncoder.encode(until, UTF_8);
    }
  }

  /// Individual segments, on every origin.
  record Segments(List<String> writeIds) implements ScanUnit {
    public Segments {
      writeIds = List.copyOf(writeIds);
    }

    @Override
    public String id() {
      return SEGMENTS + String.join(",", writeIds);
    }
  }

  int RANK_DIGITS = 10;
  char RANK_SEPARATOR = '#';
  String RANGE = "range:";
  String SEGMENTS = "segments:";
  char SEPARATOR = '@';
  String ALL_PACKS = "packs";

  String id();

  /// Returns an id that sorts by `rank`.
  default String rankedId(int rank) {
    return String.format(Locale.ROOT, "%010d%c%s", rank, RANK_SEPARATOR, id());
  }

  static int rankOf(String rankedId) {
    return Integer.parseInt(rankedId.substring(0, RANK_DIGITS));
  }

  /// Returns the partition or pack of this name on one origin.
  static ScanUnit onOrigin(String originId, String name) {
    return StoragePaths.isPartition(name)
        ? new OriginPartition(originId, name)
        : new Pack(originId, name);
  }

  static ScanUnit parse(String id) {
    if (id.indexOf(RANK_SEPARATOR) == RANK_DIGITS) {
      return parse(id.substring(RANK_DIGITS + 1));
    }
    if (id.startsWith(SEGMENTS)) {
      return new Segments(List.of(id.substring(SEGMENTS.length()).split(",", -1)));
    }
    if (id.startsWith(RANGE)) {
      var parts = id.split(":", -1);
      return new Range(
          Integer.parseInt(parts[1]),
          URLDecoder.decode(parts[2], UTF_8),
          URLDecoder.decode(parts[3], UTF_8));
    }
    int separatorIndex = id.indexOf(SEPARATOR);
    if (separatorIndex < 0) {
      return new Partition(id);
    }
    var packName = id.substring(0, separatorIndex);
    var origin = id.substring(separatorIndex + 1);
    return packName.equals(ALL_PACKS) ? new PackInventory(origin) : onOrigin(origin, packName);
  }
}
