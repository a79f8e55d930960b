package io.kintsugi.testing.generator;

import static io.kintsugi.testing.generator.GeneratedWrites.CONTENT_TYPE;
import static io.kintsugi.testing.generator.GeneratedWrites.DATA_SHARDS;
import static io.kintsugi.testing.generator.GeneratedWrites.FOOTER_BYTES;
import static io.kintsugi.testing.generator.GeneratedWrites.PARITY_SHARDS;
import static io.kintsugi.testing.generator.GeneratedWrites.PART_BYTES;
import static io.kintsugi.testing.generator.GeneratedWrites.QUOTA_BYTES;
import static io.kintsugi.testing.generator.GeneratedWrites.QUOTA_OBJECTS;
import static io.kintsugi.testing.generator.GeneratedWrites.TENANT_PREFIX;
import static io.kintsugi.testing.generator.JdbcStatements.execute;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.core.changelog.ChangeKind;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.core.format.WriteId;
import io.kintsugi.testing.generator.GeneratedWrites.Write;
import java.nio.ByteBuffer;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.postgresql.PGConnection;
import org.postgresql.copy.CopyIn;
import org.postgresql.core.Oid;

/// Fills a catalog that has no objects with the rows that [GeneratedWrites] leave behind. The next
/// start counts them, like one after an upgrade.
///
/// Each large table is loaded with a binary `COPY FREEZE` before its indexes are built. With
/// `wal_level = minimal` that writes no WAL and leaves nothing to vacuum.
public final class CatalogGenerator {
  private static final long POSTGRES_EPOCH_SECOND = 946_684_800;
  private static final HexFormat HEX = HexFormat.of();

  /// The binary form of the `jsonb` value `{}`.
  private static final byte[] EMPTY_JSON = {1, '{', '}'};

  private static final String USAGE =
      """
      DELETE FROM bucket_usage;
      INSERT INTO bucket_usage SELECT bucket_id, count(*), sum(size_bytes), 0, 0, 0, 0
        FROM version GROUP BY bucket_id
      """;

  private final Connection connection;
  private final GeneratedWrites writes;
  private final Map<String, Integer> bucketIds = new HashMap<>();

  private interface RowSource {
    void write(CopyWriter out, Write write) throws SQLException;
  }

  public CatalogGenerator(Connection connection, GeneratedWrites writes) {
    this.connection = connection;
    this.writes = writes;
  }

  public void generate() throws SQLException {
    execute(
        connection, "SET maintenance_work_mem = '1GB'; SET max_parallel_maintenance_workers = 0");
    insertBuckets();
    insertSessions();
    load(
        "object",
        "bucket_id, key, version_id, size_bytes, etag, created, null_version",
        write -> write.hasVersion() && write.isCurrent(),
        this::writeObject);
    load(
        "version",
        "version_id, bucket_id, key, seq, size_bytes, etag, content_type, headers, metadata,"
            + " created, segments, part_sizes, null_version, noncurrent, committed",
        Write::hasVersion,
        this::writeVersion);
    load(
        "segment",
        "write_id, owner_id, partition_id, ordinal, at_offset, size_bytes, k, m, footer_bytes,"
            + " footer_sha256, shard_sha256, shard_bytes, created, packed",
        Write::hasSegment,
        CatalogGenerator::writeSegment);
    load(
        "location",
        "write_id, shard_index, attempt_id, origin_id, origin_incarnation, container, at_offset,"
            + " length, state",
        Write::hasSegment,
        CatalogGenerator::writeLocations);
    load(
        "upload",
        "upload_id, bucket_id, key, content_type, headers, metadata, created, state, version_id,"
            + " part_list, part_checksums",
        write -> write.kind == ChangeKind.UPLOAD_COMPLETED,
        this::writeUpload);
    execute(connection, USAGE);
    execute(connection, "UPDATE change_sequence SET written = true, seq = " + writes.lastSeq());
    execute(connection, "ANALYZE bucket, bucket_usage, object, version, segment, location, upload");
  }

  private void insertBuckets() throws SQLException {
    int tenants = writes.shape().tenants();
    execute(
        connection,
        """
        INSERT INTO bucket (name, owner, k, m, class, strategy, version, quota_bytes, quota_objects)
        SELECT name, name, %d, %d, 'standard', 'RoundRobin', 2, %d, %d
          FROM generate_series(0, %d - 1) n, concat('%s', n) name ORDER BY n
        """
            .formatted(
                DATA_SHARDS, PARITY_SHARDS, QUOTA_BYTES, QUOTA_OBJECTS, tenants, TENANT_PREFIX));
    try (var statement = connection.createStatement();
        var rows = statement.executeQuery("SELECT name, bucket_id FROM bucket")) {
      while (rows.next()) {
        bucketIds.put(rows.getString(1), rows.getInt(2));
      }
    }
  }

  private void insertSessions() throws SQLException {
    try (var insert =
        connection.prepareStatement(
            "INSERT INTO write_session (session_id, holder, low_watermark, lease_until, opened, closed)"
                + " SELECT ?, 'generated', ?, at, at, at FROM CAST(? AS timestamptz) at")) {
      for (int session = 0; session < writes.sessions(); session++) {
        var last = writes.lastOf(session);
        insert.setString(1, last.sessionId());
        insert.setLong(2, last.nextCounter());
        insert.setString(3, last.time().toString());
        insert.addBatch();
      }
      insert.executeBatch();
    }
  }

  private void writeObject(CopyWriter out, Write write) throws SQLException {
    out.row(
        bucketIds.get(write.bucket),
        write.key(),
        write.versionId(),
        write.sizeBytes(),
        write.etag(),
        write.time(),
        write.isNullVersion());
  }

  private void writeVersion(CopyWriter out, Write write) throws SQLException {
    int parts = write.hasSegment() ? 0 : writes.shape().parts();
    var partSize = ByteBuffer.allocate(Long.BYTES).putLong(PART_BYTES).array();
    out.row(
        write.versionId(),
        bucketIds.get(write.bucket),
        write.key(),
        write.seq(),
        write.sizeBytes(),
        write.etag(),
        CONTENT_TYPE,
        EMPTY_JSON,
        EMPTY_JSON,
        write.time(),
        Math.max(1, parts),
        encodeArray(Oid.INT8, Collections.nCopies(parts, partSize)),
        write.isNullVersion(),
        !write.isCurrent(),
        write.time());
  }

  private static void writeSegment(CopyWriter out, Write write) throws SQLException {
    int ordinal = Math.max(0, write.uploadStep - 1);
    out.row(
        write.id(),
        write.versionId(),
        Short.parseShort(StoragePaths.partition(write.id()), 16),
        ordinal,
        ordinal * PART_BYTES,
        write.sizeBytes(),
        (short) write.dataShards(),
        (short) PARITY_SHARDS,
        FOOTER_BYTES,
        write.footerDigest(),
        write.shardDigests(),
        write.shardBytes(),
        write.time(),
        write.isPacked());
  }

  private static void writeLocations(CopyWriter out, Write write) throws SQLException {
    var range = write.packRange();
    for (int shard = 0; shard < write.shards(); shard++) {
      out.row(
          write.id(),
          (short) shard,
          write.attemptId(shard),
          write.originId(shard),
          write.incarnation(shard),
          range == null ? null : range.pack(),
          range == null ? 0L : range.offset(),
          write.shardBytes(),
          "durable");
    }
  }

  private void writeUpload(CopyWriter out, Write write) throws SQLException {
    var partList = new StringBuilder();
    var checksums = new ArrayList<byte[]>();
    for (int number = 1; number <= writes.shape().parts(); number++) {
      var part = write.part(number);
      partList.append(number).append(' ').append(part.etag()).append('\n');
      checksums.add(("CRC64NVME:" + part.partChecksum() + ":" + PART_BYTES).getBytes(UTF_8));
    }
    out.row(
        write.upload().id(),
        bucketIds.get(write.bucket),
        write.key(),
        CONTENT_TYPE,
        EMPTY_JSON,
        EMPTY_JSON,
        write.upload().time(),
        "completed",
        write.versionId(),
        partList.toString(),
        encodeArray(Oid.TEXT, checksums));
  }

  /// The header gives the dimensions, whether there are nulls, the type, the length and the first
  /// index.
  private static byte[] encodeArray(int elementType, List<byte[]> elements) {
    var array =
        ByteBuffer.allocate(20 + elements.stream().mapToInt(bytes -> 4 + bytes.length).sum());
    array.putInt(1).putInt(0).putInt(elementType).putInt(elements.size()).putInt(1);
    elements.forEach(bytes -> array.putInt(bytes.length).put(bytes));
    return array.array();
  }

  private void load(String table, String columns, Predicate<Write> filter, RowSource source)
      throws SQLException {
    long startNanos = System.nanoTime();
    var indexes =
        """
        SELECT coalesce('ALTER TABLE %1$s DROP CONSTRAINT ' || c.conname,
                        'DROP INDEX ' || i.indexrelid::regclass),
               coalesce('ALTER TABLE %1$s ADD CONSTRAINT ' || c.conname || ' '
                          || pg_get_constraintdef(c.oid), pg_get_indexdef(i.indexrelid))
          FROM pg_index i LEFT JOIN pg_constraint c ON c.conindid = i.indexrelid
         WHERE i.indrelid = '%1$s'::regclass
        """
            .formatted(table);
    var drops = new ArrayList<String>();
    var creates = new ArrayList<String>();
    try (var statement = connection.createStatement();
        var rows = statement.executeQuery(indexes)) {
      while (rows.next()) {
        drops.add(rows.getString(1));
        creates.add(rows.getString(2));
      }
    }
    connection.setAutoCommit(false);
    execute(connection, "TRUNCATE " + table);
    executeAll(drops);
    // The TRUNCATE has reset the counters, so the rows need not be queued for them.
    execute(connection, "SET LOCAL session_replication_role = replica");
    var out =
        new CopyWriter(
            connection
                .unwrap(PGConnection.class)
                .getCopyAPI()
                .copyIn(
                    "COPY %s (%s) FROM STDIN (FORMAT binary, FREEZE)".formatted(table, columns)));
    for (int number = 0; number < writes.count(); number++) {
      var write = writes.get(number);
      if (filter.test(write)) {
        source.write(out, write);
      }
    }
    long rows = out.finish();
    executeAll(creates);
    connection.setAutoCommit(true);
    System.out.printf(
        "Loaded %,d rows into %s in %.0f s%n", rows, table, (System.nanoTime() - startNanos) / 1e9);
  }

  private void executeAll(List<String> statements) throws SQLException {
    execute(connection, String.join("; ", statements));
  }

  /// Encodes rows in PostgreSQL's binary COPY format.
  private static final class CopyWriter {
    private static final int MAX_ROW_BYTES = 1 << 20;

    private final CopyIn copy;
    private final ByteBuffer buffer = ByteBuffer.allocate(MAX_ROW_BYTES + (1 << 18));

    CopyWriter(CopyIn copy) {
      this.copy = copy;
      buffer.put(HEX.parseHex("5047434f50590aff0d0a00")).putInt(0).putInt(0);
    }

    void row(@Nullable Object... values) throws SQLException {
      buffer.putShort((short) values.length);
      for (var value : values) {
        switch (value) {
          case null -> buffer.putInt(-1);
          case Boolean flag -> buffer.putInt(1).put((byte) (flag ? 1 : 0));
          case Short number -> buffer.putInt(2).putShort(number);
          case Integer number -> buffer.putInt(4).putInt(number);
          case Long number -> buffer.putInt(8).putLong(number);
          case Instant time ->
              buffer.putInt(8).putLong((time.toEpochMilli() - POSTGRES_EPOCH_SECOND * 1000) * 1000);
          case WriteId id -> putBytes(id.bytes());
          case String text -> putBytes(text.getBytes(UTF_8));
          case byte[] bytes -> putBytes(bytes);
          default -> throw new IllegalArgumentException("Cannot encode " + value.getClass());
        }
      }
      if (buffer.remaining() < MAX_ROW_BYTES) {
        flush();
      }
    }

    private void putBytes(byte[] bytes) {
      buffer.putInt(bytes.length).put(bytes);
    }

    private void flush() throws SQLException {
      copy.writeToCopy(buffer.array(), 0, buffer.position());
      buffer.clear();
    }

    long finish() throws SQLException {
      buffer.putShort((short) -1);
      flush();
      return copy.endCopy();
    }
  }
}
