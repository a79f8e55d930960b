package io.kintsugi.bench;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.TimeUnit;

/// One SeaweedFS server with its default durability, as a side of the comparison. It keeps one copy
/// and does not sync it, so it does far less work than the other sides.
final class SeaweedStore implements ComparedStore {
  private static final String ACCESS_KEY = "benchmark";
  private static final String SECRET_KEY = UUID.randomUUID().toString();
  private static final List<String> SERVICES = List.of("s3", "master", "volume", "filer");
  private static final int START_SECONDS = 90;

  private final String program;
  private final Path root;
  private final Process process;
  private final BenchS3Client endpoint;

  SeaweedStore(String program, Path root) throws Exception {
    this.program = program;
    this.root = Files.createDirectories(root);
    var identities =
        """
        {"identities": [{"name": "benchmark", "actions": ["Admin", "Read", "Write", "List"],
          "credentials": [{"accessKey": "%s", "secretKey": "%s"}]}]}
        """
            .formatted(ACCESS_KEY, SECRET_KEY);
    var command = new ArrayList<>(List.of(program, "server", "-ip=127.0.0.1", "-s3"));
    command.add("-dir=" + Files.createDirectories(disks()));
    command.add("-s3.config=" + Files.writeString(root.resolve("s3.json"), identities));
    // Each bucket takes several volumes, and the default allows eight in all.
    command.addAll(List.of("-volume.max=1000", "-s3.port.iceberg=0"));
    var ports = BenchCommands.findFreePorts(2 * SERVICES.size());
    for (int i = 0; i < SERVICES.size(); i++) {
      command.add("-%s.port=%d".formatted(SERVICES.get(i), ports.get(2 * i)));
      command.add("-%s.port.grpc=%d".formatted(SERVICES.get(i), ports.get(2 * i + 1)));
    }
    endpoint =
        new BenchS3Client(
            URI.create("http://127.0.0.1:" + ports.getFirst()), ACCESS_KEY, SECRET_KEY);
    process =
        new ProcessBuilder(command)
            .directory(root.toFile())
            .redirectErrorStream(true)
            .redirectOutput(root.resolve("weed.log").toFile())
            .start();
    try {
      awaitReady();
    } catch (Exception e) {
      close();
      throw e;
    }
  }

  private void awaitReady() throws Exception {
    long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(START_SECONDS);
    while (true) {
      try {
        endpoint.get("/");
        return;
      } catch (IOException | IllegalStateException e) {
        if (System.nanoTime() > deadline || !process.isAlive()) {
          throw new IllegalStateException(
              "SeaweedFS did not start: " + Files.readString(root.resolve("weed.log")), e);
        }
        TimeUnit.MILLISECONDS.sleep(200);
      }
    }
  }

  @Override
  public String name() {
    return "seaweedfs";
  }

  @Override
  public String describe() throws Exception {
    return BenchCommands.run(program, "version").lines().findFirst().orElseThrow()
        + "; one copy, no erasure coding, no fsync";
  }

  @Override
  public List<BenchS3Client> endpoints() {
    return List.of(endpoint);
  }

  @Override
  public List<ProcessHandle> servers() {
    return List.of(process.toHandle());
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
    return root.resolve("data");
  }

  @Override
  public Path shardDirectory(int disk, String bucket) {
    throw new UnsupportedOperationException("SeaweedFS keeps one copy");
  }

  @Override
  public void heal(String bucket) {
    throw new UnsupportedOperationException("SeaweedFS keeps one copy");
  }

  @Override
  public void close() {
    process.destroyForcibly().onExit().join();
  }
}
