package io.kintsugi.contract.access;

import io.kintsugi.contract.model.LabeledEnum;

/// What a credential may do in a bucket or tree. Each level includes the ones before it.
public enum GrantLevel implements LabeledEnum {
  /// List and read objects.
  READ,
  /// Write and delete objects.
  WRITE,
  /// Create, configure and delete the bucket.
  OWNER;

  public boolean includes(GrantLevel other) {
    return compareTo(other) >= 0;
  }
}
