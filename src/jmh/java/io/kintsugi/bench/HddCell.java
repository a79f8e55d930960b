package io.kintsugi.bench;

import java.nio.file.FileSystems;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;

/// One measurement of [HddBenchmark], such as `get-1m-16` or `rebuild-64m-polled`.
///
/// @param variant a number of streams, or the name of the [Clients] beside background work
record HddCell(Operation operation, String size, String variant) {
  enum Operation {
    PUT,
    MULTIPART,
    GET,
    GETPARTS,
    DELETE,
    QUIET,
    SCAN,
    DEEP,
    REBUILD,
    GC,
    IDLE,
    /// From the fast storage class to the hard disks.
    TRANSITION,
    /// In a bucket of the fast storage class.
    FASTPUT,
    FASTGET,
    /// In a pool of only the fast disks.
    ALLFASTPUT,
    ALLFASTGET
  }

  enum Clients {
    IDLE,
    LOAD,
    POLLED
  }

  /// The cells of a group run in this order on one server, which starts with empty disks.
  static final List<List<HddCell>> GROUPS =
      List.of(
          group("put-64m-1,4,16 multipart-64m-8 getparts-64m-1"),
          group("put-4k-1,16 put-128k-1,16 put-256k-1,16 put-1m-1,16 put-4m-1,16 put-1m-64"),
          group(
              "get-64m-1,4,16 deep-64m-idle,load,polled rebuild-64m-idle,load,polled"
                  + " transition-64m-idle"),
          group(
              "get-1m-1,16 quiet-1m-load scan-1m-idle,load deep-1m-idle,load,polled"
                  + " rebuild-1m-idle,load,polled transition-1m-idle,load"
                  + " delete-1m-16 gc-1m-idle"),
          group("get-256k-1,16 get-4k-1,16"),
          group("fastput-4k-16 fastget-4k-16"),
          group("allfastput-4k-16 allfastget-4k-16"),
          group("idle-1m-idle"));

  private static List<HddCell> group(String names) {
    var cells = new ArrayList<HddCell>();
    for (var name : names.split(" ")) {
      var parts = name.split("-");
      var operation = Operation.valueOf(parts[0].toUpperCase(Locale.ROOT));
      for (var variant : parts[2].split(",")) {
        cells.add(new HddCell(operation, parts[1], variant));
      }
    }
    return List.copyOf(cells);
  }

  int sizeBytes() {
    return Integer.parseInt(size, 0, size.length() - 1, 10) << (size.endsWith("k") ? 10 : 20);
  }

  boolean isLarge() {
    return size.equals("64m");
  }

  /// Returns the number of objects that are stored for cells that read or delete.
  int storedObjects() {
    return switch (size) {
      case "4k" -> 2048;
      case "256k" -> 1536;
      case "1m" -> 1024;
      default -> 24;
    };
  }

  int streams() {
    return Integer.parseInt(variant);
  }

  Clients clients() {
    return Clients.valueOf(variant.toUpperCase(Locale.ROOT));
  }

  boolean coversWholeDisk() {
    return Set.of(Operation.SCAN, Operation.DEEP, Operation.REBUILD).contains(operation);
  }

  /// Returns whether the cell needs Kintsugi, and fast disks beside the emulated ones.
  boolean usesFastDisks() {
    return EnumSet.range(Operation.TRANSITION, Operation.ALLFASTGET).contains(operation);
  }

  boolean isAllFast() {
    return operation == Operation.ALLFASTPUT || operation == Operation.ALLFASTGET;
  }

  boolean matches(String glob) {
    return FileSystems.getDefault().getPathMatcher("glob:" + glob).matches(Path.of(toString()));
  }

  @Override
  public String toString() {
    return operation.name().toLowerCase(Locale.ROOT) + "-" + size + "-" + variant;
  }
}
