package io.kintsugi.common.key;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.placement.PoolTopology;
import io.kintsugi.contract.catalog.CatalogContract.ListObjects;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.metadata.catalog.object.ObjectListQuery;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests key order, listing bounds and default bucket layouts.
class Utf8OrderTest {
  private static final List<String> LETTERS =
      List.of("\u0001", "a", "b", "\uD7FF", "\uE000", "\uFFFF", "\uD800\uDC00", "\uDBFF\uDFFF");

  private static String randomKey(Random random, int max) {
    var key = new StringBuilder();
    for (int i = random.nextInt(max + 1); i > 0; i--) {
      key.append(LETTERS.get(random.nextInt(LETTERS.size())));
    }
    return key.toString();
  }

  private static int compareUtf8(String a, String b) {
    return Arrays.compareUnsigned(
        a.getBytes(StandardCharsets.UTF_8), b.getBytes(StandardCharsets.UTF_8));
  }

  @Test
  void keysSortByUtf8Bytes() {
    var random = new Random(1);
    for (int i = 0; i < 20_000; i++) {
      var a = randomKey(random, 3);
      var b = randomKey(random, 3);
      assertThat(Integer.signum(Utf8Order.compare(a, b)))
          .isEqualTo(Integer.signum(compareUtf8(a, b)));
    }
  }

  @Test
  void prefixRangeContainsExactlyMatchingKeys() {
    var random = new Random(2);
    for (int i = 0; i < 20_000; i++) {
      var prefix = randomKey(random, 2);
      var key = randomKey(random, 4);
      var upperBound = Utf8Order.prefixUpperBound(prefix);
      boolean between =
          compareUtf8(key, prefix) >= 0 && (upperBound == null || compareUtf8(key, upperBound) < 0);
      assertThat(between).as("%s %s", prefix, key).isEqualTo(key.startsWith(prefix));
    }
    assertThat(Utf8Order.prefixUpperBound("")).isNull();
    assertThat(Utf8Order.prefixUpperBound("\uDBFF\uDFFF")).isNull();
  }

  @ParameterizedTest
  @CsvSource(
      nullValues = "-",
      value = {
        "'', -, -, ''",
        "p, -, -, p",
        "p, -, a, p",
        "p/, /, p/a/, p/a0",
        "p/, /, p/a/x, p/a0",
        "'', -, 'a', 'a\u0001'",
      })
  void pageStartsAfterCursor(String prefix, String delimiter, String after, String start) {
    assertThat(ObjectListQuery.lowerBound(new ListObjects("b", prefix, delimiter, after, 1)))
        .isEqualTo(start);
  }

  @ParameterizedTest
  @CsvSource({"1,1,0", "2,1,1", "3,2,1", "4,2,2", "5,3,2", "6,4,2", "7,4,2", "8,6,2", "20,6,2"})
  void defaultLayoutDependsOnOriginCount(int origins, int k, int m) {
    assertThat(PoolTopology.defaultLayout(origins)).isEqualTo(new ErasureLayout(k, m));
  }
}
