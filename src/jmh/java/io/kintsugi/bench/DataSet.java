package io.kintsugi.bench;

import static io.kintsugi.bench.EverydayRow.repeat;
import static io.kintsugi.bench.RowInputs.KIB;
import static io.kintsugi.bench.RowInputs.MIB;

import io.kintsugi.bench.BenchTasks.Step;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import java.util.SplittableRandom;
import org.jspecify.annotations.NullMarked;

/// A bucket with objects of one size. Rows share the named sets, whose inputs the seed chooses
/// apart from those of any row.
@NullMarked
record DataSet(String bucket, RowInputs inputs) {
  static RowInputs smallInputs(InputChooser chooser) {
    return chooser.choose("small objects", new RowInputs(1000, 4 * KIB));
  }

  static RowInputs largeInputs(InputChooser chooser) {
    return chooser.choose("large objects", new RowInputs(1, 64 * MIB)).withCount(4);
  }

  static DataSet small(EverydaySide side) throws Exception {
    return side.fixture("small", () -> create(side, smallInputs(side.chooser())));
  }

  static DataSet large(EverydaySide side) throws Exception {
    return side.fixture("large", () -> create(side, largeInputs(side.chooser())));
  }

  /// Returns a set that the turns of the current row share.
  static DataSet ofRow(EverydaySide side, RowInputs inputs, String... headers) throws Exception {
    return side.rowFixture(inputs, () -> create(side, inputs, headers));
  }

  static DataSet create(EverydaySide side, RowInputs inputs, String... headers) throws Exception {
    return fill(side, side.newBucket(), inputs, headers);
  }

  static DataSet fill(EverydaySide side, String bucket, RowInputs inputs, String... headers)
      throws Exception {
    puts(side, bucket, inputs, inputs.sizeBytes() < MIB ? 16 : 4, headers).run();
    return new DataSet(bucket, inputs);
  }

  static Step puts(
      EverydaySide side, String bucket, RowInputs inputs, int clients, String... headers) {
    var body = inputs.body();
    return repeat(
        inputs.count(), clients, i -> side.s3().call("PUT", inputs.path(bucket, i), body, headers));
  }

  /// Writes the objects as files with different random content, and returns their directory.
  static Path writeFiles(Path directory, RowInputs inputs) throws IOException {
    var random = new SplittableRandom(1);
    var chunk = new byte[(int) Math.min(inputs.sizeBytes(), MIB)];
    for (var key : inputs.keys()) {
      var file = directory.resolve(key);
      Files.createDirectories(Objects.requireNonNull(file.getParent()));
      try (var output = Files.newOutputStream(file)) {
        for (long left = inputs.sizeBytes(); left > 0; left -= chunk.length) {
          random.nextBytes(chunk);
          output.write(chunk, 0, (int) Math.min(left, chunk.length));
        }
      }
    }
    return directory;
  }

  /// Returns files that the turns of the current row share.
  static Path files(EverydaySide side, RowInputs inputs) throws Exception {
    var directory = side.rowDirectory().resolve(inputs.count() + "-" + inputs.sizeBytes());
    return side.rowFixture(directory, () -> writeFiles(directory, inputs));
  }

  Step gets(EverydaySide side, int count, int clients, String... headers) {
    return repeat(count, clients, i -> side.s3().download(path(i), inputs.sizeBytes(), headers));
  }

  /// Numbers beyond the last object wrap around.
  String key(int number) {
    return inputs.key(number % inputs.count());
  }

  String path(int number) {
    return S3Session.path(bucket, key(number));
  }

  /// Returns the REST path of a resource of an object, such as `content`.
  String restPath(String resource, int number) {
    var key = HttpConnectionPool.escape(key(number));
    return "/api/v1/buckets/" + bucket + "/" + resource + "?key=" + key;
  }
}
