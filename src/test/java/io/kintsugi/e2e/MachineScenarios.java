package io.kintsugi.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Path;
import java.time.Duration;
import java.time.LocalTime;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.List;

/// Applies faults to the machines of a [GeneratedCluster] under [ClusterClients], and prints what
/// an [AvailabilityProbe] saw. [MachineLossIT] runs it as a process in the machines' network.
final class MachineScenarios {
  private static final Duration HEAL_TIMEOUT = Duration.ofMinutes(10);

  enum Scenario {
    KILL_PRIMARY,
    PARTITION_PRIMARY,
    PAUSE_PRIMARY,
    KILL_STANDBY,
    FREEZE_PATRONI,
    REPLACE_PRIMARY,
    REPLACE_UNDER_NEW_NAME,
    CUT_POWER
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

  /// The arguments are a working directory, a directory for logs, and the scenarios.
  public static void main(String[] args) throws Exception {
    Thread.ofPlatform().daemon().start(MachineScenarios::exitWithParent);
    var scenarios = List.of(args).subList(2, args.length).stream().map(Scenario::valueOf).toList();
    var cluster = new GeneratedCluster(Path.of(args[0]), Path.of(args[1]));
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

  private static void exitWithParent() {
    try {
      System.in.transferTo(OutputStream.nullOutputStream());
    } catch (IOException _) {
      // The parent has ended either way.
    }
    Runtime.getRuntime().halt(1);
  }

  private static void run(GeneratedCluster cluster, List<Scenario> scenarios) throws Exception {
    announce("Installing the machines");
    cluster.start();
    announce("Starting the clients");
    try (var clients = ClusterClients.start("data", cluster.gatewaysExcept());
        var probe = new AvailabilityProbe(cluster.gatewaysExcept())) {
      var run = new MachineScenarios(cluster, clients, probe);
      for (var scenario : scenarios) {
        run.restartStoppedMachines();
        run.apply(scenario);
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
      case KILL_PRIMARY -> observe("Primary's machine loses power", primary::switchOff, primary);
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
      case CUT_POWER -> cutPower(primary);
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
    announce("Cutting the power");
    for (var machine : cluster.machinesExcept()) {
      machine.unplug();
    }
    for (var machine : cluster.machinesExcept()) {
      machine.switchOff();
    }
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
