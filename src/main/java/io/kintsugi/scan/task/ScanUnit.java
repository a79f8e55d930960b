package io.kintsugi.scan.task;

import io.kintsugi.core.Pure;

/// The part of the store that one scan task covers. Unit ids sort in scan order: partitions, then
/// packs.
@Pure
public sealed interface ScanUnit {
  /// The shard files of one partition, on every origin.
  record Leaf(String name) implements ScanUnit {
    @Override
    public String text() {
      return name;
    }
  }

  /// One pack of one origin.
  record Pack(String originId, String pack) implements ScanUnit {
    @Override
    public String text() {
      return pack + AT + originId;
    }
  }

  /// All packs of one origin, checked by name and size only.
  record PacksOf(String originId) implements ScanUnit {
    @Override
    public String text() {
      return ALL_PACKS + AT + originId;
    }
  }

  char AT = '@';
  String ALL_PACKS = "packs";

  String text();

  static ScanUnit parse(String text) {
    int at = text.indexOf(AT);
    if (at < 0) {
      return new Leaf(text);
    }
    var what = text.substring(0, at);
    var origin = text.substring(at + 1);
    return what.equals(ALL_PACKS) ? new PacksOf(origin) : new Pack(origin, what);
  }
}
