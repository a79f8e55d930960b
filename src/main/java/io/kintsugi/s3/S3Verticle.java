package io.kintsugi.s3;

import io.kintsugi.contract.CorsContract;
import io.kintsugi.contract.ImportContract;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.s3.auth.S3Credentials;
import io.kintsugi.s3.auth.S3KeyResolver;
import io.kintsugi.s3.bucket.BucketDocumentCache;
import io.kintsugi.s3.cors.CorsConverter;
import io.kintsugi.s3.handler.BucketSettingTranslator;
import io.kintsugi.web.HttpListeners;
import io.kintsugi.web.connection.ConnectionLimiter;
import io.kintsugi.web.connection.ListenerShare;
import io.vertx.core.Future;
import io.vertx.core.ThreadingModel;
import io.vertx.core.VerticleBase;
import io.vertx.core.http.HttpServerOptions;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.http.HttpVersion;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Runs the HTTP server of the S3 gateway, configured by [S3GatewayConfig]. All instances share one
/// port.
public final class S3Verticle extends VerticleBase {
  private static final Logger LOG = LoggerFactory.getLogger(S3Verticle.class);

  private static final int RECEIVE_BYTES = 128 * 1024;
  private static final int MAX_HEADER_BYTES = 32 * 1024;

  /// Fits a fully percent-encoded 1024-byte key and a presigned query.
  private static final int MAX_REQUEST_LINE_BYTES = 16 * 1024;

  @Override
  public Future<?> start() {
    if (context.threadingModel() != ThreadingModel.EVENT_LOOP) {
      throw new IllegalArgumentException(
          "The S3 gateway works on its connections directly. Set its threadingModel to EVENT_LOOP.");
    }
    var config = S3GatewayConfig.parse(config());
    return loadSecret(config)
        .compose(secret -> listen(config, secret))
        .onSuccess(port -> LOG.info("S3 gateway listening port={} hosts={}", port, config.hosts()));
  }

  private Future<Integer> listen(S3GatewayConfig config, String secret) {
    var env = VertxEnvironment.of(vertx, config());
    env.bus()
        .handle(
            ImportContract.TRANSLATE_SETTING,
            request -> env.compute(() -> BucketSettingTranslator.translate(request)));
    env.bus()
        .handle(CorsContract.ENCODE_CORS, rules -> env.compute(() -> CorsConverter.encode(rules)));
    env.bus()
        .handle(CorsContract.DECODE_CORS, text -> env.compute(() -> CorsConverter.decode(text)));
    var configuredKey =
        config.accessKey().isEmpty() ? null : new S3Credentials(config.accessKey(), secret);
    var connections =
        ConnectionLimiter.reported(env, options().getHttp1Config(), connectionLimits(config));
    var dispatcher =
        new S3RequestDispatcher(
            vertx,
            connections,
            env,
            config,
            new S3KeyResolver(env, configuredKey),
            new BucketDocumentCache(env));
    return new HttpListeners(
            vertx,
            options(),
            config.hosts(),
            "--s3-port",
            dispatcher::onRequest,
            HttpServerRequest.DEFAULT_INVALID_REQUEST_HANDLER)
        .limitedBy(connections)
        .listen("s3", config.port());
  }

  private ConnectionLimiter.Limits connectionLimits(S3GatewayConfig config) {
    return ListenerShare.S3.limits(
        config.maxConnections(),
        config.requestMemoryBytes(),
        Duration.ofMillis(config.idleMillis()),
        context.getInstanceCount());
  }

  private Future<String> loadSecret(S3GatewayConfig config) {
    var file = config.secretFile();
    var inlineSecret = config.secretKey();
    return file == null
        ? Future.succeededFuture(inlineSecret == null ? "" : inlineSecret)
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
        .setMetricsName("s3")
        .setTcpNoDelay(true)
        .setReuseAddress(true)
        .setReceiveBufferSize(RECEIVE_BYTES)
        .setMaxChunkSize(RECEIVE_BYTES)
        .setMaxHeaderSize(MAX_HEADER_BYTES)
        .setMaxInitialLineLength(MAX_REQUEST_LINE_BYTES)
        .setCompressionSupported(false)
        .setPerFrameWebSocketCompressionSupported(false)
        .setPerMessageWebSocketCompressionSupported(false)
        .setHttp2ClearTextEnabled(false)
        // HTTP/1.1 only, like Amazon S3: timeouts and aborts act on the whole connection.
        .setAlpnVersions(List.of(HttpVersion.HTTP_1_1))
        .setHandle100ContinueAutomatically(false);
  }
}
