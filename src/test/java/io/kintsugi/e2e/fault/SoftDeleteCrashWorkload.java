package io.kintsugi.e2e.fault;

import static io.kintsugi.e2e.support.SoftDeleteAdmin.exactlyAt;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.e2e.fault.CrashCase.Workload;
import io.kintsugi.e2e.support.ExpectedObjects;
import io.kintsugi.e2e.support.ExpectedObjects.Content;
import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.e2e.support.SoftDeleteAdmin;
import io.kintsugi.metadata.catalog.BucketUsageAudit;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import software.amazon.awssdk.core.exception.SdkClientException;
import software.amazon.awssdk.services.s3.model.MetadataDirective;

/// A round of [CrashPointsIT] in a bucket of its own, which has soft delete.
///
/// The bucket has two states: *original*, and *attacked*, in which each object is overwritten or
/// deleted. After the crash and a garbage collection, every state that the history covers must come
/// back. A purge must then spare the restored data, and in the end nothing of the bucket may
/// remain.
final class SoftDeleteCrashWorkload implements CrashRound {
  private static final int OBJECTS = 8;

  private static final String LEFTOVERS =
      """
      SELECT 'retained ' || key FROM retained_version
      UNION ALL SELECT 'bucket ' || deleted_name FROM bucket WHERE name IS NULL
      UNION ALL SELECT 'version ' || key FROM version
                 WHERE bucket_id NOT IN (SELECT bucket_id FROM bucket)
      UNION ALL SELECT 'segment ' || write_id FROM segment
                 WHERE owner_id NOT IN (SELECT version_id FROM version UNION SELECT part_id FROM part)
      """;

  private final CrashCase crashCase;
  private final String bucket;
  private final SoftDeleteAdmin admin;
  private final Runnable collectGarbage;
  private final ExpectedObjects original;
  private final ExpectedObjects attacked;
  private Instant originalTime = Instant.EPOCH;
  private Instant attackedTime = Instant.EPOCH;
  private boolean started;

  SoftDeleteCrashWorkload(
      CrashCase crashCase, int round, RunningNode node, Runnable collectGarbage) {
    this.crashCase = crashCase;
    this.collectGarbage = collectGarbage;
    bucket = "retaining-" + round;
    admin = new SoftDeleteAdmin(node, bucket);
    original = new ExpectedObjects(bucket);
    attacked = new ExpectedObjects(bucket);
  }

  @Override
  public void prepare(NodeS3Client store) throws Exception {
    admin.createBucket();
    for (int i = 0; i < OBJECTS; i++) {
      original.put(store, "key-" + i, content(i));
      attacked.recordAcknowledged("key-" + i, content(i));
    }
    originalTime = SoftDeleteAdmin.now();
    switch (crashCase.workload()) {
      case RESTORE -> attack(store);
      case RESTORE_BUCKET -> {
        attack(store);
        deleteBucket(store);
      }
      case PURGE -> {
        attack(store);
        // The purge then takes the versions that own the data of the current ones.
        admin.restore(exactlyAt(originalTime));
      }
      default -> {}
    }
  }

  private static Content content(int number) {
    return new Content(number, List.of(number % 4 < 2 ? 300_000 : 2_000));
  }

  private void attack(NodeS3Client store) {
    for (int i = 0; i < OBJECTS; i += 2) {
      attacked.put(store, "key-" + i, content(OBJECTS + i));
      attacked.delete(store, "key-" + (i + 1));
    }
    attacked.put(store, "ransom-note", content(2 * OBJECTS));
    attackedTime = SoftDeleteAdmin.now();
  }

  @Override
  public void run(RunningNode node) throws Exception {
    started = true;
    try (var store = new NodeS3Client(node.s3Url())) {
      switch (crashCase.workload()) {
        case RETAIN -> attack(store);
        case SELF_COPY -> original.presentKeys().forEach(key -> copyOntoItself(store, key));
        case RENAME, RENAME_IN_PARTS -> renameAll(store);
        case PURGE -> admin.purge(SoftDeleteAdmin.now());
        default -> admin.startRestore(exactlyAt(originalTime));
      }
    } catch (SdkClientException | IOException e) {
      // The node crashed before responding; the caller verifies the exit code.
    }
  }

  private void renameAll(NodeS3Client store) {
    for (int i = 0; i < OBJECTS; i++) {
      var key = "key-" + i;
      if (crashCase.workload() == Workload.RENAME) {
        attacked.copy(store, key, "renamed-" + i);
      } else {
        attacked.copyInParts(store, key, "renamed-" + i, content(i), () -> {});
      }
      attacked.delete(store, key);
    }
  }

  private void copyOntoItself(NodeS3Client store, String key) {
    store
        .client()
        .copyObject(request ->
            request
                .sourceBucket(bucket)
                .sourceKey(key)
                .destinationBucket(bucket)
                .destinationKey(key)
                .metadataDirective(MetadataDirective.REPLACE)
                .contentType("text/plain"));
  }

  @Override
  public boolean hasStarted() {
    return started;
  }

  @Override
  public void resume(RunningNode node) throws Exception {
    switch (crashCase.workload()) {
      case RETAIN, SELF_COPY, RENAME, RENAME_IN_PARTS -> {
        assertState(attacked);
        attackedTime = SoftDeleteAdmin.now();
      }
      case PURGE -> assertState(original);
      default -> {
        var restores = node.rest().get(admin.path() + "/restores").path("restores");
        restores.forEach(admin::awaitRestore);
        // Background work also syncs the journal, and may do so before the request arrives.
        if (restores.isEmpty() && crashCase.point() == CrashPoint.JOURNAL_SYNCED) {
          admin.restore(exactlyAt(originalTime));
        }
        assertState(original);
      }
    }
    if (crashCase.workload() == Workload.PURGE && retainedSince().isAfter(attackedTime)) {
      admin.expectRestoreRefused(exactlyAt(attackedTime), 400);
    } else {
      admin.restore(exactlyAt(attackedTime));
      assertState(attacked);
      admin.restore(exactlyAt(originalTime));
    }
    admin.purge(SoftDeleteAdmin.now());
    collectGarbage.run();
    assertState(original);
  }

  private Instant retainedSince() throws Exception {
    var state = admin.node().rest().get(admin.path());
    return Instant.parse(state.at("/soft_delete/retained_since").asText());
  }

  private void assertState(ExpectedObjects expected) throws Exception {
    assertThat(new NodeDatabase(admin.node().data()).query(BucketUsageAudit.RETAINED_MISMATCHES))
        .as("references after %s", crashCase)
        .isEmpty();
    try (var store = new NodeS3Client(admin.node().s3Url())) {
      assertThat(expected.findMismatches(store)).as("%s after %s", bucket, crashCase).isEmpty();
    }
  }

  @Override
  public void cleanUp(NodeS3Client store) throws Exception {
    deleteBucket(store);
    admin.purge(SoftDeleteAdmin.now());
    collectGarbage.run();
    assertThat(new NodeDatabase(admin.node().data()).query(LEFTOVERS))
        .as("rows left after %s", crashCase)
        .isEmpty();
  }

  private void deleteBucket(NodeS3Client store) {
    var s3 = store.client();
    for (var object : s3.listObjectsV2(request -> request.bucket(bucket)).contents()) {
      s3.deleteObject(request -> request.bucket(bucket).key(object.key()));
    }
    for (var upload : s3.listMultipartUploads(request -> request.bucket(bucket)).uploads()) {
      s3.abortMultipartUpload(
          request -> request.bucket(bucket).key(upload.key()).uploadId(upload.uploadId()));
    }
    s3.deleteBucket(request -> request.bucket(bucket));
  }
}
