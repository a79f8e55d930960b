package io.kintsugi.origin.registry;

import static io.kintsugi.contract.catalog.CatalogTreeContract.SAVE_FILE_ROOT;

import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOriginContract.GetCluster;
import io.kintsugi.contract.catalog.CatalogOriginContract.ListOriginRows;
import io.kintsugi.contract.catalog.CatalogOriginContract.OriginRow;
import io.kintsugi.contract.catalog.CatalogTreeContract.FileRoot;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.format.KeyRing;
import io.kintsugi.format.OriginMarker;
import io.kintsugi.origin.config.DriverFactory;
import io.kintsugi.origin.health.FileOriginProbeResult;
import io.kintsugi.origin.health.ShardOriginProbeResult;
import io.kintsugi.origin.registry.OriginMarkerPolicy.Known;
import io.kintsugi.origin.registry.OriginMarkerPolicy.Mark;
import io.kintsugi.origin.registry.OriginMarkerPolicy.Seen;
import io.kintsugi.origin.registry.OriginMarkerPolicy.Step;
import io.kintsugi.origin.runtime.DriverErrorMapper;
import io.kintsugi.origin.runtime.OriginIoExecutor;
import io.vertx.core.Context;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Probes a backend before an origin is added or its connection settings change. Writes nothing to
/// the backend.
public final class OriginPreflightCheck {
  private final RuntimeEnvironment env;
  private final Context context;
  private final Duration timeout;
  private final KeyRing keys;

  public OriginPreflightCheck(
      RuntimeEnvironment env, Context context, Duration timeout, KeyRing keys) {
    this.env = env;
    this.context = context;
    this.timeout = timeout;
    this.keys = keys;
  }

  /// Fails with UNAVAILABLE if the backend is unreachable, and CONFLICT if its contents are
  /// unsuitable.
  Future<Void> of(OriginDefinition definition, StorageDriver driver) {
    if (definition.holdsFiles()) {
      return ofFiles(definition, driver);
    }
    var cluster = env.bus().request(CatalogOriginContract.GET_CLUSTER, new GetCluster());
    var rows = env.bus().request(CatalogOriginContract.LIST_ORIGIN_ROWS, new ListOriginRows());
    var threads = new OriginIoExecutor(env, context, definition.id(), "trial", timeout, 1);
    return Future.all(cluster, rows)
        .compose(_ -> {
          var row =
              rows.result().rows().stream()
                  .filter(one -> one.originId().equals(definition.id()))
                  .findFirst()
                  .orElse(null);
          var known =
              new Known(
                  definition.id(), row, cluster.result().empty(), cluster.result().held() != null);
          var id = cluster.result().clusterId();
          return threads
              .run(() ->
                  ShardOriginProbeResult.take(
                      driver, bytes -> new Seen.Marked(OriginMarker.decode(bytes, id, keys))))
              .recover(cause ->
                  Future.succeededFuture(
                      ShardOriginProbeResult.failed(KintsugiException.from(cause).text())))
              .<Void>map(look -> {
                judge(definition, known, row, look);
                return null;
              });
        })
        .onComplete(_ -> threads.close());
  }

  /// Also stores the root's identity in the catalog. Later probes accept only this root.
  private Future<Void> ofFiles(OriginDefinition definition, StorageDriver driver) {
    var threads = new OriginIoExecutor(env, context, definition.id(), "trial", timeout, 1);
    return threads
        .run(() -> {
          var look = FileOriginProbeResult.take(driver, null);
          if (look instanceof FileOriginProbeResult.Seen && isMarked(driver)) {
            throw refusal(
                definition,
                FailureCode.CONFLICT,
                "the directory belongs to a shard origin",
                "Choose a directory that contains user files.");
          }
          return look;
        })
        .compose(look ->
            switch (look) {
              case FileOriginProbeResult.Seen(var identity, _, _) ->
                  env.bus().request(SAVE_FILE_ROOT, new FileRoot(definition.id(), identity));
              case FileOriginProbeResult.NoRoot() ->
                  Future.<EmptyResponse>failedFuture(
                      refusal(
                          definition,
                          FailureCode.CONFLICT,
                          "the root directory does not exist",
                          "Create or mount the directory first."));
              case FileOriginProbeResult.Failed(var why) ->
                  Future.<EmptyResponse>failedFuture(silent(definition, why));
              case FileOriginProbeResult.Starved(var why) ->
                  Future.<EmptyResponse>failedFuture(silent(definition, why));
            })
        .<Void>mapEmpty()
        .recover(cause -> Future.failedFuture(DriverErrorMapper.of(definition.id(), cause)))
        .onComplete(_ -> threads.close());
  }

  private static boolean isMarked(StorageDriver driver) throws DriverException {
    try {
      return driver.readSmall(OriginMarker.FILE_NAME, 1).length > 0;
    } catch (DriverException e) {
      if (e.fault() instanceof DriverError.NotFound) {
        return false;
      }
      throw e;
    }
  }

  private static KintsugiException silent(OriginDefinition definition, String why) {
    return refusal(
        definition,
        FailureCode.UNAVAILABLE,
        why,
        "Check the connection and the credentials.");
  }

  private static void judge(
      OriginDefinition definition,
      Known known,
      @Nullable OriginRow row,
      ShardOriginProbeResult look) {
    if (known.held()) {
      throw KintsugiException.of(FailureCode.UNAVAILABLE, "Cannot check origin " + definition.id() + ": the catalog is fenced");
    }
    boolean missing = look.seen() instanceof Seen.NoRoot;
    if (missing && !isMadeByUs(definition.kind())) {
      throw refusal(
          definition, FailureCode.CONFLICT, "the root directory does not exist", "Create or mount the directory first.");
    }
    var step = OriginMarkerPolicy.next(known, look.seen());
    if (step instanceof Step.Stand(var mark, var reason) && mark != Mark.OURS) {
      throw refusal(
          definition,
          mark == Mark.UNREADABLE ? FailureCode.UNAVAILABLE : FailureCode.CONFLICT,
          reason == null ? mark.word() : reason,
          mark == Mark.UNREADABLE
              ? "Check the connection and the credentials."
              : "Use an empty location that no other origin uses.");
    }
    if (row == null && !missing && !look.writable()) {
      throw refusal(
          definition, FailureCode.CONFLICT, "the root directory is not writable", "Grant this node write access.");
    }
  }

  /// A missing root on a network share may indicate a missing mount, so it is not created. An S3
  /// prefix cannot be created in advance.
  private static boolean isMadeByUs(String kind) {
    return kind.equals("local") || kind.equals("s3");
  }

  private static KintsugiException refusal(
      OriginDefinition definition, FailureCode code, String reason, String hint) {
    return new KintsugiException(
        code,
        "Cannot use origin " + definition.id() + " at " + DriverFactory.place(definition) + ": " + reason,
        Map.of("what", "origin", "hint", hint));
  }
}
