package io.kintsugi.storage.object;

import io.kintsugi.contract.catalog.CatalogContract.ObjectEntry;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.storage.object.write.WriteJob;
import io.kintsugi.storage.object.write.WritePipeline;
import io.vertx.core.Future;

/// Decides whether a copy may share the data of its source, as far as storage classes go.
final class SharedClassCheck {
  private SharedClassCheck() {}

  /// A copy that asks for no class keeps that of the data. One that asks for the class of the
  /// bucket needs the data to be there. For any other, the source must have asked for it too,
  /// because its data may otherwise follow the bucket elsewhere.
  static Future<Boolean> allows(WritePipeline pipeline, ObjectEntry source, WriteJob copy) {
    var requested = copy.assignedClass();
    if (requested == null) {
      return Future.succeededFuture(true);
    }
    if (!requested.equals(VersionAttributes.CLASS_OF_BUCKET)
        && !requested.equals(source.info().attributes().get(VersionAttributes.STORAGE_CLASS))) {
      return Future.succeededFuture(false);
    }
    return pipeline
        .targetClassOf(copy)
        .map(target ->
            source.segments().stream().allMatch(segment -> segment.storageClass().equals(target)));
  }
}
