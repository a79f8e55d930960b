package io.kintsugi.contract.importer;

import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.retention.RetentionRule;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.core.bus.RpcMethod;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The bus API of imports from other S3 servers. The node that holds the [#LEASE] runs them.
///
/// Requests for an unknown import fail with NOT_FOUND, and those that its state does not allow with
/// CONFLICT.
public final class ImportContract {
  public static final String LEASE = "import";

  /// Covers the requests that check the source.
  private static final long TIMEOUT_MILLIS = 60_000;

  /// Fails with INVALID_REQUEST if the source is unreachable or refuses the credentials, and with
  /// CONFLICT if a bucket exists here or belongs to another import.
  public static final RpcMethod<StartImport, ImportStatus> START_IMPORT =
      new RpcMethod<>(
              "import.call.start-import.v1", StartImport.class, ImportStatus.class, TIMEOUT_MILLIS)
          .singleton();

  /// Fails with INVALID_REQUEST if the source is unreachable or refuses the credentials.
  public static final RpcMethod<ListSourceBuckets, SourceBucketList> LIST_SOURCE_BUCKETS =
      new RpcMethod<>(
              "import.call.list-source-buckets.v1",
              ListSourceBuckets.class,
              SourceBucketList.class,
              TIMEOUT_MILLIS)
          .singleton();

  public static final RpcMethod<GetImport, ImportStatus> GET_IMPORT =
      new RpcMethod<>("import.call.get-import.v1", GetImport.class, ImportStatus.class).singleton();
  public static final RpcMethod<ListImports, ImportList> LIST_IMPORTS =
      new RpcMethod<>("import.call.list-imports.v1", ListImports.class, ImportList.class)
          .singleton();
  public static final RpcMethod<ChangeImport, ImportStatus> CHANGE_IMPORT =
      new RpcMethod<>(
              "import.call.change-import.v1",
              ChangeImport.class,
              ImportStatus.class,
              TIMEOUT_MILLIS)
          .singleton();
  public static final RpcMethod<ControlImport, ImportStatus> CONTROL_IMPORT =
      new RpcMethod<>(
              "import.call.control-import.v1",
              ControlImport.class,
              ImportStatus.class,
              TIMEOUT_MILLIS)
          .singleton();

  /// Converts another server's XML document to the stored form, with the S3 gateway's parsers.
  public static final RpcMethod<TranslateSetting, TranslatedSetting> TRANSLATE_SETTING =
      new RpcMethod<>(
          "s3.call.translate-setting.v1", TranslateSetting.class, TranslatedSetting.class);

  public enum ImportState implements LabeledEnum {
    /// A pass is running, queued or waiting for its next attempt.
    RUNNING,
    PAUSED,
    /// The requested passes have ended. Further ones can follow.
    IDLE,
    /// Needs an operator, and can then be resumed.
    FAILED,
    FINISHED,
    CANCELLED;

    public boolean isEnded() {
      return this == FINISHED || this == CANCELLED;
    }
  }

  public enum ImportStep implements LabeledEnum {
    /// A pass that counts what [#COPY] would do.
    DRY_RUN,
    COPY,
    /// A pass that follows changed tags and locks, and reports every other difference.
    COMPARE,
    /// Like [#COMPARE], and also reads all imported data.
    VERIFY,
    /// Ends the import, unless the preceding verification has found a difference.
    FINISH;

    public boolean compares() {
      return this == COMPARE || this == VERIFY;
    }
  }

  public enum ImportAction implements LabeledEnum {
    PAUSE,
    RESUME,
    CANCEL,
    /// Starts a catch-up pass.
    SYNC,
    VERIFY,
    /// Catches up, verifies and ends the import.
    FINISH,
    /// Like [#FINISH], without reading the copies back.
    QUICK_FINISH,
    /// Catches up if the source is reachable, and ends the import without a verification.
    FORCE_FINISH,
    /// Forgets an import that has ended.
    REMOVE
  }

  public enum ImportIssueCode implements LabeledEnum {
    /// The version is encrypted with a customer's key (SSE-C).
    CUSTOMER_KEY(true),
    /// The source refuses or fails to serve the bucket or version.
    UNREADABLE(true),
    /// The data does not match its ETag, checksum or size.
    CORRUPT(true),
    /// The bucket or version is not valid here.
    REFUSED(true),
    /// Following the source would undo something that was done here, or destroy a last copy.
    CONFLICT(true),
    /// A verification found something that is missing or different.
    DIFFERENT(true),
    /// The source changed during the pass. The next one catches up.
    CHANGED(false),
    /// The source's ETag is no digest of the content, so the copy has another one.
    NEW_ETAG(false),
    /// A bucket setting, or a part of it, was left out or made stricter.
    SETTING(false),
    /// A user or key of MinIO has other rights here.
    RIGHTS(false),
    /// Objects that MinIO does not list were not looked for, or were found without their history.
    HIDDEN(false),
    /// A move has copied the version, but Object Lock keeps it at the source too.
    LOCKED(false),
    /// A move would run out of space, or the copies would exceed a quota.
    NO_SPACE(true);

    private final boolean error;

    ImportIssueCode(boolean error) {
      this.error = error;
    }

    /// Returns false for a note, which does not fail a verification.
    public boolean isError() {
      return error;
    }
  }

  /// The server to import from, and what to import.
  ///
  /// @param caCertificates in PEM format; null for the default trust store
  /// @param buckets empty for all buckets
  /// @param merge whether buckets that exist here may be imported into
  /// @param users whether to import MinIO's users, groups, keys and policies too
  /// @param prefix limits each bucket to the keys that start with it; may be empty
  /// @param move whether versions are deleted at the source once they are safe here
  public record ImportSource(
      String endpoint,
      String region,
      boolean pathStyle,
      @Nullable String caCertificates,
      List<String> buckets,
      boolean merge,
      boolean users,
      String prefix,
      boolean move) {
    public ImportSource {
      buckets = List.copyOf(buckets);
    }

    /// Describes a source whose buckets are copied whole.
    public ImportSource(
        String endpoint,
        String region,
        boolean pathStyle,
        @Nullable String caCertificates,
        List<String> buckets,
        boolean merge,
        boolean users) {
      this(endpoint, region, pathStyle, caCertificates, buckets, merge, users, "", false);
    }
  }

  public record SourceCredentials(
      String accessKey, String secretKey, @Nullable String sessionToken) {
    @Override
    public String toString() {
      return "***";
    }
  }

  /// How fast and how often an import runs.
  ///
  /// @param bytesPerSecond the limit on downloads from the source; 0 for none
  /// @param intervalMillis the pause before each automatic catch-up pass; 0 for no such passes
  public record ImportPace(long bytesPerSecond, long intervalMillis) {}

  public record StartImport(
      ImportSource source, SourceCredentials credentials, ImportPace pace, boolean dryRun) {}

  public record ListSourceBuckets(ImportSource source, SourceCredentials credentials) {}

  public record SourceBucketList(List<String> buckets) {
    public SourceBucketList {
      buckets = List.copyOf(buckets);
    }
  }

  public record GetImport(String id) {}

  public record ListImports() {}

  public record ImportList(List<ImportStatus> imports) {
    public ImportList {
      imports = List.copyOf(imports);
    }
  }

  /// Null members keep their values.
  public record ChangeImport(
      String id,
      @Nullable Long bytesPerSecond,
      @Nullable Long intervalMillis,
      @Nullable SourceCredentials credentials,
      @Nullable HiddenSearch hiddenSearch) {}

  /// What a search for the objects that MinIO serves but does not list has found.
  ///
  /// @param names `BUCKET/KEY` of each
  /// @param versionIds by name, oldest first, where they are known
  /// @param drives the directories that were searched; empty if the names come from elsewhere
  /// @param ageMillis how long ago the search began
  /// @param partial whether more names follow, or some drives were not searched
  public record HiddenSearch(
      List<String> names,
      Map<String, List<String>> versionIds,
      List<String> drives,
      long ageMillis,
      boolean partial) {
    public HiddenSearch {
      names = List.copyOf(names);
      versionIds = Map.copyOf(versionIds);
      drives = List.copyOf(drives);
    }
  }

  /// Changes the state of an import.
  ///
  /// @param decision only with [ImportAction#SYNC], whose pass carries it out
  public record ControlImport(
      String id, ImportAction action, @Nullable HoldDecision decision, AcceptedRisks accepted) {}

  /// Ends the hold on a bucket's deletions.
  ///
  /// @param deletes true to follow the source, false to keep the copies for good
  /// @param versions how many the operator agrees to delete; 0 if they are kept
  public record HoldDecision(String bucket, boolean deletes, long versions) {}

  /// The state of an import, without its credentials.
  ///
  /// @param steps the current step and those that follow it
  /// @param reason why the import has failed or is waiting
  /// @param failedAttempts how often in a row the current pass was interrupted without progress
  /// @param pass the current or latest pass
  /// @param progress null unless that pass is running and its total is known
  /// @param searchedDrives where hidden objects were last looked for
  public record ImportStatus(
      String id,
      ImportSource source,
      ImportPace pace,
      ImportState state,
      List<ImportStep> steps,
      @Nullable String reason,
      int failedAttempts,
      Instant created,
      @Nullable PassReport pass,
      @Nullable PassProgress progress,
      List<String> searchedDrives) {
    public ImportStatus {
      searchedDrives = List.copyOf(searchedDrives);
      steps = List.copyOf(steps);
    }
  }

  /// The progress of a pass, from which it can also be resumed.
  ///
  /// @param bucket the bucket in progress. Those with lower names are done.
  /// @param afterKey the last key of `bucket` that is done; null if none is
  /// @param issues the first of the issues that `counts` includes
  /// @param totals what the source holds, as last counted; null until then
  /// @param caughtUp the start of the last copy pass without errors. All older versions are here.
  /// @param space what the copies of a dry run would need
  /// @param incomplete whether the last copy pass that ended has left something out
  /// @param heldBuckets the number of versions that wait for a [HoldDecision], by bucket
  /// @param survey of `bucket`, up to `afterKey`
  /// @param listingGaps null unless the source has turned out to be MinIO
  /// @param deletions by bucket, of this pass and earlier ones, while some may still be retained
  /// @param leftOutUsers null unless a pass has read the users that the import is to bring
  /// @param move null unless the import is a move
  public record PassReport(
      int number,
      ImportStep kind,
      Instant started,
      @Nullable Instant ended,
      int bucketsDone,
      int bucketsTotal,
      @Nullable String bucket,
      @Nullable String afterKey,
      PassCounts counts,
      List<ImportIssue> issues,
      @Nullable SourceTotals totals,
      @Nullable Instant caughtUp,
      @Nullable SpaceEstimate space,
      @Nullable Boolean incomplete,
      @Nullable Map<String, Long> heldBuckets,
      @Nullable LossSurvey survey,
      @Nullable ListingGaps listingGaps,
      @Nullable Map<String, DeletedCopies> deletions,
      @Nullable LeftOutUsers leftOutUsers,
      @Nullable MoveReport move) {
    public PassReport {
      issues = List.copyOf(issues);
    }
  }

  /// What all passes of a move have deleted at the source.
  ///
  /// @param plan null except after a dry run
  /// @param pending is not counted yet
  public record MoveReport(
      long freedVersions,
      long freedBytes,
      @Nullable MovePlan plan,
      @Nullable PendingDeletion pending) {
    public static final MoveReport EMPTY = new MoveReport(0, 0, null, null);
  }

  /// A request to the source whose outcome is not known. It is saved before it is sent.
  public record PendingDeletion(String bucket, List<PendingVersion> versions) {
    public PendingDeletion {
      versions = List.copyOf(versions);
    }
  }

  public record PendingVersion(String key, String id, long sizeBytes) {}

  /// How a move would go. Space is counted on the disks, with parity.
  ///
  /// @param peakBytes the most that the move adds to the disks at any time, if it copies no further
  ///   ahead than it must
  /// @param roomBytes what it may use now; null if there is no known limit
  /// @param reserveBytes what it leaves free for a source on the same disks
  /// @param bytesPerSecond the rate that the times assume
  public record MovePlan(
      long peakBytes,
      @Nullable Long roomBytes,
      long reserveBytes,
      long bytesPerSecond,
      long seconds,
      List<BucketMovePlan> buckets) {
    public MovePlan {
      buckets = List.copyOf(buckets);
    }

    public long missingBytes() {
      return roomBytes == null ? 0 : Math.max(0, peakBytes - roomBytes);
    }
  }

  /// The sizes of a bucket's versions, and the time that the finish takes for it.
  ///
  /// @param lockedBytes the part of the old and current versions that stays at the source too
  public record BucketMovePlan(
      String bucket, long oldBytes, long currentBytes, long lockedBytes, long unavailableSeconds) {}

  /// The users and keys that are not here as they are at the source.
  ///
  /// @param names the first of them
  public record LeftOutUsers(long count, List<String> names) {
    public LeftOutUsers {
      names = List.copyOf(names);
    }
  }

  /// The versions that passes have deleted in a bucket because the source no longer had them.
  ///
  /// @param since the start of the first of those passes, when all of them were still here
  /// @param last the time of the latest deletion
  public record DeletedCopies(long versions, Instant since, Instant last) {}

  /// What the passes have learned about a source whose listings leave out objects.
  ///
  /// @param lastWrite an object was written at this time or later
  /// @param lacksHistories whether this pass has met a hidden object whose versions are not known
  public record ListingGaps(Instant lastWrite, boolean lacksHistories) {}

  /// What following the source would destroy in a range of keys. The counts are of versions.
  ///
  /// @param copies those that earlier passes have imported
  /// @param lost those of them that would be deleted or replaced
  /// @param reverted those of the lost ones that older content would replace
  /// @param markers the delete markers that would be removed
  /// @param oldestLostMillis the earliest modification time of a lost version
  /// @param newestIntactMillis the latest one of a copy that the source still has
  /// @param range null if nothing is lost
  public record LossSurvey(
      long copies,
      long lost,
      long reverted,
      long markers,
      long oldestLostMillis,
      long newestIntactMillis,
      @Nullable LostKeyRange range) {
    public static final LossSurvey EMPTY = new LossSurvey(0, 0, 0, 0, Long.MAX_VALUE, 0, null);

    /// Returns a survey that counts nothing, but extends the range to the key.
    public static LossSurvey covering(String key) {
      return new LossSurvey(0, 0, 0, 0, Long.MAX_VALUE, 0, new LostKeyRange(key, key));
    }

    public LossSurvey plus(LossSurvey other) {
      return new LossSurvey(
          copies + other.copies,
          lost + other.lost,
          reverted + other.reverted,
          markers + other.markers,
          Math.min(oldestLostMillis, other.oldestLostMillis),
          Math.max(newestIntactMillis, other.newestIntactMillis),
          range == null ? other.range : range.plus(other.range));
    }
  }

  /// The first and the last key with a lost version, in the order of Java's strings.
  public record LostKeyRange(String first, String last) {
    public boolean contains(String key) {
      return first.compareTo(key) <= 0 && key.compareTo(last) <= 0;
    }

    LostKeyRange plus(@Nullable LostKeyRange other) {
      return other == null
          ? this
          : new LostKeyRange(
              first.compareTo(other.first) < 0 ? first : other.first,
              last.compareTo(other.last) > 0 ? last : other.last);
    }
  }

  public record SourceTotals(long versions, long bytes) {}

  /// How far a running pass has come.
  ///
  /// @param fraction from 0 to 1, by bytes and versions
  /// @param bytesPerSecond the average rate of transfers since the pass started or resumed
  public record PassProgress(double fraction, long bytesPerSecond, @Nullable Long etaSeconds) {}

  /// The space that new buckets would take, with parity.
  ///
  /// @param freeBytes how much of it the origins can still take; null if they report no limit
  public record SpaceEstimate(
      ErasureLayout layout, @Nullable Long freeBytes, List<BucketSpace> buckets) {
    public SpaceEstimate {
      buckets = List.copyOf(buckets);
    }
  }

  /// The size of the versions to copy, and of their shards.
  public record BucketSpace(String bucket, long bytes, long diskBytes) {}

  /// In a dry run, the changes are those that a real pass would make.
  ///
  /// @param versions the versions and delete markers of the source that were examined
  /// @param bytes their size
  /// @param updated the versions whose tags or lock were changed
  public record PassCounts(
      long versions,
      long bytes,
      long copied,
      long copiedBytes,
      long updated,
      long deleted,
      long errors,
      long notes) {}

  /// The bucket is empty if the issue concerns none.
  public record ImportIssue(
      ImportIssueCode code,
      String bucket,
      @Nullable String key,
      @Nullable String versionId,
      String message) {}

  public record TranslateSetting(BucketDocumentKind kind, String xml) {}

  /// A bucket setting as it is stored here.
  ///
  /// @param content the stored form of a document; null for lifecycle rules, or if nothing is left
  /// @param omissions what was left out, and why
  public record TranslatedSetting(
      @Nullable String content, List<RetentionRule> rules, List<String> omissions) {
    public TranslatedSetting {
      rules = List.copyOf(rules);
      omissions = List.copyOf(omissions);
    }
  }

  private ImportContract() {}
}
