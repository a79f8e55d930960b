package io.kintsugi.gateway.s3.bucket;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.catalog.CatalogAttributeContract;
import io.kintsugi.contract.catalog.CatalogAttributeContract.BucketDocumentsChanged;
import io.kintsugi.contract.catalog.CatalogAttributeContract.SetBucketDocument;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.diagnostics.RequestWaits;
import io.kintsugi.gateway.s3.protocol.S3ErrorCode;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.web.document.BucketDocumentLoader;
import io.kintsugi.gateway.web.document.BucketDocuments;
import io.kintsugi.gateway.web.document.DocumentFormat;
import io.vertx.core.Future;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/// Reads and writes bucket documents for one gateway instance, and caches them for a second.
///
/// A change on this node waits until every instance has dropped its entry, so the next request sees
/// it. A change on another node takes effect through its event or, if that is lost, when the entry
/// expires. Concurrent requests share one load. Failures and missing buckets are not cached, and
/// loads in progress are kept apart, so that made-up names cannot evict a bucket.
public final class BucketDocumentCache {
  private static final long TTL_NANOS = CatalogAttributeContract.DOCUMENT_TTL.toNanos();
  private static final long MAX_BYTES = 2L * 1024 * 1024;
  private static final int ENTRY_OVERHEAD_BYTES = 1024;
  private static final int MAX_NAME_LENGTH = 63;

  /// @param loadStartNanos the documents reflect every change that was committed before this time
  private record Entry(long loadStartNanos, Future<BucketDocuments> documents) {
    int weight() {
      return ENTRY_OVERHEAD_BYTES + documents.result().estimatedBytes();
    }
  }

  private final RuntimeEnvironment env;
  private final BucketDocumentLoader loader;
  private final Cache<String, Entry> entries =
      Caffeine.newBuilder()
          .executor(Runnable::run)
          .maximumWeight(MAX_BYTES)
          .<String, Entry>weigher((_, entry) -> entry.weight())
          .build();
  private final Map<String, Entry> loading = new HashMap<>();

  public BucketDocumentCache(RuntimeEnvironment env) {
    this.env = env;
    loader = new BucketDocumentLoader(env);
    env.bus()
        .handle(
            CatalogAttributeContract.INVALIDATE_BUCKET_DOCUMENTS,
            changed -> {
              invalidate(changed.bucket());
              return Future.succeededFuture(new EmptyResponse());
            });
    env.bus()
        .subscribe(
            CatalogAttributeContract.BUCKET_DOCUMENTS_CHANGED,
            changed -> invalidate(changed.bucket()));
  }

  private void invalidate(String bucket) {
    entries.invalidate(bucket);
    loading.remove(bucket);
  }

  /// Returns the documents with their [BucketDocuments#accessRules].
  public Future<BucketDocuments> get(String bucket) {
    return get(bucket, DocumentFormat.ACCESS_RULES);
  }

  /// Fails only if a long document cannot be loaded. See also [BucketDocuments#isAvailable].
  public Future<BucketDocuments> get(String bucket, List<DocumentFormat<?>> formats) {
    return lookUp(bucket).compose(documents -> loader.compile(documents, formats));
  }

  public BucketDocumentLoader loader() {
    return loader;
  }

  /// Returns a document that can be long. Fails with the error if the bucket has none.
  public <T> Future<T> read(
      BucketDocuments documents, DocumentFormat<T> format, S3ErrorCode ifAbsent) {
    return loader
        .compile(documents.requireExists(), List.of(format))
        .map(latest ->
            Optional.ofNullable(latest.compiled(format))
                .orElseThrow(() -> S3GatewayException.of(ifAbsent)));
  }

  private Future<BucketDocuments> lookUp(String bucket) {
    if (bucket.length() > MAX_NAME_LENGTH) {
      return Future.succeededFuture(BucketDocuments.NONE);
    }
    var entry = loading.containsKey(bucket) ? loading.get(bucket) : entries.getIfPresent(bucket);
    if (entry == null || env.nanos() - entry.loadStartNanos() >= TTL_NANOS) {
      return load(bucket, entry == null ? null : entry.documents().result());
    }
    var documents = entry.documents();
    // A new future keeps the caller out of the trace of the request that loaded the entry.
    return documents.succeeded()
        ? Future.succeededFuture(documents.result())
        : RequestWaits.at(RequestWaits.CATALOG).join(documents);
  }

  /// @param previous reused if nothing has changed, which preserves its access rules
  private Future<BucketDocuments> load(String bucket, @Nullable BucketDocuments previous) {
    long startNanos = env.nanos();
    var documents =
        loader
            .lookUp(bucket)
            .map(loaded -> previous != null && previous.isSameAs(loaded) ? previous : loaded)
            .otherwise(cause -> {
              var failure = KintsugiException.from(cause);
              return failure.is(FailureCode.NOT_FOUND)
                  ? BucketDocuments.NONE
                  : BucketDocuments.unavailable(failure);
            });
    var entry = new Entry(startNanos, documents);
    loading.put(bucket, entry);
    return documents.onSuccess(loaded -> {
      // A load that was invalidated or superseded may have read the state before a change.
      if (!loading.remove(bucket, entry)) {
        return;
      }
      if (loaded.isAvailable() && loaded.exists()) {
        entries.put(bucket, entry);
      } else {
        entries.invalidate(bucket);
      }
    });
  }

  /// Replaces a document. Fails with NOT_FOUND if the bucket does not exist.
  public Future<Void> put(String bucket, BucketDocumentKind kind, String content) {
    return set(new SetBucketDocument(bucket, kind, content, null, /* byClient= */ true));
  }

  /// Removes a document if it is present. Fails with NOT_FOUND if the bucket does not exist.
  public Future<Void> remove(String bucket, BucketDocumentKind kind) {
    return set(new SetBucketDocument(bucket, kind, null, null, /* byClient= */ true));
  }

  /// Also invalidates from here, because the catalog may run on another node or answer too late.
  private Future<Void> set(SetBucketDocument request) {
    return env.bus()
        .request(CatalogAttributeContract.SET_BUCKET_DOCUMENT, request)
        .eventually(() ->
            env.bus()
                .request(
                    CatalogAttributeContract.INVALIDATE_BUCKET_DOCUMENTS,
                    new BucketDocumentsChanged(request.bucket())))
        .mapEmpty();
  }
}
