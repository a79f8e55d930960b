package io.kintsugi.common.sql;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.file.Path;
import java.sql.SQLException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests parsing and formatting of PostgreSQL URIs.
class PgConnectionConfigTest {
  @Test
  void longStatementsStayPrepared() {
    var options = PgConnectionConfig.parse("postgres://ann:secret@db/store").connectOptions();
    assertThat(options.getPreparedStatementCacheSqlFilter()).accepts("x".repeat(8_000));
  }

  @Test
  void severalHostsSelectThePrimary() {
    var address = PgConnectionConfig.parse("postgres://ann:secret@a,[::1]:6432/store");
    assertThat(address.jdbcUrl())
        .startsWith("jdbc:postgresql://a:5432,[::1]:6432/store")
        .contains("targetServerType=primary");
    assertThat(address.servers()).extracting(PgConnectionConfig::host).containsExactly("a", "::1");
    assertThat(PgConnectionConfig.parse(address.revealUri())).isEqualTo(address);
  }

  @Test
  void parsesFullUri() {
    assertThat(
            PgConnectionConfig.parse("postgres://ann:secret@db.example:6432/store?sslmode=disable"))
        .isEqualTo(new PgConnectionConfig("db.example", 6432, "store", "ann", "secret"));
  }

  @Test
  void appliesLibpqDefaults() {
    assertThat(PgConnectionConfig.parse("postgresql://ann@localhost"))
        .isEqualTo(new PgConnectionConfig("localhost", 5432, "ann", "ann", ""));
  }

  @Test
  void decodesPercentEscapesButNotPlus() {
    var address =
        PgConnectionConfig.parse("postgres://a%40b:p%2Fq%3A+%25@my_db/sto%20re?sslmode=disable");
    assertThat(address).isEqualTo(new PgConnectionConfig("my_db", 5432, "sto re", "a@b", "p/q:+%"));
    assertThat(address.jdbcUrl())
        .startsWith("jdbc:postgresql://my_db:5432/sto%20re?sslmode=disable&");
  }

  @Test
  void parsesBracketedIpv6Address() {
    var address = PgConnectionConfig.parse("postgres://ann:secret@[::1]:6432/store");
    assertThat(address.host()).isEqualTo("::1");
    assertThat(address.jdbcUrl()).startsWith("jdbc:postgresql://[::1]:6432/store");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "localhost/k | DISABLE",
        "127.0.0.1:5433,[::1],[0:0:0:0:0:0:0:1],LOCALHOST/k | DISABLE",
        "db/k?sslmode=disable | DISABLE",
        "db/k | REQUIRE",
        "192.0.2.1/k | REQUIRE",
        "localhost,db/k | REQUIRE",
        "127.0.0.1.example.com/k | REQUIRE",
        "127.0.0.999/k | REQUIRE"
      })
  void needsTlsBeyondLoopback(String uri, PgTls.Mode mode) {
    var address = PgConnectionConfig.parse("postgres://u:p@" + uri);
    assertThat(address.servers()).allMatch(server -> server.tls().mode() == mode);
    assertThat(address.jdbcUrl()).contains("?sslmode=" + mode.label());
    assertThat(address.connectOptions().getSslMode().name()).isEqualTo(mode.name());
    assertThat(PgConnectionConfig.parse(address.revealUri())).isEqualTo(address);
  }

  @Test
  void serverWithoutTlsIsExplained() {
    var refusal = new SQLException("The server does not support SSL.", "08004");
    var failure = PgConnectionFailure.of(PgConnectionConfig.parse("postgres://u:p@db"), refusal);
    assertThat(failure.remedy()).contains("ssl = on", "sslmode=disable");
  }

  @Test
  void parsesTlsParameters() {
    var address =
        PgConnectionConfig.parse(
            "postgres://ann:secret@db/store?sslmode=verify-ca&sslrootcert=/a%26b/ca.pem"
                + "&sslcert=/me@home.pem&sslkey=/me.key");
    assertThat(address.tls())
        .isEqualTo(
            new PgTls(
                PgTls.Mode.VERIFY_CA,
                Path.of("/a&b/ca.pem"),
                Path.of("/me@home.pem"),
                Path.of("/me.key")));
    assertThat(PgConnectionConfig.parse(address.revealUri())).isEqualTo(address);
  }

  @Test
  void certificatesWithoutAModeSelectFullVerification() {
    assertThat(PgConnectionConfig.parse("postgres://ann@db?sslrootcert=/ca.pem").tls().mode())
        .isEqualTo(PgTls.Mode.VERIFY_FULL);
    assertThat(PgConnectionConfig.parse("postgres://ann@db?sslrootcert=system").tls())
        .isEqualTo(new PgTls(PgTls.Mode.VERIFY_FULL, null, null, null));
  }

  @Test
  void enablesStatementCacheAndPipelining() {
    var options = PgConnectionConfig.parse("postgres://ann:secret@db/store").connectOptions();
    assertThat(options.getCachePreparedStatements()).isTrue();
    assertThat(options.getPipeliningLimit()).isGreaterThan(1);
    assertThat(options.getPassword()).isEqualTo("secret");
  }

  @Test
  void hidesPassword() {
    var address = PgConnectionConfig.parse("postgres://ann:secret@db/store");
    assertThat(address.toString()).isEqualTo("postgres://ann@db:5432/store");
    assertThat(address.jdbcUrl()).doesNotContain("secret");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "secret",
        "mysql://ann:secret@db/store",
        "postgres://db/secret",
        "postgres://:secret@db/store",
        "postgres://ann:secret@/store",
        "postgres://ann:secret@db:port/store",
        "postgres://ann:secret@db:70000/store",
        "postgres://ann:secret@db:0/store",
        "postgres://ann:secret@a,/store",
        "postgres://ann:secret@::1/store",
        "postgres://ann:secret@[::1/store",
        "postgres://ann:secret@%2Ftmp/store",
        "postgres://ann:sec%ret@db/store",
        "postgres://ann:secret#@db/store",
        "postgres://ann:secret@db/store?sslmode=verify-ca",
        "postgres://ann:secret@db/store?sslmode=prefer",
        "postgres://ann:secret@db/store?sslmode=disable&sslrootcert=/ca.pem",
        "postgres://ann:secret@db/store?sslmode=require&sslrootcert=system",
        "postgres://ann:secret@db/store?sslmode=verify-full&sslmode=disable",
        "postgres://ann:secret@db/store?sslcert=/me.pem",
        "postgres://ann:secret@db/store?sslrootcert=",
        "postgres://ann:secret@db/store?options=secret",
      })
  void rejectsInvalidUriWithoutLeakingIt(String uri) {
    assertThatThrownBy(() -> PgConnectionConfig.parse(uri))
        .isInstanceOfSatisfying(
            DatabaseSetupException.class,
            failure -> {
              assertThat(failure.code()).isEqualTo(DatabaseSetupException.Code.INVALID_ADDRESS);
              assertThat(failure.getMessage()).doesNotContain("secret").doesNotContain("sec%");
              assertThat(failure.getCause()).isNull();
            });
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "localhost/k | false",
        "127.0.0.1:5433,[::1]/k | false",
        "db/k?sslmode=verify-full | false",
        "db/k | true",
        "db/k?sslmode=require | true",
        "localhost,127.0.0.1.example.com/k | true"
      })
  void remoteServerNeedsAVerifiedCertificate(String address, boolean open) {
    assertThat(PgConnectionConfig.parse("postgres://u:p@" + address).isOpenToInterception())
        .isEqualTo(open);
  }
}
