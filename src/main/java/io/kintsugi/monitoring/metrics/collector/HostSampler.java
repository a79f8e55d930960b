package io.kintsugi.monitoring.metrics.collector;

import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;

import io.kintsugi.contract.metrics.NodeSnapshot.GroupState;
import io.kintsugi.contract.metrics.NodeSnapshot.MetricGroup;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Runs one [HostCollector] periodically on a worker thread and keeps its last result. Confined to
/// the metrics event loop.
///
/// A collector that hangs occupies one thread, is not started again, and makes its group unknown.
public final class HostSampler {
  /// Where the samplers read.
  ///
  /// @param hostRoot the directory that contains the host's `sys`, `proc`, `etc` and `dev`
  /// @param mtx the command that queries a changer
  /// @param hostPollMillis replaces the interval of every group
  public record Settings(
      Path dataDir, Path hostRoot, @Nullable String mtx, @Nullable Long hostPollMillis) {
    public Settings(Path dataDir) {
      this(dataDir, /* hostRoot= */ Path.of("/"), /* mtx= */ null, /* hostPollMillis= */ null);
    }
  }

  private static final Logger LOG = LoggerFactory.getLogger(HostSampler.class);
  private static final long SYSTEM_INTERVAL_MILLIS = 15_000;

  /// Querying a changer sends it SCSI commands.
  private static final long HARDWARE_INTERVAL_MILLIS = 60_000;

  private static final long TIMEOUT_MILLIS = 30_000;
  private static final Duration FIRST_RESULT_WAIT = Duration.ofSeconds(5);

  private final Vertx vertx;
  private final RuntimeEnvironment env;
  private final String name;
  private final HostCollector collector;
  private final Promise<Void> firstResult = Promise.promise();
  private Map<HostMetric, Number> values = Map.of();
  private @Nullable MetricGroup group;
  private @Nullable Future<?> running;

  private HostSampler(Vertx vertx, RuntimeEnvironment env, String name, HostCollector collector) {
    this.vertx = vertx;
    this.env = env;
    this.name = name;
    this.collector = collector;
  }

  /// Starts the samplers of all groups.
  public static List<HostSampler> startAll(Vertx vertx, RuntimeEnvironment env, Settings settings) {
    var root = settings.hostRoot();
    var mtx = settings.mtx();
    var system = new HostSampler(vertx, env, "system", new SystemCollector(settings.dataDir()));
    var scst = new HostSampler(vertx, env, "scst", new ScstCollector(root));
    var tape = new HostSampler(vertx, env, "tape", new TapeCollector(root, mtx));
    var vtl = new HostSampler(vertx, env, "vtl", new VtlCollector(root, mtx));
    // Loading OSHI would slow down startup, so it waits for the first interval or request.
    env.every(
        Duration.ofMillis(requireNonNullElse(settings.hostPollMillis(), SYSTEM_INTERVAL_MILLIS)),
        system::sample);
    for (var sampler : List.of(scst, tape, vtl)) {
      sampler.sample();
      env.every(
          Duration.ofMillis(
              requireNonNullElse(settings.hostPollMillis(), HARDWARE_INTERVAL_MILLIS)),
          sampler::sample);
    }
    return List.of(system, scst, tape, vtl);
  }

  private void sample() {
    if (running != null && !running.isComplete()) {
      return;
    }
    var attempt = vertx.executeBlocking(collector::collect, false);
    running = attempt;
    attempt
        .onSuccess(result -> recordValues(requireNonNull(result)))
        .onFailure(cause -> recordFailure(cause.toString()));
    env.after(
        Duration.ofMillis(TIMEOUT_MILLIS),
        () -> {
          if (!attempt.isComplete()) {
            recordFailure("no result after " + TIMEOUT_MILLIS + " ms");
          }
        });
  }

  private void recordValues(Map<HostMetric, Number> result) {
    var byKey = new HashMap<String, Double>();
    result.forEach((metric, value) -> byKey.put(metric.key(), value.doubleValue()));
    values = result;
    group = result.isEmpty() ? MetricGroup.ABSENT : MetricGroup.present(byKey);
    firstResult.tryComplete();
  }

  private void recordFailure(String error) {
    if (state() != GroupState.UNKNOWN) {
      LOG.warn("Cannot collect host metrics group={} cause=\"{}\"", name, error);
    }
    values = Map.of();
    group = MetricGroup.unknown(error);
    firstResult.tryComplete();
  }

  public String name() {
    return name;
  }

  public Map<HostMetric, Number> values() {
    return values;
  }

  /// Returns null before the first result.
  public @Nullable GroupState state() {
    return group == null ? null : group.state();
  }

  /// Returns the last result. If there is none yet, waits briefly for the first.
  public Future<MetricGroup> group() {
    if (group != null) {
      return Future.succeededFuture(group);
    }
    sample();
    env.after(FIRST_RESULT_WAIT, firstResult::tryComplete);
    return firstResult
        .future()
        .map(_ -> group == null ? MetricGroup.unknown("not collected yet") : group);
  }
}
