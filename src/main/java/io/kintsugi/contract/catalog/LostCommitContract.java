package io.kintsugi.contract.catalog;

import io.kintsugi.contract.catalog.CatalogJournalContract.ImportResult;
import io.kintsugi.contract.catalog.CatalogJournalContract.ImportVersion;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.bus.RpcMethod;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The methods with which the journal recovers commits that the database lost before they were
/// journaled. A write session is in doubt if its process died, and the database has been restarted,
/// restored or replaced by a standby since its last renewal.
public final class LostCommitContract {
  public static final RpcMethod<ListDoubtedSessions, DoubtedSessions> LIST_DOUBTED_SESSIONS =
      new RpcMethod<>(
          "catalog.call.list-doubted-sessions.v1",
          ListDoubtedSessions.class,
          DoubtedSessions.class);

  public static final RpcMethod<ImportLostCommits, ImportResult> IMPORT_LOST_COMMITS =
      new RpcMethod<>(
          "catalog.call.import-lost-commits.v1", ImportLostCommits.class, ImportResult.class);

  public static final RpcMethod<SettleSessions, EmptyResponse> SETTLE_SESSIONS =
      new RpcMethod<>("catalog.call.settle-sessions.v1", SettleSessions.class, EmptyResponse.class);

  /// Lists the sessions in doubt that can no longer commit. Those of the caller's earlier processes
  /// end now.
  public record ListDoubtedSessions(String node, @Nullable String processId) {}

  /// A session that can no longer commit, but is not closed yet.
  ///
  /// @param heldOrigins what the last search has left open, or null if there was none
  public record DoubtedSession(String sessionId, @Nullable List<String> heldOrigins) {}

  public record DoubtedSessions(List<DoubtedSession> sessions) {
    public DoubtedSessions {
      sessions = List.copyOf(sessions);
    }
  }

  /// Commits versions of one key, oldest first, except those that began before its last change.
  /// Idempotent. Fails like a commit, for example with QUOTA_EXCEEDED, and then imports none.
  public record ImportLostCommits(List<ImportVersion> versions) {
    public ImportLostCommits {
      versions = List.copyOf(versions);
    }
  }

  /// Records the result of a search. Without held origins, the sessions are closed, and what they
  /// have left may be collected.
  public record SettleSessions(List<String> sessionIds, List<String> heldOrigins) {
    public SettleSessions {
      sessionIds = List.copyOf(sessionIds);
      heldOrigins = List.copyOf(heldOrigins);
    }
  }

  private LostCommitContract() {}
}
