package io.kintsugi.storage.origin.marker;

import static io.kintsugi.contract.catalog.CatalogOriginContract.GET_CLUSTER;
import static io.kintsugi.contract.catalog.CatalogOriginContract.LIST_ORIGIN_ROWS;
import static io.kintsugi.contract.catalog.CatalogOriginContract.SAVE_ORIGIN_ROW;

import io.kintsugi.contract.catalog.CatalogOriginContract.Cluster;
import io.kintsugi.contract.catalog.CatalogOriginContract.GetCluster;
import io.kintsugi.contract.catalog.CatalogOriginContract.ListOriginRows;
import io.kintsugi.contract.catalog.CatalogOriginContract.OriginRow;
import io.kintsugi.contract.catalog.CatalogOriginContract.SaveOriginRow;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginFinding;
import io.kintsugi.contract.origin.OriginLifecycle;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.OriginMarker;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.origin.config.OriginConfig;
import io.kintsugi.storage.origin.io.DriverErrorMapper;
import io.kintsugi.storage.origin.io.IoAction;
import io.kintsugi.storage.origin.io.OriginIoExecutor;
import io.kintsugi.storage.origin.marker.OriginMarkerPolicy.CatalogFacts;
import io.kintsugi.storage.origin.marker.OriginMarkerPolicy.Observation;
import io.kintsugi.storage.origin.marker.OriginMarkerPolicy.Step;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.Collections;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Establishes ownership of a shard origin. Repeatedly probes it and executes the next step chosen
/// by [OriginMarkerPolicy], writing the catalog row and the marker file.
public final class OriginInitializer {
  private static final Logger LOG = LoggerFactory.getLogger(OriginInitializer.class);

  /// Exceeds the longest valid sequence of steps.
  private static final int MAX_STEPS = 8;

  /// How long a recovery waits for an origin that does not answer, once per outage. It is below the
  /// timeout of a request to check the origin.
  private static final Duration RECOVERY_WAIT = Duration.ofSeconds(25);

  private static final Observation ONLY_DATA =
      new Observation.MarkerMissing(OriginMarkerPolicy.RootContent.DATA_DIRECTORIES_ONLY);

  /// The result of comparing an origin's marker with its catalog row.
  ///
  /// @param probe the last probe, or null before the first
  /// @param configRejected whether the backend rejects the configured settings or credentials
  public record Ownership(
      MarkerState markerState,
      @Nullable Cluster cluster,
      @Nullable OriginRow row,
      @Nullable String reason,
      @Nullable ShardOriginProbeResult probe,
      boolean configRejected) {
    public static final Ownership UNKNOWN =
        new Ownership(MarkerState.UNREADABLE, null, null, "not probed yet", null, false);

    public boolean isMisconfigured() {
      return configRejected
          || markerState == MarkerState.FOREIGN
          || markerState == MarkerState.KEY_MISMATCH
          || markerState == MarkerState.OTHER_FORMAT;
    }

    public boolean isOwned() {
      return markerState == MarkerState.OURS;
    }

    /// Returns whether initialization only waits for the catalog fence to be lifted.
    public boolean isWaitingForCatalog() {
      return markerState == MarkerState.NEW && cluster != null && cluster.fenceCode() != null;
    }

    /// Describes the problem, or returns null if there is none.
    public @Nullable String failureReason() {
      return isOwned() || reason != null ? reason : markerState.label();
    }

    /// Describes a marker that is missing or wrong. Returns null if the backend did not answer.
    public @Nullable String markerProblem() {
      boolean answered = probe != null && !(probe.observation() instanceof Observation.Failed);
      return answered && !isOwned() && !isWaitingForCatalog() ? failureReason() : null;
    }

    /// Keeps the previous ownership after a failed probe.
    public Ownership withFailure(String failure) {
      return new Ownership(markerState, cluster, row, failure, probe, false);
    }

    public Ownership withFailure(Observation.Failed failed) {
      return new Ownership(
          markerState, cluster, row, failed.reason(), probe, failed.misconfigured());
    }

    /// Returns the error if the probe ran out of file descriptors, and otherwise null.
    public @Nullable String inconclusiveReason() {
      return probe == null ? null : probe.inconclusiveReason();
    }

    /// Returns the identity of the root directory at the last probe.
    public StorageDriver.@Nullable Identity identity() {
      return probe == null ? null : probe.identity();
    }

    public @Nullable String incarnation() {
      return row == null ? null : row.incarnation();
    }

    /// Takes the reason from a newly loaded catalog row, so that safe mode applies from startup.
    /// Keeps the current reason if the row is unchanged.
    public @Nullable String safeModeReason(Ownership previous, @Nullable String currentReason) {
      return row == null || row.equals(previous.row) ? currentReason : row.safeModeReason();
    }
  }

  private final RuntimeEnvironment env;
  private final OriginConfig.LiveConfig liveConfig;
  private final KeyRing keys;
  private final OriginKeyState keyState;
  private final StorageDriver driver;
  private final OriginIoExecutor executor;
  private final Supplier<Duration> probeTimeout;
  private final boolean offline;
  private final AcceptedRisks acceptedAtStart;
  private final FirstUseCheck firstUseCheck;

  /// When the first of the current run of unanswered probes began, or null.
  private @Nullable Instant silentSince;

  public OriginInitializer(
      RuntimeEnvironment env,
      OriginConfig config,
      OriginConfig.LiveConfig liveConfig,
      KeyRing keys,
      OriginKeyState keyState,
      StorageDriver driver,
      OriginIoExecutor executor,
      FirstUseCheck firstUseCheck) {
    this.env = env;
    this.liveConfig = liveConfig;
    this.keys = keys;
    this.keyState = keyState;
    this.driver = driver;
    this.executor = executor;
    this.firstUseCheck = firstUseCheck;
    offline = config.offline();
    acceptedAtStart = config.acceptedRisks();
    probeTimeout = () -> liveConfig.probeTimeout(config.checkTimeout());
  }

  /// Determines ownership and completes any pending initialization. Driver errors are part of the
  /// result; catalog errors fail the future. A new origin stays uninitialized while it has a risk
  /// that is not accepted.
  public Future<Ownership> initialize() {
    return loadCatalogState()
        .compose(attempt -> advance(attempt, OriginMarkerPolicy::nextStep, MAX_STEPS));
  }

  /// Initializes a blank origin with a new incarnation. Refuses a new origin whose risks are not
  /// accepted.
  public Future<Ownership> replace(AcceptedRisks accepted) {
    return loadCatalogState()
        .map(loaded -> new Attempt(loaded.cluster(), loaded.row(), loaded.cached(), accepted))
        .compose(attempt ->
            findUnacceptedRisk(attempt)
                .compose(found ->
                    found.isPresent()
                        ? Future.failedFuture(refusal(found.get()))
                        : advance(attempt, OriginMarkerPolicy::firstReplacementStep, MAX_STEPS)));
  }

  private KintsugiException refusal(OriginFinding finding) {
    return riskOf(finding)
        .refusal("Cannot use origin %s. %s".formatted(liveConfig.id(), finding.text()));
  }

  private static Risk riskOf(OriginFinding finding) {
    return Objects.requireNonNull(finding.risk());
  }

  /// The catalog row records the acceptance, so an origin that has one is not checked again.
  private Future<Optional<OriginFinding>> findUnacceptedRisk(Attempt attempt) {
    return attempt.row() != null
        ? Future.succeededFuture(Optional.empty())
        : firstUseCheck
            .run()
            .map(findings ->
                findings.stream()
                    .filter(finding -> finding.risk() != null)
                    .filter(finding -> !attempt.accepted().contains(riskOf(finding)))
                    .filter(finding -> !acceptedAtStart.contains(riskOf(finding)))
                    .findFirst())
            .recover(
                cause -> Future.failedFuture(DriverErrorMapper.toFailure(liveConfig.id(), cause)));
  }

  /// Completes with the reason why the step must wait, if it would take a new origin into use.
  private Future<Optional<String>> findObstacle(Attempt attempt, Step step) {
    if (!(step instanceof Step.SaveNew)) {
      return Future.succeededFuture(Optional.empty());
    }
    return findUnacceptedRisk(attempt)
        .map(found ->
            found.map(finding ->
                "%s To use it as it is, accept the risk ('--accept-risk %s') at the start or when you replace the origin ('kintsugi origins replace %s')"
                    .formatted(finding.text(), riskOf(finding).label(), liveConfig.id())))
        .otherwise(cause ->
            Optional.of("its risks cannot be checked: " + KintsugiException.from(cause).text()));
  }

  /// Probes the marker against the cached catalog row without changing anything.
  public Future<Ownership> recheck(Ownership previous) {
    var cluster = previous.cluster();
    var row = previous.row();
    if (cluster == null || row == null) {
      return Future.succeededFuture(previous);
    }
    var attempt = new Attempt(cluster, row, /* cached= */ true);
    return probe(attempt)
        .map(probe ->
            OriginMarkerPolicy.nextStep(attempt.catalogFacts(liveConfig.id()), probe.observation())
                    instanceof Step.Finish(var markerState, var reason)
                ? attempt.toOwnership(markerState, reason, probe)
                : attempt.toOwnership(MarkerState.NEW, "initialization is incomplete", probe));
  }

  /// Gives an owned origin the current key ring and store format, unless the catalog is fenced.
  /// Never fails; the next probe tries again.
  public Future<Ownership> updateMarker(Ownership ownership) {
    var row = ownership.row();
    if (row == null || ownership.failureReason() != null || !keyState.needsNewMarker()) {
      return Future.succeededFuture(ownership);
    }
    return env.bus()
        .request(GET_CLUSTER, new GetCluster())
        .compose(cluster ->
            cluster.fenceCode() != null
                ? Future.succeededFuture(ownership)
                : runIo(
                        new Attempt(cluster, row, true),
                        () -> keyState.update(cluster.clusterId(), row))
                    .compose(_ -> recheck(ownership)))
        .otherwise(cause -> {
          LOG.debug("Failed to update the marker origin={}", liveConfig.id(), cause);
          return ownership;
        })
        .map(result -> result.isOwned() ? result : ownership);
  }

  /// @param cached whether `cluster` may be long outdated
  /// @param accepted the risks of a replacement that the operator has accepted
  private record Attempt(
      Cluster cluster, @Nullable OriginRow row, boolean cached, AcceptedRisks accepted) {
    Attempt(Cluster cluster, @Nullable OriginRow row, boolean cached) {
      this(cluster, row, cached, AcceptedRisks.NONE);
    }

    /// An empty catalog is about to be rebuilt from whatever store its origins hold.
    boolean belongsToStore(OriginMarker marker) {
      return cluster.clusterId().equals(marker.clusterId())
          || (!cached && cluster.fenceCode() != null && cluster.empty());
    }

    CatalogFacts catalogFacts(String originId) {
      return new CatalogFacts(originId, row, cluster.empty(), cluster.fenceCode() != null);
    }

    Ownership toOwnership(
        MarkerState markerState, @Nullable String reason, ShardOriginProbeResult probe) {
      boolean configRejected =
          probe.observation() instanceof Observation.Failed failed && failed.misconfigured();
      return new Ownership(markerState, cluster, row, reason, probe, configRejected);
    }
  }

  private interface StepPolicy {
    Step nextStep(CatalogFacts facts, Observation observation);
  }

  private Future<Attempt> loadCatalogState() {
    return env.bus()
        .request(GET_CLUSTER, new GetCluster())
        .compose(cluster ->
            env.bus()
                .request(LIST_ORIGIN_ROWS, new ListOriginRows())
                .map(rows ->
                    new Attempt(
                        cluster,
                        rows.rows().stream()
                            .filter(row -> row.originId().equals(liveConfig.id()))
                            .findFirst()
                            .orElse(null),
                        /* cached= */ false)));
  }

  /// A recovery would take an origin without an answer for absent, so it waits longer for one on
  /// the network, and also for a probe that has timed out but still occupies the thread. An error
  /// from the server is an answer and is not retried.
  private Future<ShardOriginProbeResult> probe(Attempt attempt) {
    var now = env.monotonicNow();
    if (silentSince == null) {
      silentSince = now;
    }
    var deadline = isAwaitedByRecovery(attempt) ? silentSince.plus(RECOVERY_WAIT) : now;
    return RetryPolicy.runWithDeadline(
            env,
            Duration.between(now, deadline).toMillis(),
            () -> true,
            () -> probeOnce(attempt, Duration.between(env.monotonicNow(), deadline)))
        .otherwise(cause -> ShardOriginProbeResult.failed(KintsugiException.from(cause).text()))
        .onSuccess(result -> silentSince = result.isAnswered() ? null : silentSince);
  }

  /// An ordinary start does not wait, because it compares late origins when they appear.
  private boolean isAwaitedByRecovery(Attempt attempt) {
    var fence = attempt.cluster().fenceCode();
    return (liveConfig.kind().isShared() || liveConfig.remote())
        && !attempt.cached()
        && fence != null
        && (offline || attempt.cluster().empty() || !fence.equals(FenceCode.CHECKING.label()));
  }

  private Future<ShardOriginProbeResult> probeOnce(Attempt attempt, Duration minTimeout) {
    var markerDecoder = markerDecoder(attempt);
    return executor.run(
        Collections.max(List.of(minTimeout, probeTimeout.get())),
        () -> {
          long startNanos = env.nanos();
          var result =
              ShardOriginProbeResult.probe(
                  driver, env.node(), attempt.cluster().clusterId(), markerDecoder);
          if (result.isAnswered()) {
            liveConfig.recordProbeDuration(env.nanos() - startNanos);
          }
          if (result.observation()
                  instanceof Observation.MarkerFound(OriginMarker.Decoded.Unreadable _)
              && keyState.restoreTornMarker()) {
            return ShardOriginProbeResult.probe(
                driver, env.node(), attempt.cluster().clusterId(), markerDecoder);
          }
          // The files of an encrypted origin do not show which store they belong to.
          return result.observation().equals(ONLY_DATA) && keyState.hasForeignSpare()
              ? result.withObservation(new Observation.OtherStore())
              : result;
        },
        _ -> {});
  }

  private Future<Ownership> advance(Attempt attempt, StepPolicy policy, int stepsLeft) {
    if (stepsLeft == 0) {
      return Future.succeededFuture(
          attempt.toOwnership(
              MarkerState.NEW,
              "initialization did not finish within " + MAX_STEPS + " steps",
              ShardOriginProbeResult.failed("")));
    }
    return probe(attempt)
        .compose(probe -> {
          var step =
              rejectUnwritableReplacement(
                  policy.nextStep(attempt.catalogFacts(liveConfig.id()), probe.observation()),
                  probe);
          if (step instanceof Step.Finish(var markerState, var reason)) {
            return Future.succeededFuture(attempt.toOwnership(markerState, reason, probe));
          }
          return findObstacle(attempt, step)
              .compose(obstacle ->
                  obstacle.isPresent()
                      ? Future.succeededFuture(
                          attempt.toOwnership(MarkerState.NEW, obstacle.get(), probe))
                      : execute(attempt, step, policy)
                          .compose(
                              next -> advance(next, OriginMarkerPolicy::nextStep, stepsLeft - 1))
                          .recover(cause -> onStepFailed(attempt, probe, cause)));
        });
  }

  /// A new incarnation invalidates all shards, so it is rejected for an unwritable root, which may
  /// be an empty mount point.
  private static Step rejectUnwritableReplacement(Step step, ShardOriginProbeResult probe) {
    return step instanceof Step.SaveNew(var previousIncarnation)
            && previousIncarnation != null
            && !probe.writable()
        ? new Step.Reject(
            "the root directory is not writable",
            "Mount the correct disk, or grant this node write access.")
        : step;
  }

  /// A driver error leaves the origin uninitialized. Other failures are passed to the caller.
  private static Future<Ownership> onStepFailed(
      Attempt attempt, ShardOriginProbeResult probe, Throwable cause) {
    var error = DriverErrorMapper.driverError(cause);
    return error == null
        ? Future.failedFuture(cause)
        : Future.succeededFuture(attempt.toOwnership(MarkerState.NEW, error.explain(), probe));
  }

  private Future<Attempt> execute(Attempt attempt, Step step, StepPolicy policy) {
    return switch (step) {
      case Step.CreateRoot() -> runIo(attempt, driver::createRoot);
      case Step.SaveNew(var previousIncarnation) ->
          saveNewIncarnation(attempt, previousIncarnation, policy);
      case Step.WriteMarker() ->
          runIo(attempt, () -> driver.createSmall(OriginMarker.FILE_NAME, markerBytes(attempt)));
      case Step.RewriteMarker() ->
          runIo(attempt, () -> driver.rewriteSmall(OriginMarker.FILE_NAME, markerBytes(attempt)));
      case Step.SaveReady() ->
          runIo(attempt, this::syncRoot)
              .compose(
                  _ -> saveRow(attempt, OriginLifecycle.READY, requireRow(attempt).incarnation()));
      case Step.Reject(var reason, var hint) ->
          Future.failedFuture(
              new KintsugiException(
                  FailureCode.CONFLICT,
                  "Origin " + liveConfig.id() + " cannot be replaced: " + reason,
                  Map.of(
                      "hint",
                      attempt.cluster().fenceCode() == null ? withAlternatives(hint) : hint)));
      case Step.Finish _ -> Future.succeededFuture(attempt);
    };
  }

  private String withAlternatives(String hint) {
    return ("%1$s For a new disk elsewhere, change the path first ('kintsugi origins set %2$s path=PATH'). If its"
            + " data is lost, you can also remove the origin ('kintsugi origins remove %2$s').")
        .formatted(hint, liveConfig.id());
  }

  private Future<Attempt> saveNewIncarnation(
      Attempt attempt, @Nullable String previousIncarnation, StepPolicy policy) {
    var incarnation = HexFormat.of().toHexDigits(env.random().nextLong());
    var saved = saveRow(attempt, OriginLifecycle.NEW, incarnation);
    // A replaced origin may still contain data directories, which normal initialization would
    // reject.
    return previousIncarnation == null
        ? saved
        : saved.compose(next -> execute(next, new Step.WriteMarker(), policy));
  }

  private Future<Attempt> saveRow(Attempt attempt, OriginLifecycle state, String incarnation) {
    var row = attempt.row();
    return env.bus()
        .request(
            SAVE_ORIGIN_ROW,
            new SaveOriginRow(
                liveConfig.id(),
                liveConfig.kind(),
                liveConfig.path(),
                state,
                incarnation,
                row == null ? null : row.incarnation(),
                keyState.mustEncrypt(),
                attempt.accepted()))
        .map(saved -> new Attempt(attempt.cluster(), saved, attempt.cached()));
  }

  private Future<Attempt> runIo(Attempt attempt, IoAction action) {
    return executor.run(() -> {
      action.call();
      return attempt;
    });
  }

  /// Flushes the marker, which a crashed process may have written, and creates the `objects`
  /// directory.
  private void syncRoot() throws DriverException {
    driver.flushFile(OriginMarker.FILE_NAME);
    driver.createDirectory(StoragePaths.OBJECTS);
    keyState.writeSpare();
    driver.flushDirectory("");
  }

  private Function<byte[], Observation> markerDecoder(Attempt attempt) {
    var row = attempt.row();
    byte[] expected =
        row != null && row.state() == OriginLifecycle.NEW ? markerBytes(attempt) : new byte[0];
    return bytes ->
        isTorn(bytes, expected) ? new Observation.MarkerTorn() : observe(bytes, attempt);
  }

  private Observation observe(byte[] bytes, Attempt attempt) {
    if (OriginMarker.decodeAnyCluster(bytes, keys)
        instanceof OriginMarker.Decoded.Authentic(var marker)) {
      keyState.record(marker, attempt.belongsToStore(marker));
      var problem = marker.originId().equals(liveConfig.id()) ? keyState.findProblem(marker) : null;
      if (problem != null) {
        return new Observation.Failed(problem, /* misconfigured= */ true);
      }
    }
    return new Observation.MarkerFound(
        OriginMarker.decode(bytes, attempt.cluster().clusterId(), keys));
  }

  /// Returns whether `bytes` is a partial write of `expected`: every byte is either correct or
  /// zero.
  static boolean isTorn(byte[] bytes, byte[] expected) {
    if (bytes.length > expected.length || Arrays.equals(bytes, expected) || expected.length == 0) {
      return false;
    }
    for (int i = 0; i < bytes.length; i++) {
      if (bytes[i] != 0 && bytes[i] != expected[i]) {
        return false;
      }
    }
    return true;
  }

  /// Encodes the marker deterministically from the catalog row.
  private byte[] markerBytes(Attempt attempt) {
    var row = requireRow(attempt);
    return keyState.encode(
        attempt.cluster().clusterId(), row, row.encrypted() || keyState.mustEncrypt());
  }

  private static OriginRow requireRow(Attempt attempt) {
    var row = attempt.row();
    if (row == null) {
      throw new IllegalStateException("The catalog row must exist before the marker is written");
    }
    return row;
  }
}
