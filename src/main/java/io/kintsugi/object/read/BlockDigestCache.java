package io.kintsugi.object.read;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.kintsugi.common.ShardHeaders;
import io.kintsugi.contract.model.Segment;
import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.stream.BufferLease;
import io.kintsugi.core.stream.ZeroCopyBuffers;
import io.kintsugi.format.ShardDigest;
import io.kintsugi.format.ShardHeader;
import io.kintsugi.format.StoragePaths;
import io.kintsugi.format.WriteId;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.time.Duration;

/// Verifies whole untagged shards against the catalog and remembers the digests of their blocks.
///
/// Only the SHA-256 of the whole shard authenticates an untagged block. A multipart copy reads many
/// ranges of one segment, and would otherwise read all of it for each part.
public final class BlockDigestCache {
  /// Enough for 16 GiB of shards.
  private static final int MAX_BYTES = 2 << 20;

  private static final int ENTRY_OVERHEAD_BYTES = 512;
  private static final Duration IDLE_TIME = Duration.ofMinutes(10);

  private final RuntimeEnvironment env;
  private final Cache<ShardKey, Future<BlockDigests>> cache;

  private record ShardKey(String path, int blocks) {
    int entryBytes() {
      return ENTRY_OVERHEAD_BYTES + blocks * BlockDigests.BYTES_PER_BLOCK;
    }
  }

  public BlockDigestCache(RuntimeEnvironment env) {
    this.env = env;
    cache =
        Caffeine.newBuilder()
            .ticker(env::nanos)
            .executor(Runnable::run)
            .expireAfterAccess(IDLE_TIME)
            .maximumWeight(MAX_BYTES)
            .<ShardKey, Future<BlockDigests>>weigher((key, _) -> key.entryBytes())
            .build();
  }

  /// Fails with the origin's error, or `CORRUPT` if the shard does not match the catalog.
  Future<BlockDigests> get(Segment segment, ShardLocation location) {
    var header = ShardHeaders.of(segment, location.index());
    var path =
        StoragePaths.shardPath(
            header.writeId(), location.index(), WriteId.parse(location.attemptId()));
    var key = new ShardKey(path, header.blocks());
    return cache
        .get(key, _ -> read(segment, location, header, path))
        .onFailure(_ -> cache.invalidate(key));
  }

  private Future<BlockDigests> read(
      Segment segment, ShardLocation location, ShardHeader header, String path) {
    var blocks = new ShardBlockStream.BlockRange(0, header.blocks() - 1, false);
    var stream = new ShardBlockStream(env, segment, header.layout(), location, path, blocks);
    var pass = new HashingPass(stream, header, segment.shardSha256().get(location.index()));
    pass.hashFrom(0);
    return pass.done.future().onComplete(_ -> stream.close());
  }

  private final class HashingPass {
    private final ShardBlockStream stream;
    private final int blocks;
    private final String expectedSha256;
    private final ShardDigest shardDigest;
    private final BlockDigests blockDigests;
    private final Promise<BlockDigests> done = Promise.promise();

    HashingPass(ShardBlockStream stream, ShardHeader header, String expectedSha256) {
      this.stream = stream;
      this.expectedSha256 = expectedSha256;
      blocks = header.blocks();
      shardDigest = new ShardDigest(header);
      blockDigests = new BlockDigests(blocks);
    }

    void hashFrom(int number) {
      if (number < blocks) {
        stream
            .readBlock(number)
            .compose(block -> env.compute(() -> hash(number, block)))
            .onSuccess(BufferLease::release)
            .onSuccess(_ -> hashFrom(number + 1))
            .onFailure(done::fail);
      } else if (shardDigest.finish().equals(expectedSha256)) {
        done.complete(blockDigests);
      } else {
        done.fail(
            KintsugiException.of(FailureCode.CORRUPT, "Shard does not match the manifest hash"));
      }
    }

    private Buffer hash(int number, Buffer block) {
      var bytes = ZeroCopyBuffers.view(block);
      shardDigest.update(bytes);
      blockDigests.put(number, bytes);
      return block;
    }
  }
}
