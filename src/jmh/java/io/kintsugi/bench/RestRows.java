package io.kintsugi.bench;

import static io.kintsugi.bench.EverydayRow.check;
import static io.kintsugi.bench.EverydayRow.repeat;
import static io.kintsugi.bench.EverydayRow.row;
import static io.kintsugi.bench.RowInputs.KIB;
import static io.kintsugi.bench.RowInputs.MIB;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.bench.BenchTasks.Step;
import io.kintsugi.bench.EverydayRow.Task;
import io.vertx.core.json.JsonObject;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.NullMarked;

/// The rows of [EverydayBenchmark] for the REST API. Where S3 can do the same, it is the baseline.
@NullMarked
final class RestRows {
  private static final String BUCKETS = "/api/v1/buckets/";

  static final List<EverydayRow> ALL =
      List.of(
          row("rest-upload", 16, 16 * MIB, "{count} uploads of {size}, 4 clients", RestRows::upload)
              .against("S3", TransferRows::put),
          row(
                  "rest-download",
                  32,
                  0,
                  "{count} downloads of large objects, 4 clients",
                  (side, in) -> download(side, DataSet.large(side), in.count()))
              .against("S3", TransferRows::getLarge),
          row("rest-small", 400, 4 * KIB, "{count} uploads of {size}, 4 clients", RestRows::upload)
              .against("S3", TransferRows::put),
          row(
                  "rest-get",
                  1500,
                  0,
                  "{count} downloads of small objects, 4 clients",
                  (side, in) -> download(side, DataSet.small(side), in.count()))
              .against("S3", (side, in) -> DataSet.small(side).gets(side, in.count(), 4)),
          row("rest-delete", 100, 4 * KIB, "{count} deletes", RestRows::delete)
              .against("S3", RequestRows::deleteSingle),
          row(
                  "rest-multipart",
                  30,
                  64 * KIB,
                  "{count} uploads with one part of {size}",
                  RestRows::multipart)
              .against("S3", RequestRows::multipart),
          script(
                  "rest-tags",
                  100,
                  "put and get tags",
                  "PUT /api/v1/buckets/{bucket}/object/tags?key={key} {'tags':{'turn':'{new}'}}",
                  "GET /api/v1/buckets/{bucket}/object?key={key}")
              .against("S3", RequestRows::tagging),
          script(
                  "rest-buckets",
                  30,
                  "create and delete a bucket",
                  "POST /api/v1/buckets/{new} {}",
                  "DELETE /api/v1/buckets/{new}")
              .against("S3", RequestRows::buckets),
          script(
              "rest-list",
              40,
              "list 1,000 objects",
              "GET /api/v1/buckets/{bucket}/objects?limit=1000"),
          row("rest-locks", 50, 4 * KIB, "{count} times lock and hold an object", RestRows::locks)
              .alone(),
          row("rest-policy", 50, 0, "{count} times put and get a bucket policy", RestRows::policy)
              .alone(),
          row(
                  "rest-restore",
                  500,
                  4 * KIB,
                  "a restore of {count} deleted objects to a time",
                  RestRows::restore)
              .alone(),
          row(
                  "rest-bursts",
                  1000,
                  4 * KIB,
                  "10 times list the bursts after {count} deletes",
                  RestRows::bursts)
              .alone(),
          row("rest-zip", 1000, 4 * KIB, "a ZIP of {count} objects of {size}", RestRows::archive)
              .against("their GETs", RestRows::getEach),
          row(
                  "rest-zip-large",
                  8,
                  16 * MIB,
                  "a ZIP of {count} objects of {size}",
                  RestRows::archive)
              .against("their GETs", RestRows::getEach),
          row("rest-share", 200, 0, "{count} times create and follow a share link", RestRows::share)
              .alone(),
          row(
                  "rest-blocks",
                  100,
                  64 * KIB,
                  "{count} times store and read a block of {size}",
                  RestRows::blocks)
              .alone(),
          script(
              "rest-users",
              5,
              "add a user, group, key and token, and remove them",
              "POST /api/v1/users {'name':'{new}'}",
              "POST /api/v1/groups {'name':'{new}','members':['{new}']}",
              "POST /api/v1/keys {'user':'{new}'}",
              "POST /api/v1/tokens {'user':'{new}'}",
              "DELETE /api/v1/groups/{new}",
              "DELETE /api/v1/users/{new}"),
          script(
              "rest-alerts",
              30,
              "add, read and remove an alert rule",
              "POST /api/v1/monitoring/rules {'name':'{new}','metric':'gateway_transfers','comparison':'above','threshold':1000000}",
              "GET /api/v1/monitoring/rules/{new}",
              "DELETE /api/v1/monitoring/rules/{new}"),
          row(
                  "metrics-ingest",
                  100,
                  0,
                  "{count} batches of 1,000 samples, 4 clients",
                  (side, in) -> ingest(side, "load", in.count()))
              .against("PUTs of the same JSON", RestRows::putSamples),
          script(
                  "metrics-query",
                  20,
                  "p95 by host of 100,000 samples",
                  "GET /aggregate?metric={metric}&agg=avg,p95&group_by=host")
              .against("GETs of their JSON", RestRows::getSamples));

  private RestRows() {}

  /// Returns a row in which one client repeats these requests. See [RequestTemplate].
  private static EverydayRow script(String name, int count, String text, String... requests) {
    return row(name, count, 0, "{count} times " + text, requests(requests)).alone();
  }

  static Task requests(String... requests) {
    return (side, in) -> {
      var template = new RequestTemplate(side, requests);
      var rest = side.rest();
      return repeat(
          in.count(),
          1,
          i -> {
            for (var request : template.fill(i, true)) {
              rest.call(request);
            }
          });
    };
  }

  private static Step upload(EverydaySide side, RowInputs in) throws Exception {
    var objects = new DataSet(side.newBucket(), in);
    var rest = side.rest();
    var body = in.body();
    return repeat(in.count(), 4, i -> rest.upload("PUT", objects.restPath("content", i), body));
  }

  private static Step download(EverydaySide side, DataSet objects, int count) throws Exception {
    var rest = side.rest();
    return repeat(
        count, 4, i -> rest.download(objects.restPath("content", i), objects.inputs().sizeBytes()));
  }

  private static Step delete(EverydaySide side, RowInputs in) throws Exception {
    var objects = DataSet.create(side, in);
    var rest = side.rest();
    return repeat(in.count(), 1, i -> rest.call("DELETE " + objects.restPath("content", i)));
  }

  private static Step multipart(EverydaySide side, RowInputs in) throws Exception {
    var objects = new DataSet(side.newBucket(), in);
    var rest = side.rest();
    var body = in.body();
    return repeat(
        in.count(),
        1,
        i -> {
          var upload =
              "uploads/"
                  + rest.data("POST " + objects.restPath("uploads", i) + " {}").path("id").asText();
          var etag =
              rest.upload("PUT", objects.restPath(upload + "/parts/1", i), body).path("etag");
          var parts = JsonObject.of("etags", List.of(etag.asText()), "size", in.sizeBytes());
          rest.call("POST " + objects.restPath(upload + "/complete", i) + " " + parts);
        });
  }

  private static Step locks(EverydaySide side, RowInputs in) throws Exception {
    var objects = DataSet.fill(side, FeatureRows.lockedBucket(side), in);
    var rest = side.rest();
    var retention = " {'mode':'GOVERNANCE','until':'" + FeatureRows.tomorrow() + "'}";
    return repeat(
        in.count(),
        1,
        i -> {
          rest.call("PUT " + objects.restPath("object/retention", i) + retention);
          rest.call("PUT " + objects.restPath("object/legal-hold", i) + " {'enabled':true}");
        });
  }

  private static Step policy(EverydaySide side, RowInputs in) throws Exception {
    var bucket = side.newBucket();
    var rest = side.rest();
    return repeat(
        in.count(),
        1,
        _ -> {
          var policy = JsonObject.of("document", FeatureRows.publicPolicy(bucket));
          rest.call("PUT " + BUCKETS + bucket + "/policy " + policy);
          rest.call("GET " + BUCKETS + bucket + "/settings");
        });
  }

  /// A bucket with soft delete, and a time before all its objects were deleted.
  record Deletion(String bucket, Instant before) {
    static Deletion create(EverydaySide side, RowInputs in) throws Exception {
      var bucket = DataSet.fill(side, FeatureRows.softDeleteBucket(side), in).bucket();
      Thread.sleep(BenchTasks.POLL_INTERVAL);
      var before = Instant.now().truncatedTo(ChronoUnit.MILLIS);
      Thread.sleep(BenchTasks.POLL_INTERVAL);
      side.s3().delete(bucket, in.keys());
      return new Deletion(bucket, before);
    }
  }

  private static Step restore(EverydaySide side, RowInputs in) throws Exception {
    var deletion = Deletion.create(side, in);
    var rest = side.rest();
    var restores = BUCKETS + deletion.bucket() + "/restores";
    return () -> {
      var started = rest.data("POST " + restores + " {'to':'" + deletion.before() + "'}");
      var status = "GET " + restores + "/" + started.path("id").asText();
      RestSession.awaitCompletion(() -> rest.data(status).path("state").asText());
      check(rest.data(status).path("counts").path("returned").asLong(), in.count());
    };
  }

  private static Step bursts(EverydaySide side, RowInputs in) throws Exception {
    var bucket = side.rowFixture(in, () -> Deletion.create(side, in)).bucket();
    var rest = side.rest();
    return repeat(10, 1, _ -> rest.call("GET " + BUCKETS + bucket + "/bursts"));
  }

  private static Step archive(EverydaySide side, RowInputs in) throws Exception {
    var target = BUCKETS + DataSet.ofRow(side, in).bucket() + "/archive";
    var pool = side.rest().pool();
    return () -> {
      var response = pool.send("GET", target, Map.of(), Payload.EMPTY, false);
      long contentBytes = in.count() * in.sizeBytes();
      long receivedBytes = HttpConnectionPool.successful("GET " + target, response).bodyBytes();
      check(Math.min(receivedBytes, contentBytes), contentBytes);
    };
  }

  private static Step getEach(EverydaySide side, RowInputs in) throws Exception {
    return DataSet.ofRow(side, in).gets(side, in.count(), 1);
  }

  private static Step share(EverydaySide side, RowInputs in) throws Exception {
    var objects = DataSet.small(side);
    var rest = side.rest();
    return repeat(
        in.count(),
        1,
        i -> {
          var link = rest.data("POST " + objects.restPath("share", i) + " {'expires_in':'1h'}");
          rest.download(link.path("path").asText(), objects.inputs().sizeBytes());
        });
  }

  private static Step blocks(EverydaySide side, RowInputs in) throws Exception {
    var rest = side.rest();
    var padding = "x".repeat((int) in.sizeBytes());
    return repeat(
        in.count(),
        1,
        _ -> {
          // Equal blocks would be stored once.
          var block = (EverydaySide.uniqueName() + padding).getBytes(UTF_8);
          var body = new Payload(List.of(ByteBuffer.wrap(block)), block.length, "");
          var id = rest.upload("POST", "/api/v1/blocks", body).path("cid").asText();
          rest.download("/api/v1/blocks/" + id, block.length);
        });
  }

  private static Payload samples(String metric) {
    var random = new SplittableRandom(1);
    var sample = "{\"key\":\"%s\",\"value\":%s,\"tags\":{\"host\":\"web-%d\"}}";
    return Payload.of(
        IntStream.range(0, 1000)
            .mapToObj(i -> sample.formatted(metric, random.nextDouble(), i % 100))
            .collect(Collectors.joining(",", "{\"metrics\":[", "]}")));
  }

  private static Step ingest(EverydaySide side, String metric, int batches) throws Exception {
    var rest = side.rest();
    var body = samples(metric);
    return repeat(batches, 4, _ -> rest.sendJson("POST", "/metrics/batch", body));
  }

  static String storedMetric(EverydaySide side) throws Exception {
    return side.fixture(
        "metric",
        () -> {
          ingest(side, "queried", 100).run();
          return "queried";
        });
  }

  private static Step putSamples(EverydaySide side, RowInputs in) throws Exception {
    return DataSet.puts(
        side, side.newBucket(), new RowInputs(in.count(), samples("load").sizeBytes()), 4);
  }

  private static Step getSamples(EverydaySide side, RowInputs in) throws Exception {
    return DataSet.ofRow(side, new RowInputs(1, 100 * samples("queried").sizeBytes()))
        .gets(side, in.count(), 1);
  }
}
