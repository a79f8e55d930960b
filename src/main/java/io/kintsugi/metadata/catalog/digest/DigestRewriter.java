package io.kintsugi.metadata.catalog.digest;

import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.TEXT;
import static java.util.stream.Collectors.joining;

import io.kintsugi.common.encryption.EncryptionMetadata;
import io.kintsugi.contract.metadata.KeyRingContract.DigestsRewritten;
import io.kintsugi.contract.metadata.KeyRingContract.RewriteDigests;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.changelog.ChangeKind;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.UnnestParameters;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import io.vertx.sqlclient.Row;
import java.util.List;
import java.util.function.BiFunction;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Rewrites the rows whose digests are not stored as a write would store them now: plain ones after
/// an upgrade, and those of an old key generation before it is retired.
///
/// The plain values stay the same, so nothing is journaled. A page is read without locks, and a row
/// that is locked or has changed since is left to the next pass, so this waits for no writer.
public final class DigestRewriter {
  private static final Logger LOG = LoggerFactory.getLogger(DigestRewriter.class);

  private static final String BEFORE_UPGRADE = " <= (SELECT seq FROM digest_upgrade)";

  /// How the rows `r` of a table are rewritten. All texts are SQL.
  ///
  /// @param pageRows low where a row can be large
  /// @param encrypted whether a row belongs to an encrypted object
  /// @param suspect whether any other row may have to be rewritten
  /// @param value the text that `rewrite` gets, together with `encrypted`
  /// @param assignment stores the result `u.value`
  private record Table(
      String name,
      List<String> keys,
      int pageRows,
      String encrypted,
      String suspect,
      String value,
      String assignment,
      BiFunction<String, Boolean, String> rewrite) {
    String selectPage(boolean first) {
      var key = keys.stream().map(column -> "r." + column).collect(joining(", "));
      var after =
          keys.stream()
              .map(column ->
                  "(json_populate_record(null::%s, $1::text::json)).%s".formatted(name, column))
              .collect(joining(", "));
      return """
      SELECT ctid::text AS address, (SELECT to_json(k)::text FROM (SELECT %1$s) k) AS key,
             e.encrypted, CASE WHEN e.encrypted OR %4$s THEN %5$s END AS value
        FROM %2$s r, LATERAL (SELECT (%3$s) IS TRUE AS encrypted OFFSET 0) e
       WHERE %6$s ORDER BY %1$s LIMIT %7$s
      """
          .formatted(
              key,
              name,
              encrypted,
              suspect,
              value,
              first ? "$1::text IS NULL" : "(" + key + ") > (" + after + ")",
              pageRows);
    }

    String update() {
      return """
      UPDATE %1$s r SET %2$s FROM (
        SELECT found.address, page.value
          FROM unnest($1::text[], $2::text[], $3::text[]) page(address, stored, value), LATERAL (
            SELECT ctid AS address FROM %1$s r WHERE ctid = page.address::tid AND %3$s = page.stored
               FOR NO KEY UPDATE SKIP LOCKED) found OFFSET 0) u
       WHERE r.ctid = u.address
      """
          .formatted(name, assignment, value);
    }
  }

  /// A deletion copies an ETag from `version` to `object`, so they are rewritten in this order.
  private static final List<Table> TABLES =
      List.of(
          withMaps("version", "version_id", 500, "etag"),
          ofRows(
              "object",
              List.of("bucket_id", "key"),
              1_000,
              ownerIsEncrypted("version", "version_id"),
              "false",
              "etag"),
          withMaps("upload", "upload_id", 20, "part_list, part_checksums"),
          ofRows(
              "part",
              List.of("upload_id", "number"),
              1_000,
              ownerIsEncrypted("upload", "upload_id"),
              "false",
              "etag, checksum"),
          new Table(
              "change",
              List.of("seq"),
              100,
              "kind = '%s' AND seq".formatted(ChangeKind.PART_COMMITTED.storedName())
                  + BEFORE_UPGRADE,
              Stream.concat(Stream.of("\"encrypted_digests\""), DigestDocuments.MARKERS.stream())
                  .collect(joining("|", "body::text ~ '", "'")),
              "body::text",
              "body = u.value::json",
              DigestDocuments::rewriteChange),
          new Table(
              "notification_outbox",
              List.of("target", "last_seq"),
              20,
              "last_seq" + BEFORE_UPGRADE,
              "NOT starts_with(events, '{')",
              "events",
              "events = u.value",
              (events, _) -> DigestDocuments.rewriteEvents(events)));

  static final List<String> TABLE_NAMES = TABLES.stream().map(Table::name).toList();

  private final Database db;
  private final RuntimeEnvironment env;

  public DigestRewriter(Database db, RuntimeEnvironment env) {
    this.db = db;
    this.env = env;
  }

  private static String ownerIsEncrypted(String table, String id) {
    return "(SELECT true FROM %1$s o WHERE o.%2$s = r.%2$s AND %3$s)"
        .formatted(table, id, DigestRows.isEncryptedSql("o"));
  }

  private static Table withMaps(String name, String id, int pageRows, String texts) {
    return ofRows(
        name,
        List.of(id),
        pageRows,
        DigestRows.isEncryptedSql("r"),
        Stream.concat(
                Stream.of(EncryptionMetadata.DIGESTS_MEMBER),
                DigestColumns.ETAG_ATTRIBUTES.stream())
            .collect(joining(",", "attributes ?| '{", "}'")),
        texts + ", headers, metadata, attributes");
  }

  private static Table ofRows(
      String name,
      List<String> keys,
      int pageRows,
      String encrypted,
      String suspect,
      String columns) {
    return new Table(
        name,
        keys,
        pageRows,
        encrypted,
        suspect,
        "row_to_json(r)::text",
        "(%1$s) = (SELECT %1$s FROM json_populate_record(null::%2$s, u.value::json))"
            .formatted(columns, name),
        (json, isEncrypted) -> {
          var stored = new JsonObject(json);
          var wanted = DigestRows.hide(name, DigestRows.reveal(stored), isEncrypted);
          return wanted.equals(stored) ? json : wanted.encode();
        });
  }

  public Future<DigestsRewritten> rewritePage(RewriteDigests request) {
    var table = TABLES.get(request.table());
    return db.inTransaction(
            tx -> Database.run(tx, table.selectPage(request.after() == null), request.after()))
        .map(rows -> rows.stream().toList())
        .compose(rows ->
            env.compute(() -> findOutdated(table, rows))
                .compose(outdated -> save(table, outdated))
                .map(count -> {
                  if (rows.size() == table.pageRows()) {
                    var after = rows.getLast().getString("key");
                    return new DigestsRewritten(count, new RewriteDigests(request.table(), after));
                  }
                  int next = request.table() + 1;
                  return new DigestsRewritten(
                      count, next == TABLES.size() ? null : new RewriteDigests(next, null));
                }));
  }

  /// A row that cannot be decrypted is useless already, and must not hold up the others.
  private static UnnestParameters findOutdated(Table table, List<Row> rows) {
    var outdated = new UnnestParameters(TEXT, TEXT, TEXT);
    for (var row : rows) {
      var stored = row.getString("value");
      try {
        var wanted =
            stored == null ? null : table.rewrite().apply(stored, row.getBoolean("encrypted"));
        if (wanted != null && !wanted.equals(stored)) {
          outdated.add(row.getString("address"), stored, wanted);
        }
      } catch (IllegalArgumentException e) {
        LOG.warn(
            "Digests not rewritten table={} key={} cause=\"{}\"",
            table.name(),
            row.getString("key"),
            e.getMessage());
      }
    }
    return outdated;
  }

  private Future<Integer> save(Table table, UnnestParameters outdated) {
    return outdated.isEmpty()
        ? Future.succeededFuture(0)
        : db.inTransaction(tx -> Database.run(tx, table.update(), outdated.values()))
            .map(_ -> {
              CrashPoint.DIGESTS_REWRITTEN.hit();
              return outdated.size();
            });
  }
}
