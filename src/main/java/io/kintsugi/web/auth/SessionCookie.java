package io.kintsugi.web.auth;

import io.vertx.core.http.Cookie;
import io.vertx.core.http.CookieSameSite;
import io.vertx.core.http.HttpHeaders;
import io.vertx.core.http.HttpServerRequest;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/// Reads and writes the cookie that holds a browser's session.
public final class SessionCookie {
  private static final String NAME = "kintsugi_session";

  private SessionCookie() {}

  public static @Nullable String read(HttpServerRequest request) {
    var cookie = request.getCookie(name(request));
    return cookie == null || cookie.getValue().isEmpty() ? null : cookie.getValue();
  }

  /// Returns the value of a Set-Cookie header. A lifetime of zero removes the cookie.
  public static String encode(HttpServerRequest request, String secret, Duration lifetime) {
    var origin = request.getHeader(HttpHeaders.ORIGIN);
    return Cookie.cookie(name(request), secret)
        .setPath("/")
        .setMaxAge(lifetime.toSeconds())
        .setHttpOnly(true)
        .setSameSite(CookieSameSite.STRICT)
        .setSecure(request.isSSL() || (origin != null && origin.startsWith("https://")))
        .encode();
  }

  /// Includes the port, because browsers share cookies between all servers of a host.
  private static String name(HttpServerRequest request) {
    var host = request.authority();
    return host == null || host.port() < 0 ? NAME : NAME + "_" + host.port();
  }
}
