package io.kintsugi.bench;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;

/// A MinIO server on emulated disks.
final class MinioHddServer implements HddServer {
  private final String program;
  private final List<EmulatedDisk> disks;
  private final Path root;
  private MinioStore store;

  MinioHddServer(String program, List<EmulatedDisk> disks, Path root) {
    this.program = program;
    this.disks = disks;
    this.root = root;
  }

  @Override
  public void start() throws Exception {
    var directories = disks.stream().map(disk -> disk.store().toString()).toList();
    store = new MinioStore(program, root, directories);
  }

  @Override
  public BenchS3Client endpoint() {
    return store.endpoints().getFirst();
  }

  @Override
  public void withoutDisks(BenchTasks.Step step) throws Exception {
    var process = store.servers().getFirst();
    process.destroy();
    process.onExit().get(1, TimeUnit.MINUTES);
    step.run();
    start();
  }

  @Override
  public void loseFirstDisk(BenchTasks.Step remount) throws Exception {
    withoutDisks(() -> {
      remount.run();
      disks.getFirst().format();
    });
  }

  /// MinIO finds an empty disk by itself.
  @Override
  public void startRebuild() {}

  @Override
  public Map<String, Path> shards(EmulatedDisk disk) {
    return EmulatedDisk.listFiles(disk.store().resolve(BUCKET))
        .filter(file -> file.getFileName().toString().startsWith("part."))
        .collect(Collectors.toMap(Path::toString, file -> file));
  }

  @Override
  public void scan(boolean deep) throws Exception {
    store.heal(BUCKET, deep, BenchTasks.POLL_INTERVAL);
  }

  @Override
  public void expireGarbage(BenchTasks.Step remount) {}

  /// MinIO empties its trash five minutes after its start.
  @Override
  public void startGarbageCollection() {}

  @Override
  public void stopDaemons() {}
}
