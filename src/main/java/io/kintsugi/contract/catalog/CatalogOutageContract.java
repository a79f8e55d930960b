package io.kintsugi.contract.catalog;

import io.kintsugi.core.bus.RpcMethod;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Origins that are away, as the catalog keeps them, and the rows that follow from it: shards are
/// added elsewhere while their origin is away, and what is there twice once it is back is trimmed.
public final class CatalogOutageContract {
  public static final RpcMethod<ListAbsences, Absences> LIST_ABSENCES =
      new RpcMethod<>("catalog.call.list-absences.v1", ListAbsences.class, Absences.class);
  public static final RpcMethod<NoteAbsences, Absences> NOTE_ABSENCES =
      new RpcMethod<>("catalog.call.note-absences.v1", NoteAbsences.class, Absences.class);
  public static final RpcMethod<DeclareLost, Absences> DECLARE_LOST =
      new RpcMethod<>("catalog.call.declare-lost.v1", DeclareLost.class, Absences.class);

  /// Of an origin on which nothing is needed any more every shard is looked at.
  public static final RpcMethod<FindNeeded, Needed> FIND_NEEDED =
      new RpcMethod<>(
          "catalog.call.find-needed-origins.v1", FindNeeded.class, Needed.class, 21_600_000);

  public static final RpcMethod<OpenRebuilds, RebuildsOpened> OPEN_REBUILDS =
      new RpcMethod<>(
          "catalog.call.open-rebuilds.v1", OpenRebuilds.class, RebuildsOpened.class, 60_000);
  public static final RpcMethod<OpenTrims, TrimsOpened> OPEN_TRIMS =
      new RpcMethod<>("catalog.call.open-trims.v1", OpenTrims.class, TrimsOpened.class, 60_000);
  public static final RpcMethod<TrimShards, ShardsTrimmed> TRIM_SHARDS =
      new RpcMethod<>("catalog.call.trim-shards.v1", TrimShards.class, ShardsTrimmed.class);

  public record ListAbsences() {}

  public record Absences(List<Absence> absences) {
    public Absences {
      absences = List.copyOf(absences);
    }
  }

  /// An origin that is away, or was until a moment ago.
  ///
  /// @param since when it was first found away; it has not been back for good since
  /// @param declared an operator said that it is lost
  /// @param absent its shards count as ABSENT
  public record Absence(String originId, Instant since, boolean declared, boolean absent) {}

  /// Notes what was seen of origins.
  ///
  /// @param away a known absence keeps its beginning and what was declared
  /// @param back are here for good: their absence is forgotten, what was declared with it
  public record NoteAbsences(List<Absence> away, List<String> back) {
    public NoteAbsences {
      away = List.copyOf(away);
      back = List.copyOf(back);
    }
  }

  /// Says that an origin is lost, or takes that back. A change: the journal has it.
  public record DeclareLost(String originId, boolean lost, Instant at) {}

  /// Asks which of these origins hold a live shard that lies on none but these.
  public record FindNeeded(List<String> originIds) {
    public FindNeeded {
      originIds = List.copyOf(originIds);
    }
  }

  public record Needed(List<String> originIds) {
    public Needed {
      originIds = List.copyOf(originIds);
    }
  }

  /// An origin that is here.
  ///
  /// @param usable it can be written now
  /// @param roomBytes of the largest shard that fits; null: whatever fits
  public record Spot(String originId, String domain, boolean usable, @Nullable Long roomBytes) {
    /// Where room is no matter.
    public Spot(String originId, String domain, boolean usable) {
      this(originId, domain, usable, null);
    }
  }

  /// Opens a heal row for each live segment of a page that lacks a shard because of absent origins
  /// and has a failure domain free for it. Pages go by write id.
  ///
  /// @param absent origins whose shards count as absent
  /// @param count how many origins are absent at once and still needed: segments with less parity
  ///   are left alone
  /// @param spots origins that are here
  /// @param max segments to look at, 1 to 10000
  public record OpenRebuilds(
      List<String> absent, int count, List<Spot> spots, @Nullable String after, int max) {
    public OpenRebuilds {
      absent = List.copyOf(absent);
      spots = List.copyOf(spots);
    }
  }

  /// What a page came to.
  ///
  /// @param opened segments that have an open row now because of it
  /// @param waiting segments that lack a shard and find no free failure domain
  /// @param held segments that lack a shard while too many origins are absent
  /// @param nextAfter null if this was the last page
  public record RebuildsOpened(long opened, long waiting, long held, @Nullable String nextAfter) {}

  /// Opens a row, cause `surplus`, for each live segment of a page with more than one copy of a
  /// shard and no open row.
  ///
  /// @param max segments to look at, 1 to 10000
  public record OpenTrims(@Nullable String after, int max) {}

  /// What a page came to.
  ///
  /// @param skipped segments that have an open row for another reason
  public record TrimsOpened(long opened, long skipped, @Nullable String nextAfter) {}

  /// Drops rows of shards that are there twice, of a segment still alive, or of copies that other
  /// copies suffice for. What they pointed to is garbage from then on.
  public record TrimShards(
      String sessionId, long taskId, int attempt, String writeId, List<Trim> trims) {
    public TrimShards {
      trims = List.copyOf(trims);
    }
  }

  /// One row to drop.
  ///
  /// @param keptAttemptId the copy that was verified and stays; without it nothing is dropped
  /// @param copies the segment is kept as whole copies, and so many of any index must stay that can
  ///   be counted on; null: the one that stays is of the same index
  public record Trim(
      int shardIndex, String attemptId, String keptAttemptId, @Nullable Integer copies) {
    /// Of a shard that is there twice.
    public Trim(int shardIndex, String attemptId, String keptAttemptId) {
      this(shardIndex, attemptId, keptAttemptId, null);
    }
  }

  /// What was dropped, by attempt id.
  public record ShardsTrimmed(List<String> attemptIds) {
    public ShardsTrimmed {
      attemptIds = List.copyOf(attemptIds);
    }
  }

  private CatalogOutageContract() {}
}
