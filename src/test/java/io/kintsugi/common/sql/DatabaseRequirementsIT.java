package io.kintsugi.common.sql;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.kintsugi.common.config.CheckFinding;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/// Tests that each fault of an external database is explained, and that the printed SQL cures it.
class DatabaseRequirementsIT {
  private static final Path GUIDE = Path.of("docs/how-to/use-an-external-database.md");

  private final PgConnectionConfig admin = TestPostgres.freshDatabase();
  private final String name = admin.database() + "_role";
  private final PgConnectionConfig role =
      new PgConnectionConfig(admin.host(), admin.port(), admin.database(), name, "PASSWORD");

  @Test
  void missingRoleAndDatabaseAreCreatedByThePrintedSqlWhichIsThatOfTheGuide() throws Exception {
    var address = role.withDatabase(name);
    var failure = catchThrowable(() -> DatabaseAvailability.findProblem(address));
    assertThat(statements(failure)).isEqualTo(readGuide(0).lines().toList());
    execute(admin, statements(failure).getFirst());
    applyAdvice(catchThrowable(() -> DatabaseAvailability.findProblem(address)));
    execute(admin, "REVOKE TEMP ON DATABASE %1$s FROM PUBLIC, %1$s".formatted(name));

    assertThat(DatabaseRequirements.check(address, 3)).isEmpty();
    SchemaMigrator.migrate(address);
    SchemaMigrator.migrateSchema(address, "access");
    SchemaMigrator.migrateSchema(address, "alert");
    assertThat(DatabaseRequirements.check(address, 3)).isEmpty();
  }

  @Test
  void missingPrivilegesSayWhatToGrant() throws Exception {
    createRole();
    execute(admin, "REVOKE CONNECT ON DATABASE " + admin.database() + " FROM PUBLIC");
    applyAdvice(catchThrowable(() -> DatabaseAvailability.findProblem(role)));

    assertThatThrownBy(() -> SchemaMigrator.migrate(role))
        .hasMessageContaining("GRANT USAGE, CREATE ON SCHEMA public TO " + name)
        .hasMessageContaining("GRANT CREATE ON DATABASE")
        .hasMessageNotContaining("upgrade");
    execute(admin, "REVOKE USAGE ON SCHEMA public FROM PUBLIC");
    applyAdvice(catchThrowable(() -> DatabaseRequirements.enforce(role)));

    DatabaseRequirements.enforce(role);
    assertThat(DatabaseRequirements.check(role, 1))
        .singleElement()
        .asString()
        .startsWith("warning:")
        .contains("GRANT pg_read_all_stats TO " + name);
  }

  @Test
  void tablesOfAnotherRoleAreTakenOverWithTheSqlOfTheGuide() throws Exception {
    var restored = TestPostgres.freshCatalog();
    SchemaMigrator.migrateSchema(restored, "access");
    SchemaMigrator.migrateSchema(restored, "alert");
    createRole();
    execute(admin, "ALTER DATABASE " + restored.database() + " OWNER TO " + name);
    var address = role.withDatabase(restored.database());

    assertThatThrownBy(() -> SchemaMigrator.migrate(address))
        .hasMessageContaining("ALTER SCHEMA access OWNER TO " + name)
        .hasMessageNotContaining("upgrade");
    execute(restored, readGuide(1));

    assertThat(DatabaseRequirements.check(address, 1)).noneMatch(CheckFinding::isError);
    assertThat(SchemaMigrator.migrate(address)).isZero();
    assertThat(SchemaMigrator.migrateSchema(address, "alert")).isZero();
  }

  @Test
  @Tag("long")
  void readOnlyDatabaseIsWaitedFor() throws Exception {
    execute(
        admin, "ALTER DATABASE " + admin.database() + " SET default_transaction_read_only = on");
    assertThat(DatabaseAvailability.findProblem(admin)).contains("default_transaction_read_only");
    assertThatThrownBy(() -> SchemaMigrator.migrate(admin))
        .hasMessageContaining("default_transaction_read_only");
  }

  @Test
  void wrongEncodingAndForeignTablesAreRefused() throws Exception {
    execute(
        admin, "CREATE DATABASE " + name + " TEMPLATE template0 ENCODING 'SQL_ASCII' LOCALE 'C'");
    execute(admin.withDatabase(name), "CREATE TABLE invoice ()");
    assertThatThrownBy(() -> DatabaseRequirements.enforce(admin.withDatabase(name)))
        .hasMessageContainingAll("UNSUITABLE", "encoding SQL_ASCII", "such as invoice");
  }

  @Test
  void tooFewConnectionsAreReported() throws Exception {
    createRole();
    execute(admin, "ALTER ROLE " + name + " CONNECTION LIMIT 40");
    assertThat(DatabaseRequirements.check(role, 3).toString()).contains("allows 40", "up to 90");
    execute(admin, "ALTER ROLE " + name + " CONNECTION LIMIT 0");
    assertThat(DatabaseAvailability.findProblem(role)).contains("CONNECTION LIMIT");
  }

  @Test
  void hostThatIsDownIsAnErrorOnlyWithoutAPrimary() {
    var twoHosts = PgConnectionConfig.parse(admin.revealUri().replace("@", "@127.0.0.1:1,"));
    var findings = DatabaseChecker.check(twoHosts, 3, Duration.ofSeconds(30));
    assertThat(findings).noneMatch(CheckFinding::isError);
    assertThat(findings.toString())
        .contains(
            "warning: Cannot connect to",
            admin.port() + ": primary",
            admin.port() + ": in step",
            "warning: database commits: asynchronous",
            "not connected: 1")
        .doesNotContain(admin.password());
    assertThat(DatabaseChecker.check(twoHosts.servers().getFirst(), 3, Duration.ofSeconds(30)))
        .anyMatch(CheckFinding::isError);
  }

  @Test
  void silentHostIsGivenUp() throws IOException {
    try (var silent = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      var address = new PgConnectionConfig("127.0.0.1", silent.getLocalPort(), "a", "a", "");
      assertThat(DatabaseChecker.check(address, 1, Duration.ofSeconds(1)).toString())
          .contains("warning: Cannot connect", "error: Cannot use the database");
    }
  }

  private void createRole() throws SQLException {
    execute(admin, "CREATE ROLE " + name + " LOGIN PASSWORD 'PASSWORD'");
  }

  private String readGuide(int block) throws IOException {
    return Pattern.compile("(?s)```sql\n(.*?)```")
        .matcher(Files.readString(GUIDE))
        .results()
        .map(match -> match.group(1).replace("kintsugi", name))
        .toList()
        .get(block);
  }

  private static List<String> statements(Throwable failure) {
    assertThat(failure).isInstanceOf(DatabaseSetupException.class);
    return failure
        .toString()
        .lines()
        .filter(line -> line.endsWith(";"))
        .map(String::strip)
        .toList();
  }

  private void applyAdvice(Throwable failure) throws SQLException {
    assertThat(statements(failure)).as("%s", failure).isNotEmpty();
    for (var statement : statements(failure)) {
      execute(admin, statement);
    }
  }

  private static void execute(PgConnectionConfig database, String sql) throws SQLException {
    try (var connection = database.connect();
        var statement = connection.createStatement()) {
      statement.execute(sql);
    }
  }
}
