package io.kintsugi.contract.importer;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.kintsugi.contract.catalog.CatalogClockContract.SiteClock;
import io.kintsugi.contract.importer.ReplicationContract.SiteRole;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.bucket.BucketNames;
import io.kintsugi.contract.model.object.ImportAttributes;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.core.bus.RpcMethod;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// What a replica asks of its primary, and the RPCs with which the primary's S3 gateway answers.
///
/// A call is `POST /PATH/NAME?site=ID` with JSON bodies, signed with the site key. The two sites
/// may run different releases, so a new member must be nullable. All times are the primary's.
public final class SiteFeedContract {
  public static final String PATH = ".kintsugi/replication/v1/";

  /// The response header with the problem code of a refusal.
  public static final String PROBLEM_HEADER = "x-kintsugi-problem";

  /// The most keys in a request or a response.
  public static final int MAX_KEYS = 1_000;

  /// The limit on the JSON of one key's versions.
  public static final int MAX_HISTORY_BYTES = 8 << 20;

  public static final int MAX_REQUEST_BYTES = 512 << 10;
  public static final Duration MAX_WAIT = Duration.ofSeconds(20);

  /// The name prefixes of the version attributes that a replica receives.
  public static final List<String> COPIED_ATTRIBUTES =
      List.of(
          VersionAttributes.TAG_PREFIX,
          VersionAttributes.LOCK_PREFIX,
          VersionAttributes.ACL,
          VersionAttributes.OWNER,
          ImportAttributes.PRIMARY_CLASS);

  public static final RpcMethod<AdmitPeer, PeerGrant> ADMIT_PEER =
      new RpcMethod<>("import.call.admit-peer.v1", AdmitPeer.class, PeerGrant.class).singleton();
  public static final RpcMethod<Handover, EmptyResponse> ACCEPT_HANDOVER =
      new RpcMethod<>("import.call.accept-handover.v1", Handover.class, EmptyResponse.class)
          .singleton();
  public static final RpcMethod<ReadSiteChanges, SiteChanges> READ_SITE_CHANGES =
      new RpcMethod<>(
          "catalog.call.read-site-changes.v1", ReadSiteChanges.class, SiteChanges.class);

  /// Reads the same page for this site's status. It issues no cursor, and so writes nothing.
  public static final RpcMethod<ReadSiteChanges, SiteChanges> PEEK_SITE_CHANGES =
      new RpcMethod<>(
          "catalog.call.peek-site-changes.v1", ReadSiteChanges.class, SiteChanges.class);

  public static final RpcMethod<ReadSiteHistories, SiteHistories> READ_SITE_HISTORIES =
      new RpcMethod<>(
          "catalog.call.read-site-histories.v1", ReadSiteHistories.class, SiteHistories.class);

  /// A position in the change log.
  ///
  /// @param proof tells the history that led there from any other; opaque to the replica
  public record FeedCursor(long seq, String proof) {
    public boolean hasValidForm() {
      return seq >= 0 && seq < Long.MAX_VALUE && proof != null && proof.matches("[!-~]{1,128}");
    }
  }

  /// What a replica says about itself.
  ///
  /// @param completeUpTo by the primary's clock; null until its first comparison has ended
  /// @param backlog the number of keys that it has yet to copy
  /// @param details null if its release does not send them
  public record ReplicaReport(
      @Nullable Instant completeUpTo,
      long backlog,
      @Nullable String problem,
      @Nullable ReplicaDetails details) {}

  /// The rest of a [ReplicaReport].
  ///
  /// @param queued the part of the backlog that is before the cursor of the call
  /// @param identities whether it copies users, groups, keys and policies
  /// @param differences describes the first rights that differ from the primary's, and what to do;
  ///   null if its release does not send them
  public record ReplicaDetails(
      long queued, boolean comparing, boolean identities, @Nullable List<String> differences) {}

  /// Precedes every call but `handover`. Fails with CONFLICT unless this site serves the peer.
  ///
  /// @param report null except in a call of `changes`
  /// @param cursor that of the call of `changes`
  public record AdmitPeer(
      String peerId, @Nullable ReplicaReport report, @Nullable FeedCursor cursor) {}

  /// What the peer may read of this site.
  ///
  /// @param buckets empty for all
  public record PeerGrant(String siteId, SiteRole role, List<String> buckets, boolean identities) {
    public PeerGrant {
      buckets = List.copyOf(buckets);
    }
  }

  /// The request of `changes`.
  ///
  /// @param cursor null to learn the end of the log
  /// @param waitMillis how long to wait for a change, up to [#MAX_WAIT]
  public record PollChanges(@Nullable FeedCursor cursor, long waitMillis, ReplicaReport report) {}

  /// The response of `changes`. The role was read before the log.
  public record FeedPage(String siteId, SiteRole role, SiteChanges changes) {}

  /// Reads a page of the log, without waiting.
  ///
  /// @param cursor null to learn the end of the log
  /// @param buckets empty for all
  public record ReadSiteChanges(@Nullable FeedCursor cursor, List<String> buckets) {
    public ReadSiteChanges {
      buckets = List.copyOf(buckets);
    }
  }

  public enum CursorState {
    VALID,
    /// The log no longer reaches back to the cursor, or there was none.
    TOO_OLD,
    /// The catalog was rebuilt or rolled back, and may have lost versions that the replica has.
    DIVERGED
  }

  /// What has changed after a cursor. Unless that is valid, nothing is listed and `next` is the end
  /// of the log, from which to follow during the comparison.
  ///
  /// @param identities whether users, keys, policies, user quotas or the role may have changed
  /// @param upTo every write that was acknowledged before this time is at or before `next`
  /// @param behind the number of log entries after `next`
  /// @param transitioned the keys whose data has got another storage class; null from 1.0.0-rc.3.
  ///   They are apart because one change names many, and that release refuses so many `keys`.
  /// @param clock read after the changes; null in a peek, and from 1.0.0-rc.3
  public record SiteChanges(
      CursorState state,
      List<DirtyKey> keys,
      List<DirtyBucket> buckets,
      boolean identities,
      FeedCursor next,
      Instant upTo,
      long behind,
      @Nullable List<DirtyKey> transitioned,
      @Nullable SiteClock clock) {
    public SiteChanges {
      keys = List.copyOf(keys);
      buckets = List.copyOf(buckets);
      transitioned = transitioned == null ? null : List.copyOf(transitioned);
    }

    public SiteChanges(
        CursorState state,
        List<DirtyKey> keys,
        List<DirtyBucket> buckets,
        boolean identities,
        FeedCursor next,
        Instant upTo,
        long behind) {
      this(state, keys, buckets, identities, next, upTo, behind, List.of(), null);
    }

    public SiteChanges withClock(SiteClock read) {
      return new SiteChanges(
          state, keys, buckets, identities, next, upTo, behind, transitioned, read);
    }

    /// Returns whether a poll gets this page only once its wait is over.
    public boolean bringsNoNews() {
      return keys.isEmpty() && buckets.isEmpty() && !identities && behind == 0;
    }
  }

  /// A key whose versions have changed. It appears once in a page, with its earliest time.
  public record DirtyKey(String bucket, String key, Instant at) {}

  /// A bucket that was created, deleted or configured. It appears once in a page.
  ///
  /// @param deleted whether the page has a deletion of it; it may exist again
  public record DirtyBucket(String bucket, Instant at, boolean deleted) {}

  /// The request of `histories`. It fails with UNAVAILABLE if the cursor has diverged, so that the
  /// replica does not mistake a lost version for a deleted one before `changes` reports that.
  ///
  /// @param keys distinct; empty to list the keys after `after`, in UTF-8 order
  /// @param outgoing for each key, the time of a version whose [SiteHistory#newName] is wanted
  public record ReadSiteHistories(
      String bucket,
      List<String> keys,
      String after,
      @Nullable FeedCursor cursor,
      @JsonInclude(JsonInclude.Include.NON_NULL) @Nullable List<Instant> outgoing) {
    public ReadSiteHistories {
      keys = List.copyOf(keys);
      outgoing = outgoing == null ? null : List.copyOf(outgoing);
    }

    public ReadSiteHistories(
        String bucket, List<String> keys, String after, @Nullable FeedCursor cursor) {
      this(bucket, keys, after, cursor, null);
    }
  }

  /// The response of `histories`. It has the first of the named keys in their order, also those
  /// without versions, or the first keys of the range.
  ///
  /// @param bucketCreated identifies the bucket that was read; null if there is none
  /// @param more whether keys may remain; there is at least one history then
  /// @param fingerprint changes with the bucket's identity and access rules; null from 1.0.0-rc.3
  public record SiteHistories(
      @Nullable Instant bucketCreated,
      List<SiteHistory> histories,
      boolean more,
      @Nullable String fingerprint) {
    public SiteHistories {
      histories = List.copyOf(histories);
    }

    public SiteHistories(
        @Nullable Instant bucketCreated, List<SiteHistory> histories, boolean more) {
      this(bucketCreated, histories, more, null);
    }
  }

  /// All live versions of a key, oldest first.
  ///
  /// @param tooLong true if they exceed the limits; `versions` is then empty
  /// @param newName a key whose current version has the data of the key's
  ///   [ReadSiteHistories#outgoing] version; null if there is none, and from 1.0.0-rc.3
  public record SiteHistory(
      String key,
      List<SiteVersion> versions,
      boolean tooLong,
      @JsonInclude(JsonInclude.Include.NON_NULL) @Nullable String newName) {
    public SiteHistory {
      versions = List.copyOf(versions);
    }

    public SiteHistory(String key, List<SiteVersion> versions, boolean tooLong) {
      this(key, versions, tooLong, null);
    }

    public SiteHistory withNewName(@Nullable String name) {
      return new SiteHistory(key, versions, tooLong, name);
    }
  }

  /// A version or delete marker as S3 clients see it.
  ///
  /// @param id the text `null` for the null version
  /// @param etag null for a delete marker
  /// @param modified in whole milliseconds
  /// @param attributes only [#COPIED_ATTRIBUTES], without the class, which earlier releases refuse
  /// @param customerKey whether it is encrypted with SSE-C, and so cannot be copied
  /// @param primaryClass its [ImportAttributes#PRIMARY_CLASS], or null if it follows its bucket
  public record SiteVersion(
      String id,
      long sizeBytes,
      @Nullable String etag,
      Instant modified,
      Map<String, String> attributes,
      boolean customerKey,
      @JsonInclude(JsonInclude.Include.NON_NULL) @Nullable String primaryClass) {
    public SiteVersion {
      attributes = Map.copyOf(attributes);
    }
  }

  /// The request of `handover`, which asks a demoted site to follow its replica.
  ///
  /// @param reached how far the caller has copied the demoted site's log
  /// @param cursor the end of the caller's own log
  public record Handover(String peerId, String invitation, FeedCursor reached, FeedCursor cursor) {
    @Override
    public String toString() {
      return "Handover[" + peerId + "]";
    }
  }

  private SiteFeedContract() {}

  /// An empty scope stands for all buckets but the internal ones.
  public static boolean isInScope(Collection<String> scope, String bucket) {
    return BucketNames.isWellFormed(bucket) && (scope.isEmpty() || scope.contains(bucket));
  }
}
