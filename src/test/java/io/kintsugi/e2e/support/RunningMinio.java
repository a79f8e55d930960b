package io.kintsugi.e2e.support;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.tool.cli.CliResult;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;

/// A real MinIO. Needs `minio` and MinIO's `mc` on the PATH.
public final class RunningMinio implements AutoCloseable {
  public static final String ROOT = "minio-root";

  private final Path work;
  private final String url;
  private final List<String> commandPrefix;
  private final List<Path> drives;
  private Process process;

  /// Starts one with a single drive.
  public RunningMinio(Path work) throws IOException {
    this(work, List.of(), List.of(work.resolve("minio")));
  }

  /// Starts one through a wrapper command, such as `nsenter`.
  public RunningMinio(Path work, List<String> commandPrefix, List<Path> drives) throws IOException {
    this.work = work;
    this.commandPrefix = commandPrefix;
    this.drives = drives;
    url = "http://127.0.0.1:" + freePort();
    process = launch();
  }

  public static int freePort() throws IOException {
    try (var socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      return socket.getLocalPort();
    }
  }

  public static String secretOf(String user) {
    return user + "-secret-key";
  }

  public static NodeS3Client connect(String url, String user) {
    return new NodeS3Client(
        url, StaticCredentialsProvider.create(AwsBasicCredentials.create(user, secretOf(user))));
  }

  /// Runs commands in which the alias `s` is the server at this URL.
  public static CommandRunner.Result shell(Path work, String url, String user, String script)
      throws Exception {
    return new CommandRunner(work)
        .withEnv("HOME", work.toString())
        .withEnv("MC_HOST_s", url.replace("//", "//" + user + ":" + secretOf(user) + "@"))
        .withEnv("MINIO_URL", url)
        .withEnv("MINIO_ROOT_USER", ROOT)
        .withEnv("MINIO_ROOT_PASSWORD", secretOf(ROOT))
        .withEnv("APP_SECRET_KEY", secretOf("app"))
        .withEnv("INIT", Path.of("src/test/resources/minio-init.sh").toAbsolutePath().toString())
        .run("sh", "-ec", "cd \"$HOME\"; exec 2>&1; " + script);
  }

  /// Like [#shell] for the root user. Fails unless all commands succeed.
  public static String administer(Path work, String url, String script) throws Exception {
    var result = shell(work, url, ROOT, script);
    assertThat(result.exitCode()).as("%s: %s", script, result).isZero();
    return result.output();
  }

  /// Starts a node with MinIO's root user as its configured key.
  public static RunningNode startReplacement(Path data, int s3Port) {
    var command =
        List.of(
            "env",
            "KINTSUGI_ADMIN_TOKEN=" + secretOf("dashboard"),
            "KINTSUGI_S3_ACCESS_KEY=" + ROOT,
            "KINTSUGI_S3_SECRET_KEY=" + secretOf(ROOT),
            "KINTSUGI_TLS=off");
    return RunningNode.start(
        data,
        command,
        "serve",
        "--listen=127.0.0.1",
        "--origins=3",
        "--grpc-port=0",
        "--http-port",
        "0",
        "--s3-port",
        Integer.toString(s3Port));
  }

  /// Runs a command against a node of [#startReplacement], with the root user's key for the source.
  public static CliResult cli(RunningNode node, String command) {
    var result =
        CliResult.run(
            Map.of(
                "KINTSUGI_URL",
                node.httpUrl(),
                "KINTSUGI_TOKEN",
                secretOf("dashboard"),
                "KINTSUGI_SOURCE_ACCESS_KEY",
                ROOT,
                "KINTSUGI_SOURCE_SECRET_KEY",
                secretOf(ROOT)),
            command.split(" ", -1));
    System.out.println("$ kintsugi " + command + "\n" + result.err() + result.out());
    return result;
  }

  private Process launch() throws IOException {
    var command = new ArrayList<>(commandPrefix);
    command.addAll(List.of("minio", "server", "--address", URI.create(url).getAuthority()));
    command.addAll(List.of("--certs-dir", work.resolve("certs").toString()));
    drives.forEach(drive -> command.add(drive.toString()));
    var builder =
        new ProcessBuilder(command)
            .redirectErrorStream(true)
            .redirectOutput(work.resolve("minio.log").toFile());
    builder
        .environment()
        .putAll(
            Map.of(
                "MINIO_ROOT_USER",
                ROOT,
                "MINIO_ROOT_PASSWORD",
                secretOf(ROOT),
                "MINIO_KMS_SECRET_KEY",
                "key:" + Base64.getEncoder().encodeToString(new byte[32]),
                "MINIO_CI_CD",
                "on",
                "MINIO_BROWSER",
                "off",
                "MINIO_UPDATE",
                "off"));
    var started = builder.start();
    await()
        .atMost(Duration.ofSeconds(60))
        .until(() -> shell(work, url, ROOT, "mc ls s").exitCode() == 0);
    return started;
  }

  public String url() {
    return url;
  }

  public Path drive() {
    return drives.getFirst();
  }

  public String run(String script) throws Exception {
    return administer(work, url, script);
  }

  public void restart() throws IOException {
    close();
    process = launch();
  }

  @Override
  public void close() {
    process.destroyForcibly().onExit().join();
  }
}
