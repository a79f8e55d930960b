package io.kintsugi.node;

import io.kintsugi.common.authorization.CannedPolicies;
import io.kintsugi.common.config.CheckFinding;
import io.kintsugi.common.config.ClusterCertificates;
import io.kintsugi.common.config.ClusterConfig;
import io.kintsugi.common.config.DeclaredClass;
import io.kintsugi.common.config.DeclaredSetup;
import io.kintsugi.common.config.NodeConfig;
import io.kintsugi.common.config.SettingsOverrides;
import io.kintsugi.common.config.StartupException;
import io.kintsugi.common.config.TlsCertificate;
import io.kintsugi.common.config.VerticleDeploymentConfig;
import io.kintsugi.common.filesystem.MountProbe;
import io.kintsugi.common.host.HostEnvironment;
import io.kintsugi.common.sql.DataDirectoryLock;
import io.kintsugi.common.sql.DatabaseChecker;
import io.kintsugi.common.sql.FormatStamp;
import io.kintsugi.common.sql.PgConnectionConfig;
import io.kintsugi.common.sql.embedded.PgBinaries;
import io.kintsugi.contract.access.IdentityContract.DeclaredUser;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.node.cluster.PeerChecker;
import io.kintsugi.node.cluster.StoreGuard;
import io.kintsugi.storage.origin.config.DriverFactory;
import io.kintsugi.storage.origin.config.PoolConstraints;
import io.vertx.core.Promise;
import java.io.PrintStream;
import java.lang.reflect.ParameterizedType;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Implements `kintsugi config check`: validates the files and directories that a configuration
/// refers to, then tests the database and the peers. It changes nothing, so it is safe beside a
/// running node.
public final class ConfigChecker {
  private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(10);

  /// Bounds the tests of the database and the peers, whatever a server or resolver does.
  private static final Duration REMOTE_TIMEOUT = Duration.ofSeconds(30);

  private static final List<String> CLUSTER_VERTICLES =
      List.of("catalog", "origin", "settings", "member");

  private ConfigChecker() {}

  /// Prints the findings and returns whether none is an error. Throws with the first problem of a
  /// local file.
  ///
  /// @param offline skips the listen addresses, the database and the peers
  public static boolean run(NodeConfig config, boolean offline, PrintStream out) {
    StoreGuard.requireCurrentFormat(config, /* everyDisk= */ true);
    requireValidSettings(config);
    requireBuiltInPoliciesAtFirstStart(config);
    requireDeclaredClassesAtFirstStart(config);
    checkFiles(config, offline).forEach(out::println);
    var findings = new ArrayList<>(offline ? List.<CheckFinding>of() : checkRemote(config));
    if (!findings.contains(CheckFinding.UPGRADE)
        && (FormatStamp.isOutdated(config.dataDir()) || StoreGuard.hasOutdatedDisks(config))) {
      findings.add(CheckFinding.UPGRADE);
    }
    findings.forEach(out::println);
    long errors = findings.stream().filter(CheckFinding::isError).count();
    out.println(errors == 0 ? "configuration is valid" : "errors found: " + errors);
    return errors == 0;
  }

  /// Throws if a start must be refused before it changes anything.
  public static void requireStartable(NodeConfig config) {
    StoreGuard.requireCurrentFormat(config, /* everyDisk= */ false);
    config.requireDisks();
    requireUsableDiskAtFirstStart(config);
    requireValidSettings(config);
  }

  private static void requireValidSettings(NodeConfig config) {
    DataDirectoryLock.requireOwnerIfRoot(config.dataDir(), System.getProperty("user.name"));
    DataDirectoryPreparer.requireSupportedPath(config.dataDir());
    try {
      config.origins().forEach(DriverFactory::validateAndNormalize);
      PoolConstraints.validate(config.pool());
    } catch (KintsugiException e) {
      throw new StartupException(e.text(), e);
    }
    MinioDriveCheck.checkFirstStart(config);
  }

  static VerticleDeploymentConfig readVerticles(NodeConfig config) {
    var verticles = VerticleDeploymentConfig.read(config.verticlesFile());
    verticles.entries().forEach(ConfigChecker::requireKnownKeys);
    var names = verticles.names();
    if (config.cluster() != null
        && !(names.containsAll(CLUSTER_VERTICLES) && names.getFirst().equals("catalog"))) {
      throw new StartupException(
          "%s must begin with catalog and include %s, which every cluster node runs"
              .formatted(config.verticlesFile(), CLUSTER_VERTICLES));
    }
    return verticles;
  }

  static void requireAccessForSetup(NodeConfig config, boolean hasAccessVerticle) {
    if (!config.setup().isEmpty() && !hasAccessVerticle) {
      throw new StartupException(
          "Declared buckets and users need the verticle access in " + config.verticlesFile());
    }
  }

  /// A new embedded database has no other policies that a declared user could be given.
  private static void requireBuiltInPoliciesAtFirstStart(NodeConfig config) {
    if (config.postgresUri() != null || DataDirectoryLock.hasBeenUsed(config.dataDir())) {
      return;
    }
    var builtIn = new TreeSet<>(CannedPolicies.DOCUMENTS.keySet());
    for (var user : config.setup().users()) {
      if (!builtIn.containsAll(user.policies())) {
        throw new StartupException(
            "User %s has the policies %s, but a new store has only %s"
                .formatted(user.name(), user.policies(), builtIn));
      }
    }
  }

  /// A new single node has no other origins and storage classes that a declaration could name.
  private static void requireDeclaredClassesAtFirstStart(NodeConfig config) {
    if (config.postgresUri() != null || DataDirectoryLock.hasBeenUsed(config.dataDir())) {
      return;
    }
    var classes = DeclaredClass.toClasses(config.setup().storageClasses());
    var ids = config.shardOrigins().stream().map(origin -> origin.id()).toList();
    var named = new ArrayList<>(config.setup().bucketClasses().values());
    for (var declared : classes.defined()) {
      if (!ids.isEmpty() && !ids.containsAll(declared.origins())) {
        throw new StartupException(
            "Storage class %s has the origins %s, but a new store has only %s"
                .formatted(declared.name(), declared.origins(), ids));
      }
      if (declared.overflow() != null) {
        named.add(declared.overflow().storageClass());
      }
    }
    for (var name : named) {
      if (classes.resolve(name) == null) {
        throw new StartupException(
            "Storage class %s is named, but not declared in [[storage_classes]]".formatted(name));
      }
    }
  }

  /// Throws if a new single node can write to none of its disks, since it could not journal its
  /// first settings. A disk that hangs is waited for later.
  private static void requireUsableDiskAtFirstStart(NodeConfig config) {
    if (config.cluster() != null || DataDirectoryLock.hasBeenUsed(config.dataDir())) {
      return;
    }
    var problems = new ArrayList<String>();
    for (var origin : config.shardOrigins()) {
      if (origin.kind() != OriginKind.LOCAL) {
        return;
      }
      var directory = Path.of(origin.settings().getOrDefault("path", ""));
      var problem =
          new MountProbe<>(() -> findWriteProblem(directory))
              .await(PROBE_TIMEOUT)
              .orElse(Optional.empty());
      if (problem.isEmpty()) {
        return;
      }
      problems.add("\n  " + origin.id() + ": " + problem.get());
    }
    if (!problems.isEmpty()) {
      throw new StartupException("Cannot use any of the disks:" + String.join("", problems));
    }
  }

  private static List<CheckFinding> checkRemote(NodeConfig config) {
    var checks = new ArrayList<CompletableFuture<List<CheckFinding>>>();
    var cluster = config.cluster();
    checks.add(
        start(
            "the listen addresses",
            () ->
                Stream.ofNullable(StartupPrerequisites.findMissingAddress(config.hosts(), false))
                    .map(problem -> CheckFinding.error(problem + ". A start would wait for it."))
                    .toList()));
    if (config.postgresUri() != null) {
      var database = PgConnectionConfig.parse(config.postgresUri());
      checks.add(
          start(
              "the database",
              () -> DatabaseChecker.check(database, expectedNodes(cluster), PROBE_TIMEOUT)));
    }
    if (cluster != null) {
      var certificates = ClusterCertificates.load(cluster.certificatesDir());
      var peers = new PeerChecker(cluster, certificates, config.httpPort(), config.tls() != null);
      checks.add(start("the peers", peers::check));
    }
    return checks.stream().flatMap(check -> check.join().stream()).toList();
  }

  private static CompletableFuture<List<CheckFinding>> start(
      String subject, Supplier<List<CheckFinding>> check) {
    return CompletableFuture.supplyAsync(check, task -> Thread.ofPlatform().daemon().start(task))
        .completeOnTimeout(
            List.of(CheckFinding.error("The test of " + subject + " did not finish in time.")),
            REMOTE_TIMEOUT.toMillis(),
            TimeUnit.MILLISECONDS);
  }

  /// A cluster is assumed to have at least the three nodes with which it survives the loss of one.
  private static int expectedNodes(@Nullable ClusterConfig cluster) {
    if (cluster == null) {
      return 1;
    }
    return cluster.peers() instanceof ClusterConfig.StaticPeers(var hosts)
        ? Math.max(3, hosts.size())
        : 3;
  }

  /// The values are checked at deployment, because the settings depend on the database.
  static void requireKnownKeys(VerticleDeploymentConfig.Entry entry) {
    var unknown = new TreeSet<>(entry.config().keySet());
    if (entry.type().getGenericSuperclass() instanceof ParameterizedType verticle
        && verticle.getActualTypeArguments()[0] instanceof Class<?> settings) {
      SettingsOverrides.keysOf(settings).forEach(unknown::remove);
    }
    if (!unknown.isEmpty()) {
      throw new StartupException("Verticle %s has no settings %s".formatted(entry.name(), unknown));
    }
  }

  /// Returns a summary of the configuration, or throws with the first problem.
  private static List<String> checkFiles(NodeConfig config, boolean offline) {
    requireAccessForSetup(config, readVerticles(config).names().contains("access"));
    requireWritable("data directory", config.dataDir());
    var lines = new ArrayList<String>();
    lines.add("data directory: " + config.dataDir());
    lines.addAll(checkDatabase(config));
    lines.add(
        "listen: %s, REST port %d, S3 port %d"
            .formatted(String.join(", ", config.hosts()), config.httpPort(), config.s3Port()));
    lines.addAll(checkTls(config));
    var setup = config.setup();
    if (!setup.isEmpty()) {
      lines.add(
          "declared: buckets %s, users %s"
              .formatted(
                  setup.buckets().stream().map(DeclaredSetup.DeclaredBucket::name).toList(),
                  setup.users().stream().map(DeclaredUser::name).toList()));
    }
    if (!setup.storageClasses().isEmpty()) {
      lines.add(
          "storage classes: " + setup.storageClasses().stream().map(DeclaredClass::name).toList());
    }
    var origins = config.shardOrigins();
    for (var origin : origins) {
      if (origin.kind() == OriginKind.LOCAL) {
        requireWritable(
            "origin " + origin.id(), Path.of(origin.settings().getOrDefault("path", "")));
      }
    }
    new ClusterKeyCheck(config).checkDisks(Promise.<Void>promise().future());
    if (Files.exists(config.clusterKeyFile(), LinkOption.NOFOLLOW_LINKS)) {
      var _ = config.secrets().keyFiles().read(config.clusterKeyFile());
    }
    if (config.cluster() != null) {
      var certificates = ClusterCertificates.load(config.cluster().certificatesDir());
      CheckFinding.ofExpiry("The cluster certificate", certificates.summarize().expiresAt())
          .ifPresent(warning -> lines.add(warning.toString()));
      lines.add("cluster address: " + config.cluster().endpoint());
      lines.addAll(LayoutReport.describeClusterNode(origins));
    } else if (origins.isEmpty()) {
      lines.add(
          config.postgresUri() == null
              ? "warning: no disks are configured, so serve starts only if its arguments name some"
              : "warning: no disks are configured");
    } else {
      lines.addAll(LayoutReport.describeConfigured(origins, offline));
    }
    lines.addAll(LayoutReport.describeMounts(config));
    return lines;
  }

  private static List<String> checkDatabase(NodeConfig config) {
    if (config.postgresUri() == null) {
      return List.of("database: embedded PostgreSQL " + PgBinaries.locate().version());
    }
    var database = PgConnectionConfig.parse(config.postgresUri());
    var lines = new ArrayList<>(List.of("database: " + database));
    var clientCertificate = database.tls().load();
    if (clientCertificate != null) {
      lines.addAll(checkValidity(clientCertificate));
    }
    if (database.isOpenToInterception()) {
      lines.add("warning: The database server is not authenticated. Use sslmode=verify-full.");
    }
    return lines;
  }

  private static List<String> checkTls(NodeConfig config) {
    var tls = config.tls();
    if (tls == null) {
      return List.of("tls: off");
    }
    if (tls.selfSigned()) {
      return List.of("tls: self-signed certificate " + tls.certificateFile());
    }
    var certificate = TlsCertificate.load(tls);
    var lines = new ArrayList<String>();
    lines.add("tls: certificate " + tls.certificateFile() + ", expires " + certificate.expiresAt());
    lines.addAll(checkValidity(certificate));
    certificate.describeUnrelated().ifPresent(text -> lines.add("warning: " + text));
    return lines;
  }

  /// Throws if the certificate is not valid now, and returns a warning if it expires soon.
  private static List<String> checkValidity(TlsCertificate certificate) {
    certificate.requireValid(Instant.now());
    var subject = "The certificate " + certificate.source().certificateFile();
    return CheckFinding.ofExpiry(subject, certificate.expiresAt()).stream()
        .map(CheckFinding::toString)
        .toList();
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
                .formatted(existing, HostEnvironment.user()));
  }
}
