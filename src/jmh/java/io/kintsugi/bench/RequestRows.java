package io.kintsugi.bench;

import static io.kintsugi.bench.EverydayRow.check;
import static io.kintsugi.bench.EverydayRow.repeat;
import static io.kintsugi.bench.EverydayRow.row;
import static io.kintsugi.bench.RowInputs.KIB;

import io.kintsugi.bench.BenchTasks.Step;
import io.kintsugi.bench.EverydayRow.Goal;
import java.util.List;
import org.jspecify.annotations.NullMarked;

/// The rows of [EverydayBenchmark] with small S3 requests.
@NullMarked
final class RequestRows {
  /// [EverydayServers] measures this row while it starts the servers.
  static final EverydayRow START =
      row("start", 1, 0, "from the launch to the first object", (_, _) -> () -> {}).as(Goal.COLD);

  static final List<EverydayRow> ALL =
      List.of(
          START,
          row(
                  "first-requests",
                  500,
                  4 * KIB,
                  "the first {count} times PUT, HEAD, GET and list of {size}, 4 clients",
                  RequestRows::firstRequests)
              .as(Goal.COLD),
          row("head", 3000, 0, "{count} HEADs, 8 clients", RequestRows::head),
          row("head-missing", 1500, 0, "{count} HEADs of missing keys", RequestRows::headMissing),
          row(
              "boto3-small",
              150,
              4 * KIB,
              "{count} PUTs and GETs of {size} by boto3",
              RequestRows::boto3),
          row("copy-4k", 400, 0, "{count} copies of small objects, 8 clients", RequestRows::copy)
              .as(Goal.COPY),
          row(
              "delete-batch",
              1000,
              4 * KIB,
              "DeleteObjects of {count} keys",
              RequestRows::deleteBatch),
          row("delete-single", 300, 4 * KIB, "{count} DELETEs", RequestRows::deleteSingle),
          row("tagging", 250, 0, "{count} times put and get tags", RequestRows::tagging),
          row(
              "conditional-put",
              200,
              64,
              "{count} PUTs with If-Match, each followed by a refused one",
              RequestRows::conditionalPut),
          row("buckets", 50, 0, "{count} times create and delete a bucket", RequestRows::buckets),
          row(
              "multipart-small",
              50,
              64 * KIB,
              "{count} uploads with one part of {size}",
              RequestRows::multipart),
          row(
              "tls-connect",
              600,
              0,
              "{count} GETs of 4 KiB, each on a new connection, 4 clients",
              RequestRows::connect));

  private RequestRows() {}

  private static Step firstRequests(EverydaySide side, RowInputs in) {
    var body = in.body();
    return repeat(
        in.count(),
        4,
        i -> {
          var path = S3Session.path("first", i + "/" + in.key(i));
          side.s3().call("PUT", path, body);
          side.s3().call("HEAD", path);
          side.s3().download(path, in.sizeBytes());
          check(side.s3().list("first", "&delimiter=%2F&prefix=" + i + "%2F").size(), 1);
        });
  }

  private static Step head(EverydaySide side, RowInputs in) throws Exception {
    var objects = DataSet.small(side);
    return repeat(in.count(), 8, i -> side.s3().call("HEAD", objects.path(i)));
  }

  private static Step headMissing(EverydaySide side, RowInputs in) throws Exception {
    var objects = DataSet.small(side);
    return repeat(
        in.count(),
        1,
        i -> check(side.s3().status("HEAD", objects.path(i) + "-" + i, Payload.EMPTY), 404));
  }

  private static Step boto3(EverydaySide side, RowInputs in) throws Exception {
    return side.programs().boto3("put_and_get", side.newBucket(), in.keys(), in.sizeBytes())::call;
  }

  private static Step copy(EverydaySide side, RowInputs in) throws Exception {
    var source = DataSet.small(side);
    var bucket = side.newBucket();
    return repeat(
        in.count(),
        8,
        i -> side.s3().call("PUT", in.path(bucket, i), "x-amz-copy-source", "/" + source.path(i)));
  }

  private static Step deleteBatch(EverydaySide side, RowInputs in) throws Exception {
    var bucket = DataSet.create(side, in).bucket();
    var keys = in.keys();
    return () -> side.s3().delete(bucket, keys);
  }

  static Step deleteSingle(EverydaySide side, RowInputs in) throws Exception {
    return deletes(side, DataSet.create(side, in));
  }

  static Step deletes(EverydaySide side, DataSet objects) {
    return repeat(objects.inputs().count(), 1, i -> side.s3().call("DELETE", objects.path(i)));
  }

  static Step tagging(EverydaySide side, RowInputs in) throws Exception {
    var objects = DataSet.small(side);
    var tags = tags();
    return repeat(
        in.count(),
        1,
        i -> {
          side.s3().submit("PUT", objects.path(i) + "?tagging", tags);
          side.s3().call("GET", objects.path(i) + "?tagging");
        });
  }

  /// Returns a tag set that differs from all earlier ones.
  static String tags() {
    return "<Tagging><TagSet><Tag><Key>turn</Key><Value>%s</Value></Tag></TagSet></Tagging>"
        .formatted(EverydaySide.uniqueName());
  }

  private static Step conditionalPut(EverydaySide side, RowInputs in) throws Exception {
    var path = in.path(side.newBucket(), 0);
    var padding = " ".repeat((int) in.sizeBytes());
    return () -> {
      var latest = side.s3().call("PUT", path, in.body(), "if-none-match", "*");
      for (int i = 0; i < in.count(); i++) {
        var body = Payload.of(i + padding);
        latest = side.s3().call("PUT", path, body, "if-match", latest.header("etag"));
        check(side.s3().status("PUT", path, body, "if-none-match", "*"), 412);
      }
    };
  }

  static Step buckets(EverydaySide side, RowInputs in) {
    return repeat(
        in.count(),
        1,
        _ -> {
          var name = EverydaySide.uniqueName();
          side.s3().call("PUT", name);
          side.s3().call("DELETE", name);
        });
  }

  static Step multipart(EverydaySide side, RowInputs in) throws Exception {
    var bucket = side.newBucket();
    var body = in.body();
    var parts =
        "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>%s</ETag></Part></CompleteMultipartUpload>";
    return repeat(
        in.count(),
        1,
        i -> {
          var id =
              S3Session.element(
                  side.s3().call("POST", in.path(bucket, i) + "?uploads"), "UploadId");
          var upload = in.path(bucket, i) + "?uploadId=" + HttpConnectionPool.escape(id);
          var etag = side.s3().call("PUT", upload + "&partNumber=1", body).header("etag");
          side.s3().call("POST", upload, Payload.of(parts.formatted(etag)));
        });
  }

  private static Step connect(EverydaySide side, RowInputs in) {
    return repeat(
        in.count(), 4, _ -> side.s3().download("first/object", 4 * KIB, "connection", "close"));
  }
}
