package io.kintsugi.metadata.catalog;

import static io.kintsugi.contract.catalog.CatalogAttributeContract.UPDATE_VERSION_ATTRIBUTES;
import static io.kintsugi.contract.catalog.CatalogContract.DELETE_BUCKET;
import static io.kintsugi.contract.catalog.CatalogContract.DELETE_OBJECTS;
import static io.kintsugi.contract.catalog.CatalogContract.HEAD_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.LIST_OBJECTS;
import static io.kintsugi.contract.catalog.CatalogJournalContract.READ_CHANGES;
import static io.kintsugi.contract.catalog.CatalogMultipartContract.ABORT_UPLOAD;
import static io.kintsugi.contract.catalog.CatalogMultipartContract.COMMIT_PART;
import static io.kintsugi.contract.catalog.CatalogMultipartContract.COMPLETE_UPLOAD;
import static io.kintsugi.contract.catalog.CatalogMultipartContract.CREATE_UPLOAD;
import static io.kintsugi.contract.catalog.CatalogMultipartContract.FIND_UPLOAD;
import static io.kintsugi.contract.model.object.WritePrecondition.NONE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.contract.catalog.CatalogAttributeContract.UpdateVersionAttributes;
import io.kintsugi.contract.catalog.CatalogContract.DeleteBucket;
import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.catalog.CatalogContract.HeadObject;
import io.kintsugi.contract.catalog.CatalogContract.ListObjects;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReadChanges;
import io.kintsugi.contract.catalog.CatalogMultipartContract.AbortUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.CommitPart;
import io.kintsugi.contract.catalog.CatalogMultipartContract.CompleteUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.CreateUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.FindUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.PartRef;
import io.kintsugi.contract.model.shard.ErasureLayout;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.List;
import java.util.Map;
import org.assertj.core.api.SoftAssertions;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests that everyday requests use cached plans, and that those suit a store that has grown since.
class CachedPlanIT {
  private static final String MD5 = "ab".repeat(16);

  /// Gives two buckets most of the rows, next to many small ones. The segments and parts belong to
  /// a few large owners. All keys that start with `j` are delete markers. A temporary table would
  /// make all sessions plan again.
  private static final String GROW =
      """
      INSERT INTO bucket (name, k, m, class, strategy)
      SELECT 'b' || i, k, m, class, strategy FROM bucket, generate_series(1, 2000) i WHERE name = 'plain';
      CREATE TABLE k AS
      SELECT bucket_id, chr(ascii('j') + i % 2) || i AS key, i, gen_random_uuid() AS id, i % 2 = 0 AS other
        FROM bucket, generate_series(1, CASE WHEN name IN ('plain', 'versioned') THEN 3000 ELSE 1 END) i;
      INSERT INTO version (version_id, bucket_id, key, seq, size_bytes, etag, headers, metadata,
                           created, segments, part_sizes, null_version, noncurrent)
      SELECT id, bucket_id, key, -i, 0, '', '{}', '{}', now(), 0, '{}', false, other OR i = 1 FROM k;
      INSERT INTO object SELECT bucket_id, key, id, 0, '', now(), other FROM k;
      INSERT INTO segment SELECT id, md5(other::text)::uuid, 0, i, i, 1, 1, 0, 0, '', '', 1 FROM k;
      INSERT INTO heal_task (write_id, cause, priority, mode, redundancy)
      SELECT id, 'scan', 1, 'Background', 1 FROM k WHERE other;
      INSERT INTO upload (upload_id, bucket_id, key, headers, metadata)
      SELECT id, bucket_id, key, '{}', '{}' FROM k WHERE other;
      INSERT INTO part SELECT (SELECT id FROM k WHERE other LIMIT 1), row_number() OVER (), id, 1, '', 1
        FROM k WHERE other;
      INSERT INTO change (seq, kind, body) SELECT -i, 'none', '{}' FROM generate_series(1, 3000) i;
      DROP TABLE k;
      SELECT pg_stat_force_next_flush()
      """;

  private static final List<String> TABLES =
      List.of(
          "bucket",
          "object",
          "expected_key",
          "version",
          "expected_version",
          "segment",
          "heal_task",
          "upload",
          "part",
          "change");

  /// The rows and index entries that have been read from each table.
  private static final String READS =
      """
      SELECT relname::text, seq_tup_read + (
               SELECT sum(idx_tup_read) FROM pg_stat_user_indexes WHERE relid = t.relid) AS n
        FROM pg_stat_user_tables t WHERE schemaname = current_schema
      """;

  private CatalogFixture catalog;
  private String session;

  @BeforeEach
  void setUp() {
    catalog = new CatalogFixture();
    catalog.sql(
        """
        DO $$ DECLARE t regclass; BEGIN
          FOR t IN SELECT relid FROM pg_stat_user_tables LOOP
            EXECUTE format('ALTER TABLE %s SET (autovacuum_enabled = off)', t);
          END LOOP;
        END $$
        """);
    session = catalog.openSession();
    catalog.createBucket("plain");
    catalog.createBucket("versioned");
    catalog.sql("UPDATE bucket SET versioning = 'Enabled' WHERE name = 'versioned'");
  }

  @AfterEach
  void tearDown() {
    catalog.close();
  }

  @Test
  void everydayChangesUseCachedPlans() {
    catalog.sql(
        """
        CREATE TABLE planned (kind text, mode text DEFAULT current_setting('plan_cache_mode'));
        CREATE FUNCTION record_mode() RETURNS trigger LANGUAGE plpgsql AS
          'BEGIN INSERT INTO planned VALUES (NEW.kind); RETURN NULL; END';
        CREATE TRIGGER record_mode AFTER INSERT ON change FOR EACH ROW EXECUTE FUNCTION record_mode()
        """);

    sendRequests("a");

    assertThat(catalog.sql("SELECT count(DISTINCT kind) FROM planned")).isGreaterThanOrEqualTo(10);
    assertThat(catalog.sql("SELECT count(*) FROM planned WHERE mode <> 'force_generic_plan'"))
        .isZero();
  }

  /// A statement runs its table's triggers and opens its indexes even if it changes no row.
  @Test
  void plainDeleteRunsNoWriteThatCannotMatch() {
    catalog.put(session, "plain", "a");
    catalog.sql(
        """
        CREATE TABLE run (statement text);
        CREATE FUNCTION record_run() RETURNS trigger LANGUAGE plpgsql AS
          'BEGIN INSERT INTO run VALUES (TG_OP || TG_TABLE_NAME); RETURN NULL; END';
        CREATE TRIGGER record_run AFTER INSERT OR UPDATE OR DELETE ON version EXECUTE FUNCTION record_run();
        CREATE TRIGGER record_run AFTER INSERT OR UPDATE OR DELETE ON object EXECUTE FUNCTION record_run();
        CREATE TRIGGER record_run AFTER INSERT OR UPDATE OR DELETE ON segment EXECUTE FUNCTION record_run();
        CREATE TRIGGER record_run AFTER INSERT OR UPDATE OR DELETE ON heal_task EXECUTE FUNCTION record_run()
        """);

    catalog.call(
        DELETE_OBJECTS, new DeleteObjects("plain", List.of(new DeleteKey("a", null, NONE))));

    // One each for the key, the version and the segment.
    assertThat(catalog.sql("SELECT count(*) FROM run")).isEqualTo(3);
  }

  @ParameterizedTest
  @ValueSource(strings = {"never", "while empty", "after growth"})
  void requestsReadFewRowsOfAGrownStore(String analyzed) {
    if (analyzed.equals("while empty")) {
      catalog.sql("ANALYZE");
    }
    sendRequests("a");
    catalog.sql(GROW);
    if (analyzed.equals("after growth")) {
      catalog.sql("ANALYZE; SELECT pg_stat_force_next_flush()");
    }
    // A session looks for growth once a second.
    catalog.sql("SELECT 1 FROM pg_sleep(1)");
    catalog.sql("CREATE TABLE earlier AS " + READS);

    sendRequests("z");

    // A session reports its statistics when it ends.
    var others =
        " FROM pg_stat_activity WHERE datname = current_database() AND pid <> pg_backend_pid()";
    await().until(() -> catalog.sql("SELECT count(pg_terminate_backend(pid))" + others) == 0);
    var softly = new SoftAssertions();
    for (var table : TABLES) {
      var growth =
          "SELECT now.n - e.n FROM (%s) now JOIN earlier e USING (relname) WHERE relname = '%s'"
              .formatted(READS, table);
      softly.assertThat(catalog.sql(growth)).as(table).isBetween(0L, 1_500L);
    }
    softly.assertAll();
  }

  @Test
  void sessionPlansAgainOnceATableHasGrown() throws SQLException {
    catalog.sql("CREATE TABLE numbers (n integer PRIMARY KEY); ANALYZE numbers");
    try (var connection = catalog.connect();
        var statement = connection.createStatement()) {
      statement.execute(
          "SET plan_cache_mode = force_generic_plan; SELECT discard_outgrown_plans()");
      statement.execute(
          "PREPARE find (integer) AS SELECT FROM numbers WHERE n = $1; EXECUTE find(1)");
      catalog.sql(
          "INSERT INTO numbers SELECT generate_series(1, 5000); SELECT pg_stat_force_next_flush()");
      catalog.sql("SELECT 1 FROM pg_sleep(1)");
      assertThat(planOfFind(statement)).contains("Seq Scan");

      statement.execute("SELECT discard_outgrown_plans()");

      assertThat(planOfFind(statement)).contains("Index");
    }
  }

  private static String planOfFind(Statement statement) throws SQLException {
    try (var rows = statement.executeQuery("EXPLAIN EXECUTE find(1)")) {
      rows.next();
      return rows.getString(1);
    }
  }

  @Test
  void emptiedDatabaseIsRecognizedByItsMissingFunctions() {
    catalog.sql("DROP SCHEMA public CASCADE");

    assertThat(catalog.expectFailure(DELETE_BUCKET, new DeleteBucket("plain")).text())
        .contains("lost its tables");
    assertThat(catalog.expectFailure(READ_CHANGES, new ReadChanges(1, 5, 100)).text())
        .contains("lost its tables");
  }

  private void sendRequests(String key) {
    for (var bucket : List.of("plain", "versioned")) {
      catalog.put(session, bucket, key);
      var versionId = catalog.put(session, bucket, key).versionId();
      catalog.call(HEAD_OBJECT, new HeadObject(bucket, key, null));
      catalog.call(
          UPDATE_VERSION_ATTRIBUTES,
          new UpdateVersionAttributes(bucket, key, null, List.of(), Map.of("tag:a", "b"), false));
      for (var prefix : List.of("", "j", key)) {
        catalog.call(LIST_OBJECTS, new ListObjects(bucket, prefix, null, null, 3));
        catalog.call(LIST_OBJECTS, new ListObjects(bucket, prefix, "/", null, 3));
      }
      var parts = List.of(new PartRef(1, MD5));
      catalog.call(
          COMPLETE_UPLOAD,
          new CompleteUpload(
              bucket, key, upload(bucket, key), parts, NONE, null, null, null, null));
      catalog.call(ABORT_UPLOAD, new AbortUpload(bucket, key, upload(bucket, key)));
      catalog.call(
          DELETE_OBJECTS, new DeleteObjects(bucket, List.of(new DeleteKey(key, null, NONE))));
      catalog.call(
          DELETE_OBJECTS, new DeleteObjects(bucket, List.of(new DeleteKey(key, versionId, NONE))));
    }
    catalog.createBucket("brief");
    catalog.call(DELETE_BUCKET, new DeleteBucket("brief"));
    catalog.call(READ_CHANGES, new ReadChanges(1, 5, 1 << 20));
  }

  /// Starts an upload and writes its first part twice.
  private String upload(String bucket, String key) {
    var id =
        catalog
            .call(CREATE_UPLOAD, new CreateUpload(bucket, key, CatalogFixture.info(0, "")))
            .uploadId();
    catalog.call(FIND_UPLOAD, new FindUpload(bucket, key, id));
    for (int i = 0; i < 2; i++) {
      var segments = List.of(catalog.segment(session, 0, 0, 100, new ErasureLayout(2, 1)));
      catalog.call(
          COMMIT_PART, new CommitPart(session, bucket, key, id, 1, 100, MD5, segments, null));
    }
    return id;
  }
}
