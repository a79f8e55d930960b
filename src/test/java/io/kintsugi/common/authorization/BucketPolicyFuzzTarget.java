package io.kintsugi.common.authorization;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.contract.access.Principal;
import io.kintsugi.testing.FuzzTarget;
import java.util.List;
import java.util.Map;

/// Fuzzes the bucket policy parser. Every policy that it accepts must also evaluate.
public final class BucketPolicyFuzzTarget implements FuzzTarget {
  @Override
  public List<String> seeds() {
    return List.of(
        """
        {"Version": "2012-10-17", "Id": "a", "Statement": [{"Sid": "b", "Effect": "Allow",
          "Principal": "*", "Action": ["s3:Get*"], "Resource": "arn:aws:s3:::b-1/${aws:username}/?*",
          "Condition": {"IpAddress": {"aws:SourceIp": ["10.0.0.0/8", "::1/128"]},
            "DateLessThan": {"aws:CurrentTime": "2030-01-01T00:00:00Z"}}}]}
        """,
        """
        {"Statement": {"Effect": "Deny", "NotPrincipal": {"AWS": ["arn:aws:iam:::user/bob"]},
          "NotAction": "s3:PutObject", "Resource": ["arn:aws:s3:::b-1", "arn:aws:s3:::b-1/*"],
          "Condition": {"NumericLessThanIfExists": {"s3:max-keys": 10.5},
            "ForAnyValue:StringLike": {"s3:prefix": "*a*"}, "Bool": {"aws:SecureTransport": true},
            "Null": {"s3:ExistingObjectTag/a": "false"}}}}
        """);
  }

  @Override
  public boolean accepts(byte[] input) {
    BucketPolicy policy;
    try {
      policy = BucketPolicyParser.parse("b-1", new String(input, UTF_8));
    } catch (IllegalArgumentException _) {
      return false;
    }
    for (var principal : List.of(Principal.ANONYMOUS, Principal.administrator("key"))) {
      for (var value : List.of("10.0.0.1", "7", "2026-01-01T00:00:00Z", "true", "")) {
        var request =
            new AccessRequest(
                principal, S3Action.GET_OBJECT, "b-1", "admin/" + value, _ -> List.of(value));
        policy.allows(request, Map.of("a", value));
        policy.denies(request, null, true);
      }
    }
    return true;
  }
}
