package io.kintsugi.metadata.catalog.origin;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.origin.CatalogRegistryContract.GetHealthOverride;
import io.kintsugi.contract.origin.CatalogRegistryContract.HealthOverrideRow;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.metadata.catalog.db.Database;
import io.vertx.core.Future;
import java.time.OffsetDateTime;
import java.time.ZoneOffset;

/// Stores operator overrides of origin health. They are temporary, so they are not journaled and do
/// not survive a catalog rebuild.
public final class HealthOverrideRepository {
  private final Database db;

  public HealthOverrideRepository(Database db) {
    this.db = db;
  }

  public Future<HealthOverrideRow> get(GetHealthOverride request) {
    var id = request.originId();
    return db.query("SELECT state, expires_at FROM health_override WHERE origin_id = $1", id)
        .map(rows -> {
          if (rows.size() == 0) {
            return new HealthOverrideRow(id, null, null);
          }
          var row = rows.iterator().next();
          return new HealthOverrideRow(
              id, HealthStatus.fromLabel(row.getString(0)), row.getOffsetDateTime(1).toInstant());
        });
  }

  public Future<EmptyResponse> save(HealthOverrideRow override) {
    var id = override.originId();
    var state = override.state();
    var until = override.until();
    var saved =
        state == null || until == null
            ? db.query("DELETE FROM health_override WHERE origin_id = $1", id)
            : db.query(
                "INSERT INTO health_override (origin_id, state, expires_at) VALUES ($1, $2, $3)"
                    + " ON CONFLICT (origin_id) DO UPDATE SET state = $2, expires_at = $3",
                id,
                state.label(),
                OffsetDateTime.ofInstant(until, ZoneOffset.UTC));
    return saved.map(new EmptyResponse());
  }
}
