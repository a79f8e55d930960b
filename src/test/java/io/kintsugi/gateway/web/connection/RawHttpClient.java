package io.kintsugi.gateway.web.connection;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.vertx.core.buffer.Buffer;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;

/// A socket on which a test writes HTTP/1 text or HTTP/2 frames that no library would send.
public final class RawHttpClient implements AutoCloseable {
  public static final int DATA = 0;
  public static final int HEADERS = 1;
  public static final int RST_STREAM = 3;
  public static final int SETTINGS = 4;
  public static final int PING = 6;
  public static final int WINDOW_UPDATE = 8;
  public static final int CONTINUATION = 9;
  public static final int END_STREAM = 1;
  public static final int END_HEADERS = 4;

  private static final int TIMEOUT_MILLIS = 20_000;

  private final Socket socket = new Socket();
  private int nextStreamId = 1;
  private boolean closedByServer;

  public RawHttpClient(int port) {
    try {
      socket.setReceiveBufferSize(4096);
      socket.connect(new InetSocketAddress(InetAddress.getLoopbackAddress(), port));
      socket.setSoTimeout(TIMEOUT_MILLIS);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  public RawHttpClient send(String text) {
    return send(Buffer.buffer(text.getBytes(ISO_8859_1)));
  }

  public RawHttpClient send(Buffer bytes) {
    try {
      socket.getOutputStream().write(bytes.getBytes());
    } catch (IOException _) {
      closedByServer = true;
    }
    return this;
  }

  /// Starts HTTP/2 with the given flow-control window for responses.
  public RawHttpClient startHttp2(int windowBytes) {
    send("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
    return send(
        frame(SETTINGS, 0, 0, Buffer.buffer().appendShort((short) 4).appendInt(windowBytes)));
  }

  /// Opens a stream and returns its id.
  ///
  /// @param headers alternating names and values of less than 127 bytes
  public int request(String method, String path, boolean end, String... headers) {
    var block =
        fields(":method", method, ":scheme", "http", ":path", path, ":authority", "localhost");
    int id = nextStreamId;
    nextStreamId += 2;
    send(
        frame(
            HEADERS,
            END_HEADERS | (end ? END_STREAM : 0),
            id,
            block.appendBuffer(fields(headers))));
    return id;
  }

  private static Buffer fields(String... texts) {
    var block = Buffer.buffer();
    for (int i = 0; i < texts.length; i++) {
      if (i % 2 == 0) {
        block.appendByte((byte) 0);
      }
      block.appendByte((byte) texts[i].length()).appendString(texts[i]);
    }
    return block;
  }

  public static Buffer frame(int type, int flags, int streamId, Buffer payload) {
    return Buffer.buffer()
        .appendMedium(payload.length())
        .appendByte((byte) type)
        .appendByte((byte) flags)
        .appendInt(streamId)
        .appendBuffer(payload);
  }

  /// Skips frames until one of this type arrives, and returns its stream id.
  public int awaitFrame(int type) throws IOException {
    var in = new DataInputStream(socket.getInputStream());
    while (true) {
      var head = new byte[9];
      in.readFully(head);
      in.skipNBytes(Buffer.buffer(head).getUnsignedMedium(0));
      if (head[3] == type) {
        return Buffer.buffer(head).getInt(5);
      }
    }
  }

  /// Returns the head of the next HTTP/1 response.
  public String receiveHead() throws IOException {
    var head = new StringBuilder();
    var in = new DataInputStream(socket.getInputStream());
    while (head.indexOf("\r\n\r\n") < 0) {
      head.append((char) in.readUnsignedByte());
    }
    return head.toString();
  }

  public void skip(int sizeBytes) throws IOException {
    socket.getInputStream().skipNBytes(sizeBytes);
  }

  /// Discards what has arrived, and returns whether the server has closed the connection.
  public boolean isClosed() throws IOException {
    try {
      socket.setSoTimeout(1);
      while (!closedByServer) {
        closedByServer = socket.getInputStream().read(new byte[65_536]) < 0;
      }
    } catch (SocketTimeoutException _) {
      socket.setSoTimeout(TIMEOUT_MILLIS);
    } catch (IOException _) {
      closedByServer = true;
    }
    return closedByServer;
  }

  /// Returns whether a write has failed, without reading anything.
  public boolean isBroken() {
    return closedByServer;
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }
}
