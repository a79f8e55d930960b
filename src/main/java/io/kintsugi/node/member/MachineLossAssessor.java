package io.kintsugi.node.member;

import static java.util.Objects.requireNonNullElse;

import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import com.fasterxml.jackson.annotation.JsonProperty;
import io.kintsugi.common.capacity.ClassCapacitiesLoader;
import io.kintsugi.common.health.ServiceSurvey;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.GetDurability;
import io.kintsugi.contract.catalog.CatalogContract.ListBuckets;
import io.kintsugi.contract.catalog.CatalogContract.ListBuckets.Selection;
import io.kintsugi.contract.node.ClusterContract.ListNodes;
import io.kintsugi.contract.node.ClusterContract.MachineLossVerdict;
import io.kintsugi.contract.node.ClusterContract.RiskFinding;
import io.kintsugi.contract.node.ClusterContract.Survival;
import io.kintsugi.contract.node.DatabaseContract;
import io.kintsugi.contract.node.DatabaseContract.DatabaseSpace;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.json.Json;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/// Keeps the observations behind the [MachineLossVerdict] current. One that is missing or too old
/// makes the verdict unknown.
final class MachineLossAssessor {
  private static final Duration SURVEY_INTERVAL = Duration.ofSeconds(5);
  private static final Duration MONITOR_INTERVAL = Duration.ofSeconds(1);
  private static final Duration MAX_AGE = Duration.ofSeconds(20);
  private static final long TIMEOUT_MILLIS = 10_000;

  private static final RiskFinding SILENT_MONITOR =
      new RiskFinding(
          Survival.UNKNOWN,
          "The monitor of this machine does not report.",
          "Run `sudo systemctl restart kintsugi-monitor`, and read its log.");

  private static final RiskFinding NO_MONITOR =
      new RiskFinding(
          Survival.UNKNOWN,
          "The database's failover and the load balancer are managed elsewhere.",
          "Test them with their own tools.");

  /// The part of the monitor's file that the node uses.
  @JsonIgnoreProperties(ignoreUnknown = true)
  record MonitorStatus(
      List<RiskFinding> findings, @JsonProperty("full_machines") List<String> fullMachines) {}

  private final Vertx vertx;
  private final RuntimeEnvironment env;
  private final NodeAdministration nodes;
  private final @Nullable Path monitorFile;
  private List<RiskFinding> monitorFindings;
  private MachineLossPolicy.@Nullable Observation observation;
  private long observedNanos;

  MachineLossAssessor(
      Vertx vertx, RuntimeEnvironment env, NodeAdministration nodes, @Nullable Path monitorFile) {
    this.vertx = vertx;
    this.env = env;
    this.nodes = nodes;
    this.monitorFile = monitorFile;
    monitorFindings = List.of(monitorFile == null ? NO_MONITOR : SILENT_MONITOR);
  }

  void start() {
    survey();
    if (monitorFile != null) {
      followMonitor(monitorFile);
    }
  }

  MachineLossVerdict judge() {
    var current = env.nanos() - observedNanos < MAX_AGE.toNanos() ? observation : null;
    var reachable = new HashSet<>(env.bus().reachablePeers());
    reachable.add(env.node());
    return new MachineLossPolicy(reachable, env.clock().instant())
        .judge(current, monitorFindings, monitorFile != null);
  }

  private void survey() {
    var bus = env.bus();
    long startedNanos = env.nanos();
    var list = nodes.list(new ListNodes());
    var infos = ServiceSurvey.listNodes(env);
    var origins = bus.request(OriginContract.LIST_ORIGINS, new ListOrigins(), TIMEOUT_MILLIS);
    var buckets =
        bus.request(
            CatalogContract.LIST_BUCKETS, ListBuckets.of(Selection.ONE_PER_LAYOUT), TIMEOUT_MILLIS);
    var shards = bus.request(CatalogContract.GET_DURABILITY, new GetDurability(), TIMEOUT_MILLIS);
    var classes =
        ClassCapacitiesLoader.loadClasses(bus).timeout(TIMEOUT_MILLIS, TimeUnit.MILLISECONDS);
    Future.join(list, infos, origins, buckets, shards, classes)
        .onComplete(_ -> {
          observedNanos = startedNanos;
          observation =
              list.failed() || origins.failed()
                  ? null
                  : new MachineLossPolicy.Observation(
                      list.result(),
                      infos.result(),
                      origins.result().origins(),
                      buckets.result(),
                      shards.result(),
                      classes.result());
          env.after(SURVEY_INTERVAL, this::survey);
        });
  }

  private void followMonitor(Path file) {
    var now = env.clock().instant();
    vertx
        .executeBlocking(() -> readMonitor(file, now), false)
        .otherwiseEmpty()
        .onSuccess(found -> {
          var status =
              requireNonNullElse(found, new MonitorStatus(List.of(SILENT_MONITOR), List.of()));
          monitorFindings = status.findings();
          var space = new DatabaseSpace(status.fullMachines());
          env.bus().publish(DatabaseContract.SPACE_REPORTED, space);
          env.after(MONITOR_INTERVAL, () -> followMonitor(file));
        });
  }

  /// Returns null if the monitor has stopped writing.
  static @Nullable MonitorStatus readMonitor(Path file, Instant now) throws IOException {
    var age = Duration.between(Files.getLastModifiedTime(file).toInstant(), now).abs();
    return age.compareTo(MAX_AGE) > 0
        ? null
        : Json.decodeValue(Files.readString(file), MonitorStatus.class);
  }
}
