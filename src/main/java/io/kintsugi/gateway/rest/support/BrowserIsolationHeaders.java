package io.kintsugi.gateway.rest.support;

import io.kintsugi.common.checksum.Digests;
import io.vertx.core.http.HttpServerResponse;
import java.util.Base64;
import java.util.HexFormat;

/// The headers that every response of the REST port starts with. They keep pages of other origins,
/// such as those on the S3 port, from embedding a response or holding on to its window, and keep
/// stored content from running with the dashboard's origin.
public final class BrowserIsolationHeaders {
  /// The dashboard and the API viewer replace this header with their own policy.
  public static final String CONTENT_SECURITY_POLICY = "Content-Security-Policy";

  /// The policy of a PDF document that the dashboard shows in a frame.
  public static final String FRAMED_DOCUMENT_POLICY =
      "sandbox; default-src 'none'; frame-ancestors 'self'";

  private BrowserIsolationHeaders() {}

  /// Returns the directive that allows the node's own scripts, and one inline script.
  public static String scriptSources(String inlineScript) {
    var hash = HexFormat.of().parseHex(Digests.sha256Hex(inlineScript));
    return "script-src 'self' 'sha256-" + Base64.getEncoder().encodeToString(hash) + "';";
  }

  public static void addTo(HttpServerResponse response) {
    response
        .putHeader(CONTENT_SECURITY_POLICY, "sandbox; default-src 'none'; frame-ancestors 'none'")
        .putHeader("Cross-Origin-Opener-Policy", "same-origin")
        .putHeader("Cross-Origin-Resource-Policy", "same-origin")
        .putHeader("Referrer-Policy", "same-origin")
        .putHeader("X-Content-Type-Options", "nosniff");
  }
}
