package io.kintsugi.bench;

import java.nio.file.Path;
import java.util.Map;

/// One side of [HddBenchmark]: a server on emulated disks.
interface HddServer {
  String BUCKET = "data";

  void start() throws Exception;

  BenchS3Client endpoint();

  /// Runs a step while the server has no open file on any disk.
  void withoutDisks(BenchTasks.Step step) throws Exception;

  /// Runs `remount` as [#withoutDisks] does, and formats the first disk.
  void loseFirstDisk(BenchTasks.Step remount) throws Exception;

  void startRebuild() throws Exception;

  /// Returns the shard files on a disk, by an id that stays the same when a shard is rebuilt.
  Map<String, Path> shards(EmulatedDisk disk);

  /// Returns when all objects have been checked.
  void scan(boolean deep) throws Exception;

  /// Makes deleted objects due for collection. Runs `remount` if that takes a restart.
  void expireGarbage(BenchTasks.Step remount) throws Exception;

  void startGarbageCollection() throws Exception;

  /// Stops the server's processes that are not descendants of the benchmark.
  void stopDaemons() throws Exception;
}
