package io.kintsugi.core.diagnostics;

import io.kintsugi.core.erasure.KernelSelector;
import io.kintsugi.core.format.Gmac;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.binder.jvm.ClassLoaderMetrics;
import io.micrometer.core.instrument.binder.jvm.JvmGcMetrics;
import io.micrometer.core.instrument.binder.jvm.JvmMemoryMetrics;
import io.micrometer.core.instrument.binder.jvm.JvmThreadMetrics;
import io.micrometer.core.instrument.binder.system.FileDescriptorMetrics;
import io.micrometer.core.instrument.binder.system.ProcessorMetrics;
import io.micrometer.core.instrument.binder.system.UptimeMetrics;
import io.micrometer.core.instrument.composite.CompositeMeterRegistry;
import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.VertxBuilder;
import io.vertx.core.VertxOptions;
import io.vertx.core.internal.VertxInternal;
import io.vertx.core.spi.VertxMetricsFactory;
import io.vertx.micrometer.Label;
import io.vertx.micrometer.MetricsDomain;
import io.vertx.micrometer.MicrometerMetricsFactory;
import io.vertx.micrometer.MicrometerMetricsOptions;
import io.vertx.micrometer.impl.MicrometerMetrics;
import java.util.EnumSet;
import java.util.Objects;
import java.util.UUID;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.slf4j.LoggerFactory;

/// The Micrometer registry of a process: the meters of Vert.x, the JVM and the S3 gateway.
///
/// No label takes its value from a client, a peer or an origin, so the number of series is bounded.
/// That rules out paths, HTTP methods, remote hosts and bus addresses. Vert.x also looks up four
/// meters for every bus message, which is cheap only while they have no labels.
public final class ProcessMeters {
  /// `bin/bench meters` turns the meters off to measure their cost.
  private static final boolean DISABLED = Boolean.getBoolean("kintsugi.meters.disabled");

  /// `promtool check metrics` rejects the first two names. The others are inaccurate: Vert.x can
  /// count a reset twice, and never subtracts a request that is answered before its body arrives.
  /// They are removed from the text, because with a meter filter every request would take the
  /// registry's lock.
  private static final Pattern HIDDEN =
      Pattern.compile(
          "(# \\w+ )?(system_cpu_count|process_cpu_time"
              + "|vertx_http_server_(active_requests|request_resets))");

  private ProcessMeters() {}

  /// Returns a builder whose Vert.x instance records its meters in a new registry.
  public static VertxBuilder vertxBuilder() {
    VertxMetricsFactory factory =
        _ ->
            new MicrometerMetricsFactory(newRegistry())
                .metrics(new VertxOptions().setMetricsOptions(options()));
    return DISABLED ? Vertx.builder() : Vertx.builder().withMetrics(factory);
  }

  private static MicrometerMetricsOptions options() {
    return new MicrometerMetricsOptions()
        .setEnabled(true)
        // The library shares one registry among all instances that use the same name.
        .setRegistryName(UUID.randomUUID().toString())
        .setLabels(
            EnumSet.of(
                Label.SERVER_NAME,
                Label.HTTP_CODE,
                Label.EB_FAILURE,
                Label.POOL_TYPE,
                Label.POOL_NAME,
                Label.NAMESPACE))
        // The pools of HTTP clients are named after their remote hosts.
        .addDisabledMetricsCategory(MetricsDomain.HTTP_CLIENT)
        .addDisabledMetricsCategory(MetricsDomain.NET_CLIENT)
        .addDisabledMetricsCategory(MetricsDomain.NET_SERVER);
  }

  private static MeterRegistry newRegistry() {
    var registry = new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);
    new JvmGcMetrics().bindTo(registry);
    new JvmMemoryMetrics().bindTo(registry);
    new JvmThreadMetrics().bindTo(registry);
    new ClassLoaderMetrics().bindTo(registry);
    new ProcessorMetrics().bindTo(registry);
    new FileDescriptorMetrics().bindTo(registry);
    new UptimeMetrics().bindTo(registry);
    return registry;
  }

  /// Returns the registry, or one that records nothing if `vertx` was built without meters.
  public static MeterRegistry registry(Vertx vertx) {
    return ((VertxInternal) vertx).metrics() instanceof MicrometerMetrics metrics
        ? metrics.registry()
        : new CompositeMeterRegistry();
  }

  /// Logs and counts the exceptions that escape from a handler.
  public static void countUnhandledExceptions(Vertx vertx) {
    var counter =
        Counter.builder("kintsugi.unhandled.exceptions")
            .description("Exceptions that no code handled")
            .register(registry(vertx));
    // LibraryLogFilter limits the rate of this logger.
    var log = LoggerFactory.getLogger(Vertx.class);
    vertx.exceptionHandler(cause -> {
      log.error("Unhandled exception", cause);
      counter.increment();
    });
  }

  /// Renders the Prometheus text format on a worker thread, because the JVM's meters read files.
  public static Future<String> scrape(Vertx vertx) {
    if (!(registry(vertx) instanceof PrometheusMeterRegistry registry)) {
      return Future.succeededFuture("");
    }
    return vertx
        .executeBlocking(
            () ->
                registry
                    .scrape()
                    .lines()
                    .filter(line -> !HIDDEN.matcher(line).lookingAt())
                    .collect(Collectors.joining("\n", "", "\n" + dataPathInfo())),
            false)
        .map(Objects::requireNonNull);
  }

  /// Not a meter, because its labels can change while the process runs.
  private static String dataPathInfo() {
    return """
    # HELP kintsugi_data_path_info The implementations of erasure coding and block tags in use
    # TYPE kintsugi_data_path_info gauge
    kintsugi_data_path_info{cipher_provider="%s",erasure_kernel="%s"} 1
    """
        .formatted(Gmac.providerName(), KernelSelector.activeName());
  }
}
