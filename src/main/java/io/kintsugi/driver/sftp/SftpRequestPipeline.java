package io.kintsugi.driver.sftp;

import java.io.IOException;
import java.net.SocketTimeoutException;
import java.nio.ByteBuffer;
import java.time.Duration;
import org.apache.sshd.common.util.buffer.Buffer;
import org.apache.sshd.common.util.buffer.ByteArrayBuffer;
import org.apache.sshd.sftp.client.RawSftpClient;
import org.apache.sshd.sftp.common.SftpConstants;
import org.apache.sshd.sftp.common.SftpException;

/// Questions about the bytes of one open file, sent without waiting for the answers to earlier
/// ones: over a long way the time is in the waiting.
final class SftpRequestPipeline {
  /// Every server takes so much at a time.
  static final int CHUNK_BYTES = 32 << 10;

  /// The most that is asked for or sent at a time, where the server says that it takes it.
  static final int CHUNK_BYTES_MAX = 128 << 10;

  /// On their way at once, of one file.
  static final int WINDOW_BYTES = 2 << 20;

  /// Room for what stands between the handle and the bytes.
  private static final int HEAD_BYTES = 32;

  /// Room for the heads of both protocols.
  private static final int ROOM_BYTES = 32;

  private final RawSftpClient client;
  private final byte[] handle;
  private final Duration timeout;

  /// @param timeout for one answer
  SftpRequestPipeline(RawSftpClient client, byte[] handle, Duration timeout) {
    this.client = client;
    this.handle = handle.clone();
    this.timeout = timeout;
  }

  /// Asks; answers the number of the question.
  int askRead(long position, int lengthBytes) throws IOException {
    var request = question(0);
    request.putLong(position);
    request.putUInt(lengthBytes);
    return send(SftpConstants.SSH_FXP_READ, request);
  }

  /// Takes so many bytes from the buffer.
  int sendWrite(long position, ByteBuffer bytes, int lengthBytes) throws IOException {
    var request = question(lengthBytes);
    request.putLong(position);
    request.putUInt(lengthBytes);
    request.ensureCapacity(lengthBytes);
    bytes.get(request.array(), request.wpos(), lengthBytes);
    request.wpos(request.wpos() + lengthBytes);
    return send(SftpConstants.SSH_FXP_WRITE, request);
  }

  /// The library waits for the question before this one to have left, not for this one.
  private int send(int kind, Buffer request) throws IOException {
    return client.write(kind, request).getId();
  }

  /// The library's head goes before it without a copy.
  private Buffer question(int extraBytes) {
    var buffer = new ByteArrayBuffer(ROOM_BYTES + handle.length + HEAD_BYTES + extraBytes, false);
    buffer.wpos(ROOM_BYTES);
    buffer.rpos(ROOM_BYTES);
    buffer.putBytes(handle);
    return buffer;
  }

  /// The answer to a read; fewer bytes than were asked for may come in the middle of a file too,
  /// none only at its end.
  ByteBuffer awaitRead(int request) throws IOException {
    var response = await(request);
    int kind = response.getUByte();
    response.getInt();
    if (kind == SftpConstants.SSH_FXP_DATA) {
      int length = response.getInt();
      if (length < 0 || length > response.available()) {
        throw new IOException("the server answered less than it said");
      }
      return ByteBuffer.wrap(response.array(), response.rpos(), length).slice();
    }
    int status = status(kind, response);
    if (status == SftpConstants.SSH_FX_EOF) {
      return ByteBuffer.allocate(0);
    }
    throw refusal(status, response);
  }

  void awaitWrite(int request) throws IOException {
    var response = await(request);
    int kind = response.getUByte();
    response.getInt();
    int status = status(kind, response);
    if (status != SftpConstants.SSH_FX_OK) {
      throw refusal(status, response);
    }
  }

  /// An answer, behind its length.
  private Buffer await(int request) throws IOException {
    var response = client.receive(request, timeout);
    if (response == null) {
      throw new SocketTimeoutException("no answer in time");
    }
    response.getInt();
    return response;
  }

  private static int status(int kind, Buffer response) throws IOException {
    if (kind != SftpConstants.SSH_FXP_STATUS) {
      throw new IOException("the server answered a packet of kind " + kind);
    }
    return response.getInt();
  }

  private static SftpException refusal(int status, Buffer response) {
    return new SftpException(status, response.getString());
  }
}
