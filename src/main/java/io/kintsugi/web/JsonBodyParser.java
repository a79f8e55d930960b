package io.kintsugi.web;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.StreamReadConstraints;
import com.fasterxml.jackson.core.StreamReadFeature;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.buffer.Buffer;
import java.io.IOException;
import java.util.Map;

/// Parses a request body as a single JSON object, rejecting duplicate fields and trailing data.
public final class JsonBodyParser {
  public static final long MAX_BODY_BYTES = 1 << 20;

  private static final int MAX_DEPTH = 32;
  private static final JsonMapper MAPPER =
      JsonMapper.builder(
              JsonFactory.builder()
                  .enable(StreamReadFeature.STRICT_DUPLICATE_DETECTION)
                  .streamReadConstraints(
                      StreamReadConstraints.builder().maxNestingDepth(MAX_DEPTH).build())
                  .build())
          .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
          .enable(DeserializationFeature.USE_BIG_DECIMAL_FOR_FLOATS)
          .build();

  private JsonBodyParser() {}

  /// Treats an empty body as an empty object. Throws INVALID_REQUEST for malformed input.
  public static ObjectNode parse(Buffer body) {
    if (body.length() == 0) {
      return MAPPER.createObjectNode();
    }
    JsonNode tree;
    try {
      tree = MAPPER.readTree(body.getBytes());
    } catch (JsonProcessingException e) {
      throw syntaxError(e);
    } catch (IOException e) {
      throw KintsugiException.of(FailureCode.INVALID_REQUEST, "The body is not UTF-8 encoded JSON")
          .withCause(e);
    }
    if (tree instanceof ObjectNode object) {
      return object;
    }
    throw KintsugiException.of(
        FailureCode.INVALID_REQUEST,
        "The body must be a JSON object, not " + JsonFieldReader.describe(tree));
  }

  private static KintsugiException syntaxError(JsonProcessingException e) {
    // Strip the parser internals that Jackson appends in parentheses.
    var message =
        e.getOriginalMessage().replaceAll("(?s) \\((start marker|code |for Object|for root).*", "");
    var location = e.getLocation();
    if (location == null || location.getLineNr() < 1) {
      return KintsugiException.of(FailureCode.INVALID_REQUEST, "The body is not JSON: " + message);
    }
    return new KintsugiException(
        FailureCode.INVALID_REQUEST,
        "The body is not JSON at line %d, column %d: %s"
            .formatted(location.getLineNr(), location.getColumnNr(), message),
        Map.of(
            "line",
            Integer.toString(location.getLineNr()),
            "column",
            Integer.toString(location.getColumnNr())));
  }
}
