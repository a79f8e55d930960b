package io.kintsugi.maintenance.scan;

import io.kintsugi.contract.maintenance.ScanContract.StartScan;
import io.kintsugi.contract.model.scan.ScanStrategy;
import io.kintsugi.contract.model.scan.ScanTarget;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import io.kintsugi.core.ValidationErrors;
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
    var errors = new ValidationErrors();
    var strategy = request.strategy();
    var selection = request.selection();
    var since = selection.since();
    var rate = selection.sampleRate();
    var targets = selection.targets();
    requireExactlyFor(errors, ScanStrategy.INCREMENTAL, strategy, "since", since != null);
    requireExactlyFor(errors, ScanStrategy.SMART, strategy, "sample_rate", rate != null);
    requireExactlyFor(errors, ScanStrategy.TARGETED, strategy, "targets", !targets.isEmpty());
    require(
        errors,
        strategy == ScanStrategy.SMART || selection.favorUnscanned() == null,
        "favor_unscanned",
        "applies only to Smart scans");
    require(
        errors,
        strategy == ScanStrategy.FULL
            || (request.buckets().isEmpty() && request.maxObjects() == null),
        "scope",
        "applies only to Full scans");
    require(
        errors,
        since == null
            || (!since.isBefore(Instant.EPOCH) && !since.isAfter(now.plus(MAX_CLOCK_SKEW))),
        "since",
        "must be between 1970 and now, not " + since);
    require(
        errors,
        rate == null || (rate > 0 && rate <= 1),
        "sample_rate",
        "must be above 0 and at most 1, not " + rate);
    require(
        errors,
        targets.size() <= MAX_TARGETS,
        "targets",
        "must have at most " + MAX_TARGETS + " entries; use a prefix");
    for (int i = 0; i < targets.size(); i++) {
      var target = targets.get(i);
      require(
          errors,
          target.object() == null || target.prefix() == null,
          targetField(i, "prefix"),
          "cannot be combined with object");
      require(
          errors,
          target.object() != null || target.versionId() == null,
          targetField(i, "version_id"),
          "requires object");
    }
    errors.throwIfAny();
  }

  static KintsugiException unknownBucket(int index, ScanTarget target) {
    return invalid(
        targetField(index, "bucket"),
        "names no erasure-coded bucket: " + target.bucket() + ". For a tree, use 'trees verify'");
  }

  /// Rejects a target without objects, whose scan would misleadingly report no issues. An empty
  /// bucket is a valid target.
  static void requireMatch(int index, ScanTarget target, long objects) {
    var errors = new ValidationErrors();
    var suffix = "matches no object in bucket " + target.bucket();
    require(
        errors,
        objects > 0 || target.versionId() == null,
        targetField(index, "version_id"),
        "matches no version of " + target.object());
    require(
        errors,
        objects > 0 || target.object() == null || target.versionId() != null,
        targetField(index, "object"),
        suffix);
    require(errors, objects > 0 || target.prefix() == null, targetField(index, "prefix"), suffix);
    errors.throwIfAny();
  }

  private static String targetField(int index, String name) {
    return "targets[" + index + "]." + name;
  }

  private static void requireExactlyFor(
      ValidationErrors errors,
      ScanStrategy owner,
      ScanStrategy strategy,
      String field,
      boolean present) {
    require(errors, present || strategy != owner, field, "is required for " + owner + " scans");
    require(errors, !present || strategy == owner, field, "applies only to " + owner + " scans");
  }

  private static void require(
      ValidationErrors errors, boolean valid, String field, String message) {
    errors.check(valid, "strategy." + field, message);
  }

  private static KintsugiException invalid(String field, String message) {
    return KintsugiException.of(
        FailureCode.INVALID_REQUEST,
        "strategy." + field + " " + message,
        "field",
        "strategy." + field);
  }
}
