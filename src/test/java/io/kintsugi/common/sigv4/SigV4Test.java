package io.kintsugi.common.sigv4;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.DateTimeException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class SigV4Test {
  @Test
  void parsesEveryFieldOfATimestamp() {
    assertThat(SigV4.parseTimestamp("20281231T235958Z")).isEqualTo("2028-12-31T23:59:58Z");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "20260102T030405",
        "20260102T030405Z ",
        "+0260102T030405Z",
        "20260102T-30405Z",
        "20261302T030405Z",
        "20260230T030405Z",
        "20260102T036005Z"
      })
  void refusesMalformedTimestamp(String text) {
    assertThatThrownBy(() -> SigV4.parseTimestamp(text)).isInstanceOf(DateTimeException.class);
  }
}
