package io.kintsugi.storage.origin;

import static io.kintsugi.contract.origin.OriginContract.CLOSE_PACKS;
import static io.kintsugi.contract.origin.OriginContract.LIST_PACKED_SHARDS;
import static io.kintsugi.contract.origin.OriginContract.LIST_PACKS;
import static io.kintsugi.contract.origin.OriginContract.LIST_PARTITIONS;
import static io.kintsugi.contract.origin.OriginContract.READ_RECORDS;
import static io.kintsugi.contract.origin.OriginContract.READ_SHARD;
import static io.kintsugi.contract.origin.OriginContract.VERIFY_PARTITION;
import static io.kintsugi.contract.origin.OriginContract.VERIFY_RECORDS;
import static io.kintsugi.contract.origin.OriginContract.VERIFY_SHARD;
import static io.kintsugi.contract.origin.OriginContract.WRITE_RECORDS;
import static io.kintsugi.contract.origin.OriginContract.WRITE_SHARD;

import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.metadata.KeyRingContract;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.Partitions;
import io.kintsugi.contract.origin.OriginContract.ShardFinding;
import io.kintsugi.contract.origin.OriginContract.ShardOpened;
import io.kintsugi.contract.origin.OriginContract.VerifyDepth;
import io.kintsugi.contract.origin.OriginContract.VerifyPartition;
import io.kintsugi.contract.origin.OriginContract.VerifyShard;
import io.kintsugi.contract.origin.OriginGcContract;
import io.kintsugi.contract.origin.OriginJournalContract;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.origin.config.OriginConfig;
import io.kintsugi.storage.origin.config.WatchConfig;
import io.kintsugi.storage.origin.health.IoOperationType;
import io.kintsugi.storage.origin.io.DeviceScheduler;
import io.kintsugi.storage.origin.io.IoTask;
import io.kintsugi.storage.origin.marker.FirstUseCheck;
import io.kintsugi.storage.origin.pack.PackBatchReader;
import io.kintsugi.storage.origin.pack.PackRecordCopier;
import io.kintsugi.storage.origin.pack.PackRecordLister;
import io.kintsugi.storage.origin.pack.PackStore;
import io.kintsugi.storage.origin.runtime.BallastFile;
import io.kintsugi.storage.origin.runtime.JournalFileStore;
import io.kintsugi.storage.origin.runtime.ShardOrigin;
import io.kintsugi.storage.origin.shard.CachedStripeReader;
import io.kintsugi.storage.origin.shard.FlushGroups;
import io.kintsugi.storage.origin.shard.ShardHandle;
import io.kintsugi.storage.origin.shard.ShardPrefetchQueue;
import io.kintsugi.storage.origin.shard.ShardReader;
import io.kintsugi.storage.origin.shard.ShardRemover;
import io.kintsugi.storage.origin.shard.ShardWriter;
import io.kintsugi.storage.origin.verify.ListedShardVerifier;
import io.kintsugi.storage.origin.verify.PackVerifier;
import io.kintsugi.storage.origin.verify.PartitionVerifier;
import io.kintsugi.storage.origin.verify.ScanRateMeter;
import io.kintsugi.storage.origin.verify.ShardVerifier;
import io.kintsugi.storage.origin.watch.OriginWatcher;
import io.kintsugi.storage.origin.watch.SelfWriteFilter;
import io.vertx.core.Future;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// The verticle for one shard origin. Handles shard, pack, garbage collection and journal requests
/// addressed to its id.
final class ShardOriginHost extends AbstractOriginHost<ShardOrigin> {
  private final KeyRing keys;
  private final FirstUseCheck firstUseCheck;
  private final CachedStripeReader cachedStripes;
  private final Function<String, DeviceScheduler> schedulers;
  private final Consumer<OriginState> listener;
  private final Supplier<Future<Void>> confirmOwnership;
  private Runnable stopCachedReads = () -> {};
  private @Nullable PackStore packs;
  private @Nullable ShardPrefetchQueue prefetches;
  private @Nullable OriginWatcher watcher;

  ShardOriginHost(
      OriginConfig.LiveConfig liveConfig,
      KeyRing keys,
      StorageDriver driver,
      FirstUseCheck firstUseCheck,
      CachedStripeReader cachedStripes,
      Function<String, DeviceScheduler> schedulers,
      Consumer<OriginState> listener,
      Supplier<Future<Void>> confirmOwnership) {
    super(liveConfig, driver);
    this.keys = keys;
    this.firstUseCheck = firstUseCheck;
    this.cachedStripes = cachedStripes;
    this.schedulers = schedulers;
    this.listener = listener;
    this.confirmOwnership = confirmOwnership;
  }

  @Override
  ShardOrigin createOrigin(OriginConfig config, StorageDriver driver) {
    return new ShardOrigin(
        context,
        createEnvironment(),
        config,
        liveConfig(),
        driver,
        keys,
        firstUseCheck,
        schedulers,
        this::onStateChanged);
  }

  @Override
  Future<?> startOrigin(ShardOrigin origin) {
    var env = origin.env();
    return origin
        .start()
        .compose(state -> {
          var selfWrites = new SelfWriteFilter(env);
          var watchConfig = WatchConfig.parse(liveConfig().settings());
          var newWatcher = new OriginWatcher(context, origin, watchConfig, selfWrites);
          watcher = newWatcher;
          newWatcher.onStateChanged(state);
          var packStore = new PackStore(origin);
          packs = packStore;
          registerHandlers(env, origin, packStore, selfWrites);
          stopCachedReads = cachedStripes.add(origin, ioStats());
          TempFileSweeper.forShardOrigin(origin).start();
          return env.bus().registered();
        });
  }

  private void onStateChanged(OriginState state) {
    if (watcher != null) {
      watcher.onStateChanged(state);
    }
    listener.accept(state);
  }

  @Override
  public Future<?> stop() {
    stopCachedReads.run();
    if (prefetches != null) {
      prefetches.close();
    }
    if (watcher != null) {
      watcher.close();
    }
    Future<Void> packsClosed = packs == null ? Future.succeededFuture() : packs.close();
    return packsClosed.eventually(() -> super.stop().mapEmpty());
  }

  private void registerHandlers(
      RuntimeEnvironment env, ShardOrigin origin, PackStore packs, SelfWriteFilter selfWrites) {
    var bus = env.bus();
    var id = liveConfig().id();
    var writes = new FencedWrites(bus, confirmOwnership);
    var flushGroups = new FlushGroups(origin);
    Runnable updateMarker =
        () -> {
          if (origin.keyState().needsNewMarker()) {
            origin.check();
          }
        };
    bus.subscribe(KeyRingContract.RING_ADOPTED, _ -> updateMarker.run());
    bus.subscribe(CatalogJournalContract.FENCE_CHANGED, _ -> updateMarker.run());
    writes.handle(
        WRITE_SHARD.at(id),
        request ->
            origin.withClaimedSpace(
                request.incarnation(),
                request.sizeBytes(),
                () ->
                    selfWrites.trackWrite(
                        request.name(),
                        () ->
                            ioStats()
                                .trackWrite(
                                    request.sizeBytes(),
                                    origin.withCircuitBreaker(
                                        IoOperationType.WRITE,
                                        () -> ShardWriter.start(origin, flushGroups, request))))));
    writes.handle(
        WRITE_RECORDS.at(id),
        request -> {
          long bytes = PackStore.totalBytes(request);
          return origin.withClaimedSpace(
              request.incarnation(),
              bytes,
              () ->
                  ioStats()
                      .trackWrite(
                          bytes,
                          origin.withCircuitBreaker(
                              IoOperationType.WRITE, () -> packs.writeInTurn(request))));
        });
    prefetches = new ShardPrefetchQueue(context, origin);
    bus.handle(OriginContract.PREFETCH_SHARD.at(id), prefetches::add);
    bus.handle(
        READ_SHARD.at(id),
        request -> {
          origin.requireReadable(request.incarnation());
          Supplier<Future<ShardOpened>> read =
              () -> ShardReader.start(origin, packs.handles(), request);
          return ioStats()
              .trackRead(
                  request.lengthBytes(),
                  request.lastResort()
                      ? read.get()
                      : origin.withCircuitBreaker(IoOperationType.READ, read));
        });
    bus.handle(
        READ_RECORDS.at(id),
        request -> {
          origin.requireReadable(request.incarnation());
          // The batch falls back to single repairs, of which the urgent ones go on.
          origin.traffic().requireBudget();
          return origin.withCircuitBreaker(
              IoOperationType.READ, () -> PackBatchReader.readAll(origin, request));
        });
    bus.handle(
        OriginContract.ACQUIRE_BANDWIDTH.at(id),
        request ->
            origin
                .throttle()
                .acquire(request.bytes(), Boolean.TRUE.equals(request.download()))
                .map(new EmptyResponse()));
    bus.handle(
        OriginContract.GET_DEVICE_KIND.at(id),
        _ -> Future.succeededFuture(origin.ioExecutor().device().describe()));
    bus.handle(OriginContract.CHECK_DEVICE.at(id), _ -> origin.checkDevice());
    bus.handle(VERIFY_SHARD.at(id), request -> verify(origin, request));
    var scanRate = new ScanRateMeter(env, id);
    bus.handle(VERIFY_PARTITION.at(id), request -> verify(origin, request, scanRate));
    bus.handle(LIST_PARTITIONS.at(id), request -> listPartitions(origin, request.incarnation()));
    bus.handle(CLOSE_PACKS.at(id), _ -> packs.close().map(new EmptyResponse()));
    bus.handle(LIST_PACKS.at(id), request -> listWithRetry(origin, () -> packs.list(request)));
    bus.handle(LIST_PACKED_SHARDS.at(id), request -> PackRecordLister.list(origin, request));
    bus.handle(
        VERIFY_RECORDS.at(id),
        request -> scanRate.trackRecords(request, PackVerifier.verify(origin, request)));
    var remover =
        new ShardRemover(origin, packs::isOpen, selfWrites::isBeingWritten, packs.handles()::close);
    bus.handle(
        OriginGcContract.REMOVE_PATHS.at(id),
        request -> selfWrites.trackRemoval(request.names(), () -> remover.remove(request)));
    bus.handle(
        OriginGcContract.QUARANTINE_PATHS.at(id),
        request -> selfWrites.trackRemoval(request.names(), () -> remover.quarantine(request)));
    bus.handle(
        OriginGcContract.RESTORE_PATHS.at(id),
        request -> selfWrites.trackRemoval(request.names(), () -> remover.restore(request)));
    bus.handle(OriginGcContract.LIST_QUARANTINE.at(id), remover::list);
    bus.handle(OriginGcContract.SEAL_PACK.at(id), packs::seal);
    bus.handle(
        OriginGcContract.ENSURE_BALLAST.at(id), request -> BallastFile.ensure(origin, request));
    writes.handle(
        OriginGcContract.COPY_RECORDS.at(id),
        request -> PackRecordCopier.copy(origin, packs, request));
    bus.handle(
        OriginGcContract.SET_SAFE_MODE.at(id),
        request -> Future.succeededFuture(origin.setSafeMode(request.reason())));
    var journal = new JournalFileStore(origin);
    origin.setReleaseListener(() -> {
      packs.closeIdleFiles();
      journal.closeIdleFiles();
    });
    bus.handle(OriginJournalContract.LIST_JOURNAL.at(id), _ -> journal.list());
    bus.handle(OriginJournalContract.READ_JOURNAL.at(id), journal::read);
    writes.handle(OriginJournalContract.APPEND_JOURNAL.at(id), journal::append);
    bus.handle(OriginJournalContract.REMOVE_JOURNAL.at(id), journal::remove);
    bus.handle(OriginJournalContract.WRITE_MEMBERSHIP.at(id), journal::writeMembership);
  }

  /// Registers writes, which are acknowledged only if this node still owns the origin afterwards.
  private record FencedWrites(MessageBus bus, Supplier<Future<Void>> confirmOwnership) {
    <Q extends Record, A extends Record> void handle(
        RpcMethod<Q, A> method, Function<Q, Future<A>> write) {
      bus.handle(
          method,
          request -> write.apply(request).compose(done -> confirmOwnership.get().map(done)));
    }
  }

  private static Future<ShardFinding> verify(ShardOrigin origin, VerifyShard request) {
    var packLocation = request.packLocation();
    if (packLocation != null) {
      ShardHandle.requireValidLocation(packLocation);
    }
    origin.requireOwned(request.incarnation());
    origin.requireScannable(request.scanTaskId(), request.depth());
    var readPermits = origin.throttle().readPermits(request.scanTaskId(), request.throttled());
    var scanTaskId = request.scanTaskId();
    var stream =
        scanTaskId == null
            ? origin.newStream(request.ioClass())
            : origin.scanStreams().forTask(scanTaskId);
    var listings = origin.listings();
    if (listings != null
        && request.scanTaskId() != null
        && request.depth() == VerifyDepth.QUICK
        && packLocation == null) {
      return ListedShardVerifier.verify(origin, listings, request, readPermits, stream);
    }
    return ShardVerifier.verify(
        origin,
        ShardVerifier.parseName(request.name()),
        packLocation,
        request.depth(),
        readPermits,
        stream);
  }

  private static Future<EmptyResponse> verify(
      ShardOrigin origin, VerifyPartition request, ScanRateMeter scanRate) {
    origin.requireOwned(request.incarnation());
    if (!StoragePaths.isPartition(request.partition())) {
      throw KintsugiException.invalid("Invalid partition " + request.partition());
    }
    var sink = origin.env().streams().connect(request.ticket());
    scanRate.trackPartition(request.depth(), new PartitionVerifier(origin, request, sink).start());
    return Future.succeededFuture(new EmptyResponse());
  }

  private static Future<Partitions> listPartitions(ShardOrigin origin, String incarnation) {
    origin.requireOwned(incarnation);
    return listWithRetry(
        origin,
        () ->
            origin
                .runChecked(() -> listPartitions(origin.driver()))
                .recover(
                    cause -> Future.failedFuture(origin.recordFailure(IoOperationType.LIST, cause)))
                .map(Partitions::new));
  }

  /// A listing cannot fail over to another origin, so it is retried here. Callers do not retry.
  private static <T> Future<T> listWithRetry(ShardOrigin origin, Supplier<Future<T>> listing) {
    return RetryPolicy.run(
        origin.env(),
        RetryPolicy.DELAYS,
        () -> origin.withCircuitBreaker(IoOperationType.LIST, listing));
  }

  private static List<String> listPartitions(StorageDriver driver) throws DriverException {
    return IoTask.unlessMissing(
        () ->
            driver.list(StoragePaths.OBJECTS).stream()
                .filter(StoragePaths::isPartition)
                .sorted()
                .toList(),
        List.of());
  }
}
