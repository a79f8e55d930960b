package io.kintsugi.common.spool;

import static java.nio.file.StandardOpenOption.CREATE_NEW;
import static java.nio.file.StandardOpenOption.DELETE_ON_CLOSE;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;
import static java.util.Objects.requireNonNull;

import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.stream.ZeroCopyBuffers;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.Callable;
import javax.crypto.Cipher;
import javax.crypto.KeyGenerator;
import javax.crypto.SecretKey;
import javax.crypto.spec.GCMParameterSpec;
import org.jspecify.annotations.Nullable;

/// Holds a request body, or a part of one, until it can be stored.
///
/// Appended bytes stay in memory until they are flushed, so a small body never reaches the disk.
/// The file is unlinked and disappears even if the process crashes. Its records are sealed with
/// AES-GCM under a key that exists only in memory, so the disk sees no plaintext and damage is
/// detected. Each record is preceded by its length. Callers run one operation at a time.
public final class SpoolFile {
  private static final int MAX_RECORD_BYTES = 32 * 1024;
  private static final int TAG_BYTES = 16;
  private static final int NONCE_BYTES = 12;
  private static final int RECORD_OVERHEAD_BYTES = Integer.BYTES + TAG_BYTES;

  /// The free space is checked once for this many bytes.
  private static final int RESERVATION_BYTES = 1 << 20;

  private final Vertx vertx;
  private final Path directory;
  private final SpoolSpace space;
  private Buffer tail = Buffer.buffer(0);
  private long sizeBytes;
  private long fileBytes;
  private long readPosition;
  private long reservedBytes;
  private Future<?> lastOperation = Future.succeededFuture();
  private boolean closed;
  private @Nullable FileChannel file;
  private @Nullable SecretKey key;
  private @Nullable Cipher cipher;

  public SpoolFile(Vertx vertx, Path directory) {
    this.vertx = vertx;
    this.directory = directory;
    space = SpoolSpace.of(vertx);
  }

  public void append(byte[] bytes, int offset, int length) {
    tail.appendBytes(bytes, offset, length);
    sizeBytes += length;
  }

  public void append(Buffer bytes) {
    tail.appendBuffer(bytes);
    sizeBytes += bytes.length();
  }

  public long sizeBytes() {
    return sizeBytes;
  }

  public int unflushedBytes() {
    return tail.length();
  }

  /// Moves the appended bytes to the disk. Fails with STORAGE_ERROR if [SpoolSpace] has no room for
  /// them. After any failure the content can still be taken, but must not be flushed again, which
  /// would reuse a nonce.
  public Future<Void> flush() {
    var plaintext = tail;
    return runBlocking(() -> write(ZeroCopyBuffers.view(plaintext)))
        .map(writtenBytes -> {
          fileBytes += writtenBytes;
          tail = Buffer.buffer(0);
          return null;
        });
  }

  private int write(ByteBuffer plaintext) throws IOException, GeneralSecurityException {
    if (file == null) {
      key = KeyGenerator.getInstance("AES").generateKey();
      cipher = Cipher.getInstance("AES/GCM/NoPadding");
      var path = Files.createDirectories(directory).resolve("body-" + UUID.randomUUID());
      file = FileChannel.open(path, CREATE_NEW, READ, WRITE, DELETE_ON_CLOSE);
    }
    int records = Math.ceilDiv(plaintext.remaining(), MAX_RECORD_BYTES);
    var sealed = ByteBuffer.allocate(plaintext.remaining() + records * RECORD_OVERHEAD_BYTES);
    reserveUpTo(fileBytes + sealed.capacity());
    var record = new byte[Math.min(plaintext.remaining(), MAX_RECORD_BYTES)];
    while (plaintext.hasRemaining()) {
      int lengthBytes = Math.min(plaintext.remaining(), MAX_RECORD_BYTES);
      plaintext.get(record, 0, lengthBytes);
      initCipher(Cipher.ENCRYPT_MODE, fileBytes + sealed.position())
          .doFinal(ByteBuffer.wrap(record, 0, lengthBytes), sealed.putInt(lengthBytes));
    }
    sealed.flip();
    while (sealed.hasRemaining()) {
      file.write(sealed, fileBytes + sealed.position());
    }
    return sealed.limit();
  }

  private void reserveUpTo(long bytes) {
    if (bytes > reservedBytes) {
      long addedBytes = Math.max(bytes - reservedBytes, RESERVATION_BYTES);
      var volume = directory.toFile();
      space.reserve(addedBytes, volume.getUsableSpace(), volume.getTotalSpace());
      reservedBytes += addedBytes;
    }
  }

  /// Removes and returns the next bytes, or an empty buffer at the end.
  ///
  /// @param maxBytes how much to read from the disk, but at least one record of up to 32 KiB
  public Future<Buffer> take(int maxBytes) {
    if (readPosition < fileBytes) {
      return runBlocking(() -> read(Math.max(maxBytes, MAX_RECORD_BYTES + RECORD_OVERHEAD_BYTES)));
    }
    var last = tail;
    tail = Buffer.buffer(0);
    return Future.succeededFuture(last);
  }

  private Buffer read(int maxBytes) throws IOException, GeneralSecurityException {
    var sealed = ByteBuffer.allocate((int) Math.min(maxBytes, fileBytes - readPosition));
    while (sealed.hasRemaining()) {
      if (requireNonNull(file).read(sealed, readPosition + sealed.position()) < 0) {
        throw new EOFException("The temporary file of an upload is truncated");
      }
    }
    var plaintext = ByteBuffer.allocate(sealed.capacity());
    int position = 0;
    while (position + Integer.BYTES <= sealed.capacity()) {
      int lengthBytes = sealed.getInt(position);
      if (lengthBytes <= 0 || lengthBytes > sealed.capacity() - position - RECORD_OVERHEAD_BYTES) {
        break;
      }
      initCipher(Cipher.DECRYPT_MODE, readPosition + position)
          .doFinal(sealed.slice(position + Integer.BYTES, lengthBytes + TAG_BYTES), plaintext);
      position += lengthBytes + RECORD_OVERHEAD_BYTES;
    }
    if (position == 0) {
      throw new IOException("The temporary file of an upload is damaged");
    }
    readPosition += position;
    return ZeroCopyBuffers.wrap(plaintext.array(), 0, plaintext.position());
  }

  /// The position of a record is its nonce.
  private Cipher initCipher(int mode, long position) throws GeneralSecurityException {
    var nonce = ByteBuffer.allocate(NONCE_BYTES).putLong(position).array();
    requireNonNull(cipher)
        .init(mode, requireNonNull(key), new GCMParameterSpec(TAG_BYTES * Byte.SIZE, nonce));
    return cipher;
  }

  private <T> Future<T> runBlocking(Callable<T> operation) {
    if (closed) {
      return Future.failedFuture(KintsugiException.cancelled("The upload has ended"));
    }
    var result = vertx.executeBlocking(operation, false);
    lastOperation = result;
    return result.map(Objects::requireNonNull);
  }

  /// Frees the disk space once the current operation has finished.
  public void close() {
    if (closed) {
      return;
    }
    closed = true;
    lastOperation.onComplete(_ -> {
      space.release(reservedBytes);
      var channel = file;
      if (channel != null) {
        vertx.executeBlocking(
            () -> {
              channel.close();
              return channel;
            },
            false);
      }
    });
  }
}
