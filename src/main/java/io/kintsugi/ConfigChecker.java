package io.kintsugi;

import io.kintsugi.common.MountProbe;
import io.kintsugi.config.ClusterCertificates;
import io.kintsugi.config.NodeConfig;
import io.kintsugi.config.StartupException;
import io.kintsugi.config.TlsCertificate;
import io.kintsugi.config.VerticleDeploymentConfig;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.sql.PgConnectionConfig;
import io.kintsugi.sql.embedded.PgBinaries;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/// Implements `kintsugi config check`: validates the files and directories that a configuration
/// refers to. It writes nothing and opens no connection, so it is safe beside a running node.
final class ConfigChecker {
  private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(10);

  private ConfigChecker() {}

  /// Returns a summary of the configuration, or throws with the first problem.
  static List<String> check(NodeConfig config) {
    VerticleDeploymentConfig.read(config.verticlesFile());
    requireWritable("data directory", config.dataDir());
    var lines = new ArrayList<String>();
    lines.add("data directory: " + config.dataDir());
    lines.add("database: " + checkDatabase(config));
    lines.add(
        "listen: %s, REST port %d, S3 port %d"
            .formatted(String.join(", ", config.hosts()), config.httpPort(), config.s3Port()));
    lines.add("tls: " + checkTls(config));
    var origins = config.shardOrigins();
    for (var origin : origins) {
      if (origin.kind() == OriginKind.LOCAL) {
        requireWritable(
            "origin " + origin.id(), Path.of(origin.settings().getOrDefault("path", "")));
      }
    }
    if (config.cluster() != null) {
      ClusterCertificates.load(config.cluster().certificatesDir());
      lines.add("cluster address: " + config.cluster().endpoint());
      lines.addAll(LayoutReport.describeClusterNode(origins));
    } else if (origins.isEmpty()) {
      lines.add("warning: no disks are configured");
    } else {
      lines.addAll(LayoutReport.describe(origins.size(), origins));
    }
    lines.add("configuration is valid");
    return lines;
  }

  private static String checkDatabase(NodeConfig config) {
    if (config.postgresUri() != null) {
      return PgConnectionConfig.parse(config.postgresUri()).toString();
    }
    PgBinaries.requireSupportedPlatform();
    return "embedded PostgreSQL " + PgBinaries.VERSION;
  }

  private static String checkTls(NodeConfig config) {
    var tls = config.tls();
    if (tls == null) {
      return "off";
    }
    if (tls.selfSigned()) {
      return "self-signed certificate " + tls.certificateFile();
    }
    var certificate = TlsCertificate.load(tls);
    var problem = certificate.findValidityProblem(Instant.now());
    if (problem.isPresent()) {
      throw new StartupException(problem.get());
    }
    return "certificate " + tls.certificateFile() + ", expires " + certificate.expiresAt();
  }

  private static void requireWritable(String subject, Path directory) {
    new MountProbe<>(() -> findWriteProblem(directory))
        .await(PROBE_TIMEOUT)
        .orElse(Optional.of(directory + " does not respond. Check its mount."))
        .ifPresent(problem -> {
          throw new StartupException("Cannot use " + subject + ": " + problem);
        });
  }

  /// A missing directory is created at startup, so its nearest existing ancestor is checked.
  private static Optional<String> findWriteProblem(Path directory) {
    var existing = directory;
    while (existing.getParent() != null && !Files.exists(existing)) {
      existing = existing.getParent();
    }
    return Files.isDirectory(existing) && Files.isWritable(existing)
        ? Optional.empty()
        : Optional.of(
            "%s is not a directory that user %s can write to"
                .formatted(existing, System.getProperty("user.name")));
  }
}
