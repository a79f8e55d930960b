package io.kintsugi.gateway.web.tracing;

import io.kintsugi.gateway.web.TrustedProxies;
import io.opentelemetry.sdk.OpenTelemetrySdk;
import io.opentelemetry.sdk.autoconfigure.AutoConfiguredOpenTelemetrySdk;
import io.opentelemetry.sdk.resources.Resource;
import io.vertx.core.spi.VertxTracerFactory;
import io.vertx.tracing.opentelemetry.OpenTelemetryTracingFactory;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.bridge.SLF4JBridgeHandler;

/// Sets up trace export from the standard `OTEL_*` environment variables. Without an OTLP endpoint
/// the SDK is not loaded and Vert.x has no tracer.
public final class OtlpTracing {
  private static final Logger LOG = LoggerFactory.getLogger(OtlpTracing.class);
  private static final long FLUSH_TIMEOUT_SECONDS = 3;

  /// The environment overrides these.
  private static final Map<String, String> DEFAULTS =
      Map.of(
          "otel.service.name", "kintsugi",
          "otel.exporter.otlp.protocol", "http/protobuf",
          "otel.propagators", "tracecontext",
          "otel.metrics.exporter", "none",
          "otel.logs.exporter", "none");

  private OtlpTracing() {}

  /// Returns null if tracing is off. Closing Vert.x exports the remaining spans.
  public static @Nullable VertxTracerFactory createTracerFactory(
      String node, String version, TrustedProxies proxies) {
    if (Stream.of("OTEL_EXPORTER_OTLP_ENDPOINT", "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT")
        .allMatch(name -> System.getenv().getOrDefault(name, "").isBlank())) {
      return null;
    }
    return options -> {
      // The SDK reports failed exports through java.util.logging.
      SLF4JBridgeHandler.removeHandlersForRootLogger();
      SLF4JBridgeHandler.install();
      var sdk = createSdk(node, version);
      LOG.info(
          "Tracing enabled sampler={}", sdk.getSdkTracerProvider().getSampler().getDescription());
      return new RedactingTracer<>(
          new OpenTelemetryTracingFactory(sdk).tracer(options),
          proxies,
          () -> sdk.shutdown().join(FLUSH_TIMEOUT_SECONDS, TimeUnit.SECONDS));
    };
  }

  private static OpenTelemetrySdk createSdk(String node, String version) {
    var identity =
        Resource.builder().put("kintsugi.node", node).put("service.version", version).build();
    return AutoConfiguredOpenTelemetrySdk.builder()
        .addPropertiesSupplier(() -> DEFAULTS)
        .addResourceCustomizer((configured, _) -> identity.merge(configured))
        .disableShutdownHook()
        .build()
        .getOpenTelemetrySdk();
  }
}
