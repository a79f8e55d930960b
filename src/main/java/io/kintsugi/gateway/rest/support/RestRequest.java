package io.kintsugi.gateway.rest.support;

import static java.util.Objects.requireNonNull;

import io.kintsugi.common.authorization.AccessPolicy;
import io.kintsugi.common.authorization.BucketAccess;
import io.kintsugi.common.authorization.ConditionValues;
import io.kintsugi.contract.access.AccessContract.BrowserSessionRef;
import io.kintsugi.contract.access.AccessContract.Creator;
import io.kintsugi.contract.access.Permission;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.model.object.EncryptionRequest;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.ValidationErrors;
import io.kintsugi.gateway.requests.RequestRecorder;
import io.kintsugi.gateway.rest.json.JsonBodyParser;
import io.kintsugi.gateway.rest.json.JsonFieldReader;
import io.kintsugi.gateway.rest.openapi.ApiOperation;
import io.kintsugi.gateway.rest.openapi.OpenApiDocument;
import io.kintsugi.gateway.rest.support.BucketAccessLoader.LoadedBucket;
import io.kintsugi.gateway.web.NewObjectEncryption;
import io.kintsugi.gateway.web.auth.SessionCredentials;
import io.kintsugi.gateway.web.connection.MonitoredRequest;
import io.vertx.core.Future;
import io.vertx.core.MultiMap;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpMethod;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.json.Json;
import io.vertx.core.json.JsonObject;
import io.vertx.core.streams.ReadStream;
import io.vertx.ext.web.RoutingContext;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// A request whose path, query and body conform to its operation in the OpenAPI document.
public final class RestRequest {
  /// The key under which the routing context holds the authenticated caller.
  public static final String PRINCIPAL_KEY = "principal";

  /// The key under which the routing context of a data route holds its [LoadedBucket].
  public static final String ACCESS_KEY = "access";

  /// The key under which the routing context holds the [MonitoredRequest].
  public static final String MONITORED_KEY = "monitored";

  /// The key under which the routing context holds the supplier of [#conditionValues].
  public static final String CONDITIONS_KEY = "conditions";

  /// The key under which the routing context holds the body limit, for the error message.
  public static final String BODY_LIMIT_KEY = "body.limit";

  /// The key under which the routing context holds the result of the handler.
  public static final String HANDLER_KEY = "handler";

  /// The key under which the routing context holds the request's trace.
  public static final String TRACE_KEY = "trace";

  /// The key of the stream that replaces the request's body, if memory is short.
  public static final String THROTTLED_BODY_KEY = "body.throttled";

  private static final int MAX_NOTES = 10;
  private static final Logger LOG = LoggerFactory.getLogger(RestRequest.class);

  /// Null for a gRPC call.
  private final @Nullable RoutingContext context;

  private final @Nullable Principal principal;
  private final JsonObject path;
  private final JsonObject query;
  private final JsonObject body;
  private final Map<String, String> logContext = new LinkedHashMap<>();
  private final Set<String> notes = new LinkedHashSet<>();

  private Supplier<Future<Void>> reauthorization = Future::succeededFuture;

  /// Throws INVALID_REQUEST or VALIDATION_ERROR if the request violates the operation's schemas.
  public RestRequest(RoutingContext context, ApiOperation operation, RestRoute route)
      throws KintsugiException {
    this(
        context,
        operation,
        route,
        context.get(PRINCIPAL_KEY),
        context.pathParams(),
        context.queryParams(),
        route.bodyType() == RestRoute.BodyType.JSON
            ? JsonBodyParser.parse(bytes(context))
            : new JsonObject());
  }

  /// Creates the request of a gRPC call, which has no headers and no binary body.
  public RestRequest(
      ApiOperation operation,
      RestRoute route,
      Principal principal,
      Map<String, String> path,
      MultiMap query,
      JsonObject body)
      throws KintsugiException {
    this(null, operation, route, principal, path, query, body);
  }

  private RestRequest(
      @Nullable RoutingContext context,
      ApiOperation operation,
      RestRoute route,
      @Nullable Principal principal,
      Map<String, String> path,
      MultiMap query,
      JsonObject body) {
    this.context = context;
    this.principal = principal;
    var errors = new ValidationErrors();
    this.query = operation.validateQuery(query, errors);
    boolean queryInvalid = !errors.isEmpty();
    this.path = operation.validatePath(path, errors);
    this.body =
        route.bodyType() == RestRoute.BodyType.JSON ? operation.validateBody(body, errors) : body;
    if (!errors.isEmpty()) {
      addReaderErrors(route, errors);
      throw errors.toFailure(queryInvalid);
    }
  }

  private void addReaderErrors(RestRoute route, ValidationErrors errors) {
    try {
      route
          .reader()
          .accept(new JsonFieldReader(route.method().equals("GET") ? query : body, errors));
    } catch (RuntimeException e) {
      // A reader cannot continue without a required field, whose error is already recorded.
      LOG.debug("Stopped reading an invalid request path={}", route.path(), e);
    }
  }

  /// Adds a `task`, `bucket` or `object` field to the line logged if the request fails.
  public void addLogContext(String field, String value) {
    logContext.put(field, value);
  }

  public Map<String, String> logContext() {
    return logContext;
  }

  /// Tells the caller in the response what was assumed about the request.
  public void addNote(String note) {
    if (notes.size() < MAX_NOTES) {
      notes.add(note);
    }
  }

  /// Returns the JSON of a response with the notes, if there are any.
  public JsonObject withNotes(JsonObject response) {
    return notes.isEmpty() ? response : response.copy().put("notes", List.copyOf(notes));
  }

  /// Returns the `id` path parameter and adds it to the log context.
  public String taskId() {
    var id = pathParam("id");
    addLogContext("task", id);
    return id;
  }

  /// Returns the `name` path parameter and adds it to the log context.
  public String bucket() {
    var name = pathParam("name");
    addLogContext("bucket", name);
    return name;
  }

  public String pathParam(String name) {
    return path.getString(name, "");
  }

  public @Nullable String header(String name) {
    return context == null ? null : context.request().getHeader(name);
  }

  /// Returns the caller, which is null only for an anonymous call of a public operation.
  public @Nullable Principal principal() {
    return principal;
  }

  /// Returns the authenticated caller, in the form in which its credential can be traced.
  public Creator creator() {
    var caller = requireNonNull(principal);
    var session =
        caller.credentialId().startsWith(Principal.PASSWORD_ID_PREFIX)
                || (context != null && Principal.isExternal(caller.credentialId()))
            ? SessionCredentials.read(http())
            : null;
    return new Creator(
        caller.user(),
        caller.credentialId(),
        session == null ? null : new BrowserSessionRef(session.sessionId(), session.cookie()));
  }

  /// Returns the caller's latest rights in the bucket or tree of a data route.
  public BucketAccess access() {
    return loadedBucket().access();
  }

  /// Returns the encryption for the object that the request creates. Throws NOT_FOUND unless the
  /// bucket exists.
  public @Nullable EncryptionRequest newObjectEncryption() {
    return NewObjectEncryption.choose(null, loadedBucket().documents().requireExists());
  }

  private LoadedBucket loadedBucket() {
    return requireNonNull(requireNonNull(context).get(ACCESS_KEY));
  }

  public boolean isFromAdministrator() {
    return principal != null && AccessPolicy.allows(principal, Permission.ADMIN);
  }

  /// Returns the client's address and the other values that policy conditions see.
  ConditionValues conditionValues() {
    return requireNonNull(requireNonNull(context).<Supplier<ConditionValues>>get(CONDITIONS_KEY))
        .get();
  }

  /// Reads the query parameters, with the defaults of the OpenAPI document applied.
  public <T> T query(Function<JsonFieldReader, T> reader) {
    return JsonFieldReader.readQuery(query, this::addNote, reader);
  }

  /// Returns those of the operation's `x-risks` that the caller accepts.
  public AcceptedRisks acceptedRisks() {
    var labels = query(fields -> fields.textsOrEmpty(OpenApiDocument.ACCEPT_RISK));
    return AcceptedRisks.parse(String.join(",", labels));
  }

  /// Reads the JSON body.
  public <T> T body(Function<JsonFieldReader, T> reader) {
    return JsonFieldReader.read(body, this::addNote, reader);
  }

  /// Returns the raw body. Returns ` NAME=VALUE` for each field of the validated body, with the
  /// values in JSON.
  public String describeBody() {
    return body.stream()
        .map(field -> " " + field.getKey() + "=" + Json.encode(field.getValue()))
        .collect(Collectors.joining());
  }

  public Buffer bytes() {
    return bytes(requireNonNull(context));
  }

  private static Buffer bytes(RoutingContext context) {
    var buffer = context.body().buffer();
    return buffer == null ? Buffer.buffer() : buffer;
  }

  /// Returns the underlying request, for cookies and WebSockets.
  public HttpServerRequest http() {
    return requireNonNull(context).request();
  }

  /// Returns the paused body stream. Must be called before the handler yields to the event loop.
  public ReadStream<Buffer> bodyStream() {
    ReadStream<Buffer> throttled = context == null ? null : context.get(THROTTLED_BODY_KEY);
    return throttled == null ? http().pause() : throttled;
  }

  /// Runs the task if the client leaves before the response has ended.
  public void onAbandoned(Runnable task) {
    if (context != null) {
      onAbandoned(context, task);
    }
  }

  public static void onAbandoned(RoutingContext context, Runnable task) {
    if (context.response().closed()) {
      task.run();
      return;
    }
    context.addEndHandler(ended -> {
      if (ended.failed()) {
        task.run();
      }
    });
  }

  /// Completes when the task of [#onFinished] would run.
  public Future<Void> whenFinished() {
    if (context == null || context.response().closed()) {
      return Future.succeededFuture();
    }
    var finished = Promise.<Void>promise();
    onFinished(context, finished::tryComplete);
    return finished.future();
  }

  /// Runs the task when the response has ended or the client has left, and the handler no longer
  /// uses the request's memory.
  public static void onFinished(RoutingContext context, Runnable task) {
    context.addEndHandler(_ ->
        context
            .<Future<?>>data()
            .getOrDefault(HANDLER_KEY, Future.succeededFuture())
            .onComplete(_ -> task.run()));
  }

  /// Returns the user, by whom requests share the node. It is empty for an anonymous request.
  public String caller() {
    return principal == null ? "" : principal.user();
  }

  /// Gives the trace a refusal that the handler answers by itself.
  public void explain(KintsugiException refusal) {
    trace().explain(refusal.code().name(), refusal);
  }

  public RequestRecorder.Trace trace() {
    return traceOf(requireNonNull(context));
  }

  public static RequestRecorder.Trace traceOf(RoutingContext context) {
    return requireNonNull(context.get(TRACE_KEY));
  }

  public static String callerOf(RoutingContext context) {
    return context.get(PRINCIPAL_KEY) instanceof Principal caller ? caller.user() : "";
  }

  public boolean isHead() {
    return context != null && context.request().method().equals(HttpMethod.HEAD);
  }

  /// Gives a public operation that has checked a credential itself the time limits of an
  /// authenticated request, and its [#access].
  public void onAuthorized(LoadedBucket bucket) {
    requireNonNull(context).put(ACCESS_KEY, bucket);
    requireNonNull(requireNonNull(context).<MonitoredRequest>get(MONITORED_KEY)).onAuthenticated();
  }

  /// Sets the implementation of [#requireStillAuthorized].
  public void setReauthorization(Supplier<Future<Void>> check) {
    reauthorization = check;
  }

  /// Authorizes a slow request again. A handler calls this when a streamed body has ended, before
  /// the body takes effect.
  public Future<Void> requireStillAuthorized() {
    return reauthorization.get();
  }
}
