package io.kintsugi.gateway.rest.resource.object;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.stream.BufferLease;
import io.kintsugi.core.stream.ZeroCopyBuffers;
import io.kintsugi.gateway.web.DownloadWindow;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.http.HttpServerResponse;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.time.Instant;
import java.util.HashSet;
import java.util.Set;
import java.util.zip.Deflater;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;

/// Writes a ZIP archive to a response, with one piece of one file in memory. The archive gets its
/// directory only in [#finish], so one that breaks off cannot be opened.
final class ZipResponseWriter {
  private interface Step {
    void run() throws IOException;
  }

  /// Calls zlib once per 64 KiB instead of once per 512 bytes.
  private static final class StoringZipStream extends ZipOutputStream {
    StoringZipStream(OutputStream output) {
      super(output);
      buf = new byte[64 << 10];
      setLevel(Deflater.NO_COMPRESSION);
    }
  }

  private final RuntimeEnvironment env;
  private final HttpServerResponse response;
  private final ByteArrayOutputStream output = new ByteArrayOutputStream();
  private final ZipOutputStream zip = new StoringZipStream(output);
  private final Set<String> folders = new HashSet<>();
  private Future<Void> written = Future.succeededFuture();

  ZipResponseWriter(RuntimeEnvironment env, HttpServerResponse response) {
    this.env = env;
    this.response = response;
  }

  Future<Void> add(String name, Instant modified, DownloadWindow content) {
    var source = content.source();
    Promise<Void> ended = Promise.promise();
    source.exceptionHandler(ended::tryFail);
    source.endHandler(ended::tryComplete);
    source.handler(piece -> {
      source.pause();
      var bytes = piece.getBytes();
      BufferLease.release(piece);
      write(() -> zip.write(bytes))
          .onFailure(ended::tryFail)
          .onSuccess(_ -> {
            content.onWritten(bytes.length);
            source.resume();
          });
    });
    return add(name, modified, "")
        .compose(_ -> {
          source.resume();
          return ended.future();
        })
        .onFailure(cause -> source.cancel(KintsugiException.from(cause)));
  }

  Future<Void> add(String name, Instant modified, String text) {
    return write(() -> {
      var entry = new ZipEntry(name);
      entry.setTime(modified.toEpochMilli());
      zip.putNextEntry(entry);
      zip.write(text.getBytes(UTF_8));
    });
  }

  /// Keys that differ can stand for the same folder.
  Future<Void> addFolder(String name, Instant modified) {
    return folders.add(name) ? add(name, modified, "") : written;
  }

  Future<Void> finish() {
    return write(zip::close).compose(_ -> response.end());
  }

  /// Runs after the earlier steps and off the event loop, and waits for the socket.
  private Future<Void> write(Step step) {
    written =
        written
            .compose(_ ->
                env.compute(() -> {
                  step.run();
                  var bytes = ZeroCopyBuffers.wrap(output.toByteArray());
                  output.reset();
                  return bytes;
                }))
            .compose(
                bytes -> bytes.length() == 0 ? Future.succeededFuture() : response.write(bytes));
    return written;
  }
}
