package io.kintsugi.contract.model.checksum;

import java.util.Locale;
import org.jspecify.annotations.Nullable;

/// The algorithms of the `x-amz-checksum-<name>` headers. The names are stored in the catalog.
public enum ChecksumAlgorithm {
  CRC32(4),
  CRC32C(4),
  CRC64NVME(8),
  MD5(16),
  SHA1(20),
  SHA256(32),
  SHA512(64);

  private final int widthBytes;
  private final String header;

  ChecksumAlgorithm(int widthBytes) {
    this.widthBytes = widthBytes;
    header = "x-amz-checksum-" + name().toLowerCase(Locale.ROOT);
  }

  public int widthBytes() {
    return widthBytes;
  }

  public String header() {
    return header;
  }

  /// Returns the name of the XML element that holds a checksum of this algorithm.
  public String element() {
    return "Checksum" + name();
  }

  /// Returns whether the checksum of a multipart object can have the given type. Only CRCs can be
  /// combined into the checksum of the full object, and S3 defines no composite CRC64NVME.
  public boolean supports(ChecksumType type) {
    return switch (this) {
      case CRC32, CRC32C -> true;
      case CRC64NVME -> type == ChecksumType.FULL_OBJECT;
      case MD5, SHA1, SHA256, SHA512 -> type == ChecksumType.COMPOSITE;
    };
  }

  /// Returns null if the header does not name a supported checksum.
  public static @Nullable ChecksumAlgorithm fromHeader(String header) {
    for (var algorithm : values()) {
      if (algorithm.header.equalsIgnoreCase(header)) {
        return algorithm;
      }
    }
    return null;
  }
}
