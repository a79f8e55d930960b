package io.kintsugi.s3;

import static java.util.Objects.requireNonNull;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.model.ErasureLayout;
import io.kintsugi.contract.model.ObjectInfo;
import io.kintsugi.contract.model.WritePrecondition;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.buffer.Buffer;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// An in-memory catalog of buckets and object versions.
final class S3FakeCatalog {
  private static final Comparator<String> BY_BYTES =
      (a, b) ->
          Arrays.compareUnsigned(
              a.getBytes(StandardCharsets.UTF_8), b.getBytes(StandardCharsets.UTF_8));

  record StoredVersion(
      String versionId,
      ObjectInfo info,
      Buffer body,
      List<Long> partSizes,
      boolean marker,
      boolean nullVersion) {
    String publicId() {
      return nullVersion ? "null" : versionId;
    }

    byte[] bytes() {
      return body.getBytes();
    }
  }

  private final Map<String, CatalogContract.Bucket> buckets = new TreeMap<>();

  /// Versions by bucket and key, newest first. Keys without versions are removed.
  private final Map<String, Map<String, List<StoredVersion>>> objects = new TreeMap<>();

  private long versions;

  static KintsugiException notFound(String what) {
    return KintsugiException.of(FailureCode.NOT_FOUND, "there is no such " + what, "what", what);
  }

  CatalogContract.Bucket create(CatalogContract.CreateBucket create) {
    if (buckets.containsKey(create.name())) {
      throw KintsugiException.of(FailureCode.CONFLICT, "it exists", "what", "bucket");
    }
    var bucket =
        new CatalogContract.Bucket(
            create.name(),
            new ErasureLayout(1, 0),
            "standard",
            PlacementStrategy.ROUND_ROBIN,
            "degrade",
            null,
            Instant.now(),
            1);
    buckets.put(create.name(), bucket);
    objects.put(create.name(), new TreeMap<>(BY_BYTES));
    return bucket;
  }

  CatalogContract.Bucket change(CatalogContract.UpdateBucket change) {
    var old = bucket(change.name());
    var changed =
        new CatalogContract.Bucket(
            old.name(),
            old.layout(),
            old.bucketClass(),
            old.strategy(),
            old.onShortage(),
            null,
            old.created(),
            old.version() + 1,
            change.versioning());
    buckets.put(old.name(), changed);
    return changed;
  }

  CatalogContract.Bucket bucket(String name) {
    var bucket = buckets.get(name);
    if (bucket == null) {
      throw notFound("bucket");
    }
    return bucket;
  }

  CatalogContract.BucketList buckets() {
    return new CatalogContract.BucketList(List.copyOf(buckets.values()));
  }

  void deleteBucket(String name) {
    if (!objectsIn(name).isEmpty()) {
      throw KintsugiException.of(FailureCode.CONFLICT, "not empty", "what", "bucket-not-empty");
    }
    buckets.remove(name);
    objects.remove(name);
  }

  private Map<String, List<StoredVersion>> objectsIn(String bucket) {
    var keys = objects.get(bucket);
    if (keys == null) {
      throw notFound("bucket");
    }
    return keys;
  }

  StoredVersion find(String bucket, String key, @Nullable String versionId) {
    var stored =
        objectsIn(bucket).getOrDefault(key, List.of()).stream()
            .filter(version -> versionId == null || version.publicId().equals(versionId))
            .findFirst()
            .orElseThrow(() -> notFound(versionId == null ? "key" : "version"));
    if (stored.marker()) {
      throw new KintsugiException(
          FailureCode.NOT_FOUND,
          "it is deleted",
          Map.of("what", versionId == null ? "key" : "delete-marker", "marker", stored.publicId()));
    }
    return stored;
  }

  @Nullable String publicId(String bucket, StoredVersion stored) {
    return bucket(bucket).versioning() == null ? null : stored.publicId();
  }

  private @Nullable StoredVersion current(String bucket, String key) {
    var versions = objectsIn(bucket).getOrDefault(key, List.of());
    return versions.isEmpty() || versions.getFirst().marker() ? null : versions.getFirst();
  }

  private void add(String bucket, String key, StoredVersion stored) {
    var versions = objectsIn(bucket).computeIfAbsent(key, _ -> new ArrayList<>());
    if (stored.nullVersion()) {
      versions.removeIf(StoredVersion::nullVersion);
    }
    versions.addFirst(stored);
  }

  StoredVersion put(
      String bucket,
      String key,
      byte[] bytes,
      ObjectInfo info,
      List<Long> partSizes,
      WritePrecondition condition) {
    check(bucket, key, condition);
    boolean nullVersion = !"Enabled".equals(bucket(bucket).versioning());
    var stored =
        new StoredVersion(
            nextVersionId(), info, Buffer.buffer(bytes), partSizes, false, nullVersion);
    add(bucket, key, stored);
    return stored;
  }

  private String nextVersionId() {
    return "%032x".formatted(++versions);
  }

  private void check(String bucket, String key, WritePrecondition condition) {
    var current = current(bucket, key);
    var match = condition.ifMatch();
    var none = condition.ifNoneMatch();
    if ((match != null && !matches(match, current)) || (none != null && matches(none, current))) {
      throw KintsugiException.of(FailureCode.PRECONDITION_FAILED, "the condition does not hold");
    }
  }

  private static boolean matches(String etag, @Nullable StoredVersion stored) {
    return stored != null && (etag.equals("*") || etag.equals(stored.info().etag()));
  }

  CatalogContract.ObjectHead head(CatalogContract.HeadObject request) {
    var stored = find(request.bucket(), request.key(), request.versionId());
    return new CatalogContract.ObjectHead(
        request.bucket(),
        request.key(),
        stored.versionId(),
        stored.info(),
        stored.partSizes(),
        publicId(request.bucket(), stored));
  }

  CatalogContract.DeleteResult delete(CatalogContract.DeleteObjects request) {
    var outcomes = new ArrayList<CatalogContract.DeletedKey>();
    for (var delete : request.keys()) {
      try {
        check(request.bucket(), delete.key(), delete.condition());
        outcomes.add(delete(request.bucket(), delete));
      } catch (KintsugiException failure) {
        if (failure.is(FailureCode.NOT_FOUND)) {
          throw failure;
        }
        outcomes.add(new CatalogContract.DeletedKey(delete.key(), true, failure.code().name()));
      }
    }
    return new CatalogContract.DeleteResult(outcomes);
  }

  private CatalogContract.DeletedKey delete(String bucket, CatalogContract.DeleteKey request) {
    var versionId = request.versionId();
    var versioning = bucket(bucket).versioning();
    if (versionId == null && versioning != null) {
      var info = new ObjectInfo(0, "", null, Map.of(), Map.of(), Instant.now());
      boolean nullVersion = versioning.equals("Suspended");
      var marker =
          new StoredVersion(nextVersionId(), info, Buffer.buffer(), List.of(), true, nullVersion);
      add(bucket, request.key(), marker);
      return new CatalogContract.DeletedKey(request.key(), true, null, null, marker.publicId());
    }
    var versions = objectsIn(bucket).getOrDefault(request.key(), new ArrayList<>());
    var removed =
        versions.stream()
            .filter(version -> versionId == null || version.publicId().equals(versionId))
            .findFirst();
    removed.ifPresent(versions::remove);
    if (versions.isEmpty()) {
      objectsIn(bucket).remove(request.key());
    }
    return new CatalogContract.DeletedKey(
        request.key(),
        removed.isPresent(),
        null,
        versionId,
        removed.filter(StoredVersion::marker).map(StoredVersion::publicId).orElse(null));
  }

  /// Never splits the versions of a key across pages. The catalog tests cover exact paging.
  CatalogContract.VersionPage listVersions(CatalogContract.ListVersions request) {
    var found = new ArrayList<CatalogContract.ListedVersion>();
    var prefixes = new TreeSet<String>(BY_BYTES);
    for (var entry : objectsIn(request.bucket()).entrySet()) {
      var key = entry.getKey();
      var commonPrefix = commonPrefix(key, request.prefix(), request.delimiter());
      var after = request.afterKey();
      var name = commonPrefix == null ? key : commonPrefix;
      if (!key.startsWith(request.prefix())
          || (after != null && BY_BYTES.compare(name, after) <= 0)) {
        continue;
      }
      if (commonPrefix != null) {
        prefixes.add(commonPrefix);
        continue;
      }
      if (!found.isEmpty() && found.size() >= request.max()) {
        var last = found.getLast();
        return new CatalogContract.VersionPage(
            found, List.copyOf(prefixes), last.key(), last.publicId());
      }
      for (var stored : entry.getValue()) {
        found.add(
            new CatalogContract.ListedVersion(
                key,
                stored.publicId(),
                stored.versionId().equals(entry.getValue().getFirst().versionId()),
                stored.marker(),
                stored.info().sizeBytes(),
                stored.info().etag(),
                stored.info().created()));
      }
    }
    return new CatalogContract.VersionPage(found, List.copyOf(prefixes), null, null);
  }

  CatalogContract.ObjectPage list(CatalogContract.ListObjects request) {
    var found = new ArrayList<CatalogContract.ListedObject>();
    var prefixes = new TreeSet<String>(BY_BYTES);
    String last = null;
    for (var entry : objectsIn(request.bucket()).entrySet()) {
      var key = entry.getKey();
      var commonPrefix = commonPrefix(key, request.prefix(), request.delimiter());
      var name = commonPrefix == null ? key : commonPrefix;
      var after = request.after();
      var stored = current(request.bucket(), key);
      boolean included =
          stored != null
              && key.startsWith(request.prefix())
              && (after == null || BY_BYTES.compare(name, after) > 0)
              && !prefixes.contains(name);
      if (included) {
        if (found.size() + prefixes.size() == request.max()) {
          return new CatalogContract.ObjectPage(found, List.copyOf(prefixes), last);
        }
        last = name;
        if (commonPrefix == null) {
          var info = requireNonNull(stored).info();
          found.add(
              new CatalogContract.ListedObject(
                  key, stored.versionId(), info.sizeBytes(), info.etag(), info.created()));
        } else {
          prefixes.add(commonPrefix);
        }
      }
    }
    return new CatalogContract.ObjectPage(found, List.copyOf(prefixes), null);
  }

  private static @Nullable String commonPrefix(
      String key, String prefix, @Nullable String delimiter) {
    if (delimiter == null || !key.startsWith(prefix)) {
      return null;
    }
    int index = key.indexOf(delimiter, prefix.length());
    return index < 0 ? null : key.substring(0, index + delimiter.length());
  }
}
