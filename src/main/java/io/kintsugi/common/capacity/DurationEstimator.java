package io.kintsugi.common.capacity;

import io.kintsugi.contract.catalog.CatalogWorkloadContract;
import io.kintsugi.contract.catalog.CatalogWorkloadContract.MeasuredActivity;
import io.kintsugi.contract.catalog.CatalogWorkloadContract.Measurement;
import io.kintsugi.contract.catalog.CatalogWorkloadContract.PoolWorkload;
import io.kintsugi.contract.catalog.CatalogWorkloadContract.ShardVolume;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.core.Pure;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Divides the work of scans and repairs by their measured rates. A result is null if no rate has
/// been measured that it could rest on.
@Pure
public final class DurationEstimator {
  /// A shorter measurement counts only if it covers half of the work in question.
  private static final double MIN_MEASURED_SECONDS = 5;

  /// A rebuilt shard is written and read back.
  private static final int REBUILD_PASSES = 2;

  /// Scans that reach this share of their bandwidth limit do not show what the disks can do.
  private static final double LIMITED_SHARE = 0.7;

  /// What was measured.
  public enum EstimateBasis implements LabeledEnum {
    READS,
    /// Reads at the bandwidth limit of scans, which does not apply to a rebuild.
    LIMITED_READS,
    REBUILD
  }

  /// The duration of some work, and the origin that determines it.
  public record TimeEstimate(double seconds, String originId, EstimateBasis basis) {}

  private final PoolWorkload workload;
  private final Set<String> localIds;
  private final Set<String> originIds;
  private final long scanLimitBytesPerSecond;
  private final Map<MeasuredActivity, Map<String, Measurement>> measurements;

  /// Creates an estimator for the present state of a pool.
  ///
  /// @param originIds the origins that can be read
  /// @param localIds the origins that are not remote
  /// @param scanLimitBytesPerSecond the limit of all scans together, or 0 for none
  public DurationEstimator(
      PoolWorkload workload,
      Set<String> originIds,
      Set<String> localIds,
      long scanLimitBytesPerSecond) {
    this.workload = workload;
    this.originIds = new TreeSet<>(originIds);
    this.localIds = new TreeSet<>(localIds.isEmpty() ? originIds : localIds);
    this.scanLimitBytesPerSecond = scanLimitBytesPerSecond;
    measurements =
        workload.measurements().stream()
            .collect(
                Collectors.groupingBy(
                    Measurement::activity, Collectors.toMap(Measurement::originId, rate -> rate)));
  }

  /// Estimates a scan of everything. Origins are read in parallel, so the last one decides.
  public @Nullable TimeEstimate scan(MeasuredActivity activity) {
    var longest = longest(originIds, id -> scan(activity, id));
    return longest != null
            && activity == MeasuredActivity.DEEP_SCAN
            && secondsAtLimit() > longest.seconds()
        ? new TimeEstimate(secondsAtLimit(), longest.originId(), EstimateBasis.LIMITED_READS)
        : longest;
  }

  public @Nullable TimeEstimate scan(MeasuredActivity activity, String originId) {
    var seconds = seconds(activity, originId, stored(originId));
    return seconds == null ? null : new TimeEstimate(seconds, originId, EstimateBasis.READS);
  }

  /// Returns the origins with data that the estimate of a deep scan leaves out.
  public List<String> unmeasuredOrigins() {
    return originIds.stream()
        .filter(id -> stored(id).shards() > 0 && scan(MeasuredActivity.DEEP_SCAN, id) == null)
        .toList();
  }

  /// Estimates the rebuild of the disk that would take longest.
  public @Nullable TimeEstimate rebuild() {
    return longest(localIds, this::rebuild);
  }

  public @Nullable TimeEstimate rebuild(String originId) {
    var volume = stored(originId);
    var measured = seconds(MeasuredActivity.REBUILD, CatalogWorkloadContract.POOL, volume);
    if (measured != null && localIds.contains(originId)) {
      return new TimeEstimate(measured, originId, EstimateBasis.REBUILD);
    }
    var read = seconds(MeasuredActivity.DEEP_SCAN, originId, volume);
    if (read == null) {
      return null;
    }
    double seconds = REBUILD_PASSES * read;
    double longestScanSeconds = 0;
    for (var sourceId : localIds) {
      var scan = scan(MeasuredActivity.DEEP_SCAN, sourceId);
      if (scan != null) {
        // A source supplies at most one shard for each that is rebuilt.
        double share = Math.min(1, (double) volume.shards() / stored(sourceId).shards());
        seconds = Math.max(seconds, share * scan.seconds());
        longestScanSeconds = Math.max(longestScanSeconds, scan.seconds());
      }
    }
    boolean limited = secondsAtLimit() > LIMITED_SHARE * longestScanSeconds;
    return new TimeEstimate(
        seconds, originId, limited ? EstimateBasis.LIMITED_READS : EstimateBasis.READS);
  }

  /// Estimates how long these origins take to read their equal parts of a volume. Every origin is
  /// taken to hold a shard of each segment.
  public @Nullable TimeEstimate read(ShardVolume volume, Set<String> ids) {
    var part =
        new ShardVolume(volume.files(), volume.records(), volume.bytes() / Math.max(1, ids.size()));
    return longest(
        ids,
        id -> {
          var seconds = seconds(MeasuredActivity.DEEP_SCAN, id, part);
          return seconds == null ? null : new TimeEstimate(seconds, id, EstimateBasis.READS);
        });
  }

  /// Like [#read], for shards that are written and read back.
  public @Nullable TimeEstimate write(ShardVolume volume, Set<String> ids) {
    var read = read(volume, ids);
    return read == null
        ? null
        : new TimeEstimate(REBUILD_PASSES * read.seconds(), read.originId(), read.basis());
  }

  public ShardVolume toRebuild() {
    return workload.toRebuild();
  }

  /// Returns whether the rebuild cannot finish until an origin is added.
  public boolean isRebuildBlocked() {
    return workload.rebuildBlocked();
  }

  /// Returns the time left of the REBUILD, or of every DRAIN together. Null unless it progresses
  /// and can finish.
  public @Nullable Long secondsLeft(MeasuredActivity activity) {
    if (activity == MeasuredActivity.REBUILD && isRebuildBlocked()) {
      return null;
    }
    var volume = activity == MeasuredActivity.DRAIN ? workload.toDrain() : workload.toRebuild();
    var seconds = seconds(activity, CatalogWorkloadContract.POOL, volume);
    return seconds != null && workload.progressing().contains(activity)
        ? Long.valueOf((long) Math.ceil(seconds))
        : null;
  }

  private @Nullable Double seconds(MeasuredActivity activity, String originId, ShardVolume volume) {
    var rate = measurements.getOrDefault(activity, Map.of()).get(originId);
    double workBytes = (double) volume.workBytes(activity);
    if (rate == null
        || rate.workBytes() <= 0
        || workBytes <= 0
        || (rate.seconds() < MIN_MEASURED_SECONDS && rate.workBytes() < workBytes / 2)) {
      return null;
    }
    return workBytes * rate.seconds() / rate.workBytes();
  }

  private double secondsAtLimit() {
    long bytes = originIds.stream().mapToLong(id -> stored(id).bytes()).sum();
    return scanLimitBytesPerSecond == 0 ? 0 : (double) bytes / scanLimitBytesPerSecond;
  }

  private ShardVolume stored(String originId) {
    return workload.stored().getOrDefault(originId, ShardVolume.NONE);
  }

  private static @Nullable TimeEstimate longest(
      Set<String> ids, Function<String, @Nullable TimeEstimate> estimator) {
    TimeEstimate longest = null;
    for (var id : ids) {
      var estimate = estimator.apply(id);
      if (estimate != null && (longest == null || estimate.seconds() > longest.seconds())) {
        longest = estimate;
      }
    }
    return longest;
  }
}
