package io.kintsugi.metadata.catalog.retention;

import io.kintsugi.contract.retention.RetentionFilter;
import io.kintsugi.contract.retention.RetentionPolicy;
import io.kintsugi.contract.retention.RetentionRule;
import io.kintsugi.contract.retention.StorageTransition;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.metadata.catalog.db.SqlIds;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Checks a retention policy. Errors name the fields as the REST API does.
final class RetentionValidator {
  private static final int MAX_RULES = 1_000;
  private static final int MAX_TEXT_BYTES = 256 * 1_024;
  private static final int MAX_ID_LENGTH = 255;
  private static final int MAX_PREFIX_LENGTH = 1_024;
  private static final int MAX_TAGS = 10;
  private static final int MAX_TAG_KEY_LENGTH = 128;
  private static final int MAX_TAG_VALUE_LENGTH = 256;
  private static final long MAX_DAYS = 36_500;
  private static final int MAX_TRANSITIONS = 10;
  private static final int MAX_CLASS_LENGTH = 255;
  private static final Instant END_OF_DATES = Instant.parse("+10000-01-01T00:00:00Z");

  private final Map<String, String> errors = new LinkedHashMap<>();
  private final Set<String> ids = new HashSet<>();
  private long textBytes;

  private RetentionValidator() {}

  static RetentionPolicy requireValid(RetentionPolicy policy) {
    var validator = new RetentionValidator();
    validator.check(policy);
    var errors = validator.errors;
    if (errors.isEmpty()) {
      return policy;
    }
    var first = errors.entrySet().iterator().next();
    throw new KintsugiException(
        errors.size() == 1 ? FailureCode.INVALID_REQUEST : FailureCode.VALIDATION_ERROR,
        first.getKey() + " " + first.getValue(),
        errors);
  }

  private void check(RetentionPolicy policy) {
    checkAge("finished_tasks", policy.tasksMillis());
    checkAge("alerts", policy.alertsMillis());
    checkAge("audit", policy.auditMillis());
    checkAge("metrics", policy.metricsMillis());
    // Otherwise a change of this policy could erase its own audit entry at once.
    require(policy.auditMillis() >= Duration.ofDays(1).toMillis(), "audit", "must be at least 1d");
    require(
        policy.rules().size() <= MAX_RULES, "rules", "must have at most " + MAX_RULES + " entries");
    for (int i = 0; i < Math.min(MAX_RULES, policy.rules().size()); i++) {
      checkRule("rules[" + i + "]", policy.rules().get(i));
    }
    require(
        textBytes <= MAX_TEXT_BYTES,
        "rules",
        "must have at most " + MAX_TEXT_BYTES + " bytes of ids, prefixes and tags");
  }

  private void checkRule(String path, RetentionRule rule) {
    require(!rule.id().isEmpty(), path + ".id", "must not be empty");
    require(ids.add(rule.id()), path + ".id", "must be unique");
    checkText(path + ".id", rule.id(), MAX_ID_LENGTH);
    checkText(path + ".prefix", rule.prefix(), MAX_PREFIX_LENGTH);
    checkAge(path + ".expire_after", rule.expireAfterMillis());
    checkAge(path + ".noncurrent_after", rule.noncurrentAfterMillis());
    checkAge(path + ".abort_uploads_after", rule.abortUploadsAfterMillis());
    require(
        rule.keepNoncurrent() >= 0 && rule.keepNoncurrent() <= RetentionRule.MAX_KEEP_NONCURRENT,
        path + ".keep_noncurrent",
        "must be from 0 to " + RetentionRule.MAX_KEEP_NONCURRENT);
    require(
        rule.keepNoncurrent() == 0 || rule.noncurrentAfterMillis() != null,
        path + ".keep_noncurrent",
        "requires noncurrent_after");
    require(
        rule.expireAt() == null || rule.expireAfterMillis() == null,
        path + ".expire_at",
        "cannot be combined with expire_after");
    if (rule.filter() != null) {
      checkFilter(path + ".filter", rule.filter());
      require(
          !rule.removeDeleteMarkers() && rule.abortUploadsAfterMillis() == null,
          path + ".filter",
          "cannot select delete markers or uploads, which have no tags or size");
    }
    checkTransitions(path + ".transitions", rule.transitions());
    // A disabled rule needs no action: it exempts its bucket from the global rules.
    require(
        !rule.enabled() || rule.hasAction(),
        path,
        "must expire objects, noncurrent versions, delete markers or uploads, or have a transition");
  }

  private void checkTransitions(String path, List<StorageTransition> transitions) {
    require(
        transitions.size() <= MAX_TRANSITIONS,
        path,
        "must have at most " + MAX_TRANSITIONS + " entries");
    var targets = new HashSet<Map.Entry<Boolean, String>>();
    for (int i = 0; i < Math.min(MAX_TRANSITIONS, transitions.size()); i++) {
      var transition = transitions.get(i);
      var at = path + "[" + i + "].";
      var name = transition.storageClass();
      require(!name.isEmpty(), at + "storage_class", "must not be empty");
      checkText(at + "storage_class", name, MAX_CLASS_LENGTH);
      require(
          targets.add(Map.entry(transition.noncurrent(), name.toLowerCase(Locale.ROOT))),
          at + "storage_class",
          "must differ from those of the rule's other transitions");
      require(
          transition.afterMillis() >= 0
              && transition.afterMillis() <= Duration.ofDays(MAX_DAYS).toMillis(),
          at + "after",
          "must be from 0 to " + MAX_DAYS + "d");
      var date = transition.at();
      if (date != null) {
        require(
            !transition.noncurrent() && transition.afterMillis() == 0,
            at + "at",
            "cannot be combined with after or noncurrent");
        require(
            !date.isBefore(Instant.EPOCH) && date.isBefore(END_OF_DATES),
            at + "at",
            "must be in the years 1970 to 9999");
      }
      int keep = transition.keepNoncurrent();
      require(
          keep >= 0 && keep <= RetentionRule.MAX_KEEP_NONCURRENT,
          at + "keep_noncurrent",
          "must be from 0 to " + RetentionRule.MAX_KEEP_NONCURRENT);
      require(keep == 0 || transition.noncurrent(), at + "keep_noncurrent", "requires noncurrent");
    }
  }

  private void checkFilter(String path, RetentionFilter filter) {
    require(
        filter.tags().size() <= MAX_TAGS,
        path + ".tags",
        "must have at most " + MAX_TAGS + " entries");
    filter
        .tags()
        .forEach((key, value) -> {
          require(!key.isEmpty(), path + ".tags", "must not have an empty key");
          checkText(path + ".tags", key, MAX_TAG_KEY_LENGTH);
          checkText(path + ".tags", value, MAX_TAG_VALUE_LENGTH);
        });
    var larger = filter.largerThanBytes();
    var smaller = filter.smallerThanBytes();
    require(larger == null || larger >= 0, path + ".larger_than", "must not be negative");
    require(
        smaller == null || smaller > (larger == null ? 0 : larger),
        path + ".smaller_than",
        "must be positive and exceed larger_than");
  }

  private void checkText(String field, String text, int maxLength) {
    textBytes += text.getBytes(StandardCharsets.UTF_8).length;
    require(
        text.length() <= maxLength && SqlIds.isStorable(text),
        field,
        "must be valid text of at most " + maxLength + " characters");
  }

  private void checkAge(String field, @Nullable Long millis) {
    require(
        millis == null || (millis >= 1_000 && millis <= Duration.ofDays(MAX_DAYS).toMillis()),
        field,
        "must be from 1s to " + MAX_DAYS + "d");
  }

  private void require(boolean condition, String field, String message) {
    if (!condition) {
      errors.putIfAbsent(field, message);
    }
  }
}
