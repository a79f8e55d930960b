package io.kintsugi.common.sql;

import java.io.IOException;
import java.net.Socket;
import java.security.GeneralSecurityException;
import java.util.Properties;
import javax.net.ssl.SSLSocket;
import org.postgresql.ssl.WrappedFactory;

/// Makes the JDBC driver accept the same key formats and servers as the Vert.x client. The driver
/// creates an instance for each connection.
public final class PgSslSocketFactory extends WrappedFactory {
  private final PgTls tls;

  /// @param properties `sslfactoryarg` holds the TLS parameters of the URI
  public PgSslSocketFactory(Properties properties) throws GeneralSecurityException, IOException {
    var parameters = PgConnectionConfig.parseQuery(properties.getProperty("sslfactoryarg", ""));
    tls = PgTls.parse(parameters, PgTls.Mode.VERIFY_FULL);
    factory = tls.toSslContext().getSocketFactory();
  }

  @Override
  public Socket createSocket(Socket plain, String host, int port, boolean autoClose)
      throws IOException {
    var socket = (SSLSocket) super.createSocket(plain, host, port, autoClose);
    var parameters = socket.getSSLParameters();
    parameters.setEndpointIdentificationAlgorithm(tls.hostnameVerification());
    socket.setSSLParameters(parameters);
    return socket;
  }
}
