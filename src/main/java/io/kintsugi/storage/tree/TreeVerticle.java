package io.kintsugi.storage.tree;

import io.kintsugi.common.cache.OfflineCacheClient;
import io.kintsugi.common.job.CounterBatcher;
import io.kintsugi.common.lease.LeaseTerm;
import io.kintsugi.common.lease.SingletonRunner;
import io.kintsugi.common.transfer.TransferMemoryLimiter;
import io.kintsugi.common.transfer.UploadReceiver;
import io.kintsugi.common.verticle.FeatureVerticle;
import io.kintsugi.contract.catalog.CatalogLeaseContract;
import io.kintsugi.contract.origin.FileRateLimit;
import io.kintsugi.contract.tree.CatalogWriteIntentContract;
import io.kintsugi.contract.tree.TreeContract;
import io.kintsugi.contract.tree.TreeWriteContract;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.MemoryBudgets;
import io.kintsugi.core.diagnostics.ProcessMeters;
import io.kintsugi.storage.tree.lookup.FileLocator;
import io.kintsugi.storage.tree.lookup.FileMetadataLoader;
import io.kintsugi.storage.tree.lookup.TreeMetadataCache;
import io.kintsugi.storage.tree.lookup.TreeMetadataService;
import io.kintsugi.storage.tree.maintenance.BackgroundFileHasher;
import io.kintsugi.storage.tree.maintenance.CorruptReplicaRegistry;
import io.kintsugi.storage.tree.maintenance.FileSyncClient;
import io.kintsugi.storage.tree.maintenance.HashJournalBackfill;
import io.kintsugi.storage.tree.maintenance.MissingMountFinder;
import io.kintsugi.storage.tree.maintenance.ReplicaHealer;
import io.kintsugi.storage.tree.maintenance.ReplicaSynchronizer;
import io.kintsugi.storage.tree.maintenance.ReplicaVerifier;
import io.kintsugi.storage.tree.maintenance.TreeVerifier;
import io.kintsugi.storage.tree.read.BlockChecksumLoader;
import io.kintsugi.storage.tree.read.TreeDownload;
import io.kintsugi.storage.tree.read.TreeFileReader;
import io.kintsugi.storage.tree.registry.FileOriginStateCache;
import io.kintsugi.storage.tree.registry.TreePathMapper;
import io.kintsugi.storage.tree.registry.TreeRegistry;
import io.kintsugi.storage.tree.write.StagedUploadCleaner;
import io.kintsugi.storage.tree.write.TreeDirectoryWriter;
import io.kintsugi.storage.tree.write.TreeFileDeleter;
import io.kintsugi.storage.tree.write.TreeFileWriter;
import io.kintsugi.storage.tree.write.WriteIntentClient;
import io.kintsugi.storage.tree.write.WriteIntentReplayer;
import io.vertx.core.Future;
import java.nio.file.Path;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/// Serves trees, which merge the plain files of several origins into one namespace.
///
/// Every node serves reads. Writes and maintenance run on one node at a time, because they exclude
/// each other through an in-memory queue per key.
public final class TreeVerticle extends FeatureVerticle<TreeVerticle.Settings> {
  /// The settings of trees.
  ///
  /// @param metadataBytes the size of the metadata cache that is used when no origin responds
  /// @param spoolDirectory where uploads are staged while memory is short
  /// @param hashBytesPerSecond the limit per origin for background hashing; 0 for none
  /// @param maintenanceTickMillis the interval between checks for due verification and mirroring
  /// @param stallTimeoutMillis how long a read may stall before it fails over
  /// @param streamBudgetBytes the memory for reads and writes
  public record Settings(
      long metadataBytes,
      Path spoolDirectory,
      long hashBytesPerSecond,
      long maintenanceTickMillis,
      long stallTimeoutMillis,
      long streamBudgetBytes) {
    public Settings(long metadataBytes, Path spoolDirectory) {
      this(
          metadataBytes,
          spoolDirectory,
          /* hashBytesPerSecond= */ 50_000_000,
          /* maintenanceTickMillis= */ 5_000,
          /* stallTimeoutMillis= */ 3_000,
          /* streamBudgetBytes= */ MemoryBudgets.PROCESS.treeTransferBytes());
    }
  }

  /// The block checksums of downloads get a sixteenth of the budget.
  private static final int CHECKSUM_DIVISOR = 16;

  /// The budget is small, and slow uploads must leave enough of it for many downloads at once.
  private static final int CLIENT_WRITE_PERCENT = 40;

  private @Nullable SingletonRunner writer;

  @Override
  public Future<?> start() {
    var env = createEnvironment();
    var origins = new FileOriginStateCache(env);
    var registry = new TreeRegistry(env, origins);
    var corruptReplicas = new CorruptReplicaRegistry(env);
    var metadataLoader = new FileMetadataLoader(env, corruptReplicas);
    var replicaVerifier = new ReplicaVerifier(env, corruptReplicas);
    var hasher =
        new BackgroundFileHasher(
            replicaVerifier, FileRateLimit.fixed(settings().hashBytesPerSecond()));
    var metadataCache = new TreeMetadataCache(env.clock(), settings().metadataBytes());
    var locator = new FileLocator(env, origins, metadataLoader, hasher, registry, metadataCache);
    var offlineCache = new OfflineCacheClient(env);
    var stallTimeout = Duration.ofMillis(settings().stallTimeoutMillis());
    long budgetBytes = settings().streamBudgetBytes();
    long checksumBytes = budgetBytes / CHECKSUM_DIVISOR;
    var limiter =
        new TransferMemoryLimiter(
            env,
            budgetBytes - checksumBytes,
            budgetBytes * CLIENT_WRITE_PERCENT / 100,
            ProcessMeters.registry(vertx));
    var checksumLoader = new BlockChecksumLoader(env, replicaVerifier, checksumBytes);
    var reader =
        new TreeFileReader(
            env, origins, locator, checksumLoader, hasher, offlineCache, limiter, stallTimeout);

    onReload(next -> {
      metadataCache.setLimitBytes(next.metadataBytes());
      return Future.succeededFuture();
    });
    var metadataService = new TreeMetadataService(locator, reader, metadataCache);

    var bus = env.bus();
    bus.handle(TreeContract.PUT_TREE, registry::put);
    bus.handle(TreeContract.GET_TREE, request -> registry.find(request.name()));
    bus.handle(TreeContract.LIST_TREES, _ -> registry.list());
    bus.handle(TreeContract.DELETE_TREE, request -> registry.delete(request.name()));
    bus.handle(
        TreeContract.LIST_ENTRIES,
        request ->
            registry.find(request.bucket()).compose(tree -> metadataService.list(tree, request)));
    bus.handle(
        TreeContract.FIND_ENTRY,
        request ->
            registry
                .find(request.bucket())
                .compose(tree -> metadataService.find(tree, request.key())));
    bus.handle(
        TreeContract.READ_ENTRY,
        request -> {
          var download = TreeDownload.connect(env, request);
          return registry
              .find(request.bucket())
              .compose(tree -> metadataService.read(tree, download))
              .onFailure(cause -> download.sink().abort(KintsugiException.from(cause)));
        });
    bus.subscribe(TreeContract.TREE_CHANGED, event -> metadataCache.evict(event.name()));
    bus.subscribe(
        TreeWriteContract.ENTRY_CHANGED,
        event -> metadataCache.invalidateKey(event.bucket(), event.key()));
    long tickMillis = settings().maintenanceTickMillis();
    var runner =
        new SingletonRunner(
            env,
            CatalogLeaseContract.TREE_WRITER_LEASE,
            term -> {
              var syncClient = new FileSyncClient(term);
              var keyQueue = new KeyedSerialExecutor();
              var synchronizer =
                  new ReplicaSynchronizer(
                      term,
                      registry,
                      origins,
                      locator,
                      replicaVerifier,
                      syncClient,
                      new WriteIntentClient(term),
                      keyQueue);
              var verifier =
                  new TreeVerifier(
                      term, registry, origins, replicaVerifier, metadataLoader, locator);
              var healer =
                  new ReplicaHealer(
                      term,
                      registry,
                      origins,
                      locator,
                      replicaVerifier,
                      syncClient,
                      corruptReplicas);
              new TreeMaintenanceHandler(
                      term,
                      registry,
                      verifier,
                      healer,
                      corruptReplicas,
                      synchronizer,
                      new MissingMountFinder(term, origins))
                  .register();
              registerWriteHandlers(
                  term, registry, origins, locator, keyQueue, metadataCache, limiter);
              verifier.start(tickMillis);
              healer.start();
              StagedUploadCleaner.start(term);
              HashJournalBackfill.start(term);
              synchronizer.start(tickMillis);
              return Future.succeededFuture();
            });
    writer = runner;
    return Future.all(origins.start(), registry.start())
        .compose(_ -> bus.registered())
        .compose(_ -> {
          corruptReplicas.start(tickMillis);
          return runner.start();
        });
  }

  @Override
  public Future<?> stop() {
    return writer == null ? Future.succeededFuture() : writer.stop();
  }

  private void registerWriteHandlers(
      LeaseTerm env,
      TreeRegistry registry,
      FileOriginStateCache origins,
      FileLocator locator,
      KeyedSerialExecutor keyQueue,
      TreeMetadataCache metadataCache,
      TransferMemoryLimiter limiter) {
    var intents = new WriteIntentClient(env);
    var metrics = CounterBatcher.forUsage(env, "tree");
    var staging =
        UploadReceiver.Staging.of(
            vertx, settings().spoolDirectory(), UploadReceiver.Staging.DEFAULT_SEGMENT_BYTES);
    var writer =
        new TreeFileWriter(
            env, registry, origins, locator, intents, keyQueue, metrics, limiter, staging);
    var directories = new TreeDirectoryWriter(env, origins, locator, intents, keyQueue);
    var deleter =
        new TreeFileDeleter(env, origins, locator, intents, keyQueue, directories, metrics);
    var bus = env.bus();
    // Invalidate on failure too, because a failed change may have been partly applied.
    bus.handle(
        TreeWriteContract.PUT_ENTRY,
        request ->
            registry
                .find(request.bucket())
                .compose(tree ->
                    TreePathMapper.isDirectoryKey(request.key())
                        ? directories.put(tree, request)
                        : writer.put(tree, request))
                .onComplete(_ -> metadataCache.invalidateKey(request.bucket(), request.key())));
    bus.handle(
        TreeWriteContract.UPDATE_ENTRY,
        request -> registry.find(request.bucket()).compose(tree -> writer.update(tree, request)));
    bus.handle(
        TreeWriteContract.DELETE_ENTRIES,
        request ->
            registry
                .find(request.bucket())
                .compose(tree -> deleter.delete(tree, request))
                .onComplete(_ ->
                    request
                        .entries()
                        .forEach(
                            entry -> metadataCache.invalidateKey(request.bucket(), entry.key()))));
    bus.handle(
        TreeWriteContract.LIST_PENDING,
        request ->
            registry
                .find(request.tree())
                .compose(_ -> bus.request(CatalogWriteIntentContract.LIST_WRITE_INTENTS, request)));
    new WriteIntentReplayer(
            env, registry, origins, locator, intents, keyQueue, directories, metrics)
        .start();
  }
}
