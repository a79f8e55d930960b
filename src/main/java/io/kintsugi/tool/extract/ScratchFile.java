package io.kintsugi.tool.extract;

import static java.nio.file.StandardOpenOption.DELETE_ON_CLOSE;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import com.google.crypto.tink.subtle.AesGcmJce;
import com.google.crypto.tink.subtle.Random;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;

/// A temporary file that leaves nothing readable behind, even after a kill. It is unlinked as soon
/// as it is open, and encrypted with a key that exists only in memory.
final class ScratchFile {
  static final int PAGE_BYTES = 4096;

  private final AesGcmJce cipher = new AesGcmJce(Random.randBytes(32));
  private final FileChannel channel;
  private long end;

  /// The place of a block in the file.
  record Extent(long offset, int length, int capacity) {
    static final Extent NONE = new Extent(0, 0, 0);
  }

  ScratchFile(Path directory) throws IOException, GeneralSecurityException {
    var path = Files.createTempFile(directory, TargetDirectory.TEMPORARY_PREFIX, null);
    channel = FileChannel.open(path, READ, WRITE, DELETE_ON_CLOSE);
  }

  /// Replaces a block, in place if it fits.
  Extent write(Extent old, byte[] block) throws IOException, GeneralSecurityException {
    var buffer = ByteBuffer.wrap(cipher.encrypt(block, new byte[0]));
    int length = buffer.remaining();
    var extent = new Extent(old.offset(), length, old.capacity());
    if (length > old.capacity()) {
      extent = new Extent(end, length, Math.ceilDiv(length, PAGE_BYTES) * PAGE_BYTES);
      end += extent.capacity();
    }
    while (buffer.hasRemaining()) {
      channel.write(buffer, extent.offset() + buffer.position());
    }
    return extent;
  }

  byte[] read(Extent extent) throws IOException, GeneralSecurityException {
    var buffer = ByteBuffer.allocate(extent.length());
    new SourceFile(channel, null).fill(extent.offset(), buffer);
    return cipher.decrypt(buffer.array(), new byte[0]);
  }

  void close() {
    TargetDirectory.closeQuietly(channel);
  }
}
