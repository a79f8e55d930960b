package io.kintsugi.contract.retention;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonSetter;
import com.fasterxml.jackson.annotation.Nulls;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Describes what expires or moves under one key prefix. A null age means never.
///
/// @param expireAfterMillis the age at which a current version is deleted, or hidden by a delete
///   marker if the bucket keeps versions
/// @param noncurrentAfterMillis how long a version is kept after it became noncurrent
/// @param keepNoncurrent how many of a key's newest noncurrent versions are kept at any age
/// @param removeDeleteMarkers whether a delete marker is removed once it is its key's only version
/// @param abortUploadsAfterMillis the age at which an open multipart upload is aborted
/// @param filter further conditions on a version, or null if there are none
/// @param expireAt the time from which current versions expire at any age
/// @param plainPrefix whether an S3 client gave the prefix without a `Filter` element, and
///   therefore expects it back in that form
/// @param transitions those of current versions come first
public record RetentionRule(
    String id,
    boolean enabled,
    String prefix,
    @Nullable Long expireAfterMillis,
    @Nullable Long noncurrentAfterMillis,
    int keepNoncurrent,
    boolean removeDeleteMarkers,
    @Nullable Long abortUploadsAfterMillis,
    @Nullable RetentionFilter filter,
    @Nullable Instant expireAt,
    boolean plainPrefix,
    @JsonInclude(JsonInclude.Include.NON_EMPTY) @JsonSetter(nulls = Nulls.AS_EMPTY)
        List<StorageTransition> transitions) {
  public static final int MAX_KEEP_NONCURRENT = 100;

  /// The shortest age, which is stored for a rule that only limits the number of versions.
  public static final long AT_ONCE_MILLIS = 1_000;

  public RetentionRule {
    filter = RetentionFilter.NONE.equals(filter) ? null : filter;
    transitions =
        List.copyOf(
            transitions.stream()
                .sorted(Comparator.comparing(StorageTransition::noncurrent))
                .toList());
  }

  /// Creates a rule without transitions.
  public RetentionRule(
      String id,
      boolean enabled,
      String prefix,
      @Nullable Long expireAfterMillis,
      @Nullable Long noncurrentAfterMillis,
      int keepNoncurrent,
      boolean removeDeleteMarkers,
      @Nullable Long abortUploadsAfterMillis,
      @Nullable RetentionFilter filter,
      @Nullable Instant expireAt,
      boolean plainPrefix) {
    this(
        id,
        enabled,
        prefix,
        expireAfterMillis,
        noncurrentAfterMillis,
        keepNoncurrent,
        removeDeleteMarkers,
        abortUploadsAfterMillis,
        filter,
        expireAt,
        plainPrefix,
        List.of());
  }

  public RetentionRule withTransitions(List<StorageTransition> newTransitions) {
    return new RetentionRule(
        id,
        enabled,
        prefix,
        expireAfterMillis,
        noncurrentAfterMillis,
        keepNoncurrent,
        removeDeleteMarkers,
        abortUploadsAfterMillis,
        filter,
        expireAt,
        plainPrefix,
        newTransitions);
  }

  /// Returns whether the rule expires or moves anything while it is enabled.
  public boolean hasAction() {
    return expireAfterMillis != null
        || expireAt != null
        || noncurrentAfterMillis != null
        || removeDeleteMarkers
        || abortUploadsAfterMillis != null
        || !transitions.isEmpty();
  }

  /// Returns the rule without the form that an S3 client gave it, to compare what rules do.
  public RetentionRule withoutForm() {
    return new RetentionRule(
        id,
        enabled,
        prefix,
        expireAfterMillis,
        noncurrentAfterMillis,
        keepNoncurrent,
        removeDeleteMarkers,
        abortUploadsAfterMillis,
        filter,
        expireAt,
        false,
        transitions);
  }

  /// Returns the age of noncurrent versions to show, which is null if only their number counts.
  public @Nullable Long statedNoncurrentAge() {
    boolean ageless = keepNoncurrent > 0 && Objects.equals(noncurrentAfterMillis, AT_ONCE_MILLIS);
    return ageless ? null : noncurrentAfterMillis;
  }

  public boolean selects(String key, long sizeBytes, Map<String, String> attributes) {
    return key.startsWith(prefix) && (filter == null || filter.matches(sizeBytes, attributes));
  }

  /// Returns when a selected current version expires, or null if it never does.
  public @Nullable Instant expiryOf(Instant created) {
    return expireAfterMillis == null ? expireAt : created.plusMillis(expireAfterMillis);
  }
}
