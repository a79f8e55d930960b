package io.kintsugi.catalog.gc;

import io.kintsugi.catalog.db.Database;
import io.kintsugi.catalog.db.SqlIds;
import io.kintsugi.catalog.db.UnnestParameters;
import io.kintsugi.catalog.gc.OrphanAction.Seen;
import io.kintsugi.catalog.object.WriteSessionRepository;
import io.kintsugi.contract.catalog.CatalogGcContract.JudgeNames;
import io.kintsugi.contract.catalog.CatalogGcContract.NameMoved;
import io.kintsugi.contract.catalog.CatalogGcContract.NamesJudged;
import io.kintsugi.contract.catalog.CatalogGcContract.NotePacks;
import io.kintsugi.contract.catalog.CatalogGcContract.NoteQuarantine;
import io.kintsugi.contract.catalog.CatalogGcContract.PackSeen;
import io.kintsugi.contract.catalog.CatalogGcContract.SettleNames;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.format.PackName;
import io.kintsugi.format.StoragePaths;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Advances orphan candidates through marking, quarantine and deletion, as decided by
/// [OrphanAction]. The mark is committed before a file is moved, so the process resumes after a
/// crash.
public final class OrphanLifecycleRepository {
  private static final String UNREFERENCED_PACKS =
      """
      INSERT INTO unreferenced (origin_id, name, size_bytes)
      SELECT $1, u.name, u.size FROM unnest($2::text[], $3::bigint[]) AS u(name, size)
       WHERE NOT EXISTS (SELECT FROM location l WHERE l.origin_id = $1 AND l.container = u.name)
         AND NOT EXISTS (SELECT FROM remnant r WHERE r.origin_id = $1 AND r.container = u.name)
       ORDER BY u.name
      ON CONFLICT (origin_id, name) DO UPDATE SET size_bytes = excluded.size_bytes
      """;

  /// An existing row is left unchanged: the collector crashed after moving the file and will record
  /// the move after its restart.
  private static final String FOUND_IN_QUARANTINE =
      """
      INSERT INTO unreferenced (origin_id, name, state, condemned)
      SELECT $1, u.name, 'quarantined', now() FROM unnest($2::text[]) AS u(name) ORDER BY u.name
      ON CONFLICT DO NOTHING
      """;

  private static final String PAGE =
      "SELECT name FROM unreferenced WHERE origin_id = $1 AND name > $2 ORDER BY name LIMIT $3"
          + " FOR UPDATE";

  /// Reads all facts in one statement, so that a closed session is seen together with all of its
  /// commits.
  ///
  /// A session closed long after its lease ended suggests a restored database that lacks later
  /// commits. With a journal (`$3`) such a database is fenced. Without one, closing such a session
  /// does not make its files orphans.
  private static final String JUDGE =
      """
      SELECT u.name, r.state,
             CASE WHEN u.pack IS NULL
                  THEN EXISTS (SELECT FROM location l WHERE l.write_id = u.write_id
                                  AND l.shard_index = u.shard_index
                                  AND l.attempt_id = u.attempt_id
                                  AND l.origin_id = $1 AND l.container IS NULL)
                    OR EXISTS (SELECT FROM remnant d WHERE d.write_id = u.write_id
                                  AND d.shard_index = u.shard_index
                                  AND d.attempt_id = u.attempt_id
                                  AND d.origin_id = $1 AND d.container IS NULL)
                  ELSE EXISTS (SELECT FROM location l
                                WHERE l.origin_id = $1 AND l.container = u.pack)
                    OR EXISTS (SELECT FROM remnant d
                                WHERE d.origin_id = $1 AND d.container = u.pack)
             END AS known,
             coalesce((w.closed IS NOT NULL
                        AND ($3 OR r.state <> 'seen'
                             OR w.closed <= w.lease_until + interval '2 minutes'))
                      OR (u.counter >= 0 AND u.counter < w.low_water), false) AS over,
             r.first_seen <= now() - $2 * interval '1 ms' AS seen_long,
             coalesce(r.condemned <= now() - $2 * interval '1 ms', false) AS held_long,
             coalesce(r.horizon <= pg_snapshot_xmin(pg_current_snapshot()), false) AS settled
        FROM unnest($4::text[], $5::uuid[], $6::int[], $7::uuid[], $8::text[], $9::bigint[],
                    $10::text[])
             AS u(name, write_id, shard_index, attempt_id, session_id, counter, pack)
        JOIN unreferenced r ON r.origin_id = $1 AND r.name = u.name
        LEFT JOIN write_session w ON w.session_id = u.session_id
       ORDER BY u.name
      """;

  private static final String CONDEMN =
      "UPDATE unreferenced SET state = 'condemned', condemned = now()"
          + " WHERE origin_id = $1 AND name = ANY($2::text[]) AND state = 'seen'";

  /// Runs in a transaction after the marking one, so every higher transaction id sees the mark. The
  /// snapshot's `xmax` would not do, because a running transaction can have a higher id.
  private static final String SET_HORIZON =
      "UPDATE unreferenced SET horizon = pg_current_xact_id()"
          + " WHERE origin_id = $1 AND name = ANY($2::text[]) AND state <> 'seen'"
          + " AND horizon IS NULL";

  private static final String FORGET =
      "DELETE FROM unreferenced WHERE origin_id = $1 AND name = ANY($2::text[])";

  private static final String QUARANTINED =
      """
      UPDATE unreferenced r SET state = 'quarantined', size_bytes = u.size, condemned = now(),
             horizon = pg_current_xact_id()
        FROM unnest($2::text[], $3::bigint[]) AS u(name, size)
       WHERE r.origin_id = $1 AND r.name = u.name AND r.state = 'condemned'
      """;

  private static final String FORGET_COVERAGE =
      "DELETE FROM pack_coverage WHERE origin_id = $1 AND pack = ANY($2::text[])"
          + " AND NOT EXISTS (SELECT FROM location l WHERE l.origin_id = $1"
          + " AND l.container = pack_coverage.pack)";

  private final Database db;
  private final long graceMillis;
  private final boolean journalled;

  /// @param journalEnabled whether the journal checks the catalog for staleness before it is used
  public OrphanLifecycleRepository(Database db, long graceMillis, boolean journalled) {
    this.db = db;
    this.graceMillis = graceMillis;
    this.journalled = journalled;
  }

  public Future<EmptyResponse> notePacks(NotePacks request) {
    var packs = request.packs().stream().filter(p -> PackName.parse(p.name()).isPresent()).toList();
    if (packs.isEmpty()) {
      return Future.succeededFuture(new EmptyResponse());
    }
    GarbageShardRepository.requireMax(packs.size());
    return db.query(
            UNREFERENCED_PACKS,
            request.originId(),
            packs.stream().map(PackSeen::name).toArray(String[]::new),
            packs.stream().map(PackSeen::sizeBytes).toArray(Long[]::new))
        .map(_ -> new EmptyResponse());
  }

  public Future<EmptyResponse> noteQuarantine(NoteQuarantine request) {
    if (request.names().isEmpty()) {
      return Future.succeededFuture(new EmptyResponse());
    }
    GarbageShardRepository.requireMax(request.names().size());
    request.names().forEach(name -> SqlIds.requireText("name", name));
    return db.query(FOUND_IN_QUARANTINE, request.originId(), request.names().toArray(String[]::new))
        .map(_ -> new EmptyResponse());
  }

  /// Classifies a page of candidates. If files were marked, a second transaction sets their horizon
  /// and a third checks whether all older transactions have ended, so that they can be quarantined
  /// in the same pass.
  public Future<NamesJudged> judge(JudgeNames request) {
    GarbageShardRepository.requireMax(request.max());
    return db.tx(WriteSessionRepository::settleExpired)
        .compose(_ -> db.tx(tx -> look(tx, request)))
        .compose(first ->
            first.condemned().isEmpty()
                ? Future.succeededFuture(first)
                : lookAgain(request, first.condemned()))
        .map(Looked::response);
  }

  private Future<Looked> lookAgain(JudgeNames request, List<String> condemned) {
    CrashPoint.CONDEMN_MADE.pass();
    return db.tx(tx -> change(tx, SET_HORIZON, request.originId(), condemned))
        .compose(_ -> db.tx(tx -> look(tx, request)));
  }

  private record Looked(List<String> condemned, NamesJudged response) {}

  private Future<Looked> look(SqlConnection tx, JudgeNames request) {
    var after = request.after() == null ? "" : request.after();
    return GcLeaseRepository.require(tx, request.epoch())
        .compose(_ -> Database.run(tx, PAGE, request.originId(), after, request.max()))
        .compose(rows -> judge(tx, request, names(rows)));
  }

  private Future<Looked> judge(SqlConnection tx, JudgeNames request, List<String> names) {
    if (names.isEmpty()) {
      return Future.succeededFuture(
          new Looked(List.of(), new NamesJudged(List.of(), List.of(), List.of(), null)));
    }
    var next = names.size() == request.max() ? names.getLast() : null;
    return Database.run(tx, JUDGE, judged(request, names))
        .compose(rows -> {
          var fates = fates(rows);
          var origin = request.originId();
          return change(tx, CONDEMN, origin, fates.get(OrphanAction.CONDEMN))
              .compose(
                  _ -> change(tx, SET_HORIZON, origin, fates.get(OrphanAction.CONDEMNED_LATELY)))
              .compose(_ -> change(tx, SET_HORIZON, origin, fates.get(OrphanAction.IN_QUARANTINE)))
              .compose(_ -> change(tx, FORGET, origin, fates.get(OrphanAction.FORGET)))
              .map(_ ->
                  new Looked(
                      of(fates, OrphanAction.CONDEMN),
                      new NamesJudged(
                          of(fates, OrphanAction.QUARANTINE),
                          of(fates, OrphanAction.RESTORE),
                          of(fates, OrphanAction.REMOVE),
                          next)));
        });
  }

  private @Nullable Object[] judged(JudgeNames request, List<String> names) {
    var grid =
        new UnnestParameters(
            UnnestParameters.Type.TEXT,
            UnnestParameters.Type.ID,
            UnnestParameters.Type.INT,
            UnnestParameters.Type.ID,
            UnnestParameters.Type.TEXT,
            UnnestParameters.Type.LONG,
            UnnestParameters.Type.TEXT);
    for (var name : names) {
      add(grid, name);
    }
    return grid.values(request.originId(), (double) graceMillis, journalled);
  }

  /// Skips files that are neither shards nor packs, so they are never deleted.
  private static void add(UnnestParameters grid, String name) {
    var pack = PackName.parse(name);
    if (pack.isPresent()) {
      var session = HexFormat.of().toHexDigits(pack.get().session());
      grid.add(name, null, null, null, session, pack.get().number(), name);
      return;
    }
    var shard = StoragePaths.parse(name);
    if (shard.isPresent()) {
      var attempt = shard.get().attemptId();
      grid.add(
          name,
          SqlIds.uuid(shard.get().writeId().toString()),
          shard.get().index(),
          SqlIds.uuid(attempt.toString()),
          attempt.toString().substring(0, 16),
          attempt.counter(),
          null);
    }
  }

  private static Map<OrphanAction, List<String>> fates(RowSet<Row> rows) {
    var fates = new EnumMap<OrphanAction, List<String>>(OrphanAction.class);
    for (var row : rows) {
      var seen =
          new Seen(
              row.getString("state"),
              row.getBoolean("known"),
              row.getBoolean("over"),
              row.getBoolean("seen_long"),
              row.getBoolean("held_long"),
              row.getBoolean("settled"));
      fates
          .computeIfAbsent(OrphanAction.of(seen), _ -> new ArrayList<>())
          .add(row.getString("name"));
    }
    return fates;
  }

  private static List<String> of(Map<OrphanAction, List<String>> fates, OrphanAction fate) {
    return fates.getOrDefault(fate, List.of());
  }

  private static Future<Void> change(
      SqlConnection tx, String sql, String origin, @Nullable List<String> names) {
    return names == null
        ? Future.succeededFuture()
        : Database.run(tx, sql, origin, names.toArray(String[]::new)).mapEmpty();
  }

  private static @Nullable List<String> packs(SettleNames request) {
    var packs = request.forgotten().stream().filter(n -> PackName.parse(n).isPresent()).toList();
    return packs.isEmpty() ? null : packs;
  }

  private static List<String> names(RowSet<Row> rows) {
    var names = new ArrayList<String>();
    rows.forEach(row -> names.add(row.getString(0)));
    return names;
  }

  public Future<EmptyResponse> settle(SettleNames request) {
    var moved = request.quarantined();
    return db.once(tx ->
            change(tx, FORGET, request.originId(), request.forgotten())
                .compose(_ -> change(tx, FORGET_COVERAGE, request.originId(), packs(request)))
                .compose(_ ->
                    Database.run(
                        tx,
                        QUARANTINED,
                        request.originId(),
                        moved.stream().map(NameMoved::name).toArray(String[]::new),
                        moved.stream().map(NameMoved::sizeBytes).toArray(Long[]::new)))
                .compose(_ ->
                    request.freedNames() == 0
                        ? Future.succeededFuture()
                        : Database.run(
                            tx,
                            GarbageShardRepository.COUNT,
                            request.originId(),
                            request.freedNames(),
                            request.freedBytes()))
                .onSuccess(_ -> CrashPoint.FATE_OPEN.pass()))
        .onSuccess(_ -> CrashPoint.FATE_MADE.pass())
        .map(_ -> new EmptyResponse());
  }
}
