package io.kintsugi.config;

import io.kintsugi.core.Secret;
import java.io.IOException;
import java.math.BigInteger;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.SecureRandom;
import java.security.cert.Certificate;
import java.security.interfaces.ECPublicKey;
import java.security.spec.ECGenParameterSpec;
import java.security.spec.ECPoint;
import java.security.spec.ECPrivateKeySpec;
import java.security.spec.ECPublicKeySpec;
import java.time.Instant;
import java.util.Date;
import java.util.List;
import javax.crypto.SecretKeyFactory;
import javax.crypto.spec.PBEKeySpec;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import org.bouncycastle.asn1.x500.X500Name;
import org.bouncycastle.asn1.x509.BasicConstraints;
import org.bouncycastle.asn1.x509.ExtendedKeyUsage;
import org.bouncycastle.asn1.x509.Extension;
import org.bouncycastle.asn1.x509.KeyPurposeId;
import org.bouncycastle.asn1.x509.KeyUsage;
import org.bouncycastle.asn1.x9.ECNamedCurveTable;
import org.bouncycastle.cert.X509v3CertificateBuilder;
import org.bouncycastle.cert.jcajce.JcaX509v3CertificateBuilder;
import org.bouncycastle.operator.OperatorCreationException;
import org.bouncycastle.operator.jcajce.JcaContentSignerBuilder;

/// The certificates with which a node authenticates to the other nodes. Any certificate from the
/// cluster's authority is accepted; it is not tied to a node's name or address.
///
/// @param authorityFingerprint the SHA-256 hash of the authority's certificate
public record ClusterCertificates(
    TlsCertificate node, String authorityPem, String authorityFingerprint) {
  /// RFC 5280's value for no expiry. Certificates are valid from 1970 until then, so that neither
  /// the clock that issues them nor that of a node can keep a cluster from forming.
  private static final Instant NO_EXPIRY = Instant.parse("9999-12-31T23:59:59Z");

  private static final int SERIAL_BITS = 127;
  private static final int DERIVATION_ITERATIONS = 200_000;

  /// Reads a node's directory. Throws [StartupException] if its peers would reject the certificate.
  public static ClusterCertificates load(Path directory) {
    var node = read(directory, "node");
    var authorityFile = directory.resolve("ca.pem");
    var authorityPem = SecretFile.read(authorityFile);
    var authority = TlsCertificate.parseCertificate(authorityFile, authorityPem);
    try {
      node.certificate().verify(authority.getPublicKey());
    } catch (GeneralSecurityException e) {
      throw new StartupException(
          "The certificate %s was not issued by %s"
              .formatted(directory.resolve("node.pem"), authorityFile),
          e);
    }
    var problem = node.findValidityProblem(Instant.now());
    if (problem.isPresent()) {
      throw new StartupException(problem.get());
    }
    return new ClusterCertificates(node, authorityPem, TlsCertificate.fingerprint(authority));
  }

  /// Returns a context that presents the node's certificate and trusts only the cluster's
  /// authority.
  public SSLContext toSslContext() {
    try {
      var password = new char[0];
      var identity = KeyStore.getInstance("JKS");
      identity.load(null, null);
      identity.setKeyEntry(
          "node", node.privateKey(), password, new Certificate[] {node.certificate()});
      var keys = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
      keys.init(identity, password);

      var authorities = KeyStore.getInstance("JKS");
      authorities.load(null, null);
      authorities.setCertificateEntry(
          "authority", TlsCertificate.parseCertificate(Path.of("ca.pem"), authorityPem));
      var trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
      trust.init(authorities);

      var context = SSLContext.getInstance("TLSv1.3");
      context.init(keys.getKeyManagers(), trust.getTrustManagers(), null);
      return context;
    } catch (IOException | GeneralSecurityException e) {
      throw new StartupException("Cannot use the cluster certificates: " + e, e);
    }
  }

  private static TlsCertificate read(Path directory, String name) {
    return TlsCertificate.read(
        new TlsConfig(
            directory.resolve(name + ".pem"), directory.resolve(name + ".key"), false, List.of()));
  }

  /// Writes a subdirectory for each node, creating the authority in `directory` on first use.
  public static void issue(Path directory, List<String> nodes) {
    nodes.forEach(ClusterOptions::requireValidNodeName);
    try {
      Files.createDirectories(directory);
      if (Files.notExists(directory.resolve("ca.pem"))) {
        createAuthority(directory, generateKeys(), newSerial().toString(16));
      }
      var authority = read(directory, "ca");
      for (var node : nodes) {
        var nodeDirectory = Files.createDirectories(directory.resolve(node));
        issue(authority, node, nodeDirectory);
        SecretFile.write(
            nodeDirectory.resolve("ca.pem"), SecretFile.read(directory.resolve("ca.pem")));
      }
    } catch (IOException | GeneralSecurityException | OperatorCreationException e) {
      throw new StartupException("Cannot issue certificates in " + directory + ": " + e, e);
    }
  }

  /// Issues a node's certificate from an authority whose key is derived from a shared secret, so
  /// that all processes that know the secret trust each other.
  public static void derive(Path directory, String node, Secret secret) {
    try {
      var stretched =
          SecretKeyFactory.getInstance("PBKDF2WithHmacSHA256")
              .generateSecret(
                  new PBEKeySpec(
                      secret.reveal().toCharArray(),
                      "kintsugi cluster authority".getBytes(StandardCharsets.UTF_8),
                      DERIVATION_ITERATIONS,
                      256))
              .getEncoded();
      var curve = ECNamedCurveTable.getByName("secp256r1");
      var scalar = new BigInteger(1, stretched).mod(curve.getN());
      var point = curve.getG().multiply(scalar).normalize();
      var parameters = ((ECPublicKey) generateKeys().getPublic()).getParams();
      var publicPoint =
          new ECPoint(
              point.getAffineXCoord().toBigInteger(), point.getAffineYCoord().toBigInteger());
      var factory = KeyFactory.getInstance("EC");
      var keys =
          new KeyPair(
              factory.generatePublic(new ECPublicKeySpec(publicPoint, parameters)),
              factory.generatePrivate(new ECPrivateKeySpec(scalar, parameters)));
      createAuthority(Files.createDirectories(directory), keys, "of a shared secret");
      issue(directory, List.of(node));
      Files.delete(directory.resolve("ca.key"));
    } catch (IOException | GeneralSecurityException | OperatorCreationException e) {
      throw new StartupException("Cannot issue certificates in " + directory + ": " + e, e);
    }
  }

  private static void createAuthority(Path directory, KeyPair keys, String id)
      throws IOException, GeneralSecurityException, OperatorCreationException {
    var name = new X500Name("O=Kintsugi, CN=Cluster " + id);
    var builder =
        builder(name, name, keys.getPublic())
            .addExtension(Extension.basicConstraints, true, new BasicConstraints(0))
            .addExtension(Extension.keyUsage, true, new KeyUsage(KeyUsage.keyCertSign));
    write(directory, "ca", keys, builder, keys.getPrivate());
  }

  private static void issue(TlsCertificate authority, String node, Path directory)
      throws IOException, GeneralSecurityException, OperatorCreationException {
    var keys = generateKeys();
    var issuer =
        X500Name.getInstance(authority.certificate().getSubjectX500Principal().getEncoded());
    var purposes =
        new KeyPurposeId[] {KeyPurposeId.id_kp_serverAuth, KeyPurposeId.id_kp_clientAuth};
    var builder =
        builder(issuer, new X500Name("O=Kintsugi, CN=" + node), keys.getPublic())
            .addExtension(Extension.basicConstraints, true, new BasicConstraints(false))
            .addExtension(Extension.extendedKeyUsage, false, new ExtendedKeyUsage(purposes));
    write(directory, "node", keys, builder, authority.privateKey());
  }

  private static KeyPair generateKeys() throws GeneralSecurityException {
    var generator = KeyPairGenerator.getInstance("EC");
    generator.initialize(new ECGenParameterSpec("secp256r1"));
    return generator.generateKeyPair();
  }

  private static BigInteger newSerial() {
    return new BigInteger(SERIAL_BITS, new SecureRandom()).add(BigInteger.ONE);
  }

  private static X509v3CertificateBuilder builder(
      X500Name issuer, X500Name subject, PublicKey key) {
    return new JcaX509v3CertificateBuilder(
        issuer, newSerial(), Date.from(Instant.EPOCH), Date.from(NO_EXPIRY), subject, key);
  }

  private static void write(
      Path directory,
      String name,
      KeyPair keys,
      X509v3CertificateBuilder builder,
      PrivateKey signer)
      throws IOException, OperatorCreationException {
    var certificate = builder.build(new JcaContentSignerBuilder("SHA256withECDSA").build(signer));
    SecretFile.write(
        directory.resolve(name + ".key"),
        TlsCertificate.toPem("PRIVATE KEY", keys.getPrivate().getEncoded()));
    SecretFile.write(
        directory.resolve(name + ".pem"),
        TlsCertificate.toPem("CERTIFICATE", certificate.getEncoded()));
  }
}
