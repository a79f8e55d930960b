package io.kintsugi.web;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.MultiMap;
import io.vertx.core.buffer.Buffer;
import java.util.List;
import java.util.Objects;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests validation of request bodies and query parameters.
class JsonFieldReaderTest {
  private static <T extends @Nullable Object> T read(
      String json, Function<JsonFieldReader, T> reader) {
    return JsonFieldReader.read(JsonBodyParser.parse(Buffer.buffer(json)), reader);
  }

  private static KintsugiException readFailure(
      String json, Function<JsonFieldReader, @Nullable Object> reader) {
    return catchThrowableOfType(
        KintsugiException.class, () -> JsonFieldReaderTest.<@Nullable Object>read(json, reader));
  }

  @Test
  void unknownFieldErrorListsAllowedFields() {
    var failure =
        readFailure(
            "{\"colour\":1}", body -> body.text("mode") + body.longValue("max_objects", 0, 9));
    assertThat(failure.code()).isEqualTo(FailureCode.INVALID_REQUEST);
    assertThat(failure.text()).contains("colour", "mode", "max_objects");
  }

  @Test
  void nestedUnknownFieldErrorIncludesPath() {
    var failure =
        readFailure(
            "{\"scope\":{\"x\":1}}",
            body -> Objects.requireNonNull(body.object("scope")).flag("all"));
    assertThat(failure.text()).startsWith("scope.x is unknown");
  }

  @Test
  void scalarAcceptsNumbersAndBooleans() {
    var result =
        read(
            "{\"a\":true,\"b\":2026,\"c\":\"x\"}",
            body -> body.scalar("a") + body.scalar("b") + body.scalar("c"));
    assertThat(result).isEqualTo("true2026x");
    assertThat(readFailure("{\"a\":[1]}", f -> f.scalar("a")).text()).contains("a must be text");
  }

  @Test
  void reportsAllErrorsTogether() {
    var failure =
        readFailure(
            "{\"a\":-1,\"b\":\"x\",\"c\":3}",
            body -> body.longValue("a", 0, 9) + body.choice("b", List.of("Full", "Smart")));
    assertThat(failure.code()).isEqualTo(FailureCode.VALIDATION_ERROR);
    assertThat(failure.details()).containsOnlyKeys("a", "b", "c");
    assertThat(failure.details().get("b")).contains("Full, Smart", "'x'");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "{\"a\":-1}|from 0 to 9, not -1",
        "{\"a\":10}|from 0 to 9, not 10",
        "{\"a\":1.5}|a whole number, not 1.5",
        "{\"a\":\"1\"}|a whole number, not the text '1'",
        "{\"a\":true}|a whole number, not true",
        "{\"a\":[]}|a whole number, not a list",
        "{\"a\":{}}|a whole number, not an object",
        "{\"a\":123456789012345678901234567890}|from 0 to 9, not 123456789012345678901234567890"
      })
  void explainsInvalidNumber(String json, String expected) {
    assertThat(readFailure(json, body -> body.longValue("a", 0, 9)).text()).contains(expected);
  }

  @Test
  void choicesIgnoreCaseAndNullIsAbsent() {
    @Nullable String choice =
        read("{\"m\":\"dEEp\"}", body -> body.choice("m", List.of("Quick", "Deep")));
    assertThat(choice).isEqualTo("Deep");
    Boolean present = read("{\"m\":null}", body -> body.has("m"));
    assertThat(present).isFalse();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "{\"a\":1,\"a\":2}",
        "{\"a\":1} x",
        "{\"a\":",
        "[1]",
        "7",
        "null",
        "{a:1}",
        "{\"a\":NaN}"
      })
  void rejectsAnythingButOneJsonObject(String json) {
    var failure = readFailure(json, body -> body.longValue("a", 0, 9));
    assertThat(failure.code()).isEqualTo(FailureCode.INVALID_REQUEST);
    assertThat(failure.text()).doesNotContain("Source", "com.fasterxml", "byte[]");
  }

  @Test
  void syntaxErrorIncludesLineAndColumn() {
    var failure = readFailure("{\n  \"a\": 1,\n  oops\n}", body -> body.longValue("a", 0, 9));
    assertThat(failure.details()).containsEntry("line", "3");
    assertThat(failure.text()).contains("line 3, column ");
  }

  @Test
  void rejectsInvalidUtf8AndDeepNesting() {
    for (var bytes :
        List.of(
            Buffer.buffer(new byte[] {'{', '"', (byte) 0xff, '"', ':', '1', '}'}),
            Buffer.buffer("{\"a\":" + "[".repeat(5_000)))) {
      var failure =
          catchThrowableOfType(KintsugiException.class, () -> JsonBodyParser.parse(bytes));
      assertThat(failure.code()).isEqualTo(FailureCode.INVALID_REQUEST);
    }
  }

  @Test
  void emptyBodyIsEmptyObject() {
    assertThat(JsonBodyParser.parse(Buffer.buffer())).isEmpty();
  }

  @Test
  void validatesQueryParameters() {
    var query = MultiMap.caseInsensitiveMultiMap().add("limit", "x").add("colour", "red");
    var failure =
        catchThrowableOfType(
            KintsugiException.class,
            () -> QueryParameterReader.read(query, q -> q.longValue("limit", 1, 10, 5)));
    assertThat(failure.code()).isEqualTo(FailureCode.VALIDATION_ERROR);
    assertThat(failure.details()).containsOnlyKeys("limit", "colour");
  }
}
