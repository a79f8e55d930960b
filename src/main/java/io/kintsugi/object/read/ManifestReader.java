package io.kintsugi.object.read;

import io.kintsugi.contract.model.Segment;
import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ReadShard;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.stream.StreamTransport;
import io.kintsugi.format.ErasureGeometry;
import io.kintsugi.format.KeyRing;
import io.kintsugi.format.SegmentManifest;
import io.kintsugi.format.ShardDigest;
import io.kintsugi.format.ShardFooter;
import io.kintsugi.format.StoragePaths;
import io.kintsugi.format.StripeLayout;
import io.kintsugi.format.WriteId;
import io.kintsugi.object.support.DataPathContext;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.util.List;

/// Reads a segment's manifest from a shard footer and verifies it against the digest in the
/// catalog.
public final class ManifestReader {
  private final DataPathContext shop;

  public ManifestReader(DataPathContext shop) {
    this.shop = shop;
  }

  /// Returns the manifest from the first shard with an intact footer, or fails with `UNAVAILABLE`.
  public Future<SegmentManifest> read(Segment segment) {
    return read(segment, segment.locations().stream().filter(ShardLocation::landed).toList(), 0);
  }

  private Future<SegmentManifest> read(Segment segment, List<ShardLocation> places, int at) {
    if (at == places.size()) {
      return Future.failedFuture(
          KintsugiException.of(FailureCode.UNAVAILABLE, "Cannot read the segment manifest from any shard"));
    }
    return footer(segment, places.get(at))
        .map(footer -> decode(segment, footer))
        .recover(_ -> read(segment, places, at + 1));
  }

  private Future<byte[]> footer(Segment segment, ShardLocation at) {
    var geometry = new ErasureGeometry(segment.layout().k(), segment.layout().m());
    long from = new StripeLayout(geometry, segment.sizeBytes()).footerOffset();
    var name =
        StoragePaths.shard(
            WriteId.parse(segment.writeId()), at.index(), WriteId.parse(at.attemptId()));
    Promise<byte[]> read = Promise.promise();
    var bytes = Buffer.buffer(segment.footerBytes());
    var source = shop.env().streams().await(StreamTransport.SHARD_WINDOW_BYTES);
    source.exceptionHandler(read::tryFail);
    source.endHandler(_ -> read.tryComplete(bytes.getBytes()));
    source.handler(bytes::appendBuffer);
    var request =
        new ReadShard(
            name,
            at.incarnation(),
            from,
            segment.footerBytes(),
            source.ticket(),
            at.packed(),
            false,
            false);
    shop.env()
        .bus()
        .request(OriginContract.READ_SHARD.at(at.originId()), request)
        .onFailure(cause -> {
          source.cancel(KintsugiException.from(cause));
          read.tryFail(cause);
        });
    return read.future();
  }

  private SegmentManifest decode(Segment segment, byte[] footer) {
    boolean committed = ShardDigest.ofFooter(footer).equals(segment.footerSha256());
    if (committed
        && ShardFooter.decode(footer, KeyRing.of(shop.key()))
            instanceof ShardFooter.Decoded.Ok(var known)) {
      return known;
    }
    throw KintsugiException.of(FailureCode.CORRUPT, "The shard footer does not match the catalog");
  }
}
