package io.kintsugi.bench;

import static io.kintsugi.bench.EverydayRow.check;
import static io.kintsugi.bench.EverydayRow.repeat;
import static io.kintsugi.bench.EverydayRow.row;

import io.kintsugi.bench.BenchTasks.Step;
import java.util.List;
import org.jspecify.annotations.NullMarked;

/// The rows of [EverydayBenchmark] that list objects over S3.
@NullMarked
final class ListingRows {
  private static final int KEYS_PER_FOLDER = 10;

  static final List<EverydayRow> ALL =
      List.of(
          row(
              "list-flat",
              6,
              0,
              "{count} listings of the keys in all folders",
              (side, in) -> list(side, in, "", KEYS_PER_FOLDER)),
          row(
              "list-folders",
              40,
              0,
              "{count} listings of the folders",
              (side, in) -> list(side, in, "&delimiter=%2F", 1)),
          row(
              "list-each-folder",
              1000,
              0,
              "{count} listings of one folder, 4 clients",
              ListingRows::listEachFolder),
          row(
              "list-versions",
              40,
              0,
              "{count} listings of 1,000 versions",
              ListingRows::listVersions));

  private ListingRows() {}

  static RowInputs folderInputs(InputChooser chooser) {
    return chooser.choose("folders", new RowInputs(1000, 1));
  }

  private static String folders(EverydaySide side) throws Exception {
    var in = folderInputs(side.chooser());
    return side.fixture(
        "folders",
        () -> {
          var bucket = side.newBucket();
          var body = in.body();
          repeat(
                  in.count() * KEYS_PER_FOLDER,
                  32,
                  i -> {
                    var key = i % in.count() + "/" + in.key(i).replace('/', '-');
                    side.s3().call("PUT", S3Session.path(bucket, key), body);
                  })
              .run();
          return bucket;
        });
  }

  private static Step list(EverydaySide side, RowInputs in, String query, int namesPerFolder)
      throws Exception {
    var bucket = folders(side);
    int expected = folderInputs(side.chooser()).count() * namesPerFolder;
    return repeat(in.count(), 1, _ -> check(side.s3().list(bucket, query).size(), expected));
  }

  private static Step listEachFolder(EverydaySide side, RowInputs in) throws Exception {
    var bucket = folders(side);
    int folders = folderInputs(side.chooser()).count();
    return repeat(
        in.count(),
        4,
        i -> {
          var query = "&delimiter=%2F&prefix=" + i % folders + "%2F";
          check(side.s3().list(bucket, query).size(), KEYS_PER_FOLDER);
        });
  }

  private static Step listVersions(EverydaySide side, RowInputs in) throws Exception {
    var bucket =
        side.fixture(
            "versions",
            () -> {
              var created = FeatureRows.versionedBucket(side);
              var body = Payload.of("x");
              repeat(1000, 10, i -> side.s3().call("PUT", in.path(created, i % 100), body)).run();
              return created;
            });
    return repeat(
        in.count(),
        1,
        _ -> {
          var page = side.s3().call("GET", bucket + "?versions").text();
          check(page.split("<Version>", -1).length - 1L, 1000);
        });
  }
}
