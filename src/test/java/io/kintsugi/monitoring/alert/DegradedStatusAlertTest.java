package io.kintsugi.monitoring.alert;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.health.ComponentHealth;
import io.kintsugi.common.health.HealthSurvey;
import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.contract.access.AccessContract.Credential;
import io.kintsugi.contract.access.AccessContract.CredentialList;
import io.kintsugi.contract.access.CredentialKind;
import io.kintsugi.contract.alert.Alert;
import io.kintsugi.contract.alert.AlertContract;
import io.kintsugi.contract.alert.AlertContract.ChannelInfo;
import io.kintsugi.contract.alert.AlertContract.ChannelList;
import io.kintsugi.contract.alert.AlertContract.ChannelSettings;
import io.kintsugi.contract.alert.AlertRule;
import io.kintsugi.contract.alert.AlertSeverity;
import io.kintsugi.contract.alert.AlertState;
import io.kintsugi.contract.alert.ChannelType;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.BucketList;
import io.kintsugi.contract.catalog.CatalogContract.DurabilityReport;
import io.kintsugi.contract.catalog.CatalogDirectoryContract;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.UnconfiguredOrigins;
import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.HealQueueStats;
import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOriginContract.Cluster;
import io.kintsugi.contract.maintenance.GcContract;
import io.kintsugi.contract.maintenance.GcContract.GcReport;
import io.kintsugi.contract.maintenance.HealContract;
import io.kintsugi.contract.maintenance.HealContract.HealStats;
import io.kintsugi.contract.maintenance.ScanContract;
import io.kintsugi.contract.maintenance.ScanContract.ScanList;
import io.kintsugi.contract.metadata.BackupContract;
import io.kintsugi.contract.metadata.BackupContract.ClusterKeyState;
import io.kintsugi.contract.metadata.JournalContract;
import io.kintsugi.contract.metadata.RuntimeSettingsContract;
import io.kintsugi.contract.model.task.RunState;
import io.kintsugi.contract.model.task.SubsystemStatus;
import io.kintsugi.contract.node.MemberContract;
import io.kintsugi.contract.node.MemberContract.HostCondition;
import io.kintsugi.contract.node.MemberContract.NodeInfo;
import io.kintsugi.contract.node.MemberContract.VerticleState;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.Origins;
import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.contract.origin.OriginRegistryContract.PlacementExplanation;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.contract.tree.TreeMaintenanceContract;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.diagnostics.ProcessMeters;
import io.kintsugi.gateway.rest.RestBusStubs;
import io.kintsugi.monitoring.alert.rule.BuiltInRules;
import io.kintsugi.monitoring.alert.rule.Observations;
import io.kintsugi.monitoring.alert.rule.RuleEngine;
import io.kintsugi.testing.TestBusClient;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Stream;
import org.awaitility.core.ThrowingRunnable;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/// Tests that every state which degrades the node, or will, raises exactly one built-in alert.
///
/// The real health survey, metrics and rules run against fake features. The cases are generated
/// from the components, origin flags, marker states and health states that exist, so a new one
/// fails here until it has been given an alert.
@Timeout(300)
@Tag("slow")
class DegradedStatusAlertTest {
  private static final Instant AT = Instant.parse("2026-01-01T00:00:00Z");
  private static final List<AlertRule> RULES = BuiltInRules.load();
  private static final long GIB = 1L << 30;

  private final Vertx vertx = ProcessMeters.vertxBuilder().build();
  private final TestBusClient client = TestBusClient.deploy(vertx);
  private final Map<String, Record> responses = new ConcurrentHashMap<>();

  @BeforeEach
  void startHealthyNode() {
    for (var call : subsystems().values()) {
      stub(call, new SubsystemStatus("", RunState.IDLE, AT, null));
    }
    stub(RuntimeSettingsContract.GET_POLICIES, RestBusStubs.policies(RunState.RUNNING));
    stub(
        MemberContract.GET_NODE,
        node(null, new HostCondition(100 * GIB, false, false, null, null)));
    stub(CatalogOriginContract.GET_CLUSTER, new Cluster("c".repeat(32), AT, false, null));
    stub(OriginContract.LIST_ORIGINS, origins(HealthStatus.HEALTHY, MarkerState.OURS, null));
    stub(OriginFileReadContract.LIST_FILE_ORIGINS, new Origins(List.of()));
    stub(CatalogDirectoryContract.LIST_UNCONFIGURED_ORIGINS, UnconfiguredOrigins.NONE);
    stub(OriginRegistryContract.EXPLAIN_PLACEMENT, placement(null));
    stub(CatalogContract.GET_DURABILITY, new DurabilityReport(List.of(), 0, 0, AT));
    stub(CatalogContract.LIST_BUCKETS, new BucketList(List.of(), Map.of()));
    stub(CatalogHealContract.GET_HEAL_QUEUE, new HealQueueStats(0, 0, 0, 0, 0, 0));
    stub(HealContract.GET_HEAL_STATS, new HealStats(0, 0, 0, 0, 0, 0, 0, 0));
    stub(GcContract.GET_GC_REPORT, new GcReport(false, AT, 1, 0, List.of()));
    stub(ScanContract.LIST_SCANS, new ScanList(List.of(), null));
    stub(AlertContract.LIST_CHANNELS, new ChannelList(List.of()));
    stub(AccessContract.LIST_CREDENTIALS, new CredentialList(List.of()));
    stub(
        BackupContract.GET_CLUSTER_KEY_STATE,
        new ClusterKeyState("k", "n", "f", true, null, 0, List.of(), null));
    // A slow first response would make the metrics verticle back off.
    var _ = survey();
    var config = new JsonObject().put("pollMillis", 20).put("sampleMillis", 50);
    vertx.deployVerticle(TestVerticles.metrics(config)).await();
    eventually(() -> assertThat(survey().components()).noneMatch(ComponentHealth::isImpaired));
    eventually(() -> assertThat(observe().resources()).containsKeys("origin", "channel"));
    assertThat(firing()).isEmpty();
  }

  @AfterEach
  void stop() {
    vertx.close().await();
  }

  private static Map<String, RpcMethod<SubsystemStatus.GetStatus, SubsystemStatus>> subsystems() {
    return Map.of(
        "scanner", ScanContract.STATUS,
        "heal", HealContract.STATUS,
        "gc", GcContract.STATUS,
        "journal", JournalContract.STATUS,
        "trees", TreeMaintenanceContract.STATUS);
  }

  @Test
  void everyOriginFlagHasAnAlert() throws IllegalAccessException {
    record Case(HealthStatus health, @Nullable String rule) {}
    var cases =
        new HashMap<>(
            Map.of(
                OriginState.HUNG,
                new Case(HealthStatus.UNHEALTHY, "OriginDown"),
                OriginState.MISCONFIGURED,
                new Case(HealthStatus.UNHEALTHY, "OriginDown"),
                OriginState.FULL,
                new Case(HealthStatus.DEGRADED, "OriginDegraded"),
                OriginState.READ_ONLY,
                new Case(HealthStatus.DEGRADED, "OriginReadOnly"),
                OriginState.STALLED,
                new Case(HealthStatus.DEGRADED, "OriginStalled"),
                OriginState.DISABLED,
                new Case(HealthStatus.UNKNOWN, "OriginDisabled"),
                OriginState.DEVICE_FAILING,
                new Case(HealthStatus.HEALTHY, "DeviceFailing"),
                OriginState.BUDGET_EXHAUSTED,
                new Case(HealthStatus.HEALTHY, "OriginBudgetExhausted"),
                OriginState.KEYS_OUTDATED,
                new Case(HealthStatus.HEALTHY, "OriginDegraded"),
                // A drain needs the operator only if it is blocked, which the healer reports.
                OriginState.DRAINING,
                new Case(HealthStatus.HEALTHY, null)));
    cases.put(OriginState.CREDENTIAL_REFUSED, new Case(HealthStatus.UNHEALTHY, "OriginDown"));
    cases.put(
        OriginState.RETENTION_CONFLICT, new Case(HealthStatus.HEALTHY, "OriginRetentionConflict"));
    // A lasting property of the server, which the verdict reports.
    cases.put(OriginState.CANNOT_FLUSH, new Case(HealthStatus.HEALTHY, null));
    for (var field : OriginState.class.getFields()) {
      var flag = (String) field.get(null);
      assertThat(cases).as("the alert for the flag %s", flag).containsKey(flag);
      var expected = requireNonNull(cases.get(flag));
      assertRaises(
          OriginContract.LIST_ORIGINS,
          origins(expected.health(), MarkerState.OURS, null, flag),
          expected.rule());
    }
  }

  @Test
  void everyHealthAndMarkerStateHasAnAlert() {
    for (var health : EnumSet.complementOf(EnumSet.of(HealthStatus.HEALTHY))) {
      assertRaises(
          OriginContract.LIST_ORIGINS,
          origins(health, MarkerState.OURS, null),
          health.isUp() ? "OriginDegraded" : "OriginDown");
    }
    for (var marker : EnumSet.complementOf(EnumSet.of(MarkerState.OURS))) {
      assertRaises(
          OriginContract.LIST_ORIGINS, origins(HealthStatus.UNHEALTHY, marker, null), "OriginDown");
    }
    assertRaises(
        OriginContract.LIST_ORIGINS,
        origins(HealthStatus.DEGRADED, MarkerState.OURS, "mass corruption"),
        "OriginInSafeMode");
    var share = origin("share", HealthStatus.DEGRADED, MarkerState.OURS, null, -1);
    assertRaises(
        OriginFileReadContract.LIST_FILE_ORIGINS, new Origins(List.of(share)), "OriginDegraded");
  }

  @Test
  void everyComponentHasAnAlertThatGivesItsReason() {
    var rules =
        Map.of("heal", "HealingBlocked", "journal", "JournalDegraded", "trees", "TreeFilesCorrupt");
    subsystems()
        .forEach((name, call) -> {
          var status = new SubsystemStatus(name, RunState.IDLE, AT, "a reason of tomorrow");
          assertThat(assertRaises(call, status, rules.getOrDefault(name, "ComponentDegraded")))
              .singleElement()
              .satisfies(alert -> assertThat(alert.message()).endsWith("a reason of tomorrow"));
          var failed = new SubsystemStatus(name, RunState.FAILED, AT, "broken");
          assertRaises(call, failed, "SystemServiceDown");
        });
    assertRaises(MemberContract.GET_NODE, node("failed to start", null), "SystemServiceDown");
    assertRaises(
        OriginRegistryContract.EXPLAIN_PLACEMENT,
        placement("too few origins"),
        "ComponentDegraded");

    var otherParts =
        Stream.of("services", "origins", "metrics", "catalog", "database", "storage").toList();
    assertThat(survey().components())
        .as("a new component needs a case here, and a row in the list of alerts")
        .extracting(ComponentHealth::name)
        .containsExactlyInAnyOrderElementsOf(
            Stream.concat(subsystems().keySet().stream(), otherParts.stream()).toList());
  }

  @Test
  void statesThatLeadToFailuresHaveAlerts() {
    var now = Instant.now();
    var soon = now.plus(Duration.ofDays(3));
    var nodeInfo = MemberContract.GET_NODE;
    assertRaises(
        nodeInfo,
        node(null, new HostCondition(GIB, false, false, null, null)),
        "DataDirectoryFilling");
    assertRaises(
        nodeInfo, node(null, new HostCondition(null, true, false, null, null)), "ClockSuspect");
    assertRaises(
        nodeInfo, node(null, new HostCondition(null, false, true, null, null)), "DateUnconfirmed");
    assertRaises(
        nodeInfo,
        node(null, new HostCondition(null, null, false, soon, null)),
        "DatabaseCertificateExpiring");
    assertRaises(
        OriginContract.LIST_ORIGINS,
        new Origins(List.of(origin("a", HealthStatus.HEALTHY, MarkerState.OURS, null, 5_000))),
        "OriginInodesLow");
    assertRaises(
        RuntimeSettingsContract.GET_POLICIES,
        RestBusStubs.policies(RunState.STOPPED),
        "HealingStopped");
    assertRaises(
        BackupContract.GET_CLUSTER_KEY_STATE,
        new ClusterKeyState("k", "n", "f", false, null, 0, List.of(), null),
        "ClusterKeyNotCopied");
    var settings =
        new ChannelSettings(
            "ops",
            ChannelType.WEBHOOK,
            true,
            AlertSeverity.WARNING,
            Map.of(),
            null,
            null,
            null,
            false,
            null);
    assertRaises(
        AlertContract.LIST_CHANNELS,
        new ChannelList(List.of(new ChannelInfo(settings, 1, 0, null, "connection refused", null))),
        "ChannelFailing");
    var old = now.minus(Duration.ofDays(90));
    var credentials =
        List.of(
            token(old, soon), token(now, soon), token(old, now.minusSeconds(1)), token(old, null));
    assertThat(
            assertRaises(
                AccessContract.LIST_CREDENTIALS,
                new CredentialList(credentials),
                "CredentialsExpiring"))
        .as("short-lived, expired and permanent credentials do not count")
        .allSatisfy(alert -> assertThat(alert.value()).isEqualTo(1));
  }

  @Test
  void everyRuleIsDocumented() throws IOException {
    var guide = Files.readString(Path.of("docs/how-to/set-up-alerts.md"));
    for (var rule : RULES) {
      assertThat(guide).contains("| `" + rule.name() + "` | " + rule.severity().label());
    }
  }

  /// Changes one response, expects alerts of exactly this rule, and changes it back.
  private <A extends Record> List<Alert> assertRaises(
      RpcMethod<?, A> call, A response, @Nullable String rule) {
    var healthy = requireNonNull(responses.put(call.address(), response));
    var alerts = new AtomicReference<List<Alert>>(List.of());
    eventually(() -> {
      alerts.set(firing());
      assertThat(alerts.get().stream().map(Alert::rule).distinct())
          .as("the alerts for %s", response)
          .containsExactlyElementsOf(Stream.ofNullable(rule).toList());
    });
    if (rule == null) {
      assertThat(survey().components()).noneMatch(ComponentHealth::isImpaired);
    }
    responses.put(call.address(), healthy);
    eventually(() -> assertThat(firing()).isEmpty());
    return requireNonNull(alerts.get());
  }

  /// Returns what would be firing if the current state lasted for two days.
  private List<Alert> firing() {
    var observations = observe();
    var alerts = List.<Alert>of();
    for (var day = 0; day <= 2; day++) {
      var now = AT.plus(Duration.ofDays(day));
      alerts = new RuleEngine(RULES, observations, List.of(), now, () -> "id").evaluate(alerts);
    }
    return alerts.stream().filter(alert -> alert.state() == AlertState.FIRING).toList();
  }

  private Observations observe() {
    // The fake features have no periodic jobs, and lack some inputs.
    var omitted = List.of("JobFailing", "AlertInputMissing");
    var rules = RULES.stream().filter(rule -> !omitted.contains(rule.name())).toList();
    return client.runOnContext(() -> new MetricsObserver(client.env()).query(rules));
  }

  private HealthSurvey.ComponentReport survey() {
    var survey = new HealthSurvey(client.env());
    return client.runOnContext(() -> survey.addHardware(survey.check()));
  }

  private static void eventually(ThrowingRunnable assertion) {
    await()
        .atMost(Duration.ofMinutes(2))
        .pollDelay(Duration.ZERO)
        .pollInterval(Duration.ofMillis(20))
        .untilAsserted(assertion);
  }

  private <Q extends Record, A extends Record> void stub(RpcMethod<Q, A> call, A response) {
    responses.put(call.address(), response);
    client.runOnContext(() -> {
      var bus = client.env().bus();
      bus.handle(
          call,
          _ -> Future.succeededFuture(call.responseType().cast(responses.get(call.address()))));
      return bus.registered();
    });
  }

  private static NodeInfo node(@Nullable String cacheProblem, @Nullable HostCondition host) {
    var verticles =
        Stream.of("scan", "heal", "gc", "journal", "tree", "metrics", "cache")
            .map(name ->
                new VerticleState(
                    name, "", 1, "", true, "deployed", name.equals("cache") ? cacheProblem : null))
            .toList();
    return new NodeInfo("node-1", "1", AT, true, false, verticles, Map.of(), null, host, List.of());
  }

  private static PlacementExplanation placement(@Nullable String rejection) {
    return new PlacementExplanation(PlacementStrategy.ROUND_ROBIN, List.of(), rejection);
  }

  private static Credential token(Instant created, @Nullable Instant expires) {
    return new Credential(
        "id",
        CredentialKind.TOKEN,
        "u",
        "",
        List.of(),
        Map.of(),
        created,
        expires,
        null,
        false,
        null);
  }

  /// Returns a healthy origin, and one in the given state.
  private static Origins origins(
      HealthStatus health, MarkerState marker, @Nullable String safeMode, String... flags) {
    return new Origins(
        List.of(
            origin("a", HealthStatus.HEALTHY, MarkerState.OURS, null, -1),
            origin("b", health, marker, safeMode, -1, flags)));
  }

  private static OriginState origin(
      String id,
      HealthStatus health,
      MarkerState marker,
      @Nullable String safeMode,
      long freeInodes,
      String... flags) {
    return new OriginState(
        id,
        OriginKind.LOCAL,
        "/" + id,
        id,
        100,
        health,
        marker,
        "0".repeat(16),
        true,
        100 * GIB,
        90 * GIB,
        freeInodes,
        1,
        2,
        0,
        AT,
        null,
        safeMode,
        List.of(flags),
        null,
        null,
        null,
        null,
        false);
  }
}
