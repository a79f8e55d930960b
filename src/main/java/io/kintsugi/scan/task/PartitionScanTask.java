package io.kintsugi.scan.task;

import io.kintsugi.contract.catalog.CatalogScanContract;
import io.kintsugi.contract.catalog.CatalogScanContract.Issue;
import io.kintsugi.contract.catalog.CatalogScanContract.ListShards;
import io.kintsugi.contract.catalog.CatalogScanContract.NoteUnreferenced;
import io.kintsugi.contract.catalog.CatalogScanContract.NoteVerified;
import io.kintsugi.contract.catalog.CatalogScanContract.SegmentRow;
import io.kintsugi.contract.model.ShardStatus;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.OriginRef;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.ShardFinding;
import io.kintsugi.contract.origin.OriginContract.VerifyShard;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.scan.task.DamageClassifier.Judged;
import io.kintsugi.scan.task.DamageClassifier.OriginLook;
import io.kintsugi.scan.task.DamageClassifier.Shard;
import io.vertx.core.Future;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Scans one partition (a directory of shard files) across all origins: reads its catalog rows,
/// verifies the files, then reports damage, coverage and orphans.
final class PartitionScanTask implements ScanTask {
  private static final int ROWS_PER_PAGE = 1000;
  private static final int NAMES_PER_NOTE = 1000;

  private final ScanTaskContext errand;
  private final RuntimeEnvironment env;
  private final ScanSpec plan;
  private final String leaf;
  private final @Nullable Long objectsLeft;
  private final PackVerifyClient records;
  private final Map<String, OriginState> origins = new HashMap<>();
  private final Map<String, PartitionFindingsReader> readers = new HashMap<>();
  private final Map<String, OriginLook> looks = new HashMap<>();
  private final Map<String, Map<String, ShardFinding>> inPacks = new HashMap<>();
  private final List<SegmentRow> rows = new ArrayList<>();
  private Instant horizon = Instant.EPOCH;
  private boolean cancelled;

  PartitionScanTask(ScanTaskContext errand, String leaf, @Nullable Long objectsLeft) {
    this.errand = errand;
    env = errand.env();
    plan = errand.plan();
    this.leaf = leaf;
    this.objectsLeft = objectsLeft;
    records = new PackVerifyClient(errand);
  }

  @Override
  public long shareBytesPerSecond() {
    return errand.shareBytesPerSecond();
  }

  @Override
  public double fraction() {
    long expected = rows.stream().mapToLong(row -> row.segment().locations().size()).sum();
    long seen = readers.values().stream().mapToLong(PartitionFindingsReader::names).sum();
    return expected == 0 ? 0 : Math.min(1, (double) seen / expected);
  }

  @Override
  public void cancel() {
    cancelled = true;
    records.cancel();
    readers.values().forEach(PartitionFindingsReader::cancel);
  }

  @Override
  public Future<Outcome> run() {
    return errand
        .horizon()
        .get()
        .compose(at -> {
          horizon = at;
          return errand.origins();
        })
        .compose(found -> {
          origins.putAll(found);
          return listRows(rows, null);
        })
        .compose(_ -> lookEverywhere())
        .compose(_ -> lookAtPacks())
        .compose(_ -> judge());
  }

  private Future<Void> listRows(List<SegmentRow> into, @Nullable String after) {
    if (cancelled) {
      return ScanTaskContext.calledOff();
    }
    return env.bus()
        .request(CatalogScanContract.LIST_SHARDS, new ListShards(leaf, after, ROWS_PER_PAGE))
        .compose(page -> {
          into.addAll(page.segments());
          var next = page.nextAfter();
          return next == null ? Future.succeededFuture() : listRows(into, next);
        });
  }

  private Future<Void> lookEverywhere() {
    if (cancelled) {
      return ScanTaskContext.calledOff();
    }
    if (!plan.buckets().isEmpty() && rows.stream().noneMatch(plan::wants)) {
      return Future.succeededFuture();
    }
    var ours = origins.values().stream().filter(DamageClassifier::isOurs).toList();
    long pace = ScanBandwidthAllocator.perOrigin(errand.shareBytesPerSecond(), ours.size());
    var pending = new ArrayList<Future<Void>>();
    for (var origin : ours) {
      var incarnation = origin.incarnation();
      if (incarnation != null) {
        var reader =
            new PartitionFindingsReader(
                env, errand.scanId(), new OriginRef(origin.id(), incarnation));
        readers.put(origin.id(), reader);
        pending.add(
            reader
                .read(leaf, plan.depth(), pace)
                .map(look -> {
                  looks.put(origin.id(), look);
                  return null;
                }));
      }
    }
    return Future.all(pending).mapEmpty();
  }

  /// A segment can have both file and packed locations, for example after a partially failed write.
  private Future<Void> lookAtPacks() {
    if (cancelled) {
      return ScanTaskContext.calledOff();
    }
    var mixed = rows.stream().filter(row -> !looks.isEmpty() && isMixed(row)).toList();
    var found = new HashMap<String, ShardFinding>();
    return new PackedSegmentChecker(errand, origins, records)
        .lookAtPacks(mixed, found)
        .map(_ -> {
          for (var row : mixed) {
            for (var location : row.segment().locations()) {
              add(location.originId(), found.get(DamageClassifier.name(row.segment(), location)));
            }
          }
          return null;
        });
  }

  private static boolean isMixed(SegmentRow row) {
    return row.segment().locations().stream().anyMatch(at -> at.packed() != null);
  }

  private void add(String originId, @Nullable ShardFinding finding) {
    if (finding != null) {
      inPacks.computeIfAbsent(originId, _ -> new HashMap<>()).put(finding.name(), finding);
    }
  }

  private Map<String, OriginLook> all() {
    var all = new HashMap<>(looks);
    inPacks.forEach((originId, found) -> {
      var files = looks.getOrDefault(originId, OriginLook.NONE);
      var both = new HashMap<>(files.findings());
      both.putAll(found);
      all.put(originId, new OriginLook(files.trusted(), both));
    });
    return all;
  }

  private Future<Outcome> judge() {
    if (cancelled) {
      return ScanTaskContext.calledOff();
    }
    var wanted = wanted();
    if (looks.isEmpty() && wanted.isEmpty()) {
      return Future.succeededFuture(new Outcome(ScanCounters.NONE, List.of()));
    }
    var all = all();
    var judged =
        rows.stream().map(row -> DamageClassifier.judge(row, origins, all, plan.depth())).toList();
    return confirm(judged)
        .compose(confirmed ->
            errand
                .note(verdicts(confirmed))
                .compose(_ -> errand.report(confirmed))
                .compose(_ -> noteCoverage(confirmed))
                .compose(_ -> findOrphans())
                .map(orphans -> sumUp(confirmed, wanted, orphans)));
  }

  private Set<String> wanted() {
    var wanted = new HashSet<String>();
    long objects = 0;
    for (var row : rows) {
      if (plan.wants(row) && (objectsLeft == null || objects < objectsLeft)) {
        wanted.add(row.segment().writeId());
        objects += isObject(row) ? 1 : 0;
      }
    }
    return wanted;
  }

  private static boolean isObject(SegmentRow row) {
    return row.versionId() != null && row.segment().ordinal() == 0 && isCountedHere(row);
  }

  /// A segment is counted by the scan unit that holds its first shard.
  private static boolean isCountedHere(SegmentRow row) {
    return row.segment().locations().stream()
        .noneMatch(at -> at.index() == 0 && at.packed() != null);
  }

  /// A heal may have moved a shard since the rows were read. Rereads them before reporting damage
  /// and verifies moved shards at their new location.
  private Future<List<Judged>> confirm(List<Judged> judged) {
    if (judged.stream().noneMatch(Judged::isDamaged)) {
      return Future.succeededFuture(judged);
    }
    var present = new ArrayList<SegmentRow>();
    return listRows(present, null)
        .compose(_ -> {
          var byWriteId = new HashMap<String, SegmentRow>();
          present.forEach(row -> byWriteId.put(row.segment().writeId(), row));
          var confirmed = new ArrayList<Future<Judged>>();
          for (var segment : judged) {
            var row = byWriteId.get(segment.row().segment().writeId());
            if (row != null) {
              confirmed.add(segment.isDamaged() ? lookAgain(segment, row) : known(segment));
            }
          }
          return Future.all(confirmed).map(_ -> confirmed.stream().map(Future::result).toList());
        });
  }

  private static Future<Judged> known(Judged segment) {
    return Future.succeededFuture(segment);
  }

  private Future<Judged> lookAgain(Judged segment, SegmentRow present) {
    var refreshed = DamageClassifier.refresh(segment, present);
    var shards = new ArrayList<Future<Shard>>();
    for (var shard : refreshed.shards()) {
      boolean moved = !segment.shards().contains(shard);
      shards.add(moved ? lookAt(present, shard) : Future.succeededFuture(shard));
    }
    return Future.all(shards)
        .map(_ -> new Judged(present, shards.stream().map(Future::result).toList()));
  }

  private Future<Shard> lookAt(SegmentRow row, Shard moved) {
    var location = moved.location();
    if (!location.landed()) {
      var origin = origins.get(location.originId());
      return Future.succeededFuture(
          DamageClassifier.judge(row.segment(), location, origin, OriginLook.NONE, plan.depth()));
    }
    var request =
        new VerifyShard(
            DamageClassifier.name(row.segment(), location),
            location.incarnation(),
            plan.depth(),
            location.packed());
    return env.bus()
        .request(OriginContract.VERIFY_SHARD.at(location.originId()), request)
        .map(finding -> DamageClassifier.weigh(row.segment(), location, finding, plan.depth()))
        .otherwise(cause ->
            new Shard(
                location,
                ShardStatus.UNREACHABLE,
                false,
                false,
                KintsugiException.from(cause).text()));
  }

  /// Counts files only; pack tasks count the packed shards.
  private static OriginCorruptionCounter verdicts(List<Judged> judged) {
    var verdicts = new OriginCorruptionCounter();
    for (var segment : judged) {
      for (var shard : segment.shards()) {
        if (shard.location().packed() == null) {
          verdicts.add(shard.location().originId(), shard.evidence());
        }
      }
    }
    return verdicts;
  }

  private Future<Void> noteCoverage(List<Judged> judged) {
    var covered = DamageClassifier.covered(judged, looks);
    var note = new NoteVerified(leaf, covered, plan.depthWord(), horizon);
    return covered.isEmpty()
        ? Future.succeededFuture()
        : env.bus().request(CatalogScanContract.NOTE_VERIFIED, note).mapEmpty();
  }

  private Future<List<Issue>> findOrphans() {
    var orphans = new HashMap<String, List<String>>();
    Future<Void> asked = Future.succeededFuture();
    for (var look : looks.entrySet()) {
      var names = DamageClassifier.unreferenced(look.getKey(), rows, look.getValue());
      for (int from = 0; from < names.size(); from += NAMES_PER_NOTE) {
        var some = names.subList(from, Math.min(names.size(), from + NAMES_PER_NOTE));
        var note = new NoteUnreferenced(look.getKey(), leaf, some);
        asked =
            asked
                .compose(_ -> env.bus().request(CatalogScanContract.NOTE_UNREFERENCED, note))
                .map(response -> {
                  orphans
                      .computeIfAbsent(note.originId(), _ -> new ArrayList<>())
                      .addAll(response.names());
                  return null;
                });
      }
    }
    return asked.map(_ -> ScanIssueFactory.ofOrphans(orphans, env.clock().instant()));
  }

  private Outcome sumUp(List<Judged> judged, Set<String> wanted, List<Issue> orphans) {
    var issues = new ArrayList<Issue>();
    long objects = 0;
    long bytes = 0;
    var unreachable = new ArrayList<String>();
    for (var segment : judged) {
      if (wanted.contains(segment.row().segment().writeId())) {
        issues.addAll(ScanIssueFactory.of(segment, env.clock().instant()));
        objects += isObject(segment.row()) ? 1 : 0;
        bytes += isCountedHere(segment.row()) ? segment.row().segment().sizeBytes() : 0;
        unreachable.addAll(segment.unjudged());
      }
    }
    issues.addAll(orphans);
    errand.publish(issues);
    long physical =
        records.readBytes()
            + readers.values().stream().mapToLong(PartitionFindingsReader::readBytes).sum();
    var away = unreachable.stream().distinct().sorted().toList();
    return new Outcome(
        new ScanCounters(objects, bytes, physical, issues.size(), unreachable.size(), away),
        issues);
  }
}
