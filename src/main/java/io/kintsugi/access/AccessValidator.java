package io.kintsugi.access;

import io.kintsugi.contract.access.GrantLevel;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import java.util.Map;
import java.util.regex.Pattern;

/// Validates names and grants. Errors do not repeat the input, which could be a misplaced secret.
@Pure
final class AccessValidator {
  private static final Pattern USER_NAME = Pattern.compile("[a-z0-9][a-z0-9._@-]{0,63}");
  private static final Pattern BUCKET_NAME = Pattern.compile("[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]");
  private static final Pattern BUCKET_PREFIX = Pattern.compile("[a-z0-9][a-z0-9.-]{0,61}\\*");
  private static final Pattern CREDENTIAL_ID = Pattern.compile("[A-Za-z0-9-]{1,32}");
  private static final Pattern DESCRIPTION = Pattern.compile("[^\\p{Cc}\\p{Cs}]{0,200}");
  private static final int MAX_GRANTS = 1_000;

  private AccessValidator() {}

  static boolean isCredentialId(String id) {
    return CREDENTIAL_ID.matcher(id).matches();
  }

  static void requireUserName(String field, String name) {
    if (!USER_NAME.matcher(name).matches()) {
      throw invalid(
          field,
          "must be 1 to 64 lower-case letters, digits or . _ @ -, starting with a letter or digit");
    }
  }

  static void requireDescription(String description) {
    if (!DESCRIPTION.matcher(description).matches()) {
      throw invalid("description", "must be at most 200 characters, without control characters");
    }
  }

  static void requireGrants(Map<String, GrantLevel> grants) {
    if (grants.size() > MAX_GRANTS) {
      throw invalid("grants", "must name at most " + MAX_GRANTS + " buckets");
    }
    for (var bucket : grants.keySet()) {
      if (!bucket.equals(Principal.ALL_BUCKETS)
          && !bucket.equals(Principal.BLOCK_STORE)
          && !BUCKET_NAME.matcher(bucket).matches()
          && !BUCKET_PREFIX.matcher(bucket).matches()) {
        throw invalid(
            "grants",
            "must be bucket names, prefixes such as team-*, * or " + Principal.BLOCK_STORE);
      }
    }
  }

  static KintsugiException invalid(String field, String problem) {
    return KintsugiException.of(FailureCode.INVALID_REQUEST, field + " " + problem, field, problem);
  }
}
