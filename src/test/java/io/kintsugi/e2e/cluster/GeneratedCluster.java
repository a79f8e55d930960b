package io.kintsugi.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.CommandRunner;
import io.kintsugi.e2e.support.NodeRestClient;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.ReleaseInstallation;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.e2e.support.S3Gateway;
import io.kintsugi.e2e.support.SimulatedHardware;
import java.io.IOException;
import java.net.http.HttpClient;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.IntStream;
import org.awaitility.core.ConditionFactory;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;

/// Three [TestMachine]s that are set up as `docs/how-to/run-a-cluster.md` describes: from the
/// release archive, with the files of `kintsugi cluster init` and its `install` scripts.
final class GeneratedCluster {
  private static final Duration TIMEOUT = Duration.ofMinutes(5);
  private static final List<String> DISKS = List.of("/mnt/a", "/mnt/b", "/mnt/c", "/mnt/d");

  /// Whether the databases get disks that a scenario can fill. They are kept in memory.
  private static final boolean LIMITED_DISKS = Boolean.getBoolean("kintsugi.machines.disks");

  private final Path directory;
  private final Path generated;
  private final CommandRunner commands;
  private final List<TestMachine> machines = new ArrayList<>();
  private TestMachine spare;

  private record Proxy(String name, String s3Url, AwsBasicCredentials key) implements S3Gateway {
    @Override
    public NodeS3Client openClient() {
      return new NodeS3Client(s3Url, StaticCredentialsProvider.create(key));
    }
  }

  /// @param directory stands for the operator's computer
  GeneratedCluster(Path directory, Path logs) {
    this.directory = directory;
    generated = directory.resolve("cluster");
    commands =
        new CommandRunner(directory)
            .withTimeout(Duration.ofMinutes(10))
            .withEnv("JAVA_HOME", System.getProperty("java.home"))
            .withEnv("KINTSUGI_NO_BUILD", "1");
    IntStream.of(1, 2, 3).forEach(i -> machines.add(new TestMachine(i, logs, commands)));
    spare = new TestMachine(4, logs, commands);
  }

  List<TestMachine> machinesExcept(TestMachine... excluded) {
    return machines.stream().filter(machine -> !List.of(excluded).contains(machine)).toList();
  }

  /// Generates the files, installs the machines and founds the store.
  void start() throws Exception {
    unpackRelease(directory);
    generateFiles();
    trustAuthority();
    try (var operators = Executors.newVirtualThreadPerTaskExecutor()) {
      var installations = new ArrayList<Future<String>>();
      for (var machine : machines) {
        installations.add(operators.submit(() -> install(machine, "--new")));
      }
      for (var installation : installations) {
        installation.get();
      }
    }
    for (var machine : machines) {
      patiently(machine.name() + " starting")
          .failFast("A service keeps failing", () -> keepsRestartingService(machine))
          .untilAsserted(() -> assertThat(rest(machine).readiness()).contains("unfounded"));
    }
    administer(machines.getFirst(), "cluster found");
    awaitHealthy();
    for (var machine : machines) {
      patiently("the health checks of " + machine.name())
          .untilAsserted(() -> assertProxyReachesAllNodes(machine));
    }
  }

  /// HAProxy falls back on the local node, so requests alone would not show that its checks fail.
  private void assertProxyReachesAllNodes(TestMachine machine) throws Exception {
    var log = machine.run("journalctl", "-u", "kintsugi-haproxy");
    machines.forEach(node -> assertThat(log).contains("s3/" + node.name() + " is UP"));
  }

  private void generateFiles() throws Exception {
    var init = new ArrayList<>(List.of(launcher(), "cluster", "init"));
    init.addAll(List.of("--output", generated.toString(), "--disks", String.join(",", DISKS)));
    machines.forEach(machine -> init.add(machine.name() + "=" + machine.address()));
    commands.runChecked(init.toArray(String[]::new));
  }

  private static boolean keepsRestartingService(TestMachine machine) throws Exception {
    return machine
        .run("systemctl", "show", "-P", "NRestarts", "kintsugi*")
        .matches("(?s).*[3-9].*");
  }

  private String launcher() {
    return directory.resolve("kintsugi/bin/kintsugi").toString();
  }

  private void unpackRelease(Path parent) throws Exception {
    var archive = ReleaseInstallation.findArchive().toString();
    commands.runChecked(
        "tar", "-xf", archive, "-C", parent.toString(), "--transform", "s|^[^/]*|kintsugi|");
  }

  /// Makes the clients of this process trust the cluster's one certificate authority.
  private void trustAuthority() throws Exception {
    var file = directory.resolve("trusted.p12");
    try (var in = Files.newInputStream(generated.resolve("ca.pem"));
        var out = Files.newOutputStream(file)) {
      var store = KeyStore.getInstance("PKCS12");
      store.load(null, null);
      store.setCertificateEntry(
          "ca", CertificateFactory.getInstance("X.509").generateCertificate(in));
      store.store(out, "public".toCharArray());
    }
    System.setProperty("javax.net.ssl.trustStore", file.toString());
    System.setProperty("javax.net.ssl.trustStorePassword", "public");
  }

  /// Boots a blank machine and runs its `install` script, whose output it returns.
  String install(TestMachine machine, String options) throws Exception {
    if (LIMITED_DISKS) {
      machine.addDatabaseDisk();
    }
    machine.switchOn();
    for (var disk : DISKS) {
      Files.createDirectory(machine.file(disk));
    }
    if (!RunningNode.PRODUCTION) {
      economize(Files.createDirectory(machine.file("/etc/kintsugi")));
    }
    unpackRelease(machine.file("/opt"));
    return runInstall(machine, options);
  }

  /// Copies the generated files to a running machine and runs its `install` script.
  String runInstall(TestMachine machine, String options) throws Exception {
    var files = generated.resolve(machine.name()).toString();
    commands.runChecked("cp", "-R", files, machine.file("/root").toString());
    return machine.run("sh", "-c", "/root/" + machine.name() + "/install " + options);
  }

  /// Installs a machine with another name and address in place of a lost one, and returns it.
  TestMachine installSuccessor(TestMachine lost) throws Exception {
    lost.erase();
    machines.remove(lost);
    var successor = installSpare("--replace " + lost.name());
    spare = lost;
    return successor;
  }

  /// Adds the spare machine to the list, installs it and returns it.
  TestMachine installSpare(String options) throws Exception {
    machines.add(spare);
    generateFiles();
    install(spare, options);
    var rest = rest(spare);
    patiently(spare.name() + " starting")
        .untilAsserted(() -> assertThat(rest.readiness()).contains("\"ready\""));
    return spare;
  }

  /// Takes a machine that is off out of the list. It becomes the spare.
  void unlist(TestMachine machine) throws Exception {
    machine.erase();
    machines.remove(machine);
    spare = machine;
    generateFiles();
  }

  /// Runs `kintsugi cluster` on a machine, asserts that it succeeds and returns its output.
  String maintain(TestMachine machine, String arguments) throws Exception {
    return machine.run("sh", "-c", "/opt/kintsugi/bin/kintsugi cluster " + arguments);
  }

  /// Waits until a machine's node gives this verdict, with a reason that contains the text.
  void awaitVerdict(TestMachine machine, String survives, String reason) throws IOException {
    var rest = rest(machine);
    patiently("the verdict of " + machine.name())
        .atMost(TIMEOUT.multipliedBy(2))
        .untilAsserted(() -> {
          var verdict = rest.get("/status/health").path("machine_loss");
          assertThat(verdict.path("survives").asText()).as("%s", verdict).isEqualTo(survives);
          assertThat(verdict.path("findings").findValuesAsText("reason").toString())
              .contains(reason);
        });
  }

  /// Waits until all nodes say that any machine may be lost.
  void awaitSurvivable() throws IOException {
    for (var machine : machines) {
      awaitVerdict(machine, "yes", "");
    }
  }

  /// Returns whether Patroni may promote the machine's database.
  boolean mayBecomePrimary(TestMachine machine) throws Exception {
    return !readPatroniKey("members/" + machine.name()).contains("nofailover");
  }

  /// Saves CPU time in the same way as [RunningNode], and hides that the machines share a kernel.
  private static void economize(Path config) throws IOException {
    Files.writeString(config.resolve("verticles.json"), RunningNode.verticlesWithoutAnalytics());
    Files.writeString(
        config.resolve("kintsugi.env"),
        """
        JDK_JAVA_OPTIONS="%s %s"
        KINTSUGI_HEAP=768m
        KINTSUGI_ACCEPT_RISK=unmounted-disk
        KINTSUGI_VERTICLES=/etc/kintsugi/verticles.json
        """
            .formatted(RunningNode.FAST_LAUNCHER_OPTIONS, SimulatedHardware.JVM_OPTION));
  }

  /// Accepts the blank disks of a reinstalled machine, once its node has reported them.
  void replaceDisks(TestMachine machine, TestMachine through) throws Exception {
    var rest = rest(through);
    for (var disk : DISKS) {
      var id = machine.name() + disk.replace('/', '-');
      patiently(id + " blank")
          .untilAsserted(
              () -> assertThat(rest.get("/api/v1/origins/" + id).toString()).contains("\"blank\""));
      administer(through, "origins replace --accept-risk unmounted-disk " + id);
    }
  }

  /// Runs a command of the CLI through the given machine. On a busy host its response may time out,
  /// so callers wait for its effect.
  void administer(TestMachine machine, String arguments) throws Exception {
    var script = ". \"$1\" && KINTSUGI_URL=$2 \"$3\" " + arguments;
    var settings = generated.resolve("client.env").toString();
    var result = commands.run("bash", "-c", script, "-", settings, restUrl(machine), launcher());
    assertThat(result.exitCode() == 0 || result.output().contains("may or may not have been"))
        .as("kintsugi %s%n%s", arguments, result.output())
        .isTrue();
  }

  private static String restUrl(TestMachine machine) {
    return "https://" + machine.address() + ":9000";
  }

  NodeRestClient rest(TestMachine machine) throws IOException {
    var http = HttpClient.newBuilder().connectTimeout(Duration.ofSeconds(5));
    return new NodeRestClient(restUrl(machine), http, secret("admin.token"));
  }

  private String secret(String name) throws IOException {
    return Files.readString(generated.resolve("secrets").resolve(name)).strip();
  }

  List<S3Gateway> gatewaysExcept(TestMachine... excluded) throws IOException {
    var key = AwsBasicCredentials.create("admin", secret("s3.secret"));
    return machinesExcept(excluded).stream()
        .<S3Gateway>map(m -> new Proxy(m.name(), "https://" + m.address() + ":9001", key))
        .toList();
  }

  /// Waits until every node is ready with all disks, and the database has both standbys.
  void awaitHealthy() throws IOException {
    for (var machine : machines) {
      var rest = rest(machine);
      patiently("all nodes and disks, as seen by " + machine.name())
          .untilAsserted(() -> {
            assertThat(rest.readiness()).contains("\"ready\"");
            var nodes = rest.get("/api/v1/nodes");
            assertThat(nodes.findValuesAsText("origins_up"))
                .hasSameSizeAs(machines)
                .containsOnly(Integer.toString(DISKS.size()));
          });
    }
    patiently("both standbys")
        .untilAsserted(() -> {
          var states =
              query("SELECT sync_state FROM pg_stat_replication WHERE state = 'streaming'");
          assertThat(states.lines()).hasSize(machines.size() - 1).containsOnlyOnce("sync");
          assertThat(readPatroniKey("sync")).contains('"' + synchronousStandby().name() + '"');
        });
  }

  static ConditionFactory patiently(String goal) {
    return await(goal)
        .atMost(TIMEOUT)
        .pollDelay(Duration.ZERO)
        .pollInterval(Duration.ofSeconds(2))
        .ignoreExceptions();
  }

  /// Stops Patroni but not its PostgreSQL, and waits until systemd has restarted the service.
  void freezePatroni(TestMachine machine) throws Exception {
    String[] showPid = {"systemctl", "show", "-P", "MainPID", "kintsugi-patroni"};
    var frozen = machine.run(showPid).strip();
    machine.run("sh", "-c", "kill -STOP " + frozen);
    patiently("a new Patroni")
        .untilAsserted(() -> assertThat(machine.run(showPid).strip()).isNotIn(frozen, "0"));
  }

  TestMachine primary() throws Exception {
    return machineNamed(readPatroniKey("leader"));
  }

  TestMachine synchronousStandby() throws Exception {
    return machineNamed(
        query("SELECT application_name FROM pg_stat_replication WHERE sync_state = 'sync'"));
  }

  private TestMachine machineNamed(String name) {
    return machines.stream()
        .filter(machine -> machine.name().equals(name.strip()))
        .findAny()
        .orElseThrow(() -> new AssertionError("No machine is named '" + name + "'"));
  }

  String query(String sql) throws Exception {
    var psql = "runuser -u postgres -- psql -XAt -h /var/lib/kintsugi-postgres -p 5442 -c \"$1\"";
    return primary().run("sh", "-c", psql, "-", sql);
  }

  private String readPatroniKey(String key) throws Exception {
    var machine = machines.stream().filter(TestMachine::isOn).findFirst().orElseThrow();
    return etcdctl(machine, "get --print-value-only /service/kintsugi/" + key);
  }

  /// A new leader of etcd renews all leases, including that of a lost primary. Losing both at once
  /// is therefore the slowest failover.
  void moveEtcdLeaderTo(TestMachine target) throws Exception {
    var id = etcdctl(target, "endpoint status").split(", ", -1)[1];
    for (var machine : machinesExcept(target)) {
      if (etcdctl(machine, "endpoint status").split(", ", -1)[4].equals("true")) {
        etcdctl(machine, "move-leader " + id);
      }
    }
  }

  private static String etcdctl(TestMachine machine, String arguments) throws Exception {
    return machine.run(
        "sh",
        "-c",
        "ETCDCTL_ENDPOINTS=https://%s:2479 /etc/kintsugi/bin/etcdctl %s"
            .formatted(machine.address(), arguments));
  }

  void saveJournals() throws Exception {
    for (var machine : machines) {
      machine.saveJournal();
    }
  }
}
