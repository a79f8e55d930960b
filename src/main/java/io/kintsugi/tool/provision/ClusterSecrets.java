package io.kintsugi.tool.provision;

import io.kintsugi.common.config.CertificateAuthority;
import io.kintsugi.common.config.SecretFile;
import io.kintsugi.common.config.StartupException;
import io.kintsugi.common.filesystem.OwnerOnlyFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The secrets of a cluster, which are generated once and never replaced.
///
/// The bus and etcd grant full access to any certificate from the authority that they trust. Each
/// therefore has its own, so that the key of one service does not open another.
///
/// @param values passwords, keys and tokens by file name
/// @param https signs what S3 and REST clients see, and is the only authority that they trust
/// @param bus signs the nodes' certificates for each other
/// @param database signs those of PostgreSQL, Patroni and etcd
/// @param proxyPem the user's own chain and key for HAProxy, or null to issue one from `https`
record ClusterSecrets(
    Map<String, String> values,
    CertificateAuthority https,
    CertificateAuthority bus,
    CertificateAuthority database,
    @Nullable String proxyPem) {
  private static final List<String> NAMES =
      List.of(
          "cluster.key",
          "admin.token",
          "s3.secret",
          "kintsugi.password",
          "replicator.password",
          "rewinder.password",
          "etcd.token");

  private static final int SECRET_BYTES = 32;

  static void generate(Path directory) throws IOException {
    OwnerOnlyFiles.createDirectory(directory);
    var random = new SecureRandom();
    for (var name : NAMES) {
      var bytes = new byte[SECRET_BYTES];
      random.nextBytes(bytes);
      OwnerOnlyFiles.write(directory.resolve(name), HexFormat.of().formatHex(bytes) + "\n");
    }
    CertificateAuthority.create(directory.resolve("https"), "HTTPS");
    CertificateAuthority.create(directory.resolve("bus"), "Cluster");
    CertificateAuthority.create(directory.resolve("database"), "Database");
  }

  /// Throws [StartupException] if a secret is missing or damaged.
  static ClusterSecrets load(Path directory) {
    var values = new HashMap<String, String>();
    for (var name : NAMES) {
      var file = directory.resolve(name);
      var value = SecretFile.read(file).strip();
      if (!value.matches("\\p{XDigit}{" + 2 * SECRET_BYTES + "}")) {
        throw new StartupException(
            file + " must contain 64 hexadecimal digits. Restore it from your backup.");
      }
      values.put(name, value);
    }
    return new ClusterSecrets(
        values,
        CertificateAuthority.load(directory.resolve("https")),
        CertificateAuthority.load(directory.resolve("bus")),
        CertificateAuthority.load(directory.resolve("database")),
        readProxyPem(directory.resolve("haproxy.pem")));
  }

  private static @Nullable String readProxyPem(Path file) {
    if (Files.notExists(file, LinkOption.NOFOLLOW_LINKS)) {
      return null;
    }
    var pem = SecretFile.read(file);
    if (!pem.contains("BEGIN CERTIFICATE-----") || !pem.contains("PRIVATE KEY-----")) {
      throw new StartupException(
          file + " must contain a certificate chain and its private key in PEM format.");
    }
    return pem;
  }

  @Override
  public String toString() {
    return "ClusterSecrets" + values.keySet();
  }
}
