package io.kintsugi.common.config;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.time.Instant;
import java.util.List;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;

/// Generates certificates for loopback, and client contexts that trust them.
public final class TestCertificates {
  private TestCertificates() {}

  /// Writes `cert.pem` and `key.pem` to a new directory.
  public static TlsConfig generate(Path directory, Instant issuedAt) {
    var config =
        new TlsConfig(
            directory.resolve("cert.pem"), directory.resolve("key.pem"), false, List.of());
    SelfSignedCertificates.loadOrGenerate(config, issuedAt);
    return config;
  }

  public static SSLContext trusting(Path certificateFile)
      throws IOException, GeneralSecurityException {
    var context = SSLContext.getInstance("TLS");
    context.init(null, trustManagers(certificateFile), null);
    return context;
  }

  public static TrustManager[] trustManagers(Path certificateFile)
      throws IOException, GeneralSecurityException {
    var store = KeyStore.getInstance("PKCS12");
    store.load(null, null);
    try (var in = Files.newInputStream(certificateFile)) {
      store.setCertificateEntry(
          "node", CertificateFactory.getInstance("X.509").generateCertificate(in));
    }
    var trust = TrustManagerFactory.getInstance("PKIX");
    trust.init(store);
    return trust.getTrustManagers();
  }
}
