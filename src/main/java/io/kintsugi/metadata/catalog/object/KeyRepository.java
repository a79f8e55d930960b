package io.kintsugi.metadata.catalog.object;

import static io.kintsugi.metadata.catalog.dispatch.FenceMode.CHECK_FENCE;
import static io.kintsugi.metadata.catalog.dispatch.FenceMode.IGNORE_FENCE;
import static io.kintsugi.metadata.catalog.dispatch.FenceMode.JOURNAL_SYNC;

import io.kintsugi.common.encryption.EncryptionMetadata;
import io.kintsugi.contract.metadata.KeyRingContract;
import io.kintsugi.contract.metadata.KeyRingContract.DataKeys;
import io.kintsugi.contract.metadata.KeyRingContract.EnqueueRewrites;
import io.kintsugi.contract.metadata.KeyRingContract.ListDataKeys;
import io.kintsugi.contract.metadata.KeyRingContract.ListSecrets;
import io.kintsugi.contract.metadata.KeyRingContract.OldSegments;
import io.kintsugi.contract.metadata.KeyRingContract.ReplaceSecrets;
import io.kintsugi.contract.metadata.KeyRingContract.Secrets;
import io.kintsugi.contract.metadata.KeyRingContract.StoredDataKey;
import io.kintsugi.contract.metadata.KeyRingContract.StoredKeyRing;
import io.kintsugi.contract.metadata.KeyRingContract.SwapKeyRing;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.changelog.ChangeKind;
import io.kintsugi.core.changelog.ObjectChanges.DataKeysRewrapped;
import io.kintsugi.core.changelog.ObjectChanges.RewrappedKey;
import io.kintsugi.core.format.WriteId;
import io.kintsugi.metadata.catalog.changelog.ChangeSequencer;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.digest.DigestRewriter;
import io.kintsugi.metadata.catalog.dispatch.CatalogDispatcher;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.SqlConnection;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/// Stores the key ring, and finds what its earlier generations protect. The caller rewraps the
/// secrets and data keys that it finds.
public final class KeyRepository {
  private static final int PAGE_ROWS = 2_000;

  /// Every column that holds the output of `SecretCipher`. A search through all columns would also
  /// rewrap a forgery that a tenant has put into a name or a policy.
  private static final Map<String, String> SECRET_COLUMNS =
      Map.ofEntries(
          Map.entry("access.credential", "secret"),
          Map.entry("access.node_declaration", "content"),
          Map.entry("access.revoked_credential", "secret"),
          Map.entry("access.shared_identity", "rights"),
          Map.entry("access.user_password", "hash"),
          Map.entry("alert.channel", "secrets"),
          Map.entry("import_task", "credentials"),
          Map.entry("notification_target", "secrets"),
          Map.entry("origin_secret", "wrapped"),
          Map.entry("recorded_origin", "wrapped"),
          Map.entry("site", "invitation"),
          Map.entry("tls_identity", "wrapped"));

  private static final String SWAP =
      """
      INSERT INTO key_ring (sealed) SELECT $2::text WHERE $2::text IS NOT NULL
      ON CONFLICT (one) DO UPDATE SET sealed = excluded.sealed WHERE key_ring.sealed = $1::text
      """;

  private static final String DATA_KEYS =
      """
      SELECT id, coalesce(name, deleted_name), key,
             CASE WHEN former_names IS NULL THEN headers
                  ELSE bound_headers(headers, seq, former_names) END ->> $3::text FROM (
        (SELECT upload_id AS id, bucket_id, key, headers, NULL::bigint AS seq FROM upload
          WHERE state = 'open' AND upload_id > $1 ORDER BY 1 LIMIT $2)
        UNION ALL
        (SELECT version_id, bucket_id, key, headers, seq FROM version v
          WHERE (deleted_seq IS NULL OR retained OR holds_data(v)) AND version_id > $1 ORDER BY 1 LIMIT $2)
        ORDER BY id LIMIT $2) page LEFT JOIN bucket USING (bucket_id) ORDER BY id
      """;

  private static final String SAVE_DATA_KEYS =
      """
      WITH new AS (
        SELECT id, jsonb_build_object($3::text, wrapped) AS header
          FROM unnest($1::uuid[], $2::text[]) u(id, wrapped)
      ), uploads AS (
        UPDATE upload SET headers = headers || new.header FROM new WHERE upload_id = new.id
      )
      UPDATE version SET headers = headers || new.header FROM new WHERE version_id = new.id
      """;

  private static final String OLD_WRITERS =
      """
      SELECT count(*) FROM write_session
       WHERE holder LIKE '%/object' AND closed IS NULL AND lease_until > now() AND low_watermark < $1
      """;

  private static final String ENQUEUE =
      """
      WITH page AS MATERIALIZED (
        SELECT write_id, owner_id, m, live, retired FROM segment
         WHERE write_id > $1 ORDER BY write_id LIMIT $2
      ), old AS MATERIALIZED (
        SELECT page.*, EXISTS (SELECT FROM version WHERE version_id = owner_id) AS versioned
          FROM page WHERE NOT retired
           AND ('x' || right(replace(write_id::text, '-', ''), 16))::bit(64)::bigint < $3
      ), opened AS (
        INSERT INTO heal_task (write_id, cause, priority, mode, redundancy)
        SELECT write_id, 'restripe', 0, 'Background', m FROM old WHERE live AND versioned
         ORDER BY write_id
        ON CONFLICT (write_id) WHERE state = 'open' DO NOTHING
      )
      SELECT count(*) FILTER (WHERE live AND versioned), count(*) FILTER (WHERE live AND NOT versioned),
             count(*) FILTER (WHERE NOT live),
             (SELECT max(write_id::text)::uuid FROM page HAVING count(*) = $2)
        FROM old
      """;

  private final Database db;

  private KeyRepository(Database db) {
    this.db = db;
  }

  public static void register(CatalogDispatcher dispatcher, Database db) {
    var keys = new KeyRepository(db);
    dispatcher.handle(KeyRingContract.SWAP_KEY_RING, IGNORE_FENCE, keys::swap);
    dispatcher.handle(KeyRingContract.LIST_SECRETS, CHECK_FENCE, keys::listSecrets);
    dispatcher.handle(KeyRingContract.REPLACE_SECRETS, JOURNAL_SYNC, keys::replaceSecrets);
    dispatcher.handle(KeyRingContract.LIST_DATA_KEYS, CHECK_FENCE, keys::listDataKeys);
    dispatcher.handle(KeyRingContract.SAVE_DATA_KEYS, JOURNAL_SYNC, keys::saveDataKeys);
    var digests = new DigestRewriter(db, dispatcher.env());
    dispatcher.handle(KeyRingContract.REWRITE_DIGESTS, CHECK_FENCE, digests::rewritePage);
    dispatcher.handle(KeyRingContract.ENQUEUE_REWRITES, CHECK_FENCE, keys::enqueueRewrites);
  }

  private Future<StoredKeyRing> swap(SwapKeyRing request) {
    Future<?> swapped =
        request.replacement() == null
            ? Future.succeededFuture()
            : db.query(SWAP, request.expected(), request.replacement());
    return swapped
        .compose(_ -> db.query("SELECT max(sealed) FROM key_ring"))
        .map(rows -> new StoredKeyRing(rows.iterator().next().getString(0)));
  }

  /// Formats a statement with each table that exists and its column of secrets, and runs it.
  private Future<List<Row>> forEachSecretColumn(String sql, Object... parameters) {
    var found = new ArrayList<Row>();
    return db.query(
            "SELECT name FROM unnest($1::text[]) name WHERE to_regclass(name) IS NOT NULL",
            (Object) SECRET_COLUMNS.keySet().toArray(String[]::new))
        .compose(tables ->
            SequentialFutures.forEach(
                SqlRows.map(tables, row -> row.getString(0)),
                table ->
                    db.query(sql.formatted(table, SECRET_COLUMNS.get(table)), parameters)
                        .onSuccess(rows -> rows.forEach(found::add))))
        .map(found);
  }

  private Future<Secrets> listSecrets(ListSecrets request) {
    var patterns = request.prefixes().stream().map(prefix -> prefix + "%").toArray(String[]::new);
    return forEachSecretColumn(
            "SELECT %2$s FROM %1$s WHERE %2$s LIKE ANY ($1::text[]) LIMIT 200", (Object) patterns)
        .map(rows -> new Secrets(rows.stream().map(row -> row.getString(0)).toList()));
  }

  private Future<EmptyResponse> replaceSecrets(ReplaceSecrets request) {
    var stored = request.replacements().keySet().toArray(String[]::new);
    return forEachSecretColumn(
            "UPDATE %1$s SET %2$s = u.next FROM unnest($1::text[], $2::text[]) u(stored, next)"
                + " WHERE %2$s = u.stored",
            stored, Arrays.stream(stored).map(request.replacements()::get).toArray(String[]::new))
        .map(new EmptyResponse());
  }

  private static UUID cursor(@Nullable String after) {
    return after == null ? new UUID(0, 0) : SqlIds.uuid(after);
  }

  private Future<DataKeys> listDataKeys(ListDataKeys request) {
    return db.query(
            DATA_KEYS, cursor(request.after()), (long) PAGE_ROWS, EncryptionMetadata.KEY_HEADER)
        .map(rows -> {
          var keys = new ArrayList<StoredDataKey>();
          String id = null;
          for (var row : rows) {
            id = SqlIds.hex(row.getUUID(0));
            if (row.getString(1) != null && row.getString(3) != null) {
              keys.add(new StoredDataKey(id, row.getString(1), row.getString(2), row.getString(3)));
            }
          }
          return new DataKeys(keys, rows.size() == PAGE_ROWS ? id : null);
        });
  }

  private Future<EmptyResponse> saveDataKeys(DataKeys request) {
    var change =
        new DataKeysRewrapped(
            request.keys().stream()
                .map(key -> new RewrappedKey(key.id(), key.bucket(), key.key(), key.wrapped()))
                .toList());
    return db.inTransaction(tx ->
        apply(tx, change)
            .compose(_ -> ChangeSequencer.appendOne(tx, ChangeKind.DATA_KEYS_REWRAPPED, change))
            .map(new EmptyResponse()));
  }

  public static Future<?> apply(SqlConnection tx, DataKeysRewrapped change) {
    return Database.run(
        tx,
        SAVE_DATA_KEYS,
        change.keys().stream().map(key -> SqlIds.uuid(key.id())).toArray(UUID[]::new),
        change.keys().stream().map(RewrappedKey::dataKey).toArray(String[]::new),
        EncryptionMetadata.KEY_HEADER);
  }

  /// Counts the writers first, so that none can commit between the two queries unnoticed.
  private Future<OldSegments> enqueueRewrites(EnqueueRewrites request) {
    long firstCounter = WriteId.firstCounter(request.generation());
    return db.query(OLD_WRITERS, request.after() == null ? firstCounter : 0)
        .compose(writers ->
            db.inTransaction(tx ->
                    Database.run(
                        tx, ENQUEUE, cursor(request.after()), (long) PAGE_ROWS, firstCounter))
                .map(rows -> {
                  var row = rows.iterator().next();
                  var last = row.getUUID(3);
                  return new OldSegments(
                      row.getLong(0),
                      row.getLong(1),
                      row.getLong(2),
                      writers.iterator().next().getLong(0),
                      last == null ? null : SqlIds.hex(last));
                }));
  }
}
