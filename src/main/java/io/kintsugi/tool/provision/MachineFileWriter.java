package io.kintsugi.tool.provision;

import io.kintsugi.common.config.CertificateAuthority.Issued;
import io.kintsugi.common.config.CertificateAuthority.Usage;
import io.kintsugi.common.config.ServeOptions;
import io.kintsugi.common.filesystem.OwnerOnlyFiles;
import io.kintsugi.tool.provision.ClusterPlan.Machine;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/// Writes the directory of one machine: `install` and the files that it copies to `/etc`. Only the
/// owner can read them; `install` gives each to the service that needs it.
final class MachineFileWriter {
  /// Apple's clients reject certificates that are valid for longer. The certificates of the bus and
  /// the database never expire.
  private static final Duration HTTPS_VALIDITY = Duration.ofDays(825);

  private static final Duration CLOCK_SKEW_ALLOWANCE = Duration.ofDays(1);

  private static final List<String> SCRIPTS =
      List.of(
          "install",
          "etc/kintsugi/bin/etcdctl",
          "etc/kintsugi/bin/machine",
          "etc/kintsugi/bin/patronictl",
          "etc/kintsugi/bin/start-etcd",
          "etc/kintsugi/bin/start-patroni");

  private static final List<String> SETTINGS =
      List.of(
          "etc/kintsugi/kintsugi.toml",
          "etc/kintsugi/haproxy/haproxy.cfg",
          "etc/kintsugi/lib/decisions.py",
          "etc/kintsugi/lib/monitor.py",
          "etc/kintsugi/lib/services.py",
          "etc/kintsugi/node/postgres.uri",
          "etc/kintsugi/patroni/create-database.sql",
          "etc/kintsugi/patroni/patroni.yml",
          "etc/systemd/system/kintsugi.service",
          "etc/systemd/system/kintsugi-etcd.service",
          "etc/systemd/system/kintsugi-haproxy.service",
          "etc/systemd/system/kintsugi-monitor.service",
          "etc/systemd/system/kintsugi-patroni.service");

  private static final List<String> NODE_SECRETS =
      List.of("cluster.key", "admin.token", "s3.secret");

  private final Path directory;
  private final Machine machine;
  private final ClusterPlan plan;
  private final ClusterSecrets secrets;

  MachineFileWriter(Path directory, Machine machine, ClusterPlan plan, ClusterSecrets secrets) {
    this.directory = directory;
    this.machine = machine;
    this.plan = plan;
    this.secrets = secrets;
  }

  /// Returns the template values that describe a machine.
  static Map<String, String> describe(Machine machine) {
    return Map.of(
        "name", machine.name(),
        "address", machine.address(),
        "host", machine.host(),
        "wildcard", machine.usesIpv6() ? "::" : "0.0.0.0",
        "diskList", String.join(" ", machine.disks()));
  }

  static Instant httpsExpiry(Instant now) {
    return now.minus(CLOCK_SKEW_ALLOWANCE).plus(HTTPS_VALIDITY);
  }

  void write(TextTemplate clusterTemplate, Instant now) throws IOException {
    var peers = plan.machines().stream().filter(other -> !other.equals(machine));
    var disks = machine.disks().stream().map(Path::of).toList();
    var template =
        clusterTemplate
            .with(describe(machine))
            .withList("peers", peers.map(MachineFileWriter::describe).toList())
            .withList("disks", disks.stream().map(MachineFileWriter::describeDisk).toList())
            .withList(
                "diskRoots",
                disks.stream()
                    .map(disk -> disk.getNameCount() > 1 ? disk.resolveSibling("") : disk)
                    .distinct()
                    .map(MachineFileWriter::describeDisk)
                    .toList());
    for (var file : SETTINGS) {
      writeFile(file, template.render("machine/" + file));
    }
    for (var file : SCRIPTS) {
      writeFile(file, template.render("machine/" + file));
      Files.setPosixFilePermissions(
          directory.resolve(file), PosixFilePermissions.fromString("rwx------"));
    }
    for (var name : NODE_SECRETS) {
      writeConfig("node/" + name, Objects.requireNonNull(secrets.values().get(name)) + "\n");
    }
    writeHttpsCertificates(now);
    writeInternalCertificates();
  }

  private static Map<String, String> describeDisk(Path disk) {
    return Map.of("id", ServeOptions.originId(disk), "path", disk.toString());
  }

  private void writeHttpsCertificates(Instant now) throws IOException {
    var names = new ArrayList<>(List.of(machine.address()));
    if (machine.hostName() != null) {
      names.add(machine.hostName());
    }
    var https = secrets.https();
    var expiry = httpsExpiry(now);
    // The node cannot read HAProxy's certificate. Its own expires with it, so that it warns of
    // both.
    var own = https.issue(machine.name(), Usage.SERVER, names, Instant.EPOCH, expiry);
    // With the authority in its chain, the node can tell clients whom to trust.
    writeCertificate(
        "node/https", new Issued(own.certificatePem() + https.certificatePem(), own.keyPem()));

    names.addAll(plan.tlsNames());
    var proxy =
        https.issue(machine.name(), Usage.SERVER, names, expiry.minus(HTTPS_VALIDITY), expiry);
    writeConfig(
        "haproxy/https.pem",
        Objects.requireNonNullElse(secrets.proxyPem(), proxy.certificatePem() + proxy.keyPem()));
    writeConfig("haproxy/ca.pem", https.certificatePem());
  }

  private void writeInternalCertificates() throws IOException {
    var bus = secrets.bus();
    writeCertificate(
        "node/bus/node", bus.issue(machine.name(), Usage.SERVER_AND_CLIENT, List.of()));
    writeConfig("node/bus/ca.pem", bus.certificatePem());

    var database = secrets.database();
    var address = List.of(machine.address());
    // etcd accepts only this common name from its peers.
    writeCertificate("etcd/etcd", database.issue("etcd", Usage.SERVER_AND_CLIENT, address));
    writeCertificate(
        "patroni/patroni", database.issue("patroni", Usage.SERVER_AND_CLIENT, address));
    writeCertificate("patroni/postgres", database.issue("postgres", Usage.SERVER, address));
    for (var file : List.of("etcd/ca.pem", "patroni/ca.pem", "node/database-ca.pem")) {
      writeConfig(file, database.certificatePem());
    }
  }

  private void writeCertificate(String name, Issued issued) throws IOException {
    writeConfig(name + ".key", issued.keyPem());
    writeConfig(name + ".pem", issued.certificatePem());
  }

  private void writeConfig(String name, String text) throws IOException {
    writeFile("etc/kintsugi/" + name, text);
  }

  private void writeFile(String name, String text) throws IOException {
    var file = directory.resolve(name);
    OwnerOnlyFiles.createDirectory(file.resolveSibling(""));
    OwnerOnlyFiles.write(file, text);
  }
}
