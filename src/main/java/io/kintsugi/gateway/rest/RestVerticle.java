package io.kintsugi.gateway.rest;

import static java.util.Objects.requireNonNullElse;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import io.kintsugi.common.config.S3ProtocolConfig;
import io.kintsugi.common.verticle.FeatureVerticle;
import io.kintsugi.core.BuildVersion;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.MemoryBudgets;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.diagnostics.ProcessMeters;
import io.kintsugi.gateway.rest.analytics.AggregateResource;
import io.kintsugi.gateway.rest.analytics.CompletionResource;
import io.kintsugi.gateway.rest.analytics.IngestResource;
import io.kintsugi.gateway.rest.analytics.WorkerResource;
import io.kintsugi.gateway.rest.events.EventGateway;
import io.kintsugi.gateway.rest.openapi.ApiContract;
import io.kintsugi.gateway.rest.openapi.ApiOperation;
import io.kintsugi.gateway.rest.resource.access.AccessResource;
import io.kintsugi.gateway.rest.resource.access.IdentityResource;
import io.kintsugi.gateway.rest.resource.access.LdapResource;
import io.kintsugi.gateway.rest.resource.access.LoginResource;
import io.kintsugi.gateway.rest.resource.access.SessionResource;
import io.kintsugi.gateway.rest.resource.bucket.BucketResource;
import io.kintsugi.gateway.rest.resource.bucket.BucketSettingsResource;
import io.kintsugi.gateway.rest.resource.bucket.CapacityResource;
import io.kintsugi.gateway.rest.resource.bucket.ImportResource;
import io.kintsugi.gateway.rest.resource.bucket.ReplicationResource;
import io.kintsugi.gateway.rest.resource.maintenance.GcResource;
import io.kintsugi.gateway.rest.resource.maintenance.HealResource;
import io.kintsugi.gateway.rest.resource.maintenance.PolicyResource;
import io.kintsugi.gateway.rest.resource.maintenance.RetentionResource;
import io.kintsugi.gateway.rest.resource.maintenance.ScanResource;
import io.kintsugi.gateway.rest.resource.maintenance.TaskResource;
import io.kintsugi.gateway.rest.resource.monitoring.AlertChannelResource;
import io.kintsugi.gateway.rest.resource.monitoring.AlertResource;
import io.kintsugi.gateway.rest.resource.monitoring.AlertRuleResource;
import io.kintsugi.gateway.rest.resource.monitoring.HealthResource;
import io.kintsugi.gateway.rest.resource.monitoring.MetricHistoryResource;
import io.kintsugi.gateway.rest.resource.monitoring.MetricsResource;
import io.kintsugi.gateway.rest.resource.monitoring.NotificationResource;
import io.kintsugi.gateway.rest.resource.monitoring.RequestResource;
import io.kintsugi.gateway.rest.resource.monitoring.SeriesResource;
import io.kintsugi.gateway.rest.resource.object.ArchiveResource;
import io.kintsugi.gateway.rest.resource.object.BlockResource;
import io.kintsugi.gateway.rest.resource.object.BucketRestoreResource;
import io.kintsugi.gateway.rest.resource.object.CallerRightsResource;
import io.kintsugi.gateway.rest.resource.object.ObjectDeletionResource;
import io.kintsugi.gateway.rest.resource.object.ObjectMoveResource;
import io.kintsugi.gateway.rest.resource.object.ObjectResource;
import io.kintsugi.gateway.rest.resource.object.ObjectVersionResource;
import io.kintsugi.gateway.rest.resource.object.PrefixUsageResource;
import io.kintsugi.gateway.rest.resource.object.ShareLinkResource;
import io.kintsugi.gateway.rest.resource.object.TreeContentResource;
import io.kintsugi.gateway.rest.resource.object.UploadResource;
import io.kintsugi.gateway.rest.resource.origin.OriginRegistryResource;
import io.kintsugi.gateway.rest.resource.origin.OriginResource;
import io.kintsugi.gateway.rest.resource.origin.StorageClassResource;
import io.kintsugi.gateway.rest.resource.system.BackupResource;
import io.kintsugi.gateway.rest.resource.system.CatalogResource;
import io.kintsugi.gateway.rest.resource.system.ClusterResource;
import io.kintsugi.gateway.rest.resource.system.NodeResource;
import io.kintsugi.gateway.rest.resource.system.S3EndpointResource;
import io.kintsugi.gateway.rest.resource.system.StaticPageResource;
import io.kintsugi.gateway.rest.resource.system.SystemResource;
import io.kintsugi.gateway.rest.resource.tree.TreeMaintenanceResource;
import io.kintsugi.gateway.rest.resource.tree.TreeResource;
import io.kintsugi.gateway.rest.support.BlockMemoryLimiter;
import io.kintsugi.gateway.rest.support.RestRoute;
import io.kintsugi.gateway.web.GatewayMemoryLimiter;
import io.kintsugi.gateway.web.HttpListeners;
import io.kintsugi.gateway.web.HttpServerRegistry;
import io.kintsugi.gateway.web.TenantScheduler;
import io.kintsugi.gateway.web.TrustedProxies;
import io.kintsugi.gateway.web.auth.ApiSettings;
import io.kintsugi.gateway.web.auth.AuditRecorder;
import io.kintsugi.gateway.web.auth.TokenAuthenticator;
import io.kintsugi.gateway.web.connection.ConnectionLimiter;
import io.kintsugi.gateway.web.connection.ListenerShare;
import io.kintsugi.gateway.web.connection.ReceiveWindow;
import io.vertx.core.Future;
import io.vertx.core.http.HttpMethod;
import io.vertx.core.http.HttpServerOptions;
import io.vertx.ext.web.Router;
import io.vertx.ext.web.openapi.router.RouterBuilder;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Serves the REST API and the dashboard.
public final class RestVerticle extends FeatureVerticle<RestVerticle.Settings> {
  /// The settings of the REST API.
  ///
  /// @param s3 what clients are shown about the S3 gateway
  /// @param declaredUsers the policies of the users that the node's configuration declares, by user
  /// @param declaredKeys the access keys of those users
  public record Settings(
      @JsonUnwrapped ApiSettings api,
      boolean analyticsOnly,
      S3ProtocolConfig s3,
      Map<String, List<String>> declaredUsers,
      List<String> declaredKeys,
      @JsonUnwrapped Tuning tuning) {}

  /// The settings that only `verticles.json` changes.
  ///
  /// @param blockBudgetBytes the memory for block requests per instance; null for an equal share
  public record Tuning(EventGateway.Settings events, @Nullable Long blockBudgetBytes) {
    public static final Tuning DEFAULT =
        new Tuning(/* events= */ EventGateway.Settings.DEFAULT, /* blockBudgetBytes= */ null);
  }

  /// Fits two keys of 1,024 bytes that are escaped completely, or a share link to one.
  private static final int MAX_REQUEST_LINE_BYTES = 12 * 1_024;

  @Override
  public Future<?> start() {
    var env = createEnvironment();
    var hosts = settings().api().listener().hosts();
    return ApiContract.load(vertx)
        .compose(contract -> {
          var pages = new StaticPageResource(contract);
          var routes = routes(env, pages);
          if (settings().analyticsOnly()) {
            routes = restrictToAnalytics(env, routes);
          }
          return listen(env, hosts, contract, routes);
        });
  }

  private List<RestRoute> routes(RuntimeEnvironment env, StaticPageResource pages) {
    var routes = new ArrayList<RestRoute>();
    routes.addAll(new SystemResource(env.bus()).routes());
    routes.addAll(new HealthResource(vertx, env, BuildVersion.TEXT).routes());
    routes.addAll(new ScanResource(env).routes());
    routes.addAll(new HealResource(env.bus()).routes());
    routes.addAll(new PolicyResource(env.bus()).routes());
    routes.addAll(new BucketRestoreResource(env).routes());
    routes.addAll(new RetentionResource(env).routes());
    routes.addAll(new ImportResource(env).routes());
    routes.addAll(new ReplicationResource(env.bus(), env.clock()).routes());
    routes.addAll(new MetricsResource(vertx, env).routes());
    routes.addAll(new BucketResource(env).routes());
    routes.addAll(new BucketSettingsResource(env).routes());
    routes.addAll(new CapacityResource(env.bus()).routes());
    routes.addAll(new ObjectResource(env).routes());
    routes.addAll(new ArchiveResource(env).routes());
    routes.addAll(new ObjectVersionResource(env).routes());
    routes.addAll(new PrefixUsageResource(env).routes());
    routes.addAll(new ObjectDeletionResource(env.bus()).routes());
    routes.addAll(new TreeResource(env).routes());
    routes.addAll(new TreeMaintenanceResource(env.bus()).routes());
    routes.addAll(new TreeContentResource(env).routes());
    routes.addAll(UploadResource.ofBuckets(env).routes());
    routes.addAll(UploadResource.ofTrees(env).routes());
    routes.addAll(new BlockResource(env).routes());
    routes.addAll(new OriginResource(env).routes());
    routes.addAll(new OriginRegistryResource(env).routes());
    routes.addAll(new StorageClassResource(env.bus()).routes());
    routes.addAll(new GcResource(env.bus()).routes());
    routes.addAll(new TaskResource(env).routes());
    routes.addAll(new AlertResource(env.bus()).routes());
    routes.addAll(new AlertRuleResource(env.bus()).routes());
    routes.addAll(new AlertChannelResource(env.bus()).routes());
    routes.addAll(new NotificationResource(env.bus()).routes());
    routes.addAll(new SeriesResource(env.bus()).routes());
    routes.addAll(new MetricHistoryResource(env).routes());
    routes.addAll(new RequestResource(env).routes());
    routes.addAll(analyticsRoutes(env, false));
    routes.addAll(new NodeResource(env.bus()).routes());
    routes.addAll(new ClusterResource(env.bus()).routes());
    routes.addAll(new CatalogResource(env).routes());
    routes.addAll(
        new AccessResource(env, () -> settings().declaredUsers(), () -> settings().declaredKeys())
            .routes());
    routes.addAll(s3Endpoint().routes());
    routes.addAll(new IdentityResource(env.bus()).routes());
    routes.addAll(new BackupResource(env.bus()).routes());
    routes.addAll(pages.routes());
    return routes;
  }

  private S3EndpointResource s3Endpoint() {
    var proxies = new TrustedProxies(settings().api().listener().trustedProxies(), false);
    return new S3EndpointResource(HttpServerRegistry.of(vertx), proxies, settings().s3());
  }

  /// Gives a standalone control or worker its own metrics, and refuses the storage operations.
  private List<RestRoute> restrictToAnalytics(RuntimeEnvironment env, List<RestRoute> all) {
    var routes = analyticsRoutes(env, true);
    for (var path : List.of("/metrics", "/metrics/prometheus")) {
      routes.add(
          RestRoute.get(
              path, _ -> MetricsResource.withAnalytics(env, ProcessMeters.scrape(vertx))));
    }
    var served = routes.stream().map(route -> route.method() + route.path()).toList();
    var refusal = KintsugiException.notFound("This process serves only the analytics API");
    for (var route : all) {
      if (route.path().matches("/docs.*|/openapi.json|/livez")) {
        routes.add(route);
      } else if (!served.contains(route.method() + route.path())) {
        routes.add(
            new RestRoute(
                route.method(), route.path(), route.bodyType(), _ -> Future.failedFuture(refusal)));
      }
    }
    return routes;
  }

  private static List<RestRoute> analyticsRoutes(RuntimeEnvironment env, boolean standalone) {
    var routes = new ArrayList<>(new IngestResource(env).routes());
    routes.addAll(new AggregateResource(env).routes());
    routes.addAll(new CompletionResource(env).routes());
    routes.addAll(new WorkerResource(env, standalone).routes());
    return routes;
  }

  private Future<Integer> listen(
      RuntimeEnvironment env, List<String> hosts, ApiContract contract, List<RestRoute> resources) {
    var listener = settings().api().listener();
    var authenticator = new TokenAuthenticator(env, settings().api());
    var accessControl =
        new RestAccessControl(
            env, authenticator, new AuditRecorder(env, "rest"), contract.operations());
    var options =
        EventGateway.configure(new HttpServerOptions())
            .setMetricsName("rest")
            .setMaxInitialLineLength(MAX_REQUEST_LINE_BYTES)
            .setHandle100ContinueAutomatically(true);
    options.getInitialSettings().setInitialWindowSize(ReceiveWindow.INITIAL_STREAM_BYTES);
    var connections =
        ConnectionLimiter.monitored(
            env,
            options.getHttp1Config(),
            ListenerShare.REST.limits(listener, context.getInstanceCount()));
    GatewayMemoryLimiter.SHARED.registerMeters(ProcessMeters.registry(vertx));
    var pipeline =
        new RestRequestPipeline(env, accessControl, connections, TenantScheduler.of(vertx));
    var events = new EventGateway(vertx, env, authenticator, settings().tuning().events());
    var routes = new ArrayList<>(resources);
    var sessions =
        new SessionResource(authenticator, new AuditRecorder(env, "rest"), BuildVersion.TEXT);
    routes.addAll(sessions.routes());
    routes.addAll(new LdapResource(env.bus()).routes());
    routes.addAll(new LoginResource(env, authenticator.proxies(), sessions).routes());
    routes.addAll(new CallerRightsResource(env, authenticator.proxies()).routes());
    routes.addAll(new ShareLinkResource(env, authenticator).routes());
    var moves = new ObjectMoveResource(env, authenticator);
    if (!settings().analyticsOnly()) {
      moves.serveRunningMoves();
    }
    routes.addAll(moves.routes());
    routes.addAll(events.routes());
    var router = router(env, pipeline, contract, routes);
    events.start(router);
    new DashboardAssets().mount(router);
    return new HttpListeners(
            vertx, options, hosts, "--http-port", router, pipeline::onInvalidRequest)
        .limitedBy(connections)
        .listen("rest", listener.port());
  }

  /// Builds the router from the OpenAPI contract.
  ///
  /// The builder's own validation stage is off, because it runs before the access check and the
  /// body limit, and stops at the first error. The pipeline applies the same schemas after them.
  private Router router(
      RuntimeEnvironment env,
      RestRequestPipeline pipeline,
      ApiContract contract,
      List<RestRoute> routes) {
    long shareBytes = MemoryBudgets.PROCESS.blockRequestBytes() / context.getInstanceCount();
    var memoryLimiter =
        new BlockMemoryLimiter(
            env,
            requireNonNullElse(settings().tuning().blockBudgetBytes(), shareBytes),
            pipeline::rejectBeforeBody);
    var builder =
        RouterBuilder.create(vertx, contract.routing())
            .rootHandler(pipeline::onRequestStart)
            .rootHandler(s3Endpoint()::refuseS3Client)
            .rootHandler(pipeline::limitFileTransfers);
    bind(contract, routes)
        .forEach((operation, route) -> {
          var stages = Objects.requireNonNull(builder.getRoute(operation.id()));
          stages.setDoSecurity(false).setDoValidation(false);
          stages.addHandler(context -> pipeline.checkAccess(context, operation));
          if (operation.declaresBody() && !operation.isPublic()) {
            stages.addHandler(context -> pipeline.reserveBody(context, route.bodyType()));
          }
          if (route.bodyType() == RestRoute.BodyType.BYTES) {
            stages.addHandler(memoryLimiter::admit);
          }
          if (!route.bodyType().isStreamed()) {
            stages.addHandler(context -> pipeline.readBody(context, operation, route.bodyType()));
            stages.addHandler(context -> pipeline.recheckAccess(context, operation));
          }
          var lane = RestRequestPipeline.laneOf(operation);
          stages.addHandler(context -> pipeline.dispatch(context, operation, route, lane));
        });
    var router = builder.createRouter();
    for (var route : router.getRoutes()) {
      if (route.methods() != null && route.methods().contains(HttpMethod.GET)) {
        route.method(HttpMethod.HEAD);
      }
    }
    router
        .route()
        .last()
        .handler(context -> pipeline.onUnknownOperation(context, contract))
        .failureHandler(pipeline::onRouterFailure);
    return router;
  }

  /// Pairs each operation with its route, and fails if either lacks a counterpart.
  static Map<ApiOperation, RestRoute> bind(ApiContract contract, List<RestRoute> routes) {
    var unbound =
        new TreeMap<>(
            routes.stream()
                .collect(
                    Collectors.toMap(
                        route -> route.method() + " " + route.path(), route -> route)));
    var bound = new LinkedHashMap<ApiOperation, RestRoute>();
    for (var operation : contract.operations()) {
      var route = unbound.remove(operation.method() + " " + operation.path());
      if (route == null) {
        throw new IllegalStateException("No route implements operation " + operation.id());
      }
      bound.put(operation, route);
    }
    if (!unbound.isEmpty()) {
      throw new IllegalStateException("The OpenAPI document lacks " + unbound.keySet());
    }
    return bound;
  }
}
