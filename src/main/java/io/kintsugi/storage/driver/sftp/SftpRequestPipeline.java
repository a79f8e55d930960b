package io.kintsugi.storage.driver.sftp;

import java.io.IOException;
import java.nio.ByteBuffer;
import org.apache.sshd.common.util.buffer.Buffer;
import org.apache.sshd.common.util.buffer.BufferException;
import org.apache.sshd.common.util.buffer.ByteArrayBuffer;
import org.apache.sshd.sftp.common.SftpConstants;

/// Sends SFTP reads and writes for one file without waiting for earlier responses, to hide network
/// latency.
final class SftpRequestPipeline {
  /// The payload size that every server accepts.
  static final int CHUNK_BYTES = 32 << 10;

  /// The payload limit when the server advertises larger requests.
  static final int MAX_CHUNK_BYTES = 128 << 10;

  /// The maximum bytes in flight per file.
  static final int WINDOW_BYTES = 2 << 20;

  /// Space for the offset and length fields.
  private static final int FIELD_BYTES = 32;

  /// Space for the SSH and SFTP headers.
  private static final int HEADER_RESERVE_BYTES = 32;

  /// The length, type, request id and a status or data length.
  private static final int MIN_RESPONSE_BYTES = 13;

  private final TimeoutSftpClientFactory.Client client;
  private final byte[] handle;

  SftpRequestPipeline(TimeoutSftpClientFactory.Client client, byte[] handle) {
    this.client = client;
    this.handle = handle.clone();
  }

  /// Sends a read and returns its request id.
  int sendRead(long position, int lengthBytes) throws IOException {
    var request = newRequest(0);
    request.putLong(position);
    request.putUInt(lengthBytes);
    return send(SftpConstants.SSH_FXP_READ, request);
  }

  /// Sends `lengthBytes` from the buffer and returns the request id.
  int sendWrite(long position, ByteBuffer bytes, int lengthBytes) throws IOException {
    var request = newRequest(lengthBytes);
    request.putLong(position);
    request.putUInt(lengthBytes);
    request.ensureCapacity(lengthBytes);
    bytes.get(request.array(), request.wpos(), lengthBytes);
    request.wpos(request.wpos() + lengthBytes);
    return send(SftpConstants.SSH_FXP_WRITE, request);
  }

  /// Sends a `copy-data` request, which is acknowledged like a write, and returns its id.
  int sendCopy(byte[] source, long sourcePosition, long lengthBytes, long position)
      throws IOException {
    var request = new ByteArrayBuffer();
    request.putString(SftpFileAssembler.EXTENSION);
    request.putBytes(source);
    request.putLong(sourcePosition);
    request.putLong(lengthBytes);
    request.putBytes(handle);
    request.putLong(position);
    return client.send(SftpConstants.SSH_FXP_EXTENDED, request);
  }

  /// Blocks only until the previous request has been sent.
  private int send(int type, Buffer request) throws IOException {
    return client.write(type, request).getId();
  }

  /// Reserves leading space so that the library can prepend its headers without copying.
  private Buffer newRequest(int extraBytes) {
    var buffer =
        new ByteArrayBuffer(HEADER_RESERVE_BYTES + handle.length + FIELD_BYTES + extraBytes, false);
    buffer.wpos(HEADER_RESERVE_BYTES);
    buffer.rpos(HEADER_RESERVE_BYTES);
    buffer.putBytes(handle);
    return buffer;
  }

  /// Returns the data of a read. Short reads can occur anywhere; empty means end of file.
  ByteBuffer awaitRead(int request) throws IOException {
    var response = await(request);
    int type = response.getUByte();
    response.getInt();
    if (type == SftpConstants.SSH_FXP_DATA) {
      int length = response.getInt();
      if (length < 0 || length > response.available()) {
        throw new IOException("truncated SFTP data packet");
      }
      return ByteBuffer.wrap(response.array(), response.rpos(), length).slice();
    }
    int status = readStatus(type, response);
    if (status == SftpConstants.SSH_FX_EOF) {
      return ByteBuffer.allocate(0);
    }
    throw statusException(status, response);
  }

  void awaitWrite(int request) throws IOException {
    var response = await(request);
    int type = response.getUByte();
    response.getInt();
    int status = readStatus(type, response);
    if (status != SftpConstants.SSH_FX_OK) {
      throw statusException(status, response);
    }
  }

  /// Returns the response, positioned after its length field.
  private Buffer await(int request) throws IOException {
    var response = client.receive(request);
    if (response.available() < MIN_RESPONSE_BYTES) {
      throw new IOException("malformed SFTP response");
    }
    response.getInt();
    return response;
  }

  private static int readStatus(int type, Buffer response) throws IOException {
    if (type != SftpConstants.SSH_FXP_STATUS) {
      throw new IOException("unexpected SFTP packet type " + type);
    }
    return response.getInt();
  }

  private IOException statusException(int status, Buffer response) {
    try {
      return client.statusException(status, response.getString());
    } catch (BufferException e) {
      return SftpErrorMapper.malformed(e);
    }
  }
}
