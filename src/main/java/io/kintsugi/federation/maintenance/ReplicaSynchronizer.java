package io.kintsugi.federation.maintenance;

import io.kintsugi.contract.TreeContract.Copy;
import io.kintsugi.contract.TreeContract.Entry;
import io.kintsugi.contract.TreeContract.ListEntries;
import io.kintsugi.contract.TreeContract.Source;
import io.kintsugi.contract.TreeContract.Tree;
import io.kintsugi.contract.TreeMaintenanceContract;
import io.kintsugi.contract.TreeMaintenanceContract.Care;
import io.kintsugi.contract.TreeMaintenanceContract.CopyMended;
import io.kintsugi.contract.TreeMaintenanceContract.Mirroring;
import io.kintsugi.contract.origin.OriginFileSyncContract.FileRefreshed;
import io.kintsugi.contract.origin.OriginFileSyncContract.Outcome;
import io.kintsugi.contract.origin.OriginFileSyncContract.Trust;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.federation.lookup.FileContentVersion;
import io.kintsugi.federation.lookup.FileLocator;
import io.kintsugi.federation.lookup.FileMetadataLoader;
import io.kintsugi.federation.lookup.FileReplica;
import io.kintsugi.federation.lookup.TreeLister;
import io.kintsugi.federation.maintenance.ReplicaHealPlan.Need;
import io.kintsugi.federation.registry.TreePathMapper;
import io.kintsugi.federation.write.PerKeyTaskQueue;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Mirrors trees whose policy is `equal`: walks all keys and copies the primary replica to each
/// source where the file is missing or differs.
///
/// A pass aborts if an origin is unreachable, because missing files cannot be identified then.
public final class ReplicaSynchronizer {
  private static final Logger LOG = LoggerFactory.getLogger(ReplicaSynchronizer.class);
  private static final Duration REST_MAX = Duration.ofDays(1);
  private static final int PAGE = 200;

  private final TreeMaintenanceContext trees;
  private final FileMetadataLoader records;
  private final BackgroundFileHasher hasher;
  private final PerKeyTaskQueue turns;
  private final RuntimeEnvironment env;
  private final Map<String, ReplicaSyncProgress> passes = new HashMap<>();

  private final PerKeyBackoff rests;

  public ReplicaSynchronizer(
      TreeMaintenanceContext trees,
      FileMetadataLoader records,
      BackgroundFileHasher hasher,
      PerKeyTaskQueue turns) {
    this.turns = turns;
    this.trees = trees;
    this.records = records;
    this.hasher = hasher;
    env = trees.env();
    rests = new PerKeyBackoff(env::nanos, REST_MAX);
  }

  public void start(long tickMillis) {
    env.every(Duration.ofMillis(tickMillis), this::consider);
  }

  private static boolean isWanted(Tree tree) {
    return tree.cared().mirror().equals(Care.EQUAL);
  }

  private void consider() {
    var now = env.clock().instant();
    for (var tree : trees.forest().known()) {
      var pass = passes.get(tree.name());
      if (isWanted(tree) && (pass == null || pass.isDue(tree, now))) {
        begin(tree);
      }
    }
    passes
        .keySet()
        .removeIf(
            name -> trees.forest().known().stream().noneMatch(tree -> tree.name().equals(name)));
  }

  /// Clears the backoff and starts a pass, or schedules one to follow the running pass.
  public void hasten(Tree tree) {
    if (!isWanted(tree)) {
      return;
    }
    rests.clear();
    var pass = passes.get(tree.name());
    if (pass != null && pass.ended == null) {
      pass.again = true;
    } else {
      begin(tree);
    }
  }

  public @Nullable Mirroring told(Tree tree) {
    var pass = passes.get(tree.name());
    return pass == null || !isWanted(tree) ? null : pass.told();
  }

  public boolean isBusy() {
    return passes.values().stream().anyMatch(pass -> pass.ended == null);
  }

  private void begin(Tree tree) {
    var pass = new ReplicaSyncProgress(tree, env.clock().instant());
    var before = passes.put(tree.name(), pass);
    if (before == null || !before.tree.equals(tree)) {
      rests.clear();
    }
    Promise<Void> over = Promise.promise();
    pages(pass, null, over);
    over.future()
        .onFailure(cause -> {
          pass.broken = true;
          pass.reason = KintsugiException.from(cause).text();
        })
        .onComplete(_ -> {
          pass.ended = env.clock().instant();
          if (pass.brought > 0 || pass.left > 0 || pass.reason != null) {
            LOG.info(
                "Mirror pass finished: tree={} keys={} synced={} sizeBytes={} sentBytes={} failed={} error={}",
                tree.name(),
                pass.keys,
                pass.brought,
                pass.sizeBytes,
                pass.sentBytes,
                pass.left,
                pass.reason);
          }
        });
  }

  private void pages(ReplicaSyncProgress pass, @Nullable String after, Promise<Void> over) {
    page(pass, after)
        .onSuccess(next -> {
          if (next.after() == null) {
            over.complete();
          } else {
            pages(pass, next.after(), over);
          }
        })
        .onFailure(over::fail);
  }

  private record Next(@Nullable String after) {}

  private Future<Next> page(ReplicaSyncProgress pass, @Nullable String after) {
    if (trees.forest().known().stream().noneMatch(pass.tree::equals)) {
      return Future.failedFuture(
          KintsugiException.of(FailureCode.CANCELLED, "The tree definition changed"));
    }
    var request = new ListEntries(pass.tree.name(), "", null, after, PAGE);
    var listing =
        new TreeLister(env, trees.origins(), trees.finder(), records, hasher, pass.tree, request);
    return listing
        .page()
        .compose(page -> {
          if (!page.complete()) {
            var silent = page.silent().getFirst();
            var why = silent.originId() + ": " + silent.reason();
            if (listing.isSourceSilent()) {
              return Future.failedFuture(KintsugiException.of(FailureCode.UNAVAILABLE, why));
            }
            pass.reason = why;
            // Unreadable directories are safe to pass: each key is looked up again before it is
            // copied.
          }
          return entries(pass, page.entries().iterator()).map(new Next(page.next()));
        });
  }

  private Future<Void> entries(ReplicaSyncProgress pass, Iterator<Entry> entries) {
    while (entries.hasNext()) {
      if (trees.forest().known().stream().noneMatch(pass.tree::equals)) {
        return Future.failedFuture(
            KintsugiException.of(FailureCode.CANCELLED, "The tree definition changed"));
      }
      var entry = entries.next();
      var id = pass.tree.name() + "/" + entry.key();
      pass.keys++;
      if (isEqual(pass.tree, entry)) {
        rests.end(id);
        continue;
      }
      var rested = rests.reason(id);
      if (rested != null && !rests.isOver(id)) {
        pass.failed(rested);
        pass.rests(rests.left(id));
        continue;
      }
      return attempt(pass, entry.key(), id).compose(_ -> entries(pass, entries));
    }
    return Future.succeededFuture();
  }

  /// A key that fails is retried with backoff and does not stop the pass.
  private Future<Void> attempt(ReplicaSyncProgress pass, String key, String id) {
    long before = pass.left;
    // Serialize with client changes, so that a concurrently deleted file is not resurrected.
    return turns
        .alone(pass.tree.name(), key, () -> key(pass, key))
        .recover(cause -> {
          pass.failed(key + ": " + KintsugiException.from(cause).text());
          return Future.succeededFuture();
        })
        .onSuccess(_ -> {
          var why = pass.reason;
          if (pass.left == before || why == null) {
            rests.end(id);
          } else {
            rests.begin(id, why);
            pass.rests(rests.left(id));
          }
        });
  }

  private static boolean isEqual(Tree tree, Entry entry) {
    return entry.copies().size() == tree.sources().size()
        && entry.copies().stream()
            .allMatch(copy ->
                copy.relation().equals(Copy.SAME)
                    || (copy.relation().equals(Copy.CHOSEN) && copy.sha256() != null));
  }

  private Future<Void> key(ReplicaSyncProgress pass, String key) {
    return trees
        .finder()
        .copies(pass.tree, key)
        .compose(found -> {
          if (!found.silent().isEmpty()) {
            return Future.failedFuture(
                FileLocator.unknown(pass.tree, "Not all origins are reachable", found.silent()));
          }
          if (found.deed() != null) {
            // The write intent replayer propagates this change.
            return Future.succeededFuture();
          }
          var versions = FileContentVersion.of(found.seen(), pass.tree.conflicts());
          if (versions.isEmpty() || versions.getFirst().lead().isRotten()) {
            return Future.succeededFuture();
          }
          var lead = versions.getFirst().lead();
          return sha256(pass, lead)
              .compose(sha256 ->
                  sources(
                      new Making(pass, key, lead, sha256, found.seen()),
                      pass.tree.sources().iterator()));
        });
  }

  /// A key being synchronized, and the content that all its replicas should have.
  private record Making(
      ReplicaSyncProgress pass,
      String key,
      FileReplica lead,
      String sha256,
      List<FileReplica> copies) {}

  /// Returns the replica's hash, reading the file if necessary. Fails if it is corrupt.
  private Future<String> sha256(ReplicaSyncProgress pass, FileReplica copy) {
    var known = copy.sha256();
    return known != null
        ? Future.succeededFuture(known)
        : trees
            .proving()
            .proveNow(copy, pass.tree.cared().bytesPerSecond())
            .map(record -> {
              if (record.rotSha256() != null) {
                throw KintsugiException.of(
                    FailureCode.CORRUPT, "Replica is corrupt on " + copy.source().originId());
              }
              return record.sha256();
            });
  }

  private Future<Void> sources(Making making, Iterator<Source> sources) {
    if (!sources.hasNext()) {
      return Future.succeededFuture();
    }
    var source = sources.next();
    return source(
            making,
            source,
            ReplicaHealPlan.of(source, making.copies(), making.lead(), making.sha256()))
        .recover(cause -> {
          making
              .pass()
              .failed(
                  "%s on %s: %s"
                      .formatted(
                          making.key(), source.originId(), KintsugiException.from(cause).text()));
          return Future.succeededFuture();
        })
        .compose(_ -> sources(making, sources));
  }

  private Future<Void> source(Making making, Source source, Need need) {
    return switch (need) {
      case Need.Nothing(), Need.Mended() -> Future.succeededFuture();
      case Need.Reading(var copy) ->
          sha256(making.pass(), copy)
              .compose(sha256 ->
                  sha256.equals(making.sha256())
                      ? Future.succeededFuture()
                      : bring(making, source, copy, true));
      case Need.Bringing(var over, var keep) -> bring(making, source, over, keep);
    };
  }

  private Future<Void> bring(
      Making making, Source source, @Nullable FileReplica over, boolean keep) {
    var path = TreePathMapper.of(source, making.key());
    var order = new FileSyncClient.Order(source, path, over, keep, making.lead(), Trust.RECIPES);
    long rate = making.pass().tree.cared().bytesPerSecond();
    return proven(making, rate)
        .compose(_ -> trees.refresh().run(order, rate))
        .compose(told ->
            told.outcome() == Outcome.SAME
                // The hashes differ, so a cached chunk index must be stale.
                ? trees.refresh().run(order.trusting(Trust.NOTHING), rate)
                : Future.succeededFuture(told))
        .compose(told ->
            noted(making, source, path, told, rate)
                .map(_ -> brought(making, source, path, over == null, told)));
  }

  /// Hashes the primary again just before copying, to avoid spreading undetected corruption.
  private Future<?> proven(Making making, long rate) {
    return trees
        .proving()
        .proveNow(making.lead(), rate)
        .map(record -> {
          if (record.rotSha256() != null || !record.sha256().equals(making.sha256())) {
            throw KintsugiException.of(
                FailureCode.CORRUPT, "The primary replica does not match its expected hash");
          }
          return record;
        });
  }

  /// Records the hash of the new replica. Without the published fingerprint, the path may already
  /// hold a newer external write, so the file is hashed instead.
  private Future<?> noted(
      Making making, Source source, String path, FileRefreshed told, long rate) {
    var originId = source.originId();
    var stamp = told.stamp();
    return stamp != null
        ? trees.proving().expect(originId, path, stamp, making.sha256())
        : trees
            .proving()
            .look(originId, path)
            .compose(
                now -> trees.proving().prove(new FileReplica(source, 0, path, now, null), rate));
  }

  private Void brought(
      Making making, Source source, String path, boolean fresh, FileRefreshed told) {
    var pass = making.pass();
    pass.brought++;
    pass.sizeBytes += told.sizeBytes();
    pass.sentBytes += told.sentBytes();
    pass.movedBytes += told.movedBytes();
    env.bus()
        .publish(
            TreeMaintenanceContract.COPY_MENDED,
            new CopyMended(
                pass.tree.name(),
                making.key(),
                source.originId(),
                path,
                fresh ? CopyMended.COPIED : CopyMended.UPDATED,
                making.lead().source().originId(),
                told.sizeBytes(),
                told.sentBytes(),
                told.movedBytes(),
                told.keptAs()));
    return null;
  }
}
