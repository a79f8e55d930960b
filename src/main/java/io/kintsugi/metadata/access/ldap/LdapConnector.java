package io.kintsugi.metadata.access.ldap;

import static java.util.Objects.requireNonNullElse;

import com.unboundid.ldap.sdk.LDAPConnection;
import com.unboundid.ldap.sdk.LDAPConnectionOptions;
import com.unboundid.ldap.sdk.LDAPException;
import com.unboundid.ldap.sdk.ResultCode;
import com.unboundid.ldap.sdk.extensions.StartTLSExtendedRequest;
import io.kintsugi.contract.access.LdapContract.LdapStep;
import io.kintsugi.contract.access.LdapSettings;
import io.kintsugi.contract.access.LdapSettings.Transport;
import java.io.IOException;
import java.net.UnknownHostException;
import java.security.GeneralSecurityException;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/// Opens connections to the directory, and authenticates on them. All methods block.
final class LdapConnector {
  /// For connecting, and for each response.
  static final int TIMEOUT_MILLIS = 5_000;

  private static final int MAX_MESSAGE_BYTES = 256 * 1024;
  private static final int MAX_CAUSES = 20;

  /// With these, servers refuse a wrong password and an account that is locked or has none.
  private static final Set<Integer> REFUSALS =
      Set.of(
          ResultCode.INVALID_CREDENTIALS_INT_VALUE,
          ResultCode.INAPPROPRIATE_AUTHENTICATION_INT_VALUE,
          ResultCode.CONSTRAINT_VIOLATION_INT_VALUE,
          ResultCode.UNWILLING_TO_PERFORM_INT_VALUE);

  private final LdapSettings settings;
  private @Nullable LdapSocketFactory tlsSockets;

  LdapConnector(LdapSettings settings) {
    this.settings = settings;
  }

  /// Returns a connection that is as secure as configured. There is no fallback to plain text.
  LDAPConnection connect() throws LdapStepException {
    var options = new LDAPConnectionOptions();
    options.setUseSynchronousMode(true);
    options.setConnectTimeoutMillis(TIMEOUT_MILLIS);
    options.setResponseTimeoutMillis(TIMEOUT_MILLIS);
    options.setMaxMessageSize(MAX_MESSAGE_BYTES);
    // A referral would send passwords to a server that the administrator has not named.
    options.setFollowReferrals(false);
    var transport = settings.transport();
    var connection =
        new LDAPConnection(transport == Transport.LDAPS ? tlsSockets() : null, options);
    var step = LdapStep.CONNECT;
    try {
      connection.connect(settings.host(), settings.port());
      if (transport == Transport.START_TLS) {
        step = LdapStep.TLS;
        var result = connection.processExtendedOperation(new StartTLSExtendedRequest(tlsSockets()));
        if (!ResultCode.SUCCESS.equals(result.getResultCode())) {
          throw new LDAPException(result);
        }
      }
      return connection;
    } catch (LDAPException e) {
      connection.close();
      throw explain(step, e);
    }
  }

  private LdapStepException explain(LdapStep step, LDAPException failure) {
    if (step == LdapStep.TLS || causesOf(failure).anyMatch(SSLException.class::isInstance)) {
      return new LdapStepException(
          LdapStep.TLS,
          "Cannot establish TLS with %s: %s. Its certificate must be valid for %s, and issued by an authority in ca_file or that the system trusts."
              .formatted(settings.url(), describe(failure), settings.host()));
    }
    return new LdapStepException(
        step,
        "Cannot connect to %s: %s. Check url, and that the server runs."
            .formatted(settings.url(), describe(failure)));
  }

  private synchronized LdapSocketFactory tlsSockets() throws LdapStepException {
    if (tlsSockets == null) {
      try {
        tlsSockets = new LdapSocketFactory(settings.caCertificates());
      } catch (GeneralSecurityException | IOException e) {
        throw new LdapStepException(LdapStep.TLS, "Cannot load the trusted certificates: " + e);
      }
    }
    return tlsSockets;
  }

  /// Returns a connection on which the service account has signed in, if there is one.
  LDAPConnection connectAsService() throws LdapStepException {
    var connection = connect();
    var account = settings.serviceAccount();
    if (account == null) {
      return connection;
    }
    try {
      connection.bind(account.dn(), account.password());
      return connection;
    } catch (LDAPException e) {
      connection.close();
      throw new LdapStepException(
          LdapStep.SERVICE_ACCOUNT,
          "Cannot sign in with bind_dn: %s. Check it and its password."
              .formatted(describe(e).replace(account.password(), "***")));
    }
  }

  /// Returns whether the directory accepts the password. Uses a connection of its own, so that no
  /// search ever runs with the rights of a person.
  boolean accepts(String dn, String password) throws LdapStepException {
    // Servers take an empty password for an anonymous client, and some end a password at NUL.
    if (dn.isEmpty() || password.isEmpty() || password.contains("\0")) {
      return false;
    }
    try (var connection = connect()) {
      return ResultCode.SUCCESS.equals(connection.bind(dn, password).getResultCode());
    } catch (LDAPException e) {
      if (REFUSALS.contains(e.getResultCode().intValue())) {
        return false;
      }
      // The server's own text could quote the password.
      throw new LdapStepException(
          LdapStep.PASSWORD, "The server did not check the password: " + e.getResultCode());
    }
  }

  /// Returns the innermost reason, without the SDK's stack traces and version numbers.
  static String describe(LDAPException failure) {
    var root = causesOf(failure).toList().getLast();
    if (root instanceof LDAPException ldap) {
      var code = ldap.getResultCode();
      if (ResultCode.TIMEOUT.equals(code) || ResultCode.CONNECT_ERROR.equals(code)) {
        return "no response within " + TIMEOUT_MILLIS / 1_000 + " seconds";
      }
      var text = ldap.getDiagnosticMessage();
      return text == null || text.isBlank() ? code.getName() : code.getName() + " (" + text + ")";
    }
    return root instanceof UnknownHostException
        ? "its name is unknown"
        : requireNonNullElse(root.getMessage(), root.getClass().getSimpleName());
  }

  private static Stream<Throwable> causesOf(Throwable failure) {
    return Stream.iterate(failure, Objects::nonNull, Throwable::getCause).limit(MAX_CAUSES);
  }
}
