package io.kintsugi.monitoring.alert.store;

import io.kintsugi.contract.alert.AlertContract.Silence;
import io.vertx.core.Future;
import io.vertx.sqlclient.SqlClient;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.List;
import java.util.Map;

/// Stores silences.
public final class SilenceRepository {
  private final SqlClient client;

  SilenceRepository(SqlClient client) {
    this.client = client;
  }

  /// Returns the current and future silences.
  public Future<List<Silence>> list(Instant now) {
    return AlertRows.query(
        client,
        "SELECT * FROM silence WHERE ends_at > #{now} ORDER BY ends_at, id",
        Map.of("now", now.atOffset(ZoneOffset.UTC)),
        row ->
            new Silence(
                row.getUUID("id").toString(),
                AlertRows.labels(row, "matchers"),
                AlertRows.instant(row, "starts_at"),
                AlertRows.instant(row, "ends_at"),
                row.getString("comment"),
                row.getString("created_by")));
  }

  public Future<?> insert(Silence silence) {
    return AlertRows.update(
        client,
        """
        INSERT INTO silence (id, matchers, starts_at, ends_at, comment, created_by)
        VALUES (#{id}, #{matchers}, #{startsAt}, #{endsAt}, #{comment}, #{createdBy})
        """,
        Map.of(
            "id", AlertRows.uuid(silence.id()),
            "matchers", AlertRows.json(silence.matchers()),
            "startsAt", silence.startsAt().atOffset(ZoneOffset.UTC),
            "endsAt", silence.endsAt().atOffset(ZoneOffset.UTC),
            "comment", silence.comment(),
            "createdBy", silence.createdBy()));
  }

  /// Returns whether the silence existed.
  public Future<Boolean> delete(String id) {
    return AlertRows.update(
        client, "DELETE FROM silence WHERE id = #{id}", Map.of("id", AlertRows.uuid(id)));
  }

  public Future<?> purge() {
    return AlertRows.update(
        client, "DELETE FROM silence WHERE ends_at < now() - interval '7 days'", Map.of());
  }
}
