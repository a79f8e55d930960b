package io.kintsugi.common.sql;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.security.cert.CertificateException;
import java.security.cert.CertificateNotYetValidException;
import java.sql.SQLException;
import javax.net.ssl.SSLException;
import org.junit.jupiter.api.Test;

/// Tests which failures to connect are worth waiting for.
class DatabaseAvailabilityIT {
  @Test
  void wrongSettingsFailAtOnce() {
    var right = TestPostgres.freshDatabase();
    assertThat(DatabaseAvailability.findProblem(right)).isNull();
    var wrongPassword =
        new PgConnectionConfig(right.host(), right.port(), right.database(), right.user(), "wrong");
    assertThatThrownBy(() -> DatabaseAvailability.findProblem(wrongPassword))
        .hasMessageStartingWith("UNREACHABLE");
    assertThatThrownBy(() -> DatabaseAvailability.findProblem(right.withDatabase("absent")))
        .hasMessageStartingWith("UNREACHABLE");
    assertThat(mayPass(tlsFailure(new CertificateException()))).isFalse();
  }

  @Test
  void serverThatIsNotUpYetIsWaitedFor() {
    assertThat(
            DatabaseAvailability.findProblem(PgConnectionConfig.parse("postgres://u@127.0.0.1:1")))
        .contains("refused");
    assertThat(
            DatabaseAvailability.findProblem(PgConnectionConfig.parse("postgres://u@db.invalid")))
        .contains("does not resolve");
    assertThat(mayPass(new SQLException("starting up", "57P03"))).isTrue();
    assertThat(mayPass(tlsFailure(new CertificateNotYetValidException()))).isTrue();
  }

  private static boolean mayPass(SQLException failure) {
    return PgConnectionFailure.of(PgConnectionConfig.parse("postgres://u@db"), failure).mayPass();
  }

  private static SQLException tlsFailure(CertificateException cause) {
    return new SQLException("SSL error", "08006", new SSLException(cause));
  }
}
