package io.kintsugi.bench;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.EOFException;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;

/// Keeps downloads running at 1 Mbit/s each, as the background of a measurement.
final class SlowDownloads implements AutoCloseable {
  private static final int TICK_MILLIS = 250;
  private static final int BYTES_PER_TICK = 1_000_000 / Byte.SIZE * TICK_MILLIS / 1000;
  private static final int RECEIVE_BUFFER_BYTES = 64 << 10;
  private static final String OK = "HTTP/1.1 200";

  private final List<SocketChannel> channels = new ArrayList<>();
  private final ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();
  private final ByteBuffer incoming = ByteBuffer.allocateDirect(BYTES_PER_TICK);
  private final Future<?> reading;

  /// Returns when the server has accepted all downloads.
  SlowDownloads(BenchS3Client endpoint, String path, int count) throws Exception {
    for (int i = 0; i < count; i++) {
      var channel = SocketChannel.open();
      channels.add(channel);
      channel.setOption(StandardSocketOptions.SO_RCVBUF, RECEIVE_BUFFER_BYTES);
      channel.connect(new InetSocketAddress(endpoint.base().getHost(), endpoint.base().getPort()));
      channel.write(endpoint.head("GET", path, "", 0));
      var status =
          new String(channel.socket().getInputStream().readNBytes(OK.length()), ISO_8859_1);
      if (!status.equals(OK)) {
        throw new IOException("Slow download " + (i + 1) + " was answered with " + status);
      }
      channel.configureBlocking(false);
    }
    reading = timer.scheduleAtFixedRate(this::readAll, 0, TICK_MILLIS, TimeUnit.MILLISECONDS);
  }

  private void readAll() {
    try {
      for (var channel : channels) {
        if (channel.read(incoming.clear()) < 0) {
          throw new EOFException("The server closed the connection");
        }
      }
    } catch (IOException e) {
      throw new IllegalStateException("A slow download failed", e);
    }
  }

  /// Throws if a download has failed.
  @Override
  public void close() throws Exception {
    timer.close();
    for (var channel : channels) {
      channel.close();
    }
    if (!reading.isCancelled()) {
      reading.get();
    }
  }
}
