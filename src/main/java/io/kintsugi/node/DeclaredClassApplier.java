package io.kintsugi.node;

import io.kintsugi.common.config.DeclaredClass;
import io.kintsugi.common.placement.StorageClasses;
import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.contract.access.AccessContract.AuditEntry;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.GetBucket;
import io.kintsugi.contract.catalog.CatalogContract.UpdateBucket;
import io.kintsugi.contract.catalog.CatalogStorageClassContract;
import io.kintsugi.contract.catalog.CatalogStorageClassContract.ListStorageClasses;
import io.kintsugi.contract.catalog.LayoutContract;
import io.kintsugi.contract.catalog.LayoutContract.ChangeLayout;
import io.kintsugi.contract.origin.StorageClassContract;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.vertx.core.Future;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Makes the storage classes, and the classes of buckets, agree with the configuration.
///
/// @param starting whether the refused change of an existing class or bucket is only logged. A file
///   that the store has outgrown must not keep the node down after a power cut.
record DeclaredClassApplier(
    RuntimeEnvironment env, boolean clustered, AcceptedRisks accepted, boolean starting) {
  private static final Logger LOG = LoggerFactory.getLogger(DeclaredClassApplier.class);

  /// One class may need another first, as for its overflow, and another node may be applying the
  /// same file. The refused ones are therefore tried again for as long as the classes change.
  Future<Void> applyClasses(List<DeclaredClass> declared) {
    if (declared.isEmpty()) {
      return Future.succeededFuture();
    }
    return SequentialFutures.repeat(() -> load().compose(before -> applyOnce(declared, before)));
  }

  private Future<Boolean> applyOnce(List<DeclaredClass> declared, StorageClasses before) {
    var refusals = new LinkedHashMap<String, KintsugiException>();
    return SequentialFutures.forEach(
            declared,
            each ->
                apply(each, before)
                    .recover(cause -> {
                      var failure = KintsugiException.from(cause);
                      if (!DeclaredSetupApplier.REFUSALS.contains(failure.code())) {
                        throw failure;
                      }
                      refusals.put(each.name(), failure);
                      return Future.succeededFuture();
                    }))
        .compose(_ ->
            refusals.isEmpty()
                ? Future.succeededFuture(false)
                : load()
                    .map(after -> {
                      if (after.equals(before)) {
                        report(refusals, after);
                      }
                      return !after.equals(before);
                    }));
  }

  private Future<?> apply(DeclaredClass declared, StorageClasses stored) {
    var change = declared.findChange(stored, accepted);
    if (change == null) {
      return Future.succeededFuture();
    }
    boolean exists = stored.find(declared.name()) != null;
    return env.bus()
        .request(
            exists ? StorageClassContract.CHANGE_CLASS : StorageClassContract.CREATE_CLASS, change)
        .onSuccess(saved ->
            audit(
                exists ? "changeStorageClass" : "createStorageClass",
                "/api/v1/storage-classes/%s origins=%s layout=%s users=%s"
                    .formatted(saved.name(), saved.origins(), saved.layout(), saved.users())));
  }

  private void report(Map<String, KintsugiException> refusals, StorageClasses stored) {
    // In a cluster, the node of an origin may not have joined yet.
    refusals.forEach((name, failure) -> {
      if (clustered && stored.find(name) == null && failure.is(FailureReason.ORIGIN)) {
        throw KintsugiException.unavailable("storage class " + name + ": " + failure.text());
      }
    });
    refusals.forEach(
        (name, failure) -> refuse("storage class " + name, failure, stored.find(name) != null));
  }

  Future<?> applyBucketClass(String bucket, String storageClass) {
    var classes = load();
    var stored = env.bus().request(CatalogContract.GET_BUCKET, new GetBucket(bucket));
    var change = new ChangeLayout(UpdateBucket.ofStorageClass(bucket, storageClass), accepted);
    return Future.all(classes, stored)
        .compose(_ ->
            classes
                    .result()
                    .require(storageClass)
                    .equals(classes.result().target(null, stored.result()))
                ? Future.succeededFuture()
                : env.bus()
                    .request(LayoutContract.CHANGE_LAYOUT, change)
                    .onSuccess(
                        _ -> audit("putBucket", "/" + bucket + " storage_class=" + storageClass)))
        .otherwise(cause -> {
          var failure = KintsugiException.from(cause);
          refuse(
              "bucket " + bucket,
              failure,
              failure.is(FailureCode.CONFLICT) || failure.is(FailureCode.NOT_FOUND));
          return null;
        });
  }

  private void refuse(String subject, KintsugiException failure, boolean exists) {
    var risk = Risk.refusedBy(failure);
    var text =
        risk == null
            ? failure.text()
            : "%s To accept this risk, make the change with a command and --accept-risk %s, or start the node with that option."
                .formatted(failure.text(), risk.label());
    if (!starting || !exists) {
      throw KintsugiException.of(failure.code(), subject + ": " + text);
    }
    LOG.error("Declared change is not applied subject=\"{}\" cause=\"{}\"", subject, text);
  }

  private Future<StorageClasses> load() {
    return env.bus()
        .request(CatalogStorageClassContract.LIST_STORAGE_CLASSES, new ListStorageClasses())
        .map(list -> new StorageClasses(list.classes()));
  }

  private void audit(String action, String target) {
    LOG.info("Declared set-up applied action={} target=\"{}\"", action, target);
    env.bus()
        .request(
            AccessContract.RECORD_AUDIT_ENTRY,
            AuditEntry.local(env.clock().instant(), env.node(), action, target));
  }
}
