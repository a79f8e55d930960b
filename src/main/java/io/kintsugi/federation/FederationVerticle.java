package io.kintsugi.federation;

import io.kintsugi.common.OfflineCacheClient;
import io.kintsugi.contract.TreeContract;
import io.kintsugi.contract.TreeWriteContract;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.federation.lookup.FileLocator;
import io.kintsugi.federation.lookup.FileMetadataLoader;
import io.kintsugi.federation.lookup.TreeLister;
import io.kintsugi.federation.lookup.TreeMetadataCache;
import io.kintsugi.federation.lookup.TreeMetadataService;
import io.kintsugi.federation.maintenance.BackgroundFileHasher;
import io.kintsugi.federation.maintenance.CorruptReplicaRegistry;
import io.kintsugi.federation.maintenance.FileSyncClient;
import io.kintsugi.federation.maintenance.ReplicaHealer;
import io.kintsugi.federation.maintenance.ReplicaSynchronizer;
import io.kintsugi.federation.maintenance.ReplicaVerifier;
import io.kintsugi.federation.maintenance.TreeMaintenanceContext;
import io.kintsugi.federation.maintenance.TreeVerifier;
import io.kintsugi.federation.read.TreeFileReader;
import io.kintsugi.federation.registry.FileOriginStateCache;
import io.kintsugi.federation.registry.TreeRegistry;
import io.kintsugi.federation.write.PerKeyTaskQueue;
import io.kintsugi.federation.write.TreeFileDeleter;
import io.kintsugi.federation.write.TreeFileWriter;
import io.kintsugi.federation.write.TreeWriteMetrics;
import io.kintsugi.federation.write.WriteIntentClient;
import io.kintsugi.federation.write.WriteIntentReplayer;
import io.vertx.core.Future;
import io.vertx.core.VerticleBase;
import java.time.Duration;

/// Serves federated buckets (trees), which merge the plain files of several origins into one
/// namespace.
///
/// Configuration:
/// - `hashBytesPerSecond`: per-origin limit for background hashing (50 MB/s; 0 means unlimited)
/// - `careTickMillis`: interval between checks for due verification and mirroring (5 s)
/// - `silenceMillis`: how long a read may stall before it fails over to another replica (3 s)
/// - `metadataBytes`: size of the metadata cache that is used when no origin responds (100 MB)
public final class FederationVerticle extends VerticleBase {
  private static final long HASH_BYTES_PER_SECOND = 50_000_000;
  private static final long CARE_TICK_MILLIS = 5_000;
  private static final long SILENCE_MILLIS = 3_000;
  private static final long METADATA_BYTES = 100_000_000;

  @Override
  public Future<?> start() {
    var env = VertxEnvironment.of(vertx, config());
    var origins = new FileOriginStateCache(env);
    var forest = new TreeRegistry(env, origins);
    var rots = new CorruptReplicaRegistry(env);
    var records = new FileMetadataLoader(env, rots);
    var proving = new ReplicaVerifier(env, rots);
    var hasher =
        new BackgroundFileHasher(
            proving, config().getLong("hashBytesPerSecond", HASH_BYTES_PER_SECOND));
    var deeds = new WriteIntentClient(env, forest);
    var finder = new FileLocator(env, origins, records, hasher, deeds);
    var copies = new OfflineCacheClient(env);
    var silence = Duration.ofMillis(config().getLong("silenceMillis", SILENCE_MILLIS));
    var reader = new TreeFileReader(env, origins, finder, copies, silence);
    var recall =
        new TreeMetadataCache(env.clock(), config().getLong("metadataBytes", METADATA_BYTES));
    var showing =
        new TreeMetadataService(
            (tree, request) ->
                new TreeLister(env, origins, finder, records, hasher, tree, request).page(),
            finder,
            reader,
            copies,
            recall);
    var trees =
        new TreeMaintenanceContext(env, forest, origins, finder, proving, new FileSyncClient(env));
    var turns = new PerKeyTaskQueue();
    var equalizer = new ReplicaSynchronizer(trees, records, hasher, turns);
    var verifier = new TreeVerifier(trees, records);
    var mender = new ReplicaHealer(trees, rots);
    new TreeMaintenanceHandler(trees, verifier, mender, rots, equalizer).open();
    var bus = env.bus();
    bus.handle(TreeContract.PUT_TREE, forest::put);
    bus.handle(TreeContract.GET_TREE, request -> forest.find(request.name()));
    bus.handle(TreeContract.LIST_TREES, _ -> forest.list());
    bus.handle(TreeContract.DELETE_TREE, request -> forest.delete(request.name()));
    bus.handle(
        TreeContract.LIST_ENTRIES,
        request -> forest.find(request.bucket()).compose(tree -> showing.list(tree, request)));
    bus.handle(
        TreeContract.FIND_ENTRY,
        request ->
            forest.find(request.bucket()).compose(tree -> showing.find(tree, request.key())));
    bus.handle(
        TreeContract.READ_ENTRY,
        request -> forest.find(request.bucket()).compose(tree -> showing.read(tree, request)));
    bus.subscribe(TreeContract.TREE_CHANGED, event -> recall.forget(event.name()));
    bus.subscribe(
        TreeWriteContract.ENTRY_CHANGED, event -> recall.changes(event.bucket(), event.key()));
    answerWrites(trees, deeds, turns, recall);
    return Future.all(origins.start(), forest.start())
        .compose(_ -> bus.registered())
        .onSuccess(_ -> {
          long tickMillis = config().getLong("careTickMillis", CARE_TICK_MILLIS);
          verifier.start(tickMillis);
          mender.start();
          rots.start(tickMillis);
          equalizer.start(tickMillis);
        });
  }

  private static void answerWrites(
      TreeMaintenanceContext trees,
      WriteIntentClient deeds,
      PerKeyTaskQueue turns,
      TreeMetadataCache recall) {
    var env = trees.env();
    var forest = trees.forest();
    var finder = trees.finder();
    var figures = new TreeWriteMetrics(env);
    var writer = new TreeFileWriter(env, trees.origins(), finder, deeds, turns, figures);
    var remover = new TreeFileDeleter(env, finder, deeds, turns, figures);
    var bus = env.bus();
    // Invalidate on failure too, because a failed change may have been partly applied.
    bus.handle(
        TreeWriteContract.PUT_ENTRY,
        request ->
            forest
                .find(request.bucket())
                .compose(tree -> writer.put(tree, request))
                .onComplete(_ -> recall.changes(request.bucket(), request.key())));
    bus.handle(
        TreeWriteContract.DELETE_ENTRIES,
        request ->
            forest
                .find(request.bucket())
                .compose(tree -> remover.delete(tree, request))
                .onComplete(_ ->
                    request.entries().forEach(one -> recall.changes(request.bucket(), one.key()))));
    bus.handle(
        TreeWriteContract.LIST_PENDING,
        request ->
            forest
                .find(request.tree())
                .compose(_ -> bus.request(CatalogWriteIntentContract.LIST_DEEDS, request)));
    new WriteIntentReplayer(env, forest, trees.origins(), finder, deeds, turns, figures).start();
  }
}
