package io.kintsugi.metadata.catalog;

import static io.kintsugi.contract.catalog.CatalogContract.COMMIT_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.LIST_OBJECTS;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogContract.CommitResult;
import io.kintsugi.contract.catalog.CatalogContract.ListObjects;
import io.kintsugi.contract.catalog.CatalogContract.ListedObject;
import io.kintsugi.contract.catalog.CatalogContract.ObjectPage;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.core.FailureCode;
import io.vertx.core.Future;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/// Compares object listings with an in-memory model (F6).
class CatalogListingIT {
  private static final Comparator<String> BY_BYTES =
      (a, b) ->
          Arrays.compareUnsigned(
              a.getBytes(StandardCharsets.UTF_8), b.getBytes(StandardCharsets.UTF_8));

  /// A small alphabet that produces shared prefixes and sorts differently in UTF-16 and UTF-8.
  private static final List<String> LETTERS =
      List.of("a", "b", "/", "//", "-", "%", "_", "ä", "\uFFFD", "\uD834\uDD1E", "\u0001", "z/");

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
    return IntStream.rangeClosed(1, Boolean.getBoolean("kintsugi.long") ? 4 : 1);
  }

  @ParameterizedTest
  @MethodSource("seeds")
  void everyPageMatchesModel(int seed) {
    var random = new Random(seed);
    var bucket = "listing-" + seed;
    catalog.createBucket(bucket);
    var keys = new TreeSet<>(BY_BYTES);
    while (keys.size() < 150) {
      keys.add(randomKey(random, 1 + random.nextInt(6)));
    }
    put(bucket, List.copyOf(keys));
    for (int i = 0; i < 60; i++) {
      var prefix = random.nextInt(3) == 0 ? "" : randomKey(random, 1 + random.nextInt(2));
      var delimiter =
          switch (random.nextInt(4)) {
            case 0 -> null;
            case 1 -> LETTERS.get(random.nextInt(LETTERS.size()));
            default -> "/";
          };
      int max = 1 + random.nextInt(20);
      var after = random.nextInt(3) == 0 ? randomKey(random, 1 + random.nextInt(4)) : null;
      assertAllPages(new ListObjects(bucket, prefix, delimiter, after, max), keys);
    }
  }

  private static void assertAllPages(ListObjects request, Set<String> keys) {
    var after = request.after();
    var expected = expectedEntries(request, keys);
    int from = 0;
    while (true) {
      var page =
          catalog.call(
              LIST_OBJECTS,
              new ListObjects(
                  request.bucket(), request.prefix(), request.delimiter(), after, request.max()));
      int to = Math.min(expected.size(), from + request.max());
      assertThat(entries(page))
          .as("%s after %s", request, after)
          .isEqualTo(expected.subList(from, to));
      if (page.nextAfter() == null) {
        assertThat(to).as("%s is complete", request).isEqualTo(expected.size());
        return;
      }
      assertThat(to).isLessThan(expected.size());
      from = to;
      after = page.nextAfter();
    }
  }

  private static List<String> expectedEntries(ListObjects request, Set<String> keys) {
    var entries = new TreeSet<>(BY_BYTES);
    for (var key : keys) {
      if (!key.startsWith(request.prefix())) {
        continue;
      }
      var entry = entry(key, request.prefix(), request.delimiter());
      var after = request.after();
      if (after == null || BY_BYTES.compare(entry, after) > 0) {
        entries.add(entry);
      }
    }
    return List.copyOf(entries);
  }

  private static String entry(String key, String prefix, @Nullable String delimiter) {
    int index = delimiter == null ? -1 : key.indexOf(delimiter, prefix.length());
    return index < 0 || delimiter == null ? key : key.substring(0, index + delimiter.length());
  }

  private static List<String> entries(ObjectPage page) {
    var entries = new ArrayList<>(page.commonPrefixes());
    page.objects().stream().map(ListedObject::key).forEach(entries::add);
    entries.sort(BY_BYTES);
    return entries;
  }

  private static String randomKey(Random random, int letters) {
    var key = new StringBuilder();
    for (int i = 0; i < letters; i++) {
      key.append(LETTERS.get(random.nextInt(LETTERS.size())));
    }
    return key.toString();
  }

  private static void put(String bucket, List<String> keys) {
    List<Future<CommitResult>> responses =
        keys.stream()
            .map(key -> catalog.commitRequest(session, bucket, key, WritePrecondition.NONE))
            .map(request -> catalog.bus.request(COMMIT_OBJECT, request))
            .toList();
    CatalogFixture.await(Future.all(responses));
  }

  @Test
  void delimiterSkipsKeysUnderCommonPrefixes() {
    catalog.createBucket("deep");
    catalog.put(session, "deep", "first");
    catalog.sql(
        "INSERT INTO object SELECT o.bucket_id, 'd' || lpad(i::text, 4, '0') || '/' || j,"
            + " o.version_id, 1, 'e', now() FROM object o JOIN bucket b USING (bucket_id),"
            + " generate_series(0, 1199) i, generate_series(1, 40) j WHERE b.name = 'deep'");
    var page = catalog.call(LIST_OBJECTS, new ListObjects("deep", "", "/", null, 1000));
    assertThat(page.commonPrefixes()).hasSize(1000).startsWith("d0000/").endsWith("d0999/");
    var rest = catalog.call(LIST_OBJECTS, new ListObjects("deep", "", "/", page.nextAfter(), 1000));
    assertThat(rest.commonPrefixes()).hasSize(200);
    assertThat(rest.objects()).extracting(ListedObject::key).containsExactly("first");
    assertThat(rest.nextAfter()).isNull();
  }

  @Test
  void distinguishesEmptyPageFromMissingBucket() {
    catalog.createBucket("empty");
    var none = catalog.call(LIST_OBJECTS, new ListObjects("empty", "x", null, null, 0));
    assertThat(none).isEqualTo(new ObjectPage(List.of(), List.of(), null));
    var failure = catalog.expectFailure(LIST_OBJECTS, new ListObjects("no", "", null, null, 1));
    assertThat(failure.code()).isEqualTo(FailureCode.NOT_FOUND);
  }
}
