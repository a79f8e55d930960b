package io.kintsugi.e2e.cluster;

import static io.kintsugi.e2e.cluster.GeneratedCluster.patiently;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.ClusterClients;
import java.io.OutputStream;
import java.nio.file.Path;
import java.time.Duration;
import java.time.LocalTime;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import software.amazon.awssdk.core.sync.RequestBody;

/// Applies faults to the machines of a [GeneratedCluster] under [ClusterClients], and prints what
/// an [AvailabilityProbe] saw. [MachineLossIT] runs it as a process in the machines' network.
final class MachineScenarios {
  private static final Duration HEAL_TIMEOUT = Duration.ofMinutes(10);
  private static final long GIB = 1L << 30;
  private static final String DATABASE = "/var/lib/kintsugi-postgres/data";

  enum Scenario {
    KILL_PRIMARY,
    PARTITION_PRIMARY,
    PAUSE_PRIMARY,
    KILL_STANDBY,
    FREEZE_PATRONI,
    REPLACE_PRIMARY,
    REPLACE_UNDER_NEW_NAME,
    RETIRE_MACHINE,
    CUT_POWER,
    CUT_POWER_WHILE_REJOINING,
    STALE_STANDBY,
    DAMAGE_STANDBY,
    FREEZE_REPLAY,
    DAMAGE_ETCD,
    FILL_PRIMARY,
    FILL_ALL,
    STOP_PROXY,
    SEPARATE_STANDBYS,
    MAINTENANCE,
    LOSE_ALL_COPIES
  }

  private interface Action {
    void run() throws Exception;
  }

  private final GeneratedCluster cluster;
  private final ClusterClients clients;
  private final AvailabilityProbe probe;
  private final List<String> rows = new ArrayList<>();

  private MachineScenarios(
      GeneratedCluster cluster, ClusterClients clients, AvailabilityProbe probe) {
    this.cluster = cluster;
    this.clients = clients;
    this.probe = probe;
  }

  /// The arguments are a working directory, a directory for logs, and the scenarios or seeds.
  public static void main(String[] args) throws Exception {
    var scenarios = List.of(args).subList(2, args.length);
    var cluster = new GeneratedCluster(Path.of(args[0]), Path.of(args[1]));
    Thread.ofPlatform().daemon().start(() -> exitWithParent(cluster));
    int exitCode = 1;
    try {
      run(cluster, scenarios);
      exitCode = 0;
    } catch (Exception | AssertionError failure) {
      Thread.currentThread().getThreadGroup().uncaughtException(Thread.currentThread(), failure);
    } finally {
      cluster.saveJournals();
    }
    System.exit(exitCode);
  }

  private static void exitWithParent(GeneratedCluster cluster) {
    try {
      System.in.transferTo(OutputStream.nullOutputStream());
      cluster.saveJournals();
    } catch (Exception _) {
      // The parent has ended either way.
    }
    Runtime.getRuntime().halt(1);
  }

  private static void run(GeneratedCluster cluster, List<String> scenarios) throws Exception {
    announce("Installing the machines");
    cluster.start();
    announce("Starting the clients");
    try (var clients = ClusterClients.start("data", cluster.gatewaysExcept());
        var probe = new AvailabilityProbe(cluster.gatewaysExcept())) {
      var run = new MachineScenarios(cluster, clients, probe);
      for (var scenario : scenarios) {
        run.restartStoppedMachines();
        // Every fault of one machine that follows tests this claim.
        cluster.awaitSurvivable();
        if (scenario.matches("[0-9]+")) {
          run.applyTwoFaults(new SplittableRandom(Long.parseLong(scenario)));
        } else {
          run.apply(Scenario.valueOf(scenario));
        }
      }
      run.verify();
    }
  }

  private static void announce(String step) {
    System.out.printf("%tT %s%n", LocalTime.now(ZoneId.systemDefault()), step);
  }

  private void apply(Scenario scenario) throws Exception {
    var primary = cluster.primary();
    cluster.moveEtcdLeaderTo(primary);
    switch (scenario) {
      case KILL_PRIMARY -> {
        observe("Primary's machine loses power", primary::switchOff, primary);
        cluster.awaitVerdict(cluster.primary(), "no", "etcd member of " + primary.name());
      }
      case PARTITION_PRIMARY -> {
        observe("Primary's machine is cut off", () -> setConnected(primary, false), primary);
        observeReturn("It is connected again", () -> setConnected(primary, true), primary);
      }
      case PAUSE_PRIMARY -> {
        observe("Primary's machine is paused", () -> primary.setPaused(true), primary);
        observeReturn("It resumes", () -> primary.setPaused(false), primary);
      }
      case KILL_STANDBY -> {
        var standby = cluster.synchronousStandby();
        observe("Synchronous standby's machine loses power", standby::switchOff, standby);
      }
      case FREEZE_PATRONI ->
          observeReturn("Primary's Patroni hangs", () -> cluster.freezePatroni(primary), primary);
      case REPLACE_PRIMARY -> {
        observe("Primary's machine is lost for good", primary::switchOff, primary);
        observeReturn("It is replaced", () -> replace(primary), primary);
      }
      case REPLACE_UNDER_NEW_NAME -> {
        var standby = cluster.synchronousStandby();
        observe("A standby's machine is lost for good", standby::switchOff, standby);
        observeReturn("Another takes its place", () -> replaceUnderNewName(standby), standby);
      }
      case RETIRE_MACHINE ->
          observeReturn(
              "A machine is added, and the primary's retired", () -> retire(primary), primary);
      case CUT_POWER -> cutPower(primary);
      case CUT_POWER_WHILE_REJOINING -> {
        observe("Primary's machine is cut off", () -> setConnected(primary, false), primary);
        setConnected(primary, true);
        observeReturn("All lose power before it has rejoined", this::restartAllMachines, primary);
      }
      case STALE_STANDBY -> {
        var standby = cluster.synchronousStandby();
        observeReturn("A standby has missed WAL that is gone", () -> makeStale(standby), standby);
      }
      case DAMAGE_STANDBY -> {
        var standby = cluster.synchronousStandby();
        observeReturn(
            "A standby's control file is damaged", () -> damageDatabase(standby), standby);
      }
      case FREEZE_REPLAY -> {
        var standby = cluster.synchronousStandby();
        observeReturn("A standby stops replaying", () -> freezeReplay(standby), standby);
      }
      case DAMAGE_ETCD -> {
        var standby = cluster.synchronousStandby();
        observeReturn(
            "The data of an etcd member is damaged",
            () -> {
              damageEtcd(standby);
              // The verdict takes a few seconds to notice the damage, so it cannot show the repair.
              patiently("the new member").untilAsserted(() -> checkEtcd(standby));
            },
            standby);
        observeReturn(
            "The same, with install --replace",
            () -> {
              damageEtcd(standby);
              cluster.runInstall(standby, "--replace");
              checkEtcd(standby);
            },
            standby);
      }
      case FILL_PRIMARY -> fillPrimary(primary);
      case FILL_ALL -> observeReturn("All database disks are full", this::fillAll, primary);
      case STOP_PROXY -> observeReturn("A proxy cannot start", () -> breakProxy(primary), primary);
      case SEPARATE_STANDBYS -> separateStandbys(primary);
      case MAINTENANCE -> maintain(primary);
      case LOSE_ALL_COPIES ->
          observeReturn("All copies of the database are lost", this::loseAllCopies, primary);
    }
  }

  /// Applies a second fault while the cluster recovers from the first. Once it says that it
  /// survives the loss of any machine again, one is switched off.
  private void applyTwoFaults(SplittableRandom random) throws Exception {
    var machines = cluster.machinesExcept();
    var primary = cluster.primary();
    var standby = cluster.machinesExcept(primary).get(random.nextInt(machines.size() - 1));
    var any = machines.get(random.nextInt(machines.size()));
    List<Map.Entry<String, Action>> firstFaults =
        List.of(
            Map.entry("the primary restarts", () -> restart(primary)),
            Map.entry(standby.name() + " is stale", () -> makeStale(standby)),
            Map.entry(standby.name() + " is damaged", () -> damageDatabase(standby)),
            Map.entry("etcd on " + standby.name() + " is damaged", () -> damageEtcd(standby)),
            Map.entry("the primary's disk is full", () -> primary.setFreeDatabaseSpace(0)));
    List<Map.Entry<String, Action>> secondFaults =
        List.of(
            Map.entry(any.name() + " restarts", () -> restart(any)),
            Map.entry("all lose power", this::restartAllMachines),
            Map.entry(
                any.name() + " is cut off",
                () -> {
                  setConnected(any, false);
                  Thread.sleep(Duration.ofSeconds(30));
                  setConnected(any, true);
                }),
            Map.entry(
                "the database on " + any.name() + " is killed",
                () ->
                    any.run(
                        "systemctl",
                        "kill",
                        "-s",
                        "KILL",
                        "kintsugi-patroni",
                        "kintsugi-monitor")));
    var first = firstFaults.get(random.nextInt(firstFaults.size()));
    var second = secondFaults.get(random.nextInt(secondFaults.size()));
    var delay = Duration.ofSeconds(random.nextInt(35));
    observeReturn(
        "With primary %s, %s, and %d s later %s"
            .formatted(primary.name(), first.getKey(), delay.toSeconds(), second.getKey()),
        () -> {
          first.getValue().run();
          Thread.sleep(delay);
          second.getValue().run();
          primary.setFreeDatabaseSpace(10 * GIB);
        },
        primary);
    var victim = machines.get(random.nextInt(machines.size()));
    observe("The verdict is yes, and a machine loses power", victim::switchOff, victim);
  }

  private static void restart(TestMachine machine) throws Exception {
    machine.switchOff();
    machine.switchOn();
  }

  private void switchOffAllMachines() throws Exception {
    announce("Cutting the power");
    for (var machine : cluster.machinesExcept()) {
      machine.unplug();
    }
    for (var machine : cluster.machinesExcept()) {
      machine.switchOff();
    }
  }

  private void restartAllMachines() throws Exception {
    switchOffAllMachines();
    for (var machine : cluster.machinesExcept()) {
      machine.switchOn();
    }
  }

  /// Has the primary remove its WAL early, which stands for an absence of hours.
  private void makeStale(TestMachine standby) throws Exception {
    standby.run("systemctl", "stop", "kintsugi-patroni");
    cluster.query("ALTER SYSTEM SET wal_keep_size = 0");
    cluster.query("SELECT pg_reload_conf()");
    for (int i = 0; i < 3; i++) {
      cluster.query("SELECT pg_switch_wal()");
      cluster.query("CHECKPOINT");
    }
    cluster.query("ALTER SYSTEM RESET wal_keep_size");
    cluster.query("SELECT pg_reload_conf()");
    cluster.awaitVerdict(standby, "no", "on " + standby.name());
    standby.run("systemctl", "start", "kintsugi-patroni");
  }

  private void freezeReplay(TestMachine standby) throws Exception {
    standby.run("pkill", "-STOP", "-f", "^postgres: .*startup");
    cluster.awaitVerdict(standby, "no", "standby on " + standby.name());
  }

  private static void damageDatabase(TestMachine standby) throws Exception {
    damage(standby, "kintsugi-patroni", DATABASE + "/global/pg_control", 8);
  }

  private static void damageEtcd(TestMachine machine) throws Exception {
    damage(machine, "kintsugi-etcd", "/var/lib/kintsugi-etcd/data/member/snap/db", 8192);
  }

  private static void checkEtcd(TestMachine machine) throws Exception {
    machine.run("/etc/kintsugi/bin/etcdctl", "endpoint", "health");
  }

  private static void damage(TestMachine machine, String unit, String file, int bytes)
      throws Exception {
    machine.run("systemctl", "stop", unit);
    machine.run("dd", "if=/dev/urandom", "of=" + file, "bs=" + bytes, "count=1", "conv=notrunc");
    machine.run("systemctl", "start", unit);
  }

  private void fillPrimary(TestMachine primary) throws Exception {
    observe("The primary's disk is low", () -> awaitHandover(primary, 2 * GIB), primary);
    cluster.awaitVerdict(primary, "yes", "disk on " + primary.name() + " is low");
    var successor = cluster.primary();
    observe("Its successor's disk is suddenly full", () -> awaitHandover(successor, 0), successor);
    cluster.awaitVerdict(primary, "no", "disk on " + successor.name() + " is full");
    var rest = cluster.rest(primary);
    patiently("the alert")
        .untilAsserted(() ->
            assertThat(rest.get("/api/v1/monitoring/alerts").toString())
                .contains("ClusterAtRisk", "is full"));
    assertThat(rest.text("/metrics")).contains("kintsugi_cluster_survives_machine_loss 0");
    observeReturn("The disks are enlarged", () -> setFreeDatabaseSpace(10 * GIB), primary);
  }

  private void awaitHandover(TestMachine primary, long freeBytes) throws Exception {
    primary.setFreeDatabaseSpace(freeBytes);
    patiently("another primary").until(() -> !cluster.primary().equals(primary));
  }

  private void setFreeDatabaseSpace(long bytes) throws Exception {
    for (var machine : cluster.machinesExcept()) {
      machine.setFreeDatabaseSpace(bytes);
    }
  }

  private void fillAll() throws Exception {
    try (var client = cluster.gatewaysExcept().getFirst().openClient()) {
      var s3 = client.client();
      s3.createBucket(bucket -> bucket.bucket("full"));
      s3.putObject(put -> put.bucket("full").key("old"), RequestBody.fromString("old"));
      setFreeDatabaseSpace(0);
      patiently("a clear refusal")
          .untilAsserted(() ->
              assertThatThrownBy(
                      () -> s3.putObject(put -> put.bucket("full").key("new"), RequestBody.empty()))
                  .hasMessageContainingAll("disks of the database are full", "507"));
      patiently("a read")
          .untilAsserted(() ->
              assertThat(s3.getObjectAsBytes(get -> get.bucket("full").key("old")).asUtf8String())
                  .isEqualTo("old"));
      patiently("a delete")
          .untilAsserted(() -> s3.deleteObject(delete -> delete.bucket("full").key("old")));
      cluster.awaitVerdict(cluster.primary(), "no", "is full");
    }
    setFreeDatabaseSpace(10 * GIB);
  }

  private void breakProxy(TestMachine machine) throws Exception {
    var override = "/etc/systemd/system/kintsugi-haproxy.service.d";
    var writeOverride = "mkdir $0; printf '[Service]\\nExecStartPre=/bin/false\\n' >$0/fail.conf";
    machine.run("sh", "-c", writeOverride, override);
    machine.run("systemctl", "stop", "kintsugi-haproxy");
    cluster.awaitVerdict(
        cluster.machinesExcept(machine).getFirst(), "no", "proxy of " + machine.name());
    assertThatThrownBy(() -> cluster.runInstall(machine, ""))
        .hasMessageContaining("kintsugi-haproxy");
    machine.run("rm", "-r", override);
    cluster.runInstall(machine, "");
  }

  private void separateStandbys(TestMachine primary) throws Exception {
    var standbys = cluster.machinesExcept(primary);
    standbys.getFirst().setReaches(standbys.getLast(), false);
    cluster.awaitVerdict(primary, "no", "cannot connect to the database");
    for (var standby : standbys) {
      cluster.awaitVerdict(primary, "no", "etcd member of " + standby.name() + " does not reach");
    }
    // A monitor that has just started must not take its links for granted.
    for (var standby : standbys) {
      standby.run("systemctl", "restart", "kintsugi-monitor");
    }
    var rest = cluster.rest(primary);
    await()
        .during(Duration.ofSeconds(15))
        .atMost(Duration.ofMinutes(1))
        .until(() -> {
          var verdict = rest.get("/status/health").path("machine_loss");
          assertThat(verdict.path("survives").asText()).as("%s", verdict).isNotEqualTo("yes");
          return true;
        });
    observeReturn(
        "The standbys reach each other again",
        () -> standbys.getFirst().setReaches(standbys.getLast(), true),
        primary);
  }

  private void maintain(TestMachine primary) throws Exception {
    var other = cluster.machinesExcept(primary).getFirst();
    observe(
        "The primary's machine enters maintenance",
        () -> cluster.maintain(primary, "maintenance start"),
        primary);
    assertThatThrownBy(() -> cluster.maintain(other, "maintenance start"))
        .hasMessageFindingMatch("(is in|entering) maintenance");
    restart(primary);
    cluster.awaitVerdict(other, "no", primary.name() + " is in maintenance");
    observeReturn(
        "Its maintenance ends", () -> cluster.maintain(primary, "maintenance end"), primary);
    observeReturn(
        "Its standby is rebuilt", () -> cluster.maintain(primary, "rebuild-standby"), primary);
    observeReturn("A planned switchover", () -> cluster.maintain(other, "switchover"), primary);
    assertThat(cluster.maintain(other, "status"))
        .contains("machine: yes", "streaming, synchronous");
  }

  /// Follows `docs/how-to/disaster-recovery.md`.
  private void loseAllCopies() throws Exception {
    var machines = cluster.machinesExcept();
    for (var machine : machines) {
      machine.run("sh", "-c", "systemctl stop kintsugi-patroni; rm -r $0", DATABASE);
    }
    for (var machine : machines) {
      machine.run("systemctl", "start", "kintsugi-patroni");
    }
    for (var machine : machines) {
      cluster.maintain(machine, "maintenance start --force");
    }
    for (var machine : machines) {
      cluster.runInstall(machine, "--recover");
    }
    cluster.administer(machines.getFirst(), "rebuild-catalog");
  }

  /// Follows "Retire a node" in `docs/how-to/replace-hardware.md`.
  private void retire(TestMachine old) throws Exception {
    var added = cluster.installSpare("--join");
    updateAllMachines();
    cluster.awaitSurvivable();
    announce("Draining " + old.name());
    cluster.administer(added, "nodes drain " + old.name());
    var rest = cluster.rest(added);
    for (var node : rest.get("/api/v1/nodes").path("nodes")) {
      for (var id : node.path("origins")) {
        if (node.path("name").asText().equals(old.name())) {
          patiently("the drain of " + id)
              .atMost(HEAL_TIMEOUT)
              .untilAsserted(() ->
                  assertThat(
                          rest.get("/api/v1/origins/" + id.asText() + "/drain")
                              .path("state")
                              .asText())
                      .isEqualTo("drained"));
        }
      }
    }
    cluster.awaitSurvivable();
    cluster.maintain(old, "maintenance start");
    old.switchOff();
    cluster.administer(added, "nodes remove " + old.name());
    cluster.unlist(old);
    updateAllMachines();
  }

  private void updateAllMachines() throws Exception {
    for (var machine : cluster.machinesExcept()) {
      awaitFullRedundancy();
      announce("Updating " + machine.name());
      cluster.runInstall(machine, "");
    }
  }

  private void restartStoppedMachines() throws Exception {
    for (var machine : cluster.machinesExcept()) {
      if (!machine.isOn()) {
        observeReturn("It starts again", machine::switchOn, machine);
      }
    }
  }

  private void setConnected(TestMachine machine, boolean connected) throws Exception {
    for (var other : cluster.machinesExcept(machine)) {
      machine.setReaches(other, connected);
      other.setReaches(machine, connected);
    }
  }

  private void replace(TestMachine machine) throws Exception {
    var survivor = cluster.machinesExcept(machine).getFirst();
    machine.erase();
    cluster.install(machine, "--replace");
    cluster.replaceDisks(machine, survivor);
    awaitFullRedundancy();
  }

  /// First updates another machine too early, which would make objects unreadable.
  private void replaceUnderNewName(TestMachine lost) throws Exception {
    var survivors = cluster.machinesExcept(lost);
    var successor = cluster.installSuccessor(lost);
    assertThatThrownBy(() -> cluster.runInstall(survivors.getFirst(), ""))
        .hasMessageContaining("some objects would be unreadable");
    cluster.administer(successor, "nodes remove " + lost.name() + " --force");
    for (var survivor : survivors) {
      awaitFullRedundancy();
      assertThat(cluster.mayBecomePrimary(successor)).isFalse();
      cluster.runInstall(survivor, "");
    }
    awaitFullRedundancy();
    cluster.runInstall(successor, "");
    await().atMost(HEAL_TIMEOUT).until(() -> cluster.mayBecomePrimary(successor));
  }

  private void awaitFullRedundancy() throws Exception {
    cluster.awaitHealthy();
    var rest = cluster.rest(cluster.primary());
    rest.awaitFullRedundancy(HEAL_TIMEOUT);
    await("every bucket survives the loss of a node")
        .atMost(HEAL_TIMEOUT)
        .pollInterval(Duration.ofSeconds(1))
        .ignoreExceptions()
        .until(() ->
            rest.get("/api/v1/durability").findValues("survives_node_losses").stream()
                .allMatch(losses -> losses.asInt(1) > 0));
  }

  /// The former primary returns last, so the other two must manage without it.
  private void cutPower(TestMachine primary) throws Exception {
    switchOffAllMachines();
    observe(
        "All lose power; two start again, without the primary's",
        () -> {
          for (var machine : cluster.machinesExcept(primary)) {
            machine.switchOn();
          }
        },
        primary);
    restartStoppedMachines();
  }

  private void observeReturn(String event, Action action, TestMachine machine) throws Exception {
    observe(
        event,
        () -> {
          action.run();
          cluster.awaitHealthy();
          cluster.awaitSurvivable();
        },
        machine);
  }

  /// Measures what the clients of the other machines see.
  private void observe(String event, Action action, TestMachine affected) throws Exception {
    probe.use(cluster.gatewaysExcept(affected));
    announce(event + " (" + affected.name() + ")");
    long startNanos = System.nanoTime();
    action.run();
    rows.add("| " + event + " | " + probe.awaitRecovery(startNanos) + " |");
    announce(rows.getLast());
    // The old keys must show what the fault did to them before any client moves on.
    clients.awaitProgress();
    clients.useNewKeys();
  }

  private void verify() throws Exception {
    announce("Verifying");
    var stopped = cluster.machinesExcept().stream().filter(machine -> !machine.isOn()).toList();
    probe.stopAndVerify();
    clients.stopAndVerify(
        "all faults", cluster.gatewaysExcept(stopped.toArray(TestMachine[]::new)));
    if (stopped.isEmpty()) {
      var rest = cluster.rest(cluster.primary());
      rest.awaitFullRedundancy(HEAL_TIMEOUT);
      assertThat(rest.deepScanIssues()).isEmpty();
    }
    announce("Passed. The longest pauses were:");
    System.out.println(
        "| Event | Reads | Writes | Deletes | Failed requests |\n|---|---|---|---|---|");
    rows.forEach(System.out::println);
  }
}
