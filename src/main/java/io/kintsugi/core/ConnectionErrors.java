package io.kintsugi.core;

import java.net.ConnectException;
import java.net.NoRouteToHostException;
import java.net.SocketException;
import java.net.UnknownHostException;
import java.nio.channels.UnresolvedAddressException;
import java.security.cert.CertPathBuilderException;
import java.security.cert.CertPathValidatorException;
import java.security.cert.CertificateException;
import java.security.cert.CertificateExpiredException;
import java.security.cert.CertificateNotYetValidException;
import java.util.Objects;
import java.util.concurrent.TimeoutException;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/// Describes the failure of a connection to another server without the text of the JDK or a
/// library, which means little to an operator and may quote the server.
public final class ConnectionErrors {
  private ConnectionErrors() {}

  /// Describes the innermost cause that is recognized.
  public static String describe(Throwable failure) {
    var description = "the connection was closed, or the response was invalid";
    for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
      description = Objects.requireNonNullElse(recognize(cause), description);
    }
    return description;
  }

  /// The JDK does not expose errno, so some causes differ only in their text.
  private static @Nullable String recognize(Throwable cause) {
    var message = String.valueOf(cause.getMessage());
    return switch (cause) {
      case UnknownHostException _, UnresolvedAddressException _ -> "the host name does not resolve";
      case NoRouteToHostException _ -> "there is no route to the host";
      case SocketException _ when message.contains("unreachable") -> "the network is unreachable";
      case TimeoutException _ when !isRaisedByKintsugi(cause) -> "the request timed out";
      case ConnectException _ when message.contains("timed out") -> "connecting timed out";
      case ConnectException _ -> "the server refused the connection";
      case CertificateExpiredException _, CertificateNotYetValidException _ ->
          "the server's certificate has expired or is not valid yet";
      case CertPathBuilderException _, CertPathValidatorException _ ->
          "the server's certificate is not signed by a trusted authority";
      case CertificateException _ -> "the server's certificate is not valid for this host name";
      case SSLException _ when !message.contains("closed") -> "the TLS handshake failed";
      default -> isRaisedByKintsugi(cause) ? cause.getMessage() : null;
    };
  }

  /// The checks of a response raise the exception types of the library that calls them. A mere
  /// wrapper does not count, because its message is the library's.
  private static boolean isRaisedByKintsugi(Throwable cause) {
    var frames = cause.getStackTrace();
    return frames.length > 0
        && frames[0].getClassName().startsWith("io.kintsugi.")
        && !String.valueOf(cause.getCause()).equals(cause.getMessage());
  }
}
