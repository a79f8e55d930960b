package io.kintsugi.s3.form;

import static java.nio.file.StandardOpenOption.CREATE_NEW;
import static java.nio.file.StandardOpenOption.DELETE_ON_CLOSE;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;
import static java.util.Objects.requireNonNull;

import io.kintsugi.core.FailureCode;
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
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.Callable;
import javax.crypto.Cipher;
import javax.crypto.KeyGenerator;
import javax.crypto.SecretKey;
import javax.crypto.spec.GCMParameterSpec;
import org.jspecify.annotations.Nullable;

/// Holds the file of a form upload until its size is known, which storage needs before the first
/// byte. The size cannot be derived from Content-Length, because fields may follow the file.
///
/// The latest block stays in memory, so a small file never reaches the disk. Earlier blocks go to
/// an unlinked temporary file, which disappears even if the process crashes. They are sealed with
/// AES-GCM under a key that exists only in memory, so the disk sees no plaintext and damage is
/// detected. Callers run one operation at a time.
final class FormFileSpool {
  private static final int BLOCK_BYTES = 128 * 1024;

  private static final int TAG_BITS = 128;
  private static final int NONCE_BYTES = 12;

  private record Block(long position, int sealedBytes) {}

  private final Vertx vertx;
  private final Path directory;
  private final FormSpoolSpace space;
  private final Deque<Block> blocks = new ArrayDeque<>();
  private Buffer tail = Buffer.buffer();
  private long sizeBytes;
  private long fileBytes;
  private long reservedBytes;
  private Future<?> lastOperation = Future.succeededFuture();
  private boolean closed;
  private @Nullable FileChannel file;
  private @Nullable SecretKey key;

  FormFileSpool(Vertx vertx, Path directory) {
    this.vertx = vertx;
    this.directory = directory;
    space = FormSpoolSpace.of(vertx);
  }

  void append(byte[] bytes, int offset, int length) {
    tail.appendBytes(bytes, offset, length);
    sizeBytes += length;
  }

  long sizeBytes() {
    return sizeBytes;
  }

  boolean needsFlush() {
    return tail.length() >= BLOCK_BYTES;
  }

  /// Moves the appended bytes to the disk. Fails with STORAGE_ERROR if [FormSpoolSpace] has no room
  /// for them.
  Future<Void> flush() {
    var plaintext = tail;
    long position = fileBytes;
    tail = Buffer.buffer();
    return runBlocking(() -> write(plaintext.getBytes(), position))
        .onSuccess(block -> {
          blocks.add(block);
          fileBytes += block.sealedBytes();
        })
        .mapEmpty();
  }

  private Block write(byte[] plaintext, long position)
      throws IOException, GeneralSecurityException {
    if (file == null) {
      key = KeyGenerator.getInstance("AES").generateKey();
      var path = Files.createDirectories(directory).resolve("form-" + UUID.randomUUID());
      file = FileChannel.open(path, CREATE_NEW, READ, WRITE, DELETE_ON_CLOSE);
    }
    var volume = directory.toFile();
    space.reserve(plaintext.length, volume.getUsableSpace(), volume.getTotalSpace());
    reservedBytes += plaintext.length;
    var sealed = ByteBuffer.wrap(newCipher(Cipher.ENCRYPT_MODE, position).doFinal(plaintext));
    while (sealed.hasRemaining()) {
      file.write(sealed, position + sealed.position());
    }
    return new Block(position, sealed.capacity());
  }

  /// Removes and returns the next block, or an empty buffer at the end.
  Future<Buffer> take() {
    var block = blocks.poll();
    if (block != null) {
      return runBlocking(() -> read(block));
    }
    var last = tail;
    tail = Buffer.buffer();
    return Future.succeededFuture(last);
  }

  private Buffer read(Block block) throws IOException, GeneralSecurityException {
    var sealed = ByteBuffer.allocate(block.sealedBytes());
    while (sealed.hasRemaining()) {
      if (requireNonNull(file).read(sealed, block.position() + sealed.position()) < 0) {
        throw new EOFException("The temporary file of a form upload is truncated");
      }
    }
    var plaintext = newCipher(Cipher.DECRYPT_MODE, block.position()).doFinal(sealed.array());
    return ZeroCopyBuffers.wrap(plaintext, 0, plaintext.length);
  }

  /// The position of a block is its nonce.
  private Cipher newCipher(int mode, long position) throws GeneralSecurityException {
    var cipher = Cipher.getInstance("AES/GCM/NoPadding");
    var nonce = ByteBuffer.allocate(NONCE_BYTES).putLong(position).array();
    cipher.init(mode, requireNonNull(key), new GCMParameterSpec(TAG_BITS, nonce));
    return cipher;
  }

  private <T> Future<T> runBlocking(Callable<T> operation) {
    if (closed) {
      return Future.failedFuture(
          KintsugiException.of(FailureCode.CANCELLED, "The form upload has ended"));
    }
    var result = vertx.executeBlocking(operation, false);
    lastOperation = result;
    return result.map(Objects::requireNonNull);
  }

  /// Frees the disk space once the current operation has finished.
  void close() {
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
