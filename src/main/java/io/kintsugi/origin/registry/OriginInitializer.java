package io.kintsugi.origin.registry;

import static io.kintsugi.contract.catalog.CatalogOriginContract.GET_CLUSTER;
import static io.kintsugi.contract.catalog.CatalogOriginContract.LIST_ORIGIN_ROWS;
import static io.kintsugi.contract.catalog.CatalogOriginContract.SAVE_ORIGIN_ROW;

import io.kintsugi.contract.catalog.CatalogOriginContract.Cluster;
import io.kintsugi.contract.catalog.CatalogOriginContract.GetCluster;
import io.kintsugi.contract.catalog.CatalogOriginContract.ListOriginRows;
import io.kintsugi.contract.catalog.CatalogOriginContract.OriginRow;
import io.kintsugi.contract.catalog.CatalogOriginContract.SaveOriginRow;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.format.KeyRing;
import io.kintsugi.format.OriginMarker;
import io.kintsugi.format.StoragePaths;
import io.kintsugi.origin.config.OriginConfig;
import io.kintsugi.origin.health.ShardOriginProbeResult;
import io.kintsugi.origin.registry.OriginMarkerPolicy.Known;
import io.kintsugi.origin.registry.OriginMarkerPolicy.Mark;
import io.kintsugi.origin.registry.OriginMarkerPolicy.Seen;
import io.kintsugi.origin.registry.OriginMarkerPolicy.Step;
import io.kintsugi.origin.runtime.DriverErrorMapper;
import io.kintsugi.origin.runtime.OriginIoExecutor;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Establishes ownership of a shard origin. Repeatedly probes it and executes the next step chosen
/// by [OriginMarkerPolicy], writing the catalog row and the marker file.
public final class OriginInitializer {
  /// Exceeds the longest valid sequence of steps.
  private static final int MAX_STEPS = 8;

  /// The result of comparing an origin's marker with its catalog row.
  ///
  /// @param probe the last probe, or null before the first
  /// @param configRejected whether the backend rejects the configured settings or credentials
  public record Standing(
      Mark mark,
      @Nullable Cluster cluster,
      @Nullable OriginRow row,
      @Nullable String reason,
      @Nullable ShardOriginProbeResult look,
      boolean refused) {
    public static final Standing UNKNOWN =
        new Standing(Mark.UNREADABLE, null, null, "not probed yet", null, false);

    public boolean isMisconfigured() {
      return refused || mark == Mark.FOREIGN || mark == Mark.KEY_MISMATCH;
    }

    public boolean isOurs() {
      return mark == Mark.OURS;
    }

    /// Returns whether initialization only waits for the catalog fence to be lifted.
    public boolean waits() {
      return mark == Mark.NEW && cluster != null && cluster.held() != null;
    }

    /// Describes the problem, or returns null if there is none.
    public @Nullable String fault() {
      return isOurs() || reason != null ? reason : mark.word();
    }

    /// Keeps the previous ownership after a failed probe.
    public Standing unseen(String why) {
      return new Standing(mark, cluster, row, why, look, false);
    }

    public Standing unseen(Seen.Failed failed) {
      return new Standing(mark, cluster, row, failed.reason(), look, failed.misconfigured());
    }

    /// Returns the error if the probe ran out of file descriptors, and otherwise null.
    public @Nullable String starved() {
      return look == null ? null : look.starved();
    }

    /// Returns the identity of the root directory at the last probe.
    public StorageDriver.@Nullable Identity identity() {
      return look == null ? null : look.identity();
    }

    public @Nullable String incarnation() {
      return row == null ? null : row.incarnation();
    }

    /// Takes the reason from a newly loaded catalog row, so that safe mode applies from startup.
    /// Keeps the current reason if the row is unchanged.
    public @Nullable String braked(Standing before, @Nullable String now) {
      return row == null || row.equals(before.row) ? now : row.braked();
    }
  }

  private final RuntimeEnvironment env;
  private final OriginConfig.Member member;
  private final KeyRing keys;
  private final StorageDriver driver;
  private final OriginIoExecutor threads;
  private final Duration lookTimeout;

  public OriginInitializer(
      RuntimeEnvironment env,
      OriginConfig config,
      OriginConfig.Member member,
      KeyRing keys,
      StorageDriver driver,
      OriginIoExecutor threads) {
    this.env = env;
    this.member = member;
    this.keys = keys;
    this.driver = driver;
    this.threads = threads;
    lookTimeout = config.checkTimeout();
  }

  /// Determines ownership and completes any pending initialization. Driver errors are part of the
  /// result; catalog errors fail the future.
  public Future<Standing> enrol() {
    return begin().compose(attempt -> advance(attempt, OriginMarkerPolicy::next, MAX_STEPS));
  }

  /// Initializes a blank origin with a new incarnation.
  public Future<Standing> replace() {
    return begin().compose(attempt -> advance(attempt, OriginMarkerPolicy::replace, MAX_STEPS));
  }

  /// Probes the marker against the cached catalog row without changing anything.
  public Future<Standing> confirm(Standing before) {
    var cluster = before.cluster();
    var row = before.row();
    if (cluster == null || row == null) {
      return Future.succeededFuture(before);
    }
    var attempt = new Attempt(cluster, row);
    return look(attempt)
        .map(look ->
            OriginMarkerPolicy.next(attempt.known(member.id()), look.seen())
                    instanceof Step.Stand(var mark, var reason)
                ? attempt.stand(mark, reason, look)
                : attempt.stand(Mark.NEW, "initialization is incomplete", look));
  }

  private record Attempt(Cluster cluster, @Nullable OriginRow row) {
    Known known(String originId) {
      return new Known(originId, row, cluster.empty(), cluster.held() != null);
    }

    Standing stand(Mark mark, @Nullable String reason, ShardOriginProbeResult look) {
      boolean refused = look.seen() instanceof Seen.Failed failed && failed.misconfigured();
      return new Standing(mark, cluster, row, reason, look, refused);
    }
  }

  private interface Decision {
    Step of(Known known, Seen seen);
  }

  private Future<Attempt> begin() {
    return env.bus()
        .request(GET_CLUSTER, new GetCluster())
        .compose(cluster ->
            env.bus()
                .request(LIST_ORIGIN_ROWS, new ListOriginRows())
                .map(rows ->
                    new Attempt(
                        cluster,
                        rows.rows().stream()
                            .filter(row -> row.originId().equals(member.id()))
                            .findFirst()
                            .orElse(null))));
  }

  private Future<ShardOriginProbeResult> look(Attempt attempt) {
    var judge = judge(attempt);
    return threads
        .run(lookTimeout, () -> ShardOriginProbeResult.take(driver, judge), _ -> {})
        .recover(cause ->
            Future.succeededFuture(
                ShardOriginProbeResult.failed(KintsugiException.from(cause).text())));
  }

  private Future<Standing> advance(Attempt attempt, Decision decision, int stepsLeft) {
    if (stepsLeft == 0) {
      return Future.succeededFuture(
          attempt.stand(
              Mark.NEW,
              "initialization did not finish within " + MAX_STEPS + " steps",
              ShardOriginProbeResult.failed("")));
    }
    return look(attempt)
        .compose(look -> {
          var step = possible(decision.of(attempt.known(member.id()), look.seen()), look);
          return step instanceof Step.Stand(var mark, var reason)
              ? Future.succeededFuture(attempt.stand(mark, reason, look))
              : act(attempt, step, decision)
                  .compose(next -> advance(next, OriginMarkerPolicy::next, stepsLeft - 1))
                  .recover(cause -> blocked(attempt, look, cause));
        });
  }

  /// A new incarnation invalidates all shards, so it is rejected for an unwritable root, which may
  /// be an empty mount point.
  private static Step possible(Step step, ShardOriginProbeResult look) {
    return step instanceof Step.SaveNew(var replaces) && replaces != null && !look.writable()
        ? new Step.Refuse(
            "the root directory is not writable", "Mount the correct disk, or grant this node write access.")
        : step;
  }

  /// A driver error leaves the origin uninitialized. Other failures are passed to the caller.
  private static Future<Standing> blocked(
      Attempt attempt, ShardOriginProbeResult look, Throwable cause) {
    var fault = DriverErrorMapper.fault(cause);
    return fault == null
        ? Future.failedFuture(cause)
        : Future.succeededFuture(attempt.stand(Mark.NEW, fault.text(), look));
  }

  private Future<Attempt> act(Attempt attempt, Step step, Decision decision) {
    return switch (step) {
      case Step.CreateRoot() -> deed(attempt, driver::createRoot);
      case Step.SaveNew(var replaces) -> saveNew(attempt, replaces, decision);
      case Step.WriteMarker() ->
          deed(attempt, () -> driver.createSmall(OriginMarker.FILE_NAME, markerBytes(attempt)));
      case Step.MendMarker() ->
          deed(attempt, () -> driver.rewriteSmall(OriginMarker.FILE_NAME, markerBytes(attempt)));
      case Step.SaveReady() ->
          deed(attempt, this::settleRoot)
              .compose(_ -> save(attempt, OriginMarkerPolicy.READY, row(attempt).incarnation()));
      case Step.Refuse(var reason, var hint) ->
          Future.failedFuture(
              new KintsugiException(
                  FailureCode.CONFLICT,
                  "Origin " + member.id() + " cannot be replaced: " + reason,
                  Map.of("hint", hint)));
      case Step.Stand _ -> Future.succeededFuture(attempt);
    };
  }

  private Future<Attempt> saveNew(Attempt attempt, @Nullable String replaces, Decision decision) {
    var incarnation = HexFormat.of().toHexDigits(env.random().nextLong());
    var saved = save(attempt, OriginMarkerPolicy.NEW, incarnation);
    // A replaced origin may still contain data directories, which normal initialization would
    // reject.
    return replaces == null
        ? saved
        : saved.compose(next -> act(next, new Step.WriteMarker(), decision));
  }

  private Future<Attempt> save(Attempt attempt, String state, String incarnation) {
    var row = attempt.row();
    return env.bus()
        .request(
            SAVE_ORIGIN_ROW,
            new SaveOriginRow(
                member.id(),
                member.kind(),
                member.path(),
                state,
                incarnation,
                row == null ? null : row.incarnation()))
        .map(saved -> new Attempt(attempt.cluster(), saved));
  }

  private interface Deed {
    void call() throws DriverException;
  }

  private Future<Attempt> deed(Attempt attempt, Deed deed) {
    return threads.run(() -> {
      deed.call();
      return attempt;
    });
  }

  /// Flushes the marker, which a crashed process may have written, and creates the `objects`
  /// directory.
  private void settleRoot() throws DriverException {
    driver.flushFile(OriginMarker.FILE_NAME);
    driver.createDirectory(StoragePaths.OBJECTS);
    driver.flushDirectory("");
  }

  private Function<byte[], Seen> judge(Attempt attempt) {
    var row = attempt.row();
    byte[] expected =
        row != null && row.state().equals(OriginMarkerPolicy.NEW)
            ? markerBytes(attempt)
            : new byte[0];
    return bytes ->
        isTorn(bytes, expected)
            ? new Seen.Torn()
            : new Seen.Marked(OriginMarker.decode(bytes, attempt.cluster().clusterId(), keys));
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
    var row = row(attempt);
    return new OriginMarker(
            attempt.cluster().clusterId(),
            member.id(),
            row.incarnation(),
            OriginMarker.FORMAT,
            row.created())
        .encode(keys.current());
  }

  private static OriginRow row(Attempt attempt) {
    var row = attempt.row();
    if (row == null) {
      throw new IllegalStateException("The catalog row must exist before the marker is written");
    }
    return row;
  }
}
