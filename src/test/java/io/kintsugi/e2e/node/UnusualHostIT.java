package io.kintsugi.e2e.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.CommandRunner;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.ReleaseInstallation;
import io.kintsugi.e2e.support.ReleaseInstallation.Server;
import io.kintsugi.e2e.support.SmallDisks;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Runs the release on a host that differs in everything that `docs/reference/host.md` lists.
@Tag("long")
class UnusualHostIT {
  private static final int UID = 54_321;
  private static final int DISKS = 3;
  private static final String SECRET = "s".repeat(32);
  private static final Duration TIMEOUT = Duration.ofSeconds(45);
  private static final String ODD_NAME = "Işık's \"NAS\" $HOME `id` ;a#c%d *[1] 金";

  /// Runs in the test's directory and in new namespaces, before the change of user.
  private static final String HOST =
      """
      root=$PWD
      mount --rbind "$root" "$root"
      restrict() { mount --rbind "$1" "$1"; mount -o "remount,bind,$2" "$1"; }
      restrict "$root/volume" noexec
      for path in /tmp /var/tmp $READ_ONLY; do restrict "$path" ro,noexec; done
      hostname no-such-host.invalid
      cd /usr
      ulimit -n 1024
      umask "$UMASK"
      exec env -u HOME -u USER LOCPATH="$root/locales" \\
        LANG=tr_TR.UTF-8 LC_ALL=tr_TR.UTF-8 LANGUAGE=de LC_TIME=xx_XX TZ=Pacific/Chatham \\
        JAVA_TOOL_OPTIONS="$LANGUAGE_OPTIONS -Duser.timezone=SystemV/EST5" \\
        PGDATA=/none PGHOST=none PGPORT=1 PGUSER=none PGOPTIONS=--none PGSSLMODE=require "$@"
      """;

  @TempDir private Path directory;

  @Test
  void servesAndRestartsWithFullDisksAndWidenedPermissions() throws Exception {
    assertThat(Files.readString(Path.of("/etc/passwd"))).doesNotContain(":" + UID + ":");
    var release = new ReleaseInstallation(directory, UID);
    release.unpackNativeLibraries();
    Files.createDirectory(directory.resolve("locales"));
    run("localedef", "-i", "tr_TR", "-f", "UTF-8", "locales/tr_TR.UTF-8");
    var volume = directory.resolve("volume", ODD_NAME, "x".repeat(250), "y".repeat(250));
    Files.createSymbolicLink(directory.resolve("link"), Files.createDirectories(volume));
    run("chmod", "-R", "a+rwX", "volume");
    Files.write(directory.resolve("large"), NodeS3Client.randomBytes(1, 3 << 20));
    Files.write(directory.resolve("small"), NodeS3Client.randomBytes(2, 1000));

    try (var disks = SmallDisks.mount(directory.resolve(ODD_NAME + "\\?"), DISKS, 200 << 20)) {
      var prefix = new ArrayList<>(disks.commandPrefix(directory));
      prefix.addAll(List.of("unshare", "--mount", "--uts", "bash", "-ec", HOST, "host"));
      release.setCommandPrefix(prefix);

      // The database is created while it could still choose /dev/shm.
      var first = release.start(host("000", "", "-Duser.language=tr"), serve(disks));
      try {
        s3(first, "", "-X", "PUT");
        s3(first, "/LARGE-I", "-T", "large");
        s3(first, "/small", "-T", "small");
        assertServes(first);
        assertThat(first.log()).contains("Database initialized").doesNotContain(" ERROR ");
      } finally {
        first.stop();
      }
      assertThat(run("find", "link/data", "-perm", "/022")).isEmpty();
      assertThat(run("openssl", "x509", "-text", "-in", "link/data/tls/cert.pem"))
          .contains("DNS:no-such-host.invalid");

      run("chmod", "-R", "a+rwX", "link/data");
      run("find", "link/data", "-type", "d", "-exec", "chmod", "g+s", "{}", "+");
      // Like initdb, the reset of the password needs a user name.
      Files.delete(volume.resolve("data/postgres/password"));
      for (int disk = 1; disk <= DISKS; disk++) {
        // The node would write the ballast only with its first garbage collection.
        Files.write(disks.hostPath(disk).resolve("journal/ballast"), new byte[4 << 20]);
        disks.fill(disk, 0);
      }
      var arabic = host("077", "/dev/shm", "-Duser.language=ar -Duser.country=EG");
      var second = release.start(arabic, serve(disks));
      try {
        assertServes(second);
        await().atMost(TIMEOUT).untilAsserted(() -> s3(second, "/LARGE-I", "-X", "DELETE"));
        var certificate = volume.resolve("data/tls/cert.pem").toString();
        var status =
            release.run(
                arabic, "status", "--url", second.printed("http"), "--ca-file", certificate);
        assertThat(status.output())
            .containsIgnoringCase("origins")
            .doesNotContainPattern("\\p{InArabic}");
        assertThat(second.log()).contains("Resetting the database password", "access to secrets");
      } finally {
        second.stop();
      }
    }
    for (var name : List.of("cluster.key", "key-ring", "tls/key.pem", "postgres", "analytics")) {
      var permissions = Files.getPosixFilePermissions(volume.resolve("data", name));
      assertThat(PosixFilePermissions.toString(permissions)).as(name).endsWith("------");
    }
    assertThat(run("find", "link/data", "-maxdepth", "1", "-perm", "/002", "!", "-empty"))
        .isEmpty();
  }

  private static Map<String, String> host(String umask, String readOnly, String languageOptions) {
    return Map.of(
        "UMASK", umask,
        "READ_ONLY", readOnly,
        "LANGUAGE_OPTIONS", languageOptions,
        "KINTSUGI_TOKEN", SECRET,
        "KINTSUGI_ADMIN_TOKEN", SECRET,
        "KINTSUGI_S3_ACCESS_KEY", "admin",
        "KINTSUGI_S3_SECRET_KEY", SECRET);
  }

  private String[] serve(SmallDisks disks) {
    var args = new ArrayList<>(List.of("serve", "--data", directory + "/link/data"));
    args.addAll(List.of("--listen=127.0.0.1", "--http-port=0", "--s3-port=0", "--grpc-port=0"));
    for (int disk = 1; disk <= DISKS; disk++) {
      args.add("disk" + disk + "=" + disks.mountPoint(disk));
    }
    return args.toArray(String[]::new);
  }

  /// Reads the objects, and uses the native libraries of Netty, DuckDB and JNA.
  private void assertServes(Server node) throws Exception {
    assertThat(s3(node, "?list-type=2")).contains("<Key>LARGE-I</Key>", "<Size>1000</Size>");
    s3(node, "/LARGE-I", "-o", "copy");
    assertThat(directory.resolve("copy")).hasSameBinaryContentAs(directory.resolve("large"));
    s3(node, "/small", "-o", "copy");
    assertThat(directory.resolve("copy")).hasSameBinaryContentAs(directory.resolve("small"));
    assertThat(node.log()).contains("TLS enabled engine=OPENSSL");
    await()
        .atMost(TIMEOUT)
        .pollInterval(Duration.ofSeconds(1))
        .untilAsserted(() -> {
          rest(node, "/metrics", "-d", "{\"key\":\"load\",\"value\":75.5}");
          assertThat(rest(node, "/aggregate?metric=load&agg=max&window=1h")).contains("75.5");
          assertThat(rest(node, "/metrics/prometheus")).contains("host_uptime_seconds");
        });
  }

  private String s3(Server node, String path, String... options) throws Exception {
    var signature =
        List.of(
            "--aws-sigv4",
            "aws:amz:us-east-1:s3",
            "-uadmin:" + SECRET,
            "-Hx-amz-content-sha256: UNSIGNED-PAYLOAD");
    return curl(node, node.printed("s3") + "/files" + path, signature, options);
  }

  private String rest(Server node, String path, String... options) throws Exception {
    return curl(node, node.printed("http") + path, List.of("--oauth2-bearer", SECRET), options);
  }

  private String curl(Server node, String url, List<String> credentials, String... options)
      throws Exception {
    var command = new ArrayList<>(List.of("curl", "-sSk", "--fail-with-body", url));
    command.addAll(credentials);
    command.addAll(List.of(options));
    var result = new CommandRunner(directory).run(command.toArray(String[]::new));
    assertThat(result.exitCode()).as("%s: %s%n%s", url, result.output(), node.log()).isZero();
    return result.output();
  }

  private String run(String... command) throws Exception {
    return new CommandRunner(directory).runChecked(command);
  }
}
