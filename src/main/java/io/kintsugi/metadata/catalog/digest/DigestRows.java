package io.kintsugi.metadata.catalog.digest;

import io.kintsugi.common.encryption.EncryptionMetadata;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.vertx.core.Future;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import io.vertx.sqlclient.SqlClient;
import java.time.Instant;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Applies [DigestColumns] to whole rows in the form of `row_to_json`, as snapshots have them.
public final class DigestRows {
  /// The column of each table whose id its text columns are encrypted with.
  private static final Map<String, String> OWNERS =
      Map.of(
          "version", "version_id",
          "object", "version_id",
          "upload", "upload_id",
          "part", "upload_id");

  private static final List<String> TEXTS = List.of("etag", "checksum", "part_list");
  private static final List<String> MAPS = List.of("headers", "metadata", "attributes");
  private static final String PART_CHECKSUMS = "part_checksums";
  private static final String TOKEN_START = '"' + DigestCipher.PREFIX;

  private DigestRows() {}

  /// Returns the SQL condition that a row of `version` or `upload` is encrypted. The index
  /// `version_encrypted` serves it.
  public static String isEncryptedSql(String alias) {
    return "(%s.headers ->> '%s') IS NOT NULL".formatted(alias, EncryptionMetadata.KEY_HEADER);
  }

  /// Returns a row of any table with its plain values.
  public static String reveal(String table, String json) {
    return OWNERS.containsKey(table) && json.contains(TOKEN_START)
        ? reveal(new JsonObject(json)).encode()
        : json;
  }

  static JsonObject reveal(JsonObject stored) {
    var row = stored.copy();
    convertTexts(row, DigestColumns::revealOrNull);
    for (var column : MAPS) {
      if (row.getValue(column) instanceof JsonObject map) {
        row.put(column, new JsonObject(new HashMap<>(DigestColumns.reveal(map))));
      }
    }
    return row;
  }

  /// Returns plain rows as they are stored. Those of `object` are left to [#storedEtagSql].
  public static Future<List<String>> hide(SqlClient tx, String table, List<String> rows) {
    return switch (table) {
      case "version", "upload" ->
          Future.succeededFuture(rows.stream().map(json -> hideIfNeeded(table, json)).toList());
      case "part" -> hideParts(tx, rows.stream().map(JsonObject::new).toList());
      default -> Future.succeededFuture(rows);
    };
  }

  /// Returns an SQL expression for the ETag to store for the plain row `alias` of `object`, which
  /// does not show whether it is encrypted. Its version must be stored already.
  public static String storedEtagSql(String alias) {
    return "coalesce((SELECT v.etag FROM version v WHERE v.version_id = %1$s.version_id AND %2$s), %1$s.etag)"
        .formatted(alias, isEncryptedSql("v"));
  }

  private static String hideIfNeeded(String table, String json) {
    if (!DigestDocuments.namesDigests(json)) {
      return json;
    }
    var row = new JsonObject(json);
    boolean encrypted = row.getJsonObject("headers").containsKey(EncryptionMetadata.KEY_HEADER);
    return hide(table, row, encrypted).encode();
  }

  private static Future<List<String>> hideParts(SqlClient tx, List<JsonObject> rows) {
    return findEncryptedUploads(tx, rows.stream().map(row -> idOf(row, "upload_id")))
        .map(encrypted ->
            rows.stream()
                .map(row -> hide("part", row, encrypted.test(idOf(row, "upload_id"))).encode())
                .toList());
  }

  /// Tells which of the uploads are encrypted. One that is gone counts as encrypted.
  public static Future<Predicate<UUID>> findEncryptedUploads(SqlClient tx, Stream<UUID> uploads) {
    var ids = uploads.distinct().toArray(UUID[]::new);
    Future<Set<UUID>> plain =
        ids.length == 0
            ? Future.succeededFuture(Set.of())
            : Database.run(
                    tx,
                    "SELECT upload_id FROM upload u WHERE upload_id = ANY($1::uuid[]) AND NOT "
                        + isEncryptedSql("u"),
                    (Object) ids)
                .map(rows -> new HashSet<>(SqlRows.uuids(rows)));
    return plain.map(found -> id -> !found.contains(id));
  }

  /// Changes a plain row into the stored one, and returns it.
  static JsonObject hide(String table, JsonObject row, boolean encrypted) {
    var id = UUID.fromString(row.getString(OWNERS.get(table)));
    convertTexts(row, value -> DigestColumns.text(value, encrypted, id));
    if (row.containsKey("headers")) {
      var info =
          new ObjectInfo(
              0,
              "",
              null,
              mapOf(row, "headers"),
              mapOf(row, "metadata"),
              Instant.EPOCH,
              mapOf(row, "attributes"));
      var dataId = row.getString("data_id") == null ? null : idOf(row, "data_id");
      var maps =
          table.equals("upload")
              ? DigestColumns.ofUpload(info, id)
              : DigestColumns.ofVersion(info, id, dataId);
      row.put("headers", new JsonObject(maps.headers()))
          .put("metadata", new JsonObject(maps.metadata()))
          .put("attributes", new JsonObject(maps.attributes()));
    }
    return row;
  }

  private static Map<String, String> mapOf(JsonObject row, String column) {
    return DigestColumns.reveal(row.getJsonObject(column));
  }

  private static UUID idOf(JsonObject row, String column) {
    return UUID.fromString(row.getString(column));
  }

  private static void convertTexts(JsonObject row, UnaryOperator<@Nullable String> convert) {
    for (var column : TEXTS) {
      if (row.containsKey(column)) {
        row.put(column, convert.apply(row.getString(column)));
      }
    }
    if (row.getValue(PART_CHECKSUMS) instanceof JsonArray checksums) {
      for (int i = 0; i < checksums.size(); i++) {
        checksums.set(i, convert.apply(checksums.getString(i)));
      }
    }
  }
}
