package io.kintsugi.upgrade;

import static org.awaitility.Awaitility.await;

import io.kintsugi.contract.ContractReflection;
import io.kintsugi.contract.analytics.AnalyticsContract.LatestSamples;
import io.kintsugi.contract.analytics.AnalyticsContract.ReplicaStatus;
import io.kintsugi.contract.analytics.AnalyticsContract.Sample;
import io.kintsugi.contract.analytics.AnalyticsContract.WorkerCounters;
import io.kintsugi.contract.analytics.AnalyticsContract.WorkerList;
import io.kintsugi.contract.analytics.AnalyticsContract.WorkerStatus;
import io.kintsugi.gateway.rest.analytics.UserMetricExposition;
import io.kintsugi.gateway.rest.analytics.WorkerExposition;
import io.kintsugi.monitoring.metrics.MetricsVerticle;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.regex.Pattern;

/// Compares the names, types and labels of the metrics with those of the previous release.
///
/// They are taken from a running node. A metric that only appears under some condition, such as a
/// certificate or a hedged read, is taken from its declaration.
public final class MetricsCompatibility {
  private static final Pattern TYPE = Pattern.compile("(?m)^# TYPE (kintsugi_\\w+) (\\w+)$");
  private static final Pattern SAMPLE = Pattern.compile("(?m)^(kintsugi_\\w+)(\\{.*)?");
  private static final Pattern LABEL = Pattern.compile("[{,](\\w+)=\\\\?\"");
  private static final Pattern USAGE_SOURCE = Pattern.compile("/storage/(object|origin|tree)/");
  private static final Pattern USAGE_COUNTER = Pattern.compile("\"(\\w+_total)(.*)");

  /// Some file systems have no such limit.
  private static final String MACHINE_DEPENDENT = "kintsugi_origin_free_inodes";

  private final InterfaceDescription description = new InterfaceDescription();

  private MetricsCompatibility() {}

  /// Waits for the metrics that the node has not collected yet.
  public static void assertKept(Callable<String> scrape) throws Exception {
    var metrics = new MetricsCompatibility();
    metrics.addDeclaredGauges();
    metrics.addUsageCounters();
    metrics.addAnalytics();
    var settling = Duration.ofSeconds(Boolean.getBoolean(PreviousRelease.RECORD_PROPERTY) ? 20 : 0);
    await()
        .pollDelay(settling)
        .pollInterval(Duration.ofMillis(500))
        .atMost(Duration.ofMinutes(1))
        .untilAsserted(() -> {
          metrics.addExposition(scrape.call());
          PreviousRelease.assertKept("metrics.txt", metrics.description);
        });
  }

  private void addExposition(String text) {
    TYPE.matcher(text).results().forEach(type -> description.add(type.group(1), type.group(2)));
    SAMPLE
        .matcher(text)
        .results()
        .filter(sample -> !sample.group(1).equals(MACHINE_DEPENDENT))
        .forEach(sample -> addSeries(sample.group(1), sample.group()));
  }

  private void addSeries(String name, String text) {
    description.add(name);
    LABEL
        .matcher(text)
        .results()
        .forEach(label -> description.add(name, "label:" + label.group(1)));
  }

  private void addDeclaredGauges() throws ReflectiveOperationException {
    for (var gauge : constants("ConditionGauge")) {
      var name = call(gauge, "metricName");
      description.add("kintsugi_" + name, name.endsWith("_total") ? "counter" : "gauge");
    }
    for (var subject : constants("FillForecast$Subject")) {
      description.add("kintsugi_" + call(subject, "metric"), "gauge");
    }
    for (var metric : constants("MetricDefinition")) {
      description.add(
          "kintsugi_" + call(metric, "metricName"), call(metric, "kind").toLowerCase(Locale.ROOT));
    }
  }

  private static Object[] constants(String type) throws ClassNotFoundException {
    return Class.forName(MetricsVerticle.class.getPackageName() + "." + type).getEnumConstants();
  }

  private static String call(Object target, String name) throws ReflectiveOperationException {
    var method = target.getClass().getDeclaredMethod(name);
    method.setAccessible(true);
    return String.valueOf(method.invoke(target));
  }

  /// These are declared only by the code that increments them.
  private void addUsageCounters() throws IOException {
    try (var files = Files.walk(Path.of("src/main/java"))) {
      for (var file : files.filter(Files::isRegularFile).toList()) {
        var code = Files.readString(file);
        var source = USAGE_SOURCE.matcher(file.toString());
        if (source.find()) {
          USAGE_COUNTER
              .matcher(code)
              .results()
              .forEach(counter -> {
                var name = "kintsugi_" + source.group(1) + "_" + counter.group(1);
                description.add(name, "counter");
                addSeries(name, counter.group(2));
              });
        }
      }
    }
  }

  /// Renders made-up responses, because analytics is slow to start.
  private void addAnalytics() throws ReflectiveOperationException {
    var workers = WorkerExposition.class.getDeclaredConstructor(WorkerList.class);
    workers.setAccessible(true);
    var replica =
        (ReplicaStatus) ContractReflection.randomValue(ReplicaStatus.class, new Random(1));
    var counters =
        (WorkerCounters) ContractReflection.randomValue(WorkerCounters.class, new Random(1));
    var worker =
        new WorkerStatus("worker.1", "node", null, false, 0, 0, List.of(replica), counters);
    addExposition(
        call(
            workers.newInstance(new WorkerList(Instant.EPOCH, List.of(worker), List.of())),
            "render"));
    var render = UserMetricExposition.class.getDeclaredMethod("render", LatestSamples.class);
    render.setAccessible(true);
    var samples = new LatestSamples(List.of(new Sample("key", 1, 0, Map.of())), 0, false);
    addExposition(String.valueOf(render.invoke(null, samples)));
  }
}
