package io.kintsugi.storage.object;

import io.kintsugi.common.encryption.DataKey;
import io.kintsugi.common.encryption.EncryptionMetadata;
import io.kintsugi.common.placement.OriginRank;
import io.kintsugi.common.placement.PlacementHash;
import io.kintsugi.common.placement.PoolTopology;
import io.kintsugi.common.placement.StorageClasses;
import io.kintsugi.common.shard.WriteSession;
import io.kintsugi.common.shard.WriteSessionManager;
import io.kintsugi.common.transfer.TransferMemoryLimiter;
import io.kintsugi.common.transfer.WriteMemory;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogContract.GetBucket;
import io.kintsugi.contract.catalog.CatalogContract.ObjectEntry;
import io.kintsugi.contract.catalog.CatalogRestripeContract;
import io.kintsugi.contract.catalog.CatalogRestripeContract.SegmentSwapped;
import io.kintsugi.contract.catalog.CatalogRestripeContract.SwapSegment;
import io.kintsugi.contract.catalog.CatalogStorageClassContract;
import io.kintsugi.contract.catalog.CatalogStorageClassContract.ListStorageClasses;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.object.ObjectContract.RestripeResult;
import io.kintsugi.contract.object.ObjectContract.RestripeSegment;
import io.kintsugi.contract.origin.IoClass;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.AcquireBandwidth;
import io.kintsugi.contract.origin.OriginContract.GroupLimit;
import io.kintsugi.contract.origin.OriginContract.OriginRef;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.PlacementRequest;
import io.kintsugi.contract.origin.OriginContract.VerifyDepth;
import io.kintsugi.contract.origin.OriginContract.VerifyShard;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.core.format.ErasureGeometry;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.PartialManifest;
import io.kintsugi.core.format.SegmentManifest;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.core.format.WriteId;
import io.kintsugi.storage.object.read.ManifestReader;
import io.kintsugi.storage.object.read.ObjectDataReader;
import io.kintsugi.storage.object.read.ObjectReaderFactory;
import io.kintsugi.storage.object.read.ReadPurpose;
import io.kintsugi.storage.object.write.EtagHasher;
import io.kintsugi.storage.object.write.RedundancyPolicy;
import io.kintsugi.storage.object.write.SegmentSink;
import io.kintsugi.storage.object.write.SegmentWriterContext;
import io.kintsugi.storage.object.write.SmallSegmentWriter;
import io.kintsugi.storage.object.write.StripedSegmentWriter;
import io.kintsugi.storage.object.write.WriteFallback;
import io.kintsugi.storage.object.write.WriteLayoutDecision;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Rewrites a segment in another storage class or layout, spread over the nodes, with more replicas
/// in a Replicated bucket, under a new key generation, or with its digests encrypted.
///
/// The new segment has the same data and manifest, but a new layout and write id. It is read back
/// before the catalog swaps it in. The old segment remains until the GC grace period after the swap
/// has passed.
final class RestripeHandler {
  private static final Logger LOG = LoggerFactory.getLogger(RestripeHandler.class);
  private static final int BUFFERED_STRIPES = 4;
  private static final int ESTIMATED_FOOTER_BYTES = 1024;

  /// Restriping never degrades the layout, because the result would have to be rewritten again.
  private static final String REFUSE = "refuse";

  /// On a busy node the task is tried again later.
  private static final Duration MAX_MEMORY_WAIT = Duration.ofSeconds(2);

  /// Larger amounts are requested in parts, which bounds the wait for each response.
  private static final long MAX_BANDWIDTH_REQUEST_BYTES = 8 << 20;

  private final SegmentWriterContext context;
  private final ObjectReaderFactory readers;
  private final WriteSessionManager sessions;
  private final TransferMemoryLimiter memoryLimiter;
  private final ManifestReader manifests;

  RestripeHandler(
      SegmentWriterContext context,
      ObjectReaderFactory readers,
      WriteSessionManager sessions,
      TransferMemoryLimiter memoryLimiter) {
    this.context = context.forRepairs().withOwnPackPlacements();
    this.readers = readers.forRepairs();
    this.sessions = sessions;
    this.memoryLimiter = memoryLimiter;
    manifests = new ManifestReader(context.env(), context.keys());
  }

  Future<RestripeResult> restripe(RestripeSegment request) {
    return readers
        .origins()
        .ensureLoaded()
        .compose(_ -> findTarget(request))
        .compose(bucket -> {
          var redundancy = RedundancyPolicy.of(bucket);
          var geometry = redundancy.geometry(request.segment().sizeBytes());
          var targetLayout = new ErasureLayout(geometry.k(), geometry.m());
          var writable =
              originsInClassOf(bucket).stream()
                  .filter(OriginRank::acceptsShards)
                  .map(origin -> origin.id())
                  .toList();
          boolean unneeded = isUnneeded(request, bucket, targetLayout, writable);
          if (unneeded && !WriteId.parse(request.segment().writeId()).isBeforeFormat5()) {
            return unneeded();
          }
          return manifests
              .read(request.segment())
              .compose(manifest -> {
                if (isUnverified(request) && findMd5(manifest) == null) {
                  return unconfirmed();
                }
                return unneeded && !showsDigests(manifest)
                    ? unneeded()
                    : selectOrigins(request, redundancy, targetLayout, manifest);
              });
        })
        .recover(cause ->
            isUnverified(request) && KintsugiException.from(cause).is(FailureCode.CORRUPT)
                ? unconfirmed()
                : Future.failedFuture(cause));
  }

  /// Returns the bucket with the class and the layout to write. Cached settings could undo a
  /// change.
  private Future<Bucket> findTarget(RestripeSegment request) {
    var transition = request.transition();
    var name = transition == null ? request.segment().storageClass() : transition.storageClass();
    var bus = context.env().bus();
    var bucket = bus.request(CatalogContract.GET_BUCKET, new GetBucket(request.bucket(), true));
    if (name.equals(StorageClass.STANDARD)) {
      return bucket.map(found -> found.inClass(name, found.layout()));
    }
    return bus.request(CatalogStorageClassContract.LIST_STORAGE_CLASSES, new ListStorageClasses())
        .compose(list -> {
          var storageClass = new StorageClasses(list.classes()).find(name);
          return storageClass == null
              ? Future.failedFuture(
                  KintsugiException.conflict(
                      "Storage class " + name + " was removed", FailureReason.STORAGE_CLASS))
              : bucket.map(found -> found.inClass(name, storageClass.layout()));
        });
  }

  private List<OriginState> originsInClassOf(Bucket bucket) {
    return StorageClasses.originsOf(bucket.storageClass(), List.copyOf(readers.origins().all()));
  }

  private static boolean isUnverified(RestripeSegment request) {
    var transition = request.transition();
    return transition != null && !transition.sourcesVerified();
  }

  private static List<String> avoidedOrigins(RestripeSegment request) {
    var transition = request.transition();
    return transition == null ? List.of() : transition.avoid();
  }

  private static Future<RestripeResult> unconfirmed() {
    return Future.succeededFuture(new RestripeResult(RestripeResult.Outcome.UNCONFIRMED));
  }

  private static Future<RestripeResult> unneeded() {
    return Future.succeededFuture(new RestripeResult(RestripeResult.Outcome.UNNEEDED));
  }

  /// Returns whether the stored footer has the digests of an encrypted object in the clear.
  private static boolean showsDigests(SegmentManifest manifest) {
    return manifest.draft().writeId().isBeforeFormat5()
        && EncryptionMetadata.isEncrypted(manifest.draft().attributes().headers());
  }

  /// In a Replicated bucket, counts the actual locations, because some replicas may have been
  /// dropped.
  ///
  /// @param candidates the origins that a new segment could use
  private boolean isUnneeded(
      RestripeSegment request, Bucket bucket, ErasureLayout targetLayout, List<String> candidates) {
    var segment = request.segment();
    var layout = segment.layout();
    if (request.transition() != null
        || WriteId.parse(segment.writeId()).generation()
            < context.keys().generations().trustedFrom()) {
      return false;
    }
    if (bucket.strategy() != PlacementStrategy.REPLICATED) {
      return layout.equals(targetLayout) && !isConcentrated(segment, bucket, candidates);
    }
    int copies = layout.k() == 1 ? segment.locations().size() : layout.shards();
    return targetLayout.shards() <= copies;
  }

  /// Returns whether one placement group holds too many shards, as after a single node became a
  /// cluster, or the candidates offer more failure domains than the segment uses.
  private boolean isConcentrated(Segment segment, Bucket bucket, List<String> candidates) {
    var outside =
        readers.origins().all().stream()
            .filter(origin -> !origin.storageClass().equals(bucket.storageClass()))
            .map(OriginState::id)
            .toList();
    var holders =
        segment.locations().stream()
            .map(ShardLocation::originId)
            .filter(id -> !outside.contains(id))
            .toList();
    var topology = PoolTopology.of(originsInClassOf(bucket));
    return topology.isConcentrated(segment.layout().m(), holders)
        || topology.failureDomains().canSpreadWider(holders, candidates);
  }

  private Future<RestripeResult> selectOrigins(
      RestripeSegment request,
      RedundancyPolicy redundancy,
      ErasureLayout targetLayout,
      SegmentManifest manifest) {
    var segment = request.segment();
    long spread =
        redundancy.isPlacedByKey()
            ? PlacementHash.of(manifest.draft())
            : WriteId.parse(segment.writeId()).placementSeed();
    var placeRequest =
        new PlacementRequest(
                targetLayout.shards(),
                avoidedOrigins(request),
                redundancy.bucket().strategy(),
                new StripeLayout(
                        new ErasureGeometry(targetLayout.k(), targetLayout.m()),
                        segment.sizeBytes())
                    .shardFileBytes(ESTIMATED_FOOTER_BYTES),
                spread)
            .withGroupLimit(GroupLimit.ofNewSegment(targetLayout.m()))
            .withStorageClass(redundancy.bucket().storageClass());
    return context
        .env()
        .bus()
        .request(OriginContract.PLACE_SHARDS, placeRequest)
        .compose(placement ->
            switch (WriteLayoutDecision.decide(targetLayout, REFUSE, placement)) {
              case WriteLayoutDecision.Refuse(String reason) ->
                  Future.failedFuture(
                      KintsugiException.unavailable(
                          nameClass(redundancy.bucket(), request) + reason,
                          FailureReason.TOO_FEW_ORIGINS));
              case WriteLayoutDecision.Write write ->
                  !showsDigests(manifest)
                          && isUnneeded(
                              request,
                              redundancy.bucket(),
                              write.layout(),
                              placement.origins().stream()
                                  .map(origin -> origin.originId())
                                  .toList())
                      ? unneeded()
                      : rewriteAndSwap(
                          request,
                          new RestripePlan(
                              redundancy.bucket(),
                              manifest,
                              raiseQuorum(request, write),
                              placement.origins()));
            });
  }

  private static String nameClass(Bucket bucket, RestripeSegment request) {
    return request.transition() == null && bucket.storageClass().equals(StorageClass.STANDARD)
        ? ""
        : "Cannot write to storage class " + bucket.storageClass() + ". ";
  }

  /// The swap retires the old segment, so the new one must immediately tolerate as many losses as
  /// the old one, up to its own parity, even if the normal write quorum is lower. A transition is
  /// in no hurry, and needs every shard.
  private static WriteLayoutDecision.Write raiseQuorum(
      RestripeSegment request, WriteLayoutDecision.Write write) {
    if (request.transition() != null) {
      return new WriteLayoutDecision.Write(write.layout(), write.layout().shards());
    }
    var old = request.segment();
    var durableIndexes =
        old.locations().stream()
            .filter(ShardLocation::durable)
            .map(ShardLocation::index)
            .distinct();
    int omitted = Objects.requireNonNullElse(request.omittedShards(), 0);
    int spare = (int) durableIndexes.count() + omitted - old.layout().k();
    var layout = write.layout();
    int quorum = Math.min(layout.shards(), layout.k() + spare);
    return new WriteLayoutDecision.Write(layout, Math.max(write.quorum(), quorum));
  }

  private record RestripePlan(
      Bucket bucket,
      SegmentManifest manifest,
      WriteLayoutDecision.Write write,
      List<OriginRef> origins) {
    PartialManifest draft(WriteId writeId, KeyRing keys) {
      var old = manifest.draft();
      var attributes = old.attributes();
      var headers = DataKey.rewrap(keys, old.bucket(), old.key(), attributes.headers());
      return new PartialManifest(
          writeId,
          old.bucket(),
          old.key(),
          old.version(),
          old.upload(),
          old.segment(),
          old.created(),
          new PartialManifest.Attributes(
              attributes.contentType(), new TreeMap<>(headers), attributes.metadata()),
          new ErasureGeometry(write.layout().k(), write.layout().m()));
    }
  }

  private Future<RestripeResult> rewriteAndSwap(RestripeSegment request, RestripePlan plan) {
    var source = toObjectEntry(request);
    int shards = plan.write().layout().shards();
    var striping =
        new StripeLayout(
            new ErasureGeometry(plan.write().layout().k(), plan.write().layout().m()),
            request.segment().sizeBytes());
    long bufferBytes =
        (long) shards
            * Math.clamp(striping.stripes(), 1, BUFFERED_STRIPES)
            * StripeLayout.BLOCK_BYTES;
    long readBytes = ObjectDataReader.memoryBytes(source, request.segment().sizeBytes());
    var memory = new WriteMemory(memoryLimiter, bufferBytes + readBytes, null);
    return awaitBandwidth(request, plan, striping.shardFileBytes(ESTIMATED_FOOTER_BYTES))
        .compose(_ -> memory.reserve(MAX_MEMORY_WAIT))
        .compose(_ ->
            sessions
                .acquire()
                .compose(session -> {
                  var reservation = session.reserve();
                  // Starting from a future ensures that a thrown exception also releases the
                  // reservation.
                  return Future.succeededFuture()
                      .compose(_ -> write(request, source, plan, reservation))
                      .compose(segment -> requireImproved(request, plan, segment))
                      .onFailure(_ -> reservation.release())
                      .compose(segment -> swap(request, segment, reservation))
                      .onFailure(_ ->
                          sessions.discard(reservation, reservation.takeShardsOutside(List.of())));
                })
                .onComplete(_ -> memory.close()));
  }

  /// Waits until the bandwidth limits of a transition's targets allow one shard each.
  private Future<?> awaitBandwidth(RestripeSegment request, RestripePlan plan, long shardBytes) {
    return request.transition() == null
        ? Future.succeededFuture()
        : Future.all(
            plan.origins().stream()
                .map(origin -> awaitBandwidth(origin.originId(), shardBytes))
                .toList());
  }

  /// Never fails: if the origin does not respond, the write reports that.
  private Future<Void> awaitBandwidth(String originId, long bytes) {
    long part = Math.min(bytes, MAX_BANDWIDTH_REQUEST_BYTES);
    return part == 0
        ? Future.succeededFuture()
        : context
            .env()
            .bus()
            .request(
                OriginContract.ACQUIRE_BANDWIDTH.at(originId), new AcquireBandwidth(part, false))
            .compose(_ -> awaitBandwidth(originId, bytes - part), _ -> Future.succeededFuture());
  }

  /// Presents the segment as a single-segment object for the reader.
  private static ObjectEntry toObjectEntry(RestripeSegment request) {
    var segment = request.segment();
    var info = new ObjectInfo(segment.sizeBytes(), "", null, Map.of(), Map.of(), Instant.EPOCH);
    return new ObjectEntry(
        request.bucket(), request.key(), request.versionId(), info, List.of(segment), null, null);
  }

  /// Packed segments are placed again when they are sent, which can narrow their layout.
  private Future<Segment> requireImproved(
      RestripeSegment request, RestripePlan plan, Segment rewritten) {
    var holders = rewritten.locations().stream().map(ShardLocation::originId).toList();
    boolean narrowed = rewritten.layout().shards() < plan.write().layout().shards();
    return (narrowed || !showsDigests(plan.manifest()))
            && isUnneeded(request, plan.bucket(), rewritten.layout(), holders)
        ? Future.failedFuture(
            KintsugiException.unavailable(
                "Cannot widen the segment: origins became unwritable during the restripe",
                FailureReason.TOO_FEW_ORIGINS))
        : Future.succeededFuture(rewritten);
  }

  private Future<Segment> write(
      RestripeSegment request,
      ObjectEntry source,
      RestripePlan plan,
      WriteSession.Reservation reservation) {
    var etagHasher = new EtagHasher(context.env());
    avoidedOrigins(request).forEach(context.packPlacements()::avoid);
    return openWriter(plan, reservation, etagHasher)
        .compose(writer -> transfer(source, plan.manifest(), writer, etagHasher))
        .compose(segment ->
            request.transition() == null ? verifyShards(segment) : verifyTransition(segment))
        .map(segment -> {
          CrashPoint.RESTRIPE_VERIFIED.hit();
          return segment.withStorageClass(plan.bucket().storageClass());
        });
  }

  private Future<SegmentSink> openWriter(
      RestripePlan plan, WriteSession.Reservation reservation, EtagHasher etagHasher) {
    var draft = plan.draft(reservation.writeId(), context.keys());
    int quorum = plan.write().quorum();
    if (draft.geometry().k() == 1
        && draft.segment().sizeBytes() <= context.config().maxPackedBytes()) {
      long hash = PlacementHash.of(plan.manifest().draft());
      return Future.succeededFuture(
          new SmallSegmentWriter(
              context, draft, plan.bucket(), hash, reservation, etagHasher, quorum));
    }
    return context
        .remoteShards()
        .plan(plan.bucket().remoteWritePolicy(), draft, plan.origins(), quorum, quorum)
        .map(shards ->
            new StripedSegmentWriter(
                context, draft, shards, reservation, etagHasher, WriteFallback.failing()));
  }

  private Future<Segment> transfer(
      ObjectEntry source, SegmentManifest manifest, SegmentSink writer, EtagHasher etagHasher) {
    var reader =
        readers.open(
            source,
            source.segments().getFirst().offset(),
            source.info().sizeBytes(),
            ReadPurpose.RESTRIPE);
    return reader
        .transferTo(bytes -> {
          writer.append(bytes, 0);
          return writer.whenWritable();
        })
        .compose(_ -> etagHasher.finish())
        .compose(md5 -> verifyMd5(manifest, md5))
        .compose(_ -> writer.finish(manifest.etag(), manifest.partMd5()))
        .onFailure(cause -> writer.abort(KintsugiException.from(cause)));
  }

  /// Returns the manifest's MD5 of the stored bytes, which parts and single-segment objects have
  /// unless they are encrypted.
  private static @Nullable String findMd5(SegmentManifest manifest) {
    if (EncryptionMetadata.mode(manifest.draft().attributes().headers()) != null) {
      return null;
    }
    var segment = manifest.draft().segment();
    var etag = segment.last() && segment.offset() == 0 ? manifest.etag() : null;
    var md5 = manifest.partMd5() == null ? etag : manifest.partMd5();
    return md5 == null || md5.contains("-") ? null : md5;
  }

  private static Future<Void> verifyMd5(SegmentManifest manifest, String md5) {
    var expectedMd5 = findMd5(manifest);
    return expectedMd5 == null || expectedMd5.equals(md5)
        ? Future.succeededFuture()
        : Future.failedFuture(
            KintsugiException.of(
                FailureCode.CORRUPT,
                "Cannot restripe the segment: its data does not match the MD5 in its manifest"));
  }

  /// Reads back the durable shards. Remote ones are not downloaded if the local ones suffice to
  /// decode the segment, and otherwise count against their origin's budget.
  private Future<Segment> verifyShards(Segment segment) {
    var durable = segment.locations().stream().filter(ShardLocation::durable).toList();
    var local = durable.stream().filter(location -> !isRemote(location)).toList();
    var verifications =
        (local.size() >= segment.layout().k() ? local : durable)
            .stream().map(location -> verifyShard(segment, location, VerifyDepth.DEEP)).toList();
    return Future.all(verifications).map(_ -> segment);
  }

  /// Reads back the local shards, and as many remote ones as the data needs to survive a loss. Of
  /// the other remote shards, only the header and the footer are downloaded.
  private Future<Segment> verifyTransition(Segment segment) {
    var verifications = new ArrayList<Future<Void>>();
    for (var location :
        segment.locations().stream().sorted(Comparator.comparing(this::isRemote)).toList()) {
      boolean deep = !isRemote(location) || verifications.size() <= segment.layout().k();
      verifications.add(
          verifyShard(segment, location, deep ? VerifyDepth.DEEP : VerifyDepth.NORMAL));
    }
    return Future.all(verifications).map(segment);
  }

  private boolean isRemote(ShardLocation location) {
    var origin = readers.origins().find(location.originId());
    return origin != null && origin.remote();
  }

  private Future<Void> verifyShard(Segment segment, ShardLocation location, VerifyDepth depth) {
    var name = StoragePaths.shardPath(segment.writeId(), location.index(), location.attemptId());
    return context
        .env()
        .bus()
        .request(
            OriginContract.VERIFY_SHARD.at(location.originId()),
            new VerifyShard(
                name,
                location.incarnation(),
                depth,
                location.packed(),
                isRemote(location),
                null,
                IoClass.REPAIR))
        .compose(finding ->
            finding.status() == ShardStatus.HEALTHY
                    && segment.footerSha256().equals(finding.footerSha256())
                ? Future.succeededFuture()
                : Future.failedFuture(
                    KintsugiException.unavailable(
                        "Read-back verification failed on origin %s: %s"
                            .formatted(location.originId(), finding.status()),
                        FailureReason.ORIGIN)));
  }

  private Future<RestripeResult> swap(
      RestripeSegment request, Segment segment, WriteSession.Reservation reservation) {
    var session = reservation.session();
    var swapRequest =
        new SwapSegment(
            session.sessionId(),
            request.taskId(),
            request.attempt(),
            request.segment().writeId(),
            segment);
    return RetryPolicy.runWithDeadline(
            context.env(),
            context.config().commitMillis(),
            () -> true,
            () -> context.env().bus().request(CatalogRestripeContract.SWAP_SEGMENT, swapRequest))
        .onSuccess(swapped -> {
          reservation.release();
          List<Segment> committed = swapped.swapped() ? List.of(segment) : List.of();
          sessions.discard(reservation, reservation.takeShardsOutside(committed));
        })
        .onFailure(cause -> {
          var failure = KintsugiException.from(cause);
          if (RetryPolicy.isRetryable(failure)) {
            // The swap may have committed, so the low watermark must not pass it.
            sessions.retire(session);
            return;
          }
          reservation.release();
          if (failure.is(FailureReason.SESSION)) {
            sessions.invalidate(session, failure.text());
          }
        })
        .map(swapped -> toResult(request, segment, swapped));
  }

  private static RestripeResult toResult(
      RestripeSegment request, Segment segment, SegmentSwapped swapped) {
    LOG.atInfo()
        .addKeyValue("bucket", request.bucket())
        .addKeyValue("object", request.key())
        .log(
            "Segment restriped writeId={} from={} to={} storageClass={} newWriteId={} swapped={}",
            request.segment().writeId(),
            request.segment().layout(),
            segment.layout(),
            segment.storageClass(),
            segment.writeId(),
            swapped.swapped());
    return new RestripeResult(
        swapped.swapped() ? RestripeResult.Outcome.RESTRIPED : RestripeResult.Outcome.GONE);
  }
}
