package io.kintsugi.rest.support;

import static java.util.Objects.requireNonNull;

import io.kintsugi.contract.access.Principal;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.rest.json.JsonBodyParser;
import io.kintsugi.rest.json.JsonFieldReader;
import io.kintsugi.rest.openapi.ApiOperation;
import io.vertx.core.MultiMap;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpMethod;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.json.JsonObject;
import io.vertx.ext.web.RoutingContext;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// A request whose path, query and body conform to its operation in the OpenAPI document.
public final class RestRequest {
  /// The key under which the routing context holds the authenticated caller.
  public static final String PRINCIPAL_KEY = "principal";

  /// The key under which the routing context holds the body limit, for the error message.
  public static final String BODY_LIMIT_KEY = "body.limit";

  /// Null for a gRPC call.
  private final @Nullable RoutingContext context;

  private final @Nullable Principal principal;
  private final JsonObject path;
  private final JsonObject query;
  private final JsonObject body;
  private final Map<String, String> logContext = new LinkedHashMap<>();

  /// Throws INVALID_REQUEST or VALIDATION_ERROR if the request violates the operation's schemas.
  public RestRequest(RoutingContext context, ApiOperation operation, RestRoute.BodyType bodyType)
      throws KintsugiException {
    this.context = context;
    principal = context.get(PRINCIPAL_KEY);
    path = operation.validatePath(context.pathParams());
    query = operation.validateQuery(context.queryParams());
    body =
        bodyType == RestRoute.BodyType.JSON
            ? operation.validateBody(JsonBodyParser.parse(bytes(context)))
            : new JsonObject();
  }

  /// Creates the request of a gRPC call, which has no headers and no binary body.
  public RestRequest(
      ApiOperation operation,
      Principal principal,
      Map<String, String> path,
      MultiMap query,
      JsonObject body)
      throws KintsugiException {
    context = null;
    this.principal = principal;
    this.path = operation.validatePath(path);
    this.query = operation.validateQuery(query);
    this.body = operation.validateBody(body);
  }

  /// Adds a `task`, `bucket` or `object` field to the line logged if the request fails.
  public void addLogContext(String field, String value) {
    logContext.put(field, value);
  }

  public Map<String, String> logContext() {
    return logContext;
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

  /// Reads the query parameters, with the defaults of the OpenAPI document applied.
  public <T> T query(Function<JsonFieldReader, T> reader) {
    return JsonFieldReader.readQuery(query, reader);
  }

  /// Reads the JSON body.
  public <T> T body(Function<JsonFieldReader, T> reader) {
    return JsonFieldReader.read(body, reader);
  }

  /// Returns the raw body.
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
  public HttpServerRequest bodyStream() {
    return http().pause();
  }

  public boolean isHead() {
    return context != null && context.request().method().equals(HttpMethod.HEAD);
  }
}
