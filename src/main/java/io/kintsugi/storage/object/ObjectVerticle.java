package io.kintsugi.storage.object;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.encryption.DataKey;
import io.kintsugi.common.shard.WriteSessionManager;
import io.kintsugi.common.transfer.QuotaReservations;
import io.kintsugi.common.transfer.TransferMemoryLimiter;
import io.kintsugi.common.transfer.UploadReceiver;
import io.kintsugi.common.verticle.FeatureVerticle;
import io.kintsugi.contract.object.ObjectContract;
import io.kintsugi.contract.origin.IoClass;
import io.kintsugi.core.MemoryBudgets;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.diagnostics.ProcessMeters;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.WriteId;
import io.kintsugi.storage.object.read.HedgedReadController;
import io.kintsugi.storage.object.read.ObjectReaderFactory;
import io.kintsugi.storage.object.read.PrefetchBudget;
import io.kintsugi.storage.object.read.ReadHoldKeeper;
import io.kintsugi.storage.object.support.BucketConfigCache;
import io.kintsugi.storage.object.support.DataPathConfig;
import io.kintsugi.storage.object.support.ForegroundLoadReporter;
import io.kintsugi.storage.object.support.OriginStateCache;
import io.kintsugi.storage.object.write.PackPlacementCache;
import io.kintsugi.storage.object.write.PackWriteBatcher;
import io.kintsugi.storage.object.write.RemoteShardPlanner;
import io.kintsugi.storage.object.write.SegmentWriterContext;
import io.kintsugi.storage.object.write.SlowShardMonitor;
import io.kintsugi.storage.object.write.WriteJobFactory;
import io.kintsugi.storage.object.write.WritePipeline;
import io.vertx.core.Future;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/// Runs the object data path: put, get, copy and restripe. Each instance has its own write session
/// and memory budget.
public final class ObjectVerticle extends FeatureVerticle<ObjectVerticle.Settings> {
  /// The settings of the data path.
  ///
  /// @param spoolDirectory where uploads are staged while memory is short
  /// @param stagedSegmentBytes the size of the segments of a staged object, a multiple of 256 KiB
  /// @param streamBudgetBytes the memory budget per instance; null for an equal share
  public record Settings(
      Path keyFile,
      Path spoolDirectory,
      long stagedSegmentBytes,
      @Nullable Long streamBudgetBytes,
      DataPathConfig dataPath) {
    public Settings(Path keyFile, Path spoolDirectory) {
      this(
          keyFile,
          spoolDirectory,
          /* stagedSegmentBytes= */ UploadReceiver.Staging.DEFAULT_SEGMENT_BYTES,
          /* streamBudgetBytes= */ null,

          /* dataPath= */ DataPathConfig.DEFAULT);
    }
  }

  /// The segment lists of downloads get a sixteenth of the budget.
  private static final int SEGMENT_LIST_DIVISOR = 16;

  private @Nullable WriteSessionManager sessions;

  @Override
  public Future<?> start() {
    var env = createEnvironment();
    return loadKeys(settings().keyFile()).compose(keys -> registerHandlers(env, keys));
  }

  private Future<Void> registerHandlers(RuntimeEnvironment env, KeyRing keys) {
    var dataPathConfig = settings().dataPath();
    var sessionManager =
        new WriteSessionManager(
            env, "object", () -> WriteId.firstShardCounter(keys.generations().active()), _ -> {});
    sessions = sessionManager;
    var packPlacements = new PackPlacementCache(env);
    var origins = new OriginStateCache(env);
    var hedging =
        new HedgedReadController(env, origins, dataPathConfig.slowReadMillis() * 1_000_000);
    hedging.start();
    var prefetchBudget =
        new PrefetchBudget(
            MemoryBudgets.PROCESS.offHeapPrefetchBytes() / context.getInstanceCount());
    var readers =
        new ObjectReaderFactory(env, origins, hedging, prefetchBudget, keys, IoClass.CLIENT);
    var writers =
        new SegmentWriterContext(
            env,
            dataPathConfig,
            keys,
            packPlacements,
            new PackWriteBatcher(env, packPlacements),
            new SlowShardMonitor(env),
            new RemoteShardPlanner(env),
            readers);
    var buckets = new BucketConfigCache(env);
    long segmentListBytes = budgetBytes() / SEGMENT_LIST_DIVISOR;
    var limiter =
        new TransferMemoryLimiter(
            env, budgetBytes() - segmentListBytes, ProcessMeters.registry(vertx));
    var jobFactory = new WriteJobFactory(env, keys);
    var writePipeline =
        new WritePipeline(writers, sessionManager, buckets, limiter, QuotaReservations.of(vertx));
    var load = new ForegroundLoadReporter(env);
    load.start();
    var holds = new ReadHoldKeeper(env);
    var getHandler =
        new GetObjectHandler(env, keys, readers, holds, limiter, segmentListBytes, load);
    var readBackHandler =
        new GetObjectHandler(env, keys, readers.forRepairs(), holds, limiter, 0, load);
    var staging =
        UploadReceiver.Staging.of(
            vertx, settings().spoolDirectory(), settings().stagedSegmentBytes());
    var putHandler = new PutObjectHandler(env, jobFactory, writePipeline, staging);
    var copies = new CopySource.Services(readers, holds, limiter, new CopyTracker(env));
    var copyHandler = new CopyObjectHandler(copies, jobFactory, writePipeline);
    var partCopyHandler = new CopyPartHandler(copies, jobFactory, writePipeline);
    var bus = env.bus();
    bus.handle(ObjectContract.PUT_OBJECT.sameLoopFirst(), load.instrument(putHandler::putObject));
    bus.handle(ObjectContract.PUT_PART.sameLoopFirst(), load.instrument(putHandler::putPart));
    bus.handle(ObjectContract.GET_OBJECT.sameLoopFirst(), load.instrument(getHandler::getObject));
    bus.handle(ObjectContract.READ_BACK_OBJECT.sameLoopFirst(), readBackHandler::getObject);
    bus.handle(ObjectContract.COPY_OBJECT, load.instrument(copyHandler::copyObject));
    bus.handle(ObjectContract.COPY_PART, load.instrument(partCopyHandler::copyPart));
    bus.handle(
        ObjectContract.WRITE_REFERENCED_PARTS,
        load.instrument(new ReferencedPartWriter(copies, jobFactory, writePipeline)::writeParts));
    bus.handle(ObjectContract.CREATE_DATA_KEY, request -> createDataKey(keys, request));
    bus.handle(
        ObjectContract.RESTRIPE_SEGMENT,
        new RestripeHandler(writers, readers, sessionManager, limiter)::restripe);
    // Open a session ahead of the first PUT, which tries again if the catalog is not ready yet.
    sessionManager.acquire();
    return bus.registered();
  }

  private static Future<ObjectContract.WrappedDataKey> createDataKey(
      KeyRing keys, ObjectContract.CreateDataKey request) {
    var dataKey = DataKey.generate(keys, request.encryption(), request.bucket(), request.key());
    return Future.succeededFuture(new ObjectContract.WrappedDataKey(dataKey.wrapped()));
  }

  private long budgetBytes() {
    long share = MemoryBudgets.PROCESS.objectTransferBytes() / context.getInstanceCount();
    return requireNonNullElse(settings().streamBudgetBytes(), share);
  }

  @Override
  public Future<?> stop() {
    return sessions == null ? Future.succeededFuture() : sessions.close();
  }
}
