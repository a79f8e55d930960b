package io.kintsugi.common.authorization;

import io.kintsugi.contract.access.AccessSyntax;
import io.kintsugi.contract.model.object.WritePrecondition;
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
import java.util.function.BiPredicate;
import java.util.function.Function;
import java.util.function.IntPredicate;
import java.util.function.UnaryOperator;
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

  private static final int MAX_VALUE_LENGTH = 4096;
  private static final int MAX_NUMBER_LENGTH = 40;

  // The costs in the steps of a PolicyEvaluation.
  private static final int LOOKUP_STEPS = 32;
  private static final int COMPARE_STEPS = 16;
  private static final int PARSE_STEPS = 200;
  private static final int EXCEPTION_STEPS = 10_000;

  /// Tests a request's value against all values of the policy.
  private interface ValueMatcher {
    boolean matchesAny(String value, @Nullable String user, PolicyEvaluation evaluation);
  }

  /// Stands for this condition in a [PolicyEvaluation], which must not keep its values in memory.
  private final Object id = new Object();

  private final String key;
  private final ValueMatcher matcher;

  /// The values of a positive string condition on the prefix, exact and folded. Otherwise empty.
  private final List<WildcardPattern> prefixes;

  private final List<WildcardPattern> foldedPrefixes;

  /// The users whom a test of the name for equality stands for, in any spelling.
  private final List<String> namedUsers;

  private final boolean ignoresCase;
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
    // The values of this key are the names of one class, in which case does not matter.
    boolean namesClass = this.key.equals(ConditionKeys.STORAGE_CLASS);
    boolean quantifiesAll = forAll || (negated && !forAny);
    needsAllValues = namesClass ? negated : quantifiesAll;
    resultIfAbsent = ifExists || quantifiesAll;
    var expected = values.stream().map(this::normalize).distinct().toList();
    matcher = compile(testsPresence ? "Bool" : positiveName, expected, variables, namesClass);
    ignoresCase = name.endsWith("IgnoreCase");
    var listed =
        this.key.equals(ConditionKeys.PREFIX) && name.startsWith("String") && !negated
            ? expected
            : List.<String>of();
    namedUsers =
        isAboutUser() && !negated && name.startsWith("String")
            ? expected.stream()
                .filter(AccessSyntax::isCredentialId)
                .map(AccessSyntax::toUserName)
                .toList()
            : List.of();
    boolean wildcards = name.equals("StringLike");
    prefixes = patterns(listed, value -> value, wildcards, variables);
    foldedPrefixes = patterns(listed, TreeKeyAliases::fold, wildcards, variables);
    limitsCallers = !negated && !resultIfAbsent && namesFixedCallers(positiveName, values);
  }

  private boolean isAboutUser() {
    return key.equals(ConditionKeys.USER_NAME) || key.equals(ConditionKeys.USER_ID);
  }

  List<String> namedUsers() {
    return namedUsers;
  }

  List<WildcardPattern> prefixes() {
    return prefixes;
  }

  /// A copy source is compared without its optional leading slash, and an ETag without quotes.
  private String normalize(String value) {
    if (ConditionKeys.isPrecondition(key)) {
      return WritePrecondition.unquote(value);
    }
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

  private static ValueMatcher compile(
      String operator, List<String> expected, boolean variables, boolean foldsCase) {
    return switch (operator) {
      case "StringEquals", "StringLike", "StringEqualsIgnoreCase" -> {
        UnaryOperator<String> toCase =
            foldsCase || operator.endsWith("IgnoreCase")
                ? text -> text.toLowerCase(Locale.ROOT)
                : text -> text;
        var patterns = patterns(expected, toCase, operator.equals("StringLike"), variables);
        yield (value, user, evaluation) -> {
          var text = toCase.apply(value);
          var name = user == null ? null : toCase.apply(user);
          return patterns.stream().anyMatch(pattern -> pattern.matches(text, name, evaluation));
        };
      }
      case "Bool" -> compareAs(PolicyCondition::parseBoolean, Boolean::equals, expected);
      case "IpAddress" ->
          compareAs(AddressRange::parse, (address, range) -> range.contains(address), expected);
      default ->
          operator.startsWith("Date")
              ? orderAs(PolicyCondition::parseDate, parseOrder(operator, "Date"), expected)
              : orderAs(PolicyCondition::parseNumber, parseOrder(operator, "Numeric"), expected);
    };
  }

  private static List<WildcardPattern> patterns(
      List<String> values, UnaryOperator<String> toCase, boolean wildcards, boolean variables) {
    return values.stream()
        .map(value -> WildcardPattern.compile(toCase.apply(value), wildcards, variables))
        .toList();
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

  private static <T extends Comparable<T>> ValueMatcher orderAs(
      Function<String, T> parser, IntPredicate order, List<String> expected) {
    return compareAs(parser, (value, bound) -> order.test(value.compareTo(bound)), expected);
  }

  /// A request value of the wrong type matches nothing.
  private static <T> ValueMatcher compareAs(
      Function<String, T> parser, BiPredicate<T, T> test, List<String> expected) {
    var bounds = expected.stream().map(parser).toList();
    return (text, _, evaluation) -> {
      evaluation.spend(PARSE_STEPS + (long) COMPARE_STEPS * bounds.size());
      T value;
      try {
        value = parser.apply(text);
      } catch (IllegalArgumentException _) {
        evaluation.spend(EXCEPTION_STEPS);
        return false;
      }
      return bounds.stream().anyMatch(bound -> test.test(value, bound));
    };
  }

  private static Boolean parseBoolean(String text) {
    if (!text.equalsIgnoreCase("true") && !text.equalsIgnoreCase("false")) {
      throw new IllegalArgumentException(text + " is neither true nor false");
    }
    return Boolean.valueOf(text);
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

  /// Throws FORBIDDEN if a value is too long or too costly to be compared.
  ///
  /// @param values the request's values of the key
  boolean isMet(List<String> values, @Nullable String user, PolicyEvaluation evaluation) {
    evaluation.spend(LOOKUP_STEPS);
    return evaluation.evaluateOnce(id, values, () -> evaluate(values, user, evaluation));
  }

  /// Returns whether another spelling of the request would meet the condition. A negated condition
  /// lists the accepted spellings, so it already covers all others.
  boolean isMetByEquivalent(AccessRequest request, boolean inTree) {
    if (negated) {
      return false;
    }
    var user = request.userVariable();
    var evaluation = request.evaluation();
    var account = request.user();
    if (account != null && isAboutUser()) {
      evaluation.spend(namedUsers.size());
      return namedUsers.contains(account) || isMet(List.of(account), user, evaluation);
    }
    for (var value : request.conditionValues().equivalents(key)) {
      if (isMet(List.of(value), user, evaluation)) {
        return true;
      }
    }
    var listing = request.conditionValues().listing();
    if (listing == null || testsPresence) {
      return false;
    }
    return switch (key) {
      case ConditionKeys.PREFIX -> reaches(listing, request, inTree);
      case ConditionKeys.DELIMITER -> isMet(List.of(listing.delimiter()), user, evaluation);
      default -> false;
    };
  }

  /// Returns whether the listing shows keys under one of the condition's prefixes.
  private boolean reaches(ConditionValues.Listing listing, AccessRequest request, boolean inTree) {
    var user = request.foldedUserVariable();
    var evaluation = request.evaluation();
    var delimiter = listing.delimiter();
    if (prefixes.stream()
        .anyMatch(pattern ->
            extendsTo(pattern, listing.prefix(), delimiter, request.userVariable(), request))) {
      return true;
    }
    if (prefixes.isEmpty() || !(inTree || ignoresCase)) {
      return false;
    }
    var aliases = TreeKeyAliases.of(listing.prefix(), evaluation);
    var prefix = aliases.foldedKeys().getFirst();
    var unknown = inTree ? aliases.unknownUnder() : null;
    // A delimiter with letters need not occur in every spelling of a key.
    var caseless = delimiter.chars().allMatch(c -> c < 'A') ? delimiter : "";
    return foldedPrefixes.stream()
        .anyMatch(pattern ->
            pattern.matches(prefix, user, evaluation)
                || extendsTo(pattern, prefix, caseless, user, request)
                || (unknown != null && pattern.mayMatchUnder(unknown, user, evaluation)));
  }

  /// A listing with a shorter prefix includes the pattern's keys, unless its delimiter groups them.
  private static boolean extendsTo(
      WildcardPattern pattern,
      String prefix,
      String delimiter,
      @Nullable String user,
      AccessRequest request) {
    var start = pattern.literalStart(user, request.evaluation());
    if (start == null || start.length() <= prefix.length() || !start.startsWith(prefix)) {
      return false;
    }
    request.evaluation().spend((long) start.length() * delimiter.length());
    return delimiter.isEmpty() || start.indexOf(delimiter, prefix.length()) < 0;
  }

  private boolean evaluate(
      List<String> values, @Nullable String user, PolicyEvaluation evaluation) {
    if (testsPresence) {
      // An empty header or parameter has no effect.
      boolean absent =
          values.isEmpty() || (values.equals(List.of("")) && !ConditionKeys.isTagOrLock(key));
      return matches(Boolean.toString(absent), user, evaluation);
    }
    if (values.isEmpty()) {
      return resultIfAbsent;
    }
    for (var value : values) {
      if (matches(value, user, evaluation) != needsAllValues) {
        return !needsAllValues;
      }
    }
    return needsAllValues;
  }

  private boolean matches(String value, @Nullable String user, PolicyEvaluation evaluation) {
    if (value.length() > MAX_VALUE_LENGTH) {
      throw KintsugiException.forbidden(
          "The value of " + key + " is too long for the bucket policy");
    }
    evaluation.spend(value.length());
    return matcher.matchesAny(value, user, evaluation) != negated;
  }
}
