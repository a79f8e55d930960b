package io.kintsugi.scan.task;

import io.kintsugi.core.Pure;

/// The part of the store that one scan task covers. Unit ids sort in scan order: partitions, then
/// packs.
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
  }

  /// All packs of one origin, checked by name and size only.
  record PackInventory(String originId) implements ScanUnit {
    @Override
    public String id() {
      return ALL_PACKS + SEPARATOR + originId;
    }
  }

  char SEPARATOR = '@';
  String ALL_PACKS = "packs";

  String id();

  static ScanUnit parse(String id) {
    int separatorIndex = id.indexOf(SEPARATOR);
    if (separatorIndex < 0) {
      return new Partition(id);
    }
    var packName = id.substring(0, separatorIndex);
    var origin = id.substring(separatorIndex + 1);
    return packName.equals(ALL_PACKS) ? new PackInventory(origin) : new Pack(origin, packName);
  }
}
