package io.kintsugi.metadata.backup;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class PolicyStatementsTest {
  /// The first statement matches fewer requests than the second.
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      textBlock =
          """
          'Action': 's3:GetObject'                      | 'Action': 'S3:get*'
          'Action': ['s3:GetObject']                    | 'Action': ['s3:PutObject', 's3:GetObject']
          'Resource': 'a/b/*'                           | 'Resource': 'a/*'
          'Resource': 'a/?'                             | 'Resource': '*'
          'Condition': {'Bool': {'aws:SecureTransport': true}} | 'Sid': 'always'
          """)
  void widerAllowAndNarrowerDenyWiden(String narrow, String wide) {
    assertThat(policy("Allow", wide).widens(policy("Allow", narrow))).isTrue();
    assertThat(policy("Allow", narrow).widens(policy("Allow", wide))).isFalse();
    assertThat(policy("Deny", narrow).widens(policy("Deny", wide))).isTrue();
    assertThat(policy("Deny", wide).widens(policy("Deny", narrow))).isFalse();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      textBlock =
          """
          'Principal': {'AWS': 'ann'} | 'Principal': {'AWS': 'bob'}
          'NotAction': 's3:Get*'      | 'NotAction': 's3:*'
          'NotResource': 'a/*'        | 'Resource': 'a/*'
          'Resource': 'a/*/c'         | 'Resource': 'a/?/c'
          """)
  void whatCannotBeComparedCountsAsWider(String first, String second) {
    assertThat(policy("Allow", first).widens(policy("Allow", second))).isTrue();
    assertThat(policy("Allow", second).widens(policy("Allow", first))).isTrue();
    assertThat(policy("Allow", first).widens(policy("Allow", first))).isFalse();
  }

  private static PolicyStatements policy(String effect, String elements) {
    return PolicyStatements.of(
        "{'Statement': {'Effect': '%s', %s}}".formatted(effect, elements).replace('\'', '"'));
  }
}
