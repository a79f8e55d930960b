package io.kintsugi.common.authorization;

import java.util.Map;

/// The canned access policies of MinIO, which every store has and nobody can change.
public final class CannedPolicies {
  public static final Map<String, String> DOCUMENTS =
      Map.of(
          "readonly",
              forAllBuckets(
                  "Allow", "\"s3:GetBucketLocation\",\"s3:GetObject\",\"s3:GetObjectVersion\""),
          "readwrite", forAllBuckets("Allow", "\"s3:*\""),
          "writeonly", forAllBuckets("Allow", "\"s3:PutObject\""));

  /// Stands for a policy or group that is missing, and that may have denied something.
  public static final String DENY_ALL = forAllBuckets("Deny", "\"s3:*\"");

  private CannedPolicies() {}

  private static String forAllBuckets(String effect, String actions) {
    return "{\"Version\":\"2012-10-17\",\"Statement\":[{\"Effect\":\"%s\",\"Action\":[%s],\"Resource\":[\"arn:aws:s3:::*\"]}]}"
        .formatted(effect, actions);
  }
}
