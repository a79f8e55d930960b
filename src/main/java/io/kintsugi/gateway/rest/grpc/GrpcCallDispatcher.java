package io.kintsugi.gateway.rest.grpc;

import static java.util.Objects.requireNonNull;

import com.google.protobuf.Descriptors.FileDescriptor;
import com.google.protobuf.Descriptors.MethodDescriptor;
import com.google.protobuf.DynamicMessage;
import com.google.protobuf.Message;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.core.BuildVersion;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.diagnostics.LogThrottle;
import io.kintsugi.core.diagnostics.TraceContext;
import io.kintsugi.gateway.rest.RestAccessControl;
import io.kintsugi.gateway.rest.json.ErrorResponse;
import io.kintsugi.gateway.rest.openapi.ApiContract;
import io.kintsugi.gateway.rest.openapi.ApiOperation;
import io.kintsugi.gateway.rest.openapi.OpenApiDocument;
import io.kintsugi.gateway.rest.resource.maintenance.HealResource;
import io.kintsugi.gateway.rest.resource.maintenance.PolicyResource;
import io.kintsugi.gateway.rest.resource.maintenance.RetentionResource;
import io.kintsugi.gateway.rest.resource.maintenance.ScanResource;
import io.kintsugi.gateway.rest.resource.monitoring.HealthResource;
import io.kintsugi.gateway.rest.resource.monitoring.MetricsResource;
import io.kintsugi.gateway.rest.resource.system.SystemResource;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.kintsugi.gateway.rest.support.RestResponse;
import io.kintsugi.gateway.rest.support.RestRoute;
import io.kintsugi.gateway.web.RequestClient;
import io.kintsugi.gateway.web.RequestTurns;
import io.kintsugi.gateway.web.TenantScheduler;
import io.kintsugi.gateway.web.TenantScheduler.Lane;
import io.kintsugi.gateway.web.auth.AuditRecorder;
import io.kintsugi.gateway.web.auth.TokenAuthenticator;
import io.kintsugi.gateway.web.connection.MonitoredRequest;
import io.vertx.core.Future;
import io.vertx.core.MultiMap;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import io.vertx.grpc.common.GrpcMessageDecoder;
import io.vertx.grpc.common.GrpcMessageEncoder;
import io.vertx.grpc.common.ServiceMethod;
import io.vertx.grpc.common.ServiceName;
import io.vertx.grpc.server.GrpcServer;
import io.vertx.grpc.server.GrpcServerRequest;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Runs each gRPC method as the REST operation of the same name.
///
/// A call passes the operation's access rule, schemas and handler, so the two protocols cannot
/// differ in permissions, rate limits, auditing or validation. The message's `id` or `name` field
/// is the path parameter, and its other fields are the query of a GET or the body of any other
/// operation.
final class GrpcCallDispatcher {
  private static final Logger LOG = LoggerFactory.getLogger(GrpcCallDispatcher.class);
  private static final String WATCH_SCAN = "WatchScan";
  private static final String REQUEST_ID = "x-request-id";
  private static final String ACCEPT_RISK = "accept-risk";
  private static final int SERVER_ERROR = 500;

  private final TokenAuthenticator authenticator;
  private final RestAccessControl access;
  private final ApiContract contract;
  private final LogThrottle failureLog;
  private final ScanResource scans;
  private final ScanProgressStreams streams;
  private final List<RestRoute> routes;
  private final RuntimeEnvironment env;
  private final TenantScheduler scheduler;

  GrpcCallDispatcher(
      Vertx vertx,
      RuntimeEnvironment env,
      TenantScheduler scheduler,
      TokenAuthenticator authenticator,
      ApiContract contract) {
    this.authenticator = authenticator;
    this.contract = contract;
    this.env = env;
    this.scheduler = scheduler;
    failureLog = new LogThrottle(LOG, env::nanos);
    access =
        new RestAccessControl(
            env, authenticator, new AuditRecorder(env, "grpc"), contract.operations());
    scans = new ScanResource(env);
    streams = new ScanProgressStreams(env);
    routes =
        Stream.of(
                new SystemResource(env.bus()).routes(),
                scans.routes(),
                new HealResource(env.bus()).routes(),
                new PolicyResource(env.bus()).routes(),
                new RetentionResource(env).routes(),
                new HealthResource(vertx, env, BuildVersion.TEXT).routes(),
                new MetricsResource(vertx, env).routes())
            .flatMap(List::stream)
            .toList();
  }

  /// Returns the operation whose access rule and schemas apply to a method.
  static ApiOperation operationOf(MethodDescriptor method, ApiContract contract) {
    var id = method.getName().equals(WATCH_SCAN) ? "getScanStatus" : method.getName();
    return contract.operations().stream()
        .filter(operation -> operation.id().equalsIgnoreCase(id))
        .findFirst()
        .orElseThrow(() -> new IllegalStateException("No operation for " + method.getFullName()));
  }

  void register(GrpcServer server, FileDescriptor file) {
    for (var service : file.getServices()) {
      for (var method : service.getMethods()) {
        var operation = operationOf(method, contract);
        var route =
            routes.stream()
                .filter(each ->
                    each.method().equals(operation.method())
                        && each.path().equals(operation.path()))
                .findFirst()
                .orElseThrow();
        ServiceMethod<Message, Message> serviceMethod =
            ServiceMethod.server(
                ServiceName.create(service.getFullName()),
                method.getName(),
                GrpcMessageEncoder.encoder(),
                GrpcMessageDecoder.decoder(
                    DynamicMessage.getDefaultInstance(method.getInputType())));
        server.callHandler(serviceMethod, call -> handle(call, method, operation, route));
      }
    }
  }

  private void handle(
      GrpcServerRequest<Message, Message> call,
      MethodDescriptor method,
      ApiOperation operation,
      RestRoute route) {
    var requestId = TraceContext.newId();
    TraceContext.set(requestId);
    call.response().headers().set(REQUEST_ID, requestId);
    var monitored = MonitoredRequest.current(call.connection());
    var message = readMessage(call);
    var lane = method.getName().equals(WATCH_SCAN) ? Lane.UNLIMITED : Lane.MANAGEMENT;
    var turns = new RequestTurns(scheduler, env);
    call.response().exceptionHandler(_ -> turns.onClientLeft());
    call.pause();
    authenticate(call)
        .onSuccess(principal -> turns.assign(principal.user(), lane))
        .compose(principal -> access.authorize(callerOf(call, principal, ""), operation))
        .onSuccess(_ -> {
          monitored.onAuthenticated();
          call.resume();
        })
        .compose(_ -> message)
        .compose(received -> turns.acquire().map(received))
        // The token may have been revoked while the call waited for its message or its turn.
        .compose(received ->
            authenticate(call)
                .map(principal -> {
                  access.requirePermission(principal, operation);
                  return toRequest(received, call.headers(), operation, route, principal);
                }))
        .compose(request ->
            method.getName().equals(WATCH_SCAN)
                ? watchScan(call, operation, request.taskId())
                : invoke(call, operation, route, request)
                    .map(json -> ProtoJsonMapper.toMessage(json, method.getOutputType()))
                    .onSuccess(call.response()::end)
                    .mapEmpty())
        .andThen(_ -> turns.close())
        .onFailure(cause -> fail(call, requestId, cause));
  }

  /// Runs `handler` for any valid token. No message of the call is delivered before that.
  void runAuthenticated(GrpcServerRequest<?, ?> call, Runnable handler) {
    call.pause();
    var monitored = MonitoredRequest.current(call.connection());
    authenticate(call)
        .onSuccess(_ -> monitored.onAuthenticated())
        .onSuccess(_ -> handler.run())
        .onFailure(cause -> fail(call, TraceContext.newId(), cause))
        .onComplete(_ -> call.resume());
  }

  private static Future<Message> readMessage(GrpcServerRequest<Message, Message> call) {
    Promise<Message> message = Promise.promise();
    call.invalidMessageHandler(message::tryFail);
    call.last().onSuccess(message::tryComplete).onFailure(message::tryFail);
    return message
        .future()
        .recover(cause ->
            Future.failedFuture(
                KintsugiException.invalid("The request message is missing, malformed or too large")
                    .withCause(cause)));
  }

  private Future<JsonObject> invoke(
      GrpcServerRequest<?, ?> call, ApiOperation operation, RestRoute route, RestRequest request) {
    var caller =
        callerOf(
            call, requireNonNull(request.principal()), request.pathParam(pathParameter(operation)));
    return access
        .runAudited(caller, operation, () -> access.invoke(operation, route, request))
        .map(GrpcCallDispatcher::toJson);
  }

  private RestAccessControl.Caller callerOf(
      GrpcServerRequest<?, ?> call, Principal principal, String target) {
    return new RestAccessControl.Caller(
        principal, clientOf(call), (call.fullMethodName() + " " + target).strip());
  }

  private Future<Principal> authenticate(GrpcServerRequest<?, ?> call) {
    return authenticator.authenticateCall(clientOf(call), call.headers());
  }

  private RequestClient clientOf(GrpcServerRequest<?, ?> call) {
    var connection = call.connection();
    return authenticator
        .proxies()
        .clientOf(connection.remoteAddress(), connection.isSsl(), call.headers());
  }

  /// Checks the token before each update, so that a revocation ends the stream.
  private Future<Void> watchScan(
      GrpcServerRequest<Message, Message> call, ApiOperation operation, String scanId) {
    return streams.open(
        call,
        () ->
            authenticate(call)
                .compose(principal -> {
                  access.requirePermission(principal, operation);
                  return scans.getProgress(scanId);
                }));
  }

  private static String pathParameter(ApiOperation operation) {
    return operation.path().contains("{name}") ? "name" : "id";
  }

  private static RestRequest toRequest(
      Message message,
      MultiMap metadata,
      ApiOperation operation,
      RestRoute route,
      Principal principal) {
    var fields = ProtoJsonMapper.toJson(message);
    var parameter = pathParameter(operation);
    var path =
        fields.remove(parameter) instanceof String value
            ? Map.of(parameter, value)
            : Map.<String, String>of();
    // Protobuf cannot tell an empty repeated field from an absent one.
    if (!fields.containsKey("rules") && fields.remove("clear_rules") != null) {
      fields.put("rules", new JsonArray());
    }
    var query = MultiMap.caseInsensitiveMultiMap();
    metadata.getAll(ACCEPT_RISK).forEach(risks -> query.add(OpenApiDocument.ACCEPT_RISK, risks));
    if (operation.method().equals("GET")) {
      for (var field : fields) {
        var values =
            field.getValue() instanceof JsonArray list ? list : JsonArray.of(field.getValue());
        values.forEach(value -> query.add(field.getKey(), String.valueOf(value)));
      }
      fields.clear();
    }
    return new RestRequest(operation, route, principal, path, query, fields);
  }

  private static JsonObject toJson(RestResponse response) {
    return switch (response) {
      case RestResponse.Data reply -> reply.data();
      case RestResponse.Text reply -> JsonObject.of("text", reply.text());
      default -> throw new IllegalStateException("No gRPC form for " + response.getClass());
    };
  }

  private void fail(GrpcServerRequest<?, ?> call, String requestId, Throwable cause) {
    if (call.response().isCancelled()) {
      return;
    }
    var error = ErrorResponse.of(cause);
    if (error.status() >= SERVER_ERROR && failureLog.tryAcquire()) {
      var event = error.isUnexpected() ? LOG.atError().setCause(cause) : LOG.atWarn();
      event.log(
          "gRPC call failed client={} method={} code={} error={}",
          clientOf(call).addressText(),
          call.fullMethodName(),
          error.code(),
          LogThrottle.truncate(KintsugiException.from(cause).text()));
    }
    // A call that fails before its first response message sends only trailers.
    call.response().trailers().set(REQUEST_ID, requestId);
    GrpcErrorMapper.fail(call.response(), error);
  }
}
