package io.kintsugi.metadata.catalog;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.core.format.WriteId;
import java.nio.ByteBuffer;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.UUID;
import org.jspecify.annotations.Nullable;
import org.postgresql.PGConnection;
import org.postgresql.copy.CopyIn;

/// Fills an empty catalog with the rows of a 6+3 bucket on twelve origins. Nine in ten objects are
/// small and have four packed copies; the others have nine shard files. One in a hundred has a
/// damaged shard and a heal task.
///
/// Each table is loaded with a binary `COPY FREEZE` before its indexes are built. With `wal_level =
/// minimal` that writes no WAL and leaves nothing to vacuum.
final class CatalogGenerator {
  static final String BUCKET = "generated";
  static final int ORIGINS = 12;
  static final int TENANTS = 1_000;

  private static final int OBJECTS_PER_SESSION = 1_000_000;
  private static final int OBJECTS_PER_PACK = 12_000;
  private static final long SMALL_BYTES = 16 * 1024;
  private static final long LARGE_BYTES = 6 * 1024 * 1024;
  private static final Instant CREATED = Instant.parse("2026-01-01T00:00:00Z");
  private static final long POSTGRES_EPOCH_SECOND = 946_684_800;
  private static final HexFormat HEX = HexFormat.of();

  /// The binary forms of the `jsonb` value `{}` and of an empty `bigint[]`.
  private static final byte[] EMPTY_JSON = {1, '{', '}'};

  private static final byte[] EMPTY_ARRAY = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 20};

  private static final String INDEXES =
      """
      SELECT coalesce('ALTER TABLE %1$s DROP CONSTRAINT ' || c.conname,
                      'DROP INDEX ' || i.indexrelid::regclass),
             coalesce('ALTER TABLE %1$s ADD CONSTRAINT ' || c.conname || ' '
                        || pg_get_constraintdef(c.oid), pg_get_indexdef(i.indexrelid))
        FROM pg_index i LEFT JOIN pg_constraint c ON c.conindid = i.indexrelid
       WHERE i.indrelid = '%1$s'::regclass
      """;

  private static final String DAMAGE =
      """
      WITH task AS (
        INSERT INTO heal_task (write_id, cause, priority, mode, redundancy)
        SELECT write_id, 'scan', 1, 'Background', 2 FROM segment TABLESAMPLE BERNOULLI (1)
        RETURNING task_id, write_id)
      INSERT INTO heal_damage
      SELECT t.task_id, 0, l.attempt_id, l.origin_id, 'MISSING', false, 'generated', 0
        FROM task t JOIN location l ON l.write_id = t.write_id AND l.shard_index = 0
      """;

  private final Connection connection;
  private final int objects;

  private interface RowSource {
    void write(CopyWriter out, int object) throws SQLException;
  }

  CatalogGenerator(Connection connection, int objects) {
    this.connection = connection;
    this.objects = objects;
  }

  /// Consecutive objects belong to different tenants, so key order differs from write order.
  static String key(int object) {
    return tenantPrefix(object % TENANTS) + "2026/object-" + HEX.toHexDigits(object) + ".dat";
  }

  static String tenantPrefix(int tenant) {
    return "tenant-" + (TENANTS + tenant) + "/";
  }

  /// The bucket is created last, so it marks a complete load.
  void generate() throws SQLException {
    execute("SET maintenance_work_mem = '1GB'; SET max_parallel_maintenance_workers = 0");
    load(
        "object",
        "bucket_id, key, version_id, size_bytes, etag, created",
        (out, i) -> out.row(1, key(i), id(i, 0), sizeBytes(i), etag(i), CREATED));
    load(
        "version",
        "version_id, bucket_id, key, seq, size_bytes, etag, content_type, headers, metadata,"
            + " created, segments, part_sizes",
        CatalogGenerator::writeVersion);
    load(
        "segment",
        "write_id, owner_id, partition_id, ordinal, at_offset, size_bytes, k, m, footer_bytes,"
            + " footer_sha256, shard_sha256, shard_bytes, created, packed",
        CatalogGenerator::writeSegment);
    load(
        "location",
        "write_id, shard_index, attempt_id, origin_id, origin_incarnation, container, at_offset,"
            + " length, state",
        CatalogGenerator::writeLocations);
    execute("ANALYZE");
    execute(DAMAGE);
    execute("UPDATE change_sequence SET written = true, seq = " + objects);
    execute(
        "INSERT INTO origin SELECT 'o' || n, 'local', '/o' || n, 'ready', '%s'"
                .formatted(CatalogFixture.ORIGIN_INCARNATION)
            + " FROM generate_series(0, %d) n".formatted(ORIGINS - 1));
    execute(
        "INSERT INTO bucket (name, k, m, class, strategy)"
            + " VALUES ('%s', 6, 3, 'standard', 'RoundRobin')".formatted(BUCKET));
    execute("VACUUM ANALYZE heal_task, heal_damage, origin, bucket");
  }

  private static void writeVersion(CopyWriter out, int i) throws SQLException {
    out.row(
        id(i, 0),
        1,
        key(i),
        i + 1L,
        sizeBytes(i),
        etag(i),
        "application/octet-stream",
        EMPTY_JSON,
        EMPTY_JSON,
        CREATED,
        1,
        EMPTY_ARRAY);
  }

  private static void writeSegment(CopyWriter out, int i) throws SQLException {
    var id = id(i, 0);
    var partition =
        StoragePaths.partition(
            new WriteId(id.getMostSignificantBits(), id.getLeastSignificantBits()));
    out.row(
        id,
        id,
        Short.parseShort(partition, 16),
        0,
        0L,
        sizeBytes(i),
        (short) (shards(i) - 3),
        (short) 3,
        600,
        new byte[32],
        new byte[32 * shards(i)],
        shardBytes(i),
        CREATED.plusMillis(i),
        isSmall(i));
  }

  private static void writeLocations(CopyWriter out, int i) throws SQLException {
    var packId = id(i - i % OBJECTS_PER_PACK, 0);
    var pack = isSmall(i) ? "packs/" + packId.toString().replace("-", "") + ".pack" : null;
    for (short index = 0; index < shards(i); index++) {
      out.row(
          id(i, 0),
          index,
          id(i, index + 1),
          "o" + (i + index) % ORIGINS,
          CatalogFixture.ORIGIN_INCARNATION,
          pack,
          isSmall(i) ? i % OBJECTS_PER_PACK * shardBytes(i) : 0L,
          shardBytes(i),
          "durable");
    }
  }

  private static UUID id(int object, int offset) {
    return new UUID(
        0x0123_4567_89ab_cdefL * (1 + object / OBJECTS_PER_SESSION),
        16L * (object % OBJECTS_PER_SESSION) + offset);
  }

  private static boolean isSmall(int object) {
    return object % 100 >= 10;
  }

  private static int shards(int object) {
    return isSmall(object) ? 4 : 9;
  }

  private static long sizeBytes(int object) {
    return isSmall(object) ? SMALL_BYTES : LARGE_BYTES;
  }

  private static long shardBytes(int object) {
    return sizeBytes(object) / (shards(object) - 3) + 1024;
  }

  private static String etag(int object) {
    return HEX.toHexDigits(object).repeat(4);
  }

  private void load(String table, String columns, RowSource source) throws SQLException {
    long startNanos = System.nanoTime();
    var drops = new ArrayList<String>();
    var creates = new ArrayList<String>();
    try (var statement = connection.createStatement();
        var rows = statement.executeQuery(INDEXES.formatted(table))) {
      while (rows.next()) {
        drops.add(rows.getString(1));
        creates.add(rows.getString(2));
      }
    }
    connection.setAutoCommit(false);
    execute("TRUNCATE " + table);
    executeAll(drops);
    // The TRUNCATE has reset the counters, so the rows need not be queued for them.
    execute("SET LOCAL session_replication_role = replica");
    var out =
        new CopyWriter(
            connection
                .unwrap(PGConnection.class)
                .getCopyAPI()
                .copyIn(
                    "COPY %s (%s) FROM STDIN (FORMAT binary, FREEZE)".formatted(table, columns)));
    for (int object = 0; object < objects; object++) {
      source.write(out, object);
    }
    long rows = out.finish();
    executeAll(creates);
    connection.setAutoCommit(true);
    System.out.printf(
        "Loaded %,d rows into %s in %.0f s%n", rows, table, (System.nanoTime() - startNanos) / 1e9);
  }

  private void executeAll(List<String> statements) throws SQLException {
    execute(String.join("; ", statements));
  }

  private void execute(String sql) throws SQLException {
    try (var statement = connection.createStatement()) {
      statement.execute(sql);
    }
  }

  /// Encodes rows in PostgreSQL's binary COPY format.
  private static final class CopyWriter {
    private static final int MAX_ROW_BYTES = 4096;

    private final CopyIn copy;
    private final ByteBuffer buffer = ByteBuffer.allocate(1 << 18);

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
          case UUID id ->
              buffer
                  .putInt(16)
                  .putLong(id.getMostSignificantBits())
                  .putLong(id.getLeastSignificantBits());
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
