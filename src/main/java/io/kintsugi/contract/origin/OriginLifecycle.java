package io.kintsugi.contract.origin;

import io.kintsugi.contract.model.LabeledEnum;

/// The state of a shard origin's catalog row.
public enum OriginLifecycle implements LabeledEnum {
  /// The marker may not be durable yet.
  NEW,
  READY,
  /// A tombstone that prevents reuse of the id.
  REMOVED;

  @Override
  public String toString() {
    return label();
  }
}
