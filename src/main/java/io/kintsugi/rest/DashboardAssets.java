package io.kintsugi.rest;

import io.kintsugi.rest.support.BrowserIsolationHeaders;
import io.vertx.core.http.HttpMethod;
import io.vertx.ext.web.Router;
import io.vertx.ext.web.RoutingContext;
import io.vertx.ext.web.handler.StaticHandler;
import java.time.Duration;
import java.util.regex.Pattern;

/// Serves the dashboard at `/` and its files under `/ui/`, from the class path. The files contain
/// no data and need no credential.
final class DashboardAssets {
  /// Allows only this node's own files, and no way of turning a string into markup or code.
  private static final String CONTENT_SECURITY_POLICY =
      "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:;"
          + " media-src 'self'; frame-src 'self';"
          + " font-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none';"
          + " frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'";

  /// Excludes directories and the example pages that some WebJars contain.
  private static final Pattern ASSET = Pattern.compile("[\\w./-]+\\.(js|css|svg|woff2)");

  private static final Duration LIBRARY_MAX_AGE = Duration.ofDays(365);
  private static final String FILES = "io/kintsugi/dashboard";

  private DashboardAssets() {}

  static void mount(Router router) {
    var ownFiles = StaticHandler.create(FILES).setCachingEnabled(false);
    router
        .route("/")
        .method(HttpMethod.GET)
        .method(HttpMethod.HEAD)
        .handler(context -> {
          addHeaders(context);
          context.response().putHeader("Cache-Control", "no-cache");
          ownFiles.handle(context);
        });
    mount(router, "/ui/webjars/*", libraries("META-INF/resources/webjars"));
    mount(router, "/ui/_static/*", libraries("META-INF/resources/_static"));
    mount(router, "/ui/*", ownFiles);
  }

  /// The path of a library includes its version, so its content never changes.
  private static StaticHandler libraries(String root) {
    return StaticHandler.create(root).setMaxAgeSeconds(LIBRARY_MAX_AGE.toSeconds());
  }

  private static void mount(Router router, String path, StaticHandler files) {
    router
        .route(path)
        .method(HttpMethod.GET)
        .method(HttpMethod.HEAD)
        .handler(context -> {
          if (ASSET.matcher(context.normalizedPath()).matches()) {
            addHeaders(context);
            files.handle(context);
          } else {
            context.next();
          }
        });
  }

  private static void addHeaders(RoutingContext context) {
    context
        .response()
        .putHeader(BrowserIsolationHeaders.CONTENT_SECURITY_POLICY, CONTENT_SECURITY_POLICY);
  }
}
