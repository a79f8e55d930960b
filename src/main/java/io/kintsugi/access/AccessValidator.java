package io.kintsugi.access;

import io.kintsugi.contract.access.AccessContract.CreateCredential;
import io.kintsugi.contract.access.GrantLevel;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import io.kintsugi.core.ValidationErrors;
import java.time.Instant;
import java.util.Map;
import java.util.regex.Pattern;

/// Validates names and grants. Errors do not repeat the input, which could be a misplaced secret.
@Pure
final class AccessValidator {
  private static final Pattern USER_NAME = Pattern.compile(Principal.USER_NAME_SYNTAX);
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

  static void requireValid(CreateCredential request, Instant now) {
    var errors = new ValidationErrors();

    errors.check(
        DESCRIPTION.matcher(request.description()).matches(),
        "description",
        "must be at most 200 characters, without control characters");
    checkGrants(errors, request.grants());
    var expires = request.expires();
    errors.check(expires == null || expires.isAfter(now), "expires_in", "must end in the future");
    errors.throwIfAny();
  }

  static void requireGrants(Map<String, GrantLevel> grants) {
    var errors = new ValidationErrors();
    checkGrants(errors, grants);
    errors.throwIfAny();
  }

  private static void checkGrants(ValidationErrors errors, Map<String, GrantLevel> grants) {
    errors.check(
        grants.size() <= MAX_GRANTS, "grants", "must name at most " + MAX_GRANTS + " buckets");
    errors.check(
        grants.keySet().stream().allMatch(AccessValidator::isGrantTarget),
        "grants",
        "must be bucket names, prefixes such as team-*, * or " + Principal.BLOCK_STORE);
  }

  private static boolean isGrantTarget(String bucket) {
    return bucket.equals(Principal.ALL_BUCKETS)
        || bucket.equals(Principal.BLOCK_STORE)
        || BUCKET_NAME.matcher(bucket).matches()
        || BUCKET_PREFIX.matcher(bucket).matches();
  }

  static KintsugiException invalid(String field, String problem) {
    return KintsugiException.of(FailureCode.INVALID_REQUEST, field + " " + problem, field, problem);
  }
}
