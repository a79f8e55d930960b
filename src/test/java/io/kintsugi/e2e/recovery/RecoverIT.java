package io.kintsugi.e2e.recovery;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.sql.TestPostgres;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.OriginMarker;
import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.e2e.support.SimulatedHardware;
import io.kintsugi.storage.driver.SshServer;
import io.kintsugi.tool.recover.RecoverCommand;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;

/// Tests `kintsugi recover` on copies of the disks of one store, whose data directory is gone (G1).
@ExtendWith({NodeLogs.class, SimulatedHardware.class})
@Tag("long")
class RecoverIT {
  private static final List<String> DISKS = List.of("a", "b", "c", "d");
  private static final String SECRET = "a-secret-for-recovery";
  private static final List<String> ENVIRONMENT =
      List.of("env", "KINTSUGI_S3_ACCESS_KEY=recovery", "KINTSUGI_S3_SECRET_KEY=" + SECRET);
  private static final byte[] LARGE = NodeS3Client.randomBytes(1, 400_000);
  private static final byte[] SMALL = NodeS3Client.randomBytes(2, 1_000);
  private static final int KILLED = 137;
  private static final String OTHER_KEY = "5a".repeat(32);

  @TempDir private static Path original;
  private static String refusalOnSameDataDirectory = "";
  private static final List<String> refusalsOnSameDisks = new ArrayList<>();

  @TempDir private Path root;
  private Path data;

  private record Outcome(int exitCode, String output) {}

  @BeforeAll
  static void createStore() throws Exception {
    var disks = new ArrayList<String>();
    for (var id : DISKS) {
      disks.add(id + "=" + Files.createDirectory(original.resolve(id)));
    }
    try (var node = serve(original.resolve("data"), disks);
        var store = client(node)) {
      store.createBucket("photos");
      store.put("photos", "large", LARGE);
      store.put("photos", "small", SMALL);
      store.put("photos", "gone", SMALL);
      store.client().deleteObject(b -> b.bucket("photos").key("gone"));
      refusalOnSameDataDirectory = check(original.resolve("data"), withKey(disks)).output();
      for (var disk : disks) {
        refusalsOnSameDisks.add(check(original.resolve("second"), withKey(List.of(disk))).output());
      }
    }
    // A recovery also looks for each disk at its last path.
    for (var id : DISKS) {
      Files.move(original.resolve(id), original.resolve("pulled-" + id));
    }
  }

  @BeforeEach
  void copyDisks() throws IOException {
    data = root.resolve("data");
    for (var id : DISKS) {
      TestPostgres.copy(original.resolve("pulled-" + id), root.resolve("mount-" + id));
    }
  }

  @Test
  @DisplayName("G1: a lost node is recovered from disks at other paths, after a crash")
  void recoversFromMovedDisksAndServesThemInAnyOrder() throws Exception {
    var before = hashDisks();
    var arguments = withKey(mounts("c", "a", "d", "b"));

    assertThat(recover(arguments, crashAt("rebuild.replayed")).exitCode()).isEqualTo(KILLED);
    var result = recover(arguments);

    assertThat(result.exitCode()).as(result.output()).isZero();
    assertThat(result.output())
        .contains(root.resolve("mount-c") + " is origin c", "Reading the journal")
        .containsPattern("Buckets +1\\b")
        .containsPattern("Objects +2\\s+Object versions +2\\b")
        .endsWith(String.join(" ", mounts("c", "a", "d", "b")));
    assertThat(hashDisks()).isEqualTo(before);
    try (var node = serve(data, mounts("d", "c", "b", "a"))) {
      assertObjectsServed(node);
      var actions = "SELECT action FROM access.audit_entry";
      await().until(() -> new NodeDatabase(data).query(actions).contains("recover"));
    }
  }

  @Test
  void everyInterruptionIsResumedEvenIfDisksMoveAgain() throws Exception {
    var before = hashDisks();
    var arguments = withKey(mounts("a", "b", "c", "d"));
    for (var point : List.of("rebuild.started", "rebuild.replayed")) {
      assertThat(recover(arguments, crashAt(point)).exitCode()).isEqualTo(KILLED);
    }
    assertThat(hashDisks()).isEqualTo(before);
    Files.move(root.resolve("mount-a"), root.resolve("mount-e"));
    Files.move(root.resolve("mount-b"), root.resolve("mount-a"));
    before = hashDisks();
    var moved = mounts("a", "c", "d", "e");

    assertThat(recover(moved, crashAt("rebuild.finished")).exitCode()).isEqualTo(KILLED);
    var result = recover(moved);

    assertThat(result.exitCode()).as(result.output()).isZero();
    assertThat(result.output()).doesNotContain("Missing");
    assertThat(hashDisks()).isEqualTo(before);
    try (var node = serve(data, moved)) {
      assertObjectsServed(node);
    }
  }

  @Test
  void serveWithoutKeyNamesTheCommandAndLeavesNothingBehind() throws Exception {
    var before = hashDisks();

    var output = serveExpectingFailure(List.of());

    assertThat(output)
        .contains("kintsugi recover --key-file FILE")
        .endsWith(String.join(" ", mounts("a", "b", "c", "d")));
    assertThat(data).doesNotExist();
    assertThat(hashDisks()).isEqualTo(before);
  }

  @Test
  void attemptsToServeDoNotSpoilTheRecovery() throws Exception {
    var before = hashDisks();
    TestPostgres.installTemplate(data);
    assertThat(serveExpectingFailure(List.of("env", "KINTSUGI_CLUSTER_KEY=" + OTHER_KEY)))
        .contains("is not the key", "kintsugi recover --key-file FILE");
    assertThat(data.resolve("cluster.key")).doesNotExist();

    Files.copy(original.resolve("data/cluster.key"), data.resolve("cluster.key"));
    try (var node = serve(data, mounts("a", "b", "c", "d"))) {
      assertThat(node.outputLines()).anyMatch(line -> line.startsWith("  kintsugi recover "));
    }

    assertThat(recover(mounts("d", "c", "b", "a")).output()).containsPattern("Objects +2\\b");
    assertThat(hashDisks()).isEqualTo(before);
  }

  @Test
  void recoveryNeedsNoSuperuserOfAnExternalDatabase() throws Exception {
    var arguments = mounts("a", "b", "c", "d");
    arguments.addAll(List.of("--postgres", TestPostgres.freshDatabaseOfOrdinaryRole().revealUri()));

    // The second run has to discard what the first has loaded.
    assertThat(recover(withKey(arguments), crashAt("rebuild.replayed")).exitCode())
        .isEqualTo(KILLED);
    var result = recover(withKey(arguments));

    assertThat(result.exitCode()).as(result.output()).isZero();
    assertThat(result.output()).doesNotContain("permission denied");
    try (var node = serve(data, arguments)) {
      assertObjectsServed(node);
      assertThat(node.logTail()).doesNotContain("permission denied");
    }
  }

  @Test
  void recoversFromRemoteOriginsIntoExternalDatabase() throws Exception {
    try (var ssh = SshServer.start(Files.createDirectory(root.resolve("ssh")))) {
      var toml = new StringBuilder();
      for (var id : DISKS) {
        TestPostgres.copy(original.resolve("pulled-" + id), ssh.data().resolve(id));
        toml.append(
            """
            [[origins]]
            id = '%s'
            kind = 'sftp'
            host = '127.0.0.1'
            port = %d
            user = '%s'
            path = '%s'
            key_file = '%s'
            known_hosts = '%s'
            """
                .formatted(
                    id,
                    ssh.port(),
                    SshServer.USER,
                    ssh.data().resolve(id),
                    ssh.file("user"),
                    ssh.file("known_hosts")));
      }
      var file =
          Files.writeString(
              root.resolve("k.toml"), toml.toString().replace("id = 'a'", "id = 'x'"));
      var database = TestPostgres.freshDatabaseOfOrdinaryRole();
      var options = List.of("--config", file.toString(), "--postgres", database.revealUri());
      var flags = new ArrayList<>(List.of("serve", "--data", data.toString()));
      flags.addAll(options);
      var wrongKey = new ArrayList<>(options);
      wrongKey.add("--key-file=" + Files.writeString(root.resolve("wrong.key"), OTHER_KEY));

      assertThat(
              RunningNode.runExpectingFailure(root, flags.toArray(String[]::new)).lines().getLast())
          .contains("kintsugi recover --key-file FILE")
          .doesNotContain(database.revealUri());
      assertThat(recover(wrongKey).output()).contains("is not the key that the origins");
      assertThat(data.resolve("cluster.key")).doesNotExist();
      assertThat(recover(withKey(options)).output())
          .contains("origin x in the configuration file is origin a");
      Files.writeString(file, toml);
      // The disks were local, but SFTP origins are encrypted by default.
      assertThat(recover(withKey(options)).output())
          .contains("Origin a cannot be read", "set encrypt_at_rest to false");
      Files.writeString(file, toml.toString().replace("kind =", "encrypt_at_rest = false\nkind ="));
      var result = recover(withKey(options));

      assertThat(result.exitCode()).as(result.output()).isZero();
      assertThat(result.output()).containsPattern("Objects +2\\b").doesNotContain("Missing");
    }
  }

  private String serveExpectingFailure(List<String> commandPrefix) throws Exception {
    var flags = new ArrayList<>(List.of("serve", "--data", data.toString()));
    flags.addAll(mounts("a", "b", "c", "d"));
    var result = RunningNode.runExpectingFailure(root, commandPrefix, flags.toArray(String[]::new));
    System.out.println(String.join("\n", result.lines()));
    assertThat(result.exitCode()).isEqualTo(1);
    return String.join("\n", result.lines());
  }

  private static String crashAt(String point) {
    return "-D" + CrashPoint.PROPERTY + "=" + point;
  }

  @Test
  void tooFewDisksAreNamedAndNothingIsWritten() throws Exception {
    var before = hashDisks();

    var result = recover(withKey(mounts("b")));

    assertThat(result.exitCode()).as(result.output()).isEqualTo(1);
    assertThat(result.output())
        .contains("the journal is incomplete", "--accept-gap")
        .contains("a, last at " + original.resolve("a"), "d, last at " + original.resolve("d"));
    assertThat(hashDisks()).isEqualTo(before);
  }

  @Test
  void acceptedGapReportsUnreadableObjects() throws Exception {
    var holder =
        DISKS.stream()
            .filter(id ->
                root.resolve("mount-" + id + "/journal")
                        .toFile()
                        .list((_, name) -> name.contains("-"))
                        .length
                    > 0)
            .findFirst()
            .orElseThrow();
    var arguments = withKey(mounts(holder));
    arguments.add("--accept-gap");

    var result = recover(arguments);

    assertThat(result.exitCode()).as(result.output()).isEqualTo(3);
    assertThat(result.output())
        .containsPattern("Objects that are unreadable until these origins return: [12]");
  }

  @Test
  void configurationFileWorksWithShuffledAndEmptyMountPoints() throws Exception {
    Files.move(root.resolve("mount-b"), root.resolve("lost"));
    Files.move(root.resolve("mount-a"), root.resolve("mount-b"));
    Files.createDirectory(root.resolve("mount-a"));
    var toml = new StringBuilder();
    for (var id : DISKS) {
      toml.append("[[origins]]\nid = '%s'\npath = '%s'\n".formatted(id, mounts(id).getFirst()));
    }
    var config = List.of("--config", Files.writeString(root.resolve("k.toml"), toml).toString());
    var before = hashDisks();
    var preview = withKey(config);
    preview.add("--dry-run");

    assertThat(recover(preview).output()).contains("Nothing was changed", "b, last at");
    assertThat(data.resolve("cluster.key")).doesNotExist();
    var result = recover(withKey(config));

    assertThat(result.exitCode()).as(result.output()).isZero();
    assertThat(result.output()).contains("mount-a is empty", "Every object is readable");
    assertThat(recover(config).output()).contains("There is nothing to recover");
    assertThat(hashDisks()).isEqualTo(before);
    try (var node = serve(data, config)) {
      assertObjectsServed(node);
    }
    assertThat(root.resolve("mount-a")).isEmptyDirectory();
  }

  @Test
  void runningNodeIsRefused() {
    assertThat(refusalOnSameDataDirectory).contains("is running on", "kintsugi rebuild-catalog");
    assertThat(refusalsOnSameDisks)
        .as("also on the disk without an open journal file")
        .allMatch(output -> output.contains("another node is using"));
  }

  @Test
  void missingKeyIsRefused() throws Exception {
    assertRefused(mounts("a", "b"), "the cluster key is missing", "--key-file");
  }

  @Test
  void wrongKeyIsRefused() throws Exception {
    var arguments = mounts("a", "b");
    arguments.add("--key-file=" + Files.writeString(root.resolve("wrong.key"), OTHER_KEY));

    assertRefused(arguments, "wrong.key is not the one that", "mount-a, ");
  }

  @Test
  void emptyMountPointIsRefused() throws Exception {
    Files.createDirectories(root.resolve("mount-e/lost+found"));

    assertRefused(withKey(mounts("a", "e", "f")), "mount-e is empty", "mount-f does not exist");
  }

  @Test
  void sameDiskTwiceIsRefused() throws Exception {
    Files.createSymbolicLink(root.resolve("mount-e"), root.resolve("mount-a"));

    assertRefused(withKey(mounts("a", "b", "e")), "mount-e all hold origin a");
  }

  @Test
  void disksOfTwoStoresAreRefused() throws Exception {
    var marker = new OriginMarker("other", "x", "0".repeat(16), Instant.EPOCH, false, null);
    Files.write(
        Files.createDirectory(root.resolve("mount-x")).resolve(OriginMarker.FILE_NAME),
        marker.encode(ClusterKey.parse(OTHER_KEY)));

    assertRefused(
        withKey(mounts("a", "x", "b")),
        "(matches the key): " + String.join(", ", mounts("a", "b")),
        "store other (needs another key): " + root.resolve("mount-x"));
  }

  private void assertRefused(List<String> arguments, String... messages) throws Exception {
    var before = hashDisks();
    var result = check(data, arguments);
    assertThat(result.exitCode()).isEqualTo(1);
    assertThat(result.output()).contains(messages).doesNotContain(OTHER_KEY);
    assertThat(hashDisks()).isEqualTo(before);
    assertThat(data).doesNotExist();
  }

  private static void assertObjectsServed(RunningNode node) {
    try (var store = client(node)) {
      assertThat(store.get("photos", "large")).isEqualTo(LARGE);
      assertThat(store.get("photos", "small")).isEqualTo(SMALL);
      assertThat(store.find("photos", "gone")).isNull();
      store.put("photos", "new", LARGE);
      store.client().deleteObject(b -> b.bucket("photos").key("new"));
    }
  }

  private List<String> mounts(String... names) {
    return new ArrayList<>(Stream.of(names).map(name -> root + "/mount-" + name).toList());
  }

  private static List<String> withKey(List<String> arguments) {
    var all = new ArrayList<>(List.of("--key-file", original + "/data/cluster.key"));
    all.addAll(arguments);
    return all;
  }

  private static RunningNode serve(Path data, List<String> arguments) {
    var flags = new ArrayList<>(List.of("serve", "--tls=off", "--listen", "127.0.0.1"));
    flags.addAll(arguments);
    return RunningNode.start(data, ENVIRONMENT, flags.toArray(String[]::new));
  }

  private static NodeS3Client client(RunningNode node) {
    return new NodeS3Client(
        node.s3Url(),
        StaticCredentialsProvider.create(AwsBasicCredentials.create("recovery", SECRET)));
  }

  private Outcome recover(List<String> arguments, String... jvmOptions) throws Exception {
    var result = RunningNode.recover(data, arguments, jvmOptions);
    var output = String.join("\n", result.lines());
    System.out.println(output);
    return new Outcome(result.exitCode(), output);
  }

  /// Runs the command in this process, for input that it refuses before it starts a database.
  private static Outcome check(Path data, List<String> arguments) throws InterruptedException {
    var all = new ArrayList<>(List.of("--data", data.toString()));
    all.addAll(arguments);
    var bytes = new ByteArrayOutputStream();
    var out = new PrintStream(bytes, true, UTF_8);
    int exitCode = RecoverCommand.run(out, out, Map.of(), all.toArray(String[]::new));
    System.out.print(bytes.toString(UTF_8));
    return new Outcome(exitCode, bytes.toString(UTF_8));
  }

  /// Includes the modification times of directories, which reveal a file that was created and
  /// removed again.
  private Map<Path, String> hashDisks() throws IOException {
    var hashes = new TreeMap<Path, String>();
    for (var mount : root.toFile().listFiles((_, name) -> name.startsWith("mount-"))) {
      try (var paths = Files.walk(mount.toPath())) {
        for (var path : paths.toList()) {
          int content = Files.isRegularFile(path) ? Arrays.hashCode(Files.readAllBytes(path)) : 0;
          hashes.put(path, content + " " + Files.getLastModifiedTime(path));
        }
      }
    }
    return hashes;
  }
}
