package io.kintsugi.metadata.access;

import io.kintsugi.common.authorization.BucketPolicyParser;
import io.kintsugi.contract.access.AccessContract.ChosenKey;
import io.kintsugi.contract.access.AccessContract.CreateCredential;
import io.kintsugi.contract.access.AccessSyntax;
import io.kintsugi.contract.access.CredentialKind;
import io.kintsugi.contract.access.GrantLevel;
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
  private static final Pattern SHORT_TEXT = Pattern.compile("[^\\p{Cc}\\p{Cs}]{0,200}");
  private static final String SHORT_TEXT_RULE =
      "must be at most 200 characters, without control characters";

  private static final int MAX_GRANTS = 1_000;

  private AccessValidator() {}

  static String requireGroupOrPolicyName(String field, String name) {
    if (!AccessSyntax.isGroupOrPolicyName(name)) {
      throw invalid(field, AccessSyntax.NAME_RULE);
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
    errors.check(
        chosen.accessKey() == null || AccessSyntax.isAccessKey(chosen.accessKey()),
        "access_key",
        AccessSyntax.ACCESS_KEY_RULE);
    errors.check(
        chosen.secretKey() == null || AccessSyntax.isSecretKey(chosen.secretKey()),
        "secret_key",
        AccessSyntax.SECRET_KEY_RULE);
  }

  static void requireUserName(String field, String name) {
    if (!AccessSyntax.isUserName(name)) {
      throw invalid(field, AccessSyntax.USER_NAME_RULE);
    }
  }

  static void requireShortText(String field, String text) {
    if (!SHORT_TEXT.matcher(text).matches()) {
      throw invalid(field, SHORT_TEXT_RULE);
    }
  }

  static void requireValid(CreateCredential request, Instant now) {
    var errors = new ValidationErrors();

    errors.check(
        SHORT_TEXT.matcher(request.description()).matches(), "description", SHORT_TEXT_RULE);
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
        grants.keySet().stream().allMatch(AccessSyntax::isGrantTarget),
        "grants",
        AccessSyntax.GRANTS_RULE);
  }

  static KintsugiException invalid(String field, String problem) {
    return KintsugiException.of(FailureCode.INVALID_REQUEST, field + " " + problem, field, problem);
  }
}
