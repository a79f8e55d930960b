package io.kintsugi.bench;

import static io.kintsugi.bench.EverydayRow.repeat;
import static io.kintsugi.bench.EverydayRow.row;
import static io.kintsugi.bench.RowInputs.KIB;
import static io.kintsugi.bench.RowInputs.MIB;

import io.kintsugi.bench.BenchTasks.Step;
import io.kintsugi.bench.EverydayRow.Goal;
import io.kintsugi.bench.EverydayRow.Task;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.NullMarked;

/// The rows of [EverydayBenchmark] for the command line. Their CPU time includes the commands'.
@NullMarked
final class CliRows {
  static final List<EverydayRow> ALL =
      List.of(
          row("cli-start", 4, 0, "{count} times kintsugi --help", commands("--help"))
              .against("mc --help", mc("--help")),
          row("cli-list", 4, 0, "{count} times kintsugi buckets list", commands("buckets list"))
              .against("mc ls", mc("ls", "store")),
          script("cli-status", "status", "durability"),
          script("cli-buckets", "buckets add {new} --soft-delete 7d", "buckets remove {new}"),
          script("cli-explain", "buckets explain {bucket}/{key}"),
          script("cli-retained", "buckets retained {deleted}"),
          row("cli-restore", 1, 0, "buckets restore of the small objects", CliRows::restore)
              .alone(),
          row(
                  "cli-restore-bucket",
                  1000,
                  4 * KIB,
                  "buckets restore of a deleted bucket with {count} objects, without a time",
                  CliRows::restoreBucket)
              .alone(),
          row("cli-move", 2000, 4 * KIB, "buckets move of {count} objects of {size}", CliRows::move)
              .alone(),
          script("cli-users", "users add {new}", "keys add --user {new}", "users remove {new}"),
          script("cli-scan", "scan start --bucket {bucket} --mode Deep --watch"),
          script("cli-heal", "heal request {bucket}/{key} --watch"),
          script(
              "cli-expiry",
              "expiry add old --bucket {bucket} --prefix data/ --set expire_after=30d --dry-run"),
          script("cli-storage", "origins list", "pool plan --add 1TB", "gc status"),
          script("cli-trees", "trees verify {tree} --watch"),
          script("cli-monitoring", "alerts list", "metrics query {metric}", "system audit"),
          script("cli-replication", "replication status"),
          row(
                  "cli-backup",
                  1,
                  0,
                  "backup create",
                  (side, _) -> side.programs().kintsugi("backup", "create", side.output()))
              .alone(),
          row(
                  "extract",
                  1000,
                  16 * MIB,
                  "extract of {count} small objects and 8 of {size}",
                  CliRows::extract)
              .against("mc mirror", CliRows::mirrorToFiles)
              .as(Goal.EXTRACT),
          row(
                  "import",
                  1000,
                  16 * MIB,
                  "import of {count} small objects and 8 of {size}",
                  CliRows::importBucket)
              .against("mc mirror", CliRows::mirrorFromOther));

  private CliRows() {}

  /// Returns a row that runs each command once. See [RequestTemplate].
  private static EverydayRow script(String name, String... commands) {
    var text = String.join("; ", commands).replaceAll(" (--|\\{)[^;]*", "");
    return row(name, 1, 0, text, commands(commands)).alone();
  }

  private static Task commands(String... commands) {
    return (side, in) -> {
      // A key may contain spaces, so the words are separated before it is filled in.
      var template = new RequestTemplate(side, String.join("\n", commands).replace(' ', '\t'));
      var steps = new ArrayList<Step>();
      for (int i = 0; i < in.count(); i++) {
        for (var line : template.fill(i, false)) {
          steps.add(side.programs().kintsugi((Object[]) line.split("\t", -1)));
        }
      }
      return repeat(steps.size(), 1, i -> steps.get(i).run());
    };
  }

  private static Task mc(String... words) {
    return (side, in) -> {
      var command =
          side.programs().command(Stream.concat(Stream.of("mc"), Stream.of(words)).toArray());
      return repeat(in.count(), 1, _ -> command.run());
    };
  }

  private static Step restore(EverydaySide side, RowInputs unused) throws Exception {
    var deletion = RestRows.Deletion.create(side, DataSet.smallInputs(side.chooser()));
    return side.programs()
        .kintsugi("buckets", "restore", deletion.bucket(), "--to", deletion.before());
  }

  private static Step restoreBucket(EverydaySide side, RowInputs in) throws Exception {
    var bucket = RestRows.Deletion.create(side, in).bucket();
    side.s3().call("DELETE", bucket);
    return side.programs().kintsugi("buckets", "restore", bucket);
  }

  private static Step move(EverydaySide side, RowInputs in) throws Exception {
    var bucket = side.newBucket();
    DataSet.fill(side, bucket + "/old", in);
    return side.programs().kintsugi("buckets", "move", bucket + "/old/", bucket + "/new/");
  }

  private static String mixedBucket(EverydaySide side, RowInputs in) throws Exception {
    var bucket = DataSet.create(side, new RowInputs(in.count(), 4 * KIB, in.shape())).bucket();
    DataSet.fill(side, bucket + "/large", in.withCount(8));
    return bucket;
  }

  private static Step extract(EverydaySide side, RowInputs in) throws Exception {
    var bucket = side.rowFixture(in, () -> mixedBucket(side, in));
    // A delete waits until the journal on the disks has all earlier changes.
    side.s3().call("PUT", "first/flush");
    side.s3().call("DELETE", "first/flush");
    var disks = side.store().disks();
    var words =
        new ArrayList<Object>(List.of("extract", "--bucket", bucket, "--to", side.output()));
    words.addAll(List.of("--key-file", disks.resolveSibling("cluster.key")));
    for (int disk = 1; disk <= ComparedStore.disksPerNode(1); disk++) {
      words.add(disks.resolve("disk-" + disk));
    }
    return side.programs().kintsugi(words.toArray());
  }

  private static Step mirrorToFiles(EverydaySide side, RowInputs in) throws Exception {
    var bucket = side.rowFixture(in, () -> mixedBucket(side, in));
    return side.programs().command("mc", "mirror", "--quiet", "store/" + bucket, side.output());
  }

  /// A bucket can be imported once, so each turn has its own.
  private static Step importBucket(EverydaySide side, RowInputs in) throws Exception {
    var bucket = mixedBucket(side.other(), in);
    side.adopt(bucket);
    var source = side.other().s3().signer().base();
    return side.programs().kintsugi("import", "start", source, "--bucket", bucket);
  }

  private static Step mirrorFromOther(EverydaySide side, RowInputs in) throws Exception {
    var source = side.rowFixture(in, () -> mixedBucket(side.other(), in));
    return side.programs()
        .command("mc", "mirror", "--quiet", "other/" + source, "store/" + side.newBucket());
  }
}
