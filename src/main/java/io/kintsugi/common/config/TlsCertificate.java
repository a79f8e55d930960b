package io.kintsugi.common.config;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.vertx.core.buffer.Buffer;
import io.vertx.core.net.KeyCertOptions;
import io.vertx.core.net.PemKeyCertOptions;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.StringReader;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyStore;
import java.security.MessageDigest;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.Signature;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.security.spec.PKCS8EncodedKeySpec;
import java.time.Instant;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import javax.net.ssl.KeyManager;
import javax.net.ssl.KeyManagerFactory;
import org.bouncycastle.asn1.pkcs.PrivateKeyInfo;
import org.bouncycastle.openssl.PEMKeyPair;
import org.bouncycastle.openssl.PEMParser;

/// A server certificate and its private key, read into memory and verified to belong together.
/// Error messages name the files but never quote their content.
public final class TlsCertificate {
  private static final int PEM_LINE_LENGTH = 64;

  private final TlsConfig source;
  private final String chainPem;
  private final X509Certificate certificate;
  private final PrivateKey key;

  private TlsCertificate(
      TlsConfig source, String chainPem, X509Certificate certificate, PrivateKey key) {
    this.source = source;
    this.chainPem = chainPem;
    this.certificate = certificate;
    this.key = key;
  }

  /// Reads the configured certificate, first generating it if it is self-signed and missing or
  /// outdated. Throws [StartupException] if it is unusable.
  public static TlsCertificate load(TlsConfig config) {
    return config.selfSigned()
        ? SelfSignedCertificates.loadOrGenerate(config, Instant.now())
        : read(config);
  }

  /// Replaces the files of a self-signed certificate with the result of [#revealPem].
  public static void restoreSelfSigned(TlsConfig config, String pem) {
    SelfSignedCertificates.restore(config, pem);
  }

  static TlsCertificate read(TlsConfig config) {
    var chainPem = SecretFile.read(config.certificateFile());
    var certificate = parseCertificate(config.certificateFile(), chainPem);
    var encodedKey = new PKCS8EncodedKeySpec(parseKey(config.keyFile()));
    var publicKey = certificate.getPublicKey();
    var signatureAlgorithm =
        switch (publicKey.getAlgorithm()) {
          case "RSA" -> "SHA256withRSA";
          case "EC" -> "SHA256withECDSA";
          default ->
              throw new StartupException(
                  "The certificate %s must have an RSA or EC key, not %s"
                      .formatted(config.certificateFile(), publicKey.getAlgorithm()));
        };
    var mismatch =
        "The private key %s does not belong to the certificate %s"
            .formatted(config.keyFile(), config.certificateFile());
    try {
      var key = KeyFactory.getInstance(publicKey.getAlgorithm()).generatePrivate(encodedKey);
      if (!isKeyPair(signatureAlgorithm, publicKey, key)) {
        throw new StartupException(mismatch);
      }
      return new TlsCertificate(config, chainPem, certificate, key);
    } catch (GeneralSecurityException e) {
      throw new StartupException(mismatch, e);
    }
  }

  /// Parses every certificate of the chain, to detect a partly written file, and returns the first.
  static X509Certificate parseCertificate(Path file, String pem) {
    return parseCertificates(file, pem).getFirst();
  }

  /// Parses the content of a PEM file. Throws [StartupException] if it holds no certificate or an
  /// incomplete one.
  public static List<X509Certificate> parseCertificates(Path file, String pem) {
    var message = file + " is not a PEM certificate chain";
    // A combined file also contains the key, which the certificate parser would reject.
    var certificates = pem.replaceAll("(?s)-----BEGIN (?!CERTIFICATE).*?-----END [^-]*-----", "");
    try {
      var chain =
          CertificateFactory.getInstance("X.509")
              .generateCertificates(
                  new ByteArrayInputStream(certificates.strip().getBytes(US_ASCII)));
      // The parser silently drops an incomplete last certificate.
      if (chain.isEmpty() || chain.size() != certificates.split("-----BEGIN", -1).length - 1) {
        throw new StartupException(message);
      }
      return chain.stream().map(X509Certificate.class::cast).toList();
    } catch (CertificateException e) {
      throw new StartupException(message, e);
    }
  }

  /// Accepts the PKCS #1, SEC 1 and PKCS #8 formats and returns the key in PKCS #8.
  private static byte[] parseKey(Path file) {
    var message = file + " is not an unencrypted PEM private key";
    var pem = SecretFile.read(file);
    try (var parser = new PEMParser(new StringReader(pem))) {
      for (var item = parser.readObject(); item != null; item = parser.readObject()) {
        if (item instanceof PEMKeyPair pair) {
          return pair.getPrivateKeyInfo().getEncoded();
        }
        if (item instanceof PrivateKeyInfo info) {
          return info.getEncoded();
        }
      }
    } catch (IOException | RuntimeException e) {
      throw new StartupException(message, e);
    }
    throw new StartupException(message);
  }

  private static boolean isKeyPair(String algorithm, PublicKey publicKey, PrivateKey privateKey)
      throws GeneralSecurityException {
    var signature = Signature.getInstance(algorithm);
    signature.initSign(privateKey);
    signature.update(publicKey.getEncoded());
    var signed = signature.sign();
    signature.initVerify(publicKey);
    signature.update(publicKey.getEncoded());
    return signature.verify(signed);
  }

  static String toPem(String type, byte[] der) {
    var body = Base64.getMimeEncoder(PEM_LINE_LENGTH, new byte[] {'\n'}).encodeToString(der);
    return "-----BEGIN " + type + "-----\n" + body + "\n-----END " + type + "-----\n";
  }

  public TlsConfig source() {
    return source;
  }

  /// Returns the certificate chain, followed by the private key.
  public String revealPem() {
    return chainPem.strip() + "\n" + toPem("PRIVATE KEY", key.getEncoded());
  }

  /// Returns the server's certificate, followed by those of its issuers that the file holds.
  public List<X509Certificate> chain() {
    return parseCertificates(source.certificateFile(), chainPem);
  }

  X509Certificate certificate() {
    return certificate;
  }

  public Instant expiresAt() {
    return certificate.getNotAfter().toInstant();
  }

  /// Returns why clients would reject the certificate at the given time, if they would.
  public Optional<String> findValidityProblem(Instant now) {
    var file = source.certificateFile();
    var validFrom = certificate.getNotBefore().toInstant();
    if (now.isBefore(validFrom)) {
      return Optional.of("The certificate " + file + " is not valid before " + validFrom);
    }
    return now.isAfter(expiresAt())
        ? Optional.of("The certificate " + file + " expired at " + expiresAt())
        : Optional.empty();
  }

  public void requireValid(Instant now) {
    var problem = findValidityProblem(now);
    if (problem.isPresent()) {
      throw new StartupException(problem.get());
    }
  }

  /// Returns the SHA-256 fingerprint, in the format of `openssl x509 -fingerprint -sha256`.
  public String fingerprint() {
    return fingerprint(certificate);
  }

  PrivateKey privateKey() {
    return key;
  }

  static String fingerprint(X509Certificate certificate) {
    try {
      var digest = MessageDigest.getInstance("SHA-256").digest(certificate.getEncoded());
      return HexFormat.ofDelimiter(":").withUpperCase().formatHex(digest);
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException(
          "Cannot hash the certificate " + certificate.getSubjectX500Principal(), e);
    }
  }

  public KeyManager[] toKeyManagers() throws GeneralSecurityException, IOException {
    var password = new char[0];
    var chain = chain().toArray(X509Certificate[]::new);
    var store = KeyStore.getInstance("JKS");
    store.load(null, null);
    store.setKeyEntry("key", key, password, chain);
    var factory = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
    factory.init(store, password);
    return factory.getKeyManagers();
  }

  public KeyCertOptions toKeyCertOptions() {
    return new PemKeyCertOptions()
        .setCertValue(Buffer.buffer(chainPem))
        .setKeyValue(Buffer.buffer(toPem("PRIVATE KEY", key.getEncoded())));
  }
}
