package io.kintsugi.catalog.origin;

import io.kintsugi.catalog.changelog.ChangeSequencer;
import io.kintsugi.catalog.db.Database;
import io.kintsugi.catalog.db.SqlIds;
import io.kintsugi.catalog.db.UnnestParameters;
import io.kintsugi.catalog.recovery.ChangeReplayer;
import io.kintsugi.contract.catalog.CatalogOutageContract.Absence;
import io.kintsugi.contract.catalog.CatalogOutageContract.Absences;
import io.kintsugi.contract.catalog.CatalogOutageContract.DeclareLost;
import io.kintsugi.contract.catalog.CatalogOutageContract.FindNeeded;
import io.kintsugi.contract.catalog.CatalogOutageContract.ListAbsences;
import io.kintsugi.contract.catalog.CatalogOutageContract.Needed;
import io.kintsugi.contract.catalog.CatalogOutageContract.NoteAbsences;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlClient;
import io.vertx.sqlclient.SqlConnection;
import java.util.ArrayList;
import java.util.List;

/// Stores origin outages. Only an operator's lost mark is written to the change log, since observed
/// outages can be detected again.
public final class OriginOutageRepository {
  /// SQL condition: location `l` is durable, and its origin `o` is ready and has the same
  /// incarnation.
  public static final String VALID =
      "(l.state = 'landed' AND o.state = 'ready' AND o.incarnation = l.origin_incarnation)";

  private static final String LIST =
      "SELECT origin_id, since, declared, absent FROM origin_absence ORDER BY origin_id";

  private static final String AWAY =
      """
      INSERT INTO origin_absence (origin_id, since, absent)
      SELECT * FROM unnest($1::text[], $2::timestamptz[], $3::bool[]) AS u(o, s, a) ORDER BY o
      ON CONFLICT (origin_id) DO UPDATE SET absent = excluded.absent
      """;

  private static final String LOST =
      """
      INSERT INTO origin_absence (origin_id, since, declared) VALUES ($1, $2, $3)
      ON CONFLICT (origin_id) DO UPDATE SET declared = $3
      """;

  /// Finds origins that have the only copy of a shard. If all copies are on the given origins, only
  /// the one that went down last counts, so that successive failures are not treated as
  /// simultaneous.
  private static final String NEEDED =
      """
      SELECT u.id FROM unnest($1::text[]) AS u(id) LEFT JOIN origin_absence a ON a.origin_id = u.id
       WHERE EXISTS (
         SELECT FROM location l JOIN origin o USING (origin_id) JOIN segment s USING (write_id)
          WHERE l.origin_id = u.id AND s.live AND\
      """
          + " "
          + VALID
          + """

                AND NOT EXISTS (
                  SELECT FROM location x JOIN origin q ON q.origin_id = x.origin_id
                    LEFT JOIN origin_absence b ON b.origin_id = x.origin_id
                   WHERE x.write_id = l.write_id AND x.shard_index = l.shard_index
                     AND x.attempt_id <> l.attempt_id AND x.state = 'landed' AND q.state = 'ready'
                     AND q.incarnation = x.origin_incarnation
                     AND (NOT x.origin_id = ANY($1)
                          OR (b.since, b.origin_id) > (a.since, a.origin_id))))
           ORDER BY 1
          """;

  private final Database db;

  public OriginOutageRepository(Database db) {
    this.db = db;
  }

  public Future<Absences> list(ListAbsences request) {
    return db.query(LIST).map(OriginOutageRepository::read);
  }

  public Future<Absences> note(NoteAbsences request) {
    var grid =
        new UnnestParameters(
            UnnestParameters.Type.TEXT, UnnestParameters.Type.TIME, UnnestParameters.Type.BOOL);
    for (var absence : request.away()) {
      grid.add(absence.originId(), ChangeReplayer.time(absence.since()), absence.absent());
    }
    var back = request.back();
    return db.tx(tx ->
        Database.run(tx, AWAY, grid.values())
            .compose(_ ->
                Database.run(
                    tx,
                    "DELETE FROM origin_absence WHERE origin_id = ANY($1::text[])"
                        + " RETURNING origin_id, declared",
                    (Object) back.toArray(String[]::new)))
            .compose(gone -> noteFound(tx, gone)));
  }

  /// Ending an outage also clears its lost mark, which must be journaled.
  private static Future<Absences> noteFound(SqlConnection tx, RowSet<Row> gone) {
    var tick = new ChangeSequencer();
    for (var row : gone) {
      if (row.getBoolean(1)) {
        tick.change("origin-found", new ListedOrigin(row.getString(0)));
      }
    }
    return Database.run(tx, LIST)
        .map(OriginOutageRepository::read)
        .compose(now -> tick.isEmpty() ? Future.succeededFuture(now) : tick.take(tx).map(now));
  }

  /// The payload of change log entries that only identify an origin.
  public record ListedOrigin(String originId) {}

  public Future<Absences> declare(DeclareLost request) {
    SqlIds.requireText("origin", request.originId());
    return db.tx(tx ->
        declare(tx, request)
            .compose(_ -> Database.run(tx, LIST))
            .map(OriginOutageRepository::read)
            .compose(now -> {
              var tick = new ChangeSequencer();
              tick.change("origin-declared", request);
              return tick.take(tx).map(now);
            }));
  }

  public static Future<?> declare(SqlClient client, DeclareLost declared) {
    return Database.run(
        client, LOST, declared.originId(), ChangeReplayer.time(declared.at()), declared.lost());
  }

  public static Future<?> found(SqlClient client, ListedOrigin origin) {
    return Database.run(
        client, "DELETE FROM origin_absence WHERE origin_id = $1", origin.originId());
  }

  public Future<Needed> needed(FindNeeded request) {
    if (request.originIds().isEmpty()) {
      return Future.succeededFuture(new Needed(List.of()));
    }
    return db.query(NEEDED, (Object) request.originIds().toArray(String[]::new))
        .map(rows -> {
          var ids = new ArrayList<String>();
          rows.forEach(row -> ids.add(row.getString(0)));
          return new Needed(ids);
        });
  }

  private static Absences read(RowSet<Row> rows) {
    var absences = new ArrayList<Absence>();
    rows.forEach(row ->
        absences.add(
            new Absence(
                row.getString(0),
                row.getOffsetDateTime(1).toInstant(),
                row.getBoolean(2),
                row.getBoolean(3))));
    return new Absences(absences);
  }
}
