package io.kintsugi.metadata.catalog.tree;

import io.kintsugi.common.journal.StoredObjectMapper;
import io.kintsugi.common.journal.StoredTreeMapper;
import io.kintsugi.contract.catalog.CatalogLeaseContract;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.origin.OriginFileReadContract.Fingerprint;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.ClaimWriteIntents;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.IntentKind;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.ListWriteIntents;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.OpenWriteIntent;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.PendingReplica;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.ReleaseWriteIntents;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.UndoWriteIntent;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.UpdateWriteIntent;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.WriteIntent;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.WriteIntentList;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.changelog.ChangeKind;
import io.kintsugi.core.changelog.TreeChanges.IntentCompleted;
import io.kintsugi.core.changelog.TreeChanges.IntentRetained;
import io.kintsugi.core.changelog.TreeChanges.StoredReplica;
import io.kintsugi.core.changelog.TreeChanges.StoredReplicas;
import io.kintsugi.core.changelog.TreeChanges.StoredTreeObject;
import io.kintsugi.core.changelog.TreeChanges.TreeObjectSaved;
import io.kintsugi.metadata.catalog.changelog.ChangeSequencer;
import io.kintsugi.metadata.catalog.cluster.LeaseRepository;
import io.kintsugi.metadata.catalog.db.CatalogErrors;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Stores writes and deletes in trees that have not reached every origin.
///
/// An intent that is still pending when its request ends is journaled. Otherwise, after losing the
/// catalog, a deleted file could reappear when its origin returns.
public final class WriteIntentRepository {
  private static final int MAX_PAGE_SIZE = 1000;

  /// Both leases exceed the time a node works on an intent.
  private static final String OPEN_LEASE = "interval '2 minutes'";

  private static final String CLAIM_LEASE = "interval '1 minute'";

  static final String COLUMNS =
      "intent_id, tree, key, kind, sha256, size_bytes, created_at, open, pending_replicas::text,"
          + " prior::text";

  private static final String OUTCOME_COLUMNS =
      "kind, pending_replicas ->> 'object' AS object, pending_replicas ->> 'event' AS event";

  /// Serializes operations on each key. A fixed order keeps batches from deadlocking.
  private static final String LOCK_KEYS =
      """
      SELECT pg_advisory_xact_lock(id) FROM (
        SELECT hashtextextended($1::text || '/' || key, 11) AS id FROM unnest($2::text[]) key
         ORDER BY id OFFSET 0) ordered
      """;

  /// Has no row if the tree does not exist.
  private static final String FIND_EXISTING =
      """
      SELECT w.* FROM tree t LEFT JOIN (
        SELECT %s, due > now() FROM tree_write_intent WHERE tree = $1 AND key = $2) w ON true
      WHERE t.name = $1
      """
          .formatted(COLUMNS);

  /// Replaces an existing intent only if `$10` is true.
  private static final String OPEN =
      """
      INSERT INTO tree_write_intent
        (tree, key, intent_id, kind, sha256, size_bytes, open, pending_replicas, prior, due)
      SELECT name, $2::text, $3::uuid, $4::text, $5::text, $6::bigint, $7::boolean,
        $8::text::jsonb, $9::text::jsonb, now() + %s
      FROM tree WHERE name = $1
      ON CONFLICT (tree, key) DO UPDATE SET intent_id = excluded.intent_id, kind = excluded.kind,
        sha256 = excluded.sha256, size_bytes = excluded.size_bytes,
        created_at = excluded.created_at, open = excluded.open,
        pending_replicas = excluded.pending_replicas, prior = excluded.prior, due = excluded.due
      WHERE $10::boolean
      RETURNING %s
      """
          .formatted(OPEN_LEASE, COLUMNS);

  private static final String RETAIN =
      "UPDATE tree_write_intent SET open = false, journaled = true, pending_replicas ="
          + " $4::text::jsonb, prior = NULL, due = now() + $5 * interval '1 millisecond' WHERE tree"
          + " = $1 AND key = $2 AND intent_id = $3 RETURNING "
          + COLUMNS;

  private static final String RESTORE =
      "INSERT INTO tree_write_intent (tree, key, intent_id, kind, sha256, size_bytes, created_at,"
          + " open, pending_replicas, journaled) VALUES ($1, $2, $3, $4, $5, $6, $7, false,"
          + " $8::text::jsonb, true) ON CONFLICT (tree, key) DO UPDATE SET intent_id = $3, kind ="
          + " $4, sha256 = $5, size_bytes = $6, created_at = $7, open = false, pending_replicas ="
          + " $8::text::jsonb, prior = NULL, journaled = true, due = now()";

  private static final String CLAIM =
      "UPDATE tree_write_intent d SET due = now() + "
          + CLAIM_LEASE
          + " FROM (SELECT tree, key FROM tree_write_intent WHERE due < now()"
          + " AND (open OR EXISTS (SELECT FROM jsonb_array_elements(pending_replicas -> 'replicas') p"
          + " WHERE p ->> 'originId' = ANY($1))) ORDER BY due LIMIT $2"
          + " FOR UPDATE SKIP LOCKED) c WHERE d.tree = c.tree AND d.key = c.key RETURNING "
          + "d.intent_id, d.tree, d.key, d.kind, d.sha256, d.size_bytes, d.created_at, d.open,"
          + " d.pending_replicas::text, d.prior::text";

  /// A new file can get the size and modification time of one that was hashed a moment ago, and
  /// would look like a mismatch. Any other file keeps its hash, in case the write fails.
  private static final String FORGET_RECENT_HASH =
      "DELETE FROM tree_file WHERE origin_id = $1 AND path = $2 AND corrupt_sha256 IS NULL"
          + " AND (verified > now() - interval '1 minute' OR verified = 'epoch')";

  /// A key's intent at the time a new one is opened.
  ///
  /// @param undoJson the intent to restore if the new one is undone
  private record ExistingIntent(WriteIntent intent, @Nullable String undoJson) {}

  private final Database db;
  private final BatchedTransaction<OpenWriteIntent, WriteIntent> openings;
  private final BatchedTransaction<UpdateWriteIntent, EmptyResponse> completions;

  public WriteIntentRepository(Database db) {
    this.db = db.withGenericPlans();
    openings =
        new BatchedTransaction<>(this.db, OpenWriteIntent::key, WriteIntentRepository::openAll);
    completions =
        new BatchedTransaction<>(
            this.db, UpdateWriteIntent::key, WriteIntentRepository::completeAll);
  }

  public Future<WriteIntent> open(OpenWriteIntent request) {
    SqlIds.requireKey(request.key());
    request.pendingReplicas().forEach(replica -> SqlIds.requireText("path", replica.path()));
    return openings.submit(request.epoch() + "/" + request.tree(), request);
  }

  /// @param requests have the same tree and epoch
  private static Future<List<WriteIntent>> openAll(
      SqlConnection tx, List<OpenWriteIntent> requests) {
    var tree = requests.getFirst().tree();
    var keys = requests.stream().map(OpenWriteIntent::key).toArray(String[]::new);
    var leased =
        LeaseRepository.requireNoTakeover(
            tx, CatalogLeaseContract.TREE_WRITER_LEASE, requests.getFirst().epoch());
    var locked = Database.run(tx, LOCK_KEYS, tree, keys);
    // Most keys have no intent yet, and need no further round trip before the commit.
    var inserted =
        BatchedTransaction.forEach(
            requests,
            request ->
                request.pendingReplicas().stream().allMatch(PendingReplica::observed)
                    ? store(tx, request, request.pendingReplicas(), null)
                    : Future.succeededFuture(Optional.<WriteIntent>empty()));
    return leased
        .compose(_ -> locked)
        .compose(_ -> inserted)
        .compose(intents ->
            BatchedTransaction.forEach(
                IntStream.range(0, requests.size()).boxed().toList(),
                i ->
                    intents
                        .get(i)
                        .map(Future::succeededFuture)
                        .orElseGet(() -> findAndOpen(tx, requests.get(i)))));
  }

  private static Future<WriteIntent> findAndOpen(SqlConnection tx, OpenWriteIntent request) {
    return Database.run(tx, FIND_EXISTING, request.tree(), request.key())
        .compose(rows -> {
          if (rows.size() == 0) {
            throw CatalogErrors.bucketNotFound(request.tree());
          }
          var row = rows.iterator().next();
          return upsert(
              tx, request, toExisting(row.getUUID("intent_id") == null ? null : row, request));
        });
  }

  /// Returns the key's intent or null. Fails with CONFLICT if it cannot be replaced yet.
  private static @Nullable ExistingIntent toExisting(@Nullable Row row, OpenWriteIntent request) {
    if (row == null) {
      return null;
    }
    var intent = toIntent(row);
    // Never replace an open intent with another open one: if that failed too, the key's
    // previous state would be unknown.
    boolean busy = row.getBoolean(10) || request.open();
    if (intent.open() && busy && !intent.id().equals(request.id())) {
      throw KintsugiException.conflict(
          "Another write to key " + request.key() + " is in progress. Try again.",
          FailureReason.KEY_BUSY);
    }
    // An open intent may not have taken effect, so an undo restores its predecessor.
    return new ExistingIntent(
        intent,
        intent.open()
            ? row.getString(9)
            : JsonCodec.encodeToString(StoredTreeMapper.toStored(intent)));
  }

  private static Future<WriteIntent> upsert(
      SqlConnection tx, OpenWriteIntent request, @Nullable ExistingIntent existing) {
    if (existing != null && existing.intent().id().equals(request.id())) {
      return Future.succeededFuture(existing.intent());
    }
    return BatchedTransaction.forEach(
            request.pendingReplicas(),
            replica ->
                replica.observed()
                    ? Future.succeededFuture(replica)
                    : withLastKnownFingerprint(tx, replica, existing))
        .compose(replicas -> store(tx, request, replicas, existing))
        .map(stored -> stored.orElseThrow(() -> CatalogErrors.bucketNotFound(request.tree())));
  }

  /// Returns nothing if the tree does not exist, or if the key has an intent and `replaced` is
  /// null.
  private static Future<Optional<WriteIntent>> store(
      SqlConnection tx,
      OpenWriteIntent request,
      List<PendingReplica> replicas,
      @Nullable ExistingIntent replaced) {
    var forgotten =
        BatchedTransaction.forEach(
            replicas.stream().filter(PendingReplica::target).toList(),
            target -> Database.run(tx, FORGET_RECENT_HASH, target.originId(), target.path()));
    var opened =
        Database.run(
            tx,
            OPEN,
            request.tree(),
            request.key(),
            SqlIds.uuid(request.id()),
            request.kind().toString(),
            request.sha256(),
            request.sizeBytes(),
            request.open(),
            JsonCodec.encodeToString(
                new StoredReplicas(
                    StoredTreeMapper.toStored(replicas),
                    request.node(),
                    request.processInstanceId(),
                    pendingObject(request),
                    request.event() == null ? null : request.event().label())),
            replaced == null ? null : replaced.undoJson(),
            replaced != null);
    return forgotten
        .compose(_ -> opened)
        .map(rows ->
            rows.size() == 0 ? Optional.empty() : Optional.of(toIntent(rows.iterator().next())));
  }

  private static @Nullable StoredTreeObject pendingObject(OpenWriteIntent request) {
    var info = request.info();
    if (info == null) {
      return null;
    }
    SqlIds.requireStorableJson("metadata", JsonCodec.encodeToString(info));
    var replaced =
        request.pendingReplicas().stream()
            .map(PendingReplica::fingerprint)
            .filter(Objects::nonNull)
            .map(Fingerprint::modified)
            .toList();
    return new StoredTreeObject(
        request.key(), StoredObjectMapper.toStored(info), request.sha256(), replaced, true);
  }

  /// Gives the key the metadata of the write that took effect, or removes it after a delete.
  ///
  /// @param intent a row with the intent's `kind`, and its `object` and `event` before this update.
  ///   Only the first update finds them, so a replay causes no second event.
  private static Future<Void> saveObject(
      SqlConnection tx, ChangeSequencer changes, UpdateWriteIntent request, Row intent) {
    var json = intent.getString("object");
    StoredTreeObject object = null;
    if (json != null) {
      var pending = JsonCodec.decode(json, StoredTreeObject.class);
      object =
          new StoredTreeObject(
              request.key(), pending.info(), pending.sha256(), request.publishedTimes(), false);
    } else if (!intent.getString("kind").equals(IntentKind.DELETED.toString())) {
      return Future.succeededFuture();
    }
    return TreeObjectRepository.save(
        tx,
        changes,
        new TreeObjectSaved(request.tree(), request.key(), object, intent.getString("event")));
  }

  private static Future<PendingReplica> withLastKnownFingerprint(
      SqlConnection tx, PendingReplica replica, @Nullable ExistingIntent existing) {
    if (existing != null) {
      for (var earlier : existing.intent().pendingReplicas()) {
        if (earlier.originId().equals(replica.originId())
            && earlier.path().equals(replica.path())
            && earlier.fingerprint() != null) {
          return Future.succeededFuture(withFingerprint(replica, earlier.fingerprint()));
        }
      }
    }
    return Database.run(
            tx,
            "SELECT size_bytes, modified, tag FROM tree_file WHERE origin_id = $1 AND path = $2",
            replica.originId(),
            replica.path())
        .map(rows -> {
          if (rows.size() == 0) {
            return replica;
          }
          var row = rows.iterator().next();
          return withFingerprint(
              replica,
              new Fingerprint(row.getLong(0), Instant.parse(row.getString(1)), row.getString(2)));
        });
  }

  private static PendingReplica withFingerprint(PendingReplica replica, Fingerprint fingerprint) {
    return new PendingReplica(
        replica.originId(), replica.path(), replica.observed(), fingerprint, replica.target());
  }

  public Future<EmptyResponse> complete(UpdateWriteIntent request) {
    return completions.submit(request.tree(), request);
  }

  private static Future<List<EmptyResponse>> completeAll(
      SqlConnection tx, List<UpdateWriteIntent> requests) {
    var changes = new ChangeSequencer();
    return BatchedTransaction.forEach(requests, request -> completeOne(tx, changes, request))
        .compose(_ -> TreeObjectRepository.appendIfAny(tx, changes))
        .map(response -> Collections.nCopies(requests.size(), response));
  }

  private static Future<Void> completeOne(
      SqlConnection tx, ChangeSequencer changes, UpdateWriteIntent request) {
    return Database.run(
            tx,
            "DELETE FROM tree_write_intent WHERE tree = $1 AND key = $2 AND intent_id = $3"
                + " RETURNING journaled, "
                + OUTCOME_COLUMNS,
            request.tree(),
            request.key(),
            SqlIds.uuid(request.id()))
        .compose(rows -> {
          if (rows.size() == 0) {
            return Future.succeededFuture();
          }
          var intent = rows.iterator().next();
          return saveOutcome(tx, changes, request, intent)
              .map(_ -> {
                if (intent.getBoolean("journaled")) {
                  changes.addChange(
                      ChangeKind.WRITE_INTENT_COMPLETED,
                      new IntentCompleted(request.tree(), request.key(), request.id()));
                }
                return null;
              });
        });
  }

  /// Stores the hashes of the written files and the metadata of their key.
  private static Future<?> saveOutcome(
      SqlConnection tx, ChangeSequencer changes, UpdateWriteIntent request, Row intent) {
    var files =
        BatchedTransaction.forEach(
            request.written(), file -> FileMetadataRepository.putIntact(tx, file, null));
    var object = Future.succeededFuture().compose(_ -> saveObject(tx, changes, request, intent));
    return Future.join(files, object)
        .map(saved -> {
          files.result().forEach(record -> FileMetadataRepository.addChange(changes, record));
          return saved;
        });
  }

  public Future<EmptyResponse> retain(UpdateWriteIntent request) {
    return db.inTransaction(tx ->
        Database.run(
                tx,
                "SELECT "
                    + OUTCOME_COLUMNS
                    + " FROM tree_write_intent"
                    + " WHERE tree = $1 AND key = $2 AND intent_id = $3 FOR UPDATE",
                request.tree(),
                request.key(),
                SqlIds.uuid(request.id()))
            .compose(rows ->
                rows.size() == 0
                    ? Future.succeededFuture(new EmptyResponse())
                    : retainLocked(tx, request, rows.iterator().next())));
  }

  private static Future<EmptyResponse> retainLocked(
      SqlConnection tx, UpdateWriteIntent request, Row before) {
    var changes = new ChangeSequencer();
    return Database.run(
            tx,
            RETAIN,
            request.tree(),
            request.key(),
            SqlIds.uuid(request.id()),
            toJson(StoredTreeMapper.toStored(request.pendingReplicas())),
            request.backoffMillis())
        .compose(rows -> saveOutcome(tx, changes, request, before).map(rows))
        .compose(rows -> {
          changes.addChange(
              ChangeKind.WRITE_INTENT_RETAINED,
              StoredTreeMapper.toStored(toIntent(rows.iterator().next())));
          return changes.append(tx);
        })
        .map(new EmptyResponse());
  }

  public Future<EmptyResponse> undo(UndoWriteIntent request) {
    return db.inTransaction(tx ->
        Database.run(
                tx,
                "DELETE FROM tree_write_intent WHERE tree = $1 AND key = $2 AND intent_id = $3"
                    + " RETURNING prior::text",
                request.tree(),
                request.key(),
                SqlIds.uuid(request.id()))
            .compose(rows -> {
              var prior = rows.size() == 0 ? null : rows.iterator().next().getString(0);
              return prior == null
                  ? Future.succeededFuture(new EmptyResponse())
                  : replay(tx, JsonCodec.decode(prior, IntentRetained.class))
                      .map(_ -> new EmptyResponse());
            }));
  }

  public static Future<?> replay(SqlConnection tx, IntentRetained intent) {
    return Database.run(
        tx,
        RESTORE,
        intent.tree(),
        intent.key(),
        SqlIds.uuid(intent.id()),
        intent.kind(),
        intent.sha256(),
        intent.sizeBytes(),
        intent.createdAt().atOffset(ZoneOffset.UTC),
        toJson(intent.pendingReplicas()));
  }

  private static String toJson(List<StoredReplica> replicas) {
    return JsonCodec.encodeToString(new StoredReplicas(replicas, null, null, null, null));
  }

  /// Deletes the key's intent regardless of its id, because a superseded intent logs no completion.
  public static Future<?> replayCompletion(SqlConnection tx, IntentCompleted completed) {
    return Database.run(
        tx,
        "DELETE FROM tree_write_intent WHERE tree = $1 AND key = $2",
        completed.tree(),
        completed.key());
  }

  public Future<WriteIntentList> claim(ClaimWriteIntents request) {
    return db.query(
            CLAIM,
            request.originIds().toArray(String[]::new),
            Math.clamp(request.max(), 1, MAX_PAGE_SIZE))
        .map(WriteIntentRepository::toIntentList);
  }

  public Future<EmptyResponse> release(ReleaseWriteIntents request) {
    return db.query(
            "UPDATE tree_write_intent SET due = now() WHERE open AND pending_replicas ->> 'node' ="
                + " $1 AND pending_replicas ->> 'processInstanceId' <> $2",
            request.node(),
            request.processInstanceId())
        .map(_ -> new EmptyResponse());
  }

  public Future<WriteIntentList> list(ListWriteIntents request) {
    return db.query(
            "SELECT "
                + COLUMNS
                + " FROM tree_write_intent WHERE tree = $1 AND key > $2 ORDER BY key LIMIT $3",
            request.tree(),
            request.afterKey() == null ? "" : request.afterKey(),
            Math.clamp(request.max(), 1, MAX_PAGE_SIZE))
        .map(WriteIntentRepository::toIntentList);
  }

  private static WriteIntentList toIntentList(RowSet<Row> rows) {
    var intents = SqlRows.map(rows, WriteIntentRepository::toIntent);
    return new WriteIntentList(intents);
  }

  /// Reads the [#COLUMNS] at the start of a row.
  static WriteIntent toIntent(Row row) {
    var prior =
        row.getString(9) == null ? null : JsonCodec.decode(row.getString(9), IntentRetained.class);
    return new WriteIntent(
        SqlIds.hex(row.getUUID(0)),
        row.getString(1),
        row.getString(2),
        LabeledEnum.parse(IntentKind.class, row.getString(3)),
        row.getString(4),
        row.getLong(5),
        row.getOffsetDateTime(6).toInstant(),
        row.getBoolean(7),
        StoredTreeMapper.fromStored(
            JsonCodec.decode(row.getString(8), StoredReplicas.class).replicas()),
        prior == null ? List.of() : StoredTreeMapper.fromStored(prior.pendingReplicas()),
        prior == null ? null : prior.createdAt());
  }
}
