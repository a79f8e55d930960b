package io.kintsugi.gateway.web.document;

import static java.util.Objects.requireNonNull;

import io.kintsugi.common.authorization.BucketAccessRules;
import io.kintsugi.common.authorization.CallerRules;
import io.kintsugi.common.document.CompiledDocumentCache;
import io.kintsugi.common.throttle.TenantTaskQueue;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.catalog.CatalogAttributeContract;
import io.kintsugi.contract.catalog.CatalogAttributeContract.FindPublicObjects;
import io.kintsugi.contract.catalog.CatalogAttributeContract.GetBucketDocuments;
import io.kintsugi.contract.catalog.CatalogAttributeContract.PublicObjects;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.stream.Stream;

/// Looks up the documents of buckets, and compiles the long ones into the [CompiledDocumentCache].
///
/// The text of a long document is fetched only if a request needs it and its digest is not cached.
/// Each tenant has one such load in progress, so its backlog occupies neither the catalog nor the
/// compute pool. Confined to one event loop.
public final class BucketDocumentLoader {
  /// A shorter document costs about as much as the request itself, and is always admitted.
  private static final int MAX_UNTHROTTLED_BYTES = 4 * 1024;

  private final RuntimeEnvironment env;
  private final CompiledDocumentCache cache;
  private final TenantTaskQueue queue;
  private final Map<Object, Future<?>> running = new HashMap<>();

  public BucketDocumentLoader(RuntimeEnvironment env) {
    this(env, CompiledDocumentCache.SHARED);
  }

  BucketDocumentLoader(RuntimeEnvironment env, CompiledDocumentCache cache) {
    this.env = env;
    this.cache = cache;
    queue = new TenantTaskQueue(env);
  }

  /// Fails with NOT_FOUND unless the bucket or tree exists.
  public Future<BucketDocuments> lookUp(String bucket) {
    return env.bus()
        .request(CatalogAttributeContract.GET_BUCKET_DOCUMENTS, new GetBucketDocuments(bucket))
        .map(stored -> new BucketDocuments(bucket, stored, cache, null));
  }

  /// Returns the documents with everything that a decision on a request of the caller needs.
  ///
  /// @param texts the long documents whose text is needed as well
  public Future<BucketDocuments> loadAccessRules(
      String bucket, Principal caller, BucketDocumentKind... texts) {
    var formats = new ArrayList<>(DocumentFormat.ACCESS_RULES);
    Stream.of(texts).map(DocumentFormat::text).forEach(formats::add);
    return compilePolicies(caller)
        .compose(_ -> lookUp(bucket))
        .compose(documents -> compile(documents, formats));
  }

  /// Returns these or newer documents, with the formats available. Fails with SLOW_DOWN if the
  /// bucket's owner has too many documents to load.
  public Future<BucketDocuments> compile(
      BucketDocuments documents, List<DocumentFormat<?>> formats) {
    if (documents.findMissing(formats).isEmpty()) {
      return Future.succeededFuture(documents);
    }
    var key = List.of(documents.bucket(), formats);
    var other = running.get(key);
    return other == null
        ? share(key, enqueue(documents, formats))
        : other.compose(_ -> enqueue(documents, formats));
  }

  /// Returns whether an ACL makes some object of the bucket public.
  public Future<Boolean> hasPublicObjects(String bucket, BucketAccessRules rules) {
    var generation = rules.publicAclGeneration();
    return generation == null
        ? Future.succeededFuture(false)
        : env.bus()
            .request(
                CatalogAttributeContract.FIND_PUBLIC_OBJECTS,
                new FindPublicObjects(bucket, generation.stamp()))
            .map(PublicObjects::exist);
  }

  /// Compiles the caller's access policies off the event loop, unless they are cached.
  public Future<?> compilePolicies(Principal caller) {
    if (CallerRules.isCached(caller)) {
      return Future.succeededFuture();
    }
    var key = List.of(caller.user(), caller.policiesOrNone());
    var other = running.get(key);
    return other == null ? share(key, compute(caller.user(), () -> CallerRules.of(caller))) : other;
  }

  /// Runs work whose cost depends on a tenant's documents on the compute pool, in the tenant's
  /// turn.
  public <T> Future<T> compute(String tenant, Callable<T> work) {
    return queue.run(tenant, () -> env.compute(work));
  }

  private <T> Future<T> share(Object key, Future<T> load) {
    running.put(key, load);
    return load.andThen(_ -> running.remove(key));
  }

  private Future<BucketDocuments> enqueue(
      BucketDocuments documents, List<DocumentFormat<?>> formats) {
    return documents.findMissing(formats).isEmpty()
        ? Future.succeededFuture(documents)
        : queue.run(documents.stored().owner(), () -> fetch(documents, formats));
  }

  /// Takes all documents from the new response, so that no request sees a mixture of two states.
  private Future<BucketDocuments> fetch(
      BucketDocuments documents, List<DocumentFormat<?>> formats) {
    for (var format : documents.findMissing(formats)) {
      long sizeBytes = requireNonNull(documents.stored().digests().get(format.kind())).sizeBytes();
      if (sizeBytes > MAX_UNTHROTTLED_BYTES) {
        cache.admit(documents.stored().owner(), sizeBytes * format.bytesPerChar());
      }
    }
    var bucket = documents.bucket();
    var kinds = formats.stream().map(DocumentFormat::kind).toList();
    return env.bus()
        .request(
            CatalogAttributeContract.GET_BUCKET_DOCUMENTS, new GetBucketDocuments(bucket, kinds))
        .compose(stored ->
            env.compute(() -> {
              var latest = new BucketDocuments(bucket, stored, cache, null);
              for (var format : latest.findMissing(formats)) {
                latest.compile(format, requireNonNull(stored.documents().get(format.kind())));
              }
              return latest;
            }));
  }
}
