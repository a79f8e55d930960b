package io.kintsugi.bench;

import com.google.protobuf.Message;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpClientAgent;
import io.vertx.core.http.HttpClientOptions;
import io.vertx.core.http.HttpClientResponse;
import io.vertx.core.http.HttpMethod;
import io.vertx.core.http.HttpVersion;
import org.jspecify.annotations.NullMarked;

/// Makes unary gRPC calls to a node, on one connection without TLS.
@NullMarked
final class GrpcSession implements AutoCloseable {
  private static final int PREFIX_BYTES = 5;

  private final Vertx vertx = Vertx.vertx();
  private final HttpClientAgent client =
      vertx.createHttpClient(
          new HttpClientOptions()
              .setProtocolVersion(HttpVersion.HTTP_2)
              .setHttp2ClearTextUpgrade(false));
  private final int port;

  GrpcSession(int port) {
    this.port = port;
  }

  /// Returns the encoded response, and throws unless the status is OK.
  ///
  /// @param method such as `Status/GetSystemStatus`
  byte[] call(String method, Message message) {
    var bytes = message.toByteArray();
    var frame = Buffer.buffer().appendByte((byte) 0).appendInt(bytes.length).appendBytes(bytes);
    return client
        .request(HttpMethod.POST, port, "127.0.0.1", "/kintsugi.admin.v1." + method)
        .compose(request ->
            request
                .putHeader("content-type", "application/grpc")
                .putHeader("te", "trailers")
                .send(frame)
                .compose(response -> response.body().map(body -> unframe(response, body))))
        .await();
  }

  private static byte[] unframe(HttpClientResponse response, Buffer body) {
    if (!"0".equals(response.getTrailer("grpc-status"))) {
      throw new IllegalStateException(
          response.request().path() + ": " + response.headers() + response.trailers());
    }
    return body.getBytes(PREFIX_BYTES, body.length());
  }

  @Override
  public void close() {
    vertx.close().await();
  }
}
