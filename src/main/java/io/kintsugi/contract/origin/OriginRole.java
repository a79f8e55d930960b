package io.kintsugi.contract.origin;

import io.kintsugi.contract.model.LabeledEnum;

/// Whether an origin stores shards or exposes existing user files.
public enum OriginRole implements LabeledEnum {
  SHARDS,
  FILES;

  @Override
  public String toString() {
    return label();
  }
}
