package io.kintsugi.storage.driver;

import io.kintsugi.common.s3client.S3DriverSettings;
import io.kintsugi.core.Secret;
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
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;

/// Runs a third-party S3 server as a child process on loopback, with a bucket named `origin`.
public final class ExternalS3Server implements AutoCloseable {
  public static final String BUCKET = "origin";
  public static final String ACCESS_KEY = "S3RVER";
  public static final String SECRET_KEY = "S3RVER";
  private static final Duration START_TIMEOUT = Duration.ofSeconds(60);
  private static final Path DIRECTORY = Path.of("target", "servers").toAbsolutePath();

  private final Process process;
  private final Path log;
  private final int port;

  private ExternalS3Server(Path directory, int port, List<String> command) throws Exception {
    this.port = port;
    log = directory.resolve("server.log");
    process =
        new ProcessBuilder(command)
            .redirectErrorStream(true)
            .redirectOutput(log.toFile())
            .directory(directory.toFile())
            .start();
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
            file.toString()));
  }

  /// Starts s3rver, a lenient and incomplete S3 implementation.
  public static ExternalS3Server startS3rver(Path directory) throws Exception {
    int port = freePort();
    var data = Files.createDirectories(directory.resolve("data"));
    var script =
        requireInstalled(
            "s3rver/node_modules/s3rver/bin/s3rver.js",
            "npm install --prefix target/servers/s3rver s3rver@3.7.1");
    return new ExternalS3Server(
        directory,
        port,
        List.of(
            "node",
            // s3rver encrypts continuation tokens with a legacy cipher.
            "--openssl-legacy-provider",
            script.toString(),
            "-a",
            "127.0.0.1",
            "-p",
            Integer.toString(port),
            "-d",
            data.toString(),
            "--configure-bucket",
            BUCKET));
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
    return S3DriverSettings.of(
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
