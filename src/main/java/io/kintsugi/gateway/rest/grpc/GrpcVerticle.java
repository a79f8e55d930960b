package io.kintsugi.gateway.rest.grpc;

import io.kintsugi.common.verticle.FeatureVerticle;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.rest.grpc.proto.AdminProto;
import io.kintsugi.gateway.rest.openapi.ApiContract;
import io.kintsugi.gateway.web.HttpListeners;
import io.kintsugi.gateway.web.TenantScheduler;
import io.kintsugi.gateway.web.auth.ApiSettings;
import io.kintsugi.gateway.web.auth.TokenAuthenticator;
import io.kintsugi.gateway.web.connection.ConnectionLimiter;
import io.kintsugi.gateway.web.connection.ListenerShare;
import io.vertx.core.Future;
import io.vertx.core.http.HttpServerOptions;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.grpc.common.GrpcStatus;
import io.vertx.grpc.common.WireFormat;
import io.vertx.grpc.server.GrpcProtocol;
import io.vertx.grpc.server.GrpcServer;
import io.vertx.grpc.server.GrpcServerOptions;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Serves the services of `admin.proto`.
///
/// The protobuf classes are loaded on the first call, so that they do not delay the node's start.
public final class GrpcVerticle extends FeatureVerticle<ApiSettings> {
  private static final Logger LOG = LoggerFactory.getLogger(GrpcVerticle.class);
  private static final int SERVER_ERROR = 500;

  /// The largest request is a list of retention rules.
  private static final long MAX_MESSAGE_BYTES = 256 * 1024;

  private @Nullable GrpcServer server;

  @Override
  public Future<?> start() {
    var env = createEnvironment();
    var authenticator = new TokenAuthenticator(env, settings());
    var listener = settings().listener();
    var hosts = listener.hosts();
    var options = new HttpServerOptions().setMetricsName("grpc");
    var connections =
        ConnectionLimiter.monitored(
            env,
            options.getHttp1Config(),
            ListenerShare.GRPC.limits(listener, context.getInstanceCount()));
    return ApiContract.load(vertx)
        .compose(contract ->
            new HttpListeners(
                    vertx,
                    options,
                    hosts,
                    "--grpc-port",
                    request -> handle(request, env, authenticator, contract),
                    HttpServerRequest.DEFAULT_INVALID_REQUEST_HANDLER)
                .limitedBy(connections)
                .listen("grpc", listener.port()));
  }

  private void handle(
      HttpServerRequest request,
      RuntimeEnvironment env,
      TokenAuthenticator authenticator,
      ApiContract contract) {
    var encoding = request.getHeader("grpc-encoding");
    if (encoding != null && !encoding.equals("identity")) {
      rejectCompression(request);
      return;
    }
    if (server != null) {
      server.handle(request);
      return;
    }
    request.pause();
    vertx
        .executeBlocking(AdminProto::getDescriptor, false)
        .map(_ -> {
          if (server == null) {
            server = createServer(env, authenticator, contract);
          }
          server.handle(request);
          return request.resume();
        })
        .onFailure(cause -> {
          LOG.error("Cannot start the gRPC services", cause);
          request.response().setStatusCode(SERVER_ERROR).end();
        });
  }

  /// The size limit applies before decompression, so a small message could exhaust the heap.
  private static void rejectCompression(HttpServerRequest request) {
    request
        .response()
        .putHeader("content-type", "application/grpc")
        .putHeader("grpc-accept-encoding", "identity")
        .putHeader("grpc-status", Integer.toString(GrpcStatus.UNIMPLEMENTED.code))
        .putHeader("grpc-message", "Compressed requests are not supported")
        .end();
  }

  /// gRPC-Web and transcoding are off: browsers use the REST API, which checks their origin.
  private GrpcServer createServer(
      RuntimeEnvironment env, TokenAuthenticator authenticator, ApiContract contract) {
    var options =
        new GrpcServerOptions()
            .setMaxMessageSize(MAX_MESSAGE_BYTES)
            .removeEnabledFormat(WireFormat.JSON);
    for (var protocol : GrpcProtocol.values()) {
      if (protocol != GrpcProtocol.HTTP_2) {
        options.removeEnabledProtocol(protocol);
      }
    }
    var created = GrpcServer.server(vertx, options);
    var file = AdminProto.getDescriptor();
    var dispatcher =
        new GrpcCallDispatcher(vertx, env, TenantScheduler.of(vertx), authenticator, contract);
    dispatcher.register(created, file);
    new GrpcReflectionHandler(file).register(created, dispatcher);
    return created;
  }
}
