package io.kintsugi.storage.object.encryption;

import io.kintsugi.common.encryption.CipherLayout.ReadPlan;
import io.kintsugi.common.encryption.DataKey;
import io.kintsugi.common.encryption.EncryptionMetadata;
import io.kintsugi.common.transfer.ContentReader;
import io.kintsugi.common.transfer.ContentSource;
import io.kintsugi.contract.model.object.ByteRange;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.stream.BufferLease;
import io.kintsugi.storage.object.support.OrderedComputeQueue;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The plaintext of an encrypted object, on top of a source that handles only ciphertext.
///
/// The source must verify the block tags although the cipher authenticates too. A data key outlives
/// the retirement of a leaked cluster key, so only the tags stop its holder from forging data.
public final class DecryptingContentSource implements ContentSource {
  private final RuntimeEnvironment env;
  private final ContentSource stored;
  private final ObjectInfo info;
  private final DataKey key;

  /// The last header that was read separately. The next range is likely to need it too.
  private @Nullable PartHeader lastHeader;

  private record PartHeader(ByteRange.Slice range, Buffer bytes) {}

  private DecryptingContentSource(
      RuntimeEnvironment env, ContentSource stored, ObjectInfo info, DataKey key) {
    this.env = env;
    this.stored = stored;
    this.info = info;
    this.key = key;
  }

  /// Returns the plaintext of an object, which is `stored` itself if the object has no key.
  public static ContentSource plaintextOf(
      RuntimeEnvironment env, ContentSource stored, ObjectInfo info, @Nullable DataKey key) {
    return key == null ? stored : new DecryptingContentSource(env, stored, info, key);
  }

  @Override
  public ContentReader open(long offset, long lengthBytes) {
    return new DecryptingReader(new ByteRange.Slice(offset, lengthBytes));
  }

  @Override
  public long memoryBytes(long lengthBytes) {
    return stored.memoryBytes(lengthBytes) + DecryptingStream.memoryBytes(lengthBytes);
  }

  private final class DecryptingReader implements ContentReader {
    private final ReadPlan plan;
    private final DecryptingStream stream;
    private final OrderedComputeQueue queue = new OrderedComputeQueue(env);
    private @Nullable ContentReader headerReader;
    private @Nullable ContentReader bodyReader;
    private boolean closed;

    DecryptingReader(ByteRange.Slice range) {
      plan = EncryptionMetadata.layout(info).plan(range);
      stream = new DecryptingStream(key, plan);
    }

    /// Decrypts a stripe in one task, while the source reads ahead.
    @Override
    public Future<List<Buffer>> next() {
      if (closed) {
        return Future.failedFuture(cancelled());
      }
      var reader = bodyReader;
      return reader == null
          ? openBody().compose(_ -> next())
          : reader.next().compose(this::decryptOrEnd);
    }

    private Future<Void> openBody() {
      var range = plan.header();
      Future<?> started =
          range == null
              ? Future.succeededFuture()
              : readHeader(range).compose(header -> decrypt(List.of(header)));
      return started.map(_ -> {
        var body = plan.body();
        bodyReader = stored.open(body.offset(), body.lengthBytes());
        return null;
      });
    }

    private Future<Buffer> readHeader(ByteRange.Slice range) {
      if (lastHeader != null && lastHeader.range().equals(range)) {
        return Future.succeededFuture(lastHeader.bytes());
      }
      var header = Buffer.buffer();
      headerReader = stored.open(range.offset(), range.lengthBytes());
      return headerReader
          .transferTo(bytes -> {
            header.appendBuffer(bytes);
            BufferLease.release(bytes);
            return Future.succeededFuture();
          })
          .map(_ -> {
            lastHeader = new PartHeader(range, header);
            return header;
          });
    }

    private Future<List<Buffer>> decryptOrEnd(List<Buffer> ciphertext) {
      if (ciphertext.isEmpty()) {
        stream.finish();
        return Future.succeededFuture(List.of());
      }
      return decrypt(ciphertext)
          .compose(blocks -> blocks.isEmpty() ? next() : Future.succeededFuture(blocks));
    }

    private Future<List<Buffer>> decrypt(List<Buffer> ciphertext) {
      if (closed) {
        ciphertext.forEach(BufferLease::release);
        return Future.failedFuture(cancelled());
      }
      int lengthBytes = ciphertext.stream().mapToInt(Buffer::length).sum();
      return queue.submit(lengthBytes, () -> stream.update(ciphertext));
    }

    private static KintsugiException cancelled() {
      return KintsugiException.cancelled("The read was cancelled");
    }

    @Override
    public void close() {
      closed = true;
      // A task may still be writing to the stream's block.
      var _ =
          queue.submit(
              0,
              () -> {
                stream.close();
                return null;
              });
      if (headerReader != null) {
        headerReader.close();
      }
      if (bodyReader != null) {
        bodyReader.close();
      }
    }
  }
}
