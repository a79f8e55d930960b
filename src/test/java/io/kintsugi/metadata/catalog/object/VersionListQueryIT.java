package io.kintsugi.metadata.catalog.object;

import static io.kintsugi.contract.catalog.CatalogContract.FIND_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.LIST_OBJECTS;
import static io.kintsugi.contract.catalog.CatalogContract.LIST_VERSIONS;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogContract.FindObject;
import io.kintsugi.contract.catalog.CatalogContract.ListObjects;
import io.kintsugi.contract.catalog.CatalogContract.ListVersions;
import io.kintsugi.contract.catalog.CatalogContract.ListedObject;
import io.kintsugi.contract.catalog.CatalogContract.VersionPage;
import io.kintsugi.core.FailureCode;
import io.kintsugi.metadata.catalog.CatalogFixture;
import io.kintsugi.metadata.catalog.QueryPlanProbe;
import io.kintsugi.metadata.catalog.VersionModel;
import io.kintsugi.metadata.catalog.VersionModel.ModelVersion;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/// Compares version listings with an in-memory model (F6).
class VersionListQueryIT {
  private static final List<String> NAMES =
      List.of(
          "a", "a/1", "a/2", "a/b/c", "b", "b\u0001", "c//", "c/d", "ä/\uFFFD", "ä/\uD834\uDD1E");

  private static CatalogFixture catalog;
  private static String session;

  @BeforeAll
  static void setUp() {
    catalog = new CatalogFixture();
    session = catalog.openSession();
  }

  @AfterAll
  static void tearDown() {
    catalog.close();
  }

  static IntStream seeds() {
    return IntStream.rangeClosed(1, Boolean.getBoolean("kintsugi.long") ? 3 : 1);
  }

  @ParameterizedTest
  @MethodSource("seeds")
  void listingsMatchModelAfterRandomOperations(int seed) {
    var random = new Random(seed);
    var bucket = "model-" + seed;
    catalog.createBucket(bucket);
    var model = new VersionModel(catalog, session, bucket, random);
    for (int step = 0; step < 120; step++) {
      switch (random.nextInt(step < 10 ? 4 : 10)) {
        case 0, 1 -> model.put(NAMES.get(random.nextInt(NAMES.size())));
        case 2, 3, 4 -> model.deleteRandom(NAMES);
        case 5 -> model.setVersioning(random.nextBoolean() ? "Enabled" : "Suspended");
        default -> model.put(NAMES.get(random.nextInt(4)));
      }
      if (step % 10 == 9) {
        assertThat(VersionModel.countInconsistentRows(catalog))
            .as("seed %s step %s", seed, step)
            .isZero();
        assertCurrent(bucket, model);
        for (var delimiter : new String[] {null, "/", "//", "b"}) {
          assertPages(bucket, model, random.nextBoolean() ? "" : "a", delimiter, random);
        }
      }
    }
  }

  private static void assertCurrent(String bucket, VersionModel model) {
    var visibleKeys = new ArrayList<String>();
    model.keys.forEach((key, versions) -> {
      var newest = versions.getFirst();
      if (newest.marker()) {
        assertThat(catalog.expectFailure(FIND_OBJECT, new FindObject(bucket, key, null)).code())
            .isEqualTo(FailureCode.NOT_FOUND);
      } else {
        visibleKeys.add(key);
        assertThat(catalog.call(FIND_OBJECT, new FindObject(bucket, key, null)).versionId())
            .isEqualTo(newest.id());
      }
      for (var version : versions) {
        if (!version.marker()) {
          var found = catalog.call(FIND_OBJECT, new FindObject(bucket, key, version.publicId()));
          assertThat(found.versionId()).isEqualTo(version.id());
        }
      }
    });
    assertThat(catalog.call(LIST_OBJECTS, new ListObjects(bucket, "", null, null, 1000)).objects())
        .extracting(ListedObject::key)
        .containsExactlyElementsOf(visibleKeys);
  }

  private static void assertPages(
      String bucket, VersionModel model, String prefix, @Nullable String delimiter, Random random) {
    var expected = entries(model, prefix, delimiter);
    int max = 1 + random.nextInt(7);
    var actual = new ArrayList<String>();
    String key = null;
    String version = null;
    do {
      var request = new ListVersions(bucket, prefix, delimiter, key, version, max);
      var page = catalog.call(LIST_VERSIONS, request);
      var entries = entries(page);
      actual.addAll(entries);
      key = page.nextKey();
      version = page.nextVersion();
      if (key != null) {
        assertThat(entries).as("%s is full", request).hasSize(max);
      }
    } while (key != null);
    assertThat(actual)
        .as("%s by %s, %s at a time", prefix, delimiter, max)
        .containsExactlyInAnyOrderElementsOf(expected);
    if (delimiter == null) {
      assertThat(actual).containsExactlyElementsOf(expected);
    }
  }

  private static List<String> entries(
      VersionModel model, String prefix, @Nullable String delimiter) {
    var entries = new ArrayList<String>();
    model.keys.forEach((key, versions) -> {
      int index = delimiter == null ? -1 : key.indexOf(delimiter, prefix.length());
      if (!key.startsWith(prefix)) {
        return;
      }
      if (index >= 0 && delimiter != null) {
        var common = "common " + key.substring(0, index + delimiter.length());
        if (!entries.contains(common)) {
          entries.add(common);
        }
        return;
      }
      for (var version : versions) {
        entries.add(entry(key, version.publicId(), version.marker(), isLatest(versions, version)));
      }
    });
    return entries;
  }

  private static boolean isLatest(List<ModelVersion> versions, ModelVersion version) {
    return versions.getFirst().equals(version);
  }

  private static String entry(String key, String version, boolean marker, boolean latest) {
    return key + " " + version + (marker ? " marker" : "") + (latest ? " latest" : "");
  }

  private static List<String> entries(VersionPage page) {
    var entries = new ArrayList<String>();
    page.versions()
        .forEach(v -> entries.add(entry(v.key(), v.publicId(), v.deleteMarker(), v.latest())));
    page.commonPrefixes().forEach(prefix -> entries.add("common " + prefix));
    return entries;
  }

  @Test
  void paginationContinuesAfterDeletedVersion() {
    catalog.createBucket("emptied");
    var model = new VersionModel(catalog, session, "emptied", new Random(1));
    model.put("k");
    model.setVersioning("Enabled");
    IntStream.range(0, 6).forEach(_ -> model.put("k"));
    var actual = new ArrayList<String>();
    String key = null;
    String version = null;
    do {
      var page =
          catalog.call(LIST_VERSIONS, new ListVersions("emptied", "", null, key, version, 2));
      for (var listed : page.versions()) {
        actual.add(listed.publicId());
        catalog.call(
            io.kintsugi.contract.catalog.CatalogContract.DELETE_OBJECTS,
            new io.kintsugi.contract.catalog.CatalogContract.DeleteObjects(
                "emptied",
                List.of(
                    new io.kintsugi.contract.catalog.CatalogContract.DeleteKey(
                        "k",
                        listed.publicId(),
                        io.kintsugi.contract.model.object.WritePrecondition.NONE))));
      }
      key = page.nextKey();
      version = page.nextVersion();
    } while (key != null);
    assertThat(actual).hasSize(7).doesNotHaveDuplicates().endsWith("null");
  }

  @Test
  void pagesThroughKeyWithManyVersions() {
    catalog.createBucket("deep");
    catalog.put(session, "deep", "k");
    catalog.sql(
        "INSERT INTO version (version_id, bucket_id, key, seq, size_bytes, etag, headers, metadata,"
            + " created, segments, part_sizes, null_version, noncurrent)"
            + " SELECT gen_random_uuid(), bucket_id, key, -i, 1, 'e', '{}', '{}', now(), 1, '{}',"
            + " false, true FROM object JOIN bucket b USING (bucket_id),"
            + " generate_series(1, 50000) i WHERE b.name = 'deep'");
    String key = null;
    String version = null;
    int versions = 0;
    do {
      var page =
          catalog.call(LIST_VERSIONS, new ListVersions("deep", "", null, key, version, 1000));
      versions += page.versions().size();
      key = page.nextKey();
      version = page.nextVersion();
    } while (key != null);
    assertThat(versions).isEqualTo(50_001);
    catalog.sql("DELETE FROM version WHERE noncurrent AND seq < 0");
  }

  @Test
  void objectListingDoesNotReadDeleteMarkers() throws SQLException {
    catalog.createBucket("deleted");
    catalog.put(session, "deleted", "z");
    catalog.sql(
        "INSERT INTO object (bucket_id, key, version_id, size_bytes, etag, created, marker)"
            + " SELECT bucket_id, 'k' || i, gen_random_uuid(), 0, '', now(), true"
            + " FROM bucket, generate_series(1, 5000) i WHERE name = 'deleted'");
    var plans = new QueryPlanProbe(catalog);
    var types = "text, text, text, bigint";
    var page = "'deleted', '', '~', 1001";

    assertThat(plans.rowsTouched(ObjectListQuery.LIST_FLAT, types, page)).isLessThan(100);
    assertThat(
            plans.rowsTouched(
                ObjectListQuery.LIST_DELIMITED,
                types + ", text, text, text",
                page + ", '', '/', '0'"))
        .isLessThan(100);
    catalog.sql(
        "DELETE FROM object WHERE marker"
            + " AND bucket_id = (SELECT bucket_id FROM bucket WHERE name = 'deleted')");
  }
}
