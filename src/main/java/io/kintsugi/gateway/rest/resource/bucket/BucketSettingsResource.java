package io.kintsugi.gateway.rest.resource.bucket;

import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;

import com.fasterxml.jackson.core.JsonProcessingException;
import io.kintsugi.common.authorization.AccessControlList;
import io.kintsugi.common.authorization.AccessPolicy;
import io.kintsugi.common.authorization.BucketAcl;
import io.kintsugi.common.authorization.BucketPolicy;
import io.kintsugi.common.authorization.BucketPolicyValidator;
import io.kintsugi.common.authorization.PublicAccessBlock;
import io.kintsugi.common.authorization.S3Action;
import io.kintsugi.common.journal.StoredPolicyCodec;
import io.kintsugi.common.throttle.TaskLimiter;
import io.kintsugi.contract.access.Permission;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.catalog.CatalogAttributeContract;
import io.kintsugi.contract.catalog.CatalogAttributeContract.SetBucketDocument;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogContract.CreateBucket;
import io.kintsugi.contract.catalog.CatalogContract.GetBucket;
import io.kintsugi.contract.catalog.CatalogContract.UpdateBucket;
import io.kintsugi.contract.model.bucket.BucketTags;
import io.kintsugi.contract.model.bucket.ObjectLockConfiguration;
import io.kintsugi.contract.model.bucket.ObjectLockConfiguration.DefaultRetention;
import io.kintsugi.contract.model.object.ObjectRetention;
import io.kintsugi.contract.model.object.TagRules;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.object.CorsContract;
import io.kintsugi.contract.object.CorsContract.CorsDocument;
import io.kintsugi.contract.object.CorsContract.CorsRuleFields;
import io.kintsugi.contract.object.CorsContract.CorsRuleList;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.rest.json.JsonFieldReader;
import io.kintsugi.gateway.rest.support.BucketSettingAccess;
import io.kintsugi.gateway.rest.support.DemotedBuckets;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.kintsugi.gateway.rest.support.RestResponse;
import io.kintsugi.gateway.rest.support.RestRoute;
import io.kintsugi.gateway.rest.support.SettingRevisions;
import io.kintsugi.gateway.web.document.BucketDocumentLoader;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// REST endpoints for those settings of buckets and trees that S3 has too, with the same rights.
public final class BucketSettingsResource {
  private static final String BUCKET = "/api/v1/buckets/{name}";
  private static final String SSE_S3 = "AES256";
  private static final int CONCURRENT_LOOKUPS = 4;

  /// The actions that decide which controls a client offers.
  private static final List<S3Action> REPORTED_ACTIONS =
      List.of(
          S3Action.DELETE_BUCKET,
          S3Action.PUT_BUCKET_VERSIONING,
          S3Action.PUT_ENCRYPTION,
          S3Action.PUT_OBJECT_LOCK,
          S3Action.PUT_BUCKET_TAGGING,
          S3Action.PUT_BUCKET_POLICY,
          S3Action.PUT_PUBLIC_ACCESS_BLOCK,
          S3Action.GET_LIFECYCLE,
          S3Action.PUT_LIFECYCLE,
          S3Action.GET_BUCKET_CORS,
          S3Action.PUT_BUCKET_CORS,
          S3Action.GET_BUCKET_NOTIFICATION,
          S3Action.PUT_BUCKET_NOTIFICATION);

  private record NewBucket(
      boolean versioning,
      boolean objectLock,
      boolean encryption,
      @Nullable ErasureLayout layout,
      @Nullable String storageClass) {}

  private final RuntimeEnvironment env;
  private final BucketResource buckets;
  private final BucketDocumentLoader loader;

  public BucketSettingsResource(RuntimeEnvironment env) {
    this.env = env;
    loader = new BucketDocumentLoader(env);
    buckets = new BucketResource(env);
  }

  public List<RestRoute> routes() {
    return List.of(
        RestRoute.post(BUCKET, this::create),
        RestRoute.get("/api/v1/bucket-exposure", this::listExposure),
        RestRoute.get(BUCKET + "/settings", this::get),
        RestRoute.put(BUCKET + "/versioning", this::putVersioning),
        RestRoute.put(BUCKET + "/encryption", this::putEncryption),
        RestRoute.put(BUCKET + "/object-lock", this::putObjectLock),
        RestRoute.put(BUCKET + "/tagging", this::putTags),
        RestRoute.put(BUCKET + "/public-access-block", this::putPublicAccessBlock),
        RestRoute.put(BUCKET + "/policy", this::putPolicy),
        RestRoute.post(BUCKET + "/policy/dry-run", this::dryRunPolicy),
        RestRoute.get(BUCKET + "/cors", this::getCors),
        RestRoute.put(BUCKET + "/cors", this::putCors));
  }

  private Future<RestResponse> create(RestRequest request) {
    var name = requireOrdinaryName(request.bucket());
    var wanted =
        request.body(body ->
            new NewBucket(
                body.isSet("versioning"),
                body.isSet("object_lock"),
                body.isSet("encryption"),
                BucketResource.layout(body.object("layout")),
                body.text("storage_class")));
    var principal = requireNonNull(request.principal());
    var access = BucketSettingAccess.withoutDocuments(request, name);
    access.requireMayCreate();
    var documents = new EnumMap<BucketDocumentKind, String>(BucketDocumentKind.class);
    var owner = principal.user();
    documents.put(
        BucketDocumentKind.ACL, new BucketAcl(owner, AccessControlList.ownerOnly(owner)).encode());
    if (wanted.layout() != null) {
      AccessPolicy.require(principal, Permission.ADMIN);
    }
    if (wanted.versioning()) {
      access.require(S3Action.PUT_BUCKET_VERSIONING);
    }
    if (wanted.objectLock()) {
      access.require(S3Action.PUT_OBJECT_LOCK);
      documents.put(
          BucketDocumentKind.OBJECT_LOCK,
          StoredPolicyCodec.encode(new ObjectLockConfiguration(null)));
    }
    if (wanted.encryption()) {
      access.require(S3Action.PUT_ENCRYPTION);
      documents.put(BucketDocumentKind.ENCRYPTION, SSE_S3);
    }
    var storageClass = wanted.storageClass();
    return buckets
        .loadClasses()
        .map(classes ->
            classes.requireUsable(
                principal, requireNonNullElse(storageClass, StorageClass.STANDARD)))
        .map(target ->
            wanted.layout() == null ? target : BucketResource.requireOwnLayout(name, target))
        .compose(_ ->
            env.bus()
                .request(
                    CatalogContract.CREATE_BUCKET,
                    new CreateBucket(
                        name,
                        wanted.layout(),
                        null,
                        null,
                        documents,
                        AccessPolicy.quotaOwner(principal))))
        .compose(bucket ->
            storageClass == null
                ? Future.succeededFuture(bucket)
                : env.bus()
                    .request(
                        CatalogContract.UPDATE_BUCKET,
                        UpdateBucket.ofStorageClass(name, storageClass)))
        .compose(bucket ->
            wanted.versioning() && bucket.versioning() == null
                ? setVersioning(name, "Enabled")
                : Future.succeededFuture(bucket))
        .compose(bucket -> buckets.toResponse(RestResponse.CREATED, bucket));
  }

  private Future<RestResponse> listExposure(RestRequest request) {
    List<String> names = request.query(query -> query.textsOrEmpty("names"));
    var permitted =
        names.stream()
            .distinct()
            .map(name -> BucketSettingAccess.withoutDocuments(request, name))
            .filter(access -> access.allows(S3Action.GET_BUCKET_POLICY_STATUS))
            .toList();
    var exposed = new HashSet<String>();
    return TaskLimiter.forEach(
            permitted,
            CONCURRENT_LOOKUPS,
            each ->
                each.reloadIfExists(loader)
                    .compose(this::describeExposure)
                    .map(causes ->
                        causes.getMap().containsValue(true) && exposed.add(each.bucket())))
        .map(_ -> names.stream().distinct().filter(exposed::contains).toList())
        .map(found -> RestResponse.data(JsonObject.of("public", found)));
  }

  /// Returns what opens the bucket to everyone, which is empty if the caller may not know.
  private Future<JsonObject> describeExposure(BucketSettingAccess access) {
    if (!access.allows(S3Action.GET_BUCKET_POLICY_STATUS)) {
      return Future.succeededFuture(new JsonObject());
    }
    var rules = access.rules();
    return loader
        .hasPublicObjects(access.bucket(), rules)
        .map(found ->
            JsonObject.of("by_policy", rules.isOpenedByPolicy(), "by_acl", rules.isOpenedByAcl())
                .put("by_object_acl", found));
  }

  private Future<RestResponse> get(RestRequest request) {
    return BucketSettingAccess.load(
            loader, request, BucketDocumentKind.TAGGING, BucketDocumentKind.POLICY)
        .compose(access ->
            findBucket(access.bucket())
                .compose(found ->
                    found.isEmpty()
                        ? Future.<JsonObject>succeededFuture()
                        : buckets.describe(found.get()))
                .compose(bucket -> describeSettings(access, bucket)))
        .map(RestResponse::data);
  }

  private Future<JsonObject> describeSettings(
      BucketSettingAccess access, @Nullable JsonObject bucket) {
    var exposure = describeExposure(access);
    var demoted =
        DemotedBuckets.load(env.bus()).map(all -> bucket != null && all.contains(access.bucket()));
    return Future.all(exposure, demoted)
        .map(_ -> toJson(access, exposure.result(), demoted.result()).put("bucket", bucket));
  }

  /// Returns empty for a tree.
  private Future<Optional<Bucket>> findBucket(String name) {
    return env.bus()
        .request(CatalogContract.GET_BUCKET, new GetBucket(name))
        .map(Optional::of)
        .recover(cause ->
            KintsugiException.from(cause).is(FailureCode.NOT_FOUND)
                ? Future.succeededFuture(Optional.empty())
                : Future.failedFuture(cause));
  }

  private static JsonObject toJson(
      BucketSettingAccess access, JsonObject exposure, boolean demoted) {
    boolean replica = access.rules().isReplica();
    boolean writable = !replica && !demoted;
    var allowed =
        REPORTED_ACTIONS.stream()
            .filter(action -> access.allows(action) && (writable || action.worksOnReplica()))
            .map(S3Action::policyName);
    var json =
        JsonObject.of("name", access.bucket(), "allowed", allowed.toList(), "replica", replica)
            .put("demoted", demoted);
    if (access.allows(S3Action.GET_LIFECYCLE)) {
      json.put("has_lifecycle_rules", access.has(BucketDocumentKind.LIFECYCLE));
    }
    if (!exposure.isEmpty()) {
      json.put("public", exposure).put("closed", access.rules().isClosed());
    }
    for (var section : Section.values()) {
      if (access.allows(section.readAction)) {
        json.put(
            section.name().toLowerCase(Locale.ROOT), section.toJson(access.document(section.kind)));
      }
    }
    return json;
  }

  /// A document that is part of the settings, under its name in lower case.
  private enum Section {
    ENCRYPTION(BucketDocumentKind.ENCRYPTION, S3Action.GET_ENCRYPTION),
    OBJECT_LOCK(BucketDocumentKind.OBJECT_LOCK, S3Action.GET_OBJECT_LOCK),
    TAGGING(BucketDocumentKind.TAGGING, S3Action.GET_BUCKET_TAGGING),
    PUBLIC_ACCESS_BLOCK(BucketDocumentKind.PUBLIC_ACCESS_BLOCK, S3Action.GET_PUBLIC_ACCESS_BLOCK),
    POLICY(BucketDocumentKind.POLICY, S3Action.GET_BUCKET_POLICY);

    private final BucketDocumentKind kind;
    private final S3Action readAction;

    Section(BucketDocumentKind kind, S3Action readAction) {
      this.kind = kind;
      this.readAction = readAction;
    }

    JsonObject toJson(@Nullable String text) {
      var json =
          switch (this) {
            case ENCRYPTION -> JsonObject.of("enabled", text != null);
            case OBJECT_LOCK -> describeObjectLock(text);
            case TAGGING -> describeTags(text);
            case PUBLIC_ACCESS_BLOCK -> describeBlock(text);
            case POLICY -> JsonObject.of("document", requireNonNullElse(text, ""));
          };
      return json.put("revision", SettingRevisions.of(text));
    }
  }

  private static JsonObject describeObjectLock(@Nullable String text) {
    var json = JsonObject.of("enabled", text != null);
    var period = text == null ? null : StoredPolicyCodec.decodeObjectLock(text).defaultRetention();
    if (period == null) {
      return json;
    }
    var retention = JsonObject.of("mode", period.mode().name());
    return json.put(
        "default_retention",
        period.days() == 0
            ? retention.put("years", period.years())
            : retention.put("days", period.days()));
  }

  private static JsonObject describeTags(@Nullable String text) {
    var tags = text == null ? Map.<String, String>of() : BucketTags.decode(text).tags();
    return JsonObject.of("tags", new JsonObject(new TreeMap<>(tags)));
  }

  private static JsonObject describeBlock(@Nullable String text) {
    var block = PublicAccessBlock.decode(requireNonNullElse(text, ""));
    var flags = Stream.of(PublicAccessBlock.Flag.values()).filter(block::has);
    return JsonObject.of("flags", flags.map(PublicAccessBlock.Flag::wireName).toList());
  }

  private Future<RestResponse> putVersioning(RestRequest request) {
    var status = request.body(body -> body.requiredText("status"));
    return setVersioning(requireOrdinaryName(request.bucket()), status)
        .map(bucket -> RestResponse.data(JsonObject.of("status", bucket.versioning())));
  }

  private Future<Bucket> setVersioning(String name, String status) {
    return env.bus()
        .request(
            CatalogContract.UPDATE_BUCKET,
            new UpdateBucket(name, null, null, null, null, null, status));
  }

  private Future<RestResponse> putEncryption(RestRequest request) {
    boolean enabled = request.body(body -> body.isSet("enabled"));
    // Trees cannot be encrypted, and are not found here.
    return env.bus()
        .request(CatalogContract.GET_BUCKET, new GetBucket(request.bucket()))
        .compose(_ -> save(request, Section.ENCRYPTION, enabled ? SSE_S3 : null));
  }

  private Future<RestResponse> putObjectLock(RestRequest request) {
    var configuration =
        request.body(body -> {
          if (!body.isSet("enabled")) {
            body.reject("enabled", "must be true, because Object Lock cannot be turned off");
          }
          return new ObjectLockConfiguration(readRetention(body.object("default_retention")));
        });
    return save(request, Section.OBJECT_LOCK, StoredPolicyCodec.encode(configuration));
  }

  private static @Nullable DefaultRetention readRetention(@Nullable JsonFieldReader period) {
    if (period == null) {
      return null;
    }
    if (period.has("days") == period.has("years")) {
      period.reject("days", "or years is required, but not both");
    }
    return new DefaultRetention(
        ObjectRetention.Mode.valueOf(period.requiredText("mode")),
        requireNonNullElse(period.intValue("days"), 0),
        requireNonNullElse(period.intValue("years"), 0));
  }

  private Future<RestResponse> putTags(RestRequest request) {
    Map<String, String> tags =
        request.body(body -> requireNonNullElse(body.textMap("tags"), Map.of()));
    var violation = TagRules.findViolation(tags, BucketTags.MAX_TAGS);
    if (violation.isPresent()) {
      throw KintsugiException.invalid(violation.get());
    }
    return save(request, Section.TAGGING, tags.isEmpty() ? null : new BucketTags(tags).encode());
  }

  private Future<RestResponse> putPublicAccessBlock(RestRequest request) {
    List<String> names = request.body(body -> body.textsOrEmpty("flags"));
    var flags = EnumSet.allOf(PublicAccessBlock.Flag.class);
    flags.removeIf(flag -> !names.contains(flag.wireName()));
    var text = flags.isEmpty() ? PublicAccessBlock.DELETED : new PublicAccessBlock(flags).encode();
    return BucketSettingAccess.load(loader, request)
        .compose(access -> {
          access.rules().requireNotOpenedBy(new PublicAccessBlock(flags));
          return save(request, Section.PUBLIC_ACCESS_BLOCK, text);
        });
  }

  private Future<RestResponse> putPolicy(RestRequest request) {
    var text = request.body(body -> body.requiredText("document"));
    return validate(request, text)
        .compose(policy -> save(request, Section.POLICY, policy.isEmpty() ? null : text));
  }

  private Future<RestResponse> dryRunPolicy(RestRequest request) {
    return validate(request, request.body(body -> body.requiredText("document")))
        .map(policy -> policy.filter(BucketPolicy::isPublic).isPresent())
        .map(isPublic -> RestResponse.data(JsonObject.of("public", isPublic)));
  }

  private Future<Optional<BucketPolicy>> validate(RestRequest request, String text) {
    return BucketSettingAccess.load(loader, request)
        .compose(access ->
            loader.compute(
                access.rules().owner(), () -> Optional.ofNullable(validate(access, text))));
  }

  /// Returns null for a policy without statements.
  private static @Nullable BucketPolicy validate(BucketSettingAccess access, String text) {
    try {
      return text.isBlank()
          ? null
          : BucketPolicyValidator.validate(access.bucket(), text, access.rules());
    } catch (IllegalArgumentException e) {
      throw toFailure(e);
    }
  }

  /// Names the line of a syntax error in the details, so that an editor can show it.
  private static KintsugiException toFailure(IllegalArgumentException malformed) {
    var message = requireNonNull(malformed.getMessage());
    return malformed.getCause() instanceof JsonProcessingException json
            && json.getLocation() != null
        ? KintsugiException.of(
            FailureCode.INVALID_REQUEST,
            message,
            "line",
            Integer.toString(json.getLocation().getLineNr()))
        : KintsugiException.invalid(message);
  }

  private Future<RestResponse> getCors(RestRequest request) {
    return BucketSettingAccess.load(loader, request, BucketDocumentKind.CORS)
        .compose(access -> describeCors(access.document(BucketDocumentKind.CORS)));
  }

  private Future<RestResponse> describeCors(@Nullable String text) {
    var decoded =
        text == null
            ? Future.succeededFuture(new CorsRuleList(List.of()))
            : env.bus().request(CorsContract.DECODE_CORS, new CorsDocument(text));
    return decoded
        .map(list -> list.rules().stream().map(BucketSettingsResource::toJson).toList())
        .map(rules ->
            RestResponse.data(
                JsonObject.of("rules", rules, "revision", SettingRevisions.of(text))));
  }

  private Future<RestResponse> putCors(RestRequest request) {
    var rules =
        request.body(body ->
            body.objects("rules").stream().map(BucketSettingsResource::readCorsRule).toList());
    var encoded =
        rules.isEmpty()
            ? Future.<String>succeededFuture()
            : env.bus()
                .request(CorsContract.ENCODE_CORS, new CorsRuleList(rules))
                .map(CorsDocument::text);
    return encoded.compose(text ->
        BucketSettingAccess.load(loader, request, BucketDocumentKind.CORS)
            .compose(access -> store(request, access, BucketDocumentKind.CORS, text))
            .compose(_ -> describeCors(text)));
  }

  private static CorsRuleFields readCorsRule(JsonFieldReader rule) {
    return new CorsRuleFields(
        rule.text("id"),
        rule.textsOrEmpty("origins"),
        rule.textsOrEmpty("methods"),
        rule.textsOrEmpty("allowed_headers"),
        rule.textsOrEmpty("exposed_headers"),
        rule.intValue("max_age_seconds"));
  }

  private static JsonObject toJson(CorsRuleFields rule) {
    return new JsonObject()
        .put("id", rule.id())
        .put("origins", rule.origins())
        .put("methods", rule.methods())
        .put("allowed_headers", rule.allowedHeaders())
        .put("exposed_headers", rule.exposedHeaders())
        .put("max_age_seconds", rule.maxAgeSeconds());
  }

  /// @param text the new document, or null to remove it
  private Future<RestResponse> save(RestRequest request, Section section, @Nullable String text) {
    return BucketSettingAccess.load(loader, request, section.kind)
        .compose(access -> store(request, access, section.kind, text))
        .map(_ -> RestResponse.data(section.toJson(text)));
  }

  /// If the request has a revision, the catalog replaces only the document that was compared to it.
  private Future<?> store(
      RestRequest request,
      BucketSettingAccess access,
      BucketDocumentKind kind,
      @Nullable String text) {
    var revision = request.body(body -> Optional.ofNullable(body.text("revision")));
    var present = requireNonNullElse(access.document(kind), "");
    revision.ifPresent(expected -> SettingRevisions.require(expected, present));
    return env.bus()
        .request(
            CatalogAttributeContract.SET_BUCKET_DOCUMENT,
            new SetBucketDocument(
                requireOrdinaryName(access.bucket()),
                kind,
                text,
                revision.isPresent() ? present : null,
                /* byClient= */ true));
  }

  private static String requireOrdinaryName(String name) {
    if (name.startsWith(".")) {
      throw KintsugiException.invalid(
          "Names that start with a dot are reserved for internal buckets, which lack this setting");
    }
    return name;
  }
}
