package io.kintsugi.common.sql;

import io.kintsugi.common.filesystem.OwnerOnlyFiles;
import io.kintsugi.common.sql.embedded.EmbeddedPgServer;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.sql.SQLException;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;

/// Provides PostgreSQL for tests: fresh databases on one lazily started server per JVM, and an
/// initialized data directory to copy for tests that need their own server.
public final class TestPostgres {
  /// Enough for the databases of all tests.
  private static final long MIN_FREE_MEMORY_BYTES = 7L << 30;

  private static final AtomicInteger COUNT = new AtomicInteger();

  private TestPostgres() {}

  /// Creates an empty database.
  public static PgConnectionConfig freshDatabase() {
    return createDatabase("template1");
  }

  /// Creates an empty database and its owner, who is no superuser, as the documentation says to.
  public static PgConnectionConfig freshDatabaseOfOrdinaryRole() throws SQLException {
    var server = SharedServer.SERVER.address();
    var name = "ordinary_" + COUNT.incrementAndGet();
    var address =
        new PgConnectionConfig(
            server.host(), server.port(), name, name, "PASSWORD", server.tls(), List.of());
    try (var connection = server.connect();
        var statement = connection.createStatement()) {
      for (var sql : PgSetupSql.createRoleAndDatabase(address).lines().toList()) {
        statement.execute(sql);
      }
    }
    return address;
  }

  /// Creates a database with the current schema.
  public static PgConnectionConfig freshCatalog() {
    return createDatabase(Schema.DATABASE);
  }

  /// Creates a database with the schemas of the catalog and of all features.
  public static PgConnectionConfig freshDatabaseWithAllSchemas() throws IOException {
    var database = freshCatalog();
    try (var entries = Files.list(Path.of("src/main/resources/db"))) {
      entries
          .filter(Files::isDirectory)
          .map(directory -> directory.getFileName().toString())
          .filter(name -> !name.equals("catalog"))
          .forEach(schema -> SchemaMigrator.migrateSchema(database, schema));
    }
    return database;
  }

  private static PgConnectionConfig createDatabase(String template) {
    var server = SharedServer.SERVER.address();
    var name = "test_" + COUNT.incrementAndGet();
    execute(server, "CREATE DATABASE " + name + " TEMPLATE " + template);
    return server.withDatabase(name);
  }

  /// Copies a migrated database into a data directory, to speed up the first start.
  public static void installTemplate(Path data) {
    try {
      var home = Files.createDirectories(data).resolve("postgres");
      copy(Template.DATA.resolve("postgres"), home);
      // Each server must choose its own port.
      Files.delete(home.resolve("port"));
    } catch (IOException failure) {
      throw new UncheckedIOException(failure);
    }
  }

  /// Returns an initialized data directory whose server is stopped.
  public static Path template() {
    return Template.DATA;
  }

  public static void copy(Path source, Path target) throws IOException {
    try (var files = Files.walk(source)) {
      for (var file : (Iterable<Path>) files::iterator) {
        Files.copy(
            file,
            target.resolve(source.relativize(file).toString()),
            StandardCopyOption.COPY_ATTRIBUTES);
      }
    }
  }

  private static void execute(PgConnectionConfig address, String... statements) {
    try (var connection = address.connect();
        var statement = connection.createStatement()) {
      for (var sql : statements) {
        statement.execute(sql);
      }
    } catch (SQLException failure) {
      throw new IllegalStateException(failure);
    }
  }

  private static final class Template {
    static final Path DATA = create();

    private static Path create() {
      try {
        var data = Files.createTempDirectory("kintsugi-template-");
        var server = EmbeddedPgServer.start(data);
        SchemaMigrator.migrate(server.address());
        server.stop();
        Runtime.getRuntime().addShutdownHook(new Thread(() -> remove(data)));
        return data;
      } catch (IOException failure) {
        throw new UncheckedIOException(failure);
      }
    }
  }

  public static void remove(Path data) {
    try {
      OwnerOnlyFiles.deleteRecursively(data);
    } catch (IOException failure) {
      throw new UncheckedIOException(failure);
    }
  }

  private static final class Schema {
    static final String DATABASE = create();

    private static String create() {
      var address = freshDatabase();
      SchemaMigrator.migrate(address);
      return address.database();
    }
  }

  private static final class SharedServer {
    static final EmbeddedPgServer SERVER = start();

    private static EmbeddedPgServer start() {
      try {
        var data = Files.createTempDirectory(chooseParentDirectory(), "kintsugi-postgres-");
        var server = EmbeddedPgServer.start(data);
        disableAutovacuum(server.address());
        Runtime.getRuntime()
            .addShutdownHook(
                new Thread(() -> {
                  server.stop();
                  remove(data);
                }));
        return server;
      } catch (IOException failure) {
        throw new UncheckedIOException(failure);
      }
    }

    /// Prefers memory, because the next checkpoint flushes the hundreds of files of each new
    /// database one by one.
    private static Path chooseParentDirectory() {
      var memory = Path.of("/dev/shm");
      return memory.toFile().getUsableSpace() >= MIN_FREE_MEMORY_BYTES
          ? memory
          : Path.of(System.getProperty("java.io.tmpdir"));
    }

    /// A transaction in one database is visible in the snapshots of all others, so background
    /// activity would disturb tests.
    private static void disableAutovacuum(PgConnectionConfig address) {
      execute(address, "ALTER SYSTEM SET autovacuum = off", "SELECT pg_reload_conf()");
    }
  }
}
