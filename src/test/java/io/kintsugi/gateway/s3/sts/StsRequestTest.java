package io.kintsugi.gateway.s3.sts;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.common.sigv4.SigV4;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.s3.protocol.S3RequestHead;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class StsRequestTest {
  private static StsRequest parse(String form) {
    return StsRequest.parse(S3RequestHead.parseQuery(form));
  }

  private static String policyFor(String key) {
    return """
    {"Statement": [ {"Effect": "Allow", "Action": "s3:GetObject",
                     "Resource": "arn:aws:s3:::photos/%s"} ]}
    """
        .formatted(key);
  }

  @ParameterizedTest
  @CsvSource({
    "Version=2011-06-15, MissingAction",
    "Action=GetSessionToken, InvalidAction",
    "Action=AssumeRole&DurationSeconds=899, ValidationError",
    "Action=AssumeRole&DurationSeconds=31536001, ValidationError",
    "Action=AssumeRole&DurationSeconds=99999999999999999999, ValidationError",
    "Action=AssumeRole&PolicyArns.member.1.arn=readonly, ValidationError",
    "Action=AssumeRole&SerialNumber=device&TokenCode=123456, ValidationError",
    "Action=AssumeRole&ProvidedContexts.member.1.ProviderArn=a, ValidationError",
    "Action=AssumeRole&Policy=&Policy=x, ValidationError",
    "Action=AssumeRole&Policy={, MalformedPolicyDocument",
    "Action=AssumeRole&Policy=+, MalformedPolicyDocument",
    "Action=AssumeRoleWithLDAPIdentity&LDAPUsername=ann&LDAPPassword=, ValidationError",
    "Action=AssumeRoleWithWebIdentity, ValidationError"
  })
  void refusesWithTheCodeOfAws(String form, String code) {
    assertThatThrownBy(() -> parse(form))
        .isInstanceOfSatisfying(
            S3GatewayException.class, e -> assertThat(e.code().wireName()).isEqualTo(code));
  }

  @Test
  void onlyAnExternalIdentityIsLimitedToTwelveHours() {
    assertThat(parse("Action=AssumeRole").duration()).hasHours(1);
    assertThat(parse("Action=AssumeRole&DurationSeconds=604800").duration()).hasDays(7);
    assertThat(
            parse("Action=AssumeRoleWithWebIdentity&WebIdentityToken=t&DurationSeconds=604800")
                .duration())
        .hasHours(12);
    var ldap = "Action=AssumeRoleWithLDAPIdentity&LDAPUsername=a&LDAPPassword=b";
    assertThat(parse(ldap + "&DurationSeconds=604800").duration()).hasHours(12);
  }

  @Test
  void whiteSpaceCountsOnlyInsideStrings() {
    var padded = policyFor("a \\\" $1 b") + " ".repeat(StsRequest.MAX_POLICY_BYTES);
    assertThat(parse("Action=AssumeRole&Policy=" + SigV4.uriEncode(padded, false)).policy())
        .startsWith("{\"Statement\":[{\"Effect\":\"Allow\",")
        .endsWith("photos/a \\\" $1 b\"}]}");

    var large = SigV4.uriEncode(policyFor("\\\\".repeat(10_000)), false);
    assertThatThrownBy(() -> parse("Action=AssumeRole&Policy=" + large))
        .hasMessageContaining("exceeds 2048 bytes");
  }
}
