package io.kintsugi.rest;

import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.rest.resource.BlockResource;
import io.kintsugi.rest.resource.BucketResource;
import io.kintsugi.rest.resource.CatalogResource;
import io.kintsugi.rest.resource.GcResource;
import io.kintsugi.rest.resource.HealResource;
import io.kintsugi.rest.resource.HealthResource;
import io.kintsugi.rest.resource.MetricsResource;
import io.kintsugi.rest.resource.NodeResource;
import io.kintsugi.rest.resource.OriginRegistryResource;
import io.kintsugi.rest.resource.OriginResource;
import io.kintsugi.rest.resource.PolicyResource;
import io.kintsugi.rest.resource.ScanResource;
import io.kintsugi.rest.resource.StaticPageResource;
import io.kintsugi.rest.resource.SystemResource;
import io.kintsugi.rest.resource.TreeContentResource;
import io.kintsugi.rest.resource.TreeMaintenanceResource;
import io.kintsugi.rest.resource.TreeResource;
import io.kintsugi.rest.support.BlockMemoryLimiter;
import io.kintsugi.rest.support.RestRoute;
import io.kintsugi.web.HttpListeners;
import io.kintsugi.web.HttpRequestMetrics;
import io.vertx.core.Future;
import io.vertx.core.VerticleBase;
import io.vertx.core.http.HttpHeaders;
import io.vertx.core.http.HttpServerOptions;
import io.vertx.core.json.JsonArray;
import io.vertx.ext.web.Router;
import io.vertx.ext.web.RoutingContext;
import io.vertx.ext.web.handler.BodyHandler;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Serves the REST API and publishes its port in the shared map `kintsugi.ports`.
public final class RestVerticle extends VerticleBase {
  private static final Logger LOG = LoggerFactory.getLogger(RestVerticle.class);
  private static final int DEFAULT_PORT = 9_000;
  private static final int IDLE_SECONDS = 120;

  @Override
  public Future<?> start() {
    var env = VertxEnvironment.of(vertx, config());
    var version = config().getString("version", "unknown");
    var hosts =
        config().getJsonArray("hosts", JsonArray.of("127.0.0.1", "::1")).stream()
            .map(String.class::cast)
            .toList();
    return StaticPageResource.load(vertx, version)
        .compose(pages -> listen(env, hosts, routes(env, version, pages)))
        .onSuccess(port -> {
          vertx.sharedData().<String, Integer>getLocalMap("kintsugi.ports").put("rest", port);
          LOG.info("REST API listening: port={} hosts={}", port, hosts);
        });
  }

  static List<RestRoute> routes(RuntimeEnvironment env, String version, StaticPageResource pages) {
    var routes = new ArrayList<RestRoute>();
    routes.addAll(new SystemResource(env).routes());
    var health = new HealthResource(env, version);
    routes.addAll(health.routes());
    routes.addAll(new ScanResource(env).routes());
    routes.addAll(new HealResource(env).routes());
    routes.addAll(new PolicyResource(env).routes());
    routes.addAll(new MetricsResource(env, health).routes());
    routes.addAll(new BucketResource(env).routes());
    routes.addAll(new TreeResource(env).routes());
    routes.addAll(new TreeMaintenanceResource(env).routes());
    routes.addAll(new TreeContentResource(env).routes());
    routes.addAll(new BlockResource(env).routes());
    routes.addAll(new OriginResource(env).routes());
    routes.addAll(new OriginRegistryResource(env).routes());
    routes.addAll(new GcResource(env).routes());
    routes.addAll(new NodeResource(env).routes());
    routes.addAll(new CatalogResource(env).routes());
    routes.addAll(pages.routes());
    return routes;
  }

  private Future<Integer> listen(
      RuntimeEnvironment env, List<String> hosts, List<RestRoute> routes) {
    var pipeline = new RestRequestPipeline(env, new HttpRequestMetrics(env, "rest"));
    var router = router(env, pipeline, routes);
    var options =
        new HttpServerOptions()
            .setIdleTimeout(IDLE_SECONDS)
            .setHandle100ContinueAutomatically(true);
    return new HttpListeners(
            vertx, options, hosts, "--http-port", router, pipeline::onInvalidRequest)
        .listen(config().getInteger("port", DEFAULT_PORT));
  }

  private Router router(
      RuntimeEnvironment env, RestRequestPipeline pipeline, List<RestRoute> routes) {
    var router = Router.router(vertx);
    var memoryLimiter =
        new BlockMemoryLimiter(
            env,
            config().getLong("blockBudgetBytes", BlockMemoryLimiter.defaultBudgetBytes()),
            pipeline::rejectBeforeBody);
    router.route().handler(pipeline::onRequestStart).failureHandler(pipeline::onRouterFailure);
    var byPath = new LinkedHashMap<String, Map<String, RestRoute>>();
    for (var route : routes) {
      byPath
          .computeIfAbsent(route.pattern(), _ -> new LinkedHashMap<>())
          .put(route.method(), route);
    }
    byPath.forEach((pattern, byMethod) -> {
      var first = byMethod.values().iterator().next();
      router.route(pattern).handler(context -> pipeline.checkAccess(context, first));
      if (first.bodyType() == RestRoute.BodyType.BYTES) {
        router.route(pattern).handler(memoryLimiter::admit);
      }
      if (first.bodyType() != RestRoute.BodyType.STREAM) {
        router.route(pattern).handler(RestVerticle::disableFormDecoding);
        router
            .route(pattern)
            .handler(BodyHandler.create(false).setBodyLimit(first.bodyType().limitBytes()));
      }
      router.route(pattern).handler(context -> pipeline.dispatch(context, byMethod));
    });
    router.route().last().handler(context -> pipeline.onUnknownPath(context, routes));
    return router;
  }

  /// Keeps BodyHandler from decoding raw bodies as forms, which is curl's default content type.
  private static void disableFormDecoding(RoutingContext context) {
    var headers = context.request().headers();
    var type = headers.get(HttpHeaders.CONTENT_TYPE);
    if (type != null && type.toLowerCase(Locale.ROOT).contains("form")) {
      headers.set(HttpHeaders.CONTENT_TYPE, "application/octet-stream");
    }
    context.next();
  }
}
