package io.kintsugi.storage.importer.pass;

import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;

import io.kintsugi.contract.importer.CatalogImportContract.ImportRow;
import io.kintsugi.contract.importer.ImportContract.BucketSpace;
import io.kintsugi.contract.importer.ImportContract.DeletedCopies;
import io.kintsugi.contract.importer.ImportContract.ImportIssue;
import io.kintsugi.contract.importer.ImportContract.ImportIssueCode;
import io.kintsugi.contract.importer.ImportContract.ImportStep;
import io.kintsugi.contract.importer.ImportContract.LeftOutUsers;
import io.kintsugi.contract.importer.ImportContract.ListingGaps;
import io.kintsugi.contract.importer.ImportContract.LossSurvey;
import io.kintsugi.contract.importer.ImportContract.MovePlan;
import io.kintsugi.contract.importer.ImportContract.MoveReport;
import io.kintsugi.contract.importer.ImportContract.PassCounts;
import io.kintsugi.contract.importer.ImportContract.PassProgress;
import io.kintsugi.contract.importer.ImportContract.PassReport;
import io.kintsugi.contract.importer.ImportContract.PendingDeletion;
import io.kintsugi.contract.importer.ImportContract.PendingVersion;
import io.kintsugi.contract.importer.ImportContract.SourceTotals;
import io.kintsugi.contract.importer.ImportContract.SpaceEstimate;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.core.UntrustedText;
import io.kintsugi.core.format.ErasureGeometry;
import io.kintsugi.storage.importer.source.SourceVersion;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Counts the work and the issues of a pass, and remembers how far it can be resumed from.
final class PassTally {
  private static final Logger LOG = LoggerFactory.getLogger(PassTally.class);

  /// Further issues are only counted and logged.
  private static final int MAX_ISSUES = 500;

  /// Leaves room for the errors among many notes.
  private static final int MAX_NAMED_USERS = 20;

  private static final int MAX_NOTES = 200;

  private static final int MAX_TEXT_CHARS = 1_024;

  /// About what could be transferred in the time that the requests for one version take.
  private static final int BYTES_PER_VERSION = 256 << 10;

  /// How long the catalog retains a deleted copy at least.
  private static final Duration UNDO_PERIOD = Duration.ofDays(7);

  private final String importId;
  private final PassCounts startCounts;
  private final long startNanos;

  /// The issues of the previous pass, which are not logged again.
  private final Set<ImportIssue> logged;

  private final Map<String, Long> heldBuckets = new TreeMap<>();
  private final Map<String, DeletedCopies> deletions = new TreeMap<>();
  private final Set<String> hiddenNames;
  private boolean hidesKeys;
  private boolean lacksHistories;
  private Instant lastWrite = Instant.EPOCH;
  private boolean incomplete;
  private LossSurvey survey;
  private LossSurvey checkpointSurvey;
  private boolean holdsWrites;
  private int changedNotes;
  private @Nullable SourceTotals totals;
  private @Nullable Instant caughtUp;
  private @Nullable SpaceEstimate space;
  private @Nullable LeftOutUsers leftOutUsers;
  private @Nullable MoveReport move;
  private long transferredBytes;
  private final List<ImportIssue> issues;
  private PassReport checkpoint;
  private int bucketsTotal;
  private long versions;
  private long bytes;
  private long copied;
  private long copiedBytes;
  private long updated;
  private long deleted;
  private long errors;
  private long notes;

  /// Continues the saved report if that is of the row's pass and has not ended.
  PassTally(ImportRow row, @Nullable PassReport saved, Instant now, long nanos) {
    importId = row.id();
    var start =
        saved != null && saved.number() == row.pass() && saved.ended() == null
            ? saved
            : new PassReport(
                row.pass(),
                row.steps().getFirst(),
                now,
                null,
                0,
                0,
                null,
                null,
                new PassCounts(0, 0, 0, 0, 0, 0, 0, 0),
                List.of(),
                saved == null ? null : saved.totals(),
                saved == null ? null : saved.caughtUp(),
                null,
                saved == null ? null : saved.incomplete(),
                saved == null ? null : saved.heldBuckets(),
                null,
                saved == null || saved.listingGaps() == null
                    ? null
                    : new ListingGaps(saved.listingGaps().lastWrite(), false),
                saved == null ? null : saved.deletions(),
                saved == null ? null : saved.leftOutUsers(),
                saved == null ? null : saved.move());
    leftOutUsers = start.leftOutUsers();
    move = start.move() == null && row.source().move() ? MoveReport.EMPTY : start.move();
    checkpoint = start;
    hiddenNames = Set.copyOf(row.lastSearch().names());
    var gaps = start.listingGaps();
    if (gaps != null) {
      hidesKeys = true;
      lastWrite = gaps.lastWrite();
      lacksHistories = gaps.lacksHistories();
    }
    incomplete = Boolean.TRUE.equals(start.incomplete());
    heldBuckets.putAll(requireNonNullElse(start.heldBuckets(), Map.of()));
    deletions.putAll(requireNonNullElse(start.deletions(), Map.of()));
    deletions.values().removeIf(each -> each.last().plus(UNDO_PERIOD).isBefore(now));
    survey = requireNonNullElse(start.survey(), LossSurvey.EMPTY);
    checkpointSurvey = survey;
    logged = saved == null ? Set.of() : Set.copyOf(saved.issues());
    totals = start.totals();
    caughtUp = start.caughtUp();
    space = start.space();
    startCounts = start.counts();
    startNanos = nanos;
    issues = new ArrayList<>(start.issues());
    bucketsTotal = start.bucketsTotal();
    var counts = start.counts();
    versions = counts.versions();
    bytes = counts.bytes();
    copied = counts.copied();
    copiedBytes = counts.copiedBytes();
    updated = counts.updated();
    deleted = counts.deleted();
    errors = counts.errors();
    notes = counts.notes();
  }

  /// Returns the survey of the current bucket.
  LossSurvey survey() {
    return survey;
  }

  void addToSurvey(LossSurvey ofKey) {
    survey = survey.plus(ofKey);
  }

  void clearHold(String bucket) {
    heldBuckets.remove(bucket);
  }

  void recordHold(String bucket, long versions) {
    if (heldBuckets.put(bucket, versions) == null) {
      LOG.warn("Import holds deletions import={} bucket={}", importId, bucket);
    }
  }

  void recordHeldWrites() {
    holdsWrites = true;
  }

  /// Returns why a forced finish must not end with this pass, or null if it may.
  @Nullable String findObstacleToFinish() {
    if (holdsWrites) {
      return "Newer writes would replace held versions. Decide on those, then finish again.";
    }
    return hasNewReadErrors()
        ? "The catch-up has new errors. To accept them too, force the finish again."
        : null;
  }

  /// Returns whether the source has failed to serve something that the previous report lacks.
  private boolean hasNewReadErrors() {
    var known =
        logged.stream()
            .filter(issue -> issue.code().isError())
            .map(issue -> issue.bucket() + "/" + issue.key())
            .collect(Collectors.toSet());
    var codes = Set.of(ImportIssueCode.UNREADABLE, ImportIssueCode.CORRUPT);
    return logged.size() < MAX_ISSUES
        && issues.stream()
            .filter(issue -> codes.contains(issue.code()))
            .anyMatch(issue -> !known.contains(issue.bucket() + "/" + issue.key()));
  }

  void setTotals(SourceTotals counted) {
    totals = counted;
  }

  /// Makes the tally add up the space that its copies take in this layout.
  void estimateSpace(ErasureLayout layout, @Nullable Long freeBytes) {
    space = new SpaceEstimate(layout, freeBytes, space == null ? List.of() : space.buckets());
  }

  /// Counts bytes that were downloaded or read back, so that a large version shows progress too.
  void countTransferred(int length) {
    transferredBytes += length;
  }

  /// Returns null until the source's total is known. That may be from an earlier pass.
  @Nullable PassProgress progress(long nanos) {
    if (totals == null) {
      return null;
    }
    double total = weigh(totals.versions(), totals.bytes());
    double done =
        Math.min(total, weigh(versions, Math.max(bytes, startCounts.bytes() + transferredBytes)));
    double gained = done - weigh(startCounts.versions(), startCounts.bytes());
    double seconds = Math.max(1, nanos - startNanos) / 1e9;
    return new PassProgress(
        total == 0 ? 0 : done / total,
        (long) (transferredBytes / seconds),
        gained <= 0 ? null : Long.valueOf(Math.round((total - done) * seconds / gained)));
  }

  private static double weigh(long versionCount, long sizeBytes) {
    return (double) versionCount * BYTES_PER_VERSION + sizeBytes;
  }

  void setBucketsTotal(int total) {
    bucketsTotal = total;
  }

  void recordHidingSource() {
    hidesKeys = true;
  }

  void recordMissingHistory() {
    lacksHistories = true;
  }

  @Nullable ListingGaps listingGaps() {
    return hidesKeys ? new ListingGaps(lastWrite, lacksHistories) : null;
  }

  private void recordWrite(SourceVersion version, Instant time) {
    if (!version.isMarker() && time.isAfter(lastWrite)) {
      lastWrite = time;
    }
  }

  /// A time in the future would outdate every search until then.
  void countExamined(SourceVersion version, Instant now) {
    recordWrite(version, version.modified().isAfter(now) ? Instant.EPOCH : version.modified());
    versions++;
    bytes += version.sizeBytes();
  }

  void countCopied(String bucket, SourceVersion version) {
    // It is newer than the last complete pass, whatever the source's clock says.
    if (caughtUp != null && !hiddenNames.contains(bucket + "/" + version.key())) {
      recordWrite(version, caughtUp);
    }

    long size = version.sizeBytes();
    copied++;
    copiedBytes += size;
    if (space != null) {
      var layout = space.layout();
      var buckets = new ArrayList<>(space.buckets());
      var old =
          !buckets.isEmpty() && buckets.getLast().bucket().equals(bucket)
              ? buckets.removeLast()
              : new BucketSpace(bucket, 0, 0);
      long diskBytes =
          size <= ErasureGeometry.SMALL_SEGMENT_BYTES
              ? size * (layout.m() + 1)
              : size / layout.k() * (layout.k() + layout.m());
      buckets.add(new BucketSpace(bucket, old.bytes() + size, old.diskBytes() + diskBytes));
      space = new SpaceEstimate(layout, space.freeBytes(), buckets);
    }
  }

  void recordLeftOutUsers(List<String> names) {
    var first = names.stream().limit(MAX_NAMED_USERS).map(UntrustedText::sanitize).toList();
    leftOutUsers = new LeftOutUsers(names.size(), first);
  }

  void beginDeletion(PendingDeletion deletion) {
    var old = requireNonNull(move);
    move = new MoveReport(old.freedVersions(), old.freedBytes(), null, deletion);
  }

  @Nullable PendingDeletion pendingDeletion() {
    return move == null ? null : move.pending();
  }

  /// Counts the versions that a move has deleted at the source.
  void endDeletion(List<PendingVersion> freed) {
    var old = requireNonNull(move);
    long freedBytes = freed.stream().mapToLong(PendingVersion::sizeBytes).sum();
    move =
        new MoveReport(
            old.freedVersions() + freed.size(), old.freedBytes() + freedBytes, null, null);
  }

  void setPlan(MovePlan plan) {
    move = new MoveReport(0, 0, plan, null);
  }

  void countUpdated() {
    updated++;
  }

  void countDeleted(String bucket, Instant now) {
    deleted++;
    if (checkpoint.kind() == ImportStep.COPY) {
      deletions.merge(
          bucket,
          new DeletedCopies(1, checkpoint.started(), now),
          (old, _) -> new DeletedCopies(old.versions() + 1, old.since(), now));
    }
  }

  void report(
      ImportIssueCode code,
      String bucket,
      @Nullable String key,
      @Nullable String versionId,
      String message) {
    var issue =
        new ImportIssue(
            code,
            UntrustedText.printable(bucket),
            key == null ? null : UntrustedText.truncate(key, MAX_TEXT_CHARS),
            versionId,
            UntrustedText.sanitize(message));
    // A key with deletions is visited twice.
    if (issues.contains(issue)) {
      return;
    }
    if (code.isError()) {
      errors++;
    } else {
      notes++;
    }
    // Notes without a bucket come last, and must not be crowded out by those about versions.
    // Neither must those that the next pass compares with its own.
    boolean compared = code == ImportIssueCode.CHANGED && ++changedNotes <= MAX_NOTES / 2;
    if (issues.size() < MAX_ISSUES
        && (code.isError() || notes <= MAX_NOTES || bucket.isEmpty() || compared)) {
      issues.add(issue);
    }
    if (logged.contains(issue)) {
      return;
    }
    LOG.info(
        "Import issue import={} code={} bucket={} object=\"{}\" version={} message=\"{}\"",
        importId,
        code.label(),
        issue.bucket(),
        UntrustedText.printable(requireNonNullElse(issue.key(), "")),
        UntrustedText.printable(requireNonNullElse(versionId, "")),
        issue.message());
  }

  /// Records that everything up to this key, or before this bucket, is done.
  void advance(int bucketsDone, @Nullable String bucket, @Nullable String afterKey) {
    survey = afterKey == null ? LossSurvey.EMPTY : survey;
    checkpointSurvey = survey;
    checkpoint = toReport(null, bucketsDone, bucket, afterKey, counts(), issues);
  }

  PassReport end(Instant now) {
    totals = new SourceTotals(versions, bytes);
    if (checkpoint.kind() == ImportStep.COPY) {
      // What has "changed" in two passes in a row is not being caught up.
      incomplete =
          errors > 0
              || holdsWrites
              || issues.stream()
                  .anyMatch(
                      each -> each.code() == ImportIssueCode.CHANGED && logged.contains(each));
      caughtUp = incomplete ? caughtUp : checkpoint.started();
    }
    return toReport(now, bucketsTotal, null, null, counts(), issues);
  }

  /// Returns whether a pass that copies has ever reached its end.
  boolean hasEndedCopyPass() {
    return caughtUp != null || incomplete;
  }

  boolean hasAdvanced() {
    return !checkpoint().counts().equals(startCounts);
  }

  PassReport live() {
    return atCheckpoint(counts(), issues);
  }

  /// Keys after the checkpoint will be examined again, but the changes to them are not repeated.
  PassReport checkpoint() {
    if (checkpoint.kind() != ImportStep.COPY) {
      return checkpoint;
    }
    var old = checkpoint.counts();
    return atCheckpoint(
        new PassCounts(
            old.versions(),
            old.bytes(),
            copied,
            copiedBytes,
            updated,
            deleted,
            old.errors(),
            old.notes()),
        checkpoint.issues());
  }

  PassCounts counts() {
    return new PassCounts(versions, bytes, copied, copiedBytes, updated, deleted, errors, notes);
  }

  private PassReport atCheckpoint(PassCounts counts, List<ImportIssue> listed) {
    return toReport(
        null, checkpoint.bucketsDone(), checkpoint.bucket(), checkpoint.afterKey(), counts, listed);
  }

  private PassReport toReport(
      @Nullable Instant ended,
      int bucketsDone,
      @Nullable String bucket,
      @Nullable String afterKey,
      PassCounts counts,
      List<ImportIssue> listed) {
    return new PassReport(
        checkpoint.number(),
        checkpoint.kind(),
        checkpoint.started(),
        ended,
        bucketsDone,
        bucketsTotal,
        bucket,
        afterKey,
        counts,
        listed,
        totals == null
            ? null
            : new SourceTotals(
                Math.max(totals.versions(), counts.versions()),
                Math.max(totals.bytes(), counts.bytes())),
        caughtUp,
        space,
        incomplete,
        new TreeMap<>(heldBuckets),
        afterKey == null ? null : checkpointSurvey,
        listingGaps(),
        new TreeMap<>(deletions),
        leftOutUsers,
        move);
  }
}
