package io.kintsugi.metadata.access;

import java.util.Map;

/// The canned policies of MinIO, which cannot be changed.

final class BuiltInPolicies {
  static final Map<String, String> DOCUMENTS =
      Map.of(
          "readonly",
              forAllBuckets(
                  "Allow", "\"s3:GetBucketLocation\",\"s3:GetObject\",\"s3:GetObjectVersion\""),
          "readwrite", forAllBuckets("Allow", "\"s3:*\""),
          "writeonly", forAllBuckets("Allow", "\"s3:PutObject\""));

  /// Stands for a policy or group that is missing, and that may have denied something.
  static final String DENY_ALL = forAllBuckets("Deny", "\"s3:*\"");

  private BuiltInPolicies() {}

  private static String forAllBuckets(String effect, String actions) {
    return "{\"Version\":\"2012-10-17\",\"Statement\":[{\"Effect\":\"%s\",\"Action\":[%s],\"Resource\":[\"arn:aws:s3:::*\"]}]}"
        .formatted(effect, actions);
  }
}
