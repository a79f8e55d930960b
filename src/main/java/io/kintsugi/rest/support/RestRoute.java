package io.kintsugi.rest.support;

import io.kintsugi.web.JsonBodyParser;
import io.vertx.core.Future;
import java.util.function.Function;

/// One call of the API.
///
/// @param path with parts as `{name}`
/// @param access who may call it
/// @param takes what its body is
public record RestRoute(
    String method,
    String path,
    Access access,
    Takes takes,
    Function<RestRequest, Future<RestResponse>> response) {
  /// What the body of a request is.
  public enum Takes {
    JSON(JsonBodyParser.LIMIT_BYTES),
    /// Bytes of any kind, all in memory before the call is answered.
    BYTES(4L << 20),
    /// Bytes of any kind and number, as they come.
    STREAM(Long.MAX_VALUE);

    private final long limitBytes;

    Takes(long limitBytes) {
      this.limitBytes = limitBytes;
    }

    public long limitBytes() {
      return limitBytes;
    }
  }

  /// Who may call while there are no tokens.
  public enum Access {
    /// Anybody who reaches the port: it tells nothing but a status.
    ANYBODY,
    /// Programs on this machine and pages of this node.
    LOCAL
  }

  public static RestRoute get(String path, Function<RestRequest, Future<RestResponse>> response) {
    return new RestRoute("GET", path, Access.LOCAL, Takes.JSON, response);
  }

  public static RestRoute put(String path, Function<RestRequest, Future<RestResponse>> response) {
    return new RestRoute("PUT", path, Access.LOCAL, Takes.JSON, response);
  }

  public static RestRoute post(String path, Function<RestRequest, Future<RestResponse>> response) {
    return new RestRoute("POST", path, Access.LOCAL, Takes.JSON, response);
  }

  public static RestRoute patch(String path, Function<RestRequest, Future<RestResponse>> response) {
    return new RestRoute("PATCH", path, Access.LOCAL, Takes.JSON, response);
  }

  public static RestRoute delete(
      String path, Function<RestRequest, Future<RestResponse>> response) {
    return new RestRoute("DELETE", path, Access.LOCAL, Takes.JSON, response);
  }

  public RestRoute forAnybody() {
    return new RestRoute(method, path, Access.ANYBODY, takes, response);
  }

  /// All calls of one path take the same.
  public RestRoute takingBytes() {
    return new RestRoute(method, path, access, Takes.BYTES, response);
  }

  /// All calls of one path take the same.
  public RestRoute takingStream() {
    return new RestRoute(method, path, access, Takes.STREAM, response);
  }

  /// The path as the router wants it.
  public String pattern() {
    return path.replaceAll("\\{(\\w+)}", ":$1");
  }
}
