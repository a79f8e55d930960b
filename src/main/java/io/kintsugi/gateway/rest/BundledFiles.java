package io.kintsugi.gateway.rest;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpHeaders;
import io.vertx.core.http.HttpMethod;
import io.vertx.core.http.HttpServerResponse;
import io.vertx.ext.web.RoutingContext;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Arrays;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Sends files from the class path.
///
/// Vert.x's `StaticHandler` and `sendFile` look in the working directory first. Anyone who can
/// write there, for example through a tree, could then run code in an administrator's browser.
final class BundledFiles {
  /// A client that does not read holds one such slice.
  private static final int SLICE_BYTES = 32 << 10;

  private final Cache<String, byte @Nullable []> contents =
      Caffeine.newBuilder().softValues().build();

  /// Responds with the file, or passes the request on if there is no such file.
  void send(RoutingContext context, String path, Map<String, String> headers) {
    context
        .vertx()
        .executeBlocking(() -> contents.get(path, BundledFiles::read), false)
        .onFailure(context::fail)
        .onSuccess(content -> {
          if (content == null) {
            context.next();
            return;
          }
          var response = context.response();
          headers.forEach(response::putHeader);
          response.putHeader(HttpHeaders.CONTENT_LENGTH, Integer.toString(content.length));
          boolean isHead = context.request().method().equals(HttpMethod.HEAD);
          write(response, content, isHead ? content.length : 0).onFailure(_ -> response.reset());
        });
  }

  private static Future<Void> write(HttpServerResponse response, byte[] content, int offset) {
    int end = Math.min(content.length, offset + SLICE_BYTES);
    var slice = Buffer.buffer(Arrays.copyOfRange(content, offset, end));
    return end == content.length
        ? response.end(slice)
        : response.write(slice).compose(_ -> write(response, content, end));
  }

  private static byte @Nullable [] read(String path) {
    try (var stream = BundledFiles.class.getClassLoader().getResourceAsStream(path)) {
      return stream == null ? null : stream.readAllBytes();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
