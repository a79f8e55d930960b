package io.kintsugi.common.config;

import io.kintsugi.common.host.HostEnvironment;
import java.io.IOException;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.net.SocketException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.time.Duration;
import java.time.Instant;
import java.util.Date;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.bouncycastle.asn1.DEROctetString;
import org.bouncycastle.asn1.x500.X500Name;
import org.bouncycastle.asn1.x509.BasicConstraints;
import org.bouncycastle.asn1.x509.ExtendedKeyUsage;
import org.bouncycastle.asn1.x509.Extension;
import org.bouncycastle.asn1.x509.GeneralName;
import org.bouncycastle.asn1.x509.GeneralNames;
import org.bouncycastle.asn1.x509.KeyPurposeId;
import org.bouncycastle.cert.X509CertificateHolder;
import org.bouncycastle.cert.jcajce.JcaX509v3CertificateBuilder;
import org.bouncycastle.operator.OperatorCreationException;
import org.bouncycastle.operator.jcajce.JcaContentSignerBuilder;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Generates and stores the self-signed certificate of a node that was given none.
///
/// Clients trust the certificate itself, so replacing it breaks them. It is therefore replaced only
/// when it is damaged, is not valid now or lacks a name that the operator asked for, and not when
/// the machine's addresses change. The clock may be what is wrong, so a renewal keeps the key and
/// the old certificate, which returns to use once it is valid again.
final class SelfSignedCertificates {
  private static final Logger LOG = LoggerFactory.getLogger(SelfSignedCertificates.class);

  /// Apple's clients reject certificates that are valid for longer.
  private static final Duration VALIDITY = Duration.ofDays(825);

  private static final Duration CLOCK_SKEW_ALLOWANCE = Duration.ofDays(1);

  private SelfSignedCertificates() {}

  static synchronized TlsCertificate loadOrGenerate(TlsConfig config, Instant now) {
    try {
      var existing = readIfIntact(config, config.certificateFile());
      if (existing == null) {
        generate(config, now);
      } else if (!isUsable(existing, config, now)) {
        renew(existing, config, now);
      }
    } catch (IOException | GeneralSecurityException | OperatorCreationException e) {
      throw new StartupException(
          "Cannot generate the certificate " + config.certificateFile() + ": " + e, e);
    }
    return TlsCertificate.read(config);
  }

  /// Replaces both files, in the same order as [#generate].
  ///
  /// @param pem the certificate, followed by its key
  static synchronized void restore(TlsConfig config, String pem) {
    var file = config.certificateFile();
    try {
      var certificate = TlsCertificate.parseCertificate(file, pem).getEncoded();
      Files.createDirectories(file.getParent());
      Files.deleteIfExists(file);
      SecretFile.write(config.keyFile(), pem.substring(pem.lastIndexOf("-----BEGIN")));
      write(file, certificate);
    } catch (IOException | GeneralSecurityException e) {
      throw new StartupException("Cannot restore the certificate " + file + ": " + e, e);
    }
  }

  /// Returns null if the certificate or the key is missing or damaged, or if they do not match.
  private static @Nullable TlsCertificate readIfIntact(TlsConfig config, Path file) {
    if (!Files.exists(file) || !Files.exists(config.keyFile())) {
      return null;
    }
    try {
      return TlsCertificate.read(new TlsConfig(file, config.keyFile(), true, List.of()));
    } catch (StartupException e) {
      if (e.getCause() instanceof FileSystemException) {
        // The files may be intact, and only lack a permission.
        throw e;
      }
      LOG.warn("Ignoring an unusable self-signed certificate cause=\"{}\"", e.getMessage());
      return null;
    }
  }

  private static boolean isUsable(TlsCertificate certificate, TlsConfig config, Instant now)
      throws IOException, GeneralSecurityException {
    return certificate.findValidityProblem(now).isEmpty() && hasNames(certificate, config.names());
  }

  private static void renew(TlsCertificate existing, TlsConfig config, Instant now)
      throws IOException, GeneralSecurityException, OperatorCreationException {
    var file = config.certificateFile();
    var old = existing.certificate();
    var retired = Files.createDirectories(file.resolveSibling("retired"));
    write(retired.resolve(old.getSerialNumber().toString(16) + ".pem"), old.getEncoded());
    try (var candidates = Files.newDirectoryStream(retired, "*.pem")) {
      for (var candidate : candidates) {
        var earlier = readIfIntact(config, candidate);
        if (earlier != null && isUsable(earlier, config, now)) {
          write(file, earlier.certificate().getEncoded());
          LOG.warn("Returned to an earlier self-signed certificate file={}", file);
          return;
        }
      }
    }
    write(file, sign(new KeyPair(old.getPublicKey(), existing.privateKey()), config, now));
    LOG.warn(
        "Replaced the self-signed certificate, which was not valid at this time or lacked a"
            + " configured name; clients need the new one file={}",
        file);
  }

  private static void write(Path file, byte[] certificate) throws IOException {
    SecretFile.write(file, TlsCertificate.toPem("CERTIFICATE", certificate));
    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-r--r--"));
  }

  private static boolean hasNames(TlsCertificate existing, List<String> names)
      throws IOException, GeneralSecurityException {
    var extensions = new X509CertificateHolder(existing.certificate().getEncoded()).getExtensions();
    var present = GeneralNames.fromExtensions(extensions, Extension.subjectAlternativeName);
    return present != null
        && List.of(present.getNames())
            .containsAll(names.stream().map(SelfSignedCertificates::toGeneralName).toList());
  }

  /// The certificate is deleted first and written last, so a crash never leaves it with the wrong
  /// key.
  private static void generate(TlsConfig config, Instant now)
      throws IOException, OperatorCreationException {
    var keys = CertificateAuthority.generateKeys();
    var certificate = sign(keys, config, now);
    var file = config.certificateFile();
    Files.createDirectories(file.getParent());
    Files.deleteIfExists(file);
    SecretFile.write(
        config.keyFile(), TlsCertificate.toPem("PRIVATE KEY", keys.getPrivate().getEncoded()));
    write(file, certificate);
    LOG.debug("Generated a self-signed certificate file={}", file);
  }

  private static byte[] sign(KeyPair keys, TlsConfig config, Instant now)
      throws IOException, OperatorCreationException {
    var names = localNames();
    config.names().forEach(name -> names.add(toGeneralName(name)));
    var validFrom = now.minus(CLOCK_SKEW_ALLOWANCE);
    var serial = CertificateAuthority.newSerial();
    // A unique subject lets a client trust the certificates of several nodes at once.
    var subject = new X500Name("O=Kintsugi, CN=Self-signed " + serial.toString(16));
    return new JcaX509v3CertificateBuilder(
            subject,
            serial,
            Date.from(validFrom),
            Date.from(validFrom.plus(VALIDITY)),
            subject,
            keys.getPublic())
        .addExtension(Extension.basicConstraints, true, new BasicConstraints(false))
        .addExtension(
            Extension.extendedKeyUsage, false, new ExtendedKeyUsage(KeyPurposeId.id_kp_serverAuth))
        .addExtension(
            Extension.subjectAlternativeName,
            false,
            new GeneralNames(names.toArray(GeneralName[]::new)))
        .build(new JcaContentSignerBuilder("SHA256withECDSA").build(keys.getPrivate()))
        .getEncoded();
  }

  private static Set<GeneralName> localNames() throws SocketException {
    var names = new LinkedHashSet<GeneralName>();
    List.of("localhost", "127.0.0.1", "::1").forEach(name -> names.add(toGeneralName(name)));
    var hostName = HostEnvironment.hostName();
    // The kernel accepts names that a certificate cannot hold.
    if (hostName.matches("[\\w.-]+")) {
      names.add(toGeneralName(hostName));
    }
    NetworkInterface.networkInterfaces()
        .flatMap(NetworkInterface::inetAddresses)
        .filter(address -> !address.isLinkLocalAddress())
        .forEach(address -> names.add(toGeneralName(address)));
    return names;
  }

  static GeneralName toGeneralName(String name) {
    var address = ListenerOptions.parseAddress(name);
    return address == null ? new GeneralName(GeneralName.dNSName, name) : toGeneralName(address);
  }

  private static GeneralName toGeneralName(InetAddress address) {
    return new GeneralName(GeneralName.iPAddress, new DEROctetString(address.getAddress()));
  }
}
