package io.kintsugi.storage.importer.copy;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.core.stream.ZeroCopyBuffers;
import io.vertx.core.buffer.Buffer;
import java.security.MessageDigest;
import java.util.HexFormat;
import java.util.List;

/// Computes the ETag of content with known part sizes. Used by one thread at a time.
public final class EtagCalculator {
  private final List<Long> partSizes;
  private final MessageDigest part = Digests.newDigest("MD5");
  private final MessageDigest parts = Digests.newDigest("MD5");
  private int index;
  private long partBytes;

  /// @param partSizes empty for content that was not uploaded in parts
  public EtagCalculator(List<Long> partSizes) {
    this.partSizes = partSizes;
  }

  public EtagCalculator update(Buffer buffer) {
    var bytes = ZeroCopyBuffers.view(buffer);
    while (index < partSizes.size() - 1 && partBytes + bytes.remaining() > partSizes.get(index)) {
      int length = (int) (partSizes.get(index++) - partBytes);
      part.update(bytes.slice(bytes.position(), length));
      bytes.position(bytes.position() + length);
      parts.update(part.digest());
      partBytes = 0;
    }
    partBytes += bytes.remaining();
    part.update(bytes);
    return this;
  }

  /// Call it only once.
  public String finish() {
    if (partSizes.isEmpty()) {
      return HexFormat.of().formatHex(part.digest());
    }
    // The last part may be empty.
    for (; index < partSizes.size(); index++) {
      parts.update(part.digest());
    }
    return HexFormat.of().formatHex(parts.digest()) + "-" + partSizes.size();
  }
}
