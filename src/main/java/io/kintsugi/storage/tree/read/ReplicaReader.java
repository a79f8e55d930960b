package io.kintsugi.storage.tree.read;

import io.kintsugi.common.transfer.ContentReader;
import io.kintsugi.common.transfer.StreamContentReader;
import io.kintsugi.contract.origin.BlockChecksums;
import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.contract.origin.OriginFileReadContract.ReadFile;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.diagnostics.RequestWaits;
import io.kintsugi.storage.tree.lookup.FileReplica;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Reads a range of one replica, with one request for each page of its checksums.
public final class ReplicaReader implements ContentReader {
  private final RuntimeEnvironment env;
  private final FileReplica replica;
  private final @Nullable BlockChecksumPager checksums;
  private final long endOffset;
  private final int windowBytes;
  private @Nullable ContentReader stream;
  private long offset;
  private long streamEndOffset;
  private boolean closed;

  /// @param checksums null to read without verification
  public ReplicaReader(
      RuntimeEnvironment env,
      FileReplica replica,
      @Nullable BlockChecksumPager checksums,
      long offset,
      long endOffset,
      int windowBytes) {
    this.env = env;
    this.replica = replica;
    this.checksums = checksums;
    this.offset = offset;
    this.endOffset = endOffset;
    this.windowBytes = windowBytes;
  }

  @Override
  public Future<List<Buffer>> next() {
    if (stream != null) {
      return RequestWaits.atOrigin(replica.originId()).during(stream.next()).compose(this::advance);
    }
    return checksums == null || offset == endOffset
        ? request(null, endOffset)
        : checksums
            .find(offset, endOffset)
            .compose(page -> request(page.checksums(), page.endOffset()));
  }

  private Future<List<Buffer>> request(@Nullable BlockChecksums expected, long toOffset) {
    if (closed) {
      return Future.failedFuture(KintsugiException.cancelled("The read was cancelled"));
    }
    streamEndOffset = toOffset;
    stream =
        new StreamContentReader(
            env,
            windowBytes,
            ticket ->
                env.bus()
                    .request(
                        OriginFileReadContract.READ_FILE.at(replica.originId()),
                        new ReadFile(
                            replica.path(),
                            replica.source().path(),
                            replica.fingerprint(),
                            offset,
                            toOffset - offset,
                            expected,
                            ticket)));
    return next();
  }

  private Future<List<Buffer>> advance(List<Buffer> buffers) {
    for (var buffer : buffers) {
      offset += buffer.length();
    }
    if (buffers.isEmpty() ? offset != streamEndOffset : offset > streamEndOffset) {
      return Future.failedFuture(
          KintsugiException.unavailable("The replica returned an unexpected number of bytes"));
    }
    if (buffers.isEmpty() && offset < endOffset) {
      stream = null;
      return next();
    }
    return Future.succeededFuture(buffers);
  }

  @Override
  public void close() {
    closed = true;
    if (stream != null) {
      stream.close();
    }
  }
}
