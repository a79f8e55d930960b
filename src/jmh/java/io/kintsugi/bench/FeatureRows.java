package io.kintsugi.bench;

import static io.kintsugi.bench.EverydayRow.check;
import static io.kintsugi.bench.EverydayRow.repeat;
import static io.kintsugi.bench.EverydayRow.row;
import static io.kintsugi.bench.RowInputs.KIB;

import com.sun.net.httpserver.HttpServer;
import io.kintsugi.bench.BenchTasks.Step;
import io.kintsugi.bench.EverydayRow.Goal;
import io.kintsugi.bench.HttpConnection.Response;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.NullMarked;

/// The rows of [EverydayBenchmark] for the features of buckets, through S3.
@NullMarked
final class FeatureRows {
  static final List<EverydayRow> ALL =
      List.of(
          row(
                  "s3-versions",
                  50,
                  4 * KIB,
                  "{count} times PUT {size}, delete, and remove the delete marker",
                  FeatureRows::versions)
              .as(Goal.FEATURE),
          row(
                  "s3-locks",
                  50,
                  4 * KIB,
                  "{count} times PUT {size}, lock, hold, and a refused DELETE",
                  FeatureRows::locks)
              .as(Goal.FEATURE),
          row(
                  "s3-settings",
                  30,
                  0,
                  "{count} times put and get a bucket's policy, tags and lifecycle",
                  FeatureRows::settings)
              .as(Goal.FEATURE),
          row(
                  "s3-policy-get",
                  2000,
                  4 * KIB,
                  "{count} GETs of {size} that a bucket policy allows, 8 clients",
                  FeatureRows::publicGet)
              .as(Goal.FEATURE),
          row(
                  "s3-presigned-get",
                  2000,
                  0,
                  "{count} GETs with a presigned URL, 8 clients",
                  FeatureRows::presignedGet)
              .as(Goal.FEATURE),
          row(
                  "s3-form-upload",
                  200,
                  4 * KIB,
                  "{count} POSTs of a form with {size}, 4 clients",
                  FeatureRows::formUpload)
              .as(Goal.FEATURE),
          row(
                  "s3-assume-role",
                  100,
                  0,
                  "{count} temporary keys for boto3",
                  (side, in) -> side.programs().boto3("assume_role", in.count())::call)
              .as(Goal.FEATURE),
          row(
                  "s3-soft-delete",
                  100,
                  4 * KIB,
                  "{count} DELETEs with soft delete",
                  (side, in) ->
                      RequestRows.deletes(side, DataSet.fill(side, softDeleteBucket(side), in)))
              .against("a plain bucket", RequestRows::deleteSingle),
          row(
                  "s3-quota",
                  400,
                  4 * KIB,
                  "{count} PUTs of {size} under a quota, 4 clients",
                  (side, in) ->
                      DataSet.puts(
                          side, bucketWith(side, "{'quota':{'max_objects':1000000}}"), in, 4))
              .against("a plain bucket", TransferRows::put),
          row(
                  "s3-notifications",
                  400,
                  4 * KIB,
                  "{count} PUTs of {size} with a webhook, 4 clients",
                  FeatureRows::notifications)
              .against("a plain bucket", TransferRows::put));

  private FeatureRows() {}

  static String versionedBucket(EverydaySide side) throws Exception {
    var bucket = side.newBucket();
    side.s3()
        .submit(
            "PUT",
            bucket + "?versioning",
            "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>");
    return bucket;
  }

  static String lockedBucket(EverydaySide side) throws Exception {
    var bucket = EverydaySide.uniqueName();
    side.s3().call("PUT", bucket, "x-amz-bucket-object-lock-enabled", "true");
    return bucket;
  }

  static String softDeleteBucket(EverydaySide side) throws Exception {
    return bucketWith(side, "{'soft_delete':'7d'}");
  }

  private static String bucketWith(EverydaySide side, String settings) throws Exception {
    var bucket = side.newBucket();
    side.rest().call("PUT /api/v1/buckets/" + bucket + " " + settings);
    return bucket;
  }

  /// Returns a policy that lets everybody read. It differs from all earlier ones.
  static String publicPolicy(String bucket) {
    return """
    {"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":{"AWS":["*"]},\
    "Action":["s3:GetObject"],"Resource":["arn:aws:s3:::%1$s/data/*","arn:aws:s3:::%1$s/%2$s"]}]}\
    """
        .formatted(bucket, EverydaySide.uniqueName());
  }

  static Instant tomorrow() {
    return Instant.now().plus(Duration.ofDays(1)).truncatedTo(ChronoUnit.SECONDS);
  }

  private static Step versions(EverydaySide side, RowInputs in) throws Exception {
    var bucket = versionedBucket(side);
    var body = in.body();
    return repeat(
        in.count(),
        1,
        i -> {
          var path = in.path(bucket, i);
          side.s3().call("PUT", path, body);
          side.s3().call("DELETE", path + versionOf(side.s3().call("DELETE", path)));
        });
  }

  private static String versionOf(Response response) {
    return "?versionId=" + HttpConnectionPool.escape(response.header("x-amz-version-id"));
  }

  private static Step locks(EverydaySide side, RowInputs in) throws Exception {
    var bucket = lockedBucket(side);
    var body = in.body();
    var retention =
        "<Retention><Mode>GOVERNANCE</Mode><RetainUntilDate>%s</RetainUntilDate></Retention>"
            .formatted(tomorrow());
    return repeat(
        in.count(),
        1,
        i -> {
          var path = in.path(bucket, i);
          var version =
              path + versionOf(side.s3().call("PUT", path, body, "content-md5", body.md5()));
          side.s3().submit("PUT", version + "&retention", retention);
          side.s3()
              .submit("PUT", version + "&legal-hold", "<LegalHold><Status>ON</Status></LegalHold>");
          // MinIO refuses with 400, and Kintsugi with 403.
          check(side.s3().status("DELETE", version, Payload.EMPTY) / 100, 4);
        });
  }

  private static Step settings(EverydaySide side, RowInputs in) throws Exception {
    var bucket = side.newBucket();
    var lifecycle =
        "<LifecycleConfiguration><Rule><ID>logs</ID><Status>Enabled</Status><Filter><Prefix>logs/</Prefix></Filter><Expiration><Days>%d</Days></Expiration></Rule></LifecycleConfiguration>";
    return repeat(
        in.count(),
        1,
        i -> {
          side.s3().submit("PUT", bucket + "?policy", publicPolicy(bucket));
          side.s3().submit("PUT", bucket + "?tagging", RequestRows.tags());
          side.s3().submit("PUT", bucket + "?lifecycle", lifecycle.formatted(30 + i));
          for (var setting : List.of("policy", "tagging", "lifecycle")) {
            side.s3().call("GET", bucket + "?" + setting);
          }
        });
  }

  private static Step publicGet(EverydaySide side, RowInputs in) throws Exception {
    var objects = DataSet.ofRow(side, in.withCount(50));
    side.s3().submit("PUT", objects.bucket() + "?policy", publicPolicy(objects.bucket()));
    return repeat(in.count(), 8, i -> getUnsigned(side, "/" + objects.path(i), in.sizeBytes()));
  }

  private static Step presignedGet(EverydaySide side, RowInputs in) throws Exception {
    var objects = DataSet.small(side);
    var target = side.programs().boto3("presign", objects.bucket(), objects.key(0)).call().asText();
    return repeat(in.count(), 8, _ -> getUnsigned(side, target, objects.inputs().sizeBytes()));
  }

  private static void getUnsigned(EverydaySide side, String target, long sizeBytes)
      throws IOException {
    var response = side.s3().pool().send("GET", target, Map.of(), Payload.EMPTY, false);
    check(HttpConnectionPool.successful("GET " + target, response).bodyBytes(), sizeBytes);
  }

  private static Step formUpload(EverydaySide side, RowInputs in) throws Exception {
    var bucket = side.newBucket();
    var part = "--part\r\nContent-Disposition: form-data; name=\"%s\"%s\r\n\r\n%s\r\n";
    var fields =
        side
            .programs()
            .boto3("form_fields", bucket, "data/${filename}")
            .call()
            .properties()
            .stream()
            .map(field -> part.formatted(field.getKey(), "", field.getValue().asText()))
            .collect(Collectors.joining());
    var content = "x".repeat((int) in.sizeBytes());
    var headers = Map.of("content-type", "multipart/form-data; boundary=part");
    return repeat(
        in.count(),
        4,
        i -> {
          var file = part.formatted("file", "; filename=\"" + i + "\"", content);
          var form = Payload.of(fields + file + "--part--\r\n");
          HttpConnectionPool.successful(
              "POST", side.s3().pool().send("POST", "/" + bucket, headers, form, true));
        });
  }

  /// The time is that of the PUTs. The CPU time includes the deliveries that follow them.
  private static Step notifications(EverydaySide side, RowInputs in) throws Exception {
    side.fixture(
        "webhook",
        () -> {
          var receiver =
              HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
          receiver.createContext(
              "/",
              exchange -> {
                try (exchange) {
                  exchange.getRequestBody().readAllBytes();
                  exchange.sendResponseHeaders(204, -1);
                }
              });
          receiver.start();
          side.closeLater(() -> receiver.stop(0));
          var url = "http://127.0.0.1:" + receiver.getAddress().getPort();
          return side.rest()
              .call("POST /api/v1/notifications/targets {'name':'hook','url':'" + url + "'}");
        });
    var bucket = side.newBucket();
    side.rest()
        .call(
            "PUT /api/v1/notifications/buckets/"
                + bucket
                + " {'rules':[{'target':'hook','events':['s3:ObjectCreated:*']}]}");
    return DataSet.puts(side, bucket, in, 4);
  }
}
