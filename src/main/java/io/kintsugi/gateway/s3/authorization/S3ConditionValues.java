package io.kintsugi.gateway.s3.authorization;

import static io.kintsugi.common.authorization.ConditionValues.optional;
import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.authorization.ConditionKeys;
import io.kintsugi.common.authorization.ConditionValues;
import io.kintsugi.common.authorization.S3Action;
import io.kintsugi.contract.model.object.ObjectRetention;
import io.kintsugi.gateway.s3.auth.S3Authorizer.RequiredAccess;
import io.kintsugi.gateway.s3.protocol.HttpHeaderFormat;
import io.kintsugi.gateway.s3.protocol.S3Operation;
import io.kintsugi.gateway.s3.protocol.S3RequestHead;
import io.kintsugi.gateway.s3.protocol.TagSet;
import io.kintsugi.gateway.web.auth.HttpConditionValues;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// The condition values of an S3 request, for one of the actions that it needs.
///
/// A header has a value only for the operations that act on it, and in the form in which they read
/// it. Otherwise a client could meet a condition with a header that has no effect, or evade one
/// with another spelling.
///
/// @param headerTags parses the tags in the request's header
/// @param aclEquivalents the result of [AclCodec#equivalentHeaders], or empty until known
/// @param body the values from the request body or the source of a copy, or null until known
record S3ConditionValues(
    HttpConditionValues http,
    S3RequestHead head,
    S3Operation operation,
    RequiredAccess access,
    Supplier<Map<String, String>> headerTags,
    Map<String, List<String>> aclEquivalents,
    @Nullable BodyValues body)
    implements ConditionValues {
  /// The tags and the object lock settings that a request sets.
  record BodyValues(
      Map<String, String> tags,
      @Nullable String lockMode,
      @Nullable String retainUntil,
      @Nullable String legalHold) {}

  @Override
  public List<String> get(String key) {
    if (ConditionKeys.CREATION_HEADERS.contains(key)) {
      return optional(usesHeader(key) ? header(key.substring("s3:".length())) : null);
    }
    if (key.startsWith(ConditionKeys.REQUEST_TAG_PREFIX)) {
      return optional(tags().get(key.substring(ConditionKeys.REQUEST_TAG_PREFIX.length())));
    }
    return switch (key) {
      case ConditionKeys.REQUEST_TAG_KEYS -> List.copyOf(tags().keySet());
      case ConditionKeys.PREFIX -> listParameter("prefix");
      case ConditionKeys.DELIMITER -> listParameter("delimiter");
      case ConditionKeys.MAX_KEYS ->
          listParameter(operation instanceof S3Operation.ListUploads ? "max-uploads" : "max-keys");
      case ConditionKeys.VERSION_ID -> optional(access.versionId());
      case ConditionKeys.COPY_SOURCE -> optional(copySource());
      case ConditionKeys.METADATA_DIRECTIVE -> optional(metadataDirective());
      case ConditionKeys.IF_MATCH -> optional(header("if-match"));
      case ConditionKeys.IF_NONE_MATCH -> optional(header("if-none-match"));
      case ConditionKeys.CONTENT_SHA256 -> optional(header("x-amz-content-sha256"));
      case ConditionKeys.LOCK_MODE -> optional(lock().lockMode());
      case ConditionKeys.LOCK_RETAIN_UNTIL ->
          retainUntil().map(Instant::toString).stream().toList();
      case ConditionKeys.LOCK_REMAINING_DAYS ->
          retainUntil().map(this::daysUntil).stream().toList();
      case ConditionKeys.LOCK_LEGAL_HOLD -> optional(lock().legalHold());
      default -> http.get(key);
    };
  }

  @Override
  public boolean isCheckedElsewhere(String key) {
    boolean precondition = ConditionKeys.isPrecondition(key);
    boolean fixedAtCreation = ConditionKeys.isFixedAtCreation(key);
    if (isCopySource()) {
      return false;
    }
    return switch (operation) {
      case S3Operation.CreateUpload _ -> precondition;
      case S3Operation.UploadPart _, S3Operation.UploadPartCopy _ ->
          precondition || fixedAtCreation;
      case S3Operation.CompleteUpload _ -> fixedAtCreation;
      default -> ConditionKeys.isTagOrLock(key) && body == null && hasValuesInBody();
    };
  }

  @Override
  public List<String> equivalents(String key) {
    return usesHeader(key)
        ? aclEquivalents.getOrDefault(key.substring(key.indexOf(':') + 1), List.of())
        : List.of();
  }

  @Override
  public @Nullable Listing listing() {
    if (operation instanceof S3Operation.ListenBucketNotification listen) {
      return new Listing(listen.options().literalPrefix(), "", Integer.MAX_VALUE);
    }
    var options =
        switch (operation) {
          case S3Operation.ListObjectsV1 list -> list.listOptions();
          case S3Operation.ListObjectsV2 list -> list.listOptions();
          case S3Operation.ListObjectVersions list -> list.listOptions();
          case S3Operation.ListUploads list -> list.listOptions();
          default -> null;
        };
    return options == null
        ? null
        : new Listing(options.prefix(), requireNonNullElse(options.delimiter(), ""), options.max());
  }

  /// The handlers of these operations repeat the decision once they have read the body.
  private boolean hasValuesInBody() {
    return switch (access.action()) {
      case PUT_OBJECT_TAGGING,
          PUT_OBJECT_VERSION_TAGGING,
          PUT_OBJECT_RETENTION,
          PUT_OBJECT_LEGAL_HOLD ->
          !createsObject();
      default -> false;
    };
  }

  private boolean isCopySource() {
    return RequestAccess.copySource(operation) != null
        && (access.action() == S3Action.GET_OBJECT
            || access.action() == S3Action.GET_OBJECT_VERSION);
  }

  private boolean createsObject() {
    return RequestAccess.createsObject(operation) && !isCopySource();
  }

  private boolean usesHeader(String key) {
    boolean setsAcl =
        operation instanceof S3Operation.PutBucketAcl
            || operation instanceof S3Operation.PutObjectAcl;
    return createsObject() || (setsAcl && (key.endsWith("-acl") || key.contains("-grant-")));
  }

  /// The listing that decides whether a missing key is revealed has that key as its prefix.
  private List<String> listParameter(String name) {
    if (operation instanceof S3Operation.ListenBucketNotification listen) {
      return optional(name.equals("prefix") ? listen.options().literalPrefix() : null);
    }
    if (listing() != null) {
      return optional(head.param(name));
    }
    return optional(
        name.equals("prefix") && access.action() == S3Action.LIST_BUCKET ? access.key() : null);
  }

  private @Nullable String copySource() {
    var source = RequestAccess.copySource(operation);
    return source == null ? null : source.bucket() + "/" + source.key();
  }

  private @Nullable String metadataDirective() {
    var value =
        operation instanceof S3Operation.CopyObject ? header("x-amz-metadata-directive") : null;
    return value == null ? null : value.toUpperCase(Locale.ROOT);
  }

  Map<String, String> tags() {
    if (body != null) {
      return body.tags();
    }
    boolean inherited = operation instanceof S3Operation.CopyObject && !TagSet.replacesTags(head);
    return createsObject() && !inherited ? headerTags.get() : Map.of();
  }

  /// A value from a form or a presigned URL can have surrounding spaces, which handlers ignore.
  private @Nullable String header(String name) {
    var value = head.header(name);
    return value == null ? null : value.strip();
  }

  private BodyValues lock() {
    if (body != null && !createsObject()) {
      return body;
    }
    return createsObject()
        ? new BodyValues(
            Map.of(),
            header("x-amz-object-lock-mode"),
            header("x-amz-object-lock-retain-until-date"),
            header("x-amz-object-lock-legal-hold"))
        : new BodyValues(Map.of(), null, null, null);
  }

  /// The handler refuses a date that cannot be parsed.
  private Optional<Instant> retainUntil() {
    return Optional.ofNullable(lock().retainUntil()).map(HttpHeaderFormat::parseIsoTime);
  }

  private String daysUntil(Instant time) {
    return Long.toString(ObjectRetention.daysBetween(http.now(), time));
  }
}
