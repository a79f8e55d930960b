package io.kintsugi.access;

import io.kintsugi.authorization.BucketPolicyParser;
import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.contract.access.AccessContract.ChosenKey;
import io.kintsugi.contract.access.AccessContract.CreateCredential;
import io.kintsugi.contract.access.CredentialKind;
import io.kintsugi.contract.access.GrantLevel;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import io.kintsugi.core.ValidationErrors;
import java.time.Instant;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;

/// Validates names and grants. Errors do not repeat the input, which could be a misplaced secret.
@Pure
final class AccessValidator {
  private static final Pattern USER_NAME = Pattern.compile(Principal.USER_NAME_SYNTAX);
  private static final Pattern BUCKET_NAME = Pattern.compile("[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]");
  private static final Pattern BUCKET_PREFIX = Pattern.compile("[a-z0-9][a-z0-9.-]{0,61}\\*");
  private static final Pattern CREDENTIAL_ID =
      Pattern.compile(
          "[A-Za-z0-9_][A-Za-z0-9._@+~-]{0," + (AccessContract.MAX_ACCESS_KEY_LENGTH - 1) + "}");
  private static final Pattern SECRET_KEY = Pattern.compile("[^\\p{Cc}\\p{Cs}]{8,128}");
  private static final Pattern NAME = Pattern.compile("[A-Za-z0-9_][A-Za-z0-9._@+=-]{0,127}");
  private static final Pattern DESCRIPTION = Pattern.compile("[^\\p{Cc}\\p{Cs}]{0,200}");

  private static final int MAX_GRANTS = 1_000;

  private static final int MIN_ACCESS_KEY_LENGTH = 3;

  /// The audit log uses these for credentials that are not stored.
  private static final Set<String> RESERVED_IDS =
      Set.of("configured", "loopback", Principal.TEMPORARY_TOKEN_ID);

  private AccessValidator() {}

  static boolean isUserName(String name) {
    return USER_NAME.matcher(name).matches();
  }

  static boolean isGroupOrPolicyName(String name) {
    return NAME.matcher(name).matches();
  }

  static String requireGroupOrPolicyName(String field, String name) {
    if (!isGroupOrPolicyName(name)) {
      throw invalid(field, "must be 1 to 128 letters, digits or . _ @ + = -");
    }
    return name;
  }

  static void requirePolicy(String field, String document) {
    try {
      BucketPolicyParser.parseAccessPolicy(document);
    } catch (IllegalArgumentException e) {
      throw invalid(field, "is not valid: " + e.getMessage());
    }
  }

  private static void checkChosenKey(ValidationErrors errors, ChosenKey chosen) {
    var id = chosen.accessKey();
    errors.check(
        id == null || (id.length() >= MIN_ACCESS_KEY_LENGTH && isCredentialId(id)),
        "access_key",
        "must be 3 to 128 letters, digits or . _ @ + ~ -, starting with a letter, a digit or _");
    errors.check(id == null || !RESERVED_IDS.contains(id), "access_key", "is a reserved name");
    errors.check(
        chosen.secretKey() == null || SECRET_KEY.matcher(chosen.secretKey()).matches(),
        "secret_key",
        "must be 8 to 128 characters, without control characters");
  }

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
    if (request.chosen() != null) {
      errors.check(request.kind() == CredentialKind.S3_KEY, "access_key", "is only for S3 keys");
      checkChosenKey(errors, request.chosen());
    }
    errors.check(
        request.policy() == null
            || request.permissions() == null
            || request.permissions().isEmpty(),
        "permissions",
        "cannot be combined with a policy, which allows only access to data");
    errors.throwIfAny();
    if (request.policy() != null) {
      requirePolicy("policy", request.policy());
    }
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
