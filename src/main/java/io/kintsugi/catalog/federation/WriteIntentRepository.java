package io.kintsugi.catalog.federation;

import io.kintsugi.catalog.changelog.ChangeSequencer;
import io.kintsugi.catalog.db.Database;
import io.kintsugi.catalog.db.SqlIds;
import io.kintsugi.contract.catalog.CatalogTreeContract.SaveFileRecord;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract.ClaimDeeds;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract.Deed;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract.FindDeeds;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract.ListDeeds;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract.OpenDeed;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract.Place;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract.ReleaseDeeds;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract.SettleDeed;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract.UndoDeed;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.origin.OriginFileReadContract.FileStamp;
import io.kintsugi.core.JsonCodec;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Stores writes and deletes in federated buckets that have not reached every origin.
///
/// An intent that is still pending when its request ends is journaled. Otherwise, after losing the
/// catalog, a deleted file could reappear when its origin returns.
public final class WriteIntentRepository {
  private static final int KEYS_MAX = 20_000;
  private static final int PAGE_MAX = 1000;

  /// Both leases exceed the time a node works on an intent.
  private static final String WORK = "interval '2 minutes'";

  private static final String HANDED = "interval '1 minute'";

  private static final String COLUMNS =
      "deed_id, tree, key, kind, sha256, size_bytes, made, open, places::text, prior::text";

  /// Serializes operations on one key.
  private static final String CLAIM_KEY =
      "SELECT pg_advisory_xact_lock(hashtextextended($1 || '/' || $2, 11))";

  private static final String OPEN =
      "INSERT INTO tree_deed (tree, key, deed_id, kind, sha256, size_bytes, open, places, prior,"
          + " rest_until) VALUES ($1, $2, $3, $4, $5, $6, $7, $8::text::jsonb, $9::text::jsonb,"
          + " now() + "
          + WORK
          + ") ON CONFLICT (tree, key) DO UPDATE SET deed_id = excluded.deed_id,"
          + " kind = excluded.kind, sha256 = excluded.sha256, size_bytes = excluded.size_bytes,"
          + " made = excluded.made, open = excluded.open, places = excluded.places,"
          + " prior = excluded.prior, rest_until = excluded.rest_until RETURNING "
          + COLUMNS;

  private static final String KEEP =
      "UPDATE tree_deed SET open = false, noted = true, places = $4::text::jsonb, prior = NULL,"
          + " rest_until = now() + $5 * interval '1 millisecond'"
          + " WHERE tree = $1 AND key = $2 AND deed_id = $3 RETURNING "
          + COLUMNS;

  private static final String RESTORE =
      "INSERT INTO tree_deed (tree, key, deed_id, kind, sha256, size_bytes, made, open, places,"
          + " noted) VALUES ($1, $2, $3, $4, $5, $6, $7, false, $8::text::jsonb, true)"
          + " ON CONFLICT (tree, key) DO UPDATE SET deed_id = $3, kind = $4, sha256 = $5,"
          + " size_bytes = $6, made = $7, open = false, places = $8::text::jsonb, prior = NULL,"
          + " noted = true, rest_until = now()";

  private static final String CLAIM =
      "UPDATE tree_deed d SET rest_until = now() + "
          + HANDED
          + " FROM (SELECT tree, key FROM tree_deed WHERE rest_until < now()"
          + " AND (open OR EXISTS (SELECT FROM jsonb_array_elements(places -> 'places') p"
          + " WHERE p ->> 'originId' = ANY($1))) ORDER BY rest_until LIMIT $2"
          + " FOR UPDATE SKIP LOCKED) c WHERE d.tree = c.tree AND d.key = c.key RETURNING "
          + "d.deed_id, d.tree, d.key, d.kind, d.sha256, d.size_bytes, d.made, d.open,"
          + " d.places::text, d.prior::text";

  private static final String WRITTEN =
      "INSERT INTO tree_file (origin_id, path, size_bytes, modified, tag, sha256)"
          + " VALUES ($1, $2, $3, $4, $5, $6) ON CONFLICT (origin_id, path) DO UPDATE SET"
          + " size_bytes = excluded.size_bytes, modified = excluded.modified, tag = excluded.tag,"
          + " sha256 = excluded.sha256, verified = excluded.verified, rot_sha256 = NULL";

  /// The stored form of an intent's pending replicas.
  ///
  /// @param node the node working on the intent, or null if there is none or it is unknown
  private record Places(List<Place> places, @Nullable String node, @Nullable String life) {
    Places {
      places = List.copyOf(places);
    }

    static String text(List<Place> places) {
      return JsonCodec.text(new Places(places, null, null));
    }
  }

  /// A key's intent at the time a new one is opened.
  ///
  /// @param undoJson the intent to restore if the new one is undone
  private record Old(Deed deed, @Nullable String prior) {}

  /// The change log payload for a completed intent.
  public record Ended(String tree, String key, String id) {}

  private final Database db;

  public WriteIntentRepository(Database db) {
    this.db = db;
  }

  public Future<Deed> open(OpenDeed request) {
    SqlIds.requireKey(request.key());
    request.places().forEach(place -> SqlIds.requireText("path", place.path()));
    return db.tx(tx ->
        Database.run(tx, CLAIM_KEY, request.tree(), request.key())
            .compose(_ -> Database.run(tx, "SELECT FROM tree WHERE name = $1", request.tree()))
            .compose(rows -> {
              if (rows.size() == 0) {
                throw SqlIds.noBucket(request.tree());
              }
              return standing(tx, request);
            })
            .compose(old -> opened(tx, request, old)));
  }

  /// Returns the key's intent or null. Fails with CONFLICT if it cannot be replaced yet.
  private static Future<@Nullable Old> standing(SqlConnection tx, OpenDeed request) {
    return Database.run(
            tx,
            "SELECT "
                + COLUMNS
                + ", rest_until > now() FROM tree_deed WHERE tree = $1 AND key = $2",
            request.tree(),
            request.key())
        .map(rows -> {
          if (rows.size() == 0) {
            return null;
          }
          var row = rows.iterator().next();
          var deed = deed(row);
          // Never replace an open intent with another open one: if that failed too, the key's
          // previous state would be unknown.
          boolean busy = row.getBoolean(10) || request.open();
          if (deed.open() && busy && !deed.id().equals(request.id())) {
            throw SqlIds.conflict(
                "key-busy", "Another write to key " + request.key() + " is in progress. Try again.");
          }
          // An open intent may not have taken effect, so an undo restores its predecessor.
          return new Old(deed, deed.open() ? row.getString(9) : JsonCodec.text(deed));
        });
  }

  private static Future<Deed> opened(SqlConnection tx, OpenDeed request, @Nullable Old old) {
    if (old != null && old.deed().id().equals(request.id())) {
      return Future.succeededFuture(old.deed());
    }
    return completed(tx, request.places(), old)
        .compose(places ->
            Database.run(
                tx,
                OPEN,
                request.tree(),
                request.key(),
                SqlIds.uuid(request.id()),
                request.kind(),
                request.sha256(),
                request.sizeBytes(),
                request.open(),
                JsonCodec.text(new Places(places, request.node(), request.life())),
                old == null ? null : old.prior()))
        .map(rows -> deed(rows.iterator().next()));
  }

  /// Adds the last known fingerprint to unobserved replicas, and deletes the checksums of files
  /// about to be overwritten.
  private static Future<List<Place>> completed(
      SqlConnection tx, List<Place> places, @Nullable Old old) {
    var all = new ArrayList<Place>();
    Future<Void> done = Future.succeededFuture();
    for (var place : places) {
      done =
          done.compose(_ -> place.seen() ? Future.succeededFuture(place) : known(tx, place, old))
              .compose(found -> {
                all.add(found);
                return place.target()
                    ? Database.run(
                            tx,
                            "DELETE FROM tree_file WHERE origin_id = $1 AND path = $2"
                                + " AND rot_sha256 IS NULL",
                            place.originId(),
                            place.path())
                        .mapEmpty()
                    : Future.succeededFuture();
              });
    }
    return done.map(_ -> all);
  }

  private static Future<Place> known(SqlConnection tx, Place place, @Nullable Old old) {
    if (old != null) {
      for (var earlier : old.deed().places()) {
        if (earlier.originId().equals(place.originId())
            && earlier.path().equals(place.path())
            && earlier.stamp() != null) {
          return Future.succeededFuture(with(place, earlier.stamp()));
        }
      }
    }
    return Database.run(
            tx,
            "SELECT size_bytes, modified, tag FROM tree_file WHERE origin_id = $1 AND path = $2",
            place.originId(),
            place.path())
        .map(rows -> {
          if (rows.size() == 0) {
            return place;
          }
          var row = rows.iterator().next();
          return with(
              place,
              new FileStamp(row.getLong(0), Instant.parse(row.getString(1)), row.getString(2)));
        });
  }

  private static Place with(Place place, FileStamp stamp) {
    return new Place(place.originId(), place.path(), place.seen(), stamp, place.target());
  }

  public Future<EmptyResponse> settle(SettleDeed request) {
    return db.tx(tx ->
        Database.run(
                tx,
                "DELETE FROM tree_deed WHERE tree = $1 AND key = $2 AND deed_id = $3"
                    + " RETURNING noted",
                request.tree(),
                request.key(),
                SqlIds.uuid(request.id()))
            .compose(rows -> {
              if (rows.size() == 0) {
                return Future.succeededFuture(new EmptyResponse());
              }
              boolean noted = rows.iterator().next().getBoolean(0);
              return written(tx, request.written())
                  .compose(_ ->
                      noted ? ended(tx, request) : Future.succeededFuture(new EmptyResponse()));
            }));
  }

  private static Future<EmptyResponse> ended(SqlConnection tx, SettleDeed request) {
    var tick = new ChangeSequencer();
    tick.change("deed-ended", new Ended(request.tree(), request.key(), request.id()));
    return tick.take(tx).map(_ -> new EmptyResponse());
  }

  private static Future<Void> written(SqlConnection tx, List<SaveFileRecord> files) {
    Future<Void> done = Future.succeededFuture();
    for (var file : files) {
      done =
          done.compose(_ ->
              Database.run(
                      tx,
                      WRITTEN,
                      file.originId(),
                      file.path(),
                      file.stamp().sizeBytes(),
                      file.stamp().modified().toString(),
                      file.stamp().tag(),
                      file.sha256())
                  .mapEmpty());
    }
    return done;
  }

  public Future<EmptyResponse> keep(SettleDeed request) {
    return db.tx(tx ->
        Database.run(
                tx,
                KEEP,
                request.tree(),
                request.key(),
                SqlIds.uuid(request.id()),
                Places.text(request.places()),
                request.restMillis())
            .compose(rows -> {
              if (rows.size() == 0) {
                return Future.succeededFuture(new EmptyResponse());
              }
              var deed = deed(rows.iterator().next());
              return written(tx, request.written())
                  .compose(_ -> {
                    var tick = new ChangeSequencer();
                    tick.change("deed-kept", deed);
                    return tick.take(tx);
                  })
                  .map(_ -> new EmptyResponse());
            }));
  }

  public Future<EmptyResponse> undo(UndoDeed request) {
    return db.tx(tx ->
        Database.run(
                tx,
                "DELETE FROM tree_deed WHERE tree = $1 AND key = $2 AND deed_id = $3"
                    + " RETURNING prior::text",
                request.tree(),
                request.key(),
                SqlIds.uuid(request.id()))
            .compose(rows -> {
              var prior = rows.size() == 0 ? null : rows.iterator().next().getString(0);
              return prior == null
                  ? Future.succeededFuture(new EmptyResponse())
                  : replay(tx, JsonCodec.decode(prior, Deed.class)).map(_ -> new EmptyResponse());
            }));
  }

  public static Future<?> replay(SqlConnection tx, Deed deed) {
    return Database.run(
        tx,
        RESTORE,
        deed.tree(),
        deed.key(),
        SqlIds.uuid(deed.id()),
        deed.kind(),
        deed.sha256(),
        deed.sizeBytes(),
        deed.made().atOffset(ZoneOffset.UTC),
        Places.text(deed.places()));
  }

  /// Deletes the key's intent regardless of its id, because a superseded intent logs no completion.
  public static Future<?> end(SqlConnection tx, Ended ended) {
    return Database.run(
        tx, "DELETE FROM tree_deed WHERE tree = $1 AND key = $2", ended.tree(), ended.key());
  }

  public Future<CatalogWriteIntentContract.Deeds> find(FindDeeds request) {
    if (request.keys().size() > KEYS_MAX) {
      throw SqlIds.invalid("at most " + KEYS_MAX + " keys at once");
    }
    var keys = request.keys().stream().filter(SqlIds::isSound).toArray(String[]::new);
    return db.query(
            "SELECT " + COLUMNS + " FROM tree_deed WHERE tree = $1 AND key = ANY($2)",
            request.tree(),
            keys)
        .map(WriteIntentRepository::deeds);
  }

  public Future<CatalogWriteIntentContract.Deeds> claim(ClaimDeeds request) {
    return db.query(
            CLAIM,
            request.originIds().toArray(String[]::new),
            Math.clamp(request.max(), 1, PAGE_MAX))
        .map(WriteIntentRepository::deeds);
  }

  public Future<EmptyResponse> release(ReleaseDeeds request) {
    return db.query(
            "UPDATE tree_deed SET rest_until = now()"
                + " WHERE open AND places ->> 'node' = $1 AND places ->> 'life' <> $2",
            request.node(),
            request.life())
        .map(_ -> new EmptyResponse());
  }

  public Future<CatalogWriteIntentContract.Deeds> list(ListDeeds request) {
    return db.query(
            "SELECT "
                + COLUMNS
                + " FROM tree_deed WHERE tree = $1 AND key > $2 ORDER BY key LIMIT $3",
            request.tree(),
            request.afterKey() == null ? "" : request.afterKey(),
            Math.clamp(request.max(), 1, PAGE_MAX))
        .map(WriteIntentRepository::deeds);
  }

  private static CatalogWriteIntentContract.Deeds deeds(RowSet<Row> rows) {
    var deeds = new ArrayList<Deed>();
    rows.forEach(row -> deeds.add(deed(row)));
    return new CatalogWriteIntentContract.Deeds(deeds);
  }

  private static Deed deed(Row row) {
    var prior = row.getString(9) == null ? null : JsonCodec.decode(row.getString(9), Deed.class);
    return new Deed(
        SqlIds.hex(row.getUUID(0)),
        row.getString(1),
        row.getString(2),
        row.getString(3),
        row.getString(4),
        row.getLong(5),
        row.getOffsetDateTime(6).toInstant(),
        row.getBoolean(7),
        JsonCodec.decode(row.getString(8), Places.class).places(),
        prior == null ? List.of() : prior.places(),
        prior == null ? null : prior.made());
  }
}
