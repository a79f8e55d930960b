package io.kintsugi.contract.model.bucket;

import io.kintsugi.contract.model.LabeledEnum;

/// When a write is acknowledged before its shards on remote origins are durable.
public enum RemoteWriteMode implements LabeledEnum {
  /// Never, unless the remote origin fails.
  WAIT,
  /// If the other shards include a spare one.
  DEFER,
  /// If the other shards are enough to read the data.
  DEFER_WITHOUT_SPARE
}
