package io.kintsugi.bench;

import static io.kintsugi.bench.RowInputs.KIB;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.Callable;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/// Starts and stops the two servers of [EverydayBenchmark], each with eight directories and two
/// parity shards.
@NullMarked
final class EverydayServers implements AutoCloseable {
  private final CleanupStack cleanup = new CleanupStack();
  private final List<EverydaySide> sides = new ArrayList<>();
  private final List<TurnCost> startCosts = new ArrayList<>();
  private final Path root;
  private final InputChooser chooser;

  EverydayServers(Path parent, InputChooser chooser) throws IOException {
    this.chooser = chooser;
    root = Files.createTempDirectory(parent.toAbsolutePath(), "kintsugi-bench");
    cleanup.push(() -> BenchCommands.run("rm", "-rf", root.toString()));
    // Under root, PostgreSQL runs as another user.
    Files.setPosixFilePermissions(root, PosixFilePermissions.fromString("rwx--x--x"));
  }

  /// @param peerLauncher the `bin/kintsugi` of another build, or null for MinIO
  void start(boolean tls, @Nullable String peerLauncher) throws Exception {
    // Keeps the loading of the client's classes out of the time of a start.
    BenchS3Client.httpClientBuilder().build().close();
    var body = Payload.random(4 * KIB);
    var settings = new HashMap<>(Map.of("KINTSUGI_GC_GRACE", "1s"));
    if (tls) {
      settings.putAll(Map.of("KINTSUGI_TLS", "on", "KINTSUGI_TLS_NAMES", "127.0.0.1"));
    }
    add(() -> new KintsugiStore("kintsugi", "bin/kintsugi", root.resolve("ours"), settings), body);
    if (peerLauncher == null) {
      add(() -> startMinio(tls), body);
    } else {
      add(() -> new KintsugiStore("peer", peerLauncher, root.resolve("peer"), settings), body);
    }
    ours().pairWith(peer());
  }

  private void add(Callable<ComparedStore> launch, Payload firstObject) throws Exception {
    long startNanos = System.nanoTime();
    var store = launch.call();
    cleanup.push(store::close);
    var side = new EverydaySide(store, chooser, root.resolve(store.name() + "-files"));
    cleanup.push(side::close);
    side.s3().call("PUT", "first");
    side.s3().call("PUT", "first/object", firstObject);
    startCosts.add(TurnCost.sinceLaunch(store, System.nanoTime() - startNanos));
    sides.add(side);
  }

  private ComparedStore startMinio(boolean tls) throws Exception {
    var directory = root.resolve("peer");
    if (tls) {
      var certificates = Files.createDirectories(directory.resolve("certs"));
      var certificate = certificateOf(ours().store());
      Files.copy(certificate, certificates.resolve("public.crt"));
      Files.copy(certificate.resolveSibling("key.pem"), certificates.resolve("private.key"));
    }
    var key = UUID.randomUUID().toString().replace("-", "").getBytes(UTF_8);
    var settings =
        Map.of(
            "MINIO_SCANNER_SPEED",
            "slowest",
            "MINIO_KMS_SECRET_KEY",
            "key:" + Base64.getEncoder().encodeToString(key));
    return new MinioStore(System.getenv("MINIO"), directory, 1, settings);
  }

  /// Returns the self-signed certificate of a server that uses TLS.
  static Path certificateOf(ComparedStore store) {
    return store
        .disks()
        .resolveSibling(store instanceof KintsugiStore ? "tls/cert.pem" : "certs/public.crt");
  }

  EverydaySide ours() {
    return sides.getFirst();
  }

  EverydaySide peer() {
    return sides.get(1);
  }

  /// Returns the cost from the launch of a side to its first object.
  TurnCost startCost(EverydaySide side) {
    return startCosts.get(sides.indexOf(side));
  }

  boolean areRunning() {
    return sides.size() == 2
        && sides.stream().allMatch(side -> side.store().servers().getFirst().isAlive());
  }

  @Override
  public synchronized void close() {
    cleanup.close();
  }
}
