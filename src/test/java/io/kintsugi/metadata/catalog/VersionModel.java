package io.kintsugi.metadata.catalog;

import static io.kintsugi.contract.catalog.CatalogContract.DELETE_OBJECTS;
import static io.kintsugi.contract.catalog.CatalogContract.UPDATE_BUCKET;

import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.catalog.CatalogContract.UpdateBucket;
import io.kintsugi.contract.model.object.WritePrecondition;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Random;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// An in-memory model of a versioned bucket, newest version first. Applies each operation to both
/// itself and the catalog.
public final class VersionModel {
  private static final Comparator<String> BY_BYTES =
      (a, b) ->
          Arrays.compareUnsigned(
              a.getBytes(StandardCharsets.UTF_8), b.getBytes(StandardCharsets.UTF_8));

  /// Counts violations of the invariants between `object`, `version` and `segment`: each live
  /// version is either current or noncurrent, the current one is the newest, their flags agree, and
  /// segments are live exactly if their version is.
  private static final String COUNT_INCONSISTENT =
      """
      SELECT (SELECT count(*) FROM version v LEFT JOIN object o USING (version_id)
               WHERE (v.deleted_seq IS NULL) <> (v.noncurrent OR o.version_id IS NOT NULL)
                  OR (v.noncurrent AND o.version_id IS NOT NULL)
                  OR (o.version_id IS NOT NULL
                      AND (o.marker, o.null_version) <> (v.marker, v.null_version)))
           + (SELECT count(*) FROM object o JOIN version v USING (version_id)
               WHERE EXISTS (SELECT FROM version p WHERE p.bucket_id = o.bucket_id
                              AND p.key = o.key AND p.noncurrent AND p.seq > v.seq))
           + (SELECT count(*) FROM version v JOIN segment s ON s.owner_id = v.version_id
               WHERE s.live <> (v.deleted_seq IS NULL))
      """;

  public record ModelVersion(String id, boolean marker, boolean isNull) {
    public String publicId() {
      return isNull ? "null" : id;
    }
  }

  public final TreeMap<String, List<ModelVersion>> keys = new TreeMap<>(BY_BYTES);
  private final CatalogFixture catalog;
  private final String session;
  private final String bucket;
  private final Random random;
  private @Nullable String versioning;

  public VersionModel(CatalogFixture catalog, String session, String bucket, Random random) {
    this.catalog = catalog;
    this.session = session;
    this.bucket = bucket;
    this.random = random;
  }

  public static long countInconsistentRows(CatalogFixture catalog) {
    return catalog.sql(COUNT_INCONSISTENT);
  }

  public void setVersioning(String status) {
    catalog.call(UPDATE_BUCKET, new UpdateBucket(bucket, null, null, null, null, null, status));
    versioning = status;
  }

  public void put(String key) {
    var committed = catalog.put(session, bucket, key);
    add(key, new ModelVersion(committed.versionId(), false, !"Enabled".equals(versioning)));
  }

  private void add(String key, ModelVersion version) {
    var versions = keys.computeIfAbsent(key, _ -> new ArrayList<>());
    if (version.isNull()) {
      versions.removeIf(ModelVersion::isNull);
    }
    versions.addFirst(version);
  }

  /// Deletes random keys or versions in one request.
  public void deleteRandom(List<String> names) {
    var deleteKeys = new ArrayList<DeleteKey>();
    for (int i = 0; i <= random.nextInt(3); i++) {
      var key = names.get(random.nextInt(names.size()));
      deleteKeys.add(
          new DeleteKey(
              key, random.nextInt(3) == 0 ? null : randomVersionId(key), WritePrecondition.NONE));
    }
    var responses = catalog.call(DELETE_OBJECTS, new DeleteObjects(bucket, deleteKeys)).keys();
    var marked = new ArrayList<String>();
    for (int i = 0; i < deleteKeys.size(); i++) {
      var request = deleteKeys.get(i);
      var versions = keys.computeIfAbsent(request.key(), _ -> new ArrayList<>());
      if (request.versionId() != null) {
        versions.removeIf(version -> version.publicId().equals(request.versionId()));
      } else if (versioning == null) {
        versions.clear();
      } else if (!marked.contains(request.key())) {
        marked.add(request.key());
        var id = String.valueOf(responses.get(i).markerId());
        add(request.key(), new ModelVersion(id, true, versioning.equals("Suspended")));
      }
    }
    keys.values().removeIf(List::isEmpty);
  }

  private String randomVersionId(String key) {
    var versions = keys.getOrDefault(key, List.of());
    return versions.isEmpty() || random.nextInt(8) == 0
        ? "null"
        : versions.get(random.nextInt(versions.size())).publicId();
  }
}
