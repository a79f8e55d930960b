package io.kintsugi.gateway.s3.protocol;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.contract.model.object.ByteRange;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.core.KintsugiException;
import java.time.Instant;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests conditional headers and ranges (F6).
class ReadPreconditionsTest {
  private static final ObjectInfo INFO =
      new ObjectInfo(10, "e1", null, Map.of(), Map.of(), Instant.parse("2026-01-02T03:04:05.678Z"));
  private static final String SAME = "Fri, 02 Jan 2026 03:04:05 GMT";
  private static final String BEFORE = "Fri, 02 Jan 2026 03:04:04 GMT";

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "if-match|\"e1\"|PROCEED",
        "if-match|e1|PROCEED",
        "if-match|*|PROCEED",
        "if-match|\"e2\", \"e1\"|PROCEED",
        "if-match|\"e2\"|FAILED",
        "if-none-match|\"e1\"|NOT_MODIFIED",
        "if-none-match|W/\"e1\"|NOT_MODIFIED",
        "if-none-match|*|NOT_MODIFIED",
        "if-none-match|\"e2\"|PROCEED",
        "if-modified-since|Fri, 02 Jan 2026 03:04:05 GMT|NOT_MODIFIED",
        "if-modified-since|Fri, 02 Jan 2026 03:04:04 GMT|PROCEED",
        "if-modified-since|nonsense|PROCEED",
        "if-unmodified-since|Fri, 02 Jan 2026 03:04:05 GMT|PROCEED",
        "if-unmodified-since|Fri, 02 Jan 2026 03:04:04 GMT|FAILED"
      })
  void evaluatesSingleCondition(String header, String value, ReadPreconditions.Result expected) {
    assertThat(parse(Map.of(header, value)).evaluate(INFO)).isEqualTo(expected);
  }

  @Test
  void etagTakesPrecedenceOverDate() {
    assertThat(parse(Map.of("if-match", "e1", "if-unmodified-since", BEFORE)).evaluate(INFO))
        .isEqualTo(ReadPreconditions.Result.PROCEED);
    assertThat(parse(Map.of("if-none-match", "e2", "if-modified-since", SAME)).evaluate(INFO))
        .isEqualTo(ReadPreconditions.Result.PROCEED);
  }

  private static ReadPreconditions parse(Map<String, String> headers) {
    return ReadPreconditions.parse(S3RequestHead.parse("GET", "/", headers.entrySet()), "");
  }

  @ParameterizedTest
  @CsvSource({
    "bytes=0-0, 0, 1",
    "bytes=2-5, 2, 4",
    "bytes=2-, 2, 8",
    "bytes=2-99, 2, 8",
    "bytes=-3, 7, 3",
    "bytes=-99, 0, 10"
  })
  void resolvesRange(String header, long offset, long length) {
    var range = RangeHeader.parse(header);

    assertThat(range.resolve(10)).isEqualTo(new ByteRange.Slice(offset, length));
  }

  @ParameterizedTest
  @ValueSource(strings = {"bytes=10-", "bytes=10-11", "bytes=-0"})
  void rejectsRangeBeyondEnd(String header) {
    var range = RangeHeader.parse(header);

    assertThatThrownBy(() -> range.resolve(10)).isInstanceOf(KintsugiException.class);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"bytes=5-2", "bytes=-", "bytes=a-b", "bytes=0-1,3-4", "items=0-1", "bytes=0"})
  void ignoresMalformedRange(String header) {
    assertThat(RangeHeader.parse(header)).isEqualTo(ByteRange.ALL);
  }
}
