package io.kintsugi.maintenance.heal.repair;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.ShardDigest;
import io.kintsugi.core.format.ShardHeader;
import io.kintsugi.core.stream.BufferLease;
import io.kintsugi.core.stream.ZeroCopyBuffers;
import io.kintsugi.maintenance.heal.throttle.HealThrottle;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Streams k source shards through the erasure decoder into all target shards in one pass, holding
/// only a few stripes in memory.
final class ShardReconstructor {
  private static final Logger LOG = LoggerFactory.getLogger(ShardReconstructor.class);

  private final RuntimeEnvironment env;
  private final ShardHeader header;
  private final ClusterKey key;
  private final Map<Integer, SourceShardReader> sources;
  private final Map<Integer, ShardDigest> sourceDigests = new HashMap<>();
  private final List<ShardTarget> targets;
  private final FooterSource footerSource;
  private final List<String> shardSha256;
  private final int maxStripesPerStep;
  private final HealThrottle throttle;
  private final RepairPacing pacing;
  private final Promise<Outcome> promise = Promise.promise();
  private int nextStripe;
  private boolean ended;

  /// Supplies the verified footer once all blocks have been read.
  interface FooterSource {
    Future<byte[]> get(Collection<SourceShardReader> sources);
  }

  /// The result of a pass, by shard index.
  ///
  /// @param badSources sources that were unreadable or had corrupt blocks
  /// @param mismatched targets that did not match the manifest hash although all source blocks were
  ///   valid
  /// @param failedTargets targets that could not be written
  /// @param written targets that are durable on their origins
  record Outcome(
      Set<Integer> badSources,
      Set<Integer> mismatched,
      Set<Integer> failedTargets,
      List<ShardTarget> written) {
    Outcome {
      badSources = Set.copyOf(badSources);
      failedTargets = Set.copyOf(failedTargets);
      mismatched = Set.copyOf(mismatched);
      written = List.copyOf(written);
    }
  }

  /// @param hashSources whether to compare the sources with their manifest hashes as well
  ShardReconstructor(
      RuntimeEnvironment env,
      ShardHeader header,
      ClusterKey key,
      Map<Integer, SourceShardReader> sources,
      List<ShardTarget> targets,
      FooterSource footerSource,
      List<String> shardSha256,
      boolean hashSources,
      int maxStripesPerStep,
      HealThrottle throttle,
      RepairPacing pacing) {
    this.env = env;
    this.header = header;
    this.key = key;
    this.sources = new TreeMap<>(sources);
    this.targets = targets;
    this.footerSource = footerSource;
    this.shardSha256 = shardSha256;
    this.maxStripesPerStep = maxStripesPerStep;
    this.throttle = throttle;
    this.pacing = pacing;
    if (hashSources) {
      sources
          .keySet()
          .forEach(index -> sourceDigests.put(index, new ShardDigest(header.withIndex(index))));
    }
  }

  /// Runs the pass. Never fails; errors are reported in the outcome.
  Future<Outcome> run() {
    readNextStripes();
    return promise.future();
  }

  /// Aborts the pass and reports sources with a pending read as bad.
  void abort() {
    var stalledSources = new HashSet<Integer>();
    sources.forEach((index, reader) -> {
      if (reader.hasPendingRead()) {
        stalledSources.add(index);
      }
    });
    fail(stalledSources);
  }

  private List<ShardTarget> activeTargets() {
    return targets.stream().filter(target -> target.failure() == null).toList();
  }

  private void readNextStripes() {
    if (ended) {
      return;
    }
    if (activeTargets().isEmpty()) {
      fail(Set.of());
      return;
    }
    if (nextStripe == header.blocks()) {
      footerSource.get(sources.values()).onComplete(this::verifyAndSeal, _ -> fail(Set.of()));
      return;
    }
    int firstStripe = nextStripe;
    nextStripe = Math.min(header.blocks(), firstStripe + maxStripesPerStep);
    var lengths =
        IntStream.range(firstStripe, nextStripe).mapToObj(header.layout()::blockBytes).toList();
    long bytes = lengths.stream().mapToLong(Integer::longValue).sum();
    var permits =
        Stream.concat(
                sources.values().stream()
                    .map(source -> throttle.acquireRead(source.originId(), bytes)),
                activeTargets().stream()
                    .map(target -> throttle.acquire(target.location().originId(), bytes)))
            .toList();
    Future.all(permits).onSuccess(_ -> readStripes(firstStripe, lengths));
  }

  private void readStripes(int firstStripe, List<Integer> lengths) {
    if (ended) {
      return;
    }
    var blocks = new HashMap<Integer, List<Buffer>>();
    var failed = new HashSet<Integer>();
    var reads = new ArrayList<Future<?>>();
    sources.forEach((index, reader) ->
        reads.add(
            reader
                .read(lengths)
                .onSuccess(read -> blocks.put(index, read))
                .onFailure(_ -> failed.add(index))));
    Future.join(reads)
        .onComplete(_ -> {
          if (failed.isEmpty()) {
            rebuildStripes(firstStripe, blocks);
          } else {
            releaseBuffers(blocks);
            fail(failed);
          }
        });
  }

  private void rebuildStripes(int firstStripe, Map<Integer, List<Buffer>> blocks) {
    if (ended) {
      releaseBuffers(blocks);
      return;
    }
    var digests = new HashMap<Integer, ShardDigest>();
    activeTargets().forEach(target -> digests.put(target.index(), target.digest()));
    env.compute(
            () -> {
              hashSources(blocks);
              return StripeReconstructor.rebuild(header, key, firstStripe, blocks, digests);
            })
        .onComplete(_ -> releaseBuffers(blocks))
        .onSuccess(rebuilt -> {
          if (!rebuilt.corruptSources().isEmpty()) {
            fail(Set.copyOf(rebuilt.corruptSources()));
            return;
          }
          writeBlocks(rebuilt.blocks());
        })
        .onFailure(cause -> {
          LOG.error("Failed to reconstruct stripe={}", firstStripe, cause);
          fail(Set.of());
        });
  }

  private void hashSources(Map<Integer, List<Buffer>> blocks) {
    sourceDigests.forEach((index, digest) ->
        blocks
            .getOrDefault(index, List.of())
            .forEach(block -> digest.update(ZeroCopyBuffers.view(block))));
  }

  private static void releaseBuffers(Map<Integer, List<Buffer>> blocks) {
    blocks.values().forEach(read -> read.forEach(BufferLease::release));
  }

  private void writeBlocks(Map<Integer, List<byte[]>> blocks) {
    if (ended) {
      return;
    }
    var writes = new ArrayList<Future<Void>>();
    for (var target : activeTargets()) {
      var rebuilt = blocks.getOrDefault(target.index(), List.of());
      writes.add(target.send(rebuilt));
    }
    if (writes.stream().anyMatch(write -> !write.isComplete())) {
      pacing.onBuffered();
    }
    Future.all(writes).onComplete(_ -> readNextStripes());
  }

  /// Writes the footer only to targets that match their manifest hash.
  private void verifyAndSeal(byte[] footer) {
    if (ended) {
      return;
    }
    CrashPoint.HEAL_READ.hit();
    var forged = new HashSet<Integer>();
    sourceDigests.forEach((index, digest) -> {
      if (!digest.finish().equals(shardSha256.get(index))) {
        forged.add(index);
      }
    });
    if (!forged.isEmpty()) {
      fail(forged);
      return;
    }
    sources.values().forEach(SourceShardReader::cancel);
    var mismatched = new HashSet<Integer>();
    var sealed = new ArrayList<Future<Void>>();
    for (var target : activeTargets()) {
      if (target.finishChecksum().equals(shardSha256.get(target.index()))) {
        sealed.add(target.seal(footer));
      } else {
        mismatched.add(target.index());
        target.abandon(
            KintsugiException.of(
                FailureCode.CORRUPT, "Rebuilt shard does not match the manifest hash"));
      }
    }
    pacing.onSourcesRead();
    Future.all(sealed)
        .onComplete(_ -> {
          var failed = new HashSet<>(failedTargets());
          failed.removeAll(mismatched);
          complete(new Outcome(Set.of(), mismatched, failed, activeTargets()));
        });
  }

  private void fail(Set<Integer> badSources) {
    var reason = KintsugiException.cancelled("Shard reconstruction was aborted");
    var failed = failedTargets();
    sources.values().forEach(SourceShardReader::cancel);
    targets.forEach(target -> target.abandon(reason));
    complete(new Outcome(badSources, Set.of(), failed, List.of()));
  }

  private Set<Integer> failedTargets() {
    return targets.stream()
        .filter(target -> target.failure() != null)
        .map(ShardTarget::index)
        .collect(Collectors.toSet());
  }

  private void complete(Outcome outcome) {
    ended = true;
    promise.tryComplete(outcome);
  }
}
