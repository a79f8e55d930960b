package io.kintsugi.bench;

import static io.kintsugi.bench.EverydayRow.repeat;
import static io.kintsugi.bench.EverydayRow.row;
import static io.kintsugi.bench.RowInputs.KIB;
import static io.kintsugi.bench.RowInputs.MIB;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.bench.BenchTasks.Step;
import io.kintsugi.bench.EverydayRow.Goal;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.util.Base64;
import java.util.List;
import java.util.SplittableRandom;
import org.jspecify.annotations.NullMarked;

/// The rows of [EverydayBenchmark] that move much data over S3, most of them with real clients.
@NullMarked
final class TransferRows {
  private static final String SSE = "x-amz-server-side-encryption";

  static final List<EverydayRow> ALL =
      List.of(
          row("tls-aws-upload", 1, 256 * MIB, "aws s3 cp of {size}", TransferRows::awsUpload),
          row("tls-aws-download", 1, 256 * MIB, "aws s3 cp of {size}", TransferRows::awsDownload),
          row("tls-mc-upload", 1, 256 * MIB, "mc cp of {size}", TransferRows::mcUpload),
          row(
              "tls-sse-c-put",
              16,
              16 * MIB,
              "{count} PUTs of {size} with SSE-C, 4 clients",
              (side, in) -> put(side, in, customerKey())),
          row(
              "tls-sse-c-get",
              64,
              16 * MIB,
              "{count} GETs of {size} with SSE-C, 4 clients",
              (side, in) ->
                  DataSet.ofRow(side, in.withCount(4), customerKey())
                      .gets(side, in.count(), 4, customerKey())),
          row(
              "tls-get-large",
              16,
              0,
              "{count} GETs of large objects, 4 clients",
              TransferRows::getLarge),
          row("copy-256m", 1, 256 * MIB, "one CopyObject of {size}", TransferRows::copy)
              .as(Goal.COPY),
          row(
                  "copy-1g-within",
                  1,
                  1024 * MIB,
                  "one CopyObject of {size} within a bucket",
                  TransferRows::copyWithin)
              .as(Goal.COPY),
          row(
                  "aws-copy-within",
                  1,
                  256 * MIB,
                  "aws s3 cp of {size} within a bucket",
                  TransferRows::awsCopyWithin)
              .as(Goal.COPY),
          row("part-copy", 1, 256 * MIB, "boto3's copy of {size}, in parts", TransferRows::partCopy)
              .as(Goal.COPY),
          row(
                  "part-copy-within",
                  1,
                  256 * MIB,
                  "boto3's copy of {size} within a bucket",
                  TransferRows::partCopyWithin)
              .as(Goal.COPY),
          row(
                  "rename-folder",
                  80,
                  MIB,
                  "rclone move of {count} files of {size}",
                  TransferRows::rename)
              .as(Goal.COPY),
          row("aws-upload", 1, 256 * MIB, "aws s3 cp of {size}", TransferRows::awsUpload),
          row("aws-download", 1, 256 * MIB, "aws s3 cp of {size}", TransferRows::awsDownload),
          row(
              "mc-upload",
              1,
              256 * MIB,
              "mc cp of {size}, with signed chunks",
              TransferRows::mcUpload),
          row(
              "rclone-upload",
              16,
              16 * MIB,
              "rclone copy of {count} files of {size}",
              (side, in) -> rclone(side, "copy", in, side.newBucket())),
          row(
              "sse-s3-put",
              16,
              16 * MIB,
              "{count} PUTs of {size} with SSE-S3, 4 clients",
              (side, in) -> put(side, in, SSE, "AES256")),
          row(
              "sse-s3-get",
              64,
              16 * MIB,
              "{count} GETs of {size} with SSE-S3, 4 clients",
              (side, in) ->
                  DataSet.ofRow(side, in.withCount(4), SSE, "AES256").gets(side, in.count(), 4)),
          row(
              "get-large",
              32,
              0,
              "{count} GETs of large objects, 4 clients",
              TransferRows::getLarge),
          row(
              "parquet",
              200,
              0,
              "{count} times a HEAD, a footer and 8 ranges of 8 KiB to 1 MiB, 4 clients",
              TransferRows::parquet),
          row(
              "restic-backup",
              160,
              MIB,
              "restic backup of {count} files of {size}",
              (side, in) -> backup(side, in, emptyRepository(side))),
          row(
              "restic-check",
              160,
              MIB,
              "restic check --read-data of {count} files of {size}",
              (side, in) -> side.programs().restic(repository(side, in), "check", "--read-data")),
          row(
              "restic-restore",
              160,
              MIB,
              "restic restore of {count} files of {size}",
              (side, in) ->
                  side.programs()
                      .restic(
                          repository(side, in), "restore", "latest", "--target", side.output())),
          row(
              "rclone-sync",
              1000,
              4 * KIB,
              "rclone sync of {count} files of {size}",
              (side, in) -> rclone(side, "sync", in, side.newBucket())),
          row(
              "rclone-no-op",
              1000,
              4 * KIB,
              "rclone sync of {count} unchanged files",
              TransferRows::syncUnchanged));

  /// The disk stays lost, so no row may follow.
  static final EverydayRow DEGRADED =
      row(
          "degraded-get",
          128,
          16 * MIB,
          "{count} GETs of {size} with one disk gone, 4 clients",
          TransferRows::degradedGet);

  private TransferRows() {}

  private static Step awsUpload(EverydaySide side, RowInputs in) throws Exception {
    var file = DataSet.files(side, in).resolve(in.key(0));
    return side.programs().awsCopy(file, "s3://" + side.newBucket() + "/" + in.key(0));
  }

  private static Step awsDownload(EverydaySide side, RowInputs in) throws Exception {
    var source = "s3://" + DataSet.ofRow(side, in).bucket() + "/" + in.key(0);
    return side.programs().awsCopy(source, side.output());
  }

  private static Step mcUpload(EverydaySide side, RowInputs in) throws Exception {
    var file = DataSet.files(side, in).resolve(in.key(0));
    var target = "store/" + side.newBucket() + "/" + in.key(0);
    return side.programs().command("mc", "cp", "--quiet", file, target);
  }

  static Step put(EverydaySide side, RowInputs in, String... headers) throws Exception {
    return DataSet.puts(side, side.newBucket(), in, 4, headers);
  }

  private static String[] customerKey() {
    var key = "k".repeat(32);
    return new String[] {
      SSE + "-customer-algorithm", "AES256",
      SSE + "-customer-key", Base64.getEncoder().encodeToString(key.getBytes(UTF_8)),
      SSE + "-customer-key-md5", Payload.of(key).md5()
    };
  }

  static Step getLarge(EverydaySide side, RowInputs in) throws Exception {
    return DataSet.large(side).gets(side, in.count(), 4);
  }

  private static Step copy(EverydaySide side, RowInputs in) throws Exception {
    var source = "/" + DataSet.ofRow(side, in).path(0);
    var target = in.path(side.newBucket(), 0);
    return () -> side.s3().call("PUT", target, "x-amz-copy-source", source);
  }

  private static Step copyWithin(EverydaySide side, RowInputs in) throws Exception {
    var source = DataSet.ofRow(side, in).path(0);
    return () -> side.s3().call("PUT", source + ".copy", "x-amz-copy-source", "/" + source);
  }

  private static Step awsCopyWithin(EverydaySide side, RowInputs in) throws Exception {
    var source = "s3://" + DataSet.ofRow(side, in).path(0);
    return side.programs().awsCopy(source, source + ".copy");
  }

  private static Step partCopy(EverydaySide side, RowInputs in) throws Exception {
    var source = DataSet.ofRow(side, in).bucket();
    return side.programs().boto3("copy", source, in.key(0), side.newBucket())::call;
  }

  private static Step partCopyWithin(EverydaySide side, RowInputs in) throws Exception {
    var bucket = DataSet.ofRow(side, in).bucket();
    return side.programs().boto3("copy", bucket, in.key(0), bucket)::call;
  }

  private static Step rename(EverydaySide side, RowInputs in) throws Exception {
    var bucket = "store:" + DataSet.create(side, in).bucket();
    return side.programs().command("rclone", "move", bucket + "/data", bucket + "/renamed");
  }

  private static Step rclone(EverydaySide side, String verb, RowInputs in, String bucket)
      throws Exception {
    return side.programs().command("rclone", verb, DataSet.files(side, in), "store:" + bucket);
  }

  private static Step syncUnchanged(EverydaySide side, RowInputs in) throws Exception {
    return side.rowFixture(
        in,
        () -> {
          var sync = rclone(side, "sync", in, side.newBucket());
          sync.run();
          return sync;
        });
  }

  private static Step parquet(EverydaySide side, RowInputs in) throws Exception {
    var objects = DataSet.large(side);
    long objectBytes = objects.inputs().sizeBytes();
    return repeat(
        in.count(),
        4,
        i -> {
          var path = objects.path(i);
          side.s3().call("HEAD", path);
          for (int footer : new int[] {8, 16 * KIB}) {
            side.s3().download(path, Math.min(footer, objectBytes), "range", "bytes=-" + footer);
          }
          var random = new SplittableRandom(i);
          for (long size = 8 * KIB; size <= Math.min(MIB, objectBytes); size *= 2) {
            long first = random.nextLong(objectBytes - size + 1);
            side.s3().download(path, size, "range", "bytes=" + first + "-" + (first + size - 1));
          }
        });
  }

  /// Copies one new repository to both sides. `restic init` takes seconds, and chooses the cost of
  /// deriving the key, which every later command pays, by the machine's speed at that moment.
  private static String emptyRepository(EverydaySide side) throws Exception {
    var template = side.scratch().resolveSibling("empty-repository");
    if (!Files.exists(template)) {
      side.programs().command("restic", "--no-cache", "--repo", template, "init").run();
    }
    var bucket = side.newBucket();
    try (var paths = Files.walk(template)) {
      for (var file : paths.filter(Files::isRegularFile).toList()) {
        var content = Payload.of(ByteBuffer.wrap(Files.readAllBytes(file)));
        side.s3().call("PUT", bucket + "/" + template.relativize(file), content);
      }
    }
    return bucket;
  }

  private static Step backup(EverydaySide side, RowInputs in, String bucket) throws Exception {
    return side.programs().restic(bucket, "backup", DataSet.files(side, in));
  }

  private static String repository(EverydaySide side, RowInputs in) throws Exception {
    return side.fixture(
        List.of("repository", in),
        () -> {
          var bucket = emptyRepository(side);
          backup(side, in, bucket).run();
          return bucket;
        });
  }

  private static Step degradedGet(EverydaySide side, RowInputs in) throws Exception {
    var objects =
        side.fixture(
            "degraded",
            () -> {
              // Sixteen, so that the lost disk holds data of some and parity of others.
              var created = DataSet.create(side, in.withCount(16));
              var disk = side.store().disks().resolve("disk-3");
              Files.move(disk, side.scratch().resolve("lost-disk"));
              // With a file in its place, neither server takes it for a new disk.
              Files.createFile(disk);
              return created;
            });
    return objects.gets(side, in.count(), 4);
  }
}
