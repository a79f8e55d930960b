package io.kintsugi.common.filesystem;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class PathExclusionsTest {
  @ParameterizedTest
  @CsvSource({
    "x, a/@eaDir/b.jpg/thumb, true",
    "x, a/$Recycle.Bin/, true",
    "x, @tmp/a, true",
    "x, src/recycler/a, false",
    "x, .DS_Store, false",
    "x, a/@eaDir, false",
    "!#recycle, #recycle/a, false",
    "!a, #recycle/a, true",
    "*, '', false",
    "cache, a/cache/b, true",
    "cache, a/Cache/b, false",
    "cache/, a/cache, false",
    "/private, private/a, true",
    "/private, a/private, false",
    "/private, private2, false",
    "homes/*/mail/, homes/ann/mail/1, true",
    "homes/*/mail, homes/ann/x/mail, false",
    "a*b*ba, abba, true",
    "a*b*ba, aba, false",
    "*.tmp !keep.tmp, a/keep.tmp, false",
    "*.tmp !keep.tmp, a/b.tmp, true"
  })
  void excludesSystemFoldersAndMatches(String patterns, String key, boolean excluded) {
    var list = List.of(patterns.split(" "));
    assertThat(list).allMatch(PathExclusions::isValidPattern);
    assertThat(PathExclusions.isExcluded(list, key)).isEqualTo(excluded);
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "/", "//", "!", "a//b", "./a", "../a", "**/a"})
  void rejectsPatternsThatWouldNotMatchAsExpected(String pattern) {
    assertThat(PathExclusions.isValidPattern(pattern)).isFalse();
  }
}
