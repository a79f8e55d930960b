package io.kintsugi.scan;

import io.kintsugi.contract.ScanContract.StartScan;
import io.kintsugi.contract.model.ScanStrategy;
import io.kintsugi.contract.model.ScanTarget;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import java.time.Duration;
import java.time.Instant;

/// Checks the parameters of an on-demand scan. Errors name the field as the REST API spells it.
@Pure
final class ScanRequestValidator {
  /// The targets are stored with the scan and travel with each of its checkpoints.
  private static final int MAX_TARGETS = 100;

  private static final Duration MAX_CLOCK_SKEW = Duration.ofMinutes(1);

  private ScanRequestValidator() {}

  static void validate(StartScan request, Instant now) {
    var strategy = request.strategy();
    var selection = request.selection();
    var since = selection.since();
    var rate = selection.sampleRate();
    var targets = selection.targets();
    requireExactlyFor(ScanStrategy.INCREMENTAL, strategy, "since", since != null);
    requireExactlyFor(ScanStrategy.SMART, strategy, "sample_rate", rate != null);
    requireExactlyFor(ScanStrategy.TARGETED, strategy, "targets", !targets.isEmpty());
    require(
        strategy == ScanStrategy.SMART || selection.favorUnscanned() == null,
        "favor_unscanned",
        "applies only to Smart scans");
    require(
        strategy == ScanStrategy.FULL
            || (request.buckets().isEmpty() && request.maxObjects() == null),
        "scope",
        "applies only to Full scans");
    require(
        since == null
            || (!since.isBefore(Instant.EPOCH) && !since.isAfter(now.plus(MAX_CLOCK_SKEW))),
        "since",
        "must be between 1970 and now, not " + since);
    require(
        rate == null || (rate > 0 && rate <= 1),
        "sample_rate",
        "must be above 0 and at most 1, not " + rate);
    require(
        targets.size() <= MAX_TARGETS,
        "targets",
        "must have at most " + MAX_TARGETS + " entries; use a prefix");
    for (int i = 0; i < targets.size(); i++) {
      var target = targets.get(i);
      require(
          target.object() == null || target.prefix() == null,
          targetField(i, "prefix"),
          "cannot be combined with object");
      require(
          target.object() != null || target.versionId() == null,
          targetField(i, "version_id"),
          "requires object");
    }
  }

  static KintsugiException unknownBucket(int index, ScanTarget target) {
    return invalid(
        targetField(index, "bucket"),
        "names no erasure-coded bucket: " + target.bucket() + ". For a tree, use 'trees verify'");
  }

  /// Rejects a target without objects, whose scan would misleadingly report no issues. An empty
  /// bucket is a valid target.
  static void requireMatch(int index, ScanTarget target, long objects) {
    var suffix = "matches no object in bucket " + target.bucket();
    require(
        objects > 0 || target.versionId() == null,
        targetField(index, "version_id"),
        "matches no version of " + target.object());
    require(objects > 0 || target.object() == null, targetField(index, "object"), suffix);
    require(objects > 0 || target.prefix() == null, targetField(index, "prefix"), suffix);
  }

  private static String targetField(int index, String name) {
    return "targets[" + index + "]." + name;
  }

  private static void requireExactlyFor(
      ScanStrategy owner, ScanStrategy strategy, String field, boolean present) {
    require(present || strategy != owner, field, "is required for " + owner + " scans");
    require(!present || strategy == owner, field, "applies only to " + owner + " scans");
  }

  private static void require(boolean valid, String field, String message) {
    if (!valid) {
      throw invalid(field, message);
    }
  }

  private static KintsugiException invalid(String field, String message) {
    return KintsugiException.of(
        FailureCode.INVALID_REQUEST,
        "strategy." + field + " " + message,
        "field",
        "strategy." + field);
  }
}
