package io.kintsugi.gateway.s3.form;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.json.JsonReadFeature;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import io.kintsugi.common.sigv4.SigV4;
import io.kintsugi.gateway.s3.protocol.S3ErrorCode;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import java.io.IOException;
import java.time.DateTimeException;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// The signed policy of a form upload, which limits its fields, its size and its lifetime.
record PostPolicy(Instant expiration, List<Condition> conditions, SizeRange size) {
  /// S3 accepts `\$` and a trailing comma, and its documentation uses both.
  private static final JsonMapper JSON =
      JsonMapper.builder()
          .enable(JsonReadFeature.ALLOW_BACKSLASH_ESCAPING_ANY_CHARACTER)
          .enable(JsonReadFeature.ALLOW_TRAILING_COMMA)
          .enable(JsonParser.Feature.STRICT_DUPLICATE_DETECTION)
          .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
          .build();

  private static final Set<String> UNCONDITIONAL_FIELDS =
      Set.of("awsaccesskeyid", "policy", "signature", "x-amz-signature");

  /// @param field in lower case
  record Condition(String field, boolean prefixOnly, String value) {
    boolean matches(String actual) {
      if (!prefixOnly) {
        return actual.equals(value);
      }
      // Browsers use the last type of a list, so every one has to match.
      return field.equals("content-type")
          ? Arrays.stream(actual.split(",", -1)).allMatch(type -> type.strip().startsWith(value))
          : actual.startsWith(value);
    }
  }

  /// The inclusive limits of the file size.
  record SizeRange(long minBytes, long maxBytes) {
    static final SizeRange ANY = new SizeRange(0, 5L * 1024 * 1024 * 1024);

    void checkMax(long sizeBytes) {
      if (sizeBytes > maxBytes) {
        throw violation(S3ErrorCode.ENTITY_TOO_LARGE, "MaxSizeAllowed", maxBytes);
      }
    }

    void checkMin(long sizeBytes) {
      if (sizeBytes < minBytes) {
        throw violation(S3ErrorCode.ENTITY_TOO_SMALL, "MinSizeAllowed", minBytes);
      }
    }

    private static S3GatewayException violation(S3ErrorCode code, String element, long limit) {
      return S3GatewayException.of(code, code.defaultMessage(), element, Long.toString(limit));
    }
  }

  PostPolicy {
    // Repeating a condition would multiply the cost of checking a long field.
    conditions = conditions.stream().distinct().toList();
  }

  /// Throws InvalidPolicyDocument if the policy is malformed.
  static PostPolicy parse(String base64) {
    JsonNode root;
    try {
      root = JSON.readTree(Base64.getMimeDecoder().decode(base64));
    } catch (IOException | IllegalArgumentException _) {
      throw invalid("The policy is not Base64-encoded JSON.");
    }
    if (root.size() != 2 || !root.path("conditions").isArray()) {
      throw invalid("The policy must consist of 'expiration' and a list of 'conditions'.");
    }
    var conditions = new ArrayList<Condition>();
    var size = SizeRange.ANY;
    for (var node : root.path("conditions")) {
      if (node.isObject() && node.size() == 1) {
        var entry = node.properties().iterator().next();
        conditions.add(new Condition(lowerCase(entry.getKey()), false, text(entry.getValue())));
      } else if (!node.isArray() || node.size() != 3) {
        throw invalid("A condition must have one property or three elements.");
      } else if (text(node.path(0)).equalsIgnoreCase("content-length-range")) {
        size =
            new SizeRange(
                Math.max(size.minBytes(), parseSize(node.path(1))),
                Math.min(size.maxBytes(), parseSize(node.path(2))));
      } else {
        conditions.add(parseComparison(node));
      }
    }
    return new PostPolicy(parseExpiration(root.path("expiration")), conditions, size);
  }

  private static Condition parseComparison(JsonNode node) {
    var operator = lowerCase(text(node.path(0)));
    var variable = lowerCase(text(node.path(1)));
    if ((!operator.equals("eq") && !operator.equals("starts-with")) || !variable.startsWith("$")) {
      throw invalid("A condition must apply 'eq' or 'starts-with' to a $field.");
    }
    return new Condition(variable.substring(1), operator.equals("starts-with"), text(node.path(2)));
  }

  private static long parseSize(JsonNode node) {
    var digits = text(node);
    if (!digits.matches("[0-9]{1,18}")) {
      throw invalid("The limits of content-length-range must be non-negative integers.");
    }
    return Long.parseLong(digits);
  }

  private static Instant parseExpiration(JsonNode node) {
    try {
      return Instant.parse(node.asText());
    } catch (DateTimeParseException _) {
      throw invalid("'expiration' must look like 2026-01-02T03:04:05Z.");
    }
  }

  private static String text(JsonNode node) {
    if (!node.isValueNode() || node.isNull()) {
      throw invalid("The operands of a condition must be strings.");
    }
    return node.asText();
  }

  private static String lowerCase(String text) {
    return text.toLowerCase(Locale.ROOT);
  }

  /// Returns the `x-amz-date` that the policy requires, or null if it fixes no valid one. The field
  /// itself is not signed.
  @Nullable Instant signedAt() {
    for (var condition : conditions) {
      if (condition.field().equals("x-amz-date") && !condition.prefixOnly()) {
        try {
          return SigV4.parseTimestamp(condition.value());
        } catch (DateTimeException _) {
          return null;
        }
      }
    }
    return null;
  }

  /// Throws AccessDenied unless all conditions hold and every field, as well as the bucket, has a
  /// condition.
  void check(UploadForm form, String bucket, Instant now) {
    if (now.isAfter(expiration)) {
      throw denied("Policy expired.");
    }
    var fields = new HashMap<>(form.fields());
    fields.put("bucket", bucket);
    checkConditions(fields);
  }

  private void checkConditions(Map<String, String> fields) {
    var uncovered = new TreeSet<>(fields.keySet());
    uncovered.removeIf(name -> UNCONDITIONAL_FIELDS.contains(name) || name.startsWith("x-ignore-"));
    for (var condition : conditions) {
      if (!condition.matches(fields.getOrDefault(condition.field(), ""))) {
        throw denied("Policy Condition failed for the field " + condition.field() + ".");
      }
      uncovered.remove(condition.field());
    }
    if (!uncovered.isEmpty()) {
      throw denied("Extra input fields: " + String.join(", ", uncovered) + ".");
    }
  }

  private static S3GatewayException invalid(String reason) {
    return S3GatewayException.of(S3ErrorCode.INVALID_POLICY_DOCUMENT, "Invalid Policy: " + reason);
  }

  private static S3GatewayException denied(String reason) {
    return S3GatewayException.accessDenied("Invalid according to Policy: " + reason);
  }
}
