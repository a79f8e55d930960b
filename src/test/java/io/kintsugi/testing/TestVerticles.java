package io.kintsugi.testing;

import io.kintsugi.common.config.AnalyticsOptions;
import io.kintsugi.common.config.S3ProtocolConfig;
import io.kintsugi.common.config.SettingsOverrides;
import io.kintsugi.common.verticle.FeatureVerticle;
import io.kintsugi.core.ProcessIdentity;
import io.kintsugi.gateway.rest.RestVerticle;
import io.kintsugi.gateway.s3.S3GatewaySettings;
import io.kintsugi.gateway.s3.S3Verticle;
import io.kintsugi.gateway.web.auth.ApiSettings;
import io.kintsugi.gateway.web.connection.ListenerSettings;
import io.kintsugi.gateway.web.connection.ListenerShare;
import io.kintsugi.maintenance.heal.HealVerticle;
import io.kintsugi.monitoring.analytics.AnalyticsControlVerticle;
import io.kintsugi.monitoring.analytics.AnalyticsWorkerVerticle;
import io.kintsugi.monitoring.metrics.MetricsVerticle;
import io.kintsugi.monitoring.metrics.collector.HostSampler;
import io.kintsugi.storage.cache.CacheSettings;
import io.kintsugi.storage.cache.CacheVerticle;
import io.kintsugi.storage.tree.TreeVerticle;
import io.vertx.core.Deployable;
import io.vertx.core.DeploymentOptions;
import io.vertx.core.ThreadingModel;
import io.vertx.core.json.JsonObject;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Creates verticles for tests. `overrides` has the form of `config` in `verticles.json`.
public final class TestVerticles {
  public static final ProcessIdentity PROCESS = process("node-1");
  public static final Path TEMP = Path.of(System.getProperty("java.io.tmpdir"));

  private TestVerticles() {}

  public static ProcessIdentity process(String node) {
    return new ProcessIdentity(node, null);
  }

  public static DeploymentOptions onVirtualThreads() {
    return new DeploymentOptions().setThreadingModel(ThreadingModel.VIRTUAL_THREAD);
  }

  public static <S extends Record> S override(S settings, JsonObject overrides) {
    // Encoding turns nested objects and arrays into maps and lists.
    return SettingsOverrides.apply(settings, new JsonObject(overrides.encode()).getMap());
  }

  /// Listens on any free port of loopback.
  public static ListenerSettings listener(ListenerShare share) {
    return share.settings(List.of("127.0.0.1", "::1"), 0, List.of());
  }

  /// Trusts loopback, as in development mode.
  public static Deployable rest(JsonObject overrides) {
    var api = new ApiSettings(listener(ListenerShare.REST), true, Map.of());
    var settings =
        new RestVerticle.Settings(
            api, false, S3ProtocolConfig.DEFAULT, Map.of(), List.of(), RestVerticle.Tuning.DEFAULT);
    return new RestVerticle().configure(PROCESS, override(settings, overrides));
  }

  public static FeatureVerticle<S3GatewaySettings> s3(JsonObject overrides) {
    return new S3Verticle().configure(PROCESS, s3Settings(overrides));
  }

  public static S3GatewaySettings s3Settings(JsonObject overrides) {
    var settings =
        new S3GatewaySettings(
            listener(ListenerShare.S3),
            S3ProtocolConfig.DEFAULT,
            "",
            null,
            null,
            TEMP,
            S3GatewaySettings.DEFAULT_KEEP_ALIVE_MILLIS);
    return override(settings, overrides);
  }

  public static Deployable metrics(JsonObject overrides) {
    var settings = new MetricsVerticle.Settings(new HostSampler.Settings(TEMP), null);
    return new MetricsVerticle().configure(PROCESS, override(settings, overrides));
  }

  public static Deployable federation(JsonObject overrides) {
    var settings = new TreeVerticle.Settings(100_000_000, TEMP);
    return new TreeVerticle().configure(PROCESS, override(settings, overrides));
  }

  public static Deployable cacheOfEverything(Path directory) {
    return new CacheVerticle()
        .configure(PROCESS, new CacheSettings(directory, CacheSettings.Mode.ALL, 10_000_000_000L));
  }

  public static Deployable heal(Path keyFile) {
    return new HealVerticle().configure(PROCESS, new HealVerticle.Settings(keyFile));
  }

  /// Records the founder in the catalog if `founderFile` is null.
  public static Deployable control(String node, @Nullable Path founderFile) {
    return new AnalyticsControlVerticle()
        .configure(process(node), new AnalyticsControlVerticle.Settings(true, founderFile));
  }

  public static Deployable worker(String node, Path directory, JsonObject overrides) {
    var settings =
        new AnalyticsWorkerVerticle.Settings(
            directory,
            null,
            AnalyticsOptions.DEFAULT_SNAPSHOT_ENTRIES,
            null,
            0,
            AnalyticsWorkerVerticle.Tuning.DEFAULT);
    return new AnalyticsWorkerVerticle().configure(process(node), override(settings, overrides));
  }
}
