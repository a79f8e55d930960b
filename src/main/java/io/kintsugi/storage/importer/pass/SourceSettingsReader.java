package io.kintsugi.storage.importer.pass;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.authorization.PublicAccessBlock;
import io.kintsugi.common.placement.StorageClasses;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.catalog.CatalogStorageClassContract;
import io.kintsugi.contract.catalog.CatalogStorageClassContract.ListStorageClasses;
import io.kintsugi.contract.importer.ImportContract;
import io.kintsugi.contract.importer.ImportContract.ImportIssueCode;
import io.kintsugi.contract.importer.ImportContract.ImportStep;
import io.kintsugi.contract.importer.ImportContract.TranslateSetting;
import io.kintsugi.contract.retention.RetentionContract;
import io.kintsugi.contract.retention.RetentionContract.ChangeRetentionPolicy;
import io.kintsugi.contract.retention.RetentionRule;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.storage.importer.source.ImportFailures;
import io.kintsugi.storage.importer.source.SourceBucket;
import io.kintsugi.storage.importer.source.SourceClient;
import io.kintsugi.storage.importer.source.SourceDocuments;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Reads the settings of a source's bucket in the form in which they are stored here.
final class SourceSettingsReader {
  static final String VERSIONING = "versioning";
  static final String QUOTA = "quota";

  /// The query parameters and root elements of the settings that have no equivalent to import.
  private static final List<Map.Entry<String, String>> UNSUPPORTED =
      List.of(
          Map.entry("logging", "BucketLoggingStatus"),
          Map.entry("notification", "NotificationConfiguration"),
          Map.entry("replication", "ReplicationConfiguration"),
          Map.entry("website", "WebsiteConfiguration"));

  /// The text of each setting by name, in the order in which they can be applied. It is empty if
  /// the source has no such setting. One that could not be read has no entry.
  ///
  /// @param unanswered those that the source has neither sent nor reported as absent
  record Settings(Map<String, String> texts, List<String> notes, Set<String> unanswered) {}

  /// The text form of lifecycle rules.
  record LifecycleRules(List<RetentionRule> rules) {
    String encode() {
      return rules.isEmpty() ? "" : JsonCodec.encodeToString(this);
    }
  }

  private final PassContext pass;
  private final String bucket;
  private final SourceBucket source;
  private final MinioSource minio;
  private final Map<String, String> texts = new LinkedHashMap<>();
  private final List<String> notes = new ArrayList<>();
  private final Set<String> unanswered = new HashSet<>();
  private boolean ignoresAcls;

  SourceSettingsReader(PassContext pass, String bucket, SourceBucket source, MinioSource minio) {
    this.minio = minio;
    this.pass = pass;
    this.bucket = bucket;
    this.source = source;
  }

  /// Fails if a setting that protects the data cannot be read.
  Future<Settings> read() {
    List<Supplier<Future<?>>> steps =
        List.of(
            this::readVersioning,
            () -> read(BucketDocumentKind.OBJECT_LOCK, "object-lock", "ObjectLockConfiguration"),
            () ->
                read(
                    BucketDocumentKind.PUBLIC_ACCESS_BLOCK,
                    "publicAccessBlock",
                    "PublicAccessBlockConfiguration"),
            this::readQuota,
            this::readPolicy,
            () ->
                read(
                    BucketDocumentKind.ENCRYPTION,
                    "encryption",
                    "ServerSideEncryptionConfiguration"),
            () -> readOptional(BucketDocumentKind.CORS, "cors", "CORSConfiguration"),
            () -> readOptional(BucketDocumentKind.TAGGING, "tagging", "Tagging"),
            () -> readOptional(BucketDocumentKind.LIFECYCLE, "lifecycle", "LifecycleConfiguration"),
            this::noteAcl,
            () -> SequentialFutures.forEach(UNSUPPORTED, this::noteUnsupported));
    return SequentialFutures.forEach(steps, Supplier::get)
        .map(_ -> {
          source.configure(
              !"".equals(texts.get(VERSIONING)),
              !"".equals(texts.get(BucketDocumentKind.OBJECT_LOCK.storedName())));
          return new Settings(texts, notes, unanswered);
        });
  }

  private Future<SourceBucket.Setting> fetch(String name, @Nullable String root) {
    return pass.retry(() -> source.readSetting(name, root))
        .recover(cause ->
            Future.failedFuture(
                SourceBucket.hasStatus(cause, 403)
                    ? ImportFailures.issue(
                            ImportIssueCode.UNREADABLE,
                            "The source's key may not read the bucket's " + name + " setting.")
                        .withDetails(Map.of(SourceClient.STATUS, "403"))
                    : cause));
  }

  private Future<SourceDocuments.Elements> fetchElements(String name, String root) {
    return fetch(name, root)
        .compose(setting -> {
          var xml = requireNonNullElse(setting.text(), "<None/>");
          return pass.env().compute(() -> SourceDocuments.parse(Buffer.buffer(xml)));
        });
  }

  private Future<?> readVersioning() {
    return fetchElements(VERSIONING, "VersioningConfiguration")
        .onSuccess(document -> {
          texts.put(VERSIONING, document.first("Status"));
          if (!document.all("ExcludedPrefixes").isEmpty()
              || document.first("ExcludeFolders").equals("true")) {
            notes.add("versioning: Its exclusions were left out, so every key is versioned.");
          }
          if (document.first("MfaDelete").equals("Enabled")) {
            notes.add("versioning: MFA delete was left out.");
          }
        });
  }

  private Future<?> readQuota() {
    return minio
        .readQuota(bucket, source.product(), ignoresAcls)
        .onSuccess(found ->
            found.ifPresentOrElse(
                quota -> texts.put(QUOTA, quota),
                () -> notes.add("quota: The source's key may not read it.")));
  }

  private Future<?> readPolicy() {
    boolean anonymousOnly = minio.isDetected();
    var block = texts.getOrDefault(BucketDocumentKind.PUBLIC_ACCESS_BLOCK.storedName(), "");
    boolean fromAws = source.product().startsWith("AmazonS3");
    return fetch("policy", null)
        .onSuccess(setting -> recordAnswer(BucketDocumentKind.POLICY, setting))
        .compose(setting -> {
          var text = setting.text();
          return pass.env()
              .compute(() ->
                  text == null
                      ? new SourcePolicy(null, block, List.of())
                      : SourcePolicy.of(bucket, text, block, anonymousOnly, fromAws));
        })
        .onSuccess(result -> {
          add(BucketDocumentKind.PUBLIC_ACCESS_BLOCK, result.block(), List.of());
          add(BucketDocumentKind.POLICY, result.policy(), result.notes());
          if (result.policy() != null && pass.kind() == ImportStep.DRY_RUN) {
            minio.expectPolicy(bucket, result.policy());
          }
        });
  }

  private void recordAnswer(BucketDocumentKind kind, SourceBucket.Setting setting) {
    if (!setting.supported()) {
      unanswered.add(kind.storedName());
    }
  }

  private Future<?> readOptional(BucketDocumentKind kind, String name, String root) {
    return noteIfDenied(name, read(kind, name, root));
  }

  private Future<?> noteIfDenied(String name, Future<?> reading) {
    return reading.recover(cause -> {
      if (!SourceBucket.hasStatus(cause, 403)) {
        return Future.failedFuture(cause);
      }
      notes.add(name + ": The source's key may not read it.");
      return Future.succeededFuture();
    });
  }

  private Future<?> read(BucketDocumentKind kind, String name, String root) {
    return fetch(name, root)
        .compose(setting -> {
          recordAnswer(kind, setting);
          var xml = setting.text();
          if (xml != null) {
            return translate(kind, xml);
          }
          // Such a server ignores `x-amz-acl: public-read`, and its clients may rely on that.
          boolean lacksBlock =
              kind == BucketDocumentKind.PUBLIC_ACCESS_BLOCK && !setting.supported();
          ignoresAcls |= lacksBlock;
          var block = new PublicAccessBlock(Set.of(PublicAccessBlock.Flag.IGNORE_PUBLIC_ACLS));
          add(kind, lacksBlock ? block.encode() : null, List.of());
          return Future.succeededFuture();
        });
  }

  private Future<Void> translate(BucketDocumentKind kind, String xml) {
    return pass.retry(
            () -> pass.request(ImportContract.TRANSLATE_SETTING, new TranslateSetting(kind, xml)))
        .compose(result -> {
          boolean protects =
              kind == BucketDocumentKind.OBJECT_LOCK
                  || kind == BucketDocumentKind.PUBLIC_ACCESS_BLOCK;
          if (protects && !result.omissions().isEmpty()) {
            throw ImportFailures.issue(
                ImportIssueCode.REFUSED, kind.storedName() + ": " + result.omissions().getFirst());
          }
          add(kind, result.content(), result.omissions());
          return kind == BucketDocumentKind.LIFECYCLE
              ? addValidRules(result.rules())
              : Future.succeededFuture();
        });
  }

  private Future<Void> addValidRules(List<RetentionRule> rules) {
    var valid = new ArrayList<RetentionRule>();
    return SequentialFutures.forEach(rules, rule -> addIfValid(rule, valid))
        .compose(_ -> listTransitionWarnings(valid))
        .onSuccess(warnings ->
            add(BucketDocumentKind.LIFECYCLE, new LifecycleRules(valid).encode(), warnings))
        .mapEmpty();
  }

  /// An invalid transition does not take the rule's expiry with it.
  private Future<Void> addIfValid(RetentionRule rule, List<RetentionRule> valid) {
    return pass.request(
            RetentionContract.PREVIEW_RETENTION_POLICY,
            ChangeRetentionPolicy.none(null).withRules(List.of(rule), null))
        .onSuccess(_ -> valid.add(rule))
        .<Void>mapEmpty()
        .recover(cause -> {
          var failure = KintsugiException.from(cause);
          if (ImportFailures.issueOf(failure) == null) {
            return Future.failedFuture(cause);
          }
          var expiry = rule.withTransitions(List.of());
          if (rule.transitions().isEmpty() || !expiry.hasAction()) {
            notes.add("lifecycle: Rule " + rule.id() + " was left out: " + failure.text());
            return Future.succeededFuture();
          }
          notes.add(
              "lifecycle: The transitions of rule "
                  + rule.id()
                  + " were left out: "
                  + failure.text());
          return addIfValid(expiry, valid);
        });
  }

  /// Transitions are imported even if their class is missing, and start to work once it exists.
  private Future<List<String>> listTransitionWarnings(List<RetentionRule> rules) {
    var names = new TreeSet<String>();
    rules.forEach(
        rule -> rule.transitions().forEach(transition -> names.add(transition.storageClass())));
    if (names.isEmpty()) {
      return Future.succeededFuture(List.of());
    }
    return pass.request(CatalogStorageClassContract.LIST_STORAGE_CLASSES, new ListStorageClasses())
        .map(list -> new StorageClasses(list.classes()))
        .map(classes ->
            names.stream()
                .map(name ->
                    classes.resolve(name) == null
                        ? "Storage class %s does not exist here, so transitions to it move nothing."
                            .formatted(name)
                        : "Transitions to %s use this store's class. It may need approval ('kintsugi expiry show --bucket %s')."
                            .formatted(name, bucket))
                .toList());
  }

  private void add(BucketDocumentKind kind, @Nullable String text, List<String> omissions) {
    texts.put(kind.storedName(), requireNonNullElse(text, ""));
    omissions.forEach(omission -> notes.add(kind.storedName() + ": " + omission));
  }

  private Future<?> noteAcl() {
    return noteIfDenied(
        "acl",
        fetchElements("acl", "AccessControlPolicy")
            .onSuccess(document -> {
              if (document.all("AccessControlList/Grant").size() > 1) {
                notes.add("acl: Its grants were left out.");
              }
            }));
  }

  private Future<?> noteUnsupported(Map.Entry<String, String> setting) {
    return noteIfDenied(
        setting.getKey(),
        fetchElements(setting.getKey(), setting.getValue())
            .onSuccess(document -> {
              if (!document.texts().isEmpty()) {
                notes.add(setting.getKey() + ": It is not imported.");
              }
            }));
  }
}
