package io.kintsugi.storage.importer.copy;

import io.kintsugi.common.checksum.CrcCombiner;
import io.kintsugi.contract.model.checksum.ChecksumAlgorithm;
import io.kintsugi.core.stream.ZeroCopyBuffers;
import io.vertx.core.buffer.Buffer;
import java.util.Collection;
import java.util.zip.CRC32C;

/// The length and CRC-32C of some content. It is fast enough for an event loop.
public final class ContentCrc {
  private final CRC32C crc = new CRC32C();
  private long lengthBytes;

  public void update(Buffer bytes) {
    crc.update(ZeroCopyBuffers.view(bytes));
    lengthBytes += bytes.length();
  }

  /// Returns whether this content is these parts, one after the other.
  public boolean consistsOf(Collection<ContentCrc> parts) {
    var combined = new CrcCombiner(ChecksumAlgorithm.CRC32C);
    parts.forEach(part -> combined.append(part.crc.getValue(), part.lengthBytes));
    return combined.value() == crc.getValue()
        && parts.stream().mapToLong(part -> part.lengthBytes).sum() == lengthBytes;
  }
}
