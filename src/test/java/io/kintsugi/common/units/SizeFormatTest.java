package io.kintsugi.common.units;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests the size syntax of the REST API and the configuration file.
class SizeFormatTest {
  @ParameterizedTest
  @CsvSource({"0,0", "7B,7", "500GB,500000000000", "1.5 tb,1500000000000", "64MiB,67108864"})
  void parsesDecimalAndBinaryUnits(String text, long bytes) {
    assertThat(SizeFormat.parseBytes(text)).hasValue(bytes);
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "GB", "500G", "-1GB", "1.5", "10000PB", "9999999999999999999"})
  void rejectsInvalidAndOverflowingSizes(String text) {
    assertThat(SizeFormat.parseBytes(text)).isEmpty();
  }
}
