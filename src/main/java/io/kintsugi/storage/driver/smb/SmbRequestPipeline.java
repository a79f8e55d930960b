package io.kintsugi.storage.driver.smb;

import com.hierynomus.mserref.NtStatus;
import com.hierynomus.mssmb2.SMB2Dialect;
import com.hierynomus.mssmb2.SMB2Packet;
import com.hierynomus.mssmb2.SMBApiException;
import com.hierynomus.mssmb2.messages.SMB2ReadRequest;
import com.hierynomus.mssmb2.messages.SMB2ReadResponse;
import com.hierynomus.mssmb2.messages.SMB2WriteRequest;
import com.hierynomus.mssmb2.messages.SMB2WriteResponse;
import com.hierynomus.protocol.commons.buffer.Buffer;
import com.hierynomus.protocol.commons.concurrent.Futures;
import com.hierynomus.protocol.transport.TransportException;
import com.hierynomus.smbj.common.SMBRuntimeException;
import com.hierynomus.smbj.io.ByteChunkProvider;
import com.hierynomus.smbj.session.Session;
import com.hierynomus.smbj.share.File;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;

/// Sends SMB reads and writes for one file without waiting for earlier responses, to hide network
/// latency.
final class SmbRequestPipeline {
  /// The payload of one request, which costs four SMB credits.
  private static final int CHUNK_BYTES = SmbResponseValidator.MAX_PAYLOAD_BYTES;

  /// The maximum number of outstanding requests per file, which together carry 2 MiB.
  static final int MAX_IN_FLIGHT = 8;

  private final Session session;
  private final SMB2Dialect dialect;
  private final long treeId;
  private final File file;
  private final int maxReadBytes;
  private final int maxWriteBytes;
  private final long timeoutMillis;

  /// @param timeout applies to each response
  SmbRequestPipeline(SmbConnection connection, File file, Duration timeout) {
    var tree = connection.share().getTreeConnect();
    var negotiated = tree.getNegotiatedProtocol();
    session = connection.share().session();
    dialect = negotiated.getDialect();
    treeId = tree.getTreeId();
    this.file = file;
    maxReadBytes = Math.min(CHUNK_BYTES, negotiated.getMaxReadSize());
    maxWriteBytes = Math.min(CHUNK_BYTES, negotiated.getMaxWriteSize());
    timeoutMillis = timeout.toMillis();
  }

  int maxReadBytes() {
    return maxReadBytes;
  }

  Future<SMB2ReadResponse> sendRead(long position, int lengthBytes) {
    return send(
        new SMB2ReadRequest(
            dialect, file.getFileId(), session.getSessionId(), treeId, position, lengthBytes));
  }

  /// Returns the data of a read. Short reads can occur anywhere; empty means end of file.
  ByteBuffer awaitRead(Future<SMB2ReadResponse> request) {
    var response = await(request);
    long status = response.getHeader().getStatusCode();
    if (status == NtStatus.STATUS_END_OF_FILE.getValue()) {
      return ByteBuffer.allocate(0);
    }
    requireSuccess(response, status);
    return ByteBuffer.wrap(response.getData());
  }

  record PendingWrite(Future<SMB2WriteResponse> response, int lengthBytes) {}

  /// Sends as much of the buffer as fits in one request.
  PendingWrite sendWrite(long position, ByteBuffer bytes) {
    int length = Math.min(maxWriteBytes, bytes.remaining());
    var provider = new BufferChunkProvider(bytes.slice(bytes.position(), length), position);
    Future<SMB2WriteResponse> response =
        send(
            new SMB2WriteRequest(
                dialect,
                file.getFileId(),
                session.getSessionId(),
                treeId,
                provider,
                maxWriteBytes));
    int sent = length - provider.bytesLeft();
    bytes.position(bytes.position() + sent);
    return new PendingWrite(response, sent);
  }

  void awaitWrite(PendingWrite write) {
    var response = await(write.response());
    requireSuccess(response, response.getHeader().getStatusCode());
    if (response.getBytesWritten() != write.lengthBytes()) {
      throw new SMBRuntimeException("the server wrote fewer bytes than were sent");
    }
  }

  private <P extends SMB2Packet> Future<P> send(SMB2Packet request) {
    try {
      return session.send(request);
    } catch (TransportException e) {
      throw new SMBRuntimeException(e);
    }
  }

  private <P extends SMB2Packet> P await(Future<P> request) {
    return Futures.get(request, timeoutMillis, TimeUnit.MILLISECONDS, SMBRuntimeException.Wrapper);
  }

  private static void requireSuccess(SMB2Packet response, long status) {
    if (status != NtStatus.STATUS_SUCCESS.getValue()) {
      throw new SMBApiException(response.getHeader(), "refused");
    }
  }

  /// Copies a buffer directly into a write request.
  private static final class BufferChunkProvider extends ByteChunkProvider {
    private final ByteBuffer bytes;

    BufferChunkProvider(ByteBuffer bytes, long position) {
      this.bytes = bytes;
      offset = position;
    }

    @Override
    public boolean isAvailable() {
      return bytes.hasRemaining();
    }

    @Override
    public void prepareWrite(int maxBytes) {
      // The data is already in memory.
    }

    @Override
    protected int getChunk(byte[] chunk) {
      int length = Math.min(chunk.length, bytes.remaining());
      bytes.get(chunk, 0, length);
      return length;
    }

    @Override
    public void writeChunks(Buffer<?> message, int chunks) {
      if (!bytes.hasArray()) {
        super.writeChunks(message, chunks);
        return;
      }
      int length = Math.min(chunks * CHUNK_SIZE, bytes.remaining());
      message.putRawBytes(bytes.array(), bytes.arrayOffset() + bytes.position(), length);
      bytes.position(bytes.position() + length);
      offset += length;
    }

    @Override
    public int bytesLeft() {
      return bytes.remaining();
    }
  }
}
