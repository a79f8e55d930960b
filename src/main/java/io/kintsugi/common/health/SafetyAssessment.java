package io.kintsugi.common.health;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.capacity.ClassCapacities;
import io.kintsugi.common.capacity.StorageClassStatus;
import io.kintsugi.common.health.HealthSurvey.HealthSnapshot;
import io.kintsugi.common.health.SafetyFinding.Level;
import io.kintsugi.common.health.SafetyInputs.Replication;
import io.kintsugi.common.health.SafetyInputs.Source;
import io.kintsugi.common.placement.PoolTopology;
import io.kintsugi.contract.alert.Alert;
import io.kintsugi.contract.alert.AlertContract.ChannelInfo;
import io.kintsugi.contract.alert.AlertSeverity;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogContract.BucketDurability;
import io.kintsugi.contract.catalog.CatalogContract.DurabilityReport;
import io.kintsugi.contract.catalog.CatalogHealContract.HealQueueStats;
import io.kintsugi.contract.importer.ReplicationContract.SiteProblemCode;
import io.kintsugi.contract.importer.ReplicationContract.SiteRole;
import io.kintsugi.contract.importer.ReplicationContract.SiteStatus;
import io.kintsugi.contract.model.bucket.LayoutMode;
import io.kintsugi.contract.model.heal.OutageState;
import io.kintsugi.contract.model.shard.StorageClass;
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
import java.util.EnumMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/// Decides whether the data is safe, for the dashboard, the command line and the metrics.
///
/// [#of] is a function of its inputs. Each `add` method turns one input into findings, and the
/// verdict is as bad as the worst of them.
@Pure
public final class SafetyAssessment {
  private static final int MAX_FINDINGS = 50;
  private static final double FILLING_RATIO = 0.8;
  private static final double FULL_RATIO = 0.95;
  private static final Duration MAX_REPLICA_LAG = Duration.ofMinutes(15);

  /// The inputs without which the state of the data is unknown.
  private static final List<Source> DATA_SOURCES =
      List.of(Source.BUCKETS, Source.TREES, Source.HEAL_QUEUE);

  /// The best that can be said about the stored data, with which the summary begins if none is
  /// damaged.
  private enum Lead {
    EMPTY("No objects are stored yet"),
    INTACT("Your data is intact"),
    NO_KNOWN_DAMAGE("No damage is known");

    private final String text;

    Lead(String text) {
      this.text = text;
    }
  }

  /// The severity of the worst finding, a headline, the losses that the objects survive, and the
  /// findings with the worst first.
  public record SafetyVerdict(
      Level level, String summary, String detail, List<SafetyFinding> findings) {}

  private final Map<Source, List<SafetyFinding>> earlierLosses;
  private final Map<Source, List<SafetyFinding>> losses = new EnumMap<>(Source.class);
  private final List<String> missing = new ArrayList<>();
  private final List<SafetyFinding> findings = new ArrayList<>();

  /// The components and alert rules whose problem another finding describes better.
  private final Set<String> explained = new HashSet<>();

  private Lead lead = Lead.EMPTY;
  private String tolerance = "";
  private boolean damaged;
  private boolean rebuildBlocked;

  /// The disabled origins that hold shards.
  private List<String> disabledHolders = List.of();

  private SafetyAssessment(Map<Source, List<SafetyFinding>> earlierLosses) {
    this.earlierLosses = earlierLosses;
  }

  public static SafetyAssessment of(SafetyInputs inputs) {
    var assessment = new SafetyAssessment(inputs.earlierLosses());
    assessment.applyRules(inputs);
    return assessment;
  }

  /// The order matters. Of equally severe findings, the first becomes the headline. Components and
  /// alerts come after the findings that explain them.
  private void applyRules(SafetyInputs inputs) {
    var health = inputs.health();
    rebuildBlocked = inputs.rebuildBlocked();
    judge(Source.BUCKETS, inputs.buckets(), report -> addBuckets(report, health.origins()));
    if (inputs.trees() != null || health.has("trees")) {
      judge(Source.TREES, inputs.trees(), trees -> trees.forEach(this::addTree));
    }
    judge(Source.HEAL_QUEUE, inputs.healQueue(), this::addHealQueue);
    addOrigins(health.origins(), requireNonNullElse(inputs.outages(), List.of()));
    addHealth(health);
    judge(
        Source.POOL,
        inputs.pool(),
        pool -> {
          addPool(pool.capacity(), pool.buckets());
          addOriginsWithoutClass(pool.capacity());
          addClasses(
              StorageClassStatus.listAll(
                  pool.capacity(),
                  pool.buckets(),
                  inputs.buckets(),
                  health.policies(),
                  Objects.requireNonNullElse(inputs.tasks(), List.of())));
        });
    judge(Source.REPLICATION, inputs.replication(), this::addReplication);
    var channels = inputs.channels();
    addChannels(requireNonNullElse(channels, List.of()));
    judge(Source.ALERTS, inputs.firingAlerts(), this::addAlerts);
    if (channels == null && inputs.firingAlerts() != null) {
      missing.add("the alert channels");
    }
    judge(Source.TASKS, inputs.tasks(), this::addTasks);
    if (inputs.outages() == null) {
      missing.add(Source.OUTAGES.subject);
    }
    add(SafetyCode.INPUT_MISSING, missing, "");
  }

  /// Returns the losses in each input that was present, for the next [SafetyInputs#earlierLosses].
  public Map<Source, List<SafetyFinding>> losses() {
    return Map.copyOf(losses);
  }

  private <T> void judge(Source source, @Nullable T input, Consumer<T> rule) {
    if (input == null) {
      missing.add(source.subject);
      findings.addAll(earlierLosses.getOrDefault(source, List.of()));
      return;
    }
    int before = findings.size();
    rule.accept(input);
    var added = findings.stream().skip(before);
    losses.put(source, added.filter(finding -> finding.severity() == Level.LOST).toList());
  }

  /// Adds a finding, unless there are no subjects.
  private void add(SafetyCode code, List<String> subjects, Object value) {
    if (!subjects.isEmpty()) {
      findings.add(SafetyFinding.of(code, subjects, value));
      explained.addAll(code.explains());
    }
  }

  private void addBuckets(DurabilityReport report, List<OriginState> allOrigins) {
    var used = report.buckets().stream().filter(bucket -> bucket.objects() > 0).toList();
    disabledHolders =
        allOrigins.stream()
            .filter(origin -> origin.flags().contains(OriginState.DISABLED))
            .map(OriginState::id)
            .filter(id -> used.stream().anyMatch(b -> b.unreachableOrigins().contains(id)))
            .toList();
    count(SafetyCode.OBJECTS_UNREADABLE, used, bucket -> bucket.countBelow(0));
    count(
        SafetyCode.OBJECTS_WITHOUT_SPARE,
        used,
        b -> b.countDegraded() > 0 && !isOnlyConcentrated(b) ? countLostSpare(b) : 0);
    count(SafetyCode.OBJECTS_WITHOUT_PARITY, used, BucketDurability::countWithoutParity);
    count(SafetyCode.OBJECTS_CONCENTRATED, used, BucketDurability::concentratedObjects);
    count(
        SafetyCode.OBJECTS_DEGRADED, used, bucket -> bucket.countDegraded() - bucket.countBelow(0));
    count(
        SafetyCode.UPLOADS_WITHOUT_SPARE,
        used,
        b -> b.countDegraded() == 0 ? countLostSpare(b) : 0);
    count(SafetyCode.OBJECTS_UPLOADING, used, bucket -> bucket.awaitingUpload().otherwiseIntact());
    count(
        SafetyCode.OBJECTS_NEED_EVERY_NODE,
        used,
        b -> Objects.equals(b.survivesNodeLosses(), 0) ? 1 : 0);
    damaged |= used.stream().anyMatch(bucket -> bucket.countDegraded() > 0);
    lead = used.isEmpty() ? lead : Lead.INTACT;
    int origins = used.stream().mapToInt(BucketDurability::survivesLosses).min().orElse(0);
    int nodes =
        used.stream().mapToInt(b -> requireNonNullElse(b.survivesNodeLosses(), 0)).min().orElse(0);
    if (origins > 0) {
      var ofOrigins = origins + (origins == 1 ? " more origin" : " more origins");
      var ofNodes = nodes < 1 ? "" : ", or of " + nodes + (nodes == 1 ? " node" : " nodes");
      tolerance = "Every object survives the loss of " + ofOrigins + ofNodes + ".";
    }
  }

  /// Counts the objects that lack the spare shard which their layout should give them.
  private static long countLostSpare(BucketDurability bucket) {
    return bucket.countWithoutSpare() - bucket.countWithoutParity();
  }

  /// Shards with one `domain` label count as one, so a new label takes the spare from intact data.
  private static boolean isOnlyConcentrated(BucketDurability bucket) {
    return bucket.unreachableOrigins().isEmpty()
        && bucket.concentratedObjects() == bucket.countWithoutSpare();
  }

  private void count(
      SafetyCode code, List<BucketDurability> all, ToLongFunction<BucketDurability> of) {
    var names = all.stream().filter(b -> of.applyAsLong(b) > 0).map(BucketDurability::bucket);
    add(code, names.toList(), all.stream().mapToLong(of).sum());
  }

  private void addTree(TreeDurability tree) {
    var finding = tree.finding();
    lead = finding != null || lead == Lead.EMPTY ? Lead.NO_KNOWN_DAMAGE : lead;
    if (finding != null) {
      findings.add(finding);
      damaged |= finding.severity() != Level.INFO;
    }
  }

  private void addHealQueue(HealQueueStats queue) {
    if (queue.unrecoverable() > 0) {
      add(SafetyCode.SEGMENTS_UNRECOVERABLE, List.of("heal"), queue.unrecoverable());
    }
  }

  /// Reports the most serious problem of each origin.
  private void addOrigins(List<OriginState> origins, List<OriginOutage> outages) {
    var byProblem = new TreeMap<SafetyCode, List<String>>(Comparator.comparing(SafetyCode::label));
    for (var origin : origins) {
      var outage = outages.stream().filter(each -> each.originId().equals(origin.id())).findAny();
      var problem = findProblem(origin, outage.map(OriginOutage::state).orElse(null));
      if (problem != null) {
        byProblem.computeIfAbsent(problem, _ -> new ArrayList<>()).add(origin.id());
      }
    }
    byProblem.forEach((code, ids) -> add(code, ids, ""));
  }

  /// An origin's own state knows of its return before the list of outages does.
  private static @Nullable SafetyCode findProblem(
      OriginState origin, @Nullable OutageState outage) {
    var flags = origin.flags();
    if (flags.contains(OriginState.DISABLED)) {
      return SafetyCode.ORIGIN_DISABLED;
    } else if (outage == OutageState.LOST || !origin.online()) {
      return outage != null && outage.isOut() ? SafetyCode.ORIGIN_OUT : SafetyCode.ORIGIN_DOWN;
    } else if (origin.safeModeReason() != null) {
      return SafetyCode.ORIGIN_SAFE_MODE;
    } else if (origin.incarnation() != null && flags.contains(OriginState.READ_ONLY)) {
      return SafetyCode.ORIGIN_READ_ONLY;
    } else if (flags.contains(OriginState.DEVICE_FAILING)) {
      return SafetyCode.ORIGIN_DEVICE_FAILING;
    } else if (flags.contains(OriginState.FULL)) {
      return SafetyCode.ORIGIN_FULL;
    } else if (flags.contains(OriginState.STALLED)) {
      return SafetyCode.ORIGIN_STALLED;
    } else if (flags.contains(OriginState.BUDGET_EXHAUSTED)) {
      return SafetyCode.ORIGIN_BUDGET_EXHAUSTED;
    } else if (ComponentHealth.isAlmostFull(origin)) {
      return SafetyCode.ORIGIN_FULL;
    } else if (origin.health() != HealthStatus.HEALTHY) {
      return SafetyCode.ORIGIN_UNHEALTHY;
    }
    return origin.canFlush() ? null : SafetyCode.ORIGIN_CANNOT_FLUSH;
  }

  /// Judges the room for writes, for which one bucket of each class and layout suffices.
  private void addPool(ClassCapacities pool, List<Bucket> buckets) {
    var rooms = pool.rooms(buckets);
    var refusing = new HashSet<Bucket>();
    var unwritable = new ArrayList<String>();
    var usedByClass = new TreeMap<String, Double>();
    for (var room : rooms) {
      var name = room.storageClass();
      double used = room.capacity().usedRatio();
      if (!Double.isNaN(used)) {
        usedByClass.merge(name, used, Math::max);
      } else if (!room.buckets().isEmpty()) {
        refusing.addAll(room.buckets());
      } else if (!name.equals(StorageClass.STANDARD)) {
        unwritable.add("storage class " + name);
      } else if (buckets.isEmpty() && name.equals(pool.classes().defaultClass())) {
        unwritable.add("new buckets");
      }
    }
    unwritable.addAll(0, buckets.stream().filter(refusing::contains).map(Bucket::name).toList());
    add(SafetyCode.POOL_UNWRITABLE, unwritable, "");
    usedByClass.forEach((name, used) -> {
      if (used >= FILLING_RATIO && pool.classes().isEmpty()) {
        add(
            used >= FULL_RATIO ? SafetyCode.POOL_FULL : SafetyCode.POOL_FILLING,
            List.of("pool"),
            used);
      } else if (used >= FILLING_RATIO) {
        add(
            used >= FULL_RATIO ? SafetyCode.CLASS_FULL : SafetyCode.CLASS_FILLING,
            List.of(name),
            used);
      }
    });
    var advisor = pool.advisor(buckets, null);
    var weak =
        buckets.stream()
            .filter(bucket -> pool.usesOwnLayout(bucket) && advisor.findSafer(bucket) != null)
            .toList();
    long fixed = weak.stream().filter(bucket -> bucket.layoutMode() == LayoutMode.FIXED).count();
    add(SafetyCode.BUCKETS_UNDERPROTECTED, weak.stream().map(Bucket::name).toList(), fixed);
  }

  /// Nothing is written to the built-in class once another has taken the S3 name STANDARD.
  private void addOriginsWithoutClass(ClassCapacities pool) {
    var defaultClass = pool.classes().defaultClass();
    if (!defaultClass.equals(StorageClass.STANDARD)) {
      var unused = pool.of(StorageClass.STANDARD).members().stream();
      add(
          SafetyCode.ORIGIN_WITHOUT_CLASS,
          unused.map(origin -> origin.state().id()).toList(),
          defaultClass);
    }
  }

  private void addClasses(List<StorageClassStatus> classes) {
    for (var status : classes) {
      var subject = List.of(status.name());
      // NaN means that too few of its origins are in service.
      double used = status.room().usedRatio();
      if (status.overflow() != null && (Double.isNaN(used) || used >= FULL_RATIO)) {
        add(SafetyCode.CLASS_OVERFLOWING, subject, status.overflow().storageClass());
      }
      var reason = status.contents() == null ? null : status.contents().waitReason();
      if (reason != null && reason.isBlocked()) {
        add(SafetyCode.CLASS_MOVES_BLOCKED, subject, reason.text());
      }
    }
  }

  private void addReplication(Replication replication) {
    if (replication.status() != null) {
      addSite(replication.status());
    }
    add(SafetyCode.VERSIONS_KEPT, replication.keptIn(), "");
  }

  /// Names a problem only by its code, since the other site may have written its message. A cut
  /// line counts only once it has caused lag.
  private void addSite(SiteStatus status) {
    var role = status.site().role();
    if (role == SiteRole.NONE) {
      return;
    }
    var subject = List.of("replication");
    var problem = status.progress().problem();
    if (role == SiteRole.DEMOTED || role == SiteRole.PROMOTING) {
      add(SafetyCode.SITE_SWITCHING, subject, "");
    } else if (problem != null && problem.code() != SiteProblemCode.UNREACHABLE) {
      add(SafetyCode.REPLICATION_IMPEDED, subject, problem.code().label());
    }
    var time = status.progress().completeUpTo();
    if (time == null || status.lagMillis() > MAX_REPLICA_LAG.toMillis()) {
      var code = time == null ? SafetyCode.REPLICA_INCOMPLETE : SafetyCode.REPLICA_BEHIND;
      add(code, subject, time == null ? "" : time.truncatedTo(ChronoUnit.SECONDS));
    }
  }

  /// A lost notification stays visible after later ones have been delivered.
  private void addChannels(List<ChannelInfo> channels) {
    var failing = channels.stream().filter(ChannelInfo::failing);
    add(SafetyCode.CHANNELS_FAILING, failing.map(each -> each.settings().name()).toList(), "");
    var lossy =
        channels.stream()
            .filter(each -> each.settings().enabled() && !each.failing() && each.failed() > 0)
            .toList();
    add(
        SafetyCode.NOTIFICATIONS_DROPPED,
        lossy.stream().map(each -> each.settings().name()).toList(),
        lossy.stream().mapToLong(ChannelInfo::failed).sum());
  }

  /// Acknowledged and silenced alerts count, because their cause remains.
  private void addAlerts(List<Alert> firing) {
    for (var severity : List.of(AlertSeverity.CRITICAL, AlertSeverity.WARNING)) {
      var open = firing.stream().filter(a -> a.severity() == severity && a.clearSince() == null);
      var titles = open.filter(a -> !explained.contains(a.rule())).map(Alert::title).toList();
      var code =
          severity == AlertSeverity.CRITICAL
              ? SafetyCode.ALERTS_CRITICAL
              : SafetyCode.ALERTS_WARNING;
      add(code, titles, titles.isEmpty() ? "" : titles.getFirst());
    }
  }

  private void addTasks(List<TaskSummary> tasks) {
    var failures = Set.of(TaskState.FAILING, TaskState.STALLED, TaskState.UNKNOWN);
    var failing = tasks.stream().filter(task -> failures.contains(task.state()));
    var paused = tasks.stream().filter(task -> task.state() == TaskState.PAUSED);
    add(SafetyCode.TASKS_FAILING, failing.map(TaskSummary::id).toList(), "");
    add(SafetyCode.TASKS_PAUSED, paused.map(TaskSummary::id).toList(), "");
  }

  /// Adds the settings and the components.
  private void addHealth(HealthSnapshot health) {
    var policies = health.policies();
    if (policies != null && policies.system().status() == RunState.STOPPED) {
      add(SafetyCode.HEALING_STOPPED, List.of("heal"), "");
    }
    if (policies != null && !policies.heal().autoHealEnabled()) {
      add(SafetyCode.HEALING_OFF, List.of("heal"), "");
    }
    for (var component : health.components()) {
      var name = component.name();
      var cause = requireNonNullElse(component.errorMessage(), "see the log");
      if (component.condition() == ComponentHealth.Condition.UNHEALTHY) {
        add(SafetyCode.COMPONENT_FAILED, List.of(name), cause);
        lead = lead == Lead.INTACT ? Lead.NO_KNOWN_DAMAGE : lead;
      } else if (component.isImpaired() && !explained.contains(name)) {
        var code =
            name.equals("cluster") ? SafetyCode.CLUSTER_AT_RISK : SafetyCode.COMPONENT_DEGRADED;
        add(code, List.of(name), cause);
      }
    }
    var database = health.database();
    if (database == null || database.pendingCheck() != null) {
      add(
          database == null ? SafetyCode.INPUT_MISSING : SafetyCode.DATABASE_UNCHECKED,
          List.of("the database"),
          "");
    }
    var host = health.node() == null ? null : health.node().host();
    if (host != null && Boolean.TRUE.equals(host.dateUnconfirmed())) {
      add(SafetyCode.DATE_UNCONFIRMED, List.of("clock"), "");
    }
    addSharedHardware(lead == Lead.EMPTY ? List.of() : health.shardOrigins());
  }

  private void addSharedHardware(List<OriginState> origins) {
    var topology = PoolTopology.of(origins);
    var uncertain = topology.failureDomains().findUncertain(origins);
    if (!uncertain.isEmpty()) {
      add(SafetyCode.DISKS_UNKNOWN, uncertain, "");
      tolerance = "";
    }
    if (topology.isSinglePointOfFailure()) {
      SharedDevice.findAll(origins)
          .forEach(shared -> add(SafetyCode.SHARED_DEVICE, shared.origins(), shared.device()));
    } else if (topology.failureDomains().isShared() && !tolerance.isEmpty()) {
      tolerance += " Origins that share a disk or server count as one.";
    }
  }

  /// Returns the verdict, whose headline always begins with the state of the data. It reassures
  /// only if that state is known and shows no damage.
  public SafetyVerdict verdict() {
    var worstFirst = Comparator.comparing(SafetyFinding::severity).reversed();
    var sorted = findings.stream().sorted(worstFirst).toList();
    if (sorted.isEmpty()) {
      var summary = lead == Lead.EMPTY ? lead.text + "." : "Your data is safe.";
      return new SafetyVerdict(Level.SAFE, summary, tolerance, sorted);
    }
    var shown = sorted.stream().limit(MAX_FINDINGS).map(this::adaptRemedy).toList();
    var worst = sorted.getFirst();
    var level = worst.severity();
    var ofData = sorted.stream().filter(each -> each.code().isAboutData()).findFirst().orElse(null);
    if (ofData != null && ofData.severity().compareTo(Level.CRITICAL) >= 0) {
      return new SafetyVerdict(level, ofData.message(), "", shown);
    }
    if (DATA_SOURCES.stream().anyMatch(source -> missing.contains(source.subject))) {
      var summary = "The state of your data is unknown";
      return new SafetyVerdict(
          level, level == Level.UNKNOWN ? summary + "." : join(summary, "and", worst), "", shown);
    }
    var summary = damaged && ofData != null ? ofData.message() : join(lead.text, "but", worst);
    return new SafetyVerdict(level, summary, tolerance, shown);
  }

  private SafetyFinding adaptRemedy(SafetyFinding finding) {
    var code = finding.code();
    var adapted = rebuildBlocked && code.awaitsHealing() ? finding.withBlockedRebuild() : finding;
    return code.followsFromMissingShards() && !disabledHolders.isEmpty()
        ? adapted.withDisabledOrigins(disabledHolders)
        : adapted;
  }

  private static String join(String start, String conjunction, SafetyFinding finding) {
    var text = finding.message();
    return "%s, %s %c%s"
        .formatted(start, conjunction, Character.toLowerCase(text.charAt(0)), text.substring(1));
  }
}
