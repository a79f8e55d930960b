package io.kintsugi.rest.support;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kintsugi.web.JsonBodyParser;
import io.kintsugi.web.JsonFieldReader;
import io.kintsugi.web.LocalAccessPolicy;
import io.kintsugi.web.QueryParameterReader;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpMethod;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.ext.web.RoutingContext;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Gives a route handler validated access to the path, query and body of an HTTP request.
public final class RestRequest {
  private final RoutingContext context;
  private final Map<String, String> logContext = new LinkedHashMap<>();

  public RestRequest(RoutingContext context) {
    this.context = context;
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
    var value = context.pathParam(name);
    return value == null ? "" : value;
  }

  public @Nullable String header(String name) {
    return context.request().getHeader(name);
  }

  public boolean isLocal() {
    return LocalAccessPolicy.isLocal(context.request());
  }

  public <T> T query(Function<QueryParameterReader, T> reader) {
    return QueryParameterReader.read(context.queryParams(), reader);
  }

  public void requireNoQuery() {
    QueryParameterReader.requireEmpty(context.queryParams());
  }

  /// Parses the JSON body. Rejects query parameters.
  public <T> T body(Function<JsonFieldReader, T> reader) {
    requireNoQuery();
    return JsonFieldReader.read(json(), reader);
  }

  /// Rejects query parameters and body fields.
  public void requireNoInput() {
    body(_ -> true);
  }

  /// Returns the raw body. Rejects query parameters.
  public Buffer bytes() {
    requireNoQuery();
    var buffer = context.body().buffer();
    return buffer == null ? Buffer.buffer() : buffer;
  }

  /// Returns the paused body stream. Must be called before the handler yields to the event loop.
  public HttpServerRequest bodyStream() {
    return context.request().pause();
  }

  public boolean isHead() {
    return context.request().method().equals(HttpMethod.HEAD);
  }

  private ObjectNode json() {
    Buffer buffer = context.body().buffer();
    return JsonBodyParser.parse(buffer == null ? Buffer.buffer() : buffer);
  }
}
