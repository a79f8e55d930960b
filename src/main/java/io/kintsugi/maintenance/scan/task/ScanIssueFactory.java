package io.kintsugi.maintenance.scan.task;

import static java.util.Objects.requireNonNull;

import io.kintsugi.contract.catalog.CatalogScanContract.Issue;
import io.kintsugi.contract.catalog.CatalogScanContract.SegmentRow;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.DataNames;
import io.kintsugi.contract.model.scan.IssueType;
import io.kintsugi.contract.model.scan.Severity;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.core.Pure;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.maintenance.scan.task.DamageClassifier.SegmentAssessment;
import io.kintsugi.maintenance.scan.task.DamageClassifier.ShardAssessment;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// Builds the user-facing issues for damaged segments and orphan files.
@Pure
final class ScanIssueFactory {
  private ScanIssueFactory() {}

  /// Returns one issue per damage type, or a single UNRECOVERABLE issue.
  static List<Issue> forSegment(SegmentAssessment assessment, Instant now) {
    if (!assessment.isDamaged()) {
      return List.of();
    }
    var layout = assessment.row().segment().layout();
    long usable =
        countIndexes(assessment, shard -> !shard.status().isDamage() || shard.manifestOnly());
    if (usable < layout.k()) {
      return List.of(unrecoverable(assessment, usable, now));
    }
    long intact = countIndexes(assessment, shard -> shard.status() == ShardStatus.HEALTHY);
    var severity = Severity.ofSpare((int) intact - layout.k());
    var issues = new ArrayList<Issue>();
    for (var type : DAMAGE_TYPES) {
      var affected =
          damagedShards(assessment).stream().filter(shard -> issueType(shard) == type).toList();
      if (!affected.isEmpty()) {
        var text = describe(type, affected, layout) + describePacks(affected);
        issues.add(issue(assessment.row(), type, severity, text, now));
      }
    }
    return issues;
  }

  /// Repeats the issues of a shared segment for each of its names, if it has any.
  ///
  /// @param total the number of its names, including those that are not listed
  static List<Issue> forNames(List<Issue> issues, DataNames listed, int total) {
    if (listed.names().isEmpty()) {
      return issues;
    }
    var note =
        listed.truncated()
            ? "; %d objects share this data, of which %d are listed"
                .formatted(total, listed.names().size())
            : "";
    var repeated = new ArrayList<Issue>();
    for (var name : listed.names()) {
      for (var issue : issues) {
        repeated.add(
            new Issue(
                issue.type(),
                issue.severity(),
                issue.bucket(),
                name.key(),
                name.versionId(),
                issue.writeId(),
                issue.description() + note,
                issue.detected()));
      }
    }
    return repeated;
  }

  private static final List<IssueType> DAMAGE_TYPES =
      List.of(
          IssueType.MISSING_SHARDS,
          IssueType.CORRUPT_SHARDS,
          IssueType.STALE_SHARDS,
          IssueType.MISSING_MANIFEST,
          IssueType.CORRUPT_MANIFEST);

  /// Returns one issue per write id, or per file if its name is not a shard name.
  ///
  /// @param orphans file names by origin id
  static List<Issue> forOrphans(Map<String, List<String>> orphans, Instant now) {
    var originsBySubject = new TreeMap<String, TreeSet<String>>();
    var counts = new TreeMap<String, Integer>();
    orphans.forEach((origin, names) -> {
      for (String name : names) {
        var writeId = writeId(name);
        var subject = writeId == null ? name : writeId;
        originsBySubject.computeIfAbsent(subject, _ -> new TreeSet<>()).add(origin);
        counts.merge(subject, 1, Integer::sum);
      }
    });
    var issues = new ArrayList<Issue>();
    counts.forEach((subject, count) -> {
      var originList = String.join(", ", originsBySubject.getOrDefault(subject, new TreeSet<>()));
      issues.add(
          new Issue(
              IssueType.ORPHAN_SHARDS,
              Severity.LOW,
              "",
              subject,
              null,
              subject.indexOf('/') < 0 ? subject : null,
              count + (count == 1 ? " orphan shard on " : " orphan shards on ") + originList,
              now));
    });
    return issues;
  }

  private static @Nullable String writeId(String name) {
    return StoragePaths.parse(name).map(parsed -> parsed.writeId().toString()).orElse(null);
  }

  private static Issue unrecoverable(SegmentAssessment assessment, long usable, Instant now) {
    var layout = assessment.row().segment().layout();
    var descriptions = new ArrayList<String>();
    for (var type : DAMAGE_TYPES) {
      var affected =
          damagedShards(assessment).stream().filter(shard -> issueType(shard) == type).toList();
      if (!affected.isEmpty()) {
        var text = describe(type, affected, layout) + describePacks(affected);
        descriptions.add(Character.toLowerCase(text.charAt(0)) + text.substring(1));
      }
    }
    var description =
        "Only %d of the %d required shards are left: %s"
            .formatted(usable, layout.k(), String.join(", ", descriptions));
    return issue(assessment.row(), IssueType.UNRECOVERABLE, Severity.CRITICAL, description, now);
  }

  private static IssueType issueType(ShardAssessment shard) {
    return switch (shard.status()) {
      case MISSING, ABSENT -> IssueType.MISSING_SHARDS;
      case STALE -> IssueType.STALE_SHARDS;
      default -> {
        if (shard.manifestMissing()) {
          yield IssueType.MISSING_MANIFEST;
        }
        yield shard.manifestOnly() ? IssueType.CORRUPT_MANIFEST : IssueType.CORRUPT_SHARDS;
      }
    };
  }

  private static String describe(
      IssueType type, List<ShardAssessment> affected, ErasureLayout layout) {
    return switch (type) {
      case MISSING_SHARDS -> "Missing " + describeCount(affected, layout, "");
      case STALE_SHARDS -> describeCount(affected, layout, "stale ");
      case MISSING_MANIFEST -> "Missing manifest on " + describeCount(affected, layout, "");
      case CORRUPT_MANIFEST -> "Corrupt manifest on " + describeCount(affected, layout, "");
      default -> describeCount(affected, layout, "corrupt ");
    };
  }

  private static String describePacks(List<ShardAssessment> affected) {
    var packLocations =
        affected.stream()
            .map(ShardAssessment::location)
            .filter(location -> location.packed() != null)
            .map(
                location -> requireNonNull(location.packed()).pack() + " on " + location.originId())
            .distinct()
            .toList();
    return packLocations.isEmpty() ? "" : " (" + String.join(", ", packLocations) + ")";
  }

  /// Examples: `1 data shard`, `2 corrupt shards (1 data, 1 parity)`, `1 copy`.
  private static String describeCount(
      List<ShardAssessment> affected, ErasureLayout layout, String adjective) {
    int total = (int) affected.stream().map(shard -> shard.location().index()).distinct().count();
    if (layout.k() == 1) {
      return total + " " + adjective + (total == 1 ? "copy" : "copies");
    }
    long data =
        affected.stream()
            .map(shard -> shard.location().index())
            .distinct()
            .filter(index -> index < layout.k())
            .count();
    if (data > 0 && data < total) {
      return "%d %sshards (%d data, %d parity)".formatted(total, adjective, data, total - data);
    }
    var kind = data > 0 ? "data " : "parity ";
    return total + " " + adjective + kind + (total == 1 ? "shard" : "shards");
  }

  private static List<ShardAssessment> damagedShards(SegmentAssessment assessment) {
    return assessment.shards().stream().filter(shard -> shard.status().isDamage()).toList();
  }

  private static long countIndexes(
      SegmentAssessment assessment, Predicate<ShardAssessment> filter) {
    return assessment.shards().stream()
        .filter(filter)
        .map(shard -> shard.location().index())
        .distinct()
        .count();
  }

  private static Issue issue(
      SegmentRow row, IssueType type, Severity severity, String description, Instant now) {
    return new Issue(
        type,
        severity,
        row.bucket(),
        row.key(),
        row.versionId(),
        row.segment().writeId(),
        description,
        now);
  }
}
