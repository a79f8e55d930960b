package io.kintsugi.bench;

import static io.kintsugi.bench.EverydayRow.check;
import static io.kintsugi.bench.EverydayRow.repeat;
import static io.kintsugi.bench.EverydayRow.row;
import static io.kintsugi.bench.RowInputs.KIB;

import io.kintsugi.bench.BenchTasks.Step;
import io.kintsugi.bench.EverydayRow.Goal;
import java.util.List;
import org.jspecify.annotations.NullMarked;

/// The rows of [EverydayBenchmark] that compare a tree of existing files with a bucket.
@NullMarked
final class TreeRows {
  /// A tree that is listed has this many times the files of the small data set.
  private static final int LISTED_FACTOR = 5;

  static final List<EverydayRow> ALL =
      List.of(
          row(
                  "tree-list",
                  8,
                  0,
                  "{count} listings of five times the small objects as files",
                  (side, in) -> list(side, small(side), in.count()))
              .against(
                  "as many objects",
                  (side, in) -> list(side, DataSet.small(side), LISTED_FACTOR * in.count()))
              .as(Goal.TREE),
          row(
                  "tree-get",
                  1500,
                  0,
                  "{count} GETs of small files, 8 clients",
                  (side, in) ->
                      new DataSet(small(side).bucket(), DataSet.smallInputs(side.chooser()))
                          .gets(side, in.count(), 8))
              .against("a bucket", (side, in) -> DataSet.small(side).gets(side, in.count(), 8))
              .as(Goal.TREE),
          row(
                  "tree-get-large",
                  32,
                  0,
                  "{count} GETs of large files, 4 clients",
                  (side, in) ->
                      tree(side, "large", DataSet.largeInputs(side.chooser()))
                          .gets(side, in.count(), 4))
              .against("a bucket", TransferRows::getLarge)
              .as(Goal.TREE),
          row(
                  "tree-put",
                  300,
                  4 * KIB,
                  "{count} PUTs of {size}, 8 clients",
                  (side, in) ->
                      DataSet.puts(
                          side,
                          tree(side, "written", in.withCount(1)).bucket()
                              + "/"
                              + EverydaySide.uniqueName(),
                          in,
                          8))
              .against("a bucket", (side, in) -> DataSet.puts(side, side.newBucket(), in, 8))
              .as(Goal.TREE));

  private TreeRows() {}

  static DataSet small(EverydaySide side) throws Exception {
    var in = DataSet.smallInputs(side.chooser());
    return tree(side, "small", in.withCount(LISTED_FACTOR * in.count()));
  }

  private static DataSet tree(EverydaySide side, String purpose, RowInputs in) throws Exception {
    var name = purpose + "-tree";
    return side.fixture(
        name,
        () -> {
          var root = DataSet.writeFiles(side.scratch().resolve(name), in).toRealPath();
          side.rest()
              .call(
                  "POST /api/v1/origins {'id':'%s','origin_type':'local','role':'files','path':'%s'}"
                      .formatted(name, root));
          side.rest()
              .call(
                  "PUT /api/v1/trees/%1$s {'sources':[{'origin':'%1$s'}],'writes':true}"
                      .formatted(name));
          return new DataSet(name, in);
        });
  }

  static Step list(EverydaySide side, DataSet objects, int times) {
    int expected = objects.inputs().count();
    return repeat(times, 1, _ -> check(side.s3().list(objects.bucket(), "").size(), expected));
  }
}
