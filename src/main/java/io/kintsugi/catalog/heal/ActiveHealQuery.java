package io.kintsugi.catalog.heal;

import io.kintsugi.catalog.db.Database;
import io.kintsugi.catalog.db.PriorityCodec;
import io.kintsugi.catalog.db.SqlIds;
import io.kintsugi.contract.catalog.CatalogHealContract.ActiveHeal;
import io.kintsugi.contract.catalog.CatalogHealContract.ActiveHeals;
import io.kintsugi.contract.catalog.CatalogHealContract.ListActiveHeals;
import io.kintsugi.contract.model.HealCause;
import io.kintsugi.contract.model.HealMode;
import io.kintsugi.contract.model.LabeledEnum;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import java.util.ArrayList;

/// Lists the heal tasks that are currently claimed, both automatic and requested.
public final class ActiveHealQuery {
  private static final int MAX_PAGE_SIZE = 1_000;

  private static final String READ =
      "SELECT t.task_id, t.attempt, b.name AS bucket, coalesce(v.key, u.key) AS key, v.version_id,"
          + " t.priority, t.mode, t.cause, t.claimed"
          + " FROM heal_task t JOIN segment s ON s.write_id = t.write_id"
          + DamageReportRepository.JOIN_OWNERS
          + " WHERE t.state = 'open' AND t.owner IS NOT NULL AND t.lease_until >= now()"
          + " ORDER BY t.claimed, t.task_id LIMIT $1";

  private final Database db;

  public ActiveHealQuery(Database db) {
    this.db = db;
  }

  public Future<ActiveHeals> list(ListActiveHeals request) {
    if (request.max() < 1 || request.max() > MAX_PAGE_SIZE) {
      throw SqlIds.invalid("max must be 1 to " + MAX_PAGE_SIZE);
    }
    return db.query(READ, (long) request.max())
        .map(rows -> {
          var heals = new ArrayList<ActiveHeal>();
          rows.forEach(row -> heals.add(toActiveHeal(row)));
          return new ActiveHeals(heals);
        });
  }

  private static ActiveHeal toActiveHeal(Row row) {
    var version = row.getUUID("version_id");
    return new ActiveHeal(
        row.getLong("task_id"),
        row.getInteger("attempt"),
        row.getString("bucket"),
        row.getString("key"),
        version == null ? null : SqlIds.hex(version),
        PriorityCodec.decodePriority(row.getInteger("priority")),
        LabeledEnum.parse(HealMode.class, row.getString("mode")),
        LabeledEnum.parse(HealCause.class, row.getString("cause")),
        row.getOffsetDateTime("claimed").toInstant());
  }
}
