package io.kintsugi.s3;

import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.s3.auth.S3Credentials;
import io.kintsugi.web.HttpListeners;
import io.vertx.core.Future;
import io.vertx.core.VerticleBase;
import io.vertx.core.http.HttpServerOptions;
import io.vertx.core.http.HttpServerRequest;
import java.nio.charset.StandardCharsets;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Runs the HTTP server of the S3 gateway, configured by [S3GatewayConfig]. All instances share one
/// port, which is published under `s3` in the local map `kintsugi.ports`.
public final class S3Verticle extends VerticleBase {
  private static final Logger LOG = LoggerFactory.getLogger(S3Verticle.class);

  private static final int RECEIVE_BYTES = 128 * 1024;
  private static final int HEADERS_BYTES_MAX = 32 * 1024;

  /// Fits a fully percent-encoded 1024-byte key and a presigned query.
  private static final int REQUEST_LINE_BYTES_MAX = 16 * 1024;

  @Override
  public Future<?> start() {
    var config = S3GatewayConfig.of(config());
    return secret(config)
        .compose(secret -> listen(config, secret))
        .onSuccess(port -> {
          vertx.sharedData().<String, Integer>getLocalMap("kintsugi.ports").put("s3", port);
          LOG.info("S3 gateway listening port={} hosts={}", port, config.hosts());
        });
  }

  private Future<Integer> listen(S3GatewayConfig config, String secret) {
    var env = VertxEnvironment.of(vertx, config());
    var edge = new S3RequestDispatcher(env, config, new S3Credentials(config.accessKey(), secret));
    return new HttpListeners(
            vertx,
            options(),
            config.hosts(),
            "--s3-port",
            edge::requested,
            HttpServerRequest.DEFAULT_INVALID_REQUEST_HANDLER)
        .onConnect(edge::connected)
        .listen(config.port());
  }

  private Future<String> secret(S3GatewayConfig config) {
    var file = config.secretFile();
    var given = config.secretKey();
    return file == null
        ? Future.succeededFuture(given == null ? "" : given)
        : vertx
            .fileSystem()
            .readFile(file)
            .map(bytes -> bytes.toString(StandardCharsets.UTF_8).strip())
            .map(secret -> {
              if (secret.isEmpty()) {
                throw new IllegalArgumentException(
                    "The S3 secret file " + file + " is empty. Write a secret key to it.");
              }
              return secret;
            });
  }

  private static HttpServerOptions options() {
    return new HttpServerOptions()
        .setTcpNoDelay(true)
        .setReuseAddress(true)
        .setReceiveBufferSize(RECEIVE_BYTES)
        .setMaxChunkSize(RECEIVE_BYTES)
        .setMaxHeaderSize(HEADERS_BYTES_MAX)
        .setMaxInitialLineLength(REQUEST_LINE_BYTES_MAX)
        .setCompressionSupported(false)
        .setHttp2ClearTextEnabled(false)
        .setHandle100ContinueAutomatically(false);
  }
}
