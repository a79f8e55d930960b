package io.kintsugi.storage.object.read;

import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.origin.IoClass;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ReadShard;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.format.ErasureGeometry;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.SegmentManifest;
import io.kintsugi.core.format.ShardDigest;
import io.kintsugi.core.format.ShardFooter;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.core.stream.StreamTransport;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;

/// Reads a segment's manifest from a shard footer and verifies it against the digest in the
/// catalog.
public final class ManifestReader {
  private final RuntimeEnvironment env;
  private final KeyRing keys;

  public ManifestReader(RuntimeEnvironment env, KeyRing keys) {
    this.env = env;
    this.keys = keys;
  }

  /// Returns the manifest from the first shard with an intact footer, or fails with `UNAVAILABLE`.
  public Future<SegmentManifest> read(Segment segment) {
    var unavailable =
        KintsugiException.unavailable("Cannot read the segment manifest from any shard");
    Future<SegmentManifest> manifest = Future.failedFuture("The segment has no durable shard");
    for (var location : segment.locations()) {
      if (location.durable()) {
        manifest =
            manifest.recover(
                _ -> readFooter(segment, location).map(footer -> decode(segment, footer)));
      }
    }
    return manifest.recover(cause -> Future.failedFuture(unavailable.withCause(cause)));
  }

  private Future<byte[]> readFooter(Segment segment, ShardLocation location) {
    var geometry = new ErasureGeometry(segment.layout().k(), segment.layout().m());
    long from = new StripeLayout(geometry, segment.sizeBytes()).footerOffset();
    var name = StoragePaths.shardPath(segment.writeId(), location.index(), location.attemptId());
    Promise<byte[]> promise = Promise.promise();
    var bytes = Buffer.buffer(segment.footerBytes());
    var source = env.streams().listen(StreamTransport.SHARD_WINDOW_BYTES);
    source.exceptionHandler(promise::tryFail);
    source.endHandler(_ -> promise.tryComplete(bytes.getBytes()));
    source.handler(bytes::appendBuffer);
    var request =
        new ReadShard(
            name,
            location.incarnation(),
            from,
            segment.footerBytes(),
            source.ticket(),
            location.packed(),
            true,
            false,
            IoClass.REPAIR);
    env.bus()
        .request(OriginContract.READ_SHARD.at(location.originId()), request)
        .onFailure(cause -> {
          source.cancel(KintsugiException.from(cause));
          promise.tryFail(cause);
        });
    return promise.future();
  }

  private SegmentManifest decode(Segment segment, byte[] footer) {
    boolean matchesCatalog = ShardDigest.ofFooter(footer).equals(segment.footerSha256());
    if (matchesCatalog
        && ShardFooter.decode(footer, keys) instanceof ShardFooter.Decoded.Ok(var manifest)) {
      return manifest;
    }
    throw KintsugiException.of(FailureCode.CORRUPT, "The shard footer does not match the catalog");
  }
}
