package io.kintsugi.config;

import java.io.IOException;
import java.math.BigInteger;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.net.SocketException;
import java.net.UnknownHostException;
import java.nio.file.Files;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.SecureRandom;
import java.security.spec.ECGenParameterSpec;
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
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Generates and stores the self-signed certificate of a node that was given none.
///
/// Clients trust the certificate itself, so replacing it breaks them. It is therefore replaced only
/// when it has expired or lacks a name that the operator asked for, and not when the machine's
/// addresses change.
final class SelfSignedCertificates {
  private static final Logger LOG = LoggerFactory.getLogger(SelfSignedCertificates.class);

  /// Apple's clients reject certificates that are valid for longer.
  private static final Duration VALIDITY = Duration.ofDays(825);

  private static final Duration CLOCK_SKEW_ALLOWANCE = Duration.ofDays(1);
  private static final int SERIAL_BITS = 127;

  private SelfSignedCertificates() {}

  static TlsCertificate loadOrGenerate(TlsConfig config, Instant now) {
    try {
      if (Files.exists(config.certificateFile())) {
        var existing = TlsCertificate.read(config);
        if (existing.expiresAt().isAfter(now) && hasNames(existing, config.names())) {
          return existing;
        }
        LOG.warn(
            "Replacing the self-signed certificate, which has expired or lacks a configured name;"
                + " clients need the new one file={}",
            config.certificateFile());
      }
      generate(config, now);
    } catch (IOException | GeneralSecurityException | OperatorCreationException e) {
      throw new StartupException(
          "Cannot generate the certificate " + config.certificateFile() + ": " + e, e);
    }
    return TlsCertificate.read(config);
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
      throws IOException, GeneralSecurityException, OperatorCreationException {
    var generator = KeyPairGenerator.getInstance("EC");
    generator.initialize(new ECGenParameterSpec("secp256r1"));
    var keys = generator.generateKeyPair();
    var names = localNames();
    config.names().forEach(name -> names.add(toGeneralName(name)));
    var certificate = sign(keys, names, now.minus(CLOCK_SKEW_ALLOWANCE));
    var file = config.certificateFile();
    Files.createDirectories(file.getParent());
    Files.deleteIfExists(file);
    SecretFile.write(
        config.keyFile(), TlsCertificate.toPem("PRIVATE KEY", keys.getPrivate().getEncoded()));
    SecretFile.write(file, TlsCertificate.toPem("CERTIFICATE", certificate));
    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-r--r--"));
    LOG.info("Generated a self-signed certificate file={}", file);
  }

  private static byte[] sign(KeyPair keys, Set<GeneralName> names, Instant validFrom)
      throws IOException, OperatorCreationException {
    var serial = new BigInteger(SERIAL_BITS, new SecureRandom()).add(BigInteger.ONE);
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
    try {
      names.add(toGeneralName(InetAddress.getLocalHost().getHostName()));
    } catch (UnknownHostException e) {
      LOG.debug("The host name does not resolve and is omitted from the certificate", e);
    }
    NetworkInterface.networkInterfaces()
        .flatMap(NetworkInterface::inetAddresses)
        .filter(address -> !address.isLinkLocalAddress())
        .forEach(address -> names.add(toGeneralName(address)));
    return names;
  }

  private static GeneralName toGeneralName(String name) {
    var address = ListenerOptions.parseAddress(name);
    return address == null ? new GeneralName(GeneralName.dNSName, name) : toGeneralName(address);
  }

  private static GeneralName toGeneralName(InetAddress address) {
    return new GeneralName(GeneralName.iPAddress, new DEROctetString(address.getAddress()));
  }
}
