package io.kintsugi.storage.tree.write;

import static io.kintsugi.contract.tree.TreeWriteContract.STAGING_BUCKET;

import io.kintsugi.common.job.ClockGuard;
import io.kintsugi.common.job.PeriodicJob;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.catalog.CatalogContract.ListObjects;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.model.task.TaskKind;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.time.Duration;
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
            env, TaskKind.TREE_UPLOAD_CLEANUP, () -> ClockGuard.run(env, () -> deleteExpired(env)))
        .every(INTERVAL)
        .withBackoff()
        .start();
  }

  private static Future<?> deleteExpired(RuntimeEnvironment env) {
    var cutoff = env.clock().instant().minus(RETENTION);
    return env.bus()
        .request(
            CatalogContract.LIST_OBJECTS,
            new ListObjects(STAGING_BUCKET, "", null, null, PAGE_SIZE))
        .compose(page ->
            Future.join(
                page.objects().stream()
                    .filter(object -> object.created().isBefore(cutoff))
                    .map(object -> delete(env, object.key(), object.etag()))
                    .toList()))
        // The bucket is created by the first upload.
        .recover(cause ->
            KintsugiException.from(cause).is(FailureReason.BUCKET)
                ? Future.succeededFuture()
                : Future.failedFuture(cause));
  }

  private static Future<?> delete(RuntimeEnvironment env, String key, String etag) {
    var staged = new DeleteKey(key, null, new WritePrecondition(etag, null));
    return env.bus()
        .request(
            CatalogContract.DELETE_OBJECTS, new DeleteObjects(STAGING_BUCKET, List.of(staged)));
  }
}
