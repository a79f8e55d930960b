package io.kintsugi.metadata.catalog.object;

import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.BOOL;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.BYTES;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.ID;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.INT;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.LONG;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.TEXT;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.TIME;

import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.PackLocation;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.core.format.WriteId;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.UnnestParameters;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.SqlClient;
import java.time.OffsetDateTime;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/// Inserts segments with their shard locations in batches, and maps result rows back to segments.
public final class SegmentRowMapper {
  /// Columns of a segment `s`.
  static final String SEGMENT_COLUMNS =
      "s.write_id, s.owner_id, s.ordinal, s.at_offset, s.size_bytes, s.k, s.m, s.footer_bytes,"
          + " s.footer_sha256, s.shard_sha256, s.shard_bytes, s.storage_class AS segment_class";

  /// Columns of a segment `s` and one of its locations `l`.
  public static final String COLUMNS =
      SEGMENT_COLUMNS
          + ", l.shard_index, l.attempt_id,"
          + " l.origin_id, l.origin_incarnation, l.state = 'durable' AS durable, l.container,"
          + " l.at_offset AS pack_offset, l.length AS pack_bytes";

  /// Adds all locations of segment `s` to its row, as the arrays `l.*`.
  static final String JOIN_LOCATION_ARRAYS =
      """
      CROSS JOIN LATERAL (
        SELECT array_agg(shard_index) AS shard_indexes, array_agg(attempt_id) AS attempt_ids,
               array_agg(origin_id) AS origin_ids, array_agg(origin_incarnation) AS incarnations,
               array_agg(state = 'durable') AS durable, array_agg(container) AS packs,
               array_agg(at_offset) AS offsets, array_agg(length) AS lengths
          FROM location WHERE write_id = s.write_id) l
      """;

  /// Selects the segments of version or part `$1` that overlap bytes `$2` to `$3`. The first
  /// segment shares its owner's id. With `$4`, the others are searched for instead of filtered.
  private static final String FIND_BY_OWNER =
      """
      SELECT %s, l.* FROM (
        SELECT * FROM segment WHERE write_id = $1 AND owner_id = $1
        UNION ALL
        SELECT * FROM segment WHERE owner_id = $1 AND owner_id <> write_id
           AND ordinal >= (SELECT CASE WHEN $4 THEN segment_ordinal_at($1, $2) ELSE 0 END)
           AND ordinal <= (SELECT CASE WHEN $4 THEN segment_ordinal_at($1, $3) ELSE 2147483647 END)
      ) s %s
       WHERE NOT s.restriped AND s.at_offset + s.size_bytes > $2 AND s.at_offset <= $3
       ORDER BY s.ordinal
      """
          .formatted(SEGMENT_COLUMNS, JOIN_LOCATION_ARRAYS);

  private static final String INSERT_SEGMENTS =
      """
      INSERT INTO segment (write_id, owner_id, partition_id, ordinal, at_offset, size_bytes, k, m,
                           footer_bytes, footer_sha256, shard_sha256, shard_bytes, packed, created,
                           storage_class)
      SELECT w, o, p, i, a, s, k, m, fb, fh, sh, sb, packed, coalesce(created, now()), class
               FROM unnest($1::uuid[], $2::uuid[], $3::int[], $4::int[], $5::bigint[],
                           $6::bigint[], $7::int[], $8::int[], $9::int[], $10::bytea[],
                           $11::bytea[], $12::bigint[], $13::bool[], $14::timestamptz[], $15::text[])
                 AS u(w, o, p, i, a, s, k, m, fb, fh, sh, sb, packed, created, class)
      """;

  private static final String INSERT_LOCATIONS =
      """
      INSERT INTO location (write_id, shard_index, attempt_id, origin_id, origin_incarnation,
                            length, container, at_offset, state)
      SELECT w, i, a, o, n, b, c, f, CASE WHEN durable THEN 'durable' ELSE 'missed' END
        FROM unnest($1::uuid[], $2::int[], $3::uuid[], $4::text[], $5::text[], $6::bigint[],
                    $7::text[], $8::bigint[], $9::bool[]) AS u(w, i, a, o, n, b, c, f, durable)
      """;

  private static final HexFormat HEX = HexFormat.of();
  private static final int SHA256_BYTES = 32;

  private final UnnestParameters segments =
      new UnnestParameters(
          ID, ID, INT, INT, LONG, LONG, INT, INT, INT, BYTES, BYTES, LONG, BOOL, TIME, TEXT);
  private final UnnestParameters locations =
      new UnnestParameters(ID, INT, ID, TEXT, TEXT, LONG, TEXT, LONG, BOOL);

  public void add(UUID owner, List<Segment> added) {
    add(owner, added, null);
  }

  /// Adds segments with the time of their commit, which is null for the current transaction.
  public void add(UUID owner, List<Segment> added, @Nullable OffsetDateTime created) {
    for (var segment : added) {
      var writeId = SqlIds.uuid(segment.writeId());
      segments.add(
          writeId,
          owner,
          partitionOf(segment.writeId()),
          segment.ordinal(),
          segment.offset(),
          segment.sizeBytes(),
          segment.layout().k(),
          segment.layout().m(),
          segment.footerBytes(),
          Buffer.buffer(HEX.parseHex(segment.footerSha256())),
          Buffer.buffer(HEX.parseHex(String.join("", segment.shardSha256()))),
          segment.shardBytes(),
          isPacked(segment),
          created,
          segment.storageClass());
      for (var location : segment.locations()) {
        var packed = location.packed();
        locations.add(
            writeId,
            location.index(),
            SqlIds.uuid(location.attemptId()),
            location.originId(),
            location.incarnation(),
            packed == null ? segment.shardBytes() : packed.sizeBytes(),
            packed == null ? null : packed.pack(),
            packed == null ? 0 : packed.offset(),
            location.durable());
      }
    }
  }

  /// A deferred copy of a packed segment will be packed too.
  static boolean isPacked(Segment segment) {
    return segment.locations().stream()
        .allMatch(location -> location.packed() != null || location.deferred());
  }

  public Future<Void> insert(SqlClient client) {
    if (segments.isEmpty()) {
      return Future.succeededFuture();
    }
    return Future.all(
            Database.run(client, INSERT_SEGMENTS, segments.values()),
            Database.run(client, INSERT_LOCATIONS, locations.values()))
        .mapEmpty();
  }

  /// Returns the segments of a version or part that overlap the inclusive byte range.
  ///
  /// @param large whether the owner may have so many segments that a binary search pays
  static Future<List<Segment>> findByOwner(
      Database db, UUID owner, long first, long last, boolean large) {
    return db.query(FIND_BY_OWNER, owner, first, last, large)
        .compose(rows -> {
          var found = new ArrayList<Segment>();
          for (var row : rows) {
            var segment = fromArrays(row);
            // A reader would take the data after a lost row for the data that is missing.
            if (segment == null
                || (!found.isEmpty() && segment.ordinal() > found.getLast().ordinal() + 1)) {
              return segmentMissing(db, owner);
            }
            found.add(segment);
          }
          return Future.succeededFuture(List.copyOf(found));
        });
  }

  /// Fails with UNAVAILABLE. Also fences the catalog, unless the version was collected during the
  /// lookup or the rows may be in a gap that a rebuild has accepted.
  static Future<List<Segment>> segmentMissing(Database db, UUID owner) {
    var missing = "The catalog lacks a segment of version " + SqlIds.hex(owner);
    return db.query("SELECT require_segments($1)", owner)
        .compose(_ -> Future.failedFuture(KintsugiException.unavailable(missing)));
  }

  /// Maps a row with [#JOIN_LOCATION_ARRAYS], or returns null if it has too few locations to be
  /// read.
  static @Nullable Segment fromArrays(Row row) {
    var indexes = row.getArrayOfShorts("shard_indexes");
    if (indexes == null || indexes.length < row.getInteger("k")) {
      return null;
    }
    var attemptIds = row.getArrayOfUUIDs("attempt_ids");
    var originIds = row.getArrayOfStrings("origin_ids");
    var incarnations = row.getArrayOfStrings("incarnations");
    var durable = row.getArrayOfBooleans("durable");
    var packs = row.getArrayOfStrings("packs");
    var offsets = row.getArrayOfLongs("offsets");
    var lengths = row.getArrayOfLongs("lengths");
    var locations = new ArrayList<ShardLocation>();
    for (int i = 0; i < indexes.length; i++) {
      locations.add(
          new ShardLocation(
              indexes[i],
              SqlIds.hex(attemptIds[i]),
              originIds[i],
              incarnations[i],
              durable[i],
              packs[i] == null ? null : new PackLocation(packs[i], offsets[i], lengths[i])));
    }
    locations.sort(Comparator.comparingInt(ShardLocation::index));
    return toSegment(row, locations);
  }

  /// Groups rows of [#COLUMNS] into segments by write id, preserving their order.
  public static Map<UUID, Segment> toSegments(Iterable<Row> rows) {
    var firstRows = new LinkedHashMap<UUID, Row>();
    var locations = new LinkedHashMap<UUID, List<ShardLocation>>();
    for (var row : rows) {
      var writeId = row.getUUID("write_id");
      firstRows.putIfAbsent(writeId, row);
      locations.computeIfAbsent(writeId, _ -> new ArrayList<>()).add(toLocation(row));
    }
    var segments = new LinkedHashMap<UUID, Segment>();
    locations.forEach((writeId, segmentLocations) -> {
      var row = firstRows.get(writeId);
      if (row != null) {
        segments.put(writeId, toSegment(row, segmentLocations));
      }
    });
    return segments;
  }

  static int partitionOf(String writeId) {
    return Integer.parseInt(StoragePaths.partition(WriteId.parse(writeId)), 16);
  }

  private static Segment toSegment(Row row, List<ShardLocation> locations) {
    var digests = row.getBuffer("shard_sha256").getBytes();
    var shardSha256 = new ArrayList<String>();
    for (int offset = 0; offset < digests.length; offset += SHA256_BYTES) {
      shardSha256.add(HEX.formatHex(digests, offset, offset + SHA256_BYTES));
    }
    return new Segment(
        row.getInteger("ordinal"),
        SqlIds.hex(row.getUUID("write_id")),
        row.getLong("at_offset"),
        row.getLong("size_bytes"),
        new ErasureLayout(row.getInteger("k"), row.getInteger("m")),
        row.getInteger("footer_bytes"),
        HEX.formatHex(row.getBuffer("footer_sha256").getBytes()),
        shardSha256,
        row.getLong("shard_bytes"),
        locations,
        row.getString("segment_class"));
  }

  private static ShardLocation toLocation(Row row) {
    return new ShardLocation(
        row.getInteger("shard_index"),
        SqlIds.hex(row.getUUID("attempt_id")),
        row.getString("origin_id"),
        row.getString("origin_incarnation"),
        row.getBoolean("durable"),
        toPackLocation(row));
  }

  private static @Nullable PackLocation toPackLocation(Row row) {
    var pack = row.getString("container");
    return pack == null
        ? null
        : new PackLocation(pack, row.getLong("pack_offset"), row.getLong("pack_bytes"));
  }
}
