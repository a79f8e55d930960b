package io.kintsugi.e2e.cluster;

import static java.util.Objects.requireNonNull;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.CommandRunner;
import java.io.File;
import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// A machine with its own root directory, network interface and systemd, made of namespaces. It
/// works only in a process that runs under `src/test/machines/isolate`.
///
/// Packets to a machine that is off or cut off vanish without any error, as on a routed network.
final class TestMachine {
  static final Path SCRIPTS = Path.of("src/test/machines").toAbsolutePath();

  private static final int COUNT = 4;
  private static final int NO_MACHINE = 0xee;

  private final int number;
  private final Path root;
  private final Path log;
  private final CommandRunner commands;
  private @Nullable Process process;

  /// @param number from 1 to 4
  /// @param logs the directory for the machine's journal
  TestMachine(int number, Path logs, CommandRunner commands) {
    this.number = number;
    this.commands = commands;
    root = Path.of(requireNonNull(System.getenv("MACHINES"), "Not run by isolate"), name());
    log = logs.resolve(name() + ".log");
  }

  String name() {
    return "n" + number;
  }

  String address() {
    return addressOf(number);
  }

  private static String addressOf(int number) {
    return "10.0.0." + number;
  }

  private static String hardwareAddressOf(int number) {
    return "02:00:00:00:00:%02x".formatted(number);
  }

  /// Translates a path of the machine to one that the test can use.
  Path file(String absolutePath) {
    return root.resolve(absolutePath.substring(1));
  }

  boolean isOn() {
    return process != null;
  }

  /// Boots the machine, which starts its enabled services.
  void switchOn() throws Exception {
    ip("netns add " + name());
    ip(
        "link add %s up master switch type veth peer name eth0 address %s netns %s"
            .formatted(name(), hardwareAddressOf(number), name()));
    ip("neigh replace %s lladdr %s dev switch".formatted(address(), hardwareAddressOf(number)));
    ipInside("link set lo up");
    ipInside("address add " + address() + "/24 dev eth0");
    ipInside("link set eth0 up");
    for (int other = 1; other <= COUNT; other++) {
      sendPackets(other, other);
    }
    var booting =
        new ProcessBuilder(
                SCRIPTS.resolve("boot").toString(), name(), System.getProperty("java.home"))
            .redirectInput(new File("/dev/null"))
            .redirectErrorStream(true)
            .redirectOutput(Redirect.appendTo(log.toFile()))
            .start();
    process = booting;
    await(name() + " booting")
        .atMost(Duration.ofMinutes(2))
        .failFast("Cannot boot; see " + log, () -> !booting.isAlive())
        .until(() -> tryRun("systemctl", "is-active", "basic.target").exitCode() == 0);
  }

  void unplug() throws Exception {
    ip("link set " + name() + " down");
  }

  /// Pulls the network cable first, so that no peer learns that its connections have ended.
  void switchOff() throws Exception {
    unplug();
    var running = requireNonNull(process);
    running.children().forEach(ProcessHandle::destroyForcibly);
    running.waitFor();
    process = null;
    ip("link delete " + name());
    ip("netns delete " + name());
  }

  /// Stops or resumes all processes at once, as a hypervisor does with a virtual machine.
  void setPaused(boolean paused) throws Exception {
    var parent = Path.of(requireNonNull(System.getenv("MACHINES_CGROUP")));
    try (var groups = Files.newDirectoryStream(parent, name() + "-*")) {
      for (var group : groups) {
        Files.writeString(group.resolve("cgroup.freeze"), paused ? "1" : "0");
      }
    }
  }

  /// Gives the database a file system of its own, which `boot` mounts.
  void addDatabaseDisk() throws Exception {
    Files.createDirectories(databaseDisk());
    commands.runChecked(
        "mount", "-t", "tmpfs", "-o", "size=16g", "none", databaseDisk().toString());
  }

  private Path databaseDisk() {
    return root.resolveSibling(name() + "-database");
  }

  /// Resizes the database's disk, which is like another program filling or freeing it.
  void setFreeDatabaseSpace(long bytes) throws Exception {
    var disk = Files.getFileStore(databaseDisk());
    // It cannot become smaller than what the database has written in the meantime.
    GeneratedCluster.patiently("resizing")
        .until(() -> {
          long size = disk.getTotalSpace() - disk.getUsableSpace() + bytes + (256 << 10);
          return commands
                  .run("mount", "-o", "remount,size=" + size, databaseDisk().toString())
                  .exitCode()
              == 0;
        });
  }

  /// Erases the system and the disks of a machine that is off.
  void erase() throws Exception {
    saveJournal();
    if (Files.exists(databaseDisk())) {
      commands.runChecked("umount", databaseDisk().toString());
    }
    commands.runChecked("rm", "-rf", "--one-file-system", root.toString());
  }

  /// Drops or delivers the packets from this machine to another. Clients still reach both.
  void setReaches(TestMachine other, boolean reaches) throws Exception {
    sendPackets(other.number, reaches ? other.number : NO_MACHINE);
  }

  private void sendPackets(int addressee, int recipient) throws Exception {
    ipInside(
        "neigh replace %s lladdr %s dev eth0"
            .formatted(addressOf(addressee), hardwareAddressOf(recipient)));
  }

  private void ipInside(String arguments) throws Exception {
    ip("-netns " + name() + " " + arguments);
  }

  private void ip(String arguments) throws Exception {
    commands.runChecked(("ip " + arguments).split(" ", -1));
  }

  /// Runs a command as the machine's root user, asserts that it succeeds and returns its output.
  String run(String... command) throws Exception {
    return commands.runChecked(enter(command));
  }

  private CommandRunner.Result tryRun(String... command) throws Exception {
    var init = requireNonNull(process).children().findAny().flatMap(p -> p.info().command());
    // Until it runs systemd, the process may still see the host's files.
    return init.orElse("").endsWith("/systemd")
        ? commands.run(enter(command))
        : new CommandRunner.Result(1, "");
  }

  private String[] enter(String... command) {
    long init = requireNonNull(process).children().findAny().orElseThrow().pid();
    var all = new ArrayList<>(List.of("nsenter", "--target", Long.toString(init)));
    all.addAll(List.of("--cgroup", "--ipc", "--mount", "--net", "--pid", "--uts"));
    all.addAll(List.of("env", "-i", "PATH=/usr/sbin:/usr/bin", "HOME=/root"));
    all.addAll(List.of(command));
    return all.toArray(String[]::new);
  }

  void saveJournal() throws Exception {
    var journal = file("/var/log/journal");
    if (Files.exists(journal)) {
      new ProcessBuilder("journalctl", "--all", "-o", "short-precise", "-D", journal.toString())
          .redirectErrorStream(true)
          .redirectOutput(Redirect.appendTo(log.toFile()))
          .start()
          .waitFor();
    }
  }
}
