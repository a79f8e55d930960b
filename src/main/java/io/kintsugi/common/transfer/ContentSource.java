package io.kintsugi.common.transfer;

import io.kintsugi.core.format.StripeLayout;

/// The content of one object version or file, of which a transfer reads one range after another. It
/// holds no data between them.
public interface ContentSource {
  /// The previous reader must be closed or at its end.
  ContentReader open(long offset, long lengthBytes);

  /// Estimates the peak memory use of a reader of this length.
  long memoryBytes(long lengthBytes);

  /// Returns where a read that includes this offset should end, so that it uses all of its last
  /// block.
  default long blockEnd(long offset) {
    return offset + StripeLayout.PAYLOAD_BYTES;
  }
}
