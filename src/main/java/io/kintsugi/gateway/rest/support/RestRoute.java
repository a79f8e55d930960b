package io.kintsugi.gateway.rest.support;

import io.kintsugi.contract.metadata.BackupContract;
import io.kintsugi.gateway.rest.json.JsonBodyParser;
import io.kintsugi.gateway.rest.json.JsonFieldReader;
import io.vertx.core.Future;
import java.util.function.Consumer;
import java.util.function.Function;

/// Binds a handler to the operation of the OpenAPI document that has this method and path.
///
/// @param path may contain `{name}` parameters
/// @param reader see [#withReader]
public record RestRoute(
    String method,
    String path,
    BodyType bodyType,
    Function<RestRequest, Future<RestResponse>> handler,
    Consumer<JsonFieldReader> reader) {
  public enum BodyType {
    JSON(JsonBodyParser.MAX_BODY_BYTES),
    /// Binary content, buffered before the handler runs.
    BYTES(4L << 20),
    /// A backup file, buffered before the handler runs.
    BACKUP(BackupContract.MAX_BACKUP_BYTES),
    /// Binary content of any size, streamed to the handler.
    STREAM(Long.MAX_VALUE),
    /// Like [#STREAM], for a handler that can take it with little memory.
    OBJECT(Long.MAX_VALUE);

    private final long limitBytes;

    BodyType(long limitBytes) {
      this.limitBytes = limitBytes;
    }

    public boolean isStreamed() {
      return this == STREAM || this == OBJECT;
    }

    public long limitBytes() {
      return limitBytes;
    }
  }

  public RestRoute(
      String method,
      String path,
      BodyType bodyType,
      Function<RestRequest, Future<RestResponse>> handler) {
    this(method, path, bodyType, handler, _ -> {});
  }

  public static RestRoute get(String path, Function<RestRequest, Future<RestResponse>> handler) {
    return new RestRoute("GET", path, BodyType.JSON, handler);
  }

  public static RestRoute put(String path, Function<RestRequest, Future<RestResponse>> handler) {
    return new RestRoute("PUT", path, BodyType.JSON, handler);
  }

  public static RestRoute post(String path, Function<RestRequest, Future<RestResponse>> handler) {
    return new RestRoute("POST", path, BodyType.JSON, handler);
  }

  public static RestRoute patch(String path, Function<RestRequest, Future<RestResponse>> handler) {
    return new RestRoute("PATCH", path, BodyType.JSON, handler);
  }

  public static RestRoute delete(String path, Function<RestRequest, Future<RestResponse>> handler) {
    return new RestRoute("DELETE", path, BodyType.JSON, handler);
  }

  /// Names the function with which the handler reads its body, or its query if the method is GET.
  /// If the request violates its schema, the handler does not run. The function then runs alone, so
  /// that the response also lists the fields that only it rejects. It must have no side effects.
  public RestRoute withReader(Consumer<JsonFieldReader> fieldReader) {
    return new RestRoute(method, path, bodyType, handler, fieldReader);
  }

  public RestRoute withBinaryBody() {
    return new RestRoute(method, path, BodyType.BYTES, handler, reader);
  }

  public RestRoute withObjectBody() {
    return new RestRoute(method, path, BodyType.OBJECT, handler, reader);
  }

  public RestRoute withStreamingBody() {
    return new RestRoute(method, path, BodyType.STREAM, handler, reader);
  }
}
