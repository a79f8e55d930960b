package io.kintsugi.common.authorization;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Random;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class PolicyConditionTest {
  /// The columns are the operator, the policy's values, the request's values and the result.
  @ParameterizedTest
  @CsvSource(
      textBlock =
          """
          StringEquals,                 a b,                  b,                    true
          StringEquals,                 a*,                   ab,                   false
          StringEquals,                 a,                    ,                     false
          StringEquals,                 ${aws:username}/,     bob/,                 true
          StringEqualsIfExists,         a,                    ,                     true
          StringEqualsIfExists,         a,                    b,                    false
          StringNotEquals,              a b,                  b,                    false
          StringNotEquals,              a b,                  c,                    true
          StringNotEquals,              a,                    ,                     true
          StringEqualsIgnoreCase,       aB,                   Ab,                   true
          StringNotEqualsIgnoreCase,    aB,                   Ab,                   false
          StringLike,                   a?c*,                 a😀cde,               true
          StringLike,                   a${*},                ab,                   false
          StringLike,                   a${*},                a*,                   true
          StringNotLike,                a*,                   ab,                   false
          NumericLessThanEquals,        10,                   010,                  true
          NumericLessThan,              10,                   10,                   false
          NumericGreaterThan,           10,                   x,                    false
          NumericNotEquals,             10,                   9,                    true
          DateLessThan,                 2030-01-01T01:00:00+02:00, 2029-12-31T23:30:00Z, false
          DateGreaterThanEquals,        2030-01-01,           1893456000,           true
          Bool,                         false,                false,                true
          Null,                         true,                 ,                     true
          Null,                         true,                 a,                    false
          Null,                         false,                a,                    true
          IpAddress,                    192.168.0.0/23,       192.168.1.255,        true
          IpAddress,                    192.168.0.0/23,       192.168.2.0,          false
          IpAddress,                    0.0.0.0/0,            ::1,                  false
          IpAddress,                    2001:db8::/32,        2001:db8:1::1,        true
          IpAddress,                    10.0.0.0/8,           ::ffff:10.1.2.3,      true
          IpAddress,                    ::ffff:a00:1,         10.0.0.1,             true
          StringLike,                   */${aws:username}?,   a/bob😀,              true
          StringLike,                   bo*${aws:username},   bob,                  false
          NotIpAddress,                 10.0.0.1,             10.0.0.2,             true
          ForAllValues:StringEquals,    a b,                  a c,                  false
          ForAllValues:StringEquals,    a b,                  b a,                  true
          ForAllValues:StringEquals,    a,                    ,                     true
          ForAnyValue:StringEquals,     a b,                  c a,                  true
          ForAnyValue:StringEquals,     a,                    ,                     false
          ForAnyValue:StringNotEquals,  a b,                  a c,                  true
          ForAnyValue:StringNotEquals,  a,                    ,                     false
          ForAllValues:StringNotLike,   a*,                   b ab,                 false
          """)
  void followsTheIamRules(String operator, String expected, @Nullable String actual, boolean met) {
    var condition = new PolicyCondition(operator, "s3:prefix", split(expected), true);
    assertThat(condition.isMet(split(actual), "bob", new PolicyEvaluation())).isEqualTo(met);
  }

  private static List<String> split(@Nullable String values) {
    return values == null ? List.of() : List.of(values.split(" ", -1));
  }

  @Test
  void wildcardsAgreeWithRegularExpressions() {
    var random = new Random(1);
    for (int i = 0; i < 20_000; i++) {
      var pattern = randomText(random, "ab*?");
      var value = randomText(random, "ab");
      assertThat(
              WildcardPattern.compile(pattern, true, false)
                  .matches(value, null, new PolicyEvaluation()))
          .as("%s on %s", pattern, value)
          .isEqualTo(value.matches(pattern.replace('?', '.').replace("*", ".*")));
    }
  }

  private static String randomText(Random random, String alphabet) {
    return random
        .ints(random.nextInt(8), 0, alphabet.length())
        .mapToObj(index -> alphabet.substring(index, index + 1))
        .collect(Collectors.joining());
  }

  /// A matcher that backtracks to every wildcard would never finish.
  @Test
  void manyWildcardsDoNotCauseExponentialWork() {
    var pattern = WildcardPattern.compile("*a".repeat(200) + "b", true, false);
    assertThat(pattern.matches("a".repeat(1024), null, new PolicyEvaluation())).isFalse();
  }

  @Test
  void patternsWithOneWildcardTakeLinearTime() {
    var pattern = WildcardPattern.compile("*" + "a".repeat(1000) + "b", true, false);
    var evaluation = new PolicyEvaluation();
    for (int i = 0; i < 500; i++) {
      assertThat(pattern.matches("a".repeat(4096), null, evaluation)).isFalse();
    }
  }

  @Test
  void conditionIsEvaluatedOncePerRequest() {
    var condition = new PolicyCondition("StringLike", "aws:Referer", List.of("*aaaaaaab*"), true);
    var evaluation = new PolicyEvaluation();
    for (int i = 0; i < 1_000; i++) {
      assertThat(condition.isMet(List.of("a".repeat(4096)), null, evaluation)).isFalse();
    }
  }
}
