package io.kintsugi.storage.importer.source;

import io.kintsugi.common.s3client.S3ClientRequest;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.InstantSource;
import java.util.regex.Pattern;

/// Finds the uploads that a source is receiving. S3 has no request for that, so this reads version
/// 3 of MinIO's metrics, which cover only the server that answers.
public record RunningUploads(SourceClient server, InstantSource clock) {
  public static final String INVISIBLE =
      "Cannot see whether uploads to the source are still running, and the finish could delete one as it ends. Only a single MinIO server since March 2024 shows them, to a key with the right admin:Prometheus. Stop all writers, and let their uploads end.";

  private static final int MAX_METRICS_BYTES = 1 << 20;

  /// As long as the clocks of an S3 client and its server may differ.
  private static final Duration TOKEN_LIFETIME = Duration.ofMinutes(15);

  private static final Pattern RUNNING_WRITES =
      Pattern.compile(
          "^minio_bucket_api_inflight_total\\{.*name=\"(Put|Copy|Post|Complete)[^}]*} [1-9]",
          Pattern.MULTILINE);

  private static final Pattern ONE_NODE_ONLINE =
      Pattern.compile("^minio_cluster_health_nodes_online_count\\S* 1$", Pattern.MULTILINE);

  /// Returns whether [#exist] would see every upload. Other servers than MinIO are not asked, since
  /// the path would name a stranger's bucket.
  public Future<Boolean> areVisible() {
    return server
        .send(S3ClientRequest.head(""), 0)
        .compose(response ->
            response.header("server").startsWith("MinIO")
                ? matches("cluster/health", ONE_NODE_ONLINE)
                : Future.succeededFuture(false));
  }

  /// Returns whether MinIO shows a request that can replace an object of the bucket.
  public Future<Boolean> exist(String bucket) {
    return matches("bucket/api/" + bucket, RUNNING_WRITES);
  }

  private Future<Boolean> matches(String group, Pattern line) {
    var request =
        S3ClientRequest.get("minio/metrics/v3/" + group)
            .withBearerToken(server.metricsToken(clock.instant().plus(TOKEN_LIFETIME)));
    return server
        .send(request, MAX_METRICS_BYTES)
        .map(response ->
            response.status() / 100 != 4
                && line.matcher(server.requireSuccess(response).body().toString()).find());
  }
}
