package io.kintsugi.tool.extract;

import io.kintsugi.core.format.FileCipher;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/// A shard, pack or journal file of a [SourceDisk], decrypted if the origin is encrypted.
record SourceFile(FileChannel channel, @Nullable FileCipher cipher) implements AutoCloseable {
  long size() throws IOException {
    return channel.size();
  }

  /// Returns fewer than `length` bytes if the file ends before.
  byte[] read(long offset, int length) throws IOException {
    var buffer = ByteBuffer.allocate(Math.clamp(size() - offset, 0, length));
    return fill(offset, buffer) ? buffer.array() : Arrays.copyOf(buffer.array(), buffer.position());
  }

  /// Returns false if the file ends before the buffer is full.
  boolean fill(long offset, ByteBuffer buffer) throws IOException {
    if (cipher == null) {
      readStored(buffer, offset);
    } else {
      cipher.read(this::readStored, buffer, offset);
    }
    return !buffer.hasRemaining();
  }

  private int readStored(ByteBuffer buffer, long offset) throws IOException {
    int total = 0;
    for (int read = 0; read >= 0 && buffer.hasRemaining(); total += Math.max(0, read)) {
      read = channel.read(buffer, offset + total);
    }
    return total;
  }

  @Override
  public void close() throws IOException {
    channel.close();
  }
}
