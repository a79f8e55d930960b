package io.kintsugi.gateway.web.document;

import static java.util.Objects.requireNonNull;

import io.kintsugi.common.authorization.AclGeneration;
import io.kintsugi.common.authorization.BucketAccessRules;
import io.kintsugi.common.authorization.BucketPolicy;
import io.kintsugi.common.authorization.ObjectOwnership;
import io.kintsugi.common.authorization.PublicAccessBlock;
import io.kintsugi.common.authorization.RestoredBucket;
import io.kintsugi.common.document.CompiledDocumentCache;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.catalog.CatalogAttributeContract.StoredBucketDocuments;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/// The configuration documents of one bucket or tree at one moment: the texts of the short ones,
/// and the digests of the long ones.
///
/// A long document is available after [BucketDocumentLoader#compile], until it is evicted. If it is
/// not, or if the documents could not be loaded, the accessors throw. A request that depends on
/// them therefore fails instead of treating them as absent.
public final class BucketDocuments {
  /// Stands for a bucket that does not exist.
  public static final BucketDocuments NONE = withoutBucket(null);

  private final String bucket;
  private final StoredBucketDocuments stored;
  private final CompiledDocumentCache cache;
  private final @Nullable KintsugiException failure;
  private @Nullable BucketAccessRules accessRules;

  BucketDocuments(
      String bucket,
      StoredBucketDocuments stored,
      CompiledDocumentCache cache,
      @Nullable KintsugiException failure) {
    var texts = new HashMap<>(stored.documents());
    texts.keySet().removeAll(stored.digests().keySet());
    this.bucket = bucket;
    this.stored =
        new StoredBucketDocuments(
            stored.owner(),
            texts,
            stored.digests(),
            stored.namesPeers(),
            stored.replica(),
            stored.closure(),
            stored.namedAt(),
            stored.hadAnotherOwner());
    this.cache = cache;
    this.failure = failure;
  }

  public static BucketDocuments unavailable(KintsugiException failure) {
    return withoutBucket(failure);
  }

  private static BucketDocuments withoutBucket(@Nullable KintsugiException failure) {
    var empty = new StoredBucketDocuments("", Map.of(), Map.of(), null, null);
    return new BucketDocuments("", empty, CompiledDocumentCache.SHARED, failure);
  }

  public boolean isAvailable() {
    return failure == null;
  }

  public boolean exists() {
    requireAvailable();
    return !bucket.isEmpty();
  }

  /// Throws NOT_FOUND unless the bucket exists.
  public BucketDocuments requireExists() {
    if (!exists()) {
      throw KintsugiException.notFound("The bucket does not exist", FailureReason.BUCKET);
    }
    return this;
  }

  public boolean has(BucketDocumentKind kind) {
    requireAvailable();
    return stored.documents().containsKey(kind) || stored.digests().containsKey(kind);
  }

  /// Returns null if the bucket has no such document.
  public @Nullable String text(BucketDocumentKind kind) {
    var text = stored.documents().get(kind);
    return text == null ? compiled(DocumentFormat.text(kind)) : text;
  }

  /// Returns null if the bucket has no such document. A request must not keep the result.
  public <T> @Nullable T compiled(DocumentFormat<T> format) {
    var value = findCompiled(format);
    if (value == null && has(format.kind())) {
      throw cache.overflow();
    }
    return value;
  }

  /// Like [#compiled], but also returns null if the document is not available.
  public <T> @Nullable T findCompiled(DocumentFormat<T> format) {
    var text = stored.documents().get(format.kind());
    if (text != null) {
      return format.type().cast(compile(format, text));
    }
    return stored.digests().containsKey(format.kind())
        ? format.type().cast(cache.find(keyOf(format)))
        : null;
  }

  /// Returns rules that a request may keep, because they only refer to a long policy.
  public BucketAccessRules accessRules() {
    if (accessRules == null) {
      var block = text(BucketDocumentKind.PUBLIC_ACCESS_BLOCK);
      accessRules =
          BucketAccessRules.of(
                  compiled(DocumentFormat.ACL),
                  stored.digests().containsKey(BucketDocumentKind.POLICY)
                      ? BucketPolicy.referringTo(
                          () -> requireNonNull(compiled(DocumentFormat.POLICY)))
                      : compiled(DocumentFormat.POLICY),
                  ObjectOwnership.fromWireName(text(BucketDocumentKind.OWNERSHIP)),
                  block == null ? null : PublicAccessBlock.decode(block))
              .withNamesOfPeers(stored.namesPeers(), Boolean.TRUE.equals(stored.replica()))
              .withClosure(stored.closure())
              .withHistory(
                  AclGeneration.of(text(BucketDocumentKind.ACL_GENERATION), block),
                  RestoredBucket.decode(text(BucketDocumentKind.RESTORED)));
    }
    return accessRules;
  }

  /// Returns whether the name may have belonged to another bucket at that time. A replica dates
  /// from its own start, and a date in the future from a clock that was wrong, so neither tells.
  public boolean wasNamedAfter(Instant time, Instant now) {
    var namedAt = stored.namedAt();
    return namedAt != null
        && stored.namesPeers() == null
        && namedAt.isAfter(time)
        && !namedAt.isAfter(now);
  }

  /// Returns whether a deleted bucket or tree of this name belonged to another user.
  public boolean hadAnotherOwner() {
    return Boolean.TRUE.equals(stored.hadAnotherOwner());
  }

  public boolean isSameAs(BucketDocuments other) {
    return bucket.equals(other.bucket) && stored.equals(other.stored);
  }

  /// Estimates the heap of the short documents and their compiled forms.
  public int estimatedBytes() {
    return stored.documents().values().stream().mapToInt(BucketPolicy::estimateBytes).sum();
  }

  String bucket() {
    return bucket;
  }

  StoredBucketDocuments stored() {
    return stored;
  }

  /// Returns those formats whose documents are long and not in the cache.
  List<DocumentFormat<?>> findMissing(List<DocumentFormat<?>> formats) {
    return stored.digests().isEmpty()
        ? List.of()
        : formats.stream()
            .filter(format -> stored.digests().containsKey(format.kind()))
            .filter(format -> cache.find(keyOf(format)) == null)
            .toList();
  }

  Object compile(DocumentFormat<?> format, String text) {
    LongSupplier sizeBytes =
        format.type() == BucketPolicy.class
            ? () -> BucketPolicy.estimateBytes(text)
            : () -> (long) format.bytesPerChar() * text.length();
    return cache.findOrCompile(
        keyOf(format), sizeBytes, () -> format.compiler().apply(bucket, text));
  }

  private CompiledDocumentCache.Key keyOf(DocumentFormat<?> format) {
    var digest = stored.digests().get(format.kind());
    var content =
        digest == null ? requireNonNull(stored.documents().get(format.kind())) : digest.sha256();
    return new CompiledDocumentCache.Key(stored.owner(), format.type().getName(), content);
  }

  private void requireAvailable() {
    if (failure != null) {
      throw failure;
    }
  }
}
