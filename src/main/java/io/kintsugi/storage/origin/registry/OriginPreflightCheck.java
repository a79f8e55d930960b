package io.kintsugi.storage.origin.registry;

import static io.kintsugi.contract.tree.CatalogTreeContract.GET_FILE_ROOT;
import static io.kintsugi.contract.tree.CatalogTreeContract.SAVE_FILE_ROOT;

import io.kintsugi.common.filesystem.MinioDrives;
import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOriginContract.GetCluster;
import io.kintsugi.contract.catalog.CatalogOriginContract.ListOriginRows;
import io.kintsugi.contract.catalog.CatalogOriginContract.OriginRow;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginFinding;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.contract.tree.CatalogTreeContract.FileRoot;
import io.kintsugi.contract.tree.CatalogTreeContract.GetFileRoot;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.OriginMarker;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.ShardOriginFiles;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.origin.config.DriverFactory;
import io.kintsugi.storage.origin.health.FileOriginProbeResult;
import io.kintsugi.storage.origin.health.RootIdentity;
import io.kintsugi.storage.origin.io.DriverErrorMapper;
import io.kintsugi.storage.origin.io.IoTask;
import io.kintsugi.storage.origin.io.OriginIoExecutor;
import io.kintsugi.storage.origin.marker.OriginMarkerPolicy;
import io.kintsugi.storage.origin.marker.OriginMarkerPolicy.CatalogFacts;
import io.kintsugi.storage.origin.marker.OriginMarkerPolicy.Observation;
import io.kintsugi.storage.origin.marker.OriginMarkerPolicy.RootContent;
import io.kintsugi.storage.origin.marker.OriginMarkerPolicy.Step;
import io.kintsugi.storage.origin.marker.ShardOriginProbeResult;
import io.vertx.core.Context;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Probes a backend before an origin is added or its connection settings change. It writes only
/// test files, to a shard origin whose location is known to be empty or its own, and the marker
/// that makes an empty S3 prefix the root of a new file origin.
public final class OriginPreflightCheck {
  private static final Logger LOG = LoggerFactory.getLogger(OriginPreflightCheck.class);

  private final RuntimeEnvironment env;
  private final Context context;
  private final Duration timeout;
  private final KeyRing keys;

  /// How a definition relates to the present state of its origin.
  ///
  /// @param moved whether the origin has had another location
  /// @param outOfService whether it belongs to this node, but is disabled or down
  record Transition(boolean moved, boolean outOfService) {
    /// An origin that is out of service loses nothing by being opened without its marker, and must
    /// be opened before its disk can be replaced or recognized as another origin's.
    boolean accepts(ShardOriginProbeResult probe) {
      return outOfService
          && switch (probe.observation()) {
            case Observation.Failed _, Observation.OutOfDescriptors _ -> false;
            case Observation.MarkerMissing(var content, _) ->
                !moved || content == RootContent.EMPTY;
            default -> !moved;
          };
    }
  }

  public OriginPreflightCheck(
      RuntimeEnvironment env, Context context, Duration timeout, KeyRing keys) {
    this.env = env;
    this.context = context;
    this.timeout = timeout;
    this.keys = keys;
  }

  /// Fails with UNAVAILABLE if the backend is unreachable, and CONFLICT if its contents are
  /// unsuitable. Also registers the root of a file origin that is new or has moved.
  Future<Void> check(OriginDefinition definition, StorageDriver driver, Transition transition) {
    driver.requestLoginRetry();
    Future<Void> checked =
        definition.holdsFiles()
            ? checkFileOrigin(definition, driver, transition)
                .compose(root ->
                    registerRoot(new FileRoot(definition.id(), root.toStored()), transition))
            : checkShardOrigin(definition, driver, transition);
    return checked.recover(cause -> Future.failedFuture(withUntrustedHostKey(cause, driver)));
  }

  /// Keeps a known root, because the same path may now be a bare mount point. Its trees would then
  /// look empty, and a client that synchronizes with them would delete its copies.
  private Future<Void> registerRoot(FileRoot found, Transition transition) {
    return env.bus()
        .request(GET_FILE_ROOT, new GetFileRoot(found.originId()))
        .compose(known ->
            known.identity() == null || transition.moved()
                ? env.bus().request(SAVE_FILE_ROOT, found).mapEmpty()
                : Future.succeededFuture());
  }

  /// Adds what a client needs to ask the operator and to repeat the request with the key.
  private static Throwable withUntrustedHostKey(Throwable cause, StorageDriver driver) {
    var key = driver.untrustedHostKey();
    return key == null
        ? cause
        : KintsugiException.from(cause)
            .withDetails(
                Map.of(
                    OriginKind.HOST_KEY_FINGERPRINT,
                    key.fingerprint(),
                    OriginKind.HOST_KEYS,
                    key.knownHostsLine()));
  }

  /// Runs an [OriginSurvey] after a successful [#check]. Never fails.
  Future<List<OriginFinding>> survey(OriginDefinition definition, StorageDriver driver) {
    var executor = new OriginIoExecutor(env, context, definition.id(), "trial", timeout, 1);
    return executor
        .run(() -> OriginSurvey.run(definition, driver, env::nanos))
        .otherwise(cause ->
            List.of(
                OriginFinding.unknown(
                    "The check of the server did not finish: "
                        + DriverErrorMapper.toFailure(definition.id(), cause).text())))
        .onComplete(_ -> executor.close());
  }

  /// Refuses a server on which shards are at risk, unless that is accepted.
  Future<Void> requireSafeServer(
      OriginDefinition definition, StorageDriver driver, AcceptedRisks accepted) {
    return definition.holdsFiles() || definition.kind() == OriginKind.LOCAL
        ? Future.succeededFuture()
        : survey(definition, driver)
            .map(findings -> requireAccepted("use origin " + definition.id(), findings, accepted))
            .mapEmpty();
  }

  /// Refuses a local shard origin inside a MinIO drive, unless that is accepted.
  Future<Void> requireOutsideMinio(OriginDefinition definition, AcceptedRisks accepted) {
    var path = DriverFactory.localPath(definition);
    return path == null || definition.holdsFiles()
        ? Future.succeededFuture()
        : runBlocking(
            definition,
            () ->
                MinioDrives.findEnclosing(path)
                    .ifPresent(drive ->
                        accepted.require(
                            Risk.INSIDE_MINIO_DRIVE, MinioDrives.describeRisk(path, drive))));
  }

  /// Returns the findings, or refuses the first one that has a risk which is not accepted.
  static List<OriginFinding> requireAccepted(
      String action, List<OriginFinding> findings, AcceptedRisks accepted) {
    for (var finding : findings) {
      var risk = finding.risk();
      if (risk != null) {
        accepted.require(risk, "Cannot %s. %s".formatted(action, finding.text()));
      }
    }
    return findings;
  }

  /// Runs a check that may hang on the origin's mount, with the deadline of an operation.
  Future<Void> runBlocking(OriginDefinition definition, Runnable check) {
    var executor = new OriginIoExecutor(env, context, definition.id(), "trial", timeout, 1);
    return executor
        .run(() -> {
          check.run();
          return true;
        })
        .onComplete(_ -> executor.close())
        .mapEmpty();
  }

  /// Like [#check], but leaves the catalog unchanged, and closes the driver. A file origin that has
  /// moved must have its known root, and the server of a new shard origin must pose no risk.
  Future<Void> checkAndClose(
      OriginDefinition definition, StorageDriver driver, Transition transition, boolean isNew) {
    driver.requestLoginRetry();
    Future<?> checked =
        definition.holdsFiles()
            ? checkFileOrigin(definition, driver, transition)
                .compose(root ->
                    transition.moved()
                        ? requireKnownRoot(definition, root)
                        : Future.succeededFuture())
            : checkShardOrigin(definition, driver, transition)
                .compose(_ ->
                    isNew || transition.moved()
                        ? requireSafeServer(definition, driver, AcceptedRisks.NONE)
                        : Future.succeededFuture());
    return checked.andThen(_ -> closeQuietly(driver)).mapEmpty();
  }

  private Future<Void> requireKnownRoot(OriginDefinition definition, RootIdentity found) {
    return env.bus()
        .request(GET_FILE_ROOT, new GetFileRoot(definition.id()))
        .compose(known ->
            known.identity() == null || found.matches(known.identity())
                ? Future.succeededFuture()
                : Future.failedFuture(
                    rejection(
                        definition,
                        FailureCode.CONFLICT,
                        "the root is a different directory than the registered one",
                        "Correct the path, or give the other directory a new id.")));
  }

  void closeQuietly(StorageDriver driver) {
    env.compute(
            () -> {
              driver.close();
              return true;
            })
        .onFailure(cause ->
            LOG.debug(
                "Failed to close driver error={}",
                cause instanceof DriverException e ? e.error().describe() : cause.toString()));
  }

  private Future<Void> checkShardOrigin(
      OriginDefinition definition, StorageDriver driver, Transition transition) {
    var cluster = env.bus().request(CatalogOriginContract.GET_CLUSTER, new GetCluster());
    var rows = env.bus().request(CatalogOriginContract.LIST_ORIGIN_ROWS, new ListOriginRows());
    var executor = new OriginIoExecutor(env, context, definition.id(), "trial", timeout, 1);
    return Future.all(cluster, rows)
        .compose(_ -> {
          var row =
              rows.result().rows().stream()
                  .filter(candidate -> candidate.originId().equals(definition.id()))
                  .findFirst()
                  .orElse(null);
          var facts =
              new CatalogFacts(
                  definition.id(),
                  row,
                  cluster.result().empty(),
                  cluster.result().fenceCode() != null);
          var clusterId = cluster.result().clusterId();
          return executor
              .run(() ->
                  ShardOriginProbeResult.probe(
                      driver,
                      env.node(),
                      clusterId,
                      bytes ->
                          new Observation.MarkerFound(OriginMarker.decode(bytes, clusterId, keys))))
              .recover(cause ->
                  Future.succeededFuture(
                      ShardOriginProbeResult.failed(KintsugiException.from(cause).text())))
              .compose(probe -> {
                if (row == null || facts.catalogFenced() || !transition.accepts(probe)) {
                  requireUsable(definition, facts, row, probe);
                }
                return row == null
                    ? testWrite(definition, driver, executor, probe)
                    : Future.<Void>succeededFuture();
              });
        })
        .onComplete(_ -> executor.close());
  }

  /// Permission bits do not reveal an uncreatable root, a server-side ACL or a read-only access
  /// key.
  private static Future<Void> testWrite(
      OriginDefinition definition,
      StorageDriver driver,
      OriginIoExecutor executor,
      ShardOriginProbeResult probe) {
    return executor
        .run(() -> {
          try {
            if (probe.observation() instanceof Observation.RootMissing) {
              driver.createRoot();
            }
            var name = ShardOriginFiles.WRITE_TEST;
            byte[] content = {1};
            driver.remove(name);
            driver.createSmall(name, content);
            boolean intact = Arrays.equals(driver.readSmall(name, content.length), content);
            driver.remove(name);
            if (!intact) {
              throw DriverException.io(name, "it reads back differently");
            }
            return true;
          } catch (DriverException e) {
            throw rejection(
                    definition,
                    FailureCode.CONFLICT,
                    "the location is not writable (" + e.error().describe() + ")",
                    "Check the path, its permissions and its free space.")
                .withCause(e);
          }
        })
        .mapEmpty();
  }

  /// An S3 prefix cannot be created in advance, so a new origin creates it. For an existing one,
  /// whose root a rebuilt catalog may not know, an empty prefix means that its files have vanished.
  private Future<RootIdentity> checkFileOrigin(
      OriginDefinition definition, StorageDriver driver, Transition transition) {
    return definition.kind() == OriginKind.S3 && !transition.outOfService()
        ? env.bus()
            .request(GET_FILE_ROOT, new GetFileRoot(definition.id()))
            .compose(known -> probeFileOrigin(definition, driver, known.identity() == null))
        : probeFileOrigin(definition, driver, false);
  }

  private Future<RootIdentity> probeFileOrigin(
      OriginDefinition definition, StorageDriver driver, boolean createsRoot) {
    var executor = new OriginIoExecutor(env, context, definition.id(), "trial", timeout, 1);
    return executor
        .run(() -> {
          var probe = FileOriginProbeResult.probe(driver);
          if (probe instanceof FileOriginProbeResult.RootMissing && createsRoot) {
            createPrefix(definition, driver);
            probe = FileOriginProbeResult.probe(driver);
          }
          if (probe instanceof FileOriginProbeResult.RootFound && hasMarker(driver)) {
            throw rejection(
                definition,
                FailureCode.CONFLICT,
                "the directory belongs to a shard origin",
                "Choose a directory that contains user files.");
          }
          return probe;
        })
        .compose(probe ->
            switch (probe) {
              case FileOriginProbeResult.RootFound(var identity, _) ->
                  Future.succeededFuture(identity);
              case FileOriginProbeResult.RootMissing() ->
                  Future.<RootIdentity>failedFuture(rootMissing(definition));
              case FileOriginProbeResult.Failed(var reason) ->
                  Future.<RootIdentity>failedFuture(unreachable(definition, reason));
              case FileOriginProbeResult.OutOfDescriptors(var reason) ->
                  Future.<RootIdentity>failedFuture(unreachable(definition, reason));
            })
        .recover(cause -> Future.failedFuture(DriverErrorMapper.toFailure(definition.id(), cause)))
        .onComplete(_ -> executor.close());
  }

  private static void createPrefix(OriginDefinition definition, StorageDriver driver) {
    try {
      driver.createRoot();
    } catch (DriverException e) {
      throw rejection(
              definition,
              FailureCode.CONFLICT,
              "the location is empty and not writable (" + e.error().describe() + ")",
              "Check the bucket and the prefix. Put a file there, or allow the key to write.")
          .withCause(e);
    }
  }

  private static KintsugiException rootMissing(OriginDefinition definition) {
    return definition.kind() == OriginKind.S3
        ? rejection(
            definition,
            FailureCode.CONFLICT,
            "the location is empty, and this origin is not new",
            "Check the bucket and the prefix. To start empty, add the location under a new id.")
        : rejection(
            definition,
            FailureCode.CONFLICT,
            "the root directory does not exist",
            "Create or mount the directory first.");
  }

  private static boolean hasMarker(StorageDriver driver) throws DriverException {
    return IoTask.unlessMissing(
        () -> driver.readSmall(OriginMarker.FILE_NAME, 1).length > 0, false);
  }

  private static KintsugiException unreachable(OriginDefinition definition, String reason) {
    return rejection(
        definition, FailureCode.UNAVAILABLE, reason, "Check the connection and the credentials.");
  }

  private static void requireUsable(
      OriginDefinition definition,
      CatalogFacts facts,
      @Nullable OriginRow row,
      ShardOriginProbeResult probe) {
    if (facts.catalogFenced()) {
      throw KintsugiException.unavailable(
          "Cannot check origin " + definition.id() + ": the catalog is fenced");
    }
    if (probe.observation() instanceof Observation.NotMounted notMounted) {
      throw rejection(
          definition,
          FailureCode.CONFLICT,
          notMounted.reason(),
          "Mount the disk first, or remove the entry if it is obsolete.");
    }
    boolean rootMissing = probe.observation() instanceof Observation.RootMissing;
    if (rootMissing && !canCreateRoot(definition.kind())) {
      throw rootMissing(definition);
    }
    if (row == null
        && probe.observation() instanceof Observation.MarkerMissing missing
        && missing.content() == RootContent.UNRECOGNIZED) {
      throw rejection(
          definition,
          FailureCode.CONFLICT,
          "the directory is not empty. To serve its files in a tree, add it with role=files",
          "An origin that stores shards needs an empty directory"
              + missing.describeExample()
              + ".");
    }
    var step = OriginMarkerPolicy.nextStep(facts, probe.observation());
    if (step instanceof Step.Finish finish && finish.markerState() == MarkerState.BLANK) {
      throw rejection(
          definition,
          FailureCode.CONFLICT,
          "the marker is missing, so this is not the origin's disk",
          "Check the location and its mount. Add a new disk under a new id ('kintsugi origins add ID KIND FIELD=VALUE').");
    }
    if (step instanceof Step.Finish(var markerState, var reason)
        && markerState != MarkerState.OURS) {
      throw rejection(
          definition,
          markerState == MarkerState.UNREADABLE ? FailureCode.UNAVAILABLE : FailureCode.CONFLICT,
          reason == null ? markerState.label() : reason,
          markerState == MarkerState.UNREADABLE
              ? "Check the connection and the credentials."
              : "Add it with a new id and an empty location that no other origin uses ('kintsugi origins add ID KIND FIELD=VALUE').");
    }
  }

  /// A missing root on a network share may indicate a missing mount, so it is not created. An S3
  /// prefix cannot be created in advance.
  private static boolean canCreateRoot(OriginKind kind) {
    return kind == OriginKind.LOCAL || kind == OriginKind.S3;
  }

  private static KintsugiException rejection(
      OriginDefinition definition, FailureCode code, String reason, String hint) {
    return KintsugiException.of(
            code,
            "Cannot use origin %s at %s: %s"
                .formatted(definition.id(), DriverFactory.location(definition), reason),
            FailureReason.ORIGIN)
        .withDetails(Map.of("hint", hint));
  }
}
