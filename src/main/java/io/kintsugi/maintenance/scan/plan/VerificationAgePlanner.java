package io.kintsugi.maintenance.scan.plan;

import io.kintsugi.contract.catalog.CatalogScanSelectionContract;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.GetVerificationAge;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.VerificationAge;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.ScanPolicy;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.maintenance.scan.task.DamageClassifier;
import io.kintsugi.maintenance.scan.task.ScanUnit;
import io.vertx.core.Future;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/// Finds the units that must be read to keep buckets within their maximum verification age.
///
/// A unit is due at half of the maximum age, which leaves the other half for reading it. Units are
/// ordered by deadline, which for one bucket is oldest first.
public final class VerificationAgePlanner {
  /// The state of one bucket that has a maximum age.
  public record BucketAge(String bucket, long maxAgeMillis, VerificationAge age) {}

  private record Deadline(ScanUnit unit, Instant at) {}

  private final RuntimeEnvironment env;

  public VerificationAgePlanner(RuntimeEnvironment env) {
    this.env = env;
  }

  /// Units on origins that are down are not due, since they cannot be read.
  public Future<List<BucketAge>> measure(ScanPolicy policy) {
    var ages = new ArrayList<BucketAge>();
    return env.bus()
        .request(OriginContract.LIST_ORIGINS, new ListOrigins())
        .map(pool ->
            pool.origins().stream()
                .filter(DamageClassifier::hasValidMarker)
                .map(OriginState::id)
                .toList())
        .compose(origins ->
            SequentialFutures.forEach(
                List.copyOf(policy.maxVerificationAgeMillis().entrySet()),
                entry -> {
                  var dueBefore = env.clock().instant().minusMillis(entry.getValue() / 2);
                  return env.bus()
                      .request(
                          CatalogScanSelectionContract.GET_VERIFICATION_AGE,
                          new GetVerificationAge(entry.getKey(), dueBefore, origins))
                      .map(age -> ages.add(new BucketAge(entry.getKey(), entry.getValue(), age)));
                }))
        .map(ages);
  }

  public static List<ScanUnit> dueUnits(List<BucketAge> buckets) {
    return buckets.stream()
        .flatMap(bucket ->
            bucket.age().due().stream()
                .map(due ->
                    new Deadline(
                        ScanUnit.onOrigin(due.originId(), due.unit()),
                        due.verified().plusMillis(bucket.maxAgeMillis()))))
        .sorted(Comparator.comparing(Deadline::at))
        .map(Deadline::unit)
        .distinct()
        .toList();
  }
}
