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

/// One request, as a call sees it.
public final class RestRequest {
  private final RoutingContext context;
  private final Map<String, String> subject = new LinkedHashMap<>();

  public RestRequest(RoutingContext context) {
    this.context = context;
  }

  /// Names what the request is about, for the log: a `task`, `bucket` or `object`.
  public void about(String field, String value) {
    subject.put(field, value);
  }

  /// What it is known to be about so far.
  public Map<String, String> subject() {
    return subject;
  }

  /// The task whose id stands in the path.
  public String task() {
    var id = part("id");
    about("task", id);
    return id;
  }

  /// The bucket whose name stands in the path.
  public String bucket() {
    var name = part("name");
    about("bucket", name);
    return name;
  }

  /// A part of the path.
  public String part(String name) {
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

  /// Refuses any parameter.
  public void noQuery() {
    QueryParameterReader.none(context.queryParams());
  }

  /// Reads the body, and refuses any parameter.
  public <T> T body(Function<JsonFieldReader, T> reader) {
    noQuery();
    return JsonFieldReader.read(json(), reader);
  }

  /// Refuses any parameter and any field.
  public void nothing() {
    body(_ -> true);
  }

  /// The body as it is; refuses any parameter.
  public Buffer bytes() {
    noQuery();
    var buffer = context.body().buffer();
    return buffer == null ? Buffer.buffer() : buffer;
  }

  /// The body as it comes; to be called before anything else can happen.
  public HttpServerRequest body() {
    return context.request().pause();
  }

  /// Whether only the headers of the answer are wanted.
  public boolean isHead() {
    return context.request().method().equals(HttpMethod.HEAD);
  }

  private ObjectNode json() {
    Buffer buffer = context.body().buffer();
    return JsonBodyParser.parse(buffer == null ? Buffer.buffer() : buffer);
  }
}
