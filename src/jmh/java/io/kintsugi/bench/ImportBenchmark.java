package io.kintsugi.bench;

import io.vertx.core.json.JsonObject;
import java.net.http.HttpRequest.BodyPublishers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;

/// Compares `kintsugi import`, with and without `--move`, with `mc mirror`, from the same MinIO
/// into the same node.
///
/// The two take turns in going first, and each copy gets a new bucket. The first round warms up the
/// node and the page cache and is not counted.
public final class ImportBenchmark {
  private static final int SOURCE_DRIVES = 4;
  private static final int SMALL_BYTES = 4 << 10;
  private static final int PART_BYTES = 16 << 20;
  private static final int LARGE_MIB = 32;

  private final BenchNode node;
  private final MinioStore minio;
  private final Path directory;
  private long peakHeapBytes;

  private ImportBenchmark(BenchNode node, MinioStore minio, Path directory) {
    this.node = node;
    this.minio = minio;
    this.directory = directory;
  }

  /// Optional arguments: the number of 4 KiB objects, the MiB in 32 MiB objects, the measured
  /// rounds and the parent directory. The variables `MINIO` and `MC` name the programs.
  public static void main(String[] arguments) throws Exception {
    int objects = arguments.length > 0 ? Integer.parseInt(arguments[0]) : 10_000;
    int mib = arguments.length > 1 ? Integer.parseInt(arguments[1]) : 1_024;
    int rounds = arguments.length > 2 ? Integer.parseInt(arguments[2]) : 3;
    var parent = arguments.length > 3 ? arguments[3] : System.getProperty("java.io.tmpdir");
    var directory = Files.createTempDirectory(Path.of(parent), "kintsugi-bench");
    var program = System.getenv().getOrDefault("MINIO", "minio");
    try (var minio =
            new MinioStore(program, directory.resolve("minio"), 1, SOURCE_DRIVES, Map.of());
        var node = BenchNode.start(Files.createDirectory(directory.resolve("node")))) {
      var benchmark = new ImportBenchmark(node, minio, directory);
      node.request("POST", "/admin/cluster-key/confirm", "{}");
      benchmark.compare("small", objects, SMALL_BYTES, rounds);
      benchmark.compare("large", Math.ceilDiv(mib, LARGE_MIB), LARGE_MIB << 20, rounds);
    } finally {
      BenchNode.remove(directory);
    }
  }

  private void compare(String bucket, int objects, int sizeBytes, int rounds) throws Exception {
    fill(bucket, objects, sizeBytes);
    var ours = new double[rounds + 1];
    var theirs = new double[rounds + 1];
    var moves = new double[rounds + 1];
    for (int round = 0; round <= rounds; round++) {
      if (round % 2 == 1) {
        ours[round] = runImport(bucket, objects);
      }
      theirs[round] = mirror(bucket, bucket + "-mirror-" + round);
      if (round % 2 == 0) {
        ours[round] = runImport(bucket, objects);
      }
      moves[round] = move(bucket + "-move-" + round, objects, sizeBytes, round == 0);
    }
    System.out.printf(
        Locale.ROOT,
        "%d x %d KiB, median of %d: import %.2f s, mc mirror %.2f s, speed ratio %.2f (target 1.0)%n",
        objects,
        sizeBytes >> 10,
        rounds,
        median(ours),
        median(theirs),
        median(theirs) / median(ours));
    System.out.printf(
        Locale.ROOT,
        "%d x %d KiB, median of %d: move %.2f s, mc mirror %.2f s, speed ratio %.2f (target 1.0); live heap during a move at most %d MiB%n",
        objects,
        sizeBytes >> 10,
        rounds,
        median(moves),
        median(theirs),
        median(theirs) / median(moves),
        peakHeapBytes >> 20);
    peakHeapBytes = 0;
  }

  /// Returns the seconds from the start of a move until it is finished and the source is empty.
  ///
  /// @param samplesHeap whether to measure the live heap, whose collections cost time
  private double move(String bucket, int objects, int sizeBytes, boolean samplesHeap)
      throws Exception {
    fill(bucket, objects, sizeBytes);
    // MinIO writes large objects past the page cache, from which the other copies read theirs.
    for (int i = 0; i < objects && sizeBytes > SMALL_BYTES; i++) {
      mc("cat", "old/" + bucket + "/object-" + i);
    }
    var body = sourceOf(bucket).put("move", true);

    long startNanos = System.nanoTime();
    var path =
        "/api/v1/imports/"
            + node.request("POST", "/api/v1/imports", body.encode()).path("id").asText();
    // The finish takes the place of the first pass, which has no old versions to move.
    var task = node.request("POST", path + "/actions", "{\"action\":\"finish\"}");
    while (task.path("state").asText().equals("running")
        && task.path("failed_attempts").asInt() == 0) {
      TimeUnit.MILLISECONDS.sleep(samplesHeap ? 1_000 : 50);
      peakHeapBytes = Math.max(peakHeapBytes, samplesHeap ? node.liveHeapBytes() : 0);
      task = node.request("GET", path, "");
    }
    double seconds = (System.nanoTime() - startNanos) / 1e9;

    if (!task.path("state").asText().equals("finished")
        || task.at("/pass/freed").asInt() != objects) {
      throw new IllegalStateException("The move is incomplete: " + task);
    }
    node.request("DELETE", path, "");
    mc("rb", "--force", "new/" + bucket, "old/" + bucket);
    return seconds;
  }

  private JsonObject sourceOf(String bucket) {
    return new JsonObject()
        .put("endpoint", minio.endpoints().getFirst().base().toString())
        .put("access_key", MinioStore.ACCESS_KEY)
        .put("secret_key", MinioStore.SECRET_KEY)
        .put("buckets", List.of(bucket));
  }

  private void fill(String bucket, int objects, int sizeBytes) throws Exception {
    var s3 = minio.endpoints().getFirst();
    s3.put("/" + bucket, new byte[0]);
    var content = new byte[Math.min(sizeBytes, PART_BYTES)];
    new Random(1).nextBytes(content);
    try (var pool = Executors.newFixedThreadPool(8)) {
      var uploads = new ArrayList<Future<?>>();
      for (int i = 0; i < objects; i++) {
        var path = "/" + bucket + "/object-" + i;
        uploads.add(
            pool.submit(() -> {
              if (sizeBytes > PART_BYTES) {
                s3.putParts(path, sizeBytes / PART_BYTES, _ -> BodyPublishers.ofByteArray(content));
              } else {
                s3.put(path, content);
              }
              return path;
            }));
      }
      for (var upload : uploads) {
        upload.get();
      }
    }
  }

  /// Returns the seconds that the first pass takes.
  private double runImport(String bucket, int objects) throws Exception {
    var body = sourceOf(bucket);
    long startNanos = System.nanoTime();
    var task = node.request("POST", "/api/v1/imports", body.encode());
    var path = "/api/v1/imports/" + task.path("id").asText();
    while (task.path("state").asText().equals("running")
        && task.path("failed_attempts").asInt() == 0) {
      TimeUnit.MILLISECONDS.sleep(50);
      task = node.request("GET", path, "");
    }
    double seconds = (System.nanoTime() - startNanos) / 1e9;
    if (task.at("/pass/copied").asInt() != objects) {
      throw new IllegalStateException("The import is incomplete: " + task);
    }
    node.request("POST", path + "/actions", "{\"action\":\"cancel\"}");
    node.request("DELETE", path, "");
    mc("rb", "--force", "new/" + bucket);
    return seconds;
  }

  private double mirror(String bucket, String target) throws Exception {
    node.s3().put("/" + target, new byte[0]);
    long startNanos = System.nanoTime();
    mc("mirror", "old/" + bucket, "new/" + target);
    double seconds = (System.nanoTime() - startNanos) / 1e9;
    mc("rb", "--force", "new/" + target);
    return seconds;
  }

  private void mc(String... arguments) throws Exception {
    var command = new ArrayList<>(List.of(System.getenv().getOrDefault("MC", "mc"), "--quiet"));
    command.addAll(List.of("--config-dir", directory.resolve("mc").toString()));
    command.addAll(List.of(arguments));
    var builder =
        new ProcessBuilder(command)
            .redirectOutput(ProcessBuilder.Redirect.DISCARD)
            .redirectError(ProcessBuilder.Redirect.INHERIT);
    var source = minio.endpoints().getFirst().base().getAuthority();
    builder
        .environment()
        .putAll(
            Map.of(
                "MC_HOST_old",
                "http://" + MinioStore.ACCESS_KEY + ":" + MinioStore.SECRET_KEY + "@" + source,
                "MC_HOST_new",
                "http://kintsugi:kintsugi-secret@" + node.s3().base().getAuthority()));
    if (builder.start().waitFor() != 0) {
      throw new IllegalStateException("mc " + arguments[0] + " failed");
    }
  }

  private static double median(double[] withWarmUp) {
    var measured = Arrays.copyOfRange(withWarmUp, 1, withWarmUp.length);
    Arrays.sort(measured);
    return measured[measured.length / 2];
  }
}
