package io.kintsugi.authorization;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import java.math.BigDecimal;
import java.time.DateTimeException;
import java.time.Instant;
import java.time.LocalDate;
import java.time.OffsetDateTime;
import java.time.ZoneOffset;
import java.util.List;
import java.util.Locale;
import java.util.function.Function;
import java.util.function.IntPredicate;
import org.jspecify.annotations.Nullable;

/// One comparison in the `Condition` of a statement: an operator, a key and the values to compare
/// with. It follows the IAM rules: a request value must match any of the policy's values, or none
/// if the operator is negated.
@Pure
final class PolicyCondition {
  private static final String FOR_ALL = "ForAllValues:";
  private static final String FOR_ANY = "ForAnyValue:";
  private static final String IF_EXISTS = "IfExists";
  private static final String NULL = "Null";

  /// Together with the size of a policy, these bound the time that one request can take.
  private static final int MAX_VALUE_LENGTH = 4096;

  private static final int MAX_NUMBER_LENGTH = 40;

  private interface ValueMatcher {
    boolean matches(String value, @Nullable String user);
  }

  private final String key;
  private final List<ValueMatcher> matchers;
  private final boolean testsPresence;
  private final boolean negated;
  private final boolean needsAllValues;
  private final boolean resultIfAbsent;
  private final boolean limitsCallers;

  /// Throws [IllegalArgumentException] if the operator, the key or a value is not supported.
  ///
  /// @param variables whether the policy's version has variables
  PolicyCondition(String operator, String key, List<String> values, boolean variables) {
    this.key = ConditionKeys.normalize(key);
    boolean forAll = operator.startsWith(FOR_ALL);
    boolean forAny = operator.startsWith(FOR_ANY);
    boolean ifExists = operator.endsWith(IF_EXISTS);
    var name =
        operator.substring(
            forAll ? FOR_ALL.length() : forAny ? FOR_ANY.length() : 0,
            operator.length() - (ifExists ? IF_EXISTS.length() : 0));
    var positiveName =
        name.equals("NotIpAddress")
            ? "IpAddress"
            : name.replaceFirst("^(String|Numeric|Date)Not(Equals|Like)", "$1$2");
    testsPresence = operator.equals(NULL);
    negated = !positiveName.equals(name);
    needsAllValues = forAll || (negated && !forAny);
    resultIfAbsent = ifExists || needsAllValues;
    matchers =
        values.stream()
            .map(value ->
                compile(testsPresence ? "Bool" : positiveName, normalize(value), variables))
            .toList();
    limitsCallers = !negated && !resultIfAbsent && namesFixedCallers(positiveName, values);
  }

  /// A copy source is compared without its optional leading slash.
  private String normalize(String value) {
    return key.equals(ConditionKeys.COPY_SOURCE) && value.startsWith("/")
        ? value.substring(1)
        : value;
  }

  private boolean namesFixedCallers(String operator, List<String> values) {
    return switch (key) {
      case ConditionKeys.SOURCE_IP ->
          operator.equals("IpAddress")
              && values.stream().map(AddressRange::parse).noneMatch(AddressRange::isBroad);
      case ConditionKeys.USER_NAME, ConditionKeys.USER_ID ->
          operator.startsWith("StringEquals")
              && values.stream()
                  .noneMatch(value -> value.contains("${") || value.equalsIgnoreCase("anonymous"));
      default -> false;
    };
  }

  private static ValueMatcher compile(String operator, String expected, boolean variables) {
    return switch (operator) {
      case "StringEquals" -> WildcardPattern.compile(expected, false, variables)::matches;
      case "StringLike" -> WildcardPattern.compile(expected, true, variables)::matches;
      case "StringEqualsIgnoreCase" -> {
        var pattern = WildcardPattern.compile(expected.toLowerCase(Locale.ROOT), false, variables);
        yield (value, user) -> pattern.matches(value.toLowerCase(Locale.ROOT), user);
      }
      case "Bool" -> {
        if (!expected.equalsIgnoreCase("true") && !expected.equalsIgnoreCase("false")) {
          throw new IllegalArgumentException(expected + " is neither true nor false");
        }
        yield (value, _) -> value.equalsIgnoreCase(expected);
      }
      case "IpAddress" -> {
        var range = AddressRange.parse(expected);
        yield ignoringInvalid((value, _) -> range.contains(AddressRange.parse(value)));
      }
      default ->
          operator.startsWith("Date")
              ? compareAs(PolicyCondition::parseDate, parseOrder(operator, "Date"), expected)
              : compareAs(PolicyCondition::parseNumber, parseOrder(operator, "Numeric"), expected);
    };
  }

  private static IntPredicate parseOrder(String operator, String type) {
    return switch (operator.startsWith(type) ? operator.substring(type.length()) : "") {
      case "Equals" -> order -> order == 0;
      case "LessThan" -> order -> order < 0;
      case "LessThanEquals" -> order -> order <= 0;
      case "GreaterThan" -> order -> order > 0;
      case "GreaterThanEquals" -> order -> order >= 0;
      default ->
          throw new IllegalArgumentException(
              "The condition operator " + operator + " is not supported");
    };
  }

  private static <T extends Comparable<T>> ValueMatcher compareAs(
      Function<String, T> parser, IntPredicate order, String expected) {
    var bound = parser.apply(expected);
    return ignoringInvalid((value, _) -> order.test(parser.apply(value).compareTo(bound)));
  }

  /// A request value of the wrong type matches nothing.
  private static ValueMatcher ignoringInvalid(ValueMatcher matcher) {
    return (value, user) -> {
      try {
        return matcher.matches(value, user);
      } catch (IllegalArgumentException _) {
        return false;
      }
    };
  }

  private static BigDecimal parseNumber(String text) {
    try {
      if (text.length() <= MAX_NUMBER_LENGTH) {
        return new BigDecimal(text);
      }
    } catch (NumberFormatException e) {
      throw new IllegalArgumentException(text + " is not a number", e);
    }
    throw new IllegalArgumentException("A number is too long");
  }

  /// Accepts an ISO 8601 date, with or without a time, or seconds since 1970.
  private static Instant parseDate(String text) {
    try {
      if (text.contains("T")) {
        return OffsetDateTime.parse(text).toInstant();
      }
      return text.contains("-")
          ? LocalDate.parse(text).atStartOfDay(ZoneOffset.UTC).toInstant()
          : Instant.ofEpochSecond(Long.parseLong(text));
    } catch (DateTimeException | NumberFormatException e) {
      throw new IllegalArgumentException(text + " is not a date", e);
    }
  }

  String key() {
    return key;
  }

  boolean usesExistingTag() {
    return key.startsWith(ConditionKeys.EXISTING_TAG_PREFIX);
  }

  /// Returns whether only fixed users or networks can meet the condition.
  boolean limitsCallers() {
    return limitsCallers;
  }

  /// Throws FORBIDDEN if a value is too long to be compared.
  ///
  /// @param values the request's values of the key
  boolean isMet(List<String> values, @Nullable String user) {
    if (testsPresence) {
      return matches(Boolean.toString(values.isEmpty()), user);
    }
    if (values.isEmpty()) {
      return resultIfAbsent;
    }
    for (var value : values) {
      if (matches(value, user) != needsAllValues) {
        return !needsAllValues;
      }
    }
    return needsAllValues;
  }

  private boolean matches(String value, @Nullable String user) {
    if (value.length() > MAX_VALUE_LENGTH) {
      throw KintsugiException.of(
          FailureCode.FORBIDDEN, "The value of " + key + " is too long for the bucket policy");
    }
    for (var matcher : matchers) {
      if (matcher.matches(value, user)) {
        return !negated;
      }
    }
    return negated;
  }
}
