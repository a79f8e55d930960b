package io.kintsugi.object;

import io.kintsugi.common.WriteSessionManager;
import io.kintsugi.contract.ObjectContract;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.format.ClusterKey;
import io.kintsugi.object.read.HedgedReadController;
import io.kintsugi.object.support.BucketConfigCache;
import io.kintsugi.object.support.DataPathConfig;
import io.kintsugi.object.support.DataPathContext;
import io.kintsugi.object.support.ForegroundLoadReporter;
import io.kintsugi.object.support.MemoryLimiter;
import io.kintsugi.object.support.OriginStateCache;
import io.kintsugi.object.write.ObjectCommitter;
import io.kintsugi.object.write.PackPlacementCache;
import io.kintsugi.object.write.PackWriteBatcher;
import io.kintsugi.object.write.WriteJobFactory;
import io.kintsugi.object.write.WritePipeline;
import io.vertx.core.Future;
import io.vertx.core.VerticleBase;
import io.vertx.core.buffer.Buffer;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Runs the object data path: put, get, copy and restripe. Each instance has its own write session
/// and memory budget.
///
/// Configuration:
/// - `keyFile`: the file that contains the cluster key.
/// - `streamBudgetBytes`: the memory budget per instance. By default all instances share a quarter
///   of the heap.
/// - `packs`: false to store every shard in its own file.
public final class ObjectVerticle extends VerticleBase {
  private static final int HEAP_SHARE = 4;

  private final DataPathConfig settings;
  private @Nullable WriteSessionManager sessions;

  public ObjectVerticle() {
    this(DataPathConfig.USUAL);
  }

  ObjectVerticle(DataPathConfig settings) {
    this.settings = settings;
  }

  @Override
  public Future<?> start() {
    var env = VertxEnvironment.of(vertx, config());
    return vertx
        .fileSystem()
        .readFile(Objects.requireNonNull(config().getString("keyFile"), "keyFile is not set"))
        .map(ObjectVerticle::key)
        .compose(key -> answer(env, key));
  }

  private static ClusterKey key(Buffer file) {
    return ClusterKey.parse(file.toString().strip());
  }

  private Future<Void> answer(RuntimeEnvironment env, ClusterKey key) {
    var opened = new WriteSessionManager(env, "object");
    sessions = opened;
    var places = new PackPlacementCache(env);
    var origins = new OriginStateCache(env);
    var hedges = new HedgedReadController(env, origins, settings.slowReadMillis() * 1_000_000);
    hedges.start();
    var shop =
        new DataPathContext(
            env,
            config().getBoolean("packs", true) ? settings : settings.withoutPacks(),
            key,
            opened,
            new BucketConfigCache(env),
            origins,
            hedges,
            places,
            new PackWriteBatcher(env, places),
            new MemoryLimiter(env, budgetBytes()));
    var jobs = new WriteJobFactory(env);
    var writes = new WritePipeline(shop);
    var commits = new ObjectCommitter(shop);
    var gets = new GetObjectHandler(shop);
    var puts = new PutObjectHandler(shop, jobs, writes, commits);
    var copies = new CopyObjectHandler(shop, gets, jobs, writes, commits);
    var load = new ForegroundLoadReporter(env);
    load.start();
    var bus = env.bus();
    bus.handle(
        ObjectContract.PUT_OBJECT,
        load.timing(puts::putObject, put -> put.sizeBytes() <= ForegroundLoadReporter.SHORT_BYTES));
    bus.handle(
        ObjectContract.PUT_PART,
        load.timing(puts::putPart, part -> part.sizeBytes() <= ForegroundLoadReporter.SHORT_BYTES));
    bus.handle(ObjectContract.GET_OBJECT, load.timing(gets::getObject, _ -> true));
    bus.handle(ObjectContract.COPY_OBJECT, copies::copyObject);
    bus.handle(ObjectContract.COPY_PART, copies::copyPart);
    bus.handle(ObjectContract.RELAY_SEGMENT, new RestripeHandler(shop)::relay);
    // Open a session ahead of the first PUT, which tries again if the catalog is not ready yet.
    opened.take();
    return bus.registered();
  }

  private long budgetBytes() {
    long share = Runtime.getRuntime().maxMemory() / HEAP_SHARE / context.getInstanceCount();
    return config().getLong("streamBudgetBytes", share);
  }

  @Override
  public Future<?> stop() {
    return sessions == null ? Future.succeededFuture() : sessions.close();
  }
}
