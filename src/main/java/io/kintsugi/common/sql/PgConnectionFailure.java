package io.kintsugi.common.sql;

import io.kintsugi.common.sql.DatabaseSetupException.Code;
import java.io.IOException;
import java.net.UnknownHostException;
import java.security.cert.CertPathBuilderException;
import java.security.cert.CertPathValidatorException;
import java.security.cert.CertificateException;
import java.security.cert.CertificateExpiredException;
import java.security.cert.CertificateNotYetValidException;
import java.sql.SQLException;
import java.time.Duration;
import java.util.Objects;
import java.util.stream.Stream;
import javax.net.ssl.SSLException;
import org.postgresql.util.PSQLException;

/// Why a connection to a PostgreSQL server failed, and what to do about it.
///
/// @param mayPass whether the failure can end without a change of settings, as after a power cut
public record PgConnectionFailure(String problem, String remedy, boolean mayPass) {
  private static final String CHECK_ADDRESS =
      "Check that the server is running and that its host and port are correct (--postgres,"
          + " KINTSUGI_POSTGRES).";

  public static PgConnectionFailure of(PgConnectionConfig address, SQLException failure) {
    var explained = explain(address, failure);
    return new PgConnectionFailure(
        "Cannot connect to " + address + ": " + explained.problem,
        explained.remedy,
        explained.mayPass);
  }

  static PgConnectionFailure ofTimeout(PgConnectionConfig address, Duration timeout) {
    return passing(
        "Cannot connect to %s: no response within %d s".formatted(address, timeout.toSeconds()),
        CHECK_ADDRESS);
  }

  public DatabaseSetupException toException() {
    return new DatabaseSetupException(Code.UNREACHABLE, problem, remedy);
  }

  private static PgConnectionFailure explain(PgConnectionConfig address, SQLException failure) {
    var unreadableFile =
        causes(failure)
            .filter(DatabaseSetupException.class::isInstance)
            .map(DatabaseSetupException.class::cast)
            .findFirst();
    if (unreadableFile.isPresent()) {
      return permanent(unreadableFile.get().problem(), unreadableFile.get().hint());
    }
    if (hasCause(failure, CertificateException.class)) {
      return explainServerCertificate(address, failure);
    }
    if (hasCause(failure, UnknownHostException.class)) {
      return passing("the host name does not resolve", CHECK_ADDRESS);
    }
    var message = String.valueOf(failure.getMessage()).lines().findFirst().orElse("");
    var rootCause = causes(failure).toList().getLast();
    if (rootCause instanceof SSLException) {
      return passing(
          "the server ended the TLS handshake: " + rootCause.getMessage(),
          address.tls().certificate() == null
              ? "The server's log gives the reason."
              : "It has probably rejected the client certificate %s, which must be valid and come from an authority in the server's ssl_ca_file."
                  .formatted(address.tls().certificate()));
    }
    return switch (String.valueOf(failure.getSQLState())) {
      // The server does not reveal whether the role exists.
      case "28P01" ->
          permanent(
              message,
              "Check the password in the URI. If the role does not exist yet, run as a superuser:\n"
                  + PgSetupSql.createRoleAndDatabase(address));
      case "28000" -> permanent(message, adviseOnRefusal(address, failure));
      case "3D000" ->
          permanent(message, "Run as a superuser:\n" + PgSetupSql.createDatabase(address));
      case "42501" ->
          permanent(
              message, "Run as a superuser:\n" + PgSetupSql.grantOnDatabase("CONNECT", address));
      case "53300" ->
          passing(
              message,
              "A node needs up to %d connections. Raise max_connections, or the CONNECTION LIMIT of the role or database."
                  .formatted(PgPoolFactory.CONNECTIONS_PER_NODE));
      case "57P01", "57P02", "57P03" -> passing(message, "Wait until the server has started.");
      // The driver's own refusal: the server offers no TLS, or wants a password.
      case "08004" -> permanent(message, adviseOnDriverRefusal(address));
      case "08001" -> passing(message, CHECK_ADDRESS);
      default -> new PgConnectionFailure(message, CHECK_ADDRESS, rootCause instanceof IOException);
    };
  }

  private static PgConnectionFailure explainServerCertificate(
      PgConnectionConfig address, SQLException failure) {
    if (hasCause(failure, CertificateNotYetValidException.class)
        || hasCause(failure, CertificateExpiredException.class)) {
      // This machine's clock may not be set yet.
      return passing(
          "the server's certificate has expired or is not valid yet",
          "Check this machine's clock, and renew the certificate if the clock is right.");
    }
    if (hasCause(failure, CertPathBuilderException.class)
        || hasCause(failure, CertPathValidatorException.class)) {
      var root = address.tls().rootCertificate();
      return permanent(
          "the server's certificate was not issued by "
              + (root == null ? "a public authority" : "an authority in " + root),
          "Set sslrootcert in the URI to the certificate of the server's authority.");
    }
    return permanent(
        "the server's certificate is not valid for %s: %s"
            .formatted(address.host(), causes(failure).toList().getLast().getMessage()),
        "Use a host name or address that the certificate lists, or issue it with this one as a"
            + " subject alternative name.");
  }

  private static String adviseOnDriverRefusal(PgConnectionConfig address) {
    return address.tls().mode() == PgTls.Mode.DISABLE
        ? "Check the password in the URI."
        : "If the server offers no TLS, set ssl = on in its postgresql.conf. To send the whole"
            + " catalog over the network unencrypted instead, put sslmode=disable in the URI."
            + " Otherwise, check the password in the URI.";
  }

  /// The server has one SQLSTATE for these refusals, but also names the routine that raised them.
  private static String adviseOnRefusal(PgConnectionConfig address, SQLException failure) {
    var details = failure instanceof PSQLException pg ? pg.getServerErrorMessage() : null;
    var routine = details == null ? "" : String.valueOf(details.getRoutine());
    if (routine.equals("InitializeSessionUserId")) {
      return "The role must exist and have LOGIN. To create it, run as a superuser:\n"
          + PgSetupSql.createRoleAndDatabase(address);
    }
    var certificate = address.tls().certificate();
    if (routine.equals("auth_failed") && certificate != null) {
      return "The common name of %s must be %s, or be mapped to it in pg_ident.conf."
          .formatted(certificate, address.user());
    }
    boolean plain = address.tls().mode() == PgTls.Mode.DISABLE;
    return "The server's pg_hba.conf must admit this machine, with a line such as:\n  %s %s %s ADDRESS/32 scram-sha-256\n%s"
        .formatted(
            plain ? "host" : "hostssl",
            address.database(),
            address.user(),
            plain
                ? "If it admits only TLS, add sslmode=verify-full and sslrootcert to the URI."
                : "If it demands a client certificate, sslcert and sslkey must name one from an"
                    + " authority in its ssl_ca_file.");
  }

  private static PgConnectionFailure passing(String problem, String remedy) {
    return new PgConnectionFailure(problem, remedy, true);
  }

  private static PgConnectionFailure permanent(String problem, String remedy) {
    return new PgConnectionFailure(problem, remedy, false);
  }

  private static boolean hasCause(Throwable failure, Class<? extends Throwable> type) {
    return causes(failure).anyMatch(type::isInstance);
  }

  private static Stream<Throwable> causes(Throwable failure) {
    return Stream.iterate(failure, Objects::nonNull, Throwable::getCause);
  }
}
