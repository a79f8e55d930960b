package io.kintsugi.e2e.tree;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.CommandRunner;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.storage.driver.SshServer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Mounts a tree (SFTP and local origins from the configuration file) and a regular bucket with
/// rclone and FUSE (B11, B12).
@ExtendWith(NodeLogs.class)
class MountIT {
  private static final String TREE = "family";
  private static final int MIB = 1 << 20;
  private static final int FILM_MIB = 64;
  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  /// Reads a file in 1 MiB blocks and pauses after a quarter of it until the file `go` exists.
  private static final String SLOW_READER =
      """
      exec 3< "$1"
      i=0
      while [ $i -lt 64 ]; do
        dd bs=1M count=1 iflag=fullblock status=none <&3 || exit 1
        i=$((i + 1))
        sleep 0.02
        if [ $i = 16 ]; then
          : > "$2/waits"
          while [ ! -e "$2/go" ]; do sleep 0.05; done
        fi
      done
      """;

  @TempDir private static Path temp;
  private static Path localDir;
  private static byte[] film;
  private static SshServer sftpServer;
  private static RunningNode node;

  @BeforeAll
  static void start() throws Exception {
    film = NodeS3Client.randomBytes(12, FILM_MIB * MIB);
    localDir = temp.resolve("far");
    Files.createDirectories(localDir.resolve("deep"));
    Files.write(localDir.resolve("film.mkv"), film);
    Files.writeString(localDir.resolve("deep/notes.txt"), "notes");
    sftpServer = SshServer.start(Files.createDirectories(temp.resolve("ssh")));
    Files.write(sftpServer.data().resolve("film.mkv"), film);
    Files.writeString(sftpServer.data().resolve("box-only.txt"), "box");
    var data = Files.createDirectories(temp.resolve("data"));
    var toml =
        """
        [[origins]]
        id = "far"
        role = "files"
        path = "%s"
        [[origins]]
        id = "box"
        role = "files"
        origin_type = "sftp"
        host = "127.0.0.1"
        port = %d
        user = "%s"
        path = "%s"
        key_file = "%s"
        known_hosts = "%s"
        """
            .formatted(
                localDir,
                sftpServer.port(),
                SshServer.USER,
                sftpServer.data(),
                sftpServer.file("user"),
                sftpServer.file("known_hosts"));
    var file = Files.writeString(data.resolve("kintsugi.toml"), toml);
    node = RunningNode.start(data, "--config", file.toString(), "--origins", "2");
    node.rest()
        .put(
            "/api/v1/trees/" + TREE,
            """
            {"sources": [{"origin": "box", "priority": 5}, {"origin": "far", "priority": 10}],
             "partial_listings": true}
            """);
  }

  @AfterAll
  static void stop() {
    node.close();
    sftpServer.close();
  }

  private static CommandRunner command() {
    return new CommandRunner(temp);
  }

  private static void awaitMatchingReplicas() {
    await("both copies of the film are known to be the same")
        .atMost(TIMEOUT)
        .until(() -> {
          var found = node.rest().get("/api/v1/trees/" + TREE + "/file?key=film.mkv");
          return found.toString().contains("\"chosen\"") && found.toString().contains("\"same\"");
        });
  }

  private static String listRecursively(MountedBucket bucket) throws Exception {
    return command().runChecked("ls", "-R", bucket.directory().toString());
  }

  @Test
  @DisplayName("B12: a read from a mounted tree continues when the preferred origin fails")
  @Tag("long")
  void readContinuesWhenPreferredOriginFails() throws Exception {
    awaitMatchingReplicas();
    try (var bucket = MountedBucket.mount(node, TREE, "--refresh", "1s")) {
      assertThat(bucket.childCommandLines()).contains("rclone mount").doesNotContain("secret");
      assertThat(listRecursively(bucket)).contains("film.mkv", "box-only.txt", "deep", "notes.txt");
      var touched = command().run("touch", bucket.directory().resolve("new").toString());
      assertThat(touched.output()).contains("Read-only file system");

      var read = temp.resolve("read");
      var reader =
          new ProcessBuilder(
                  "sh",
                  "-c",
                  SLOW_READER,
                  "reader",
                  bucket.directory().resolve("film.mkv").toString(),
                  temp.toString())
              .redirectOutput(read.toFile())
              .redirectError(temp.resolve("reader.log").toFile())
              .start();
      await("a quarter is read").atMost(TIMEOUT).until(() -> Files.exists(temp.resolve("waits")));
      sftpServer.kill();
      Files.createFile(temp.resolve("go"));
      assertThat(reader.waitFor(TIMEOUT.toSeconds(), TimeUnit.SECONDS))
          .as("reader finished")
          .isTrue();
      assertThat(reader.exitValue()).as(Files.readString(temp.resolve("reader.log"))).isZero();
      assertThat(Files.readAllBytes(read)).isEqualTo(film);
      await("failover logged")
          .atMost(TIMEOUT)
          .until(() -> node.logTail().contains("Read failed over: from=box to=far path=film.mkv"));

      // Listings must not block on the unreachable origin.
      await("SFTP-only file is no longer listed")
          .atMost(TIMEOUT)
          .until(() -> !listRecursively(bucket).contains("box-only.txt"));
      assertThat(listRecursively(bucket)).contains("film.mkv", "notes.txt");
      sftpServer.restart();
      await("SFTP origin recovered")
          .atMost(TIMEOUT)
          .until(() -> listRecursively(bucket).contains("box-only.txt"));

      bucket.terminate();
      bucket.awaitExit(TIMEOUT);
      assertThat(bucket.isMounted()).isFalse();
      await("child processes exited").atMost(TIMEOUT).until(bucket::childrenExited);
    }
  }

  @Test
  @DisplayName("B12: a regular bucket can be mounted for writing and unmounted")
  void writesToRegularBucketAndUnmounts() throws Exception {
    try (var store = new NodeS3Client(node.s3Url())) {
      store.createBucket("plain");
      store.put("plain", "old/report.txt", "a report".getBytes(UTF_8));
      try (var bucket = MountedBucket.mount(node, "plain", "--writes")) {
        var directory = bucket.directory();
        assertThat(command().runChecked("cat", directory.resolve("old/report.txt").toString()))
            .isEqualTo("a report");
        var source = Files.write(temp.resolve("source"), NodeS3Client.randomBytes(3, 3 * MIB));
        command().runChecked("cp", source.toString(), directory.resolve("copy").toString());
        await("file uploaded")
            .atMost(TIMEOUT)
            .untilAsserted(() ->
                assertThat(store.find("plain", "copy"))
                    .isEqualTo(NodeS3Client.randomBytes(3, 3 * MIB)));
        command().runChecked("rm", directory.resolve("old/report.txt").toString());
        assertThat(store.find("plain", "old/report.txt")).isNull();
        // Closed files must be uploaded before the unmount completes.
        command().runChecked("cp", source.toString(), directory.resolve("last").toString());
        var output = command().runChecked(MountedBucket.command("unmount", directory.toString()));
        assertThat(output).contains("unmounted " + directory);
        assertThat(bucket.awaitExit(TIMEOUT)).as(bucket.output()).isZero();
        assertThat(bucket.isMounted()).isFalse();
        await("child processes exited").atMost(TIMEOUT).until(bucket::childrenExited);
        assertThat(store.get("plain", "last")).isEqualTo(NodeS3Client.randomBytes(3, 3 * MIB));
      }
    }
  }

  @Test
  @DisplayName("B12: killing the mount command removes the mount")
  @Tag("long")
  void killingCommandRemovesMount() throws Exception {
    try (var bucket = MountedBucket.mount(node, TREE)) {
      assertThat(listRecursively(bucket)).contains("film.mkv");
      bucket.kill();
      await("unmounted and child processes exited")
          .atMost(TIMEOUT)
          .until(() -> !bucket.isMounted() && bucket.childrenExited());
    }
  }

  @Test
  @DisplayName("B12: killing the mount command removes a busy mount")
  void killingCommandRemovesBusyMount() throws Exception {
    try (var bucket = MountedBucket.mount(node, TREE)) {
      var busyProcess = bucket.startBusyProcess();
      try {
        assertThat(busyProcess.getInputStream().read())
            .as("process entered the mount")
            .isEqualTo('i');
        bucket.kill();
        await("unmounted and child processes exited")
            .atMost(TIMEOUT)
            .until(() -> !bucket.isMounted() && bucket.childrenExited());
      } finally {
        busyProcess.destroyForcibly().waitFor();
      }
    }
  }

  @Test
  @DisplayName("B12: mount errors state the cause and a fix")
  void reportsMountErrors() throws Exception {
    var empty = Files.createDirectory(temp.resolve("empty")).toString();
    var withoutRclone =
        command()
            .withEnv("PATH", "/no/such/folder")
            .run(MountedBucket.command("mount", TREE, empty, "--url", node.httpUrl()));
    assertThat(withoutRclone.exitCode()).isEqualTo(1);
    assertThat(withoutRclone.output()).contains("apt-get install rclone fuse3");
    var unknown =
        command().run(MountedBucket.command("mount", "nothing", empty, "--url", node.httpUrl()));
    assertThat(unknown.exitCode()).isEqualTo(1);
    assertThat(unknown.output()).contains("bucket nothing not found", "kintsugi trees");
    var wrongSecret =
        command()
            .withEnv("KINTSUGI_S3_SECRET_KEY", "another")
            .run(MountedBucket.command("mount", TREE, empty, "--url", node.httpUrl()));
    assertThat(wrongSecret.exitCode()).isEqualTo(1);
    assertThat(wrongSecret.output())
        .contains("rejected the S3 credentials")
        .doesNotContain("another");
    var writer =
        command()
            .run(MountedBucket.command("mount", TREE, empty, "--writes", "--url", node.httpUrl()));
    assertThat(writer.output()).contains("is read-only");
  }
}
