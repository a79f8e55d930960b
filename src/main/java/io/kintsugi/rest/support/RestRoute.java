package io.kintsugi.rest.support;

import io.kintsugi.contract.BackupContract;
import io.kintsugi.rest.json.JsonBodyParser;
import io.vertx.core.Future;
import java.util.function.Function;

/// Binds a handler to the operation of the OpenAPI document that has this method and path.
///
/// @param path may contain `{name}` parameters
public record RestRoute(
    String method,
    String path,
    BodyType bodyType,
    Function<RestRequest, Future<RestResponse>> handler) {
  public enum BodyType {
    JSON(JsonBodyParser.MAX_BODY_BYTES),
    /// Binary content, buffered before the handler runs.
    BYTES(4L << 20),
    /// A backup file, buffered before the handler runs.
    BACKUP(BackupContract.MAX_BACKUP_BYTES),
    /// Binary content of any size, streamed to the handler.
    STREAM(Long.MAX_VALUE);

    private final long limitBytes;

    BodyType(long limitBytes) {
      this.limitBytes = limitBytes;
    }

    public long limitBytes() {
      return limitBytes;
    }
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

  public RestRoute withBinaryBody() {
    return new RestRoute(method, path, BodyType.BYTES, handler);
  }

  public RestRoute withStreamingBody() {
    return new RestRoute(method, path, BodyType.STREAM, handler);
  }
}
