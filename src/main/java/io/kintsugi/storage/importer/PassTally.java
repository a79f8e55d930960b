package io.kintsugi.storage.importer;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.contract.importer.ImportContract.ImportIssue;
import io.kintsugi.contract.importer.ImportContract.ImportIssueCode;
import io.kintsugi.contract.importer.ImportContract.ImportStep;
import io.kintsugi.contract.importer.ImportContract.PassCounts;
import io.kintsugi.contract.importer.ImportContract.PassReport;
import io.kintsugi.core.UntrustedText;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Counts the work and the issues of a pass, and remembers how far it can be resumed from.
final class PassTally {
  private static final Logger LOG = LoggerFactory.getLogger(PassTally.class);

  /// Further issues are only counted and logged.
  private static final int MAX_ISSUES = 500;

  /// Leaves room for the errors among many notes.
  private static final int MAX_NOTES = 200;

  private static final int MAX_TEXT_CHARS = 1_024;

  private final String importId;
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

  PassTally(String importId, PassReport start) {
    this.importId = importId;
    checkpoint = start;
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

  static PassReport newReport(int number, ImportStep kind, Instant now) {
    var counts = new PassCounts(0, 0, 0, 0, 0, 0, 0, 0);
    return new PassReport(number, kind, now, null, 0, 0, null, null, counts, List.of());
  }

  void setBucketsTotal(int total) {
    bucketsTotal = total;
  }

  void countExamined(SourceVersion version) {
    versions++;
    bytes += version.sizeBytes();
  }

  void countCopied(SourceVersion version) {
    copied++;
    copiedBytes += version.sizeBytes();
  }

  void countUpdated() {
    updated++;
  }

  void countDeleted() {
    deleted++;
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
    if (code.isError()) {
      errors++;
    } else {
      notes++;
    }
    if (issues.size() < MAX_ISSUES && (code.isError() || notes <= MAX_NOTES)) {
      issues.add(issue);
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
    checkpoint = toReport(null, bucketsDone, bucket, afterKey, counts(), issues);
  }

  PassReport end(Instant now) {
    return toReport(now, bucketsTotal, null, null, counts(), issues);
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

  private PassCounts counts() {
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
        listed);
  }
}
