package io.kintsugi.metadata.catalog.restore;

import io.kintsugi.common.authorization.TagRestrictions;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.metadata.catalog.bucket.TagPolicyQuery;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.digest.DigestCipher;
import io.kintsugi.metadata.catalog.digest.DigestColumns;
import io.kintsugi.metadata.catalog.object.ObjectRowMapper;
import io.kintsugi.metadata.catalog.restore.RestoredAccess.KeyHistory;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Finds the [RestoredAccess] for the versions of one page of a restore.
final class RestoredAccessQuery {
  /// Looks at the head of each key, and at its latest 100 noncurrent and 100 retained versions.
  ///
  /// SQL cannot compare an encrypted ETag, so it returns the undecided pairs of versions. `$2`
  /// names those among them whose ETags are equal.
  private static final String HISTORIES =
      """
      SELECT t.version_id, t.etag, t.attributes AS own, later.*,
             CASE WHEN NOT h.marker AND is_equivalent(
                    h, jsonb_populate_record(t, jsonb_build_object('attributes', h.attributes)))
                  THEN h.attributes END AS equal_head
        FROM unnest($1::uuid[]) u (id) JOIN version t ON t.version_id = u.id
        LEFT JOIN version h ON h.version_id = (
          SELECT o.version_id FROM object o WHERE o.bucket_id = t.bucket_id AND o.key = t.key),
        LATERAL (
          SELECT (array_agg(attributes ORDER BY seq DESC) FILTER (WHERE same))[1] AS same_data,
                 (array_agg(CASE WHEN NOT same THEN attributes END ORDER BY seq DESC)
                    FILTER (WHERE NOT marker))[1] AS newest,
                 (array_agg(attributes ORDER BY seq DESC)
                    FILTER (WHERE attributes ->> 'acl' IS NOT NULL))[1] AS with_acl,
                 count(*) < 100 AS complete,
                 array_agg(pair) FILTER (WHERE undecided AND NOT same) AS undecided_pairs,
                 array_agg(etag) FILTER (WHERE undecided AND NOT same) AS undecided_etags
            FROM (
              SELECT h.version_id WHERE h.seq > t.seq
              UNION ALL (SELECT n.version_id FROM version n
                          WHERE n.bucket_id = t.bucket_id AND n.key = t.key AND n.noncurrent
                            AND n.seq > t.seq ORDER BY n.seq DESC LIMIT 100)
              UNION ALL (SELECT r.version_id FROM retained_version r
                          WHERE r.bucket_id = t.bucket_id AND r.key = t.key AND r.seq > t.seq
                          ORDER BY r.seq DESC LIMIT 100)) ids,
              LATERAL (
                SELECT v.seq, v.marker, v.attributes, v.etag, pair, NOT v.marker AND (v.etag = t.etag
                       OR coalesce(v.data_id, v.version_id) = coalesce(t.data_id, t.version_id)
                       OR pair = ANY($2::text[])) AS same,
                       v.size_bytes = t.size_bytes AND (%s OR %s) AS undecided
                  FROM version v, LATERAL (SELECT t.version_id::text || v.version_id AS pair) p
                 WHERE v.version_id = ids.version_id OFFSET 0) found) later
      """
          .formatted(DigestCipher.isTokenSql("v.etag"), DigestCipher.isTokenSql("t.etag"));

  /// A bucket that a dry run looks at may be deleted.
  private static final String OWNER =
      """
      SELECT split_part(coalesce(deleted_documents ->> 'acl', (
        SELECT content FROM bucket_document d WHERE d.bucket = b.name AND kind = 'acl'), $2), ';', 1)
        FROM bucket b WHERE bucket_id = $1
      """;

  private RestoredAccessQuery() {}

  /// Returns the access by version id.
  static Future<Map<String, RestoredAccess>> run(
      RuntimeEnvironment env, SqlConnection tx, int bucketId, String bucket, List<UUID> versions) {
    if (versions.isEmpty()) {
      return Future.succeededFuture(Map.of());
    }
    var owner = Database.run(tx, OWNER, bucketId, Principal.ADMIN_USER);
    var rows = findHistories(env, tx, versions.toArray(UUID[]::new));
    return Future.all(owner, rows)
        .compose(_ -> {
          var histories = new HashMap<String, KeyHistory>();
          rows.result().forEach(row -> histories.put(SqlIds.hex(row.getUUID(0)), toHistory(row)));
          var bucketOwner = owner.result().iterator().next().getString(0);
          var policies =
              histories.values().stream().anyMatch(KeyHistory::hasOtherTags)
                  ? Database.run(tx, TagPolicyQuery.SQL, bucket, joinAcls(histories))
                      .map(found -> SqlRows.map(found, row -> row))
                  : Future.succeededFuture(List.<Row>of());
          return policies.compose(found ->
              env.compute(
                  () -> decide(histories, bucketOwner, TagPolicyQuery.compile(bucket, found))));
        });
  }

  private static Future<RowSet<Row>> findHistories(
      RuntimeEnvironment env, SqlConnection tx, UUID[] versions) {
    return Database.runInIndexOrder(tx, HISTORIES, versions, new String[0])
        .compose(rows ->
            env.compute(() -> findEqualEtags(rows))
                .compose(equal ->
                    equal.length == 0
                        ? Future.succeededFuture(rows)
                        : Database.runInIndexOrder(tx, HISTORIES, versions, equal)));
  }

  private static String[] findEqualEtags(RowSet<Row> rows) {
    var equal = new ArrayList<String>();
    for (var row : rows) {
      var pairs = row.getArrayOfStrings("undecided_pairs");
      if (pairs != null) {
        var own = DigestColumns.reveal(row.getString("etag"));
        var etags = row.getArrayOfStrings("undecided_etags");
        for (int i = 0; i < pairs.length; i++) {
          if (DigestColumns.reveal(etags[i]).equals(own)) {
            equal.add(pairs[i]);
          }
        }
      }
    }
    return equal.toArray(String[]::new);
  }

  private static String joinAcls(Map<String, KeyHistory> histories) {
    return histories.values().stream()
        .map(history -> history.own().getOrDefault(VersionAttributes.ACL, ""))
        .distinct()
        .collect(Collectors.joining(","));
  }

  private static Map<String, RestoredAccess> decide(
      Map<String, KeyHistory> histories, String bucketOwner, TagRestrictions restrictions) {
    var access = new HashMap<String, RestoredAccess>();
    histories.forEach(
        (id, history) -> access.put(id, RestoredAccess.of(history, bucketOwner, restrictions)));
    return access;
  }

  private static KeyHistory toHistory(Row row) {
    return new KeyHistory(
        ObjectRowMapper.toStringMap(row.getJsonObject("own")),
        attributesOrNull(row, "same_data"),
        attributesOrNull(row, "newest"),
        attributesOrNull(row, "with_acl"),
        attributesOrNull(row, "equal_head"),
        row.getBoolean("complete"));
  }

  private static @Nullable Map<String, String> attributesOrNull(Row row, String column) {
    var json = row.getJsonObject(column);
    return json == null ? null : ObjectRowMapper.toStringMap(json);
  }
}
