package io.kintsugi.metadata.settings;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.kintsugi.common.verticle.FeatureVerticle;
import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOriginContract.Cluster;
import io.kintsugi.contract.catalog.CatalogPolicyContract;
import io.kintsugi.contract.catalog.CatalogPolicyContract.PolicyRow;
import io.kintsugi.contract.catalog.CatalogPolicyContract.PolicyRows;
import io.kintsugi.contract.catalog.CatalogPolicyContract.SavePolicyRow;
import io.kintsugi.contract.metadata.RuntimeSettingsContract;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.ChangeHealPolicy;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.ChangeScanPolicy;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.GetPolicies;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.Policies;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.StartSystem;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.StopSystem;
import io.kintsugi.contract.model.heal.Priority;
import io.kintsugi.contract.model.scan.ScanMode;
import io.kintsugi.contract.model.scan.ScanSchedule;
import io.kintsugi.contract.model.task.RunState;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests the policy verticle with a fake catalog on the bus (A1, A8, F13).
@Timeout(60)
class RuntimeSettingsVerticleTest {
  private static final ChangeScanPolicy EMPTY_CHANGE =
      new ChangeScanPolicy(null, null, null, null, null, null, null, null, null, null, null);

  private final Map<String, PolicyRow> rows = new ConcurrentHashMap<>();
  private final BlockingQueue<Policies> published = new ArrayBlockingQueue<>(100);
  private volatile @Nullable KintsugiException saveFailure;
  private volatile boolean losesResponses;
  private final Vertx vertx = Vertx.vertx();
  private final MessageBus bus = VertxEnvironment.of(vertx, TestVerticles.PROCESS).bus();

  @BeforeEach
  void setUp() {
    bus.handle(
        CatalogOriginContract.GET_CLUSTER,
        _ ->
            Future.succeededFuture(
                new Cluster("0123456789abcdef".repeat(2), Instant.EPOCH, true, null)));
    bus.handle(
        CatalogPolicyContract.LIST_POLICY_ROWS,
        _ -> Future.succeededFuture(new PolicyRows(List.copyOf(rows.values()))));
    bus.handle(CatalogPolicyContract.SAVE_POLICY_ROW, this::save);
    bus.subscribe(RuntimeSettingsContract.POLICIES_CHANGED, published::add);
  }

  private Future<PolicyRow> save(SavePolicyRow request) {
    var failure = saveFailure;
    if (failure != null) {
      return Future.failedFuture(failure);
    }
    var old = rows.get(request.name());
    if ((old == null ? 0 : old.version()) != request.expectedVersion()) {
      return Future.failedFuture(KintsugiException.of(FailureCode.CONFLICT, "version conflict"));
    }
    var row = new PolicyRow(request.name(), request.json(), request.expectedVersion() + 1);
    rows.put(request.name(), row);
    return losesResponses
        ? Future.failedFuture(KintsugiException.of(FailureCode.TIMEOUT, "no response"))
        : Future.succeededFuture(row);
  }

  private String deploy() {
    return vertx
        .deployVerticle(
            new RuntimeSettingsVerticle()
                .configure(TestVerticles.PROCESS, new FeatureVerticle.NoSettings()),
            TestVerticles.onVirtualThreads())
        .await();
  }

  private <Q extends Record> Policies request(RpcMethod<Q, Policies> call, Q request) {
    return bus.request(call, request).await();
  }

  private Policies currentPolicies() {
    return request(RuntimeSettingsContract.GET_POLICIES, new GetPolicies());
  }

  private <Q extends Record> KintsugiException expectFailure(
      RpcMethod<Q, Policies> call, Q request) {
    return KintsugiException.from(catchThrowable(() -> request(call, request)));
  }

  private static ChangeScanPolicy interval(@Nullable Long ifVersion, long millis) {
    return new ChangeScanPolicy(
        ifVersion, null, millis, null, null, null, null, null, null, null, null);
  }

  @AfterEach
  void close() {
    vertx.close().await();
  }

  @Test
  @DisplayName("A8: defaults are saved to a new catalog and published")
  void savesAndPublishesDefaults() throws InterruptedException {
    deploy();
    var policies = currentPolicies();
    assertThat(policies.scan().defaultScanMode()).isEqualTo(ScanMode.NORMAL);
    assertThat(policies.heal().priorityMapping())
        .containsEntry("critical_buckets", Priority.EMERGENCY);
    assertThat(policies.system().status()).isEqualTo(RunState.RUNNING);
    assertThat(policies.system().systemId()).isEqualTo("ahm-01234567");
    assertThat(rows).containsOnlyKeys("scan", "heal", "system");
    assertThat(published.poll(30, TimeUnit.SECONDS)).isEqualTo(policies);
  }

  @Test
  @DisplayName("A8: a partial update keeps other fields, increments the version and is published")
  void partialUpdateKeepsOtherFields() throws InterruptedException {
    deploy();
    published.poll(30, TimeUnit.SECONDS);
    var before = currentPolicies().scan();
    var after = request(RuntimeSettingsContract.CHANGE_SCAN_POLICY, interval(null, 43_200_000));
    assertThat(after.scan().defaultScanIntervalMillis()).isEqualTo(43_200_000);
    assertThat(after.scan().version()).isEqualTo(before.version() + 1);
    assertThat(after.scan().concurrentScanners()).isEqualTo(before.concurrentScanners());
    assertThat(published.poll(30, TimeUnit.SECONDS)).isEqualTo(after);
  }

  @Test
  @DisplayName("A8: changes survive a restart")
  void changesSurviveRestart() {
    var id = deploy();
    request(RuntimeSettingsContract.CHANGE_SCAN_POLICY, interval(null, 43_200_000));
    request(RuntimeSettingsContract.STOP_SYSTEM, new StopSystem());
    var before = currentPolicies();
    vertx.undeploy(id).await();
    deploy();
    assertThat(currentPolicies()).isEqualTo(before);
  }

  private Policies setLimits(int scanners, long throttleMbps) {
    request(
        RuntimeSettingsContract.CHANGE_SCAN_POLICY,
        new ChangeScanPolicy(null, null, null, null, null, scanners, null, null, null, null, null));
    return request(
        RuntimeSettingsContract.CHANGE_HEAL_POLICY,
        new ChangeHealPolicy(null, null, null, null, null, null, null, throttleMbps, null, null));
  }

  /// Stores the policies as store format 4 did.
  private void storeFormerPolicies(String schedule, int scanners, @Nullable Long throttleMbps) {
    var scan =
        """
        {"version":1,"defaultScanMode":"%s","defaultScanIntervalMillis":%s,
         "deepScanProbability":%s,"skipSystemObjects":%s,"bandwidthLimitMbps":7,
         "priorityBuckets":[],"scanWindows":[],"maxVerificationAgeMillis":{},"concurrentScanners":%s}
        """
            .formatted((Object[]) (schedule + " " + scanners).split(" ", -1));
    var heal =
        """
        {"version":1,"maxConcurrentHeals":8,"emergencyHealTimeoutMillis":300000,
         "autoHealEnabled":true,"healVerificationRequired":true,"priorityMapping":{},
         "maxWorkers":16,"queueCapacity":100,"throttleMbps":%s}
        """
            .formatted(throttleMbps);
    rows.put("scan", new PolicyRow("scan", scan, 1));
    rows.put("heal", new PolicyRow("heal", heal, 1));
  }

  @ParameterizedTest
  @CsvSource({
    "Normal 86400000 0.1 false,  4,   , AUTO,  ,   , false",
    "Normal 86400000 0.1 false,  4, 50, AUTO,  ,   , false",
    "Normal 172800000 0.1 false, 5, 49, FULL, 5, 49, false",
    "Deep 86400000 0.1 false,    3, 51, FULL, 3, 51, true",
    "Normal 86400000 0.2 false,  4, 50, FULL,  ,   , false",
    "Normal 86400000 0.1 true,   4, 50, FULL,  ,   , false"
  })
  void formerSwitchesBecomeExplicit(
      String storedSchedule,
      int storedScanners,
      @Nullable Long storedThrottle,
      ScanSchedule schedule,
      @Nullable Integer scanners,
      @Nullable Long throttleMbps,
      boolean favorRepairs) {
    storeFormerPolicies(storedSchedule, storedScanners, storedThrottle);
    deploy();
    var policies = currentPolicies();
    assertThat(policies.scan().schedule()).isEqualTo(schedule);
    assertThat(policies.scan().concurrentScanners()).isEqualTo(scanners);
    assertThat(policies.heal().throttleMbps()).isEqualTo(throttleMbps);
    assertThat(policies.heal().favorRepairs()).isEqualTo(favorRepairs);
  }

  @ParameterizedTest
  @CsvSource({"4, 50", "5, 51"})
  void numberThatIsSetAfterTheUpgradeMeansItself(int scanners, long throttleMbps) {
    storeFormerPolicies("Normal 86400000 0.1 false", 4, 50L);
    var id = deploy();
    assertThat(currentPolicies().packTaskLimit(12)).isEqualTo(12);
    setLimits(scanners, throttleMbps);
    request(RuntimeSettingsContract.CHANGE_SCAN_POLICY, interval(null, 172_800_000));
    vertx.undeploy(id).await();
    deploy();
    var policies = currentPolicies();
    assertThat(policies.packTaskLimit(12)).isEqualTo(scanners);
    assertThat(policies.scan().schedule()).isEqualTo(ScanSchedule.AUTO);
    assertThat(policies.heal().throttleMbps()).isEqualTo(throttleMbps);
    assertThat(policies.heal().favorRepairs()).isFalse();

    var automatic = setLimits(RuntimeSettingsContract.AUTO, RuntimeSettingsContract.AUTO);
    assertThat(automatic.packTaskLimit(12)).isEqualTo(12);
    assertThat(automatic.scanTaskLimit()).isEqualTo(4);
    assertThat(automatic.heal().throttleMbps()).isNull();
  }

  @Test
  void rejectsStaleVersion() {
    deploy();
    long version = currentPolicies().scan().version();
    request(RuntimeSettingsContract.CHANGE_SCAN_POLICY, interval(version, 43_200_000));
    var failure =
        expectFailure(RuntimeSettingsContract.CHANGE_SCAN_POLICY, interval(version, 60_000));
    assertThat(failure.code()).isEqualTo(FailureCode.PRECONDITION_FAILED);
    assertThat(currentPolicies().scan().defaultScanIntervalMillis()).isEqualTo(43_200_000);
  }

  @Test
  void failureCodeDependsOnNumberOfInvalidFields() {
    deploy();
    var single = expectFailure(RuntimeSettingsContract.CHANGE_SCAN_POLICY, interval(null, 1));
    assertThat(single.code()).isEqualTo(FailureCode.INVALID_REQUEST);
    assertThat(single.details()).containsOnlyKeys("default_scan_interval");
    var several =
        expectFailure(
            RuntimeSettingsContract.CHANGE_SCAN_POLICY,
            new ChangeScanPolicy(
                null, null, null, 2.0, -1L, 0, null, List.of("NOT A BUCKET"), null, null, null));
    assertThat(several.code()).isEqualTo(FailureCode.VALIDATION_ERROR);
    assertThat(several.details())
        .containsOnlyKeys(
            "deep_scan_probability",
            "bandwidth_limit_mbps",
            "concurrent_scanners",
            "priority_buckets");
    assertThat(currentPolicies().scan().version()).isEqualTo(1);
  }

  @Test
  @DisplayName("A1: starting a running system applies the settings and keeps started_at")
  void startWhileRunningKeepsStartTime() {
    deploy();
    var before = currentPolicies();
    var after =
        request(
            RuntimeSettingsContract.START_SYSTEM,
            new StartSystem(7, null, ScanMode.DEEP, null, 4, null));
    assertThat(after.system().startedAt()).isEqualTo(before.system().startedAt());
    assertThat(after.system().eventBufferSize()).isEqualTo(7);
    assertThat(after.scan().defaultScanMode()).isEqualTo(ScanMode.DEEP);
    assertThat(after.heal().maxWorkers()).isEqualTo(4);
    assertThat(after.heal().queueCapacity()).isEqualTo(before.heal().queueCapacity());
  }

  @Test
  @DisplayName("A1: the system can be stopped and restarted")
  void stopsAndRestarts() {
    deploy();
    var first = currentPolicies().system();
    assertThat(request(RuntimeSettingsContract.STOP_SYSTEM, new StopSystem()).system().status())
        .isEqualTo(RunState.STOPPED);
    var restarted =
        request(
                RuntimeSettingsContract.START_SYSTEM,
                new StartSystem(null, null, null, null, null, null))
            .system();
    assertThat(restarted.status()).isEqualTo(RunState.RUNNING);
    assertThat(restarted.startedAt()).isAfterOrEqualTo(first.startedAt());
  }

  @Test
  void failedSaveIsNotApplied() {
    deploy();
    saveFailure = KintsugiException.of(FailureCode.UNAVAILABLE, "database unavailable");
    var failure =
        expectFailure(RuntimeSettingsContract.CHANGE_SCAN_POLICY, interval(null, 43_200_000));
    assertThat(failure.code()).isEqualTo(FailureCode.UNAVAILABLE);
    saveFailure = null;
    assertThat(currentPolicies().scan().defaultScanIntervalMillis()).isEqualTo(86_400_000);
  }

  @Test
  void appliesAllConcurrentChanges() {
    deploy();
    var changes =
        java.util.stream.IntStream.range(0, 20)
            .mapToObj(_ -> bus.request(RuntimeSettingsContract.CHANGE_SCAN_POLICY, EMPTY_CHANGE))
            .toList();
    Future.all(changes).await();
    assertThat(currentPolicies().scan().version()).isEqualTo(21);
  }

  @Test
  void changeThatWasSavedDespiteTimeoutReachesRunningWork() throws Exception {
    deploy();
    assertThat(published.poll(20, TimeUnit.SECONDS)).isNotNull();
    losesResponses = true;
    expectFailure(RuntimeSettingsContract.CHANGE_SCAN_POLICY, interval(null, 7_200_000));
    assertThat(currentPolicies().scan().defaultScanIntervalMillis()).isEqualTo(7_200_000);
    assertThat(published.poll(20, TimeUnit.SECONDS)).isEqualTo(currentPolicies());
  }
}
