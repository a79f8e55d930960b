package io.kintsugi.object;

import io.kintsugi.common.PlacementHash;
import io.kintsugi.common.WriteSession;
import io.kintsugi.contract.ObjectContract.Relaid;
import io.kintsugi.contract.ObjectContract.RelaySegment;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogContract.ObjectEntry;
import io.kintsugi.contract.catalog.CatalogRestripeContract;
import io.kintsugi.contract.catalog.CatalogRestripeContract.SegmentSwapped;
import io.kintsugi.contract.catalog.CatalogRestripeContract.SwapSegment;
import io.kintsugi.contract.model.ErasureLayout;
import io.kintsugi.contract.model.ObjectInfo;
import io.kintsugi.contract.model.Segment;
import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.contract.model.ShardStatus;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.Depth;
import io.kintsugi.contract.origin.OriginContract.OriginRef;
import io.kintsugi.contract.origin.OriginContract.Place;
import io.kintsugi.contract.origin.OriginContract.VerifyShard;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.format.ErasureGeometry;
import io.kintsugi.format.PartialManifest;
import io.kintsugi.format.SegmentManifest;
import io.kintsugi.format.StoragePaths;
import io.kintsugi.format.StripeLayout;
import io.kintsugi.format.WriteId;
import io.kintsugi.object.read.ManifestReader;
import io.kintsugi.object.read.ObjectDataReader;
import io.kintsugi.object.support.DataPathContext;
import io.kintsugi.object.support.DeadlineRetry;
import io.kintsugi.object.write.EtagHasher;
import io.kintsugi.object.write.RedundancyPolicy;
import io.kintsugi.object.write.SegmentSink;
import io.kintsugi.object.write.SmallSegmentWriter;
import io.kintsugi.object.write.StripedSegmentWriter;
import io.kintsugi.object.write.WriteLayoutDecision;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.util.List;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Rewrites a segment that has fewer shards or replicas than its bucket requires.
///
/// The new segment has the same data and manifest, but a new layout and write id. It is read back
/// before the catalog swaps it in. The old segment remains until the GC grace period after the swap
/// has passed.
final class RestripeHandler {
  private static final Logger LOG = LoggerFactory.getLogger(RestripeHandler.class);
  private static final int STRIPES_HELD = 4;
  private static final int FOOTER_GUESS_BYTES = 1024;

  /// Restriping never degrades the layout, because the result might be no wider than the original.
  private static final String REFUSE = "refuse";

  private final DataPathContext shop;
  private final ManifestReader manifests;

  RestripeHandler(DataPathContext shop) {
    this.shop = shop;
    manifests = new ManifestReader(shop);
  }

  Future<Relaid> relay(RelaySegment request) {
    return shop.origins()
        .ready()
        .compose(_ -> shop.buckets().get(request.bucket()))
        .compose(bucket -> {
          var kept = RedundancyPolicy.of(bucket);
          var geometry = kept.geometry(request.segment().sizeBytes());
          var wanted = new ErasureLayout(geometry.k(), geometry.m());
          return isWideEnough(request, wanted)
              ? Future.succeededFuture(new Relaid(Relaid.UNNEEDED))
              : manifests
                  .read(request.segment())
                  .compose(manifest -> place(request, kept, wanted, manifest));
        });
  }

  /// For replicated segments, counts the actual locations, because some replicas may have been
  /// dropped.
  private static boolean isWideEnough(RelaySegment request, ErasureLayout wanted) {
    var segment = request.segment();
    var layout = segment.layout();
    return wanted.shards() <= (layout.k() == 1 ? segment.locations().size() : layout.shards());
  }

  private Future<Relaid> place(
      RelaySegment request, RedundancyPolicy kept, ErasureLayout wanted, SegmentManifest manifest) {
    var segment = request.segment();
    long spread = kept.isByKey() ? keySpread(manifest) : WriteId.parse(segment.writeId()).counter();
    var question =
        new Place(
            wanted.shards(),
            List.of(),
            kept.bucket().strategy(),
            new StripeLayout(new ErasureGeometry(wanted.k(), wanted.m()), segment.sizeBytes())
                .shardFileBytes(FOOTER_GUESS_BYTES),
            spread);
    return shop.env()
        .bus()
        .request(OriginContract.PLACE, question)
        .compose(placement ->
            switch (WriteLayoutDecision.decide(wanted, REFUSE, placement)) {
              case WriteLayoutDecision.Refuse(String reason) ->
                  Future.failedFuture(
                      KintsugiException.of(FailureCode.UNAVAILABLE, reason, "what", "origins"));
              case WriteLayoutDecision.Write write ->
                  isWideEnough(request, write.layout())
                      ? Future.succeededFuture(new Relaid(Relaid.UNNEEDED))
                      : admit(
                          request,
                          new Anew(
                              kept.bucket(), manifest, safe(request, write), placement.origins()));
            });
  }

  /// The swap retires the old segment, so the new one must immediately tolerate as many losses,
  /// even if the normal write quorum is lower.
  private static WriteLayoutDecision.Write safe(
      RelaySegment request, WriteLayoutDecision.Write write) {
    var old = request.segment();
    var sound =
        old.locations().stream().filter(ShardLocation::landed).map(ShardLocation::index).distinct();
    int spare = (int) sound.count() - old.layout().k();
    var layout = write.layout();
    int needed = Math.min(layout.shards(), layout.k() + spare);
    return new WriteLayoutDecision.Write(layout, Math.max(write.needed(), needed));
  }

  /// Returns the hash of the original write. It comes from the manifest, because completing an
  /// upload renumbers its segments.
  private static long keySpread(SegmentManifest manifest) {
    var draft = manifest.draft();
    var upload = draft.upload();
    int number = draft.segment().ordinal() + (upload == null ? 0 : upload.part());
    return PlacementHash.of(draft.bucket(), draft.key(), number);
  }

  private record Anew(
      Bucket bucket,
      SegmentManifest manifest,
      WriteLayoutDecision.Write write,
      List<OriginRef> origins) {
    PartialManifest draft(WriteId writeId) {
      var old = manifest.draft();
      return new PartialManifest(
          writeId,
          old.bucket(),
          old.key(),
          old.version(),
          old.upload(),
          old.segment(),
          old.created(),
          old.attributes(),
          new ErasureGeometry(write.layout().k(), write.layout().m()));
    }
  }

  private Future<Relaid> admit(RelaySegment request, Anew anew) {
    var source = entry(request);
    int shards = anew.write().layout().shards();
    long heldBytes = (long) shards * STRIPES_HELD * StripeLayout.BLOCK_BYTES;
    return shop.admission()
        .enter(heldBytes + ObjectDataReader.memoryBytes(source, request.segment().sizeBytes()))
        .compose(permit ->
            shop.sessions()
                .take()
                .compose(session -> {
                  var hold = session.hold();
                  // Starting from a future ensures that a thrown exception also releases the
                  // reservation.
                  return Future.succeededFuture()
                      .compose(_ -> write(source, anew, hold))
                      .compose(segment -> requireWider(request, segment))
                      .onFailure(_ -> hold.release())
                      .compose(segment -> swap(request, segment, hold));
                })
                .onComplete(_ -> permit.release()));
  }

  /// Presents the segment as a single-segment object for the reader.
  private static ObjectEntry entry(RelaySegment request) {
    var segment = request.segment();
    var info =
        new ObjectInfo(segment.sizeBytes(), "", null, Map.of(), Map.of(), java.time.Instant.EPOCH);
    return new ObjectEntry(
        request.bucket(), request.key(), request.versionId(), info, List.of(segment));
  }

  /// Packed segments are placed again when they are sent, which can narrow their layout.
  private static Future<Segment> requireWider(RelaySegment request, Segment anew) {
    return isWideEnough(request, anew.layout())
        ? Future.failedFuture(
            KintsugiException.of(
                FailureCode.UNAVAILABLE,
                "Cannot widen the segment: origins became unwritable during the restripe",
                "what",
                "origins"))
        : Future.succeededFuture(anew);
  }

  private Future<Segment> write(ObjectEntry source, Anew anew, WriteSession.Hold hold) {
    var manifest = anew.manifest();
    var draft = anew.draft(hold.first());
    var sum = new EtagHasher(shop.env());
    boolean small =
        draft.geometry().k() == 1
            && draft.segment().sizeBytes() <= shop.settings().packedBytesMax();
    SegmentSink writer =
        small
            ? new SmallSegmentWriter(
                shop,
                draft,
                anew.bucket(),
                keySpread(manifest),
                hold.session(),
                sum,
                anew.write().needed())
            : new StripedSegmentWriter(
                shop, draft, anew.origins(), anew.write().needed(), hold.session(), sum);
    var reader =
        new ObjectDataReader(
            shop, source, source.segments().getFirst().offset(), source.info().sizeBytes());
    Promise<Void> fed = Promise.promise();
    advance(reader, writer, fed);
    return fed.future()
        .onComplete(_ -> reader.close())
        .compose(_ -> sum.finish())
        .compose(md5 -> requireSame(manifest, md5))
        .compose(_ -> writer.finish(manifest.etag(), manifest.partMd5()))
        .onFailure(cause -> writer.abort(KintsugiException.from(cause)))
        .compose(this::verified);
  }

  /// Compares the data with the manifest's MD5, which covers parts and single-segment objects.
  private static Future<Void> requireSame(SegmentManifest manifest, String md5) {
    var segment = manifest.draft().segment();
    var etag = segment.last() && segment.offset() == 0 ? manifest.etag() : null;
    var told = manifest.partMd5() == null ? etag : manifest.partMd5();
    return told == null || told.contains("-") || told.equals(md5)
        ? Future.succeededFuture()
        : Future.failedFuture(
            KintsugiException.of(
                FailureCode.CORRUPT, "Cannot restripe the segment: its data does not match the MD5 in its manifest"));
  }

  /// Uses callbacks because a chain of futures would grow with the segment size.
  private static void advance(ObjectDataReader reader, SegmentSink writer, Promise<Void> fed) {
    reader
        .next()
        .onSuccess(pieces -> {
          if (pieces.isEmpty()) {
            fed.complete();
          } else {
            give(pieces, 0, writer)
                .onSuccess(_ -> advance(reader, writer, fed))
                .onFailure(fed::fail);
          }
        })
        .onFailure(fed::fail);
  }

  private static Future<Void> give(List<Buffer> pieces, int at, SegmentSink writer) {
    if (at == pieces.size()) {
      return Future.succeededFuture();
    }
    writer.take(pieces.get(at), 0);
    return writer.ready().compose(_ -> give(pieces, at + 1, writer));
  }

  /// Reads back every durable shard.
  private Future<Segment> verified(Segment segment) {
    var looks =
        segment.locations().stream()
            .filter(ShardLocation::landed)
            .map(at -> look(segment, at))
            .toList();
    return Future.all(looks).map(_ -> segment);
  }

  private Future<Void> look(Segment segment, ShardLocation at) {
    var name =
        StoragePaths.shard(
            WriteId.parse(segment.writeId()), at.index(), WriteId.parse(at.attemptId()));
    return shop.env()
        .bus()
        .request(
            OriginContract.VERIFY_SHARD.at(at.originId()),
            new VerifyShard(name, at.incarnation(), Depth.DEEP, at.packed()))
        .compose(finding ->
            finding.evidence() == ShardStatus.HEALTHY
                    && segment.footerSha256().equals(finding.footerSha256())
                ? Future.succeededFuture()
                : Future.failedFuture(
                    KintsugiException.of(
                        FailureCode.UNAVAILABLE,
                        "Read-back verification failed on origin " + at.originId() + ": " + finding.evidence(),
                        "what",
                        "origin")));
  }

  private Future<Relaid> swap(RelaySegment request, Segment segment, WriteSession.Hold hold) {
    var session = hold.session();
    var question =
        new SwapSegment(
            session.sessionId(),
            request.taskId(),
            request.attempt(),
            request.segment().writeId(),
            segment);
    return DeadlineRetry.whileUnknown(
            shop.env(),
            shop.settings().commitMillis(),
            () -> shop.env().bus().request(CatalogRestripeContract.SWAP_SEGMENT, question))
        .onSuccess(_ -> hold.release())
        .onFailure(cause -> {
          var failure = KintsugiException.from(cause);
          if (DeadlineRetry.isUnknown(failure)) {
            // The swap may have committed, so the low-water mark must not pass it.
            shop.sessions().retire(session);
            return;
          }
          hold.release();
          if ("session".equals(failure.detail("what"))) {
            shop.sessions().lose(session, failure.text());
          }
        })
        .map(swapped -> told(request, segment, swapped));
  }

  private static Relaid told(RelaySegment request, Segment segment, SegmentSwapped swapped) {
    LOG.atInfo()
        .addKeyValue("bucket", request.bucket())
        .addKeyValue("object", request.key())
        .log(
            "Segment restriped writeId={} from={} to={} newWriteId={} swapped={}",
            request.segment().writeId(),
            request.segment().layout(),
            segment.layout(),
            segment.writeId(),
            swapped.swapped());
    return new Relaid(swapped.swapped() ? Relaid.RELAID : Relaid.GONE);
  }
}
