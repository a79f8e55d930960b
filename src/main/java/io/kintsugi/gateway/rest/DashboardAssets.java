package io.kintsugi.gateway.rest;

import static java.util.Objects.requireNonNull;

import io.kintsugi.gateway.rest.support.BrowserIsolationHeaders;
import io.vertx.core.http.HttpMethod;
import io.vertx.ext.web.Route;
import io.vertx.ext.web.Router;
import io.vertx.ext.web.RoutingContext;
import java.util.Map;
import java.util.regex.Pattern;

/// Serves the dashboard at `/` and its files under `/ui/`, from the class path. The files contain
/// no data and need no credential.
final class DashboardAssets {
  /// The page's links are relative, so it adds the slash if it is opened as a proxy's `/storage`.
  private static final String INLINE_SCRIPT =
      "if (!location.pathname.endsWith('/')) location.pathname += '/';";

  /// Allows only this node's own files, and no way of turning a string into markup or code.
  private static final String CONTENT_SECURITY_POLICY =
      BrowserIsolationHeaders.scriptSources(INLINE_SCRIPT)
          + " default-src 'none'; style-src 'self'; img-src 'self' data:;"
          + " media-src 'self'; frame-src 'self';"
          + " font-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none';"
          + " frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'";

  /// Excludes directories and the example pages that some WebJars contain.
  private static final Pattern ASSET = Pattern.compile("/ui/([\\w./-]+\\.(?:js|css|svg|woff2))");

  private static final Map<String, String> CONTENT_TYPES =
      Map.of(
          "html", "text/html; charset=utf-8",
          "js", "text/javascript; charset=utf-8",
          "css", "text/css; charset=utf-8",
          "svg", "image/svg+xml",
          "woff2", "font/woff2");

  /// The path of a library includes its version, so its content never changes.
  private static final String CACHE_FOR_A_YEAR = "public, immutable, max-age=31536000";

  private static final String NO_CACHE = "no-cache";
  private static final String OWN_FILES = "io/kintsugi/dashboard/";

  private final BundledFiles files = new BundledFiles();

  void mount(Router router) {
    route(router, "/").handler(context -> send(context, OWN_FILES + "index.html", NO_CACHE));
    route(router, "/ui/*").handler(this::sendAsset);
  }

  private static Route route(Router router, String path) {
    return router.route(path).method(HttpMethod.GET).method(HttpMethod.HEAD);
  }

  private void sendAsset(RoutingContext context) {
    var asset = ASSET.matcher(context.normalizedPath());
    if (!asset.matches()) {
      context.next();
      return;
    }
    var name = asset.group(1);
    if (name.startsWith("webjars/") || name.startsWith("_static/")) {
      send(context, "META-INF/resources/" + name, CACHE_FOR_A_YEAR);
    } else {
      send(context, OWN_FILES + name, NO_CACHE);
    }
  }

  private void send(RoutingContext context, String file, String cacheControl) {
    var type = requireNonNull(CONTENT_TYPES.get(file.substring(file.lastIndexOf('.') + 1)));
    files.send(
        context,
        file,
        Map.of(
            "Content-Type",
            type,
            "Cache-Control",
            cacheControl,
            BrowserIsolationHeaders.CONTENT_SECURITY_POLICY,
            CONTENT_SECURITY_POLICY));
  }
}
