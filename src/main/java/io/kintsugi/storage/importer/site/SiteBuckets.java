package io.kintsugi.storage.importer.site;

import static io.kintsugi.core.Arguments.require;

import io.kintsugi.common.authorization.BucketAcl;
import io.kintsugi.common.authorization.BucketPolicyParser;
import io.kintsugi.common.checksum.Digests;
import io.kintsugi.common.journal.StoredPolicyCodec;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.catalog.CatalogAttributeContract;
import io.kintsugi.contract.catalog.CatalogContract.DeleteBucket;
import io.kintsugi.contract.importer.ImportContract.ImportIssueCode;
import io.kintsugi.contract.importer.SiteBucketContract;
import io.kintsugi.contract.importer.SiteBucketContract.AppliedBucket;
import io.kintsugi.contract.importer.SiteBucketContract.ApplySiteBucket;
import io.kintsugi.contract.importer.SiteBucketContract.CloseReplicaBucket;
import io.kintsugi.contract.importer.SiteBucketContract.ExportSiteBuckets;
import io.kintsugi.contract.importer.SiteBucketContract.ListReplicaBuckets;
import io.kintsugi.contract.importer.SiteBucketContract.ReplicaBuckets;
import io.kintsugi.contract.importer.SiteBucketContract.SiteBucket;
import io.kintsugi.contract.importer.SiteBucketContract.SiteBucketPage;
import io.kintsugi.contract.model.bucket.BucketNames;
import io.kintsugi.contract.model.bucket.BucketTags;
import io.kintsugi.contract.object.CorsContract;
import io.kintsugi.contract.object.CorsContract.CorsDocument;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.UntrustedText;
import io.kintsugi.storage.importer.source.ImportFailures;
import io.vertx.core.Future;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Checks the bucket settings that a primary sends, and has the catalog apply them.
///
/// @param softDelete the least period of a bucket when it becomes a replica
/// @param identities whether the users are replicated too
record SiteBuckets(RuntimeEnvironment env, Duration softDelete, boolean identities) {
  private static final Pattern USER =
      Pattern.compile(Principal.USER_NAME_SYNTAX + "|" + Principal.EXTERNAL_NAME_SYNTAX);

  private static final Pattern CLASS_NAME = Pattern.compile("[\\w-]{1,32}");

  static boolean isClassNameOrNull(@Nullable String name) {
    return name == null || CLASS_NAME.matcher(name).matches();
  }

  /// Throws [IllegalArgumentException] unless the page is in order and advances the listing.
  static void requireValid(ExportSiteBuckets request, SiteBucketPage page) {
    int size = Math.max(page.buckets().size(), page.trees().size());
    require(size <= SiteBucketContract.MAX_PAGE_BUCKETS, "too many buckets");
    require(page.trees().stream().allMatch(BucketNames::isWellFormed), "invalid name of a tree");
    var last = request.after();
    for (var bucket : page.buckets()) {
      require(BucketNames.isWellFormed(bucket.name()), "invalid name of a bucket");
      require(bucket.name().compareTo(last) > 0, "buckets out of order");
      last = bucket.name();
      require(request.names().isEmpty() || request.names().contains(last), "another bucket");
    }
    boolean advances = !page.buckets().isEmpty() && last.equals(page.next());
    require(page.next() == null || advances, "the list of buckets does not advance");
  }

  /// Creates or updates a replica bucket. Fails with an issue if that bucket must be skipped, and
  /// then closes it, because the settings may have restricted it.
  ///
  /// @param sharesVersions see [ApplySiteBucket]
  Future<AppliedBucket> apply(SiteBucket bucket, boolean sharesVersions) {
    var owner = identities ? bucket.owner() : null;
    return env.compute(() ->
            new ApplySiteBucket(validate(bucket), softDelete.toSeconds(), owner, sharesVersions))
        .compose(request -> checkCors(bucket.documents().get(BucketDocumentKind.CORS)).map(request))
        .compose(request -> env.bus().request(SiteBucketContract.APPLY_SITE_BUCKET, request))
        .recover(cause -> {
          var failure = KintsugiException.from(cause);
          return Future.failedFuture(
              failure.is(FailureCode.CONFLICT) || failure.is(FailureCode.QUOTA_EXCEEDED)
                  ? ImportFailures.issue(ImportIssueCode.CONFLICT, failure.text())
                  : cause);
        })
        .recover(cause ->
            ImportFailures.issueOf(KintsugiException.from(cause)) == null
                ? Future.failedFuture(cause)
                : close(bucket.name()).compose(_ -> Future.failedFuture(cause)));
  }

  Future<?> close(String name) {
    return env.bus().request(SiteBucketContract.CLOSE_REPLICA_BUCKET, new CloseReplicaBucket(name));
  }

  /// Returns what the SQL function `site_bucket_fingerprint` does on the primary.
  static String fingerprintOf(SiteBucket bucket) {
    var digests =
        Stream.of(
                BucketDocumentKind.ACL,
                BucketDocumentKind.ACL_GENERATION,
                BucketDocumentKind.OWNERSHIP,
                BucketDocumentKind.POLICY,
                BucketDocumentKind.PUBLIC_ACCESS_BLOCK,
                BucketDocumentKind.RESTORED)
            .filter(bucket.documents()::containsKey)
            .map(kind ->
                kind.storedName() + Digests.sha256Hex(bucket.documents().getOrDefault(kind, "")));
    return bucket.identity() + "/" + Digests.sha256Hex(digests.collect(Collectors.joining()));
  }

  Future<Map<String, String>> listFingerprints() {
    return env.bus()
        .request(SiteBucketContract.LIST_REPLICA_BUCKETS, new ListReplicaBuckets(null))
        .map(ReplicaBuckets::fingerprints);
  }

  private Future<?> checkCors(@Nullable String text) {
    return text == null
        ? Future.succeededFuture()
        : env.bus().request(CorsContract.DECODE_CORS, new CorsDocument(text));
  }

  static SiteBucket validate(SiteBucket bucket) {
    try {
      var quota = bucket.quota();
      require(bucket.identity() > 0, "identity");
      require(quota.maxBytes() == null || quota.maxBytes() > 0, "quota");
      require(quota.maxObjects() == null || quota.maxObjects() > 0, "quota");
      require(bucket.owner() == null || USER.matcher(bucket.owner()).matches(), "owner");
      require(isClassNameOrNull(bucket.primaryClass()), "storage class");
      require(!bucket.hasObjectLock() || "Enabled".equals(bucket.versioning()), "versioning");
      bucket.documents().forEach((kind, text) -> requireReadable(bucket.name(), kind, text));
      return bucket;
    } catch (RuntimeException e) {
      var reason = UntrustedText.sanitize(String.valueOf(e.getMessage()));
      throw ImportFailures.issue(ImportIssueCode.REFUSED, "Its settings are invalid: " + reason);
    }
  }

  /// A document that a gateway cannot read would make the bucket's objects unreadable too.
  private static void requireReadable(String bucket, BucketDocumentKind kind, String text) {
    int maxBytes =
        switch (kind) {
          case LIFECYCLE -> 2 << 20;
          case POLICY, ACL, CORS, TAGGING, RESTORED -> 256 << 10;
          default -> CatalogAttributeContract.MAX_SHORT_BYTES;
        };
    require(text.getBytes(StandardCharsets.UTF_8).length <= maxBytes, kind.storedName());
    switch (kind) {
      case POLICY -> BucketPolicyParser.parse(bucket, text);
      case ACL -> require(USER.matcher(BucketAcl.decode(text).owner()).matches(), "acl");
      case ENCRYPTION -> require(text.matches("AES256( [a-z-]+){0,8}"), "encryption");
      case TAGGING -> BucketTags.decode(text);
      case OBJECT_LOCK -> {
        var period = StoredPolicyCodec.decodeObjectLock(text).defaultRetention();
        long days = period == null ? 1 : period.days() + 365L * period.years();
        require(days > 0 && days <= 36_500, "default retention");
      }
      case LIFECYCLE -> StoredPolicyCodec.decodeRetentionPolicy(text);
      default -> {}
    }
  }

  /// Returns the [ReplicaBuckets#identities] of one replica bucket, or of all.
  Future<Map<String, Long>> list(@Nullable String name) {
    return env.bus()
        .request(SiteBucketContract.LIST_REPLICA_BUCKETS, new ListReplicaBuckets(name))
        .map(ReplicaBuckets::identities);
  }

  /// Deletes a replica bucket that the primary lacks. Returns false if it still has versions.
  Future<Boolean> removeIfEmpty(String name) {
    return env.bus()
        .request(SiteBucketContract.DELETE_REPLICA_BUCKET, new DeleteBucket(name))
        .map(true)
        .recover(cause ->
            ImportFailures.isMissing(cause)
                    || KintsugiException.from(cause).is(FailureReason.BUCKET_NOT_EMPTY)
                ? Future.succeededFuture(ImportFailures.isMissing(cause))
                : Future.failedFuture(cause));
  }
}
