package io.kintsugi.common.health;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.capacity.BucketLayout;
import io.kintsugi.common.capacity.LayoutAdvisor;
import io.kintsugi.common.capacity.PoolCapacity;
import io.kintsugi.common.health.HealthSurvey.HealthSnapshot;
import io.kintsugi.common.health.SafetyFinding.Level;
import io.kintsugi.common.placement.PoolTopology;
import io.kintsugi.contract.alert.Alert;
import io.kintsugi.contract.alert.AlertSeverity;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogContract.BucketDurability;
import io.kintsugi.contract.catalog.CatalogContract.DurabilityReport;
import io.kintsugi.contract.catalog.CatalogHealContract.HealQueueStats;
import io.kintsugi.contract.importer.ReplicationContract.SiteProblemCode;
import io.kintsugi.contract.importer.ReplicationContract.SiteRole;
import io.kintsugi.contract.importer.ReplicationContract.SiteStatus;
import io.kintsugi.contract.model.heal.OutageState;
import io.kintsugi.contract.model.task.RunState;
import io.kintsugi.contract.model.task.TaskState;
import io.kintsugi.contract.model.task.TaskSummary;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OutageContract.OriginOutage;
import io.kintsugi.core.Pure;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Decides whether the data is safe, for the dashboard, the command line and the metrics.
///
/// Each `add` method turns one input into findings. The verdict is as bad as the worst of them.
@Pure
public final class SafetyAssessment {
  private static final int MAX_FINDINGS = 50;
  private static final Duration MAX_REPLICA_LAG = Duration.ofMinutes(15);
  private static final String EMPTY = "No objects are stored yet";

  /// The severity of the worst finding, a headline, the losses that the objects survive, and the
  /// findings with the worst first.
  public record SafetyVerdict(
      Level level, String summary, String detail, List<SafetyFinding> findings) {}

  private final List<SafetyFinding> findings = new ArrayList<>();

  /// The components and alert rules whose problem another finding describes better.
  private final Set<String> explained = new HashSet<>();

  private String lead = EMPTY;
  private String tolerance = "";
  private boolean damaged;

  /// Adds a finding, unless there are no subjects.
  public void add(String code, List<String> subjects, Object value) {
    if (!subjects.isEmpty()) {
      findings.add(SafetyFinding.of(code, subjects, value));
    }
  }

  /// Applies a rule, and returns the losses that it has found.
  public List<SafetyFinding> collectLosses(Runnable rule) {
    int before = findings.size();
    rule.run();
    return findings.stream().skip(before).filter(each -> each.severity() == Level.LOST).toList();
  }

  public void addAll(List<SafetyFinding> earlier) {
    findings.addAll(earlier);
  }

  public void addBuckets(DurabilityReport report) {
    var used = report.buckets().stream().filter(bucket -> bucket.objects() > 0).toList();
    count("objects-unreadable", used, bucket -> bucket.countBelow(0));
    count(
        "objects-without-spare",
        used,
        b -> hasLostParity(b) && !isOnlyConcentrated(b) ? b.countWithoutSpare() : 0);
    count("objects-without-parity", used, b -> b.layout().m() == 0 ? b.countWithoutSpare() : 0);
    count("objects-concentrated", used, BucketDurability::concentratedObjects);
    count("objects-degraded", used, bucket -> bucket.countDegraded() - bucket.countBelow(0));
    count("uploads-without-spare", used, b -> onlyUploads(b) ? b.countWithoutSpare() : 0);
    count("objects-uploading", used, bucket -> bucket.awaitingUpload().otherwiseIntact());
    count("objects-need-every-node", used, b -> Objects.equals(b.survivesNodeLosses(), 0) ? 1 : 0);
    damaged |= used.stream().anyMatch(bucket -> bucket.countDegraded() > 0);
    lead = used.isEmpty() ? lead : "Your data is intact";
    int origins = used.stream().mapToInt(BucketDurability::survivesLosses).min().orElse(0);
    int nodes =
        used.stream().mapToInt(b -> requireNonNullElse(b.survivesNodeLosses(), 0)).min().orElse(0);
    if (origins > 0) {
      var ofOrigins = origins + (origins == 1 ? " more origin" : " more origins");
      var ofNodes = nodes < 1 ? "" : ", or of " + nodes + (nodes == 1 ? " node" : " nodes");
      tolerance = "Every object survives the loss of " + ofOrigins + ofNodes + ".";
    }
  }

  private static boolean hasLostParity(BucketDurability bucket) {
    return bucket.layout().m() > 0 && bucket.countDegraded() > 0;
  }

  /// Shards with one `domain` label count as one, so a new label takes the spare from intact data.
  private static boolean isOnlyConcentrated(BucketDurability bucket) {
    return bucket.unreachableOrigins().isEmpty()
        && bucket.concentratedObjects() == bucket.countWithoutSpare();
  }

  private static boolean onlyUploads(BucketDurability bucket) {
    return bucket.layout().m() > 0 && bucket.countDegraded() == 0;
  }

  private void count(String code, List<BucketDurability> all, ToLongFunction<BucketDurability> of) {
    var names = all.stream().filter(b -> of.applyAsLong(b) > 0).map(BucketDurability::bucket);
    add(code, names.toList(), all.stream().mapToLong(of).sum());
  }

  /// Adds a tree, after the buckets.
  public void addTree(TreeDurability tree) {
    var finding = tree.finding();
    lead = finding != null || lead.equals(EMPTY) ? "No damage is known" : lead;
    if (finding != null) {
      findings.add(finding);
      damaged |= finding.severity() != Level.INFO;
    }
  }

  public void addHealQueue(HealQueueStats queue) {
    if (queue.unrecoverable() > 0) {
      add("segments-unrecoverable", List.of("heal"), queue.unrecoverable());
      explained.add("heal");
    }
  }

  /// Reports the most serious problem of each origin.
  public void addOrigins(List<OriginState> origins, List<OriginOutage> outages) {
    var byProblem = new TreeMap<String, List<String>>();
    for (var origin : origins) {
      var outage = outages.stream().filter(each -> each.originId().equals(origin.id())).findAny();
      var problem = findProblem(origin, outage.map(OriginOutage::state).orElse(null));
      if (problem != null) {
        byProblem.computeIfAbsent("origin-" + problem, _ -> new ArrayList<>()).add(origin.id());
        explained.add("origins");
      }
    }
    byProblem.forEach((code, ids) -> add(code, ids, ""));
  }

  /// An origin's own state knows of its return before the list of outages does.
  private static @Nullable String findProblem(OriginState origin, @Nullable OutageState outage) {
    if (origin.flags().contains(OriginState.DISABLED)) {
      return OriginState.DISABLED;
    } else if (outage == OutageState.LOST || !origin.online()) {
      return outage != null && outage.isOut() ? "out" : "down";
    } else if (origin.safeModeReason() != null) {
      return "safe-mode";
    } else if (origin.incarnation() != null && origin.flags().contains(OriginState.READ_ONLY)) {
      return OriginState.READ_ONLY;
    }
    var otherwise = origin.health() == HealthStatus.HEALTHY ? null : "unhealthy";
    otherwise = otherwise != null || origin.canFlush() ? otherwise : OriginState.CANNOT_FLUSH;
    return Stream.of("device-failing", "full", "stalled", "budget-exhausted")
        .filter(origin.flags()::contains)
        .findFirst()
        .orElse(ComponentHealth.isAlmostFull(origin) ? OriginState.FULL : otherwise);
  }

  /// Judges the room in the pool, for which one bucket of each layout suffices.
  public void addPool(PoolCapacity pool, List<Bucket> buckets) {
    var rooms = pool.layouts(buckets);
    var ratios = rooms.stream().map(room -> room.usedRatio()).toList();
    var unwritable =
        rooms.stream()
            .filter(room -> Double.isNaN(room.usedRatio()))
            .map(room -> room.layout())
            .toList();
    var refusing = buckets.stream().filter(bucket -> unwritable.contains(BucketLayout.of(bucket)));
    add(
        "pool-unwritable",
        buckets.isEmpty() && !unwritable.isEmpty()
            ? List.of("new buckets")
            : refusing.map(Bucket::name).toList(),
        "");
    double used = ratios.stream().filter(ratio -> !ratio.isNaN()).reduce(0.0, Math::max);
    if (used >= 0.8) {
      add(used >= 0.95 ? "pool-full" : "pool-filling", List.of("pool"), used);
      explained.add("StorageCapacityWarning");
      explained.addAll(used >= 0.95 ? Set.of("StorageCapacityCritical") : Set.of());
    }
    var advisor = new LayoutAdvisor(pool, buckets, false);
    var weak = buckets.stream().filter(bucket -> advisor.findSafer(bucket) != null);
    add("buckets-underprotected", weak.map(Bucket::name).toList(), "");
  }

  /// Names a problem only by its code, since the other site may have written its message. A cut
  /// line counts only once it has caused lag.
  public void addReplication(SiteStatus status) {
    var role = status.site().role();
    if (role == SiteRole.NONE) {
      return;
    }
    var subject = List.of("replication");
    var problem = status.progress().problem();
    if (role == SiteRole.DEMOTED || role == SiteRole.PROMOTING) {
      add("site-switching", subject, "");
    } else if (problem != null && problem.code() != SiteProblemCode.UNREACHABLE) {
      add("replication-impeded", subject, problem.code().label());
    }
    var time = status.progress().completeUpTo();
    if (time == null || status.lagMillis() > MAX_REPLICA_LAG.toMillis()) {
      var code = time == null ? "replica-incomplete" : "replica-behind";
      add(code, subject, time == null ? "" : time.truncatedTo(ChronoUnit.SECONDS));
      explained.add("ReplicaBehind");
    }
  }

  /// Adds alerts, after the pool and replication. Acknowledged and silenced ones count: their cause
  /// remains.
  public void addAlerts(List<Alert> firing) {
    for (var severity : List.of(AlertSeverity.CRITICAL, AlertSeverity.WARNING)) {
      var open = firing.stream().filter(a -> a.severity() == severity && a.clearSince() == null);
      var titles = open.filter(a -> !explained.contains(a.rule())).map(Alert::title).toList();
      add("alerts-" + severity.label(), titles, titles.isEmpty() ? "" : titles.getFirst());
    }
  }

  public void addTasks(List<TaskSummary> tasks) {
    var failures = Set.of(TaskState.FAILING, TaskState.STALLED, TaskState.UNKNOWN);
    var failing = tasks.stream().filter(task -> failures.contains(task.state()));
    var paused = tasks.stream().filter(task -> task.state() == TaskState.PAUSED);
    add("tasks-failing", failing.map(TaskSummary::id).toList(), "");
    add("tasks-paused", paused.map(TaskSummary::id).toList(), "");
  }

  /// Adds the settings and the components, after the data, the heal queue and the origins.
  public void addHealth(HealthSnapshot health) {
    var policies = health.policies();
    if (policies != null && policies.system().status() == RunState.STOPPED) {
      add("healing-stopped", List.of("heal"), "");
    }
    if (policies != null && !policies.heal().autoHealEnabled()) {
      add("healing-off", List.of("heal"), "");
    }
    for (var component : health.components()) {
      var name = component.name();
      var cause = requireNonNullElse(component.errorMessage(), "see the log");
      if (component.condition() == ComponentHealth.Condition.UNHEALTHY) {
        add("component-failed", List.of(name), cause);
      } else if (component.isImpaired() && !explained.contains(name)) {
        var code = name.equals("cluster") ? "cluster-at-risk" : "component-degraded";
        add(code, List.of(name), cause);
      }
    }
    var database = health.database();
    if (database == null || database.pendingCheck() != null) {
      add(database == null ? "input-missing" : "database-unchecked", List.of("the database"), "");
    }
    var host = health.node() == null ? null : health.node().host();
    if (host != null && Boolean.TRUE.equals(host.dateUnconfirmed())) {
      add("date-unconfirmed", List.of("clock"), "");
      explained.add("DateUnconfirmed");
    }
    addSharedHardware(lead.equals(EMPTY) ? List.of() : health.shardOrigins());
  }

  private void addSharedHardware(List<OriginState> origins) {
    var topology = PoolTopology.of(origins);
    if (topology.isSinglePointOfFailure()) {
      SharedDevice.findAll(origins)
          .forEach(shared -> add("shared-device", shared.origins(), shared.device()));
    } else if (topology.failureDomains().isShared() && !tolerance.isEmpty()) {
      tolerance += " Origins that share a disk or server count as one.";
    }
  }

  /// Reassures only if no damage is known, and nothing is critical or unknown.
  public SafetyVerdict toVerdict() {
    var worstFirst = Comparator.comparing(SafetyFinding::severity).reversed();
    var shown = findings.stream().sorted(worstFirst).limit(MAX_FINDINGS).toList();
    if (shown.isEmpty()) {
      var summary = lead.equals(EMPTY) ? EMPTY + "." : "Your data is safe.";
      return new SafetyVerdict(Level.SAFE, summary, tolerance, shown);
    }
    var level = shown.getFirst().severity();
    var problem = shown.getFirst().message();
    boolean serious = level.compareTo(Level.UNKNOWN) >= 0;
    var hedged = lead + ", but " + Character.toLowerCase(problem.charAt(0)) + problem.substring(1);
    return new SafetyVerdict(
        level, serious || damaged ? problem : hedged, serious ? "" : tolerance, shown);
  }
}
