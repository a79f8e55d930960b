package io.kintsugi.maintenance.scan.task;

import io.kintsugi.contract.catalog.CatalogScanContract;
import io.kintsugi.contract.catalog.CatalogScanContract.Issue;
import io.kintsugi.contract.catalog.CatalogScanContract.RecordOrphanCandidates;
import io.kintsugi.contract.catalog.CatalogScanContract.RecordVerified;
import io.kintsugi.contract.catalog.CatalogScanContract.SegmentRow;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.OriginRef;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.ShardFinding;
import io.kintsugi.contract.origin.OriginContract.VerifyDepth;
import io.kintsugi.contract.origin.OriginContract.VerifyShard;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.maintenance.scan.task.DamageClassifier.OriginFindings;
import io.kintsugi.maintenance.scan.task.DamageClassifier.SegmentAssessment;
import io.kintsugi.maintenance.scan.task.DamageClassifier.ShardAssessment;
import io.vertx.core.Future;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.BiPredicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Scans one partition (a directory of shard files) across all origins: reads its catalog rows,
/// verifies the files, then reports damage, coverage and orphans.
final class PartitionScanTask implements ScanTask {
  private static final int NAMES_PER_REQUEST = 1000;

  /// After a replacement, a partition that has lost fewer is still listed, which costs little.
  private static final int MIN_LOST_SEGMENTS = 100;

  /// Bounds the checkpoint. A store with larger partitions has so many that one matters little.
  private static final int MAX_KEPT_SHARDS = 2048;

  private final ScanTaskContext context;
  private final RuntimeEnvironment env;
  private final ScanSpec spec;
  private final String partition;
  private final @Nullable Long objectsLeft;
  private final @Nullable PartialUnit earlier;
  private final PackVerifyClient verifyClient;
  private final Map<String, OriginState> origins;
  private final Map<String, PartitionFindingsReader> readers = new HashMap<>();
  private final Map<String, OriginFindings> originResults = new HashMap<>();
  private final Map<String, Map<String, ShardFinding>> packedFindings = new HashMap<>();
  private final List<SegmentRow> rows = new ArrayList<>();
  private Instant watermark = Instant.EPOCH;

  PartitionScanTask(
      ScanTaskContext context,
      String partition,
      @Nullable Long objectsLeft,
      @Nullable PartialUnit earlier) {
    this.context = context;
    env = context.env();
    spec = context.spec();
    origins = context.origins();
    this.partition = partition;
    this.objectsLeft = objectsLeft;
    this.earlier = earlier;
    verifyClient = new PackVerifyClient(context);
  }

  @Override
  public ScanCounters progress() {
    if (readers.isEmpty()) {
      return earlier == null ? ScanCounters.NONE : earlier.counters();
    }
    return countShares((segment, location) ->
        findingsSoFar(location)
            .findings()
            .containsKey(DamageClassifier.shardName(segment, location)));
  }

  @Override
  public @Nullable PartialUnit partialResult() {
    if (readers.isEmpty()) {
      return earlier;
    }
    var intact =
        rows.stream()
            .map(SegmentRow::segment)
            .flatMap(segment ->
                segment.locations().stream()
                    .filter(location -> isReadAndIntact(segment, location))
                    .map(location -> DamageClassifier.shardName(segment, location)))
            .limit(MAX_KEPT_SHARDS)
            .collect(Collectors.toCollection(TreeSet::new));
    if (intact.isEmpty()) {
      return null;
    }
    var counters =
        countShares(
            (segment, location) -> intact.contains(DamageClassifier.shardName(segment, location)));
    return new PartialUnit(watermark, List.copyOf(intact), counters);
  }

  private OriginFindings findingsSoFar(ShardLocation location) {
    var reader = readers.get(location.originId());
    return reader == null ? OriginFindings.NONE : reader.findingsSoFar();
  }

  private boolean isReadAndIntact(Segment segment, ShardLocation location) {
    var origin = origins.get(location.originId());
    var depth = spec.depthOn(origin);
    var shard =
        DamageClassifier.classify(segment, location, origin, findingsSoFar(location), depth);
    return depth == VerifyDepth.DEEP && shard.status() == ShardStatus.HEALTHY;
  }

  /// Each origin reads in its own order, so a segment counts by the share of its checked shards.
  private ScanCounters countShares(BiPredicate<Segment, ShardLocation> checked) {
    var inScope = writeIdsInScope();
    double objects = 0;
    double bytes = 0;
    for (var row : rows) {
      var segment = row.segment();
      if (inScope.contains(segment.writeId()) && isCountedInPartition(row)) {
        long shards = segment.locations().stream().filter(at -> checked.test(segment, at)).count();
        double share = (double) shards / Math.max(1, segment.locations().size());
        objects += countsAsObject(row) ? share * row.countNames() : 0;
        bytes += share * segment.sizeBytes();
      }
    }
    return new ScanCounters(Math.round(objects), Math.round(bytes), readBytes(), 0, 0, List.of());
  }

  private long readBytes() {
    return (earlier == null ? 0 : earlier.counters().physicalBytes())
        + verifyClient.readBytes()
        + readers.values().stream().mapToLong(PartitionFindingsReader::readBytes).sum();
  }

  /// Restores the findings of the shards that an earlier task has found intact on the origin.
  private List<ShardFinding> earlierFindings(String originId) {
    if (earlier == null) {
      return List.of();
    }
    var intact = Set.copyOf(earlier.intactShards());
    var findings = new ArrayList<ShardFinding>();
    for (var row : rows) {
      var segment = row.segment();
      for (var location : segment.locations()) {
        if (location.originId().equals(originId)
            && intact.contains(DamageClassifier.shardName(segment, location))) {
          findings.add(DamageClassifier.intactFinding(segment, location));
        }
      }
    }
    return findings;
  }

  @Override
  public Future<Outcome> run() {
    return context
        .prepare()
        .compose(timestamp -> {
          watermark = earlier == null ? timestamp : earlier.watermark();
          return context.listRows(partition).map(rows::addAll);
        })
        .compose(_ ->
            spec.cause() == ScanSpec.Trigger.ORIGIN_REPLACED
                ? reportReplaced()
                : verifyAndReport());
  }

  /// The catalog knows what a replaced disk held, so the disks are left to the rebuild, which
  /// checks the other shards of those segments itself. The partition then does not count as
  /// verified.
  private Future<Outcome> reportReplaced() {
    var assessments = rows.stream().map(this::assessFromCatalog).toList();
    return assessments.stream().filter(SegmentAssessment::isDamaged).count() < MIN_LOST_SEGMENTS
        ? verifyAndReport()
        : context
            .reportDamage(assessments)
            .compose(_ -> summarize(assessments, writeIdsInScope(), List.of()));
  }

  /// For the severity of an issue, the shards on disks that are present count as intact.
  private SegmentAssessment assessFromCatalog(SegmentRow row) {
    var shards = new ArrayList<ShardAssessment>();
    for (var shard : DamageClassifier.classify(row, origins, Map.of(), spec::depthOn).shards()) {
      boolean present = DamageClassifier.hasValidMarker(origins.get(shard.location().originId()));
      shards.add(
          present && !shard.isConclusive()
              ? new ShardAssessment(shard.location(), ShardStatus.HEALTHY, false, false, "")
              : shard);
    }
    return new SegmentAssessment(row, shards);
  }

  private Future<Outcome> verifyAndReport() {
    return verifyOnAllOrigins()
        .compose(_ -> verifyPackedShards())
        .compose(_ -> classifyAndReport());
  }

  private Future<Void> verifyOnAllOrigins() {
    if (context.isCancelled()) {
      return ScanTaskContext.cancelledFuture();
    }
    if (!spec.buckets().isEmpty() && rows.stream().noneMatch(spec::includes)) {
      return Future.succeededFuture();
    }
    var pending = new ArrayList<Future<Void>>();
    for (var originId : origins.keySet()) {
      var incarnation = context.usableIncarnation(originId);
      if (incarnation != null) {
        var reader = new PartitionFindingsReader(context, new OriginRef(originId, incarnation));
        readers.put(originId, reader);
        pending.add(
            reader
                .read(partition, earlierFindings(originId))
                .map(result -> {
                  originResults.put(originId, result);
                  return null;
                }));
      }
    }
    return Future.all(pending).mapEmpty();
  }

  /// A segment can have both file and packed locations, for example after a partially failed write.
  private Future<Void> verifyPackedShards() {
    if (context.isCancelled()) {
      return ScanTaskContext.cancelledFuture();
    }
    var mixed =
        rows.stream().filter(row -> !originResults.isEmpty() && hasPackedShard(row)).toList();
    var findings = new HashMap<String, ShardFinding>();
    return new SegmentChecker(context, verifyClient)
        .verifyPackedShards(mixed, findings)
        .map(_ -> {
          for (var row : mixed) {
            for (var location : row.segment().locations()) {
              addPackedFinding(
                  location.originId(),
                  findings.get(DamageClassifier.shardName(row.segment(), location)));
            }
          }
          return null;
        });
  }

  private static boolean hasPackedShard(SegmentRow row) {
    return row.segment().locations().stream().anyMatch(location -> location.packed() != null);
  }

  private void addPackedFinding(String originId, @Nullable ShardFinding finding) {
    if (finding != null) {
      packedFindings.computeIfAbsent(originId, _ -> new HashMap<>()).put(finding.name(), finding);
    }
  }

  private Map<String, OriginFindings> mergeFindings() {
    var merged = new HashMap<>(originResults);
    packedFindings.forEach((originId, findings) -> {
      var files = originResults.getOrDefault(originId, OriginFindings.NONE);
      var both = new HashMap<>(files.findings());
      both.putAll(findings);
      merged.put(originId, new OriginFindings(files.trusted(), both));
    });
    return merged;
  }

  private Future<Outcome> classifyAndReport() {
    if (context.isCancelled()) {
      return ScanTaskContext.cancelledFuture();
    }
    var inScope = writeIdsInScope();
    if (originResults.isEmpty() && inScope.isEmpty()) {
      return Future.succeededFuture(new Outcome(ScanCounters.NONE, List.of()));
    }
    var merged = mergeFindings();
    var assessments =
        rows.stream()
            .map(row -> DamageClassifier.classify(row, origins, merged, spec::depthOn))
            .toList();
    return confirmDamage(assessments)
        .compose(confirmed ->
            context
                .recordVerifyStats(countCorruption(confirmed))
                .compose(_ -> context.reportDamage(confirmed))
                .compose(_ -> recordCoverage(confirmed))
                .compose(_ -> findOrphans())
                .compose(orphans -> summarize(confirmed, inScope, orphans)));
  }

  private Set<String> writeIdsInScope() {
    var inScope = new HashSet<String>();
    long objects = 0;
    for (var row : rows) {
      if (spec.includes(row) && (objectsLeft == null || objects < objectsLeft)) {
        inScope.add(row.segment().writeId());
        objects += countsAsObject(row) ? row.countNames() : 0;
      }
    }
    return inScope;
  }

  private static boolean countsAsObject(SegmentRow row) {
    return row.versionId() != null && row.segment().ordinal() == 0 && isCountedInPartition(row);
  }

  /// A segment is counted by the scan unit that holds its first shard.
  private static boolean isCountedInPartition(SegmentRow row) {
    return row.segment().locations().stream()
        .noneMatch(location -> location.index() == 0 && location.packed() != null);
  }

  /// A heal may have moved a shard since the rows were read. Rereads them before reporting damage
  /// and verifies moved shards at their new location.
  private Future<List<SegmentAssessment>> confirmDamage(List<SegmentAssessment> assessments) {
    if (assessments.stream().noneMatch(SegmentAssessment::isDamaged)) {
      return Future.succeededFuture(assessments);
    }
    return context
        .listRows(partition)
        .compose(current -> {
          var byWriteId = new HashMap<String, SegmentRow>();
          current.forEach(row -> byWriteId.put(row.segment().writeId(), row));
          var confirmed = new ArrayList<Future<SegmentAssessment>>();
          for (var segment : assessments) {
            var row = byWriteId.get(segment.row().segment().writeId());
            if (row != null) {
              confirmed.add(
                  segment.isDamaged()
                      ? recheckMovedShards(segment, row)
                      : Future.succeededFuture(segment));
            }
          }
          return Future.all(confirmed).map(_ -> confirmed.stream().map(Future::result).toList());
        });
  }

  private Future<SegmentAssessment> recheckMovedShards(
      SegmentAssessment segment, SegmentRow current) {
    var refreshed = DamageClassifier.refresh(segment, current);
    var shards = new ArrayList<Future<ShardAssessment>>();
    for (var shard : refreshed.shards()) {
      boolean moved = !segment.shards().contains(shard);
      shards.add(moved ? verifyShard(current, shard) : Future.succeededFuture(shard));
    }
    return Future.all(shards)
        .map(_ -> new SegmentAssessment(current, shards.stream().map(Future::result).toList()));
  }

  private Future<ShardAssessment> verifyShard(SegmentRow row, ShardAssessment moved) {
    var location = moved.location();
    if (!location.durable()) {
      var origin = origins.get(location.originId());
      return Future.succeededFuture(
          DamageClassifier.classify(
              row.segment(), location, origin, OriginFindings.NONE, spec.depthOn(origin)));
    }
    var request =
        new VerifyShard(
            DamageClassifier.shardName(row.segment(), location),
            location.incarnation(),
            context.depth(location.originId()),
            location.packed(),
            true,
            context.taskId());
    return env.bus()
        .request(OriginContract.VERIFY_SHARD.at(location.originId()), request)
        .map(finding ->
            DamageClassifier.classifyFinding(row.segment(), location, finding, request.depth()))
        .otherwise(cause ->
            new ShardAssessment(
                location,
                ShardStatus.UNREACHABLE,
                false,
                false,
                KintsugiException.from(cause).text()));
  }

  /// Counts files only; pack tasks count the packed shards.
  private static OriginCorruptionCounter countCorruption(List<SegmentAssessment> assessments) {
    var corruptionCounter = new OriginCorruptionCounter();
    for (var segment : assessments) {
      for (var shard : segment.shards()) {
        if (shard.location().packed() == null) {
          corruptionCounter.add(shard.location().originId(), shard.status());
        }
      }
    }
    return corruptionCounter;
  }

  private Future<Void> recordCoverage(List<SegmentAssessment> assessments) {
    var covered = DamageClassifier.coveredOrigins(assessments, originResults);
    var requests =
        covered.stream().collect(Collectors.groupingBy(context::coverageDepth)).entrySet().stream()
            .map(
                depth -> new RecordVerified(partition, depth.getValue(), depth.getKey(), watermark))
            .toList();
    return SequentialFutures.forEach(
        requests, request -> env.bus().request(CatalogScanContract.RECORD_VERIFIED, request));
  }

  private Future<List<Issue>> findOrphans() {
    var orphans = new HashMap<String, List<String>>();
    Future<Void> done = Future.succeededFuture();
    for (var entry : originResults.entrySet()) {
      var names = DamageClassifier.findUnreferenced(entry.getKey(), rows, entry.getValue());
      for (var batch : SequentialFutures.partition(names, NAMES_PER_REQUEST)) {
        var request = new RecordOrphanCandidates(entry.getKey(), partition, batch);
        done =
            done.compose(
                    _ -> env.bus().request(CatalogScanContract.RECORD_ORPHAN_CANDIDATES, request))
                .map(response -> {
                  orphans
                      .computeIfAbsent(request.originId(), _ -> new ArrayList<>())
                      .addAll(response.names());
                  return null;
                });
      }
    }
    return done.map(_ -> ScanIssueFactory.forOrphans(orphans, env.clock().instant()));
  }

  private Future<Outcome> summarize(
      List<SegmentAssessment> assessments, Set<String> inScope, List<Issue> orphans) {
    var selected =
        assessments.stream()
            .filter(segment -> inScope.contains(segment.row().segment().writeId()))
            .toList();
    return context
        .listIssues(selected)
        .map(
            found -> toOutcome(selected, Stream.concat(found.stream(), orphans.stream()).toList()));
  }

  private Outcome toOutcome(List<SegmentAssessment> assessments, List<Issue> issues) {
    long objects = 0;
    long bytes = 0;
    var unreachable = new ArrayList<String>();
    for (var segment : assessments) {
      objects += countsAsObject(segment.row()) ? segment.row().countNames() : 0;
      bytes += isCountedInPartition(segment.row()) ? segment.row().segment().sizeBytes() : 0;
      unreachable.addAll(segment.inconclusiveOrigins());
    }
    context.publishDiscovered(
        assessments.stream()
            .map(SegmentAssessment::row)
            .filter(PartitionScanTask::countsAsObject)
            .toList());
    context.publish(issues);
    var unreachableOrigins = unreachable.stream().distinct().sorted().toList();
    return new Outcome(
        new ScanCounters(
            objects, bytes, readBytes(), issues.size(), unreachable.size(), unreachableOrigins),
        issues);
  }
}
