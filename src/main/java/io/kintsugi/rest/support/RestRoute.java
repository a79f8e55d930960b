package io.kintsugi.rest.support;

import io.kintsugi.web.JsonBodyParser;
import io.vertx.core.Future;
import java.util.function.Function;

/// Binds an HTTP method and path to a handler. All routes of one path must have the same access
/// level and body type.
///
/// @param path may contain `{name}` parameters
public record RestRoute(
    String method,
    String path,
    Access access,
    BodyType bodyType,
    Function<RestRequest, Future<RestResponse>> handler) {
  public enum BodyType {
    JSON(JsonBodyParser.MAX_BODY_BYTES),
    /// Binary content, buffered before the handler runs.
    BYTES(4L << 20),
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

  public enum Access {
    /// Any client. Only for endpoints that reveal nothing but a status.
    PUBLIC,
    /// Local programs and pages served by this node.
    LOCAL
  }

  public static RestRoute get(String path, Function<RestRequest, Future<RestResponse>> handler) {
    return new RestRoute("GET", path, Access.LOCAL, BodyType.JSON, handler);
  }

  public static RestRoute put(String path, Function<RestRequest, Future<RestResponse>> handler) {
    return new RestRoute("PUT", path, Access.LOCAL, BodyType.JSON, handler);
  }

  public static RestRoute post(String path, Function<RestRequest, Future<RestResponse>> handler) {
    return new RestRoute("POST", path, Access.LOCAL, BodyType.JSON, handler);
  }

  public static RestRoute patch(String path, Function<RestRequest, Future<RestResponse>> handler) {
    return new RestRoute("PATCH", path, Access.LOCAL, BodyType.JSON, handler);
  }

  public static RestRoute delete(String path, Function<RestRequest, Future<RestResponse>> handler) {
    return new RestRoute("DELETE", path, Access.LOCAL, BodyType.JSON, handler);
  }

  public RestRoute withPublicAccess() {
    return new RestRoute(method, path, Access.PUBLIC, bodyType, handler);
  }

  public RestRoute withBinaryBody() {
    return new RestRoute(method, path, access, BodyType.BYTES, handler);
  }

  public RestRoute withStreamingBody() {
    return new RestRoute(method, path, access, BodyType.STREAM, handler);
  }

  /// Returns the path in Vert.x router syntax.
  public String pattern() {
    return path.replaceAll("\\{(\\w+)}", ":$1");
  }
}
