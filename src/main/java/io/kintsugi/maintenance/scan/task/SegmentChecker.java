package io.kintsugi.maintenance.scan.task;

import io.kintsugi.contract.catalog.CatalogPackContract;
import io.kintsugi.contract.catalog.CatalogPackContract.FindShards;
import io.kintsugi.contract.catalog.CatalogScanContract.SegmentRow;
import io.kintsugi.contract.model.shard.PackLocation;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ExpectedRecord;
import io.kintsugi.contract.origin.OriginContract.ShardFinding;
import io.kintsugi.contract.origin.OriginContract.VerifyShard;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.maintenance.scan.task.DamageClassifier.OriginFindings;
import io.kintsugi.maintenance.scan.task.DamageClassifier.SegmentAssessment;
import io.kintsugi.maintenance.scan.task.DamageClassifier.ShardAssessment;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Checks every shard of individual segments, packed or not. Tasks that read a single origin use it
/// for the other shards of a damaged segment, since they determine the severity.
final class SegmentChecker {
  private static final Comparator<PackVerifyClient.RecordRef> BY_LOCATION =
      Comparator.comparing(PackVerifyClient.RecordRef::originId)
          .thenComparing(PackVerifyClient.RecordRef::pack)
          .thenComparingLong(ref -> ref.record().offset());

  private final ScanTaskContext context;
  private final PackVerifyClient verifyClient;
  private long fileReadBytes;

  SegmentChecker(ScanTaskContext context, PackVerifyClient verifyClient) {
    this.context = context;
    this.verifyClient = verifyClient;
  }

  /// Assesses the segments against their current catalog rows, omitting deleted ones.
  ///
  /// @param knownFindings findings that need no new check, by name
  Future<List<SegmentAssessment>> assess(
      List<String> writeIds, Map<String, ShardFinding> knownFindings) {
    return context
        .request(CatalogPackContract.FIND_SHARDS, new FindShards(writeIds))
        .compose(rows -> {
          var findings = new HashMap<>(knownFindings);
          return verifyPackedShards(rows.segments(), findings)
              .compose(_ -> verifyFileShards(rows.segments(), findings))
              .map(_ -> rows.segments().stream().map(row -> assess(row, findings)).toList());
        });
  }

  /// Adds a finding for every packed shard, including the healthy ones. The origin compares footers
  /// itself and reports only unhealthy records.
  Future<Void> verifyPackedShards(List<SegmentRow> rows, Map<String, ShardFinding> findings) {
    var refs = new ArrayList<PackVerifyClient.RecordRef>();
    for (var row : rows) {
      for (var location : row.segment().locations()) {
        var packed = location.packed();
        if (packed != null && needsVerification(row.segment(), location, findings)) {
          refs.add(toRecordRef(row.segment(), location, packed));
          findings.put(
              DamageClassifier.shardName(row.segment(), location),
              DamageClassifier.healthyFinding(row.segment(), location, /* shardSha256= */ null));
        }
      }
    }
    refs.sort(BY_LOCATION);
    return verifyClient
        .verify(refs)
        .map(found -> {
          findings.putAll(found);
          return null;
        });
  }

  private boolean needsVerification(
      Segment segment, ShardLocation location, Map<String, ShardFinding> findings) {
    return location.durable()
        && location.incarnation().equals(context.usableIncarnation(location.originId()))
        && !findings.containsKey(DamageClassifier.shardName(segment, location));
  }

  private static PackVerifyClient.RecordRef toRecordRef(
      Segment segment, ShardLocation location, PackLocation packed) {
    return new PackVerifyClient.RecordRef(
        location.originId(),
        location.incarnation(),
        packed.pack(),
        new ExpectedRecord(
            DamageClassifier.shardName(segment, location),
            packed.offset(),
            packed.sizeBytes(),
            segment.footerSha256()));
  }

  /// Reads one segment at a time, and its shards in parallel.
  private Future<Void> verifyFileShards(List<SegmentRow> rows, Map<String, ShardFinding> findings) {
    return SequentialFutures.forEach(
        rows,
        row -> {
          if (context.isCancelled()) {
            return ScanTaskContext.cancelledFuture();
          }
          var segment = row.segment();
          var files =
              segment.locations().stream()
                  .filter(location ->
                      location.packed() == null && needsVerification(segment, location, findings))
                  .toList();

          return Future.all(
              files.stream()
                  .map(location ->
                      verifyShard(segment, location)
                          .map(finding -> {
                            findings.put(finding.name(), finding);
                            fileReadBytes += finding.readBytes();
                            return finding;
                          }))
                  .toList());
        });
  }

  long readBytes() {
    return fileReadBytes + verifyClient.readBytes();
  }

  private Future<ShardFinding> verifyShard(Segment segment, ShardLocation location) {
    var name = DamageClassifier.shardName(segment, location);
    return context
        .request(
            OriginContract.VERIFY_SHARD.at(location.originId()),
            new VerifyShard(
                name,
                location.incarnation(),
                context.depth(location.originId()),
                null,
                true,
                context.taskId()))
        .otherwise(cause ->
            ShardFinding.unread(
                name, ShardStatus.UNREACHABLE, KintsugiException.from(cause).text()));
  }

  private SegmentAssessment assess(SegmentRow row, Map<String, ShardFinding> findings) {
    var shards = new ArrayList<ShardAssessment>();
    for (var location : row.segment().locations()) {
      var result = new OriginFindings(true, findings);
      var origin = context.origins().get(location.originId());
      boolean checked = findings.containsKey(DamageClassifier.shardName(row.segment(), location));
      shards.add(
          DamageClassifier.classify(
              row.segment(),
              location,
              origin,
              checked ? result : OriginFindings.NONE,
              context.depth(location.originId())));
    }
    return new SegmentAssessment(row, shards);
  }

  /// Returns null if the first damaged shard is not packed.
  static @Nullable ScanUnit firstDamagedPack(SegmentAssessment assessment) {
    for (var shard : assessment.shards()) {
      if (shard.status().isDamage()) {
        var packed = shard.location().packed();
        return packed == null
            ? null
            : new ScanUnit.Pack(shard.location().originId(), packed.pack());
      }
    }
    return null;
  }
}
