package io.kintsugi.driver.smb;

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
  private static final int CHUNK_BYTES = 256 << 10;

  /// The maximum number of outstanding requests per file.
  static final int CHUNKS = 4;

  private final Session session;
  private final SMB2Dialect dialect;
  private final long treeId;
  private final File file;
  private final int readBytes;
  private final int writeBytes;
  private final long timeoutMillis;

  /// @param timeout applies to each response
  SmbRequestPipeline(SmbConnection link, File file, Duration timeout) {
    var tree = link.share().getTreeConnect();
    var agreed = tree.getNegotiatedProtocol();
    session = tree.getSession();
    dialect = agreed.getDialect();
    treeId = tree.getTreeId();
    this.file = file;
    readBytes = Math.min(CHUNK_BYTES, agreed.getMaxReadSize());
    writeBytes = Math.min(CHUNK_BYTES, agreed.getMaxWriteSize());
    timeoutMillis = timeout.toMillis();
  }

  int readBytes() {
    return readBytes;
  }

  Future<SMB2ReadResponse> askRead(long position, int lengthBytes) {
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
    requireDone(response, status);
    return ByteBuffer.wrap(response.getData());
  }

  record Sent(Future<SMB2WriteResponse> response, int lengthBytes) {}

  /// Sends as much of the buffer as fits in one request.
  Sent sendWrite(long position, ByteBuffer bytes) {
    int length = Math.min(writeBytes, bytes.remaining());
    var piece = new Piece(bytes.slice(bytes.position(), length), position);
    Future<SMB2WriteResponse> response =
        send(
            new SMB2WriteRequest(
                dialect, file.getFileId(), session.getSessionId(), treeId, piece, writeBytes));
    int sent = length - piece.bytesLeft();
    bytes.position(bytes.position() + sent);
    return new Sent(response, sent);
  }

  void awaitWrite(Sent sent) {
    var response = await(sent.response());
    requireDone(response, response.getHeader().getStatusCode());
    if (response.getBytesWritten() != sent.lengthBytes()) {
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

  private static void requireDone(SMB2Packet response, long status) {
    if (status != NtStatus.STATUS_SUCCESS.getValue()) {
      throw new SMBApiException(response.getHeader(), "refused");
    }
  }

  /// Copies a buffer directly into a write request.
  private static final class Piece extends ByteChunkProvider {
    private final ByteBuffer bytes;

    Piece(ByteBuffer bytes, long position) {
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
