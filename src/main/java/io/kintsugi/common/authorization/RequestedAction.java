package io.kintsugi.common.authorization;

import static io.kintsugi.common.authorization.ConditionValues.optional;
import static java.util.Objects.requireNonNullElse;

import io.kintsugi.contract.model.object.ObjectRetention;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.contract.model.object.WritePrecondition;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// An action of a request, and the condition values that follow from what the request will do.
///
/// A gateway passes in the parsed values on which its handler acts, never a raw header. A client
/// could otherwise meet a condition with a header that has no effect, or evade one with another
/// spelling. The `with` methods change and return this instance.
public final class RequestedAction implements ConditionValues {
  /// The part of an operation that a request is. The keys of other parts count in its favor.
  public enum Step {
    COMPLETE_OPERATION,
    /// The request creates an upload, or has the preconditions of its keys in its body.
    BEFORE_PRECONDITION,
    UPLOAD_PART,
    COMPLETE_UPLOAD,
    /// The handler repeats the decision with the tags or the lock in the body.
    BEFORE_BODY,
    /// Asks whether some listing of the bucket is allowed.
    BEFORE_LISTING
  }

  private final S3Action action;
  private final @Nullable String key;
  private final @Nullable String versionId;
  private final ConditionValues connection;
  private final Map<String, List<String>> values = new HashMap<>();
  private final Map<String, List<String>> equivalents = new HashMap<>();
  private final Map<String, String> attributes = new HashMap<>();
  private WritePrecondition precondition = WritePrecondition.NONE;
  private Step step = Step.COMPLETE_OPERATION;
  private @Nullable Listing listing;
  private boolean shares;

  RequestedAction(
      S3Action action,
      @Nullable String key,
      @Nullable String versionId,
      ConditionValues connection) {
    this.action = action.forVersion(versionId);
    this.key = key;
    this.versionId = versionId;
    this.connection = connection;
  }

  /// Returns a copy for another action of the same request.
  public RequestedAction copyFor(S3Action other) {
    var copy = new RequestedAction(other, key, versionId, connection);
    copy.values.putAll(values);
    copy.equivalents.putAll(equivalents);
    copy.attributes.putAll(attributes);
    copy.precondition = precondition;
    copy.step = step;
    copy.listing = listing;
    copy.shares = shares;
    return copy;
  }

  public RequestedAction withStep(Step newStep) {
    step = newStep;
    return this;
  }

  /// A null value is absent.
  public RequestedAction withValue(String conditionKey, @Nullable String value) {
    values.put(conditionKey, optional(value));
    return this;
  }

  public RequestedAction withValues(String conditionKey, List<String> all) {
    values.put(conditionKey, all);
    return this;
  }

  /// Adds values that the request amounts to. Only Deny statements see them.
  public RequestedAction withEquivalents(String conditionKey, List<String> others) {
    equivalents.put(conditionKey, others);
    return this;
  }

  /// Adds the tags and the lock that the request sets, as [VersionAttributes].
  public RequestedAction withAttributes(Map<String, String> added) {
    attributes.putAll(added);
    return this;
  }

  /// Records that the request sets an ACL with entries for others than the owners.
  public RequestedAction withSharing() {
    shares = true;
    return this;
  }

  /// `If-Match: *` replaces any content, so it does not meet a demand for that condition.
  public RequestedAction withPrecondition(WritePrecondition condition) {
    precondition = condition;
    return this;
  }

  public RequestedAction withCopySource(String bucket, String sourceKey) {
    return withValue(ConditionKeys.COPY_SOURCE, bucket + "/" + sourceKey);
  }

  public RequestedAction withListing(String prefix, @Nullable String delimiter, int maxKeys) {
    listing = new Listing(prefix, requireNonNullElse(delimiter, ""), maxKeys);
    return withValue(ConditionKeys.PREFIX, prefix)
        .withValue(ConditionKeys.DELIMITER, delimiter)
        .withValue(ConditionKeys.MAX_KEYS, Integer.toString(maxKeys));
  }

  public S3Action action() {
    return action;
  }

  /// Returns null for an action on the bucket.
  public @Nullable String key() {
    return key;
  }

  @Nullable String versionId() {
    return versionId;
  }

  WritePrecondition precondition() {
    return precondition;
  }

  boolean shares() {
    return shares;
  }

  /// Returns the further actions that a write needs because it shares, tags or locks its object.
  List<S3Action> impliedActions() {
    if (action != S3Action.PUT_OBJECT || (attributes.isEmpty() && !shares)) {
      return List.of();
    }
    var implied = new ArrayList<S3Action>();
    if (shares) {
      implied.add(S3Action.PUT_OBJECT_ACL);
    }
    if (!VersionAttributes.tags(attributes).isEmpty()) {
      implied.add(S3Action.PUT_OBJECT_TAGGING);
    }
    if (ObjectRetention.fromAttributes(attributes) != null) {
      implied.add(S3Action.PUT_OBJECT_RETENTION);
    }
    if (attributes.containsKey(VersionAttributes.LEGAL_HOLD)) {
      implied.add(S3Action.PUT_OBJECT_LEGAL_HOLD);
    }
    return implied;
  }

  @Override
  public List<String> get(String conditionKey) {
    if (conditionKey.startsWith(ConditionKeys.REQUEST_TAG_PREFIX)) {
      var tag = conditionKey.substring(ConditionKeys.REQUEST_TAG_PREFIX.length());
      return optional(attributes.get(VersionAttributes.TAG_PREFIX + tag));
    }
    return switch (conditionKey) {
      case ConditionKeys.VERSION_ID -> optional(versionId);
      case ConditionKeys.IF_MATCH ->
          matchesAnyContent() ? List.of() : optional(precondition.ifMatch());
      case ConditionKeys.IF_NONE_MATCH -> optional(precondition.ifNoneMatch());
      case ConditionKeys.REQUEST_TAG_KEYS ->
          List.copyOf(VersionAttributes.tags(attributes).keySet());
      case ConditionKeys.LOCK_LEGAL_HOLD -> optional(attributes.get(VersionAttributes.LEGAL_HOLD));
      case ConditionKeys.LOCK_MODE -> describeRetention(ObjectRetention::mode);
      case ConditionKeys.LOCK_RETAIN_UNTIL -> describeRetention(ObjectRetention::until);
      case ConditionKeys.LOCK_REMAINING_DAYS -> describeRetention(this::remainingDays);
      default -> values.getOrDefault(conditionKey, connection.get(conditionKey));
    };
  }

  private boolean matchesAnyContent() {
    return "*".equals(precondition.ifMatch());
  }

  private List<String> describeRetention(Function<ObjectRetention, Object> property) {
    var retention = ObjectRetention.fromAttributes(attributes);
    return retention == null ? List.of() : List.of(property.apply(retention).toString());
  }

  private long remainingDays(ObjectRetention retention) {
    var now = Instant.parse(connection.get(ConditionKeys.CURRENT_TIME).getFirst());
    return ObjectRetention.daysBetween(now, retention.until());
  }

  /// As in S3, an upload gets its settings when it starts, and its precondition when it ends.
  @Override
  public boolean isCheckedElsewhere(String conditionKey) {
    return switch (step) {
      case COMPLETE_OPERATION -> false;
      case BEFORE_PRECONDITION -> ConditionKeys.isPrecondition(conditionKey);
      case UPLOAD_PART ->
          ConditionKeys.isPrecondition(conditionKey)
              || ConditionKeys.isFixedAtCreation(conditionKey);
      case COMPLETE_UPLOAD -> ConditionKeys.isFixedAtCreation(conditionKey);
      case BEFORE_BODY -> ConditionKeys.isTagOrLock(conditionKey);
      case BEFORE_LISTING ->
          List.of(ConditionKeys.PREFIX, ConditionKeys.DELIMITER, ConditionKeys.MAX_KEYS)
              .contains(conditionKey);
    };
  }

  @Override
  public @Nullable Listing listing() {
    return listing;
  }

  @Override
  public List<String> equivalents(String conditionKey) {
    return conditionKey.equals(ConditionKeys.IF_MATCH) && matchesAnyContent()
        ? List.of("*")
        : equivalents.getOrDefault(conditionKey, List.of());
  }
}
