package io.kintsugi.common.sql;

import static java.nio.file.StandardCopyOption.REPLACE_EXISTING;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.config.ClusterCertificates;
import io.kintsugi.common.sql.embedded.EmbeddedPgServer;
import io.vertx.core.Vertx;
import io.vertx.sqlclient.Pool;
import java.io.IOException;
import java.net.ConnectException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.sql.SQLException;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Connects both clients to a PostgreSQL server whose certificate comes from a private authority
/// and names only 127.0.0.1. The role `bearer` logs in with a certificate.
@Timeout(60)
class PgTlsIT {
  private static final String USES_TLS = "SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()";
  private static final String CREATE_CERTIFICATES =
      """
      set -e
      for ca in ca other-ca; do
        openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=$ca \\
          -keyout $ca.key -out $ca.pem
      done
      issue() {
        openssl req -x509 -key $1.key -subj /CN=$2 -CA ${3:-ca}.pem -CAkey ${3:-ca}.key \\
          -addext basicConstraints=CA:false -addext subjectAltName=IP:127.0.0.1 -out $1.pem
      }
      openssl genrsa -traditional -out pkcs1.key 2048
      for name in server sec1 misnamed foreign; do
        openssl ecparam -name prime256v1 -genkey -out $name.key
      done
      openssl pkey -in pkcs1.key -out pkcs8.key
      issue server server
      for name in pkcs1 pkcs8 sec1; do issue $name bearer; done
      issue misnamed somebody
      issue foreign bearer other-ca
      cat other-ca.pem ca.pem > bundle.pem
      """;

  @TempDir static Path directory;
  private static Path data;
  private static EmbeddedPgServer server;
  private static Vertx vertx;

  @BeforeAll
  static void startServer() throws Exception {
    var openssl =
        new ProcessBuilder("sh", "-c", CREATE_CERTIFICATES)
            .directory(directory.toFile())
            .redirectErrorStream(true)
            .start();
    var output = openssl.inputReader().lines().toList();
    assertThat(openssl.waitFor()).as("%s", output).isZero();
    ClusterCertificates.issue(directory.resolve("certs"), List.of("bearer"));

    data = Files.createTempDirectory("kintsugi-tls-");
    TestPostgres.installTemplate(data);
    server = EmbeddedPgServer.start(data);
    install("server.crt", read("server.pem"));
    install("server.key", read("server.key"));
    install("clients.crt", read("ca.pem") + read("certs/ca.pem"));
    install(
        "pg_hba.conf",
        "hostssl all bearer 127.0.0.1/32 cert\nhostssl all kintsugi 127.0.0.1/32 scram-sha-256\n");
    try (var connection = server.address().connect();
        var statement = connection.createStatement()) {
      statement.execute("CREATE ROLE bearer LOGIN");
      statement.execute("ALTER SYSTEM SET ssl_ca_file = 'clients.crt'");
      statement.execute("ALTER SYSTEM SET ssl = on");
      statement.execute("SELECT pg_reload_conf()");
    }
    await().ignoreExceptions().until(() -> usesTls(address("127.0.0.1", "sslmode=require")));
    vertx = Vertx.vertx();
  }

  @AfterAll
  static void stopServer() throws IOException {
    vertx.close().await();
    server.stop();
    TestPostgres.remove(data);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "127.0.0.1 | sslmode=verify-full&sslrootcert=$/ca.pem",
        "127.0.0.1 | sslrootcert=$/bundle.pem",
        "127.0.0.1:1,localhost:PORT,127.0.0.1 | sslmode=verify-full&sslrootcert=$/ca.pem",
        "localhost | sslmode=verify-ca&sslrootcert=$/ca.pem",
        "localhost | sslmode=require"
      })
  void connectsToServerOfAPrivateAuthority(String hosts, String query) throws SQLException {
    var address = address(hosts, query);
    assertThat(DatabaseAvailability.findProblem(address)).isNull();
    assertThat(usesTls(address)).isTrue();
    assertThat(poolUsesTls(address)).isTrue();
  }

  @Test
  void migratesOverTls() {
    assertThat(SchemaMigrator.migrateSchema(address("127.0.0.1", "sslrootcert=$/ca.pem"), "alert"))
        .isPositive();
  }

  @ParameterizedTest
  @ValueSource(strings = {"pkcs1", "pkcs8", "sec1", "certs/bearer/node"})
  void logsInWithClientCertificate(String name) throws SQLException {
    assertThat(usesTls(bearer(name))).isTrue();
    assertThat(poolUsesTls(bearer(name))).isTrue();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "127.0.0.1 | sslmode=verify-full | not issued by a public authority",
        "127.0.0.1 | sslrootcert=$/other-ca.pem | not issued by an authority in",
        "127.0.0.1 | sslmode=require&sslrootcert=$/other-ca.pem | not issued by an authority in",
        "localhost | sslrootcert=$/ca.pem | not valid for localhost",
        "127.0.0.1 | sslrootcert=$/absent.pem | absent.pem: the file does not exist",
        "127.0.0.1 | sslrootcert=$/ca.key | ca.key is not a PEM certificate",
        "127.0.0.1 | sslmode=require&sslcert=$/sec1.pem&sslkey=$/foreign.key | does not belong",
        "127.0.0.1 | sslmode=disable | add sslmode=verify-full"
      })
  void bothClientsRefuseAndTheMessageSaysWhy(String host, String query, String reason) {
    assertRefused(address(host, query), reason);
  }

  @Test
  void rejectedClientCertificateIsExplained() {
    assertRefused(bearer("misnamed"), "The common name of");
    assertRefused(bearer("foreign"), "authority in its ssl_ca_file");
  }

  @Test
  void newConnectionsUseRenewedFiles() throws IOException {
    var pool = PgPoolFactory.open(vertx, bearer("renewed"), 1);
    try {
      assertThatThrownBy(() -> usesTls(pool)).isInstanceOf(ConnectException.class);
      renewFrom("misnamed");
      assertThatThrownBy(() -> usesTls(pool)).hasMessageContaining("28000");
      renewFrom("sec1");
      assertThat(usesTls(pool)).isTrue();
    } finally {
      pool.close().await();
    }
  }

  private static void renewFrom(String name) throws IOException {
    for (var suffix : List.of(".pem", ".key")) {
      Files.copy(
          directory.resolve(name + suffix),
          directory.resolve("renewed" + suffix),
          REPLACE_EXISTING);
    }
  }

  private static void assertRefused(PgConnectionConfig address, String reason) {
    assertThatThrownBy(() -> DatabaseAvailability.findProblem(address))
        .isInstanceOf(DatabaseSetupException.class)
        .hasMessageContaining(reason)
        .hasMessageNotContaining(server.address().password());
    assertThatThrownBy(() -> poolUsesTls(address)).isInstanceOf(Exception.class);
  }

  /// Appends the port to the last host, and expands `PORT` and `$`, the certificates' directory.
  private static PgConnectionConfig address(String hosts, String query) {
    return PgConnectionConfig.parse(
        "postgres://kintsugi:%s@%s/kintsugi?%s"
            .formatted(
                server.address().password(),
                (hosts + ":PORT").replace("PORT", "" + server.address().port()),
                query.replace("$", directory.toString())));
  }

  private static PgConnectionConfig bearer(String name) {
    var files = directory.resolve(name);
    return PgConnectionConfig.parse(
        "postgres://bearer@127.0.0.1:%d/kintsugi?sslrootcert=%s/ca.pem&sslcert=%s.pem&sslkey=%s.key"
            .formatted(server.address().port(), directory, files, files));
  }

  private static boolean usesTls(PgConnectionConfig address) throws SQLException {
    try (var connection = address.connect();
        var statement = connection.createStatement();
        var rows = statement.executeQuery(USES_TLS)) {
      return rows.next() && rows.getBoolean(1);
    }
  }

  private static boolean usesTls(Pool pool) {
    return pool.query(USES_TLS).execute().await().iterator().next().getBoolean(0);
  }

  private static boolean poolUsesTls(PgConnectionConfig address) {
    var pool = PgPoolFactory.open(vertx, address, 1);
    try {
      return usesTls(pool);
    } finally {
      pool.close().await();
    }
  }

  private static String read(String name) throws IOException {
    return Files.readString(directory.resolve(name));
  }

  private static void install(String name, String content) throws IOException {
    var file = Files.writeString(data.resolve("postgres/data").resolve(name), content);
    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-------"));
    Files.setAttribute(file, "unix:uid", Files.getAttribute(file.getParent(), "unix:uid"));
  }
}
