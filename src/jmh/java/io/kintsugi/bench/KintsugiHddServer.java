package io.kintsugi.bench;

import io.kintsugi.core.format.StoragePaths;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.StringJoiner;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.IntStream;

/// A Kintsugi node whose origins `d0`, `d1` and so on are emulated disks.
final class KintsugiHddServer implements HddServer {
  private static final int CHECKS_UNTIL_HEALTHY = 3;
  private static final Pattern IN_STANDARD = Pattern.compile("<StorageClass>STANDARD<");

  private final String launcher;
  private final List<EmulatedDisk> disks;
  private final List<Path> stores;
  private final Path data;
  private final Path log;
  private final HddOptions options;
  private final Map<String, String> settings =
      new HashMap<>(Map.of("KINTSUGI_SHUTDOWN_DELAY", "0s"));
  private BenchNode node;
  private boolean hasFastClass;

  /// @param stores the directories of its first origins
  KintsugiHddServer(
      String launcher,
      List<EmulatedDisk> disks,
      List<Path> stores,
      Path data,
      Path log,
      HddOptions options) {
    this.launcher = launcher;
    this.disks = disks;
    this.stores = stores;
    this.data = data;
    this.log = log;
    this.options = options;
  }

  @Override
  public void start() throws Exception {
    var origins =
        IntStream.range(0, stores.size()).mapToObj(i -> "d" + i + "=" + stores.get(i)).toList();
    BenchTasks.runWithTimeout(() -> node = BenchNode.serve(launcher, settings, data, origins, log));
    for (var policy : options.policies.entrySet()) {
      var nameAndField = policy.getKey().split("\\.", 2);
      var body = "{\"" + nameAndField[1] + "\":" + policy.getValue() + "}";
      node.request("PUT", "/admin/policy/" + nameAndField[0], body);
    }
  }

  /// Adds the directories as the storage class `fast`, with the layout 2+1, unless it exists.
  void addFastClass(List<Path> directories) throws Exception {
    if (hasFastClass) {
      return;
    }
    var ids = new StringJoiner("\",\"");
    for (int i = 0; i < directories.size(); i++) {
      node.request(
          "POST",
          "/api/v1/origins",
          "{\"id\":\"f%d\",\"kind\":\"local\",\"path\":\"%s\"}".formatted(i, directories.get(i)));
      ids.add("f" + i);
    }
    node.request(
        "POST",
        "/api/v1/storage-classes?accept_risk=weaker-class",
        "{\"name\":\"fast\",\"origins\":[\"%s\"],\"layout\":{\"k\":2,\"m\":1}}".formatted(ids));
    hasFastClass = true;
  }

  void setStorageClass(String bucket, String storageClass) throws Exception {
    node.request(
        "PUT",
        "/api/v1/buckets/" + bucket + "?accept_risk=weaker-class",
        "{\"storage_class\":\"%s\"}".formatted(storageClass));
  }

  /// Counts among the first 1,000 objects.
  long countInStandard(String bucket) throws Exception {
    return IN_STANDARD
        .matcher(endpoint().call("GET", "/" + bucket, "list-type=2", ""))
        .results()
        .count();
  }

  @Override
  public BenchS3Client endpoint() {
    return node.s3();
  }

  /// Avoids a restart if it can, because that loses the compiled code.
  @Override
  public void withoutDisks(BenchTasks.Step step) throws Exception {
    if (options.data != HddOptions.DataLocation.FAST) {
      restartAround(step);
      return;
    }
    requestForEachOrigin(
        "PATCH", "?accept_risk=unreadable-data,writes-stop", "{\"enabled\":false}");
    TimeUnit.SECONDS.sleep(2);
    step.run();
    requestForEachOrigin("PATCH", "", "{\"enabled\":true}");
    for (int i = 0; i < CHECKS_UNTIL_HEALTHY; i++) {
      requestForEachOrigin("POST", "/check", "");
    }
    TimeUnit.SECONDS.sleep(4);
  }

  /// Transitions avoid an origin for five minutes after an outage, such as that of [#withoutDisks].
  /// A shorter `rebuild_after` ends that time.
  void endOutages() throws Exception {
    var path = "/admin/policy/heal";
    var rebuildAfter = node.request("GET", path, "").path("rebuild_after");
    node.request("PUT", path, "{\"rebuild_after\":\"1s\"}");
    TimeUnit.SECONDS.sleep(3);
    node.request("PUT", path, "{\"rebuild_after\":" + rebuildAfter + "}");
  }

  private void restartAround(BenchTasks.Step step) throws Exception {
    node.close();
    step.run();
    start();
  }

  private void requestForEachOrigin(String method, String suffix, String body) throws Exception {
    for (int i = 0; i < disks.size(); i++) {
      node.request(method, "/api/v1/origins/d" + i + suffix, body);
    }
  }

  @Override
  public void loseFirstDisk(BenchTasks.Step remount) throws Exception {
    withoutDisks(remount);
    node.request("POST", "/api/v1/origins/d0/health", "{\"state\":\"unhealthy\",\"for\":\"10m\"}");
    disks.getFirst().format();
    node.request("POST", "/api/v1/origins/d0/health", "{\"state\":\"measured\"}");
    node.request("POST", "/api/v1/origins/d0/check", "");
  }

  @Override
  public void startRebuild() throws Exception {
    node.request("POST", "/api/v1/origins/d0/replace", "");
  }

  @Override
  public Map<String, Path> shards(EmulatedDisk disk) {
    var shards = new HashMap<String, Path>();
    for (var file : EmulatedDisk.listFiles(disk.store().resolve(StoragePaths.OBJECTS)).toList()) {
      StoragePaths.parseFileName(file.getFileName().toString())
          .ifPresent(name -> shards.put(name.writeId().toString(), file));
    }
    return shards;
  }

  @Override
  public void scan(boolean deep) throws Exception {
    node.scan(deep ? "Deep" : "Normal", "\"type\":\"Full\"", BenchTasks.POLL_INTERVAL);
  }

  @Override
  public void expireGarbage(BenchTasks.Step remount) throws Exception {
    settings.put("KINTSUGI_GC_GRACE", "1s");
    restartAround(remount);
  }

  @Override
  public void startGarbageCollection() throws Exception {
    node.request("POST", "/api/v1/gc/run", "{}");
  }

  @Override
  public void stopDaemons() throws Exception {
    var pidFile =
        EmulatedDisk.listFiles(data).filter(file -> file.endsWith("postmaster.pid")).findAny();
    if (pidFile.isPresent()) {
      // Unlike SIGKILL, this lets PostgreSQL free its shared memory. Under initdb, the file holds
      // a negative number.
      var script = "read -r pid <\"$0\" && [ \"$pid\" -gt 0 ] && kill -QUIT \"$pid\"";
      if (BenchCommands.succeeds("sh", "-c", script, pidFile.get().toString())) {
        BenchTasks.await("the end of PostgreSQL", 10, () -> Files.notExists(pidFile.get()));
      }
    }
  }
}
