package io.kintsugi.storage.tree.write;

import static io.kintsugi.contract.tree.TreeWriteContract.STAGING_BUCKET;

import io.kintsugi.common.job.ClockGuard;
import io.kintsugi.common.job.PeriodicJob;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.catalog.CatalogContract.ListBuckets;
import io.kintsugi.contract.catalog.CatalogContract.ListBuckets.Selection;
import io.kintsugi.contract.catalog.CatalogContract.ListObjects;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.model.task.TaskKind;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.Instant;
import java.util.List;

/// Deletes the multipart uploads that were assembled but never written to their tree.
public final class StagedUploadCleaner {
  private static final Duration INTERVAL = Duration.ofHours(1);

  /// How long a client can retry a failed completion.
  private static final Duration RETENTION = Duration.ofDays(2);

  private static final int PAGE_SIZE = 1_000;

  private StagedUploadCleaner() {}

  public static void start(RuntimeEnvironment env) {
    new PeriodicJob(
            env,
            TaskKind.TREE_UPLOAD_CLEANUP,
            () -> ClockGuard.run(env, now -> deleteExpired(env, now)))
        .every(INTERVAL)
        .withBackoff()
        .start();
  }

  private static Future<?> deleteExpired(RuntimeEnvironment env, Instant now) {
    return env.bus()
        .request(
            CatalogContract.LIST_BUCKETS,
            new ListBuckets(Selection.ALL, List.of(STAGING_BUCKET), null))
        .map(list ->
            list.buckets().stream()
                .filter(bucket -> bucket.name().startsWith(STAGING_BUCKET))
                .toList())
        .compose(buckets ->
            SequentialFutures.forEach(buckets, bucket -> deleteExpired(env, bucket.name(), now)));
  }

  private static Future<?> deleteExpired(RuntimeEnvironment env, String bucket, Instant now) {
    var cutoff = now.minus(RETENTION);
    return env.bus()
        .request(CatalogContract.LIST_OBJECTS, new ListObjects(bucket, "", null, null, PAGE_SIZE))
        .map(page ->
            page.objects().stream()
                .filter(object -> object.created().isBefore(cutoff))
                .map(object ->
                    new DeleteKey(object.key(), null, new WritePrecondition(object.etag(), null)))
                .toList())
        .compose(keys ->
            keys.isEmpty()
                ? Future.succeededFuture()
                : env.bus()
                    .request(CatalogContract.DELETE_OBJECTS, new DeleteObjects(bucket, keys)));
  }
}
