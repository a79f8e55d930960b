package io.kintsugi.contract.model.checksum;

/// What the checksum of an object was computed from.
public enum ChecksumType {
  /// The concatenated checksums of the parts.
  COMPOSITE,
  /// The data.
  FULL_OBJECT
}
