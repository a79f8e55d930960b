package io.kintsugi.metadata.access.ldap;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.SSLSocketFactory;
import javax.net.ssl.TrustManagerFactory;
import org.jspecify.annotations.Nullable;

/// Creates TLS sockets whose handshake verifies the server's certificate and host name. By default,
/// neither the JDK nor the SDK compares the name.
final class LdapSocketFactory extends SSLSocketFactory {
  private final SSLSocketFactory delegate;

  /// @param caCertificates in PEM, or null to trust those of the system
  LdapSocketFactory(@Nullable String caCertificates) throws GeneralSecurityException, IOException {
    KeyStore store = null;
    if (caCertificates != null) {
      store = KeyStore.getInstance(KeyStore.getDefaultType());
      store.load(null, null);
      var input = new ByteArrayInputStream(caCertificates.getBytes(UTF_8));
      for (var certificate : CertificateFactory.getInstance("X.509").generateCertificates(input)) {
        store.setCertificateEntry("ca-" + store.size(), certificate);
      }
    }
    var trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
    trust.init(store);
    var context = SSLContext.getInstance("TLS");
    context.init(null, trust.getTrustManagers(), null);
    delegate = context.getSocketFactory();
  }

  private static Socket verifying(Socket socket) throws IOException {
    var tls = (SSLSocket) socket;
    var parameters = tls.getSSLParameters();
    parameters.setEndpointIdentificationAlgorithm("LDAPS");
    tls.setSSLParameters(parameters);
    tls.setSoTimeout(LdapConnector.TIMEOUT_MILLIS);
    return tls;
  }

  @Override
  public Socket createSocket() throws IOException {
    return verifying(delegate.createSocket());
  }

  @Override
  public Socket createSocket(Socket plain, String host, int port, boolean autoClose)
      throws IOException {
    return verifying(delegate.createSocket(plain, host, port, autoClose));
  }

  @Override
  public Socket createSocket(String host, int port) throws IOException {
    return verifying(delegate.createSocket(host, port));
  }

  @Override
  public Socket createSocket(String host, int port, InetAddress local, int localPort)
      throws IOException {
    return verifying(delegate.createSocket(host, port, local, localPort));
  }

  @Override
  public Socket createSocket(InetAddress host, int port) throws IOException {
    return verifying(delegate.createSocket(host, port));
  }

  @Override
  public Socket createSocket(InetAddress host, int port, InetAddress local, int localPort)
      throws IOException {
    return verifying(delegate.createSocket(host, port, local, localPort));
  }

  @Override
  public String[] getDefaultCipherSuites() {
    return delegate.getDefaultCipherSuites();
  }

  @Override
  public String[] getSupportedCipherSuites() {
    return delegate.getSupportedCipherSuites();
  }
}
