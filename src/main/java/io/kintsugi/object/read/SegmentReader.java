package io.kintsugi.object.read;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.FindObject;
import io.kintsugi.contract.catalog.CatalogContract.ObjectEntry;
import io.kintsugi.contract.catalog.CatalogContract.Wanted;
import io.kintsugi.contract.model.Segment;
import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.contract.model.ShardStatus;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.format.ErasureGeometry;
import io.kintsugi.format.StoragePaths;
import io.kintsugi.format.StripeLayout;
import io.kintsugi.format.WriteId;
import io.kintsugi.object.support.DataPathContext;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Reads a byte range of one segment. It holds the shard streams and replica state that the
/// segment's stripe readers share.
final class SegmentReader {
  private final DataPathContext shop;
  private final FindObject object;
  private final Segment segment;
  private final WriteId writeId;
  private final StripeLayout.Range range;
  private final ReadDamageReporter damage;
  private final List<ShardReplica> copies = new ArrayList<>();
  private @Nullable Future<Set<String>> asking;
  private boolean closed;

  SegmentReader(
      DataPathContext shop,
      ObjectEntry entry,
      SegmentRangeResolver.Piece piece,
      ReadDamageReporter damage) {
    this.shop = shop;
    this.damage = damage;
    segment = piece.segment();
    var own = new Wanted(segment.offset(), segment.offset() + segment.sizeBytes() - 1, null);
    object = new FindObject(entry.bucket(), entry.key(), entry.versionId(), own);
    writeId = WriteId.parse(segment.writeId());
    var geometry = new ErasureGeometry(segment.layout().k(), segment.layout().m());
    range =
        new StripeLayout(geometry, segment.sizeBytes()).range(piece.offset(), piece.lengthBytes());
    segment.locations().forEach(at -> copies.add(new ShardReplica(at)));
  }

  StripeLayout.Range range() {
    return range;
  }

  WriteId writeId() {
    return writeId;
  }

  List<ShardReplica> copies() {
    return copies;
  }

  /// Returns false if the replica was never durable, failed permanently or is on a replaced origin.
  boolean isThere(ShardReplica copy) {
    return copy.at().landed() && copy.lost() == null && !shop.origins().isGone(copy.at());
  }

  boolean isUnderWay(ShardReplica copy, int stripe) {
    return copy.feeds().stream().anyMatch(feed -> feed.covers(stripe));
  }

  Future<List<io.vertx.core.buffer.Buffer>> read(int stripe) {
    return new StripeReader(shop, this, stripe).read();
  }

  /// Reads an unverified block. A failure is recorded on the replica before it is returned.
  ///
  /// @param lastResort true if no other replica can supply the block
  Future<byte[]> block(ShardReplica copy, int stripe, boolean lastResort) {
    return feed(copy, stripe, lastResort)
        .block(stripe)
        .recover(cause ->
            note(copy, KintsugiException.from(cause)).compose(_ -> Future.failedFuture(cause)));
  }

  private ShardBlockStream feed(ShardReplica copy, int stripe, boolean lastResort) {
    int last = lastStripe(copy, stripe);
    copy.dropBehind(stripe);
    for (var feed : copy.feeds()) {
      if (feed.covers(stripe)) {
        return feed;
      }
      if (feed.firstAhead() > stripe) {
        last = Math.min(last, feed.firstAhead() - 1);
      }
    }
    var at = copy.at();
    var name = StoragePaths.shard(writeId, at.index(), WriteId.parse(at.attemptId()));
    var wanted = new ShardBlockStream.Wanted(stripe, Math.max(last, stripe), lastResort);
    var feed = new ShardBlockStream(shop.env(), segment, range.striping(), at, name, wanted);
    copy.feeds().add(feed);
    return feed;
  }

  /// Returns the last stripe that needs this shard. The range may end before the shard's cell in
  /// the final stripe.
  private int lastStripe(ShardReplica copy, int stripe) {
    int last = range.lastStripe();
    int k = range.striping().geometry().k();
    int index = copy.at().index();
    boolean unneeded = k > 1 && index < k && index > range.lastShard(last) && last > stripe;
    return unneeded ? last - 1 : last;
  }

  private Future<Void> note(ShardReplica copy, KintsugiException failure) {
    if (closed || copy.lost() != null) {
      return Future.succeededFuture();
    }
    return switch (failure.code()) {
      case NOT_FOUND -> stillNamed(copy).onSuccess(named -> missing(copy, named)).mapEmpty();
      case CORRUPT, INVALID_RANGE -> {
        copy.lose(ShardStatus.CORRUPT);
        damaged(copy, ShardStatus.CORRUPT, failure.text());
        yield Future.succeededFuture();
      }
      default -> {
        copy.suspect();
        yield Future.succeededFuture();
      }
    };
  }

  private void missing(ShardReplica copy, boolean named) {
    copy.lose(named ? ShardStatus.MISSING : ShardStatus.UNKNOWN);
    if (named) {
      damaged(copy, ShardStatus.MISSING, "shard not found at its catalog location");
    }
  }

  void damaged(ShardReplica copy, ShardStatus evidence, String detail) {
    damage.met(segment.writeId(), copy.at(), evidence, detail);
  }

  /// Reloads the locations from the catalog, because a heal may have moved the shard. New replicas
  /// become available to this read.
  private Future<Boolean> stillNamed(ShardReplica copy) {
    var pending = asking;
    if (pending == null) {
      pending =
          shop.env()
              .bus()
              .request(CatalogContract.FIND_OBJECT, object)
              .map(this::merge)
              .recover(cause ->
                  KintsugiException.from(cause).is(FailureCode.NOT_FOUND)
                      ? Future.succeededFuture(Set.of())
                      : Future.failedFuture(cause));
      asking = pending;
      pending.onComplete(_ -> asking = null);
    }
    // If the lookup fails, the shard is not reported as missing.
    return pending.map(names -> names.contains(copy.at().attemptId())).otherwise(false);
  }

  private Set<String> merge(ObjectEntry entry) {
    var rows =
        entry.segments().stream()
            .filter(row -> row.writeId().equals(segment.writeId()))
            .flatMap(row -> row.locations().stream())
            .toList();
    var known = copies.stream().map(copy -> copy.at().attemptId()).collect(Collectors.toSet());
    rows.stream()
        .filter(at -> !known.contains(at.attemptId()))
        .forEach(at -> copies.add(new ShardReplica(at)));
    return rows.stream().map(ShardLocation::attemptId).collect(Collectors.toUnmodifiableSet());
  }

  boolean isClosed() {
    return closed;
  }

  void close() {
    closed = true;
    copies.forEach(copy -> copy.feeds().forEach(ShardBlockStream::close));
  }
}
