package io.kintsugi.maintenance.scan;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogScanContract.ScanRow;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.GetUnitHistory;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.UnitHistories;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.UnitHistory;
import io.kintsugi.contract.maintenance.ScanContract;
import io.kintsugi.contract.maintenance.ScanContract.ScanId;
import io.kintsugi.contract.maintenance.ScanContract.ScanStatus;
import io.kintsugi.contract.maintenance.ScanContract.StartScan;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.ScanPolicy;
import io.kintsugi.contract.model.heal.Priority;
import io.kintsugi.contract.model.scan.ScanMode;
import io.kintsugi.contract.model.scan.ScanSchedule;
import io.kintsugi.contract.model.scan.ScanState;
import io.kintsugi.contract.model.scan.ScanStrategy;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.origin.DeviceCheck;
import io.kintsugi.contract.origin.DeviceHealth;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.VerifyDepth;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.format.PackName;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.maintenance.scan.task.ScanSpec;
import io.kintsugi.maintenance.scan.task.ScanStateMachine;
import io.kintsugi.maintenance.scan.task.ScanUnit;
import io.kintsugi.storage.origin.config.OriginConfig;
import io.kintsugi.storage.origin.runtime.BackgroundThrottle;
import io.kintsugi.storage.origin.runtime.TrafficMeter;
import io.kintsugi.testing.FakeServicesVerticle;
import io.kintsugi.testing.SimulationVerticle;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongFunction;
import java.util.function.ToIntFunction;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests in simulated time that running scans reach their limits and follow policy changes (A8,
/// A9).
class ScanSimulationTest {
  private static final int MIB = 1 << 20;

  private final Vertx vertx = SimulationVerticle.newVertx();
  private final FakeServicesVerticle services = new FakeServicesVerticle(6);
  private final SimulationVerticle simulation = new SimulationVerticle();
  private final Map<String, BackgroundThrottle> throttles = new HashMap<>();
  private volatile ToIntFunction<String> readsPerUnit = _ -> 1_000;
  private volatile int bytesPerRead = MIB;
  private final AtomicLong readBytes = new AtomicLong();
  private volatile @Nullable ScanCoordinator coordinator;

  @BeforeEach
  void deploy() throws Exception {
    vertx.deployVerticle(services).await();
    vertx.deployVerticle(simulation).await();
    services.origins.readDelay =
        (originId, taskId, throttled, _) -> read(originId, taskId, throttled);
    simulation.run(env ->
        services
            .origins
            .ids()
            .forEach(id ->
                throttles.put(
                    id,
                    new BackgroundThrottle(
                        env,
                        new TrafficMeter(
                            env,
                            new OriginConfig.LiveConfig(
                                OriginDefinition.of(id, OriginKind.LOCAL, Map.of())),
                            () -> {})))));
  }

  @AfterEach
  void close() {
    vertx.close().await();
  }

  /// Each read takes 5 ms, which is 200 MB/s for large ones.
  private Future<Void> read(String originId, @Nullable Long taskId, boolean throttled) {
    LongFunction<Future<Void>> permits =
        Objects.requireNonNull(throttles.get(originId)).readPermits(taskId, throttled);
    return SequentialFutures.forEach(
        Collections.nCopies(readsPerUnit.applyAsInt(originId), bytesPerRead),
        bytes ->
            permits
                .apply(bytes)
                .compose(_ -> {
                  readBytes.addAndGet(bytes);
                  var done = Promise.<Void>promise();
                  simulation.env().after(Duration.ofMillis(5), done::complete);
                  return done.future();
                }));
  }

  private String storePartition(String bucket, int number) {
    return services
        .store(ScanFixture.segment(bucket, new ErasureLayout(4, 2), 1_000, 256L * number))
        .partition();
  }

  private void storePartitions(int count) {
    for (int i = 0; i < count; i++) {
      storePartition("photos", i);
    }
  }

  private void setPolicy(long limitMbps, int scanners) throws Exception {
    setPolicy(limitMbps, scanners, List.of(), List.of());
  }

  private void setPolicy(
      long limitMbps, int scanners, List<String> priorityBuckets, List<String> windows)
      throws Exception {
    services.policy.scan =
        new ScanPolicy(
            1,
            ScanMode.DEEP,
            Duration.ofDays(100_000).toMillis(),
            0,
            limitMbps,
            scanners,
            true,
            priorityBuckets,
            windows,
            Map.of(),
            ScanSchedule.AUTO);
    simulation.run(services.policy::publish);
  }

  private void startService() throws Exception {
    simulation.run(env -> {
      var started = new ScanCoordinator(env);
      new ScanRequestHandler(env, started).register();
      started.start();
      coordinator = started;
    });
  }

  private <Q extends Record, A extends Record> A call(RpcMethod<Q, A> method, Q request)
      throws Exception {
    var response = services.env().bus().request(method, request).await();
    simulation.advance(Duration.ZERO);
    return response;
  }

  private ScanId startScan() throws Exception {
    if (coordinator == null) {
      startService();
    }
    var request =
        new StartScan(ScanStrategy.FULL, ScanMode.DEEP, List.of(), false, null, Priority.NORMAL);
    return new ScanId(call(ScanContract.START_SCAN, request).scanId());
  }

  private ScanStatus status(ScanId id) throws Exception {
    return call(ScanContract.GET_SCAN, id);
  }

  private double measureMbps(int seconds) throws Exception {
    long before = readBytes.get();
    simulation.advance(Duration.ofSeconds(seconds));
    return (readBytes.get() - before) / 1e6 / seconds;
  }

  private List<String> startedPartitions() {
    return services.origins.partitionChecks.stream()
        .filter(check -> check.originId().equals("disk-a"))
        .map(check -> check.request().partition())
        .toList();
  }

  @ParameterizedTest(name = "{0}")
  @CsvSource({
    "one large unit, 1, 4, 1, 1048576, 1000, 1000",
    "data on one origin, 8, 4, 1, 1048576, 100, 0",
    "unequal origins, 8, 4, 1, 1048576, 40, 2",
    "several scans, 8, 8, 3, 1048576, 10, 10",
    "short units one at a time, 150, 1, 1, 170000, 1, 1",
    "small reads, 16, 16, 1, 8192, 2000, 2000"
  })
  void reachesBandwidthLimitWithoutExceedingIt(
      String name,
      int units,
      int scanners,
      int scans,
      int readSize,
      int readsOnFirstOrigin,
      int readsOnOthers)
      throws Exception {
    storePartitions(units);
    bytesPerRead = readSize;
    readsPerUnit = originId -> originId.equals("disk-a") ? readsOnFirstOrigin : readsOnOthers;
    setPolicy(30, scanners);
    for (int i = 0; i < scans; i++) {
      startScan();
    }
    // Each origin may be 64 KiB ahead.
    assertThat(measureMbps(4)).isBetween(29.0, 30.1);
  }

  @Test
  void runningTasksFollowRaisedLoweredAndLiftedLimit() throws Exception {
    storePartitions(4);
    setPolicy(1, 4);
    var id = startScan();
    assertThat(measureMbps(3)).isLessThanOrEqualTo(1);
    setPolicy(100, 4);
    assertThat(measureMbps(3)).isBetween(97.0, 100.5);
    setPolicy(10, 4);
    assertThat(measureMbps(4)).isBetween(9.5, 10.3);
    setPolicy(0, 4);
    simulation.advance(Duration.ofSeconds(6));
    assertThat(status(id).complete()).isTrue();
    assertThat(startedPartitions()).doesNotHaveDuplicates();
  }

  /// Stores 48 partitions, each of which takes 5 ms, and scans them daily.
  private void startPeriodicScans(long extraObjects, ScanSchedule schedule) throws Exception {
    storePartitions(48);
    readsPerUnit = _ -> 1;
    services.catalog.extraObjects = extraObjects;
    services.catalog.scanClock = simulation.env().clock();
    services.policy.scan =
        new ScanPolicy(
            5,
            ScanMode.NORMAL,
            86_400_000,
            0,
            0,
            null,
            false,
            List.of(),
            List.of(),
            Map.of(),
            schedule);
    simulation.run(env ->
        env.bus()
            .handle(
                CatalogScanSelectionContract.GET_UNIT_HISTORY,
                request -> Future.succeededFuture(history(request))));
    startService();
  }

  /// All partitions were read in full two days before the simulation.
  private UnitHistories history(GetUnitHistory request) {
    var times = new HashMap<String, Instant>();
    for (int number = 0; number < 48; number++) {
      times.put(StoragePaths.partition(number), Instant.parse("2025-12-30T00:00:00Z"));
    }
    for (var row : services.catalog.coverage) {
      if (row.depth().equals("deep") || request.depth().equals("quick")) {
        times.put(row.partition(), row.at());
      }
    }
    return new UnitHistories(
        times.entrySet().stream()
            .map(time -> new UnitHistory(time.getKey(), time.getValue(), null, 0))
            .toList());
  }

  private List<String> checkedAt(VerifyDepth depth) {
    return services.origins.partitionChecks.stream()
        .filter(check -> check.originId().equals("disk-a") && check.request().depth() == depth)
        .map(check -> check.request().partition())
        .toList();
  }

  private void skip(Duration time) throws Exception {
    simulation.run(_ -> simulation.env().advance(time));
    simulation.advance(Duration.ofSeconds(4));
  }

  private List<ScanStatus> scans() throws Exception {
    return call(ScanContract.LIST_SCANS, new ScanContract.ListScans(null, null, 100)).scans();
  }

  @Test
  void largeStoreGetsQuickCheckAndPartOfDeepPassDaily() throws Exception {
    startPeriodicScans(2_000_000, ScanSchedule.AUTO);
    skip(Duration.ZERO);
    assertThat(checkedAt(VerifyDepth.QUICK)).hasSize(46);
    assertThat(checkedAt(VerifyDepth.DEEP)).containsExactly("000", "001");
    skip(Duration.ofHours(23));
    assertThat(startedPartitions()).hasSize(48);
    skip(Duration.ofHours(1));
    assertThat(startedPartitions()).hasSize(96);
    assertThat(checkedAt(VerifyDepth.DEEP)).containsExactly("000", "001", "002", "003");
    assertThat(scans()).hasSize(4).noneMatch(ScanStatus::wholeStore);
  }

  @Test
  void restartAfterQuickCheckContinuesWithDeepScan() throws Exception {
    services.catalog.scans.put(
        "scan-1",
        new ScanRow(
            "scan-1",
            JsonCodec.encodeToString(ScanSpec.rollingScan(ScanMode.QUICK)),
            Priority.LOW,
            ScanState.COMPLETED,
            null,
            simulation.env().clock().instant(),
            simulation.env().clock().instant(),
            1));
    startPeriodicScans(2_000_000, ScanSchedule.AUTO);
    skip(Duration.ZERO);
    assertThat(checkedAt(VerifyDepth.QUICK)).isEmpty();
    assertThat(checkedAt(VerifyDepth.DEEP)).containsExactly("000", "001");
  }

  @ParameterizedTest
  @CsvSource({"FAILED, 2", "COMPLETED, 1"})
  void unfinishedScanOfReplacedDiskIsRepeatedAfterRestart(ScanState state, int expectedScans)
      throws Exception {
    var spec = AutoScanPolicy.afterOriginReplaced().spec();
    var ended = simulation.env().clock().instant().minus(Duration.ofDays(2));
    services.catalog.scans.put(
        "scan-1",
        new ScanRow(
            "scan-1", JsonCodec.encodeToString(spec), Priority.HIGH, state, null, ended, ended, 1));
    startPeriodicScans(2_000_000, ScanSchedule.AUTO);
    skip(Duration.ZERO);
    assertThat(scans()).filteredOn(ScanStatus::wholeStore).hasSize(expectedScans);
  }

  @Test
  void rollingScanStopsWhenItsTimeIsUpAndContinuesNextDay() throws Exception {
    startPeriodicScans(2_000_000, ScanSchedule.AUTO);
    var gate = Promise.<Void>promise();
    services.origins.readDelay = (_, _, _, _) -> gate.future();
    skip(Duration.ZERO);
    skip(Duration.ofMinutes(31));
    simulation.run(_ -> gate.complete());
    skip(Duration.ZERO);
    assertThat(checkedAt(VerifyDepth.QUICK)).containsExactly("002", "003", "004", "005");
    assertThat(scans().getLast().reason()).endsWith("left for the next day: 42");
    skip(Duration.ofDays(1));
    assertThat(checkedAt(VerifyDepth.QUICK).get(4)).isEqualTo("006");
  }

  @ParameterizedTest
  @CsvSource({"0, AUTO", "2000000, FULL"})
  void smallStoreOrFullScheduleKeepsFullScans(long extraObjects, ScanSchedule schedule)
      throws Exception {
    startPeriodicScans(extraObjects, schedule);
    simulation.advance(Duration.ofMillis(1_500));
    assertThat(scans()).hasSize(1).allMatch(ScanStatus::wholeStore);
    assertThat(checkedAt(VerifyDepth.QUICK)).isEmpty();
  }

  @Test
  void packsOfAllOriginsAreScannedSideBySideUnlessLimited() throws Exception {
    var packs =
        List.of(
            new ScanUnit.Pack("disk-a", new PackName(1, 9).path()),
            new ScanUnit.Pack("disk-b", new PackName(2, 9).path()),
            new ScanUnit.Pack("disk-a", new PackName(1, 10).path()));
    assertThat(packs.stream().map(ScanUnit.Pack::interleavedId).sorted().map(ScanUnit::parse))
        .containsExactlyElementsOf(packs);
    assertThat(services.policy.policies().packTaskLimit(12)).isEqualTo(12);
    setPolicy(0, 4);
    assertThat(services.policy.policies().packTaskLimit(12)).isEqualTo(4);
  }

  @Test
  void originsStopReadingForPausedScan() throws Exception {
    storePartitions(4);
    setPolicy(30, 4);
    var id = startScan();
    simulation.advance(Duration.ofSeconds(1));
    call(ScanContract.PAUSE_SCAN, id);
    assertThat(measureMbps(1)).isZero();
  }

  @Test
  void runningScanFollowsLoweredAndRaisedConcurrency() throws Exception {
    storePartitions(4);
    setPolicy(0, 4);
    var id = startScan();
    double fourTasks = measureMbps(1);
    setPolicy(0, 1);
    assertThat(measureMbps(1)).isBetween(fourTasks * 0.24, fourTasks * 0.26);
    setPolicy(0, 2);
    assertThat(measureMbps(1)).isBetween(fourTasks * 0.49, fourTasks * 0.51);
    readsPerUnit = _ -> 1;
    simulation.advance(Duration.ofSeconds(5));
    assertThat(status(id).complete()).isTrue();
    assertThat(status(id).progress().objectsScanned()).isEqualTo(4);
  }

  @Test
  void changedWindowsStopAndResumeRunningTasks() throws Exception {
    storePartitions(2);
    setPolicy(30, 4);
    var id = startScan();
    setPolicy(30, 4, List.of(), List.of("12:00-13:00"));
    assertThat(measureMbps(1)).isZero();
    assertThat(status(id).reason()).startsWith("Waiting for a scan window");
    setPolicy(30, 4, List.of(), List.of("00:00-13:00"));
    assertThat(measureMbps(2)).isGreaterThan(27);
  }

  @Test
  void newPriorityBucketIsScannedNextAndCheckpointKeepsTheOrder() throws Exception {
    var expected = new ArrayList<String>();
    for (int i = 0; i < 4; i++) {
      expected.add(storePartition("photos", i));
    }
    expected.add(2, storePartition("vip", 9));
    readsPerUnit = _ -> 200;
    setPolicy(0, 1);
    var id = startScan();
    simulation.advance(Duration.ofMillis(1_500));
    setPolicy(0, 1, List.of("vip"), List.of());
    simulation.advance(Duration.ofMillis(600));
    assertThat(startedPartitions()).isEqualTo(expected.subList(0, 3));

    call(ScanContract.PAUSE_SCAN, id);
    var checkpoint =
        ScanRun.decodeCheckpoint(Objects.requireNonNull(services.catalog.scans.get(id.scanId())));
    var resumed =
        ScanStateMachine.start(
            checkpoint, expected.stream().sorted().toList(), List.of(), Map.of());
    assertThat(resumed.unstartedUnits()).isEqualTo(expected.subList(2, 5));

    call(ScanContract.RESUME_SCAN, id);
    simulation.advance(Duration.ofSeconds(4));
    assertThat(status(id).status()).isEqualTo(ScanState.COMPLETED);
    assertThat(status(id).progress().objectsScanned()).isEqualTo(5);
  }

  /// Only the first origin responds. The second hangs, and the others have no handler.
  private void serveDeviceChecks() throws Exception {
    simulation.run(env -> {
      env.bus()
          .handle(
              OriginContract.CHECK_DEVICE.at("disk-a"),
              _ ->
                  Future.succeededFuture(
                      new DeviceCheck(
                          "disk-a",
                          HealthStatus.HEALTHY,
                          null,
                          env.clock().instant(),
                          MarkerState.OURS,
                          true,
                          1L,
                          1L,
                          1.0,
                          null,
                          DeviceHealth.UNKNOWN)));
      env.bus()
          .handle(
              OriginContract.CHECK_DEVICE.at("disk-b"),
              _ -> Promise.<DeviceCheck>promise().future());
    });
  }

  @Test
  @DisplayName("A15: a hung device is reported as unknown and does not hold up the scan's tasks")
  void reportsHungDeviceAsUnknown() throws Exception {
    storePartitions(2);
    readsPerUnit = _ -> 1;
    serveDeviceChecks();
    var id = startScan();
    simulation.advance(Duration.ofMillis(100));
    assertThat(status(id).progress().objectsScanned()).isEqualTo(2);
    simulation.advance(Duration.ofSeconds(10));
    assertThat(status(id).status()).isEqualTo(ScanState.COMPLETED);
    assertThat(status(id).devices())
        .hasSize(6)
        .filteredOn(check -> check.status() != HealthStatus.UNKNOWN)
        .map(DeviceCheck::originId)
        .containsExactly("disk-a");
  }

  @Test
  void deviceReportNamesDisabledOriginAndNoBusAddress() throws Exception {
    storePartitions(1);
    readsPerUnit = _ -> 1;
    services.origins.disk("disk-c").disabled = true;
    var id = startScan();
    simulation.advance(Duration.ofSeconds(11));
    assertThat(status(id).devices())
        .map(check -> check.originId() + ": " + check.reason())
        .contains("disk-c: the origin is disabled")
        .noneMatch(line -> line.contains(".call."));
  }

  @Test
  void longScanChecksDevicesAgainBeforeItEnds() throws Exception {
    storePartitions(1);
    readsPerUnit = _ -> 12;
    setPolicy(1, 1);
    serveDeviceChecks();
    var id = startScan();
    simulation.advance(Duration.ofSeconds(11));
    var first = Objects.requireNonNull(status(id).devices()).getFirst();
    simulation.advance(Duration.ofSeconds(76));
    assertThat(status(id).status()).isEqualTo(ScanState.COMPLETED);
    assertThat(Objects.requireNonNull(status(id).devices()).getFirst().checkedAt())
        .isAfter(first.checkedAt().plusSeconds(70));
  }
}
