package io.kintsugi.contract.importer;

import io.kintsugi.contract.importer.ImportContract.ImportIssue;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.core.bus.RpcMethod;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Catalog RPCs for a replica's position in its primary's log, and for the work that it has yet to
/// do. A request with an `epoch` fails if another node has taken over.
public final class SiteBacklogContract {
  public static final RpcMethod<ResetBacklog, EmptyResponse> RESET_BACKLOG =
      new RpcMethod<>("catalog.call.reset-backlog.v1", ResetBacklog.class, EmptyResponse.class);

  public static final RpcMethod<AddBacklog, AddedKeys> ADD_BACKLOG =
      new RpcMethod<>("catalog.call.add-backlog.v1", AddBacklog.class, AddedKeys.class);

  public static final RpcMethod<TakeBacklog, BacklogEntries> TAKE_BACKLOG =
      new RpcMethod<>("catalog.call.take-backlog.v1", TakeBacklog.class, BacklogEntries.class);

  /// Moves keys to [BacklogLane#FULL], where they do not wait for room. Keys that the primary may
  /// have deleted go first.
  public static final RpcMethod<AdmitDeletions, EmptyResponse> ADMIT_DELETIONS =
      new RpcMethod<>("catalog.call.admit-deletions.v1", AdmitDeletions.class, EmptyResponse.class);

  public static final RpcMethod<GetBacklog, BacklogSummary> GET_BACKLOG =
      new RpcMethod<>("catalog.call.get-backlog.v1", GetBacklog.class, BacklogSummary.class);

  public static final RpcMethod<FindGap, ReplicaGap> FIND_GAP =
      new RpcMethod<>("catalog.call.find-gap.v1", FindGap.class, ReplicaGap.class);

  /// The entries of one lane never wait for those of another, except for [#DELETED] and [#FULL].
  public enum BacklogLane implements LabeledEnum {
    /// The settings of a bucket. Without a name, the identities and the list of trees.
    SETTINGS,
    /// A key that the feed has named.
    CHANGED,
    /// Such a key, once it has turned out to need a long transfer.
    LARGE,
    /// Such a key, if it has only been deleted. It waits for the copies that were due when it got
    /// here, since one of them may be its new name.
    DELETED,
    /// A key that a comparison has found, or that keeps failing.
    FOUND,
    /// A key for which there was no room. While one fails, the keys of all other lanes wait.
    FULL,
    COMPARISON
  }

  /// What happens to versions that the primary lacks. Of two rules, the later one applies. The
  /// ordinals are stored.
  public enum AbsenceRule implements LabeledEnum {
    /// They stay until a comparison has counted them.
    SPARE,
    DELETE,
    /// They become kept versions, unless they are locked.
    KEEP,
    /// Like [#KEEP], also for locked versions. Only an operator chooses this, or a primary could
    /// hide what is locked.
    KEEP_LOCKED
  }

  /// Something that may differ between the sites.
  ///
  /// @param key empty for settings and comparisons
  /// @param since it lacks no earlier write, by the replica's clock; the epoch if that is unknown
  /// @param scan the state of a comparison, as JSON; null at its start
  public record BacklogItem(
      BacklogLane lane,
      String bucket,
      String key,
      Instant since,
      AbsenceRule absence,
      @Nullable String scan) {
    public static BacklogItem ofBucket(
        BacklogLane lane, String bucket, Instant since, AbsenceRule absence) {
      return new BacklogItem(lane, bucket, "", since, absence, null);
    }

    public static BacklogItem found(String bucket, String key, Instant since, AbsenceRule absence) {
      return new BacklogItem(BacklogLane.FOUND, bucket, key, since, absence, null);
    }
  }

  public record BacklogEntry(
      long id, long revision, BacklogItem item, int attempts, @Nullable ImportIssue issue) {}

  /// Empties the backlog and sets the position.
  public record ResetBacklog(String position, long epoch) {}

  /// Merges items into the backlog. A comparison that is added again starts over.
  ///
  /// @param paused the buckets whose new entries wait for [TakeBacklog#retry]
  /// @param expected the stored position, or the request fails with UNAVAILABLE
  /// @param position is stored in the same transaction, unless it is null
  public record AddBacklog(
      List<BacklogItem> items,
      List<String> paused,
      @Nullable String expected,
      @Nullable String position,
      long epoch) {
    public AddBacklog {
      items = List.copyOf(items);
      paused = List.copyOf(paused);
    }

    /// Adds items that are not from the feed.
    public static AddBacklog of(List<BacklogItem> items, List<String> paused, long epoch) {
      return new AddBacklog(items, paused, null, null, epoch);
    }
  }

  /// The state of the entries that an [AddBacklog] has named.
  ///
  /// @param decided the keys with a rule other than [AbsenceRule#SPARE]
  /// @param failing the keys that keep failing, and are reported
  public record AddedKeys(List<String> decided, List<String> failing) {
    public AddedKeys {
      decided = List.copyOf(decided);
      failing = List.copyOf(failing);
    }
  }

  /// The result of work on an entry. One that was added again meanwhile is due at once.
  ///
  /// @param delayMillis until the next attempt; null if the work is done
  public record BacklogOutcome(BacklogEntry entry, @Nullable Long delayMillis) {}

  /// Stores outcomes, and returns entries that are due. A key has at least the rule of its bucket's
  /// comparison, and keeps instead of deleting while that is held. Comparisons wait while many of
  /// the keys that they have found are due.
  ///
  /// @param busy the ids of the entries in progress
  /// @param retry whether to end all delays first
  public record TakeBacklog(
      List<BacklogOutcome> outcomes,
      Map<BacklogLane, Integer> limits,
      List<Long> busy,
      List<String> paused,
      boolean retry,
      long epoch) {
    public TakeBacklog {
      outcomes = List.copyOf(outcomes);
      limits = Map.copyOf(limits);
      busy = List.copyOf(busy);
      paused = List.copyOf(paused);
    }
  }

  public record BacklogEntries(List<BacklogEntry> entries) {
    public BacklogEntries {
      entries = List.copyOf(entries);
    }
  }

  public record AdmitDeletions(String bucket, long maxKeys, long epoch) {}

  public record GetBacklog() {}

  /// Looks for a gap that overlaps a period.
  public record FindGap(String bucket, Instant from, Instant to) {}

  /// A period in which keys of a bucket could not be copied. Both times are null if there was none.
  public record ReplicaGap(@Nullable Instant since, @Nullable Instant until) {}

  /// The position and the backlog at one moment.
  ///
  /// @param position null if a rebuild has lost it
  /// @param comparing whether a comparison is neither held nor failing
  /// @param crowded the buckets that must get no further keys
  /// @param skipped the first of the entries that have an issue, comparisons first
  /// @param restrictions the first of those that wait for an administrator's decision
  public record BacklogSummary(
      @Nullable String position,
      long entries,
      @Nullable Instant oldest,
      @Nullable Instant newest,
      boolean comparing,
      List<String> crowded,
      List<BacklogEntry> skipped,
      List<KeptRestriction> restrictions) {
    public BacklogSummary {
      crowded = List.copyOf(crowded);
      skipped = List.copyOf(skipped);
      restrictions = List.copyOf(restrictions);
    }
  }

  /// Names what a rejoin keeps restricted here, but not on the primary.
  ///
  /// @param key empty for the access settings of the bucket
  public record KeptRestriction(String bucket, String key) {}

  private SiteBacklogContract() {}
}
