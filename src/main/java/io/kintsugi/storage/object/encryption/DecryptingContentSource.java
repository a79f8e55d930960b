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
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.stream.BufferLease;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.util.ArrayList;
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
    return stored.memoryBytes(lengthBytes) + CipherStream.memoryBytes(lengthBytes);
  }

  private final class DecryptingReader implements ContentReader {
    private final ReadPlan plan;
    private final DecryptingStream stream;
    private List<Buffer> plaintext = new ArrayList<>();
    private @Nullable ContentReader headerReader;
    private @Nullable ContentReader bodyReader;
    private boolean ended;
    private boolean closed;

    DecryptingReader(ByteRange.Slice range) {
      plan = EncryptionMetadata.layout(info).plan(range);
      stream = new DecryptingStream(env, key, plan, this::collect);
    }

    private Future<Void> collect(Buffer bytes) {
      if (bytes.length() > 0) {
        plaintext.add(bytes);
      }
      return Future.succeededFuture();
    }

    /// Returns what has been decrypted so far, while later batches are still in progress.
    @Override
    public Future<List<Buffer>> next() {
      if (closed) {
        return Future.failedFuture(KintsugiException.cancelled("The read was cancelled"));
      }
      if (ended || !plaintext.isEmpty()) {
        var buffers = plaintext;
        plaintext = new ArrayList<>();
        return Future.succeededFuture(buffers);
      }
      var reader = bodyReader;
      var progress = reader == null ? openBody() : reader.next().compose(this::decrypt);
      return progress.compose(_ -> next());
    }

    private Future<Void> openBody() {
      var range = plan.header();
      var started =
          range == null ? Future.<Void>succeededFuture() : readHeader(range).compose(stream::write);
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

    private Future<Void> decrypt(List<Buffer> ciphertext) {
      if (ciphertext.isEmpty()) {
        ended = true;
        return stream.finish();
      }
      return SequentialFutures.forEach(
          ciphertext,
          bytes -> {
            var writable = stream.write(bytes);
            BufferLease.release(bytes);
            return writable;
          });
    }

    @Override
    public void close() {
      closed = true;
      if (headerReader != null) {
        headerReader.close();
      }
      if (bodyReader != null) {
        bodyReader.close();
      }
    }
  }
}
