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

/// Blocks catalog reads and writes until the catalog is known to match the journal on the origins,
/// and again if the database is rolled back. Serving a stale catalog could lose acknowledged
/// writes.
public final class CatalogFence {
  private static final Logger LOG = LoggerFactory.getLogger(CatalogFence.class);
  private static final Set<String> CODES =
      Set.of("free", "unexamined", "lost", "behind", "forked", "other-cluster", "rebuilding");

  private final Database db;
  private final RuntimeEnvironment env;
  private final CatalogRollbackDetector progress;
  private GuardState state;

  /// @param startFenced whether the journal will compare the catalog with the origins and unfence
  ///     it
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

  /// Throws UNAVAILABLE if the catalog is fenced.
  public void require() {
    var now = state();
    if (!now.isFree()) {
      throw new KintsugiException(
          FailureCode.UNAVAILABLE,
          "The catalog is fenced (" + now.code() + "): " + now.reason(),
          Map.of("what", "catalog", "code", now.code(), "hint", hint(now.code())));
    }
  }

  /// Throws CONFLICT unless the catalog is fenced, which protects a live catalog from a rebuild.
  public void requireHeld() {
    if (state.isFree()) {
      throw SqlIds.conflict("catalog", "Cannot rebuild the catalog while it is in use");
    }
  }

  private static String hint(String code) {
    return switch (code) {
      case "unexamined" -> "The node is starting. Try again shortly.";
      case "other-cluster" -> "Restore this cluster's database, or remove the wrong one.";
      case "forked" ->
          "Run 'bin/kintsugi rebuild-catalog --from-empty' to discard this catalog and rebuild it from the origins.";
      default ->
          "Run 'bin/kintsugi rebuild-catalog' to restore it from the origins; add --dry-run for a preview.";
    };
  }

  public Future<GuardState> set(SetGuard request) {
    if (!CODES.contains(request.code())) {
      throw SqlIds.invalid("Unknown fence state: " + request.code());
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
          LOG.info("Catalog unfenced");
        } else {
          LOG.error("Catalog fenced code={} reason={}", next.code(), next.reason());
        }
        env.bus().publish(CatalogJournalContract.GUARD_MOVED, next);
      }
      return state;
    });
  }

  /// Only a catalog with no changes can adopt another cluster id.
  private Future<?> adopt(String clusterId) {
    return db.query(
            "UPDATE cluster SET cluster_id = $1"
                + " WHERE cluster_id = $1 OR (SELECT seq FROM clock) = 0",
            clusterId)
        .map(rows -> {
          if (rows.rowCount() == 0) {
            throw SqlIds.conflict("cluster", "The catalog belongs to a different cluster");
          }
          return rows;
        });
  }
}
