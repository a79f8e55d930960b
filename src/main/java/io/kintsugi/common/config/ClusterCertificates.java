package io.kintsugi.common.config;

import io.kintsugi.common.config.CertificateAuthority.Usage;
import io.kintsugi.core.Secret;
import java.io.IOException;
import java.math.BigInteger;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyPair;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.X509Certificate;
import java.security.interfaces.ECPublicKey;
import java.security.spec.ECPoint;
import java.security.spec.ECPrivateKeySpec;
import java.security.spec.ECPublicKeySpec;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import javax.crypto.SecretKeyFactory;
import javax.crypto.spec.PBEKeySpec;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import org.bouncycastle.asn1.x9.ECNamedCurveTable;

/// The certificates with which a node authenticates to the other nodes. Any certificate from a
/// trusted authority is accepted; it is not tied to a node's name or address.
///
/// @param authorityPem the trusted authorities; two while the cluster changes from one to another
public record ClusterCertificates(TlsCertificate node, String authorityPem) {
  /// What other nodes need to know to tell whether they can connect. Authorities are named by the
  /// SHA-256 hash of their certificate.
  ///
  /// @param issuers the trusted authorities that have signed the node's certificate; several if an
  ///   authority was renewed with the same key
  /// @param expiresAt when the node's certificate or its issuer expires
  public record Summary(List<String> issuers, List<String> trusted, Instant expiresAt) {
    public boolean trusts(Summary other) {
      return other.issuers.stream().anyMatch(trusted::contains);
    }
  }

  /// RFC 5280's value for no expiry. Certificates are valid from 1970 until then, so that neither
  /// the clock that issues them nor that of a node can keep a cluster from forming.
  public static final Instant NO_EXPIRY = Instant.parse("9999-12-31T23:59:59Z");

  private static final int DERIVATION_ITERATIONS = 200_000;

  /// Reads a node's directory. Throws [StartupException] if its peers would reject the certificate.
  public static ClusterCertificates load(Path directory) {
    var node = read(directory, "node");
    var authorityFile = directory.resolve("ca.pem");
    var authorityPem = SecretFile.read(authorityFile);
    if (TlsCertificate.parseCertificates(authorityFile, authorityPem).stream()
        .noneMatch(authority -> isIssuedBy(node, authority))) {
      throw new StartupException(
          "The certificate %s was not issued by %s"
              .formatted(directory.resolve("node.pem"), authorityFile));
    }
    node.requireValid(Instant.now());
    return new ClusterCertificates(node, authorityPem);
  }

  private static boolean isIssuedBy(TlsCertificate node, X509Certificate authority) {
    try {
      node.certificate().verify(authority.getPublicKey());
      return true;
    } catch (GeneralSecurityException _) {
      return false;
    }
  }

  private List<X509Certificate> authorities() {
    return TlsCertificate.parseCertificates(Path.of("ca.pem"), authorityPem);
  }

  public Summary summarize() {
    var issuers = authorities().stream().filter(authority -> isIssuedBy(node, authority)).toList();
    var issuerExpiresAt =
        Collections.max(issuers.stream().map(issuer -> issuer.getNotAfter().toInstant()).toList());
    return new Summary(
        issuers.stream().map(TlsCertificate::fingerprint).toList(),
        authorities().stream().map(TlsCertificate::fingerprint).toList(),
        Collections.min(List.of(node.expiresAt(), issuerExpiresAt)));
  }

  /// Returns a context that presents the node's certificate and trusts only the cluster's
  /// authorities.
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
      for (var authority : authorities()) {
        authorities.setCertificateEntry(TlsCertificate.fingerprint(authority), authority);
      }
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
        CertificateAuthority.create(directory, "Cluster");
      }
      var authority = CertificateAuthority.load(directory);
      for (var node : nodes) {
        var nodeDirectory = Files.createDirectories(directory.resolve(node));
        authority.issue(node, Usage.SERVER_AND_CLIENT, List.of()).write(nodeDirectory, "node");
        SecretFile.write(nodeDirectory.resolve("ca.pem"), authority.certificatePem());
      }
    } catch (IOException e) {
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
      var parameters = ((ECPublicKey) CertificateAuthority.generateKeys().getPublic()).getParams();
      var publicPoint =
          new ECPoint(
              point.getAffineXCoord().toBigInteger(), point.getAffineYCoord().toBigInteger());
      var factory = KeyFactory.getInstance("EC");
      var keys =
          new KeyPair(
              factory.generatePublic(new ECPublicKeySpec(publicPoint, parameters)),
              factory.generatePrivate(new ECPrivateKeySpec(scalar, parameters)));
      CertificateAuthority.create(directory, "Cluster of a shared secret", keys);
      issue(directory, List.of(node));
      Files.delete(directory.resolve("ca.key"));
    } catch (IOException | GeneralSecurityException e) {
      throw new StartupException("Cannot issue certificates in " + directory + ": " + e, e);
    }
  }
}
