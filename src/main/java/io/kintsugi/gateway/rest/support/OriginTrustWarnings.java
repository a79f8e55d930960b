package io.kintsugi.gateway.rest.support;

import io.kintsugi.common.placement.StorageClasses;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.core.Pure;
import java.util.List;

/// Says what the operator of an origin can read. This is advice and does not affect health.
@Pure
public final class OriginTrustWarnings {
  private OriginTrustWarnings() {}

  /// Says what will be stored on an origin that was just added.
  public static String forNewOrigin(OriginDefinition origin, StorageClasses classes) {
    if (origin.holdsFiles()) {
      return "Its files stay plain files, which anyone with access to it can read.";
    }
    return describeData(origin.id(), classes)
        + (origin.encryptsAtRest()
            ? "It is encrypted: without the cluster key it shows only sizes and times."
            : "It is not encrypted: anyone with access to it can read names, metadata and unencrypted objects.");
  }

  private static String describeData(String id, StorageClasses classes) {
    return classes.classOfOrigin(id).equals(StorageClass.STANDARD)
            && !classes.defaultClass().equals(StorageClass.STANDARD)
        ? "It gets no data until you add it to a storage class ('kintsugi classes set %s --add-origin %s'). "
            .formatted(classes.defaultClass(), id)
        : "Existing data will move to it too. ";
  }

  /// Warns about shares and buckets that are not encrypted, even while they are drained or down.
  public static List<String> forPool(List<OriginState> origins) {
    var readable =
        origins.stream()
            .filter(origin -> origin.kind().isShared() && !origin.encrypted())
            .map(OriginState::id)
            .toList();
    return readable.isEmpty()
        ? List.of()
        : List.of(
            ("Origins that are not encrypted (%s) show names, metadata and unencrypted objects to"
                    + " whoever operates them. Add encrypted origins, then drain these.")
                .formatted(String.join(", ", readable)));
  }
}
