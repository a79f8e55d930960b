package io.kintsugi.testing.generator;

import static io.kintsugi.testing.generator.GeneratedWrites.PARITY_SHARDS;
import static io.kintsugi.testing.generator.GeneratedWrites.TENANT_PREFIX;
import static io.kintsugi.testing.generator.JdbcStatements.execute;
import static io.kintsugi.testing.generator.JdbcStatements.query;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.common.sql.embedded.EmbeddedPgServer;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.JournalFileName;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.SealedKeyRing;
import io.kintsugi.core.format.SecretCipher;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.stream.IntStream;

/// Turns the data directory of a stopped `dev` node without objects into that of an old store. The
/// generated objects have rows and journal records, but no shards.
public final class StoreGenerator {
  public static final int JOURNAL_COPIES = PARITY_SHARDS + 1;

  /// The secret of each tenant's key, whose id is the name of the tenant and of its bucket.
  public static final String TENANT_SECRET = "the-secret-of-a-generated-tenant";

  /// Triggers queue these rows, so the node journals them after its start.
  private static final String INSERT_TENANTS =
      """
      WITH tenant AS (SELECT * FROM unnest(?, ?) t(name, secret)),
           users AS (INSERT INTO access.app_user (name, permissions) SELECT name, '{}' FROM tenant)
      INSERT INTO access.credential
        (id, kind, user_name, description, secret, permissions, grants, created)
      SELECT name, 's3-key', name, '', secret, '{}', jsonb_build_object(name, 'owner'), now()
        FROM tenant
      """;

  private StoreGenerator() {}

  public static String tenantName(int tenant) {
    return TENANT_PREFIX + tenant;
  }

  public static void generate(Path data, StoreShape shape) throws Exception {
    var server = EmbeddedPgServer.start(data);
    var address = server.address();
    try (var catalog =
            DriverManager.getConnection(address.jdbcUrl(), address.user(), address.password());
        var threads = Executors.newSingleThreadExecutor()) {
      // The caller may have turned off the WAL, which must end with this run of the server.
      execute(catalog, "ALTER SYSTEM RESET wal_level");
      execute(catalog, "ALTER SYSTEM RESET max_wal_senders");
      var keys = loadKeys(data, catalog);
      var writes = new GeneratedWrites(shape, catalog);
      var clusterId = query(catalog, "SELECT cluster_id FROM cluster").getFirst();
      var journal = new JournalGenerator(writes, clusterId, keys.current());
      var files = threads.submit(() -> journal.writeFiles(journalOrigins(data)));
      new CatalogGenerator(catalog, writes).generate();
      journal.writeChangeLog(catalog);
      insertTenants(catalog, keys, shape.tenants());
      HistoryGenerator.addRecords(catalog, shape.days());
      var samples = data.resolve("analytics/samples.duckdb");
      if (shape.days() > 0 && Files.exists(samples)) {
        HistoryGenerator.addSamples(samples, shape.days());
      }
      System.out.printf("Wrote %,d journal files per copy%n", files.get());
      // The server has only a limited time to stop.
      execute(catalog, "CHECKPOINT");
    } finally {
      server.stop();
    }
  }

  /// Returns the change files or the snapshots on all origins.
  public static List<Path> journalFiles(Path data, boolean snapshots) throws IOException {
    var found = new ArrayList<Path>();
    try (var origins = Files.newDirectoryStream(data.resolve("origins"))) {
      for (var origin : origins) {
        try (var files = Files.newDirectoryStream(origin.resolve(JournalFileName.DIRECTORY))) {
          for (var file : files) {
            JournalFileName.parse(file.toFile().getName())
                .filter(name -> name.snapshot() == snapshots)
                .ifPresent(_ -> found.add(file));
          }
        }
      }
    }
    return found;
  }

  /// Returns the origins to which the journal was last written.
  public static List<Path> journalOrigins(Path data) throws IOException {
    return journalFiles(data, /* snapshots= */ false).stream()
        .sorted(Comparator.comparingLong(file -> -file.toFile().lastModified()))
        .map(file -> file.resolve("../..").normalize())
        .distinct()
        .limit(JOURNAL_COPIES)
        .toList();
  }

  private static KeyRing loadKeys(Path data, Connection catalog) throws IOException, SQLException {
    var keys = KeyRing.of(ClusterKey.generate(new SecureRandom()));
    keys.addClusterKey(ClusterKey.parse(Files.readString(data.resolve("cluster.key")).strip()));
    keys.offer(SealedKeyRing.parse(query(catalog, "SELECT sealed FROM key_ring").getFirst()), true);
    return keys;
  }

  private static void insertTenants(Connection catalog, KeyRing keys, int count)
      throws SQLException {
    var names = IntStream.range(0, count).mapToObj(StoreGenerator::tenantName).toList();
    var secrets =
        names.stream()
            .map(name -> SecretCipher.wrap(keys, "s3-key/" + name, TENANT_SECRET.getBytes(UTF_8)));
    try (var insert = catalog.prepareStatement(INSERT_TENANTS)) {
      insert.setArray(1, catalog.createArrayOf("text", names.toArray()));
      insert.setArray(2, catalog.createArrayOf("text", secrets.toArray()));
      insert.execute();
    }
  }
}
