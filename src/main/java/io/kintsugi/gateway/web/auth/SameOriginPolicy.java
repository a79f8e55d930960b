package io.kintsugi.gateway.web.auth;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.http.HttpHeaders;
import io.vertx.core.http.HttpMethod;
import io.vertx.core.http.HttpServerRequest;
import java.util.Locale;

/// Refuses requests that a page of another origin makes a browser send (cross-site request
/// forgery). A `SameSite` cookie alone is not enough: other ports of the same host are the same
/// site, and the S3 port serves uploaded HTML.
public final class SameOriginPolicy {
  private static final String FETCH_SITE = "Sec-Fetch-Site";

  private SameOriginPolicy() {}

  /// Throws FORBIDDEN if the browser reports another origin. Programs report none and pass.
  public static void require(HttpServerRequest request) {
    var site = request.getHeader(FETCH_SITE);
    var origin = request.getHeader(HttpHeaders.ORIGIN);
    boolean allowed =
        site != null
            ? site.equals("same-origin") || site.equals("none")
            : origin == null || matchesHost(origin, request);
    if (!allowed) {
      throw failure();
    }
  }

  /// Like [#require], but a request that changes something must state its origin.
  static void requireForCookie(HttpServerRequest request) {
    require(request);
    boolean reads =
        request.method().equals(HttpMethod.GET) || request.method().equals(HttpMethod.HEAD);
    if (!reads
        && request.getHeader(FETCH_SITE) == null
        && request.getHeader(HttpHeaders.ORIGIN) == null) {
      throw failure();
    }
  }

  /// Accepts HTTPS on a plain connection too, because a proxy may have ended TLS.
  private static boolean matchesHost(String origin, HttpServerRequest request) {
    var host = request.authority();
    if (host == null) {
      return false;
    }
    var authority = host.port() < 0 ? host.host() : host.host() + ":" + host.port();
    var lower = origin.toLowerCase(Locale.ROOT);
    var expected = authority.toLowerCase(Locale.ROOT);
    return lower.equals("https://" + expected)
        || (!request.isSSL() && lower.equals("http://" + expected));
  }

  private static KintsugiException failure() {
    return KintsugiException.of(
        FailureCode.FORBIDDEN,
        "Cross-origin requests are not allowed. A proxy must pass on the Host header, with its port.",
        FailureReason.ORIGIN);
  }
}
