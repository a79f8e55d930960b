package io.kintsugi.storage.driver;

import static org.awaitility.Awaitility.await;

import io.kintsugi.common.s3client.S3DriverSettings;
import io.kintsugi.core.Secret;
import io.kintsugi.testing.S3SettingsBuilder;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.core.exception.SdkException;
import software.amazon.awssdk.http.urlconnection.UrlConnectionHttpClient;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.s3.S3Client;

/// Runs a third-party S3 server as a child process on loopback, with a bucket named `origin`.
public final class ExternalS3Server implements AutoCloseable {
  public static final String BUCKET = "origin";
  // Garage requires keys of this form.
  public static final String ACCESS_KEY = "GK0123456789abcdef01234567";
  public static final String SECRET_KEY = "fedcba9876543210".repeat(4);
  private static final Duration START_TIMEOUT = Duration.ofSeconds(60);
  private static final Path DIRECTORY = Path.of("target", "servers").toAbsolutePath();

  private final Process process;
  private final Path log;
  private final int port;

  private ExternalS3Server(
      Path directory, int port, List<String> command, Map<String, String> variables)
      throws Exception {
    this.port = port;
    log = Files.createDirectories(directory).resolve("server.log");
    var builder =
        new ProcessBuilder(command)
            .redirectErrorStream(true)
            .redirectOutput(log.toFile())
            .directory(directory.toFile());
    builder.environment().keySet().removeIf(name -> name.matches("(AWS|MINIO|WEED|GARAGE)_.*"));
    builder.environment().putAll(variables);
    process = builder.start();
    Runtime.getRuntime().addShutdownHook(new Thread(process::destroyForcibly));
    awaitReady();
  }

  /// Starts S3Proxy, which verifies signatures and follows S3 closely.
  ///
  /// @param lines additional configuration properties
  public static ExternalS3Server startS3Proxy(Path directory, String... lines) throws Exception {
    return startS3Proxy(directory, freePort(), SECRET_KEY, lines);
  }

  /// Restarts the server with the same port and data but another secret key.
  public ExternalS3Server restartWithSecret(String secret) throws Exception {
    kill();
    return startS3Proxy(Objects.requireNonNull(log.getParent()), port, secret);
  }

  private static ExternalS3Server startS3Proxy(
      Path directory, int port, String secret, String... lines) throws Exception {
    var data = Files.createDirectories(directory.resolve("data"));
    Files.createDirectories(data.resolve(BUCKET));
    var properties =
        new ArrayList<>(
            List.of(
                "s3proxy.authorization=aws-v2-or-v4",
                "s3proxy.endpoint=http://127.0.0.1:" + port,
                "s3proxy.identity=" + ACCESS_KEY,
                "s3proxy.credential=" + secret,
                "jclouds.provider=filesystem-nio2",
                "jclouds.identity=local",
                "jclouds.credential=local",
                "jclouds.filesystem.basedir=" + data));
    properties.addAll(Arrays.asList(lines));
    var file = Files.write(directory.resolve("s3proxy.conf"), properties);
    return new ExternalS3Server(
        directory,
        port,
        List.of(
            Path.of(System.getProperty("java.home"), "bin", "java").toString(),
            "-Xmx256m",
            "-XX:TieredStopAtLevel=1",
            "-jar",
            requireInstalled("s3proxy.jar", "run mvn verify to download it").toString(),
            "--properties",
            file.toString()),
        Map.of());
  }

  /// Starts MinIO with its default settings.
  public static ExternalS3Server startMinio(Path directory) throws Exception {
    int port = freePort();
    var command =
        List.of(
            findProgram("minio", "minio"),
            "server",
            "--quiet",
            "--address=127.0.0.1:" + port,
            "--certs-dir=certs",
            "data");
    var variables =
        Map.of(
            "MINIO_ROOT_USER", ACCESS_KEY,
            "MINIO_ROOT_PASSWORD", SECRET_KEY,
            "MINIO_BROWSER", "off",
            "MINIO_UPDATE", "off",
            "MINIO_CALLHOME_ENABLE", "off");
    return new ExternalS3Server(directory, port, command, variables).createBucket();
  }

  /// Starts all services of SeaweedFS in one process, with their default settings.
  static ExternalS3Server startSeaweedFs(Path directory) throws Exception {
    int port = freePort();
    var command = new ArrayList<>(List.of(findProgram("seaweedfs", "weed"), "server", "-s3"));
    command.addAll(List.of("-dir=.", "-ip=127.0.0.1", "-master.telemetry=false"));
    command.addAll(List.of("-s3.port=" + port, "-s3.port.grpc=" + freePort()));
    command.add("-s3.port.iceberg=0");
    for (var service : List.of("master", "volume", "filer")) {
      command.add("-" + service + ".port=" + freePort());
      command.add("-" + service + ".port.grpc=" + freePort());
    }
    // The default of eight volumes suffices only for the server's own metadata.
    command.add("-volume.max=32");
    var variables = Map.of("AWS_ACCESS_KEY_ID", ACCESS_KEY, "AWS_SECRET_ACCESS_KEY", SECRET_KEY);
    return new ExternalS3Server(directory, port, command, variables).createBucket();
  }

  /// Starts Garage as in its quick start. Its region is `garage`.
  static ExternalS3Server startGarage(Path directory) throws Exception {
    int port = freePort();
    var config =
        """
        metadata_dir = "%1$s/meta"
        data_dir = "%1$s/data"
        db_engine = "sqlite"
        replication_factor = 1
        rpc_bind_addr = "127.0.0.1:%2$d"
        rpc_public_addr = "127.0.0.1:%2$d"
        rpc_secret = "%3$s"
        [s3_api]
        s3_region = "garage"
        api_bind_addr = "127.0.0.1:%4$d"
        """
            .formatted(directory, freePort(), SECRET_KEY, port);
    var file = Files.writeString(directory.resolve("garage.toml"), config);
    var garage = findProgram("garage", "garage");
    var command = List.of(garage, "-c", file.toString(), "server");
    var server = new ExternalS3Server(directory, port, command, Map.of("RUST_LOG", "warn"));
    var node = HexFormat.of().formatHex(Files.readAllBytes(directory.resolve("meta/node_key.pub")));
    for (var step :
        List.of(
            "layout assign -z home -c 10G " + node,
            "layout apply --version 1",
            "key import --yes " + ACCESS_KEY + " " + SECRET_KEY,
            "bucket create " + BUCKET,
            "bucket allow --read --write --owner " + BUCKET + " --key " + ACCESS_KEY)) {
      var arguments = new ArrayList<>(List.of(garage, "-c", file.toString()));
      arguments.addAll(List.of(step.split(" ")));
      ServerProcess.run("", arguments.toArray(String[]::new));
    }
    return server;
  }

  /// A server may accept connections before it is ready for requests.
  private ExternalS3Server createBucket() {
    try (var client = newClient()) {
      await()
          .atMost(START_TIMEOUT)
          .ignoreExceptionsInstanceOf(SdkException.class)
          .untilAsserted(() -> client.createBucket(request -> request.bucket(BUCKET)));
    }
    return this;
  }

  /// Returns a client with all rights, which the caller must close.
  public S3Client newClient() {
    return S3Client.builder()
        .endpointOverride(endpoint())
        .region(Region.US_EAST_1)
        .forcePathStyle(true)
        .httpClientBuilder(UrlConnectionHttpClient.builder())
        .credentialsProvider(
            StaticCredentialsProvider.create(AwsBasicCredentials.create(ACCESS_KEY, SECRET_KEY)))
        .build();
  }

  /// Looks on the `PATH`, and then in the environment that `bin/verify` installs.
  private static String findProgram(String environment, String name) {
    return Stream.of(System.getenv("PATH").split(":"))
        .map(directory -> Path.of(directory, name).toAbsolutePath())
        .filter(Files::isExecutable)
        .findFirst()
        .orElseGet(() -> requireInstalled(environment + "/bin/" + name, "see bin/verify --help"))
        .toString();
  }

  private static Path requireInstalled(String name, String hint) {
    var path = DIRECTORY.resolve(name);
    if (!Files.exists(path)) {
      throw new AssertionError(path + " is missing: " + hint);
    }
    return path;
  }

  public static int freePort() throws IOException {
    try (var socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      return socket.getLocalPort();
    }
  }

  private void awaitReady() throws Exception {
    long end = System.nanoTime() + START_TIMEOUT.toNanos();
    try (var http = HttpClient.newHttpClient()) {
      while (System.nanoTime() < end && process.isAlive()) {
        try {
          http.send(HttpRequest.newBuilder(endpoint()).build(), BodyHandlers.discarding());
          return;
        } catch (IOException e) {
          // Not ready yet.
          process.waitFor(50, TimeUnit.MILLISECONDS);
        }
      }
    }
    close();
    throw new AssertionError("The S3 server did not start:\n" + Files.readString(log));
  }

  public URI endpoint() {
    return URI.create("http://127.0.0.1:" + port);
  }

  public int port() {
    return port;
  }

  public S3DriverSettings settings(String prefix) {
    return settings(endpoint(), prefix);
  }

  public static S3DriverSettings settings(URI endpoint, String prefix) {
    return S3SettingsBuilder.defaults(
        endpoint, BUCKET, prefix, new Secret(ACCESS_KEY), new Secret(SECRET_KEY));
  }

  public Path bucketDirectory() {
    return log.resolveSibling("data").resolve(BUCKET);
  }

  /// Creates a zero-filled file with `marked` at the given offsets.
  static void createSparseFile(Path path, long sizeBytes, long[] markerOffsets) throws IOException {
    try (var file = new RandomAccessFile(path.toFile(), "rw")) {
      file.setLength(sizeBytes);
      for (long offset : markerOffsets) {
        file.seek(offset);
        file.write("marked".getBytes(StandardCharsets.UTF_8));
      }
    }
  }

  public String log() throws IOException {
    return Files.readString(log);
  }

  public boolean isAlive() {
    return process.isAlive();
  }

  public void kill() throws InterruptedException {
    process.destroyForcibly().waitFor();
  }

  @Override
  public void close() {
    process.destroyForcibly().onExit().join();
  }
}
