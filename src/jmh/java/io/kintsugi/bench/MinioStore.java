package io.kintsugi.bench;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.kintsugi.common.config.CertificateAuthority;
import java.io.IOException;
import java.net.Inet4Address;
import java.net.NetworkInterface;
import java.net.URI;
import java.net.URLEncoder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.TimeUnit;

/// MinIO with two parity shards and otherwise its default settings, as a side of the comparison.
final class MinioStore implements ComparedStore {
  private static final ObjectMapper JSON = new ObjectMapper();
  static final String ACCESS_KEY = "benchmark";
  static final String SECRET_KEY = UUID.randomUUID().toString();
  static final String MISSING =
      """
      MinIO is missing. Put it on the PATH or set MINIO to the program. To install it:
        micromamba create -p /opt/minio -c conda-forge minio-server
        export MINIO=/opt/minio/bin/minio\
      """;
  private static final int START_SECONDS = 90;

  private final String program;
  private final Path root;
  private final List<Process> processes = new ArrayList<>();
  private final List<BenchS3Client> endpoints = new ArrayList<>();

  MinioStore(String program, Path root, int nodeCount) throws Exception {
    this(program, root, nodeCount, Map.of());
  }

  /// MinIO uses TLS if `root/certs` has `public.crt` and `private.key`.
  MinioStore(String program, Path root, int nodeCount, Map<String, String> settings)
      throws Exception {
    this(program, root, nodeCount, ComparedStore.disksPerNode(nodeCount), settings);
  }

  MinioStore(
      String program, Path root, int nodeCount, int disksPerNode, Map<String, String> settings)
      throws Exception {
    this.program = program;
    this.root = Files.createDirectories(root);
    var ports = BenchCommands.findFreePorts(nodeCount);
    var address =
        nodeCount > 1 && Files.exists(Path.of("/.dockerenv")) ? externalAddress() : "127.0.0.1";
    if (nodeCount > 1) {
      issueCertificate(address);
    }
    var disks = new ArrayList<String>();
    for (int node = 1; node <= nodeCount; node++) {
      var host = nodeCount == 1 ? "" : "https://" + address + ":" + ports.get(node - 1);
      for (int disk = 1; disk <= disksPerNode; disk++) {
        disks.add(host + Files.createDirectories(root.resolve("n" + node + "/disk-" + disk)));
      }
    }
    // The setting allows directories on the root file system.
    var environment = new HashMap<>(Map.of("MINIO_CI_CD", "on"));
    environment.putAll(settings);
    start(address, ports, disks, environment);
  }

  /// Starts one node on directories that each have a file system of their own.
  MinioStore(String program, Path root, List<String> disks) throws Exception {
    this.program = program;
    this.root = root;
    start("127.0.0.1", BenchCommands.findFreePorts(1), disks, Map.of());
  }

  private void start(
      String address, List<Integer> ports, List<String> disks, Map<String, String> settings)
      throws Exception {
    var scheme = Files.exists(root.resolve("certs/public.crt")) ? "https://" : "http://";
    try {
      for (int port : ports) {
        startNode(address + ":" + port, disks, settings);
        var base = URI.create(scheme + address + ":" + port);
        endpoints.add(new BenchS3Client(base, ACCESS_KEY, SECRET_KEY));
      }
      for (var endpoint : endpoints) {
        awaitReady(endpoint);
      }
    } catch (Exception e) {
      close();
      throw e;
    }
  }

  /// In a container, the nodes of a MinIO cluster refuse loopback addresses.
  private static String externalAddress() throws IOException {
    return NetworkInterface.networkInterfaces()
        .flatMap(NetworkInterface::inetAddresses)
        .filter(address -> address instanceof Inet4Address && !address.isLoopbackAddress())
        .findFirst()
        .orElseThrow(() -> new IOException("MinIO needs a network address in a container"))
        .getHostAddress();
  }

  /// With a certificate, MinIO uses TLS on its only port, which serves both nodes and clients.
  private void issueCertificate(String address) throws IOException {
    CertificateAuthority.create(root.resolve("authority"), "Benchmark");
    var authority = CertificateAuthority.load(root.resolve("authority"));
    var issued = authority.issue("minio", CertificateAuthority.Usage.SERVER, List.of(address));
    Files.createDirectories(root.resolve("certs/CAs"));
    Files.writeString(root.resolve("certs/CAs/ca.crt"), authority.certificatePem());
    Files.writeString(root.resolve("certs/public.crt"), issued.certificatePem());
    Files.writeString(root.resolve("certs/private.key"), issued.keyPem());
  }

  private void startNode(String address, List<String> disks, Map<String, String> settings)
      throws IOException {
    var command = new ArrayList<>(List.of(program, "server", "--quiet", "--address", address));
    command.addAll(List.of("--certs-dir", root.resolve("certs").toString()));
    command.addAll(disks);
    var builder =
        new ProcessBuilder(command)
            .redirectErrorStream(true)
            .redirectOutput(ProcessBuilder.Redirect.appendTo(root.resolve("minio.log").toFile()));
    builder
        .environment()
        .putAll(
            Map.of(
                "MINIO_ROOT_USER", ACCESS_KEY,
                "MINIO_ROOT_PASSWORD", SECRET_KEY,
                "MINIO_STORAGE_CLASS_STANDARD", "EC:2",
                "MINIO_BROWSER", "off",
                "MINIO_UPDATE", "off"));
    builder.environment().putAll(settings);
    processes.add(builder.start());
  }

  private void awaitReady(BenchS3Client endpoint) throws Exception {
    long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(START_SECONDS);
    while (true) {
      try {
        endpoint.get("/");
        return;
      } catch (IOException | IllegalStateException e) {
        if (System.nanoTime() > deadline || !processes.stream().allMatch(Process::isAlive)) {
          throw new IllegalStateException(
              "MinIO did not start: " + Files.readString(root.resolve("minio.log")), e);
        }
        TimeUnit.MILLISECONDS.sleep(20);
      }
    }
  }

  @Override
  public String name() {
    return "minio";
  }

  @Override
  public String describe() throws Exception {
    var version = BenchCommands.run(program, "--version").split("\\s+", 4)[2];
    return "%s, EC:2 (%s); default durability: syncs shard and metadata files, not directories"
        .formatted(version, describeLayout());
  }

  @Override
  public List<BenchS3Client> endpoints() {
    return endpoints;
  }

  @Override
  public List<ProcessHandle> servers() {
    return processes.stream().map(Process::toHandle).toList();
  }

  @Override
  public List<ProcessHandle> database() {
    return List.of();
  }

  @Override
  public int warmUpTurns() {
    return 1;
  }

  @Override
  public Path disks() {
    return root.resolve("n1");
  }

  @Override
  public Path shardDirectory(int disk, String bucket) {
    return disks().resolve("disk-" + disk).resolve(bucket);
  }

  /// Does what `mc admin heal --recursive` does.
  @Override
  public void heal(String bucket) throws Exception {
    heal(bucket, false, Duration.ofMillis(20));
  }

  void heal(String bucket, boolean deep, Duration pollInterval) throws Exception {
    var admin = endpoints.getFirst();
    var path = "/minio/admin/v3/heal/" + bucket;
    var settings = "{\"recursive\":true,\"scanMode\":" + (deep ? 2 : 1) + "}";
    var started = admin.call("POST", path, "forceStart=true", settings);
    var token = JSON.readTree(started).get("clientToken").asText();
    var query = "clientToken=" + URLEncoder.encode(token, UTF_8);
    while (true) {
      var status = JSON.readTree(admin.call("POST", path, query, ""));
      switch (status.get("Summary").asText()) {
        case "finished" -> {
          return;
        }
        case "stopped" -> throw new IllegalStateException("MinIO's heal failed: " + status);
        default -> Thread.sleep(pollInterval);
      }
    }
  }

  @Override
  public void reclaimSpace() throws Exception {
    BenchCommands.succeeds(
        "sh", "-c", "rm -rf \"$0\"/disk-*/.minio.sys/tmp/.trash/*", disks().toString());
  }

  @Override
  public void close() {
    processes.forEach(process -> process.destroyForcibly().onExit().join());
  }
}
