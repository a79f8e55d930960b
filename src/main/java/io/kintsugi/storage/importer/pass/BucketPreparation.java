package io.kintsugi.storage.importer.pass;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.authorization.NarrowerRules;
import io.kintsugi.common.authorization.PublicAccessBlock;
import io.kintsugi.common.checksum.Digests;
import io.kintsugi.common.throttle.TaskLimiter;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.catalog.CatalogAttributeContract;
import io.kintsugi.contract.catalog.CatalogAttributeContract.GetBucketDocuments;
import io.kintsugi.contract.catalog.CatalogAttributeContract.SetBucketDocument;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogContract.CreateBucket;
import io.kintsugi.contract.catalog.CatalogContract.GetBucket;
import io.kintsugi.contract.catalog.CatalogContract.QuotaChange;
import io.kintsugi.contract.catalog.CatalogContract.UpdateBucket;
import io.kintsugi.contract.catalog.CatalogMultipartContract;
import io.kintsugi.contract.importer.CatalogImportContract;
import io.kintsugi.contract.importer.CatalogImportContract.BucketClaim;
import io.kintsugi.contract.importer.CatalogImportContract.ListBucketClaims;
import io.kintsugi.contract.importer.CatalogImportContract.SaveBucketClaim;
import io.kintsugi.contract.importer.ImportContract.ImportIssueCode;
import io.kintsugi.contract.importer.ReplicationContract;
import io.kintsugi.contract.importer.ReplicationContract.SiteRole;
import io.kintsugi.contract.retention.RetentionContract;
import io.kintsugi.contract.retention.RetentionContract.ChangeRetentionPolicy;
import io.kintsugi.contract.retention.RetentionContract.GetRetentionPolicy;
import io.kintsugi.contract.retention.RetentionRule;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.storage.importer.copy.BucketContext;
import io.kintsugi.storage.importer.copy.DeletionRound.Phase;
import io.kintsugi.storage.importer.copy.LeftoverUploads;
import io.kintsugi.storage.importer.source.ImportFailures;
import io.kintsugi.storage.importer.source.SourceBucket;
import io.vertx.core.Future;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Claims and creates a bucket, and brings its settings up to date before any object is copied.
///
/// The claim remembers each setting as it was last imported. One that differs from that was changed
/// here, and is left alone.
final class BucketPreparation {
  private static final String LIFECYCLE = BucketDocumentKind.LIFECYCLE.storedName();

  /// Would expose, hide or expire the objects that a bucket had before, so a merge skips them.
  private static final Map<String, String> KEPT_BY_MERGE =
      Map.of(
          BucketDocumentKind.POLICY.storedName(),
          "-",
          BucketDocumentKind.PUBLIC_ACCESS_BLOCK.storedName(),
          "-",
          LIFECYCLE,
          "-");

  /// No bucket can lose these, so one that lacks them is another.
  private static final Set<String> PERMANENT =
      Set.of(SourceSettingsReader.VERSIONING, BucketDocumentKind.OBJECT_LOCK.storedName());

  /// Replaces the digest of a setting that is not followed until both sides agree again.
  private static final String KEPT = "kept";

  /// The claim's entry for the versioning that the source gets back after a move has enabled it.
  private static final String SOURCE_VERSIONING = "source-versioning";

  /// The claim's entry for the prefix that a move covers. No other import has it.
  private static final String MOVED_PREFIX = "moved-prefix";

  private final PassContext pass;
  private final String name;
  private final SourceBucket source;
  private final MinioSource minio;
  private final BucketCatchUp catchUp;
  private final Set<String> unanswered = new HashSet<>();
  private final Map<String, String> local = new HashMap<>();
  private final Map<String, String> imported = new HashMap<>();
  private final List<Map.Entry<ImportIssueCode, String>> issues = new ArrayList<>();
  private @Nullable Bucket bucket;
  private @Nullable BucketClaim claim;
  private @Nullable String pendingQuota;
  private @Nullable String pendingLifecycle;
  private @Nullable String pendingPolicy;

  /// The source may then be the replica, which still has the settings of whoever emptied the
  /// bucket.
  private boolean onPrimary;

  BucketPreparation(
      PassContext pass,
      String name,
      SourceBucket source,
      MinioSource minio,
      BucketCatchUp catchUp) {
    this.catchUp = catchUp;
    this.minio = minio;
    this.pass = pass;
    this.name = name;
    this.source = source;
  }

  /// @param reports false if an earlier attempt at this pass has reported the bucket's issues
  Future<BucketContext> run(boolean reports) {
    return new SourceSettingsReader(pass, name, source, minio)
        .read()
        .recover(cause -> restrictPolicy(KintsugiException.from(cause)))
        .compose(settings -> {
          settings.notes().forEach(note -> issues.add(Map.entry(ImportIssueCode.SETTING, note)));
          unanswered.addAll(settings.unanswered());
          return load()
              .compose(_ -> loadSiteRole())
              .compose(_ -> claimAndCreate())
              .compose(_ ->
                  SequentialFutures.forEach(List.copyOf(settings.texts().entrySet()), this::apply));
        })
        .compose(_ -> saveClaim())
        .compose(_ -> abortLeftoverUploads())
        .map(_ -> {
          var context =
              new BucketContext(
                  pass,
                  name,
                  source,
                  has(BucketDocumentKind.ENCRYPTION),
                  has(BucketDocumentKind.OBJECT_LOCK),
                  new TaskLimiter(BucketContext.LARGE_TRANSFERS),
                  catchUp);
          if (reports) {
            issues.forEach(issue -> context.report(issue.getKey(), null, null, issue.getValue()));
          }
          return context;
        });
  }

  /// The source may have tightened a policy that it now withholds, or sends in a form that cannot
  /// be translated. The imported one then loses its Allow statements, or denies everything, until a
  /// pass can read it. Always fails with the cause.
  private <T> Future<T> restrictPolicy(KintsugiException cause) {
    if (!pass.writes() || !cause.is(FailureCode.INVALID_REQUEST)) {
      return Future.failedFuture(cause);
    }
    var subject = BucketDocumentKind.POLICY.storedName();
    return load()
        .compose(_ -> {
          var present = local.getOrDefault(subject, "");
          var own = claim;
          if (bucket == null
              || own == null
              || !own.importId().equals(pass.row().id())
              || !bucket.created().equals(own.bucketCreated())
              || !digest(present).equals(own.settings().getOrDefault(subject, ""))) {
            return Future.succeededFuture();
          }
          var other = PolicyTranslator.isRefusal(cause) ? PolicyTranslator.denyAll(name) : "";
          var text = narrower(BucketDocumentKind.POLICY, other);
          var settings = new HashMap<>(own.settings());
          settings.put(subject, digest(text));
          var next = new BucketClaim(name, own.importId(), own.bucketCreated(), settings, false);
          var save = new SaveBucketClaim(next, pass.env().epoch());
          return text.equals(present)
              ? Future.succeededFuture()
              : write(subject, text)
                  .compose(_ -> pass.request(CatalogImportContract.SAVE_BUCKET_CLAIM, save));
        })
        .compose(_ -> Future.failedFuture(cause));
  }

  /// Returns the bucket's document with the restrictions of another one.
  private String narrower(BucketDocumentKind kind, String other) {
    // The block decides whether the Allow statements of a policy are in force.
    var present = new HashMap<BucketDocumentKind, String>();
    for (var each : List.of(kind, BucketDocumentKind.PUBLIC_ACCESS_BLOCK)) {
      if (has(each)) {
        present.put(each, local.get(each.storedName()));
      }
    }
    return NarrowerRules.of(name, present, Map.of(kind, other)).getOrDefault(kind, "");
  }

  private boolean has(BucketDocumentKind kind) {
    return !local.getOrDefault(kind.storedName(), "").isEmpty();
  }

  private Future<Void> load() {
    return pass.request(CatalogImportContract.LIST_BUCKET_CLAIMS, new ListBucketClaims(name))
        .onSuccess(found -> claim = found.claims().stream().findFirst().orElse(null))
        .compose(_ -> pass.request(CatalogContract.GET_BUCKET, new GetBucket(name)))
        .compose(
            this::loadSettings,
            cause ->
                ImportFailures.isMissing(cause)
                    ? Future.succeededFuture()
                    : Future.failedFuture(cause));
  }

  private Future<Void> loadSettings(Bucket found) {
    bucket = found;
    local.put(SourceSettingsReader.VERSIONING, requireNonNullElse(found.versioning(), ""));
    local.put(SourceSettingsReader.QUOTA, Objects.toString(found.quota().maxBytes(), ""));
    var all = new GetBucketDocuments(name, List.of(BucketDocumentKind.values()));
    return pass.request(CatalogAttributeContract.GET_BUCKET_DOCUMENTS, all)
        .onSuccess(stored ->
            stored
                .documents()
                .forEach((kind, text) ->
                    local.put(
                        kind.storedName(), text.equals(PublicAccessBlock.INITIAL) ? "" : text)))
        .compose(
            _ -> pass.request(RetentionContract.GET_RETENTION_POLICY, new GetRetentionPolicy(name)))
        .onSuccess(policy ->
            local.put(LIFECYCLE, new SourceSettingsReader.LifecycleRules(policy.rules()).encode()))
        .mapEmpty();
  }

  private Future<?> loadSiteRole() {
    return bucket == null || !pass.row().source().merge()
        ? Future.succeededFuture()
        : pass.request(ReplicationContract.GET_SITE_ROW, new ReplicationContract.GetSite())
            .onSuccess(
                site -> onPrimary = site.row() != null && site.row().role() == SiteRole.PRIMARY);
  }

  private Future<Void> claimAndCreate() {
    boolean own = claim != null && claim.importId().equals(pass.row().id());
    if (claim != null && !own && !claim.cancelled()) {
      throw conflict(
          "The bucket belongs to " + claim.importId() + ". Finish or cancel that first.");
    }
    if (bucket == null) {
      if (pass.kind().compares()) {
        throw ImportFailures.issue(ImportIssueCode.DIFFERENT, "The bucket is missing here.");
      }
      if (own && claim != null && claim.bucketCreated() != null && pass.row().source().move()) {
        throw conflict(
            "The bucket was deleted here, with the versions that had been moved. Restore it, or cancel this move and start another.");
      }
      return pass.writes() ? create() : Future.succeededFuture();
    }
    // A claim without a time is left by a crash right after the bucket was created.
    boolean same =
        claim != null
            && (claim.bucketCreated() == null
                ? bucket.usage().objects() == 0
                : bucket.created().equals(claim.bucketCreated()));
    // A source must not get at the objects of another bucket by listing its name later.
    boolean merges =
        pass.row().source().merge()
            && (same
                || pass.isFirst()
                || bucket.usage().objects() == 0
                || pass.row().source().buckets().contains(name));
    if (!(own && same) && !merges) {
      throw conflict(
          "A bucket of this name exists here. Cancel the import and start one with merge, or delete the bucket unless a move has filled it.");
    }
    if (claim != null && same) {
      requireCoversCancelledMove(claim);
      imported.putAll(claim.settings());
    } else if (bucket.usage().objects() > 0 || onPrimary) {
      imported.putAll(KEPT_BY_MERGE);
    }
    catchUp.restore(DeletionPolicy.of(imported), bucket.created());
    return saveClaim();
  }

  /// The claim keeps the old versions of a cancelled move from being served as current ones, and
  /// from expiring. It ends with the import that takes it over.
  private void requireCoversCancelledMove(BucketClaim earlier) {
    var moved = earlier.settings().get(MOVED_PREFIX);
    var own = pass.row().source();
    if (moved != null && !(own.move() && moved.startsWith(own.prefix()))) {
      throw conflict(
          "The cancelled move %s has left versions in the bucket, so only a move can add to it that merges and covers %s. Start one, or remove %s."
              .formatted(
                  earlier.importId(),
                  moved.isEmpty() ? "all keys" : "the prefix " + moved,
                  earlier.importId()));
    }
  }

  /// Claims the name first, so that a bucket that the import has created is never taken for
  /// another.
  private Future<Void> create() {
    return saveClaim()
        .compose(_ ->
            pass.request(CatalogContract.CREATE_BUCKET, new CreateBucket(name, null, null, null)))
        .recover(cause ->
            Future.failedFuture(
                KintsugiException.from(cause).is(FailureCode.CONFLICT)
                    ? conflict(KintsugiException.from(cause).text())
                    : cause))
        .compose(created -> {
          bucket = created;
          return saveClaim();
        });
  }

  Future<Void> saveClaim() {
    if (pass.row().source().move()) {
      imported.put(MOVED_PREFIX, pass.row().source().prefix());
    }
    imported.put(DeletionPolicy.CLAIM_ENTRY, JsonCodec.encodeToString(catchUp.policy()));
    var next =
        new BucketClaim(
            name, pass.row().id(), bucket == null ? null : bucket.created(), imported, false);
    if (!pass.writes() || next.equals(claim)) {
      return Future.succeededFuture();
    }
    claim = next;
    return pass.request(
            CatalogImportContract.SAVE_BUCKET_CLAIM, new SaveBucketClaim(next, pass.env().epoch()))
        .mapEmpty();
  }

  private Future<?> apply(Map.Entry<String, String> setting) {
    var subject = setting.getKey();
    if (subject.equals(SourceSettingsReader.VERSIONING) && sourceVersioning() != null) {
      return Future.succeededFuture();
    }
    if (subject.equals(SourceSettingsReader.QUOTA)
        && bucket != null
        && !setting.getValue().isEmpty()
        && bucket.usage().bytes() > Long.parseLong(setting.getValue())) {
      issues.add(
          Map.entry(
              ImportIssueCode.SETTING, "quota: The bucket exceeds it, so it will refuse writes."));
    }
    var wanted = digest(setting.getValue());
    var current = digest(local.getOrDefault(subject, ""));
    if (wanted.equals(current)) {
      if (!"-".equals(imported.get(subject))) {
        imported.put(subject, wanted);
      }
    } else if (!current.equals(imported.getOrDefault(subject, ""))) {
      var message = subject + ": The one of the bucket here differs, and was kept.";
      issues.add(Map.entry(ImportIssueCode.SETTING, message));
    } else if (subject.equals(SourceSettingsReader.QUOTA)
        && !(pass.isFinishing() && pass.kind().compares())) {
      if (pass.isFinishing()) {
        pendingQuota = setting.getValue();
      } else if (!setting.getValue().isEmpty()) {
        issues.add(
            Map.entry(
                ImportIssueCode.SETTING,
                "quota: Finishing the import sets it to " + setting.getValue() + " bytes."));
      }
    } else if (subject.equals(BucketDocumentKind.POLICY.storedName())
        && pass.row().source().move()
        && !(pass.isFinishing() && pass.kind().compares())) {
      pendingPolicy = setting.getValue();
      return pass.writes()
          ? addRestrictions(subject, setting.getValue())
          : Future.succeededFuture();
    } else if (pass.kind().compares()) {
      issues.add(Map.entry(ImportIssueCode.DIFFERENT, subject + ": It differs from the source's."));
    } else if (subject.equals(LIFECYCLE) && catchUp.policy().hold() != null) {
      pendingLifecycle = setting.getValue();
    } else if (pass.writes()) {
      return follow(subject, setting.getValue());
    }
    return Future.succeededFuture();
  }

  private Future<?> follow(String subject, String text) {
    boolean exists = !local.getOrDefault(subject, "").isEmpty();
    if (exists && text.isEmpty() && PERMANENT.contains(subject)) {
      catchUp.markRecreated();
      imported.put(subject, KEPT);
      return Future.succeededFuture();
    }
    if (exists && unanswered.contains(subject)) {
      var message = subject + ": The source no longer reports it. It stays until removed here.";
      if (subject.equals(BucketDocumentKind.POLICY.storedName())) {
        message = "policy: The source no longer reports it. Only its Deny statements stay here.";
      }
      issues.add(Map.entry(ImportIssueCode.UNREADABLE, message));
      return addRestrictions(subject, text);
    }
    // New versions may depend on the permanent settings.
    return !imported.containsKey(subject) || (!exists && PERMANENT.contains(subject))
        ? replace(subject, text)
        : catchUp
            .changeSetting(() -> replace(subject, text), () -> imported.put(subject, KEPT))
            .compose(_ -> addRestrictions(subject, text).mapEmpty());
  }

  /// New objects are copied even while a setting is not followed, as in a bucket that was created
  /// again. The former rules must not publish them.
  private Future<?> addRestrictions(String subject, String text) {
    for (var kind : List.of(BucketDocumentKind.POLICY, BucketDocumentKind.PUBLIC_ACCESS_BLOCK)) {
      if (subject.equals(kind.storedName())) {
        var merged = narrower(kind, text);
        if (!merged.equals(local.getOrDefault(subject, ""))) {
          boolean kept = KEPT.equals(imported.get(subject));
          return replace(subject, merged)
              .onSuccess(_ -> imported.put(subject, kept ? KEPT : digest(merged)));
        }
      }
    }
    return Future.succeededFuture();
  }

  private Future<?> replace(String subject, String text) {
    return write(subject, text)
        .recover(cause -> {
          var failure = KintsugiException.from(cause);
          return Future.failedFuture(
              failure.is(FailureCode.CONFLICT) || failure.is(FailureCode.INVALID_REQUEST)
                  ? ImportFailures.issue(ImportIssueCode.REFUSED, subject + ": " + failure.text())
                  : cause);
        })
        .onSuccess(_ -> {
          local.put(subject, text);
          imported.put(subject, digest(text));
        });
  }

  /// Leaves the source's lifecycle rules out while copies are held, and for good once they are
  /// kept. A mistaken rule may have caused the loss, and would repeat it here when the import ends.
  Future<?> settleLifecycle() {
    var rules = local.getOrDefault(LIFECYCLE, "");
    if (!pass.writes() || !digest(rules).equals(imported.get(LIFECYCLE))) {
      return Future.succeededFuture();
    }
    if (catchUp.policy().hold() == null && catchUp.phase() != Phase.KEEPING) {
      return pendingLifecycle == null
          ? Future.succeededFuture()
          : follow(LIFECYCLE, pendingLifecycle);
    }
    if (rules.isEmpty() && pendingLifecycle == null) {
      return Future.succeededFuture();
    }
    var message = "lifecycle: The rules are left out, because they could expire the last copies.";
    pass.tally().report(ImportIssueCode.SETTING, name, null, null, message);
    if (catchUp.phase() == Phase.KEEPING) {
      return replace(LIFECYCLE, "").onSuccess(_ -> imported.put(LIFECYCLE, KEPT));
    }
    return rules.isEmpty() ? Future.succeededFuture() : replace(LIFECYCLE, "");
  }

  /// Does what [#settleLifecycle] does for a bucket that the source no longer has. Returns the
  /// claim to store.
  static Future<BucketClaim> removeImportedLifecycle(PassContext pass, BucketClaim claim) {
    var name = claim.bucket();
    return pass.request(RetentionContract.GET_RETENTION_POLICY, new GetRetentionPolicy(name))
        .compose(policy -> {
          var rules = new SourceSettingsReader.LifecycleRules(policy.rules()).encode();
          var settings = new HashMap<>(claim.settings());
          if (rules.isEmpty() || !settings.replace(LIFECYCLE, digest(rules), "")) {
            return Future.succeededFuture(claim);
          }
          return pass.request(
                  RetentionContract.CHANGE_RETENTION_POLICY,
                  ChangeRetentionPolicy.ofBucket(name, List.of()))
              .map(new BucketClaim(name, claim.importId(), claim.bucketCreated(), settings, false));
        });
  }

  /// Returns null in a dry run for a bucket that does not exist yet.
  @Nullable Bucket bucket() {
    return bucket;
  }

  boolean isVersionedHere() {
    return !local.getOrDefault(SourceSettingsReader.VERSIONING, "").isEmpty();
  }

  /// Returns the document of [#rememberSourceVersioning], or null.
  @Nullable String sourceVersioning() {
    return imported.get(SOURCE_VERSIONING);
  }

  /// Stops following the source's versioning, because a move is about to change it.
  Future<Void> rememberSourceVersioning(String document) {
    imported.putIfAbsent(SOURCE_VERSIONING, document);
    return saveClaim();
  }

  /// Adds what the policy allows once a move is complete. Until then an old version can be the
  /// newest one here, and must not be published.
  Future<?> applyGrants() {
    var policy = pendingPolicy;
    return policy == null
        ? Future.succeededFuture()
        : follow(BucketDocumentKind.POLICY.storedName(), policy).compose(_ -> saveClaim());
  }

  /// Sets the quota after the last copies, since MinIO lets a bucket exceed it.
  Future<?> applyQuota() {
    var quota = pendingQuota;
    if (quota == null) {
      return Future.succeededFuture();
    }
    var change =
        new QuotaChange(quota.isEmpty() ? QuotaChange.NO_LIMIT : Long.parseLong(quota), null);
    imported.put(SourceSettingsReader.QUOTA, digest(quota));
    return pass.request(
            CatalogContract.UPDATE_BUCKET,
            new UpdateBucket(
                name, null, null, null, null, null, null, change, null, null, null, null))
        .compose(_ -> saveClaim());
  }

  private Future<?> write(String subject, String text) {
    if (subject.equals(SourceSettingsReader.VERSIONING)) {
      return pass.request(
          CatalogContract.UPDATE_BUCKET,
          new UpdateBucket(name, null, null, null, null, null, text));
    }
    if (subject.equals(LIFECYCLE)) {
      var rules =
          text.isEmpty()
              ? List.<RetentionRule>of()
              : JsonCodec.decode(text, SourceSettingsReader.LifecycleRules.class).rules();
      return pass.request(
          RetentionContract.CHANGE_RETENTION_POLICY, ChangeRetentionPolicy.ofBucket(name, rules));
    }
    return pass.request(
        CatalogAttributeContract.SET_BUCKET_DOCUMENT,
        new SetBucketDocument(
            name, BucketDocumentKind.ofStoredName(subject), text.isEmpty() ? null : text));
  }

  /// Ignores the order within JSON, which MinIO changes from one response to the next.
  private static String digest(String text) {
    if (text.isEmpty()) {
      return "";
    }
    return Digests.sha256Hex(text.startsWith("{") ? canonical(new JsonObject(text)) : text);
  }

  private static String canonical(@Nullable Object json) {
    return switch (json) {
      case JsonObject object ->
          object.fieldNames().stream()
              .sorted()
              .map(field -> field + ":" + canonical(object.getValue(field)))
              .collect(Collectors.joining(",", "{", "}"));
      case JsonArray array ->
          IntStream.range(0, array.size())
              .mapToObj(i -> canonical(array.getValue(i)))
              .sorted()
              .collect(Collectors.joining(",", "[", "]"));
      case null, default -> JsonArray.of(String.valueOf(json)).encode();
    };
  }

  /// Frees the parts that an interrupted attempt has left.
  private Future<Void> abortLeftoverUploads() {
    return pass.writes()
        ? LeftoverUploads.abort(pass.env(), name, CatalogMultipartContract.LIST_UPLOADS)
        : Future.succeededFuture();
  }

  private static KintsugiException conflict(String message) {
    return ImportFailures.issue(ImportIssueCode.CONFLICT, message);
  }
}
