package io.kintsugi.scan.task;

import io.kintsugi.contract.catalog.CatalogPackContract;
import io.kintsugi.contract.catalog.CatalogPackContract.FindShards;
import io.kintsugi.contract.catalog.CatalogScanContract.SegmentRow;
import io.kintsugi.contract.model.PackLocation;
import io.kintsugi.contract.model.Segment;
import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.contract.model.ShardStatus;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ExpectedRecord;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.ShardFinding;
import io.kintsugi.contract.origin.OriginContract.VerifyShard;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.scan.task.DamageClassifier.Judged;
import io.kintsugi.scan.task.DamageClassifier.OriginLook;
import io.kintsugi.scan.task.DamageClassifier.Shard;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Checks the other shards of segments with a damaged packed copy, since they determine the
/// severity.
final class PackedSegmentChecker {
  private static final Comparator<PackVerifyClient.Wanted> BY_PLACE =
      Comparator.comparing(PackVerifyClient.Wanted::originId)
          .thenComparing(PackVerifyClient.Wanted::pack)
          .thenComparingLong(wanted -> wanted.record().offset());

  private final ScanTaskContext errand;
  private final Map<String, OriginState> origins;
  private final PackVerifyClient records;

  PackedSegmentChecker(
      ScanTaskContext errand, Map<String, OriginState> origins, PackVerifyClient records) {
    this.errand = errand;
    this.origins = origins;
    this.records = records;
  }

  /// Assesses the segments against their current catalog rows, omitting deleted ones.
  ///
  /// @param knownFindings findings that need no new check, by name
  Future<List<Judged>> judge(List<String> writeIds, Map<String, ShardFinding> known) {
    return errand
        .env()
        .bus()
        .request(CatalogPackContract.FIND_SHARDS, new FindShards(writeIds))
        .compose(rows -> {
          var findings = new HashMap<>(known);
          return lookAtPacks(rows.segments(), findings)
              .compose(_ -> lookAtFiles(rows.segments(), findings))
              .map(_ -> rows.segments().stream().map(row -> judge(row, findings)).toList());
        });
  }

  /// Adds a finding for every packed shard, including the healthy ones.
  Future<Void> lookAtPacks(List<SegmentRow> rows, Map<String, ShardFinding> findings) {
    var wanted = new ArrayList<PackVerifyClient.Wanted>();
    for (var row : rows) {
      for (var location : row.segment().locations()) {
        var packed = location.packed();
        if (packed != null && isToBeSeen(row.segment(), location, findings)) {
          wanted.add(wanted(row.segment(), location, packed));
          findings.put(
              DamageClassifier.name(row.segment(), location), sound(row.segment(), location));
        }
      }
    }
    wanted.sort(BY_PLACE);
    return records
        .look(wanted, errand.shareBytesPerSecond())
        .map(found -> {
          findings.putAll(found);
          return null;
        });
  }

  private boolean isToBeSeen(
      Segment segment, ShardLocation location, Map<String, ShardFinding> findings) {
    var origin = origins.get(location.originId());
    return location.landed()
        && DamageClassifier.isOurs(origin)
        && origin != null
        && location.incarnation().equals(origin.incarnation())
        && !findings.containsKey(DamageClassifier.name(segment, location));
  }

  private static PackVerifyClient.Wanted wanted(
      Segment segment, ShardLocation location, PackLocation packed) {
    return new PackVerifyClient.Wanted(
        location.originId(),
        location.incarnation(),
        packed.pack(),
        new ExpectedRecord(
            DamageClassifier.name(segment, location),
            packed.offset(),
            packed.sizeBytes(),
            segment.footerSha256()));
  }

  /// The origin compares footers itself and reports only unhealthy records.
  private static ShardFinding sound(Segment segment, ShardLocation location) {
    return new ShardFinding(
        DamageClassifier.name(segment, location),
        segment.shardBytes(),
        ShardStatus.HEALTHY,
        null,
        false,
        false,
        segment.footerSha256(),
        0);
  }

  private Future<Void> lookAtFiles(List<SegmentRow> rows, Map<String, ShardFinding> findings) {
    Future<Void> looked = Future.succeededFuture();
    for (var row : rows) {
      for (var location : row.segment().locations()) {
        if (location.packed() == null && isToBeSeen(row.segment(), location, findings)) {
          looked =
              looked
                  .compose(_ -> lookAt(row.segment(), location))
                  .map(finding -> {
                    findings.put(finding.name(), finding);
                    return null;
                  });
        }
      }
    }
    return looked;
  }

  private Future<ShardFinding> lookAt(Segment segment, ShardLocation location) {
    var name = DamageClassifier.name(segment, location);
    return errand
        .env()
        .bus()
        .request(
            OriginContract.VERIFY_SHARD.at(location.originId()),
            new VerifyShard(name, location.incarnation(), errand.depth(), location.packed()))
        .otherwise(cause ->
            new ShardFinding(
                name,
                0,
                ShardStatus.UNREACHABLE,
                KintsugiException.from(cause).text(),
                false,
                false,
                null,
                0));
  }

  private Judged judge(SegmentRow row, Map<String, ShardFinding> findings) {
    var shards = new ArrayList<Shard>();
    for (var location : row.segment().locations()) {
      var look = new OriginLook(true, findings);
      var origin = origins.get(location.originId());
      boolean seen = findings.containsKey(DamageClassifier.name(row.segment(), location));
      shards.add(
          DamageClassifier.judge(
              row.segment(), location, origin, seen ? look : OriginLook.NONE, errand.depth()));
    }
    return new Judged(row, shards);
  }

  /// Returns null if the first damaged shard is not packed.
  static @Nullable ScanUnit firstDamaged(Judged judged) {
    for (var shard : judged.shards()) {
      if (shard.evidence().isDamage()) {
        var packed = shard.location().packed();
        return packed == null
            ? null
            : new ScanUnit.Pack(shard.location().originId(), packed.pack());
      }
    }
    return null;
  }
}
