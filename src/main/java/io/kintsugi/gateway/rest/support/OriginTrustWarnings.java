package io.kintsugi.gateway.rest.support;

import io.kintsugi.contract.catalog.CatalogContract.BucketDurability;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.core.Pure;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Words the warnings about data that whoever operates an origin can read. They are advice and do
/// not affect health.
@Pure
public final class OriginTrustWarnings {
  private static final int MAX_NAMES = 5;
  private static final String ENCRYPT =
      "aws s3api put-bucket-encryption --bucket %s --server-side-encryption-configuration"
          + " '{\"Rules\":[{\"ApplyServerSideEncryptionByDefault\":{\"SSEAlgorithm\":\"AES256\"}}]}'";

  private OriginTrustWarnings() {}

  /// Returns the warning for an origin that was just added, or null.
  public static @Nullable String forNewOrigin(OriginDefinition origin) {
    return origin.holdsFiles() || !origin.kind().isShared()
        ? null
        : ("Origin %s is remote, and whoever operates it can read the unencrypted objects stored"
                    + " there. To encrypt new objects, run this for each bucket: ")
                .formatted(origin.id())
            + ENCRYPT.formatted("BUCKET");
  }

  public static List<String> forPool(List<BucketDurability> buckets, List<OriginState> origins) {
    var warnings = new ArrayList<String>();
    var remote =
        origins.stream().filter(OriginTrustWarnings::isRemoteTarget).map(OriginState::id).toList();
    // Internal buckets cannot be configured.
    var unencrypted =
        buckets.stream()
            .filter(bucket -> !bucket.encryptsByDefault() && !bucket.bucket().startsWith("."))
            .map(BucketDurability::bucket)
            .toList();
    if (!remote.isEmpty() && !unencrypted.isEmpty()) {
      warnings.add(
          ("Buckets without default encryption (%s) place readable data on remote origins (%s)."
                      + " To encrypt new objects, run this for each bucket: ")
                  .formatted(abbreviate(unencrypted), abbreviate(remote))
              + ENCRYPT.formatted(unencrypted.getFirst()));
    }
    return warnings;
  }

  /// An origin that is merely down receives shards again when it returns.
  private static boolean isRemoteTarget(OriginState origin) {
    return origin.kind().isShared()
        && !origin.flags().contains(OriginState.DRAINING)
        && !origin.flags().contains(OriginState.DISABLED);
  }

  private static String abbreviate(List<String> names) {
    var shown = String.join(", ", names.subList(0, Math.min(MAX_NAMES, names.size())));
    return names.size() > MAX_NAMES
        ? shown + " and " + (names.size() - MAX_NAMES) + " more"
        : shown;
  }
}
