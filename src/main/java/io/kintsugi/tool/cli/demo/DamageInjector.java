package io.kintsugi.tool.cli.demo;

import io.kintsugi.tool.cli.support.CliException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.TreeMap;

/// Applies a [DamagePlan] by modifying shard files on disk while the demo node is running.
final class DamageInjector {
  private static final int BITS = 8;

  private final Path origins;
  private final Path swapTempFile;

  DamageInjector(Path data) {
    origins = data.resolve("origins");
    swapTempFile = data.resolve("swapped-shard");
  }

  /// Returns all shards on disk, grouped by write.
  List<DamagePlan.ObjectShards> listStoredObjects() {
    var byWrite = new TreeMap<String, List<DemoShardFile>>();
    try (var paths = Files.walk(origins)) {
      for (var path : (Iterable<Path>) paths.filter(Files::isRegularFile)::iterator) {
        var origin = origins.relativize(path).getName(0).toString();
        for (var shard : DemoShardFile.read(origins.resolve(origin), path, origin)) {
          byWrite.computeIfAbsent(shard.writeId(), _ -> new ArrayList<>()).add(shard);
        }
      }
    } catch (IOException | java.io.UncheckedIOException e) {
      throw new CliException("FAILED", "cannot list " + origins + ": " + e.getMessage(), e);
    }
    return byWrite.values().stream().map(DamageInjector::toStoredObject).toList();
  }

  private static DamagePlan.ObjectShards toStoredObject(List<DemoShardFile> shards) {
    var first = shards.getFirst();
    shards.sort(Comparator.comparingInt(DemoShardFile::index).thenComparing(DemoShardFile::path));
    return new DamagePlan.ObjectShards(first.object(), first.k(), first.m(), List.copyOf(shards));
  }

  /// Returns the total size of all files. The node deletes nothing during the demo, so growth
  /// equals bytes written.
  long storedBytes() {
    long bytes = 0;
    try (var paths = Files.walk(origins)) {
      for (var path : (Iterable<Path>) paths.filter(Files::isRegularFile)::iterator) {
        bytes += Files.size(path);
      }
    } catch (IOException | java.io.UncheckedIOException e) {
      throw new CliException("FAILED", "cannot list " + origins + ": " + e.getMessage(), e);
    }
    return bytes;
  }

  List<String> originIds() {
    try (var directories = Files.list(origins)) {
      return directories.map(directory -> directory.getFileName().toString()).sorted().toList();
    } catch (IOException e) {
      throw new CliException("FAILED", "cannot list " + origins + ": " + e.getMessage(), e);
    }
  }

  void inject(DamagePlan plan, long seed) {
    var random = new Random(seed);
    for (var fault : plan.faults()) {
      try {
        inject(fault, random);
      } catch (IOException e) {
        throw new CliException("FAILED", "cannot damage " + fault.shard().path() + ": " + e, e);
      }
    }
  }

  private void inject(DamagePlan.ShardFault fault, Random random) throws IOException {
    var shard = fault.shard();
    switch (fault.kind()) {
      case DELETE_DATA, DELETE_PARITY -> Files.delete(shard.path());
      case FLIP_DATA, FLIP_PARITY -> flipBit(shard, shard.blocksStart(), shard.blocksEnd(), random);
      case FLIP_HEADER ->
          flipBit(shard, shard.offset(), shard.offset() + DemoShardFile.HEADER_BYTES, random);
      case FLIP_FOOTER -> flipBit(shard, shard.blocksEnd(), shard.end(), random);
      case TRUNCATE -> truncate(shard, random.nextLong(shard.bytes()));
      case DELETE_PACK -> Files.deleteIfExists(shard.path());
      case TRUNCATE_PACK -> truncate(shard, shard.offset() + random.nextLong(shard.bytes()));
      case SWAP -> swap(shard.path(), Objects.requireNonNull(fault.other()).path());
      case DESTROY -> destroy(shard, random);
    }
  }

  private static void flipBit(DemoShardFile shard, long from, long to, Random random)
      throws IOException {
    try (var file =
        FileChannel.open(shard.path(), StandardOpenOption.READ, StandardOpenOption.WRITE)) {
      long offset = random.nextLong(from, to);
      var buffer = ByteBuffer.allocate(1);
      file.read(buffer, offset);
      buffer.put(0, (byte) (buffer.get(0) ^ (1 << random.nextInt(BITS))));
      file.write(buffer.rewind(), offset);
    }
  }

  private static void truncate(DemoShardFile shard, long to) throws IOException {
    try (var file = FileChannel.open(shard.path(), StandardOpenOption.WRITE)) {
      file.truncate(to);
    }
  }

  private void swap(Path first, Path other) throws IOException {
    Files.move(first, swapTempFile, StandardCopyOption.ATOMIC_MOVE);
    Files.move(other, first, StandardCopyOption.ATOMIC_MOVE);
    Files.move(swapTempFile, other, StandardCopyOption.ATOMIC_MOVE);
  }

  /// Destroys every block of the shard.
  private static void destroy(DemoShardFile shard, Random random) throws IOException {
    // Overwrite a packed shard in place, to leave the rest of its pack intact.
    switch (shard.packed() ? 2 : random.nextInt(3)) {
      case 0 -> Files.delete(shard.path());
      case 1 -> truncate(shard, 0);
      default -> {
        var noise = new byte[(int) Math.min(shard.bytes(), 1 << 20)];
        try (var file = FileChannel.open(shard.path(), StandardOpenOption.WRITE)) {
          for (long offset = 0; offset < shard.bytes(); offset += noise.length) {
            random.nextBytes(noise);
            int count = (int) Math.min(noise.length, shard.bytes() - offset);
            file.write(ByteBuffer.wrap(noise, 0, count), shard.offset() + offset);
          }
        }
      }
    }
  }

  /// Deletes all files of an origin, including its marker, and returns their number.
  int wipeOrigin(String origin) {
    int files = 0;
    var root = origins.resolve(origin);
    try (var paths = Files.walk(root)) {
      for (var path : paths.sorted(Comparator.reverseOrder()).toList()) {
        if (!path.equals(root)) {
          files += Files.isRegularFile(path) ? 1 : 0;
          Files.delete(path);
        }
      }
    } catch (IOException e) {
      throw new CliException("FAILED", "cannot empty " + root + ": " + e.getMessage(), e);
    }
    return files;
  }
}
