package io.kintsugi.catalog.changelog;

import io.kintsugi.catalog.db.CatalogRollbackDetector;
import io.kintsugi.catalog.db.Database;
import io.kintsugi.catalog.db.SqlIds;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.GuardState;
import io.kintsugi.contract.catalog.CatalogJournalContract.SetGuard;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.util.Map;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Keeps the catalog from being used while it is not known to be what the origins know, or is known
/// not to be: then nothing is answered from it, and nothing written into it.
public final class CatalogFence {
  private static final Logger LOG = LoggerFactory.getLogger(CatalogFence.class);
  private static final Set<String> CODES =
      Set.of("free", "unexamined", "lost", "behind", "forked", "other-cluster", "rebuilding");

  private final Database db;
  private final RuntimeEnvironment env;
  private final CatalogRollbackDetector progress;
  private GuardState state;

  /// A guard; `guarded` if somebody will come and examine the catalog.
  public CatalogFence(
      Database db, RuntimeEnvironment env, CatalogRollbackDetector progress, boolean guarded) {
    this.db = db;
    this.env = env;
    this.progress = progress;
    state =
        guarded
            ? new GuardState("unexamined", "it has not been compared with the origins yet")
            : new GuardState("free", null);
  }

  public GuardState state() {
    var older = progress.older();
    return older == null ? state : new GuardState("behind", older);
  }

  /// Refuses what needs a catalog in use.
  public void require() {
    var now = state();
    if (!now.isFree()) {
      throw new KintsugiException(
          FailureCode.UNAVAILABLE,
          "the catalog is not in use (" + now.code() + "): " + now.reason(),
          Map.of("what", "catalog", "code", now.code(), "hint", hint(now.code())));
    }
  }

  /// Refuses what would change a catalog in use.
  public void requireHeld() {
    if (state.isFree()) {
      throw SqlIds.conflict("catalog", "the catalog is in use");
    }
  }

  private static String hint(String code) {
    return switch (code) {
      case "unexamined" -> "the node is starting; try again";
      case "other-cluster" -> "restore the database of this cluster, or remove the wrong one";
      case "forked" ->
          "'bin/kintsugi rebuild-catalog --from-empty' drops this catalog and takes the origins'";
      default ->
          "'bin/kintsugi rebuild-catalog' restores it from the origins; --dry-run shows what";
    };
  }

  public Future<GuardState> set(SetGuard request) {
    if (!CODES.contains(request.code())) {
      throw SqlIds.invalid("no such state of the guard: " + request.code());
    }
    progress.end();
    var id = request.clusterId();
    Future<?> adopted = id == null ? Future.succeededFuture() : adopt(id);
    return adopted.map(_ -> {
      var next = new GuardState(request.code(), request.reason());
      if (next.isFree()) {
        progress.begin();
      }
      if (!next.equals(state)) {
        state = next;
        if (next.isFree()) {
          LOG.info("catalog in use");
        } else {
          LOG.error("catalog not in use code={} reason={}", next.code(), next.reason());
        }
        env.bus().publish(CatalogJournalContract.GUARD_MOVED, next);
      }
      return state;
    });
  }

  /// Only a catalog in which nothing ever happened can become another cluster's.
  private Future<?> adopt(String clusterId) {
    return db.query(
            "UPDATE cluster SET cluster_id = $1"
                + " WHERE cluster_id = $1 OR (SELECT seq FROM clock) = 0",
            clusterId)
        .map(rows -> {
          if (rows.rowCount() == 0) {
            throw SqlIds.conflict("cluster", "this catalog is that of another cluster");
          }
          return rows;
        });
  }
}
