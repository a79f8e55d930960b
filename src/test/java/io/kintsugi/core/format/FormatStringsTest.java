package io.kintsugi.core.format;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class FormatStringsTest {
  @Test
  void acceptsOnlyLowerCaseHexDigits() {
    var digits =
        IntStream.rangeClosed(0, Character.MAX_VALUE)
            .mapToObj(Character::toString)
            .filter(character -> FormatStrings.isLowerHex("0" + character + "f", 3))
            .collect(Collectors.joining());
    assertThat(digits).isEqualTo("0123456789abcdef");
  }

  @Test
  void rejectsUnpairedSurrogates() {
    var pair = Character.toString(0x1f3fa);
    assertThat(FormatStrings.isUnicode("a" + pair)).isTrue();
    assertThat(FormatStrings.isUnicode("a" + pair.charAt(0))).isFalse();
    assertThat(FormatStrings.isUnicode(pair + pair.charAt(1))).isFalse();
  }
}
