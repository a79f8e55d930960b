package io.kintsugi.common.config;

import java.io.IOException;
import java.math.BigInteger;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.SecureRandom;
import java.security.spec.ECGenParameterSpec;
import java.time.Instant;
import java.util.Date;
import java.util.List;
import org.bouncycastle.asn1.x500.X500Name;
import org.bouncycastle.asn1.x509.BasicConstraints;
import org.bouncycastle.asn1.x509.ExtendedKeyUsage;
import org.bouncycastle.asn1.x509.Extension;
import org.bouncycastle.asn1.x509.GeneralName;
import org.bouncycastle.asn1.x509.GeneralNames;
import org.bouncycastle.asn1.x509.KeyPurposeId;
import org.bouncycastle.asn1.x509.KeyUsage;
import org.bouncycastle.cert.X509v3CertificateBuilder;
import org.bouncycastle.cert.jcajce.JcaX509ExtensionUtils;
import org.bouncycastle.cert.jcajce.JcaX509v3CertificateBuilder;
import org.bouncycastle.operator.OperatorCreationException;
import org.bouncycastle.operator.jcajce.JcaContentSignerBuilder;

/// A private certificate authority, stored as `ca.pem` and `ca.key` in a directory. All failures
/// are reported as [StartupException].
///
/// Certificates carry key identifiers, without which Python 3.13 and later rejects them.
public final class CertificateAuthority {
  /// What the holder of a certificate may authenticate as.
  public enum Usage {
    SERVER,
    SERVER_AND_CLIENT
  }

  /// A certificate and its private key, in PEM format.
  public record Issued(String certificatePem, String keyPem) {
    void write(Path directory, String name) {
      SecretFile.write(directory.resolve(name + ".key"), keyPem);
      SecretFile.write(directory.resolve(name + ".pem"), certificatePem);
    }

    @Override
    public String toString() {
      return certificatePem;
    }
  }

  private static final int SERIAL_BITS = 127;

  private final TlsCertificate authority;
  private final String certificatePem;

  private CertificateAuthority(TlsCertificate authority, String certificatePem) {
    this.authority = authority;
    this.certificatePem = certificatePem;
  }

  public static CertificateAuthority load(Path directory) {
    var file = directory.resolve("ca.pem");
    return new CertificateAuthority(
        TlsCertificate.read(new TlsConfig(file, directory.resolve("ca.key"), false, List.of())),
        SecretFile.read(file));
  }

  /// Creates an authority whose name is `label` followed by a random number.
  public static void create(Path directory, String label) {
    create(directory, label + " " + newSerial().toString(16), generateKeys());
  }

  static void create(Path directory, String commonName, KeyPair keys) {
    var name = new X500Name("O=Kintsugi, CN=" + commonName);
    try {
      var builder =
          builder(name, name, keys.getPublic(), Instant.EPOCH, ClusterCertificates.NO_EXPIRY)
              .addExtension(Extension.basicConstraints, true, new BasicConstraints(0))
              .addExtension(Extension.keyUsage, true, new KeyUsage(KeyUsage.keyCertSign));
      sign(builder, keys, keys.getPrivate()).write(Files.createDirectories(directory), "ca");
    } catch (IOException | GeneralSecurityException | OperatorCreationException e) {
      throw new StartupException(
          "Cannot create a certificate authority in " + directory + ": " + e, e);
    }
  }

  public String certificatePem() {
    return certificatePem;
  }

  /// Issues a certificate that is valid from 1970 and never expires.
  ///
  /// @param names the host names and IP addresses for which it is valid
  public Issued issue(String commonName, Usage usage, List<String> names) {
    return issue(commonName, usage, names, Instant.EPOCH, ClusterCertificates.NO_EXPIRY);
  }

  public Issued issue(
      String commonName, Usage usage, List<String> names, Instant validFrom, Instant validUntil) {
    var keys = generateKeys();
    var certificate = authority.certificate();
    var issuer = X500Name.getInstance(certificate.getSubjectX500Principal().getEncoded());
    var subject = new X500Name("O=Kintsugi, CN=" + commonName);
    var purposes =
        usage == Usage.SERVER
            ? new KeyPurposeId[] {KeyPurposeId.id_kp_serverAuth}
            : new KeyPurposeId[] {KeyPurposeId.id_kp_serverAuth, KeyPurposeId.id_kp_clientAuth};
    try {
      var issuerKey =
          new JcaX509ExtensionUtils().createAuthorityKeyIdentifier(certificate.getPublicKey());
      var builder =
          builder(issuer, subject, keys.getPublic(), validFrom, validUntil)
              .addExtension(Extension.basicConstraints, true, new BasicConstraints(false))
              .addExtension(Extension.extendedKeyUsage, false, new ExtendedKeyUsage(purposes))
              .addExtension(Extension.authorityKeyIdentifier, false, issuerKey);
      if (!names.isEmpty()) {
        var generalNames =
            names.stream().map(SelfSignedCertificates::toGeneralName).toArray(GeneralName[]::new);
        builder.addExtension(
            Extension.subjectAlternativeName, false, new GeneralNames(generalNames));
      }
      return sign(builder, keys, authority.privateKey());
    } catch (IOException | GeneralSecurityException | OperatorCreationException e) {
      throw new StartupException("Cannot issue a certificate for " + commonName + ": " + e, e);
    }
  }

  static KeyPair generateKeys() {
    try {
      var generator = KeyPairGenerator.getInstance("EC");
      generator.initialize(new ECGenParameterSpec("secp256r1"));
      return generator.generateKeyPair();
    } catch (GeneralSecurityException e) {
      throw new StartupException("Cannot generate a key: " + e, e);
    }
  }

  static BigInteger newSerial() {
    return new BigInteger(SERIAL_BITS, new SecureRandom()).add(BigInteger.ONE);
  }

  private static X509v3CertificateBuilder builder(
      X500Name issuer, X500Name subject, PublicKey key, Instant validFrom, Instant validUntil)
      throws IOException, GeneralSecurityException {
    return new JcaX509v3CertificateBuilder(
            issuer, newSerial(), Date.from(validFrom), Date.from(validUntil), subject, key)
        .addExtension(
            Extension.subjectKeyIdentifier,
            false,
            new JcaX509ExtensionUtils().createSubjectKeyIdentifier(key));
  }

  private static Issued sign(X509v3CertificateBuilder builder, KeyPair keys, PrivateKey signer)
      throws IOException, OperatorCreationException {
    var certificate = builder.build(new JcaContentSignerBuilder("SHA256withECDSA").build(signer));
    return new Issued(
        TlsCertificate.toPem("CERTIFICATE", certificate.getEncoded()),
        TlsCertificate.toPem("PRIVATE KEY", keys.getPrivate().getEncoded()));
  }
}
