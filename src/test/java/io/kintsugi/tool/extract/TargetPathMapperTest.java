package io.kintsugi.tool.extract;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.text.Normalizer;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Random;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

class TargetPathMapperTest {
  private static final List<String> FRAGMENTS =
      List.of(
          "/",
          "/",
          ".",
          "..",
          "%",
          "%2F",
          "%~",
          "%~more",
          "%~file",
          "~",
          "2",
          "E",
          "a",
          "A",
          "\0",
          "\n",
          "\u009b",
          "é",
          "e\u0301",
          "😀",
          " ",
          ":",
          "x".repeat(99),
          "é".repeat(50));

  private static String path(String key) {
    return String.join("/", newMapper(false).map("b", key, null, false));
  }

  @Test
  void ordinaryKeysAreUnchanged() {
    for (var key :
        List.of("a/b.txt", ".hidden/..x", "100%.txt", "Grüße 😀/a:b\\c", "x".repeat(255))) {
      assertThat(path(key)).isEqualTo("b/" + key);
    }
  }

  @Test
  void unsafeNamesAreEscaped() {
    assertThat(path("../x")).isEqualTo("b/%2E%2E/x");
    assertThat(path("/etc//x/")).isEqualTo("b/%~/etc/%~/x/%~");
    assertThat(path("a\0\u001b%41")).isEqualTo("b/a%00%1B%2541");
    assertThat(path("x".repeat(256)))
        .isEqualTo("b/" + "x".repeat(200) + "%~more/" + "x".repeat(56));
    var mapper = newMapper(false);
    assertThat(mapper.map("../b", "a", null, true)).containsExactly("%2E.%2Fb", "a%~file");
    assertThat(mapper.map("b", "a", "null", false)).containsExactly("b", "a%~vnull");
  }

  @Test
  void caseInsensitiveTargetKeepsSpellingsApart() {
    var mapper = newMapper(true);
    assertThat(mapper.map("b", "A/x", null, false)).containsExactly("b", "A", "x");
    assertThat(mapper.map("b", "a/x", null, false)).containsExactly("b", "a%~2", "x");
    assertThat(mapper.map("b", "a/y?.", null, false)).containsExactly("b", "a%~2", "y%3F%2E");
  }

  @Test
  void pathsAreSafeReversibleAndDistinct() {
    var random = new Random(1);
    var keys = new TreeSet<String>();
    while (keys.size() < 5_000) {
      keys.add(
          random
              .ints(1 + random.nextInt(8), 0, FRAGMENTS.size())
              .mapToObj(FRAGMENTS::get)
              .collect(Collectors.joining()));
    }
    for (boolean caseInsensitive : List.of(false, true)) {
      var mapper = newMapper(caseInsensitive);
      var files = new HashSet<String>();
      var directories = new HashSet<String>();
      for (var key : keys) {
        boolean isDirectory =
            Objects.requireNonNullElse(keys.ceiling(key + "/"), "").startsWith(key + "/");
        for (var version : Arrays.asList(null, "f".repeat(32))) {
          var names = mapper.map("b", key, version, isDirectory);
          assertThat(decode(String.join("/", names))).isEqualTo("b/" + key);
          var path = "";
          for (var name : names) {
            assertThat(name).isNotIn("", ".", "..").doesNotContain("/", "\0", "\n");
            assertThat(name.getBytes(UTF_8).length).isLessThanOrEqualTo(255);
            directories.add(path);
            path +=
                "/"
                    + (caseInsensitive
                        ? Normalizer.normalize(name, Normalizer.Form.NFC).toLowerCase(Locale.ROOT)
                        : name);
          }
          assertThat(files.add(path)).as(path).isTrue();
        }
      }
      assertThat(Collections.disjoint(files, directories)).isTrue();
    }
  }

  /// Follows the rule in the design document.
  private static String decode(String path) {
    var plain = path.replaceAll("(%~\\d+)?%~more/", "\0").replaceAll("%~[^/]*", "");
    var bytes = new String(plain.getBytes(UTF_8), StandardCharsets.ISO_8859_1);
    var decoded =
        Pattern.compile("%(\\p{XDigit}{2})|\0")
            .matcher(bytes)
            .replaceAll(match ->
                match.group(1) == null
                    ? ""
                    : Matcher.quoteReplacement(
                        Character.toString(Integer.parseInt(match.group(1), 16))));
    return new String(decoded.getBytes(StandardCharsets.ISO_8859_1), UTF_8);
  }

  private static TargetPathMapper newMapper(boolean caseInsensitive) {
    var index = new StoreIndex(new SpillingMap(Path.of("unused"), List.of(), Long.MAX_VALUE));
    return new TargetPathMapper(caseInsensitive, index::numberSpelling);
  }
}
