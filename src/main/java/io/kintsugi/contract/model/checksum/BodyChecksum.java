package io.kintsugi.contract.model.checksum;

import org.jspecify.annotations.Nullable;

/// The checksum of an uploaded or copied body.
///
/// @param lengthBytes the number of bytes that it covers, which is needed to combine CRCs
public record BodyChecksum(ObjectChecksum checksum, long lengthBytes) {
  /// Returns the form that is stored in the catalog and sent as the trailer of a body stream.
  public static @Nullable String encode(@Nullable BodyChecksum body) {
    return body == null
        ? null
        : body.checksum.algorithm() + ":" + body.checksum.value() + ":" + body.lengthBytes;
  }

  /// The inverse of [#encode].
  public static @Nullable BodyChecksum decode(@Nullable String text) {
    if (text == null) {
      return null;
    }
    var fields = text.split(":", -1);
    return new BodyChecksum(
        new ObjectChecksum(ChecksumAlgorithm.valueOf(fields[0]), fields[1]),
        Long.parseLong(fields[2]));
  }

  public static @Nullable ObjectChecksum checksumOf(@Nullable BodyChecksum body) {
    return body == null ? null : body.checksum;
  }
}
