package io.kintsugi.gateway.s3.sts;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.common.authorization.BucketPolicyParser;
import io.kintsugi.contract.access.LoginContract.ExternalIdentity;
import io.kintsugi.core.Pure;
import io.kintsugi.core.Secret;
import io.kintsugi.gateway.s3.protocol.S3ErrorCode;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.s3.protocol.S3RequestHead;
import java.time.Duration;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// The validated parameters of a call of the Security Token Service.
///
/// There are no roles, so `RoleArn` is ignored: a temporary key has the rights of its caller.
///
/// @param policy the session policy, or null
/// @param identityToken null except for AssumeRoleWithWebIdentity
/// @param ldap null except for AssumeRoleWithLDAPIdentity
@Pure
record StsRequest(
    String action,
    Duration duration,
    String sessionName,
    @Nullable String policy,
    @Nullable String identityToken,
    @Nullable LdapCredentials ldap) {
  record LdapCredentials(String name, Secret password) {}

  static final int MAX_POLICY_BYTES = 2_048;

  private static final String ASSUME_ROLE = "AssumeRole";
  private static final String WITH_WEB_IDENTITY = "AssumeRoleWithWebIdentity";
  private static final String WITH_LDAP_IDENTITY = "AssumeRoleWithLDAPIdentity";
  private static final Duration DEFAULT_DURATION = Duration.ofHours(1);
  private static final Duration MIN_DURATION = Duration.ofMinutes(15);
  private static final Duration MAX_DURATION = Duration.ofDays(365);

  /// A JSON string, or white space outside of one.
  private static final Pattern STRING_OR_SPACE =
      Pattern.compile("(\"(?:[^\"\\\\]++|\\\\.)*+\"?)|[ \\t\\r\\n]++");

  /// Throws [S3GatewayException] with the error code of AWS.
  static StsRequest parse(List<S3RequestHead.Param> params) {
    var values = new HashMap<String, String>();
    for (var param : params) {
      if (values.put(param.name(), param.value()) != null) {
        throw invalid("A parameter is given twice.");
      }
      // Ignoring them would give the key more rights than the caller intends.
      if (param.name().startsWith("PolicyArns.")) {
        throw invalid("PolicyArns is not supported. Pass the document as Policy.");
      }
      if (param.name().matches("SerialNumber|TokenCode|ProvidedContexts\\..*")
          && !param.value().isEmpty()) {
        throw invalid("MFA codes and ProvidedContexts cannot be verified. Leave them out.");
      }
    }
    var action = values.get("Action");
    if (action == null) {
      throw S3GatewayException.of(S3ErrorCode.MISSING_ACTION);
    }
    if (!List.of(ASSUME_ROLE, WITH_WEB_IDENTITY, WITH_LDAP_IDENTITY).contains(action)) {
      throw S3GatewayException.of(S3ErrorCode.INVALID_ACTION);
    }
    var duration = parseDuration(values.get("DurationSeconds"));
    var sessionName = values.getOrDefault("RoleSessionName", "session");
    var policy = parsePolicy(values.get("Policy"));
    if (action.equals(ASSUME_ROLE)) {
      return new StsRequest(action, duration, sessionName, policy, null, null);
    }
    var limited = Collections.min(List.of(duration, ExternalIdentity.MAX_KEY_LIFETIME));
    if (action.equals(WITH_LDAP_IDENTITY)) {
      var name = values.getOrDefault("LDAPUsername", "");
      var password = values.getOrDefault("LDAPPassword", "");
      if (name.isEmpty() || password.isEmpty()) {
        throw invalid("LDAPUsername and LDAPPassword are required.");
      }
      var ldap = new LdapCredentials(name, new Secret(password));
      return new StsRequest(action, limited, sessionName, policy, null, ldap);
    }
    // A token that is read from a file may end with a line break.
    var token = values.getOrDefault("WebIdentityToken", "").strip();
    if (token.isEmpty()) {
      throw invalid("WebIdentityToken is required.");
    }
    return new StsRequest(action, limited, sessionName, policy, token, null);
  }

  private static Duration parseDuration(@Nullable String text) {
    if (text == null) {
      return DEFAULT_DURATION;
    }
    long seconds = text.matches("\\d{1,9}") ? Long.parseLong(text) : 0;
    if (seconds < MIN_DURATION.toSeconds() || seconds > MAX_DURATION.toSeconds()) {
      throw invalid(
          "DurationSeconds must be from %d to %d."
              .formatted(MIN_DURATION.toSeconds(), MAX_DURATION.toSeconds()));
    }
    return Duration.ofSeconds(seconds);
  }

  /// Removes the white space, because the policy travels with every request of the key.
  private static @Nullable String parsePolicy(@Nullable String text) {
    if (text == null || text.isEmpty()) {
      return null;
    }
    var compact = STRING_OR_SPACE.matcher(text).replaceAll("$1");
    if (compact.getBytes(UTF_8).length > MAX_POLICY_BYTES) {
      throw S3GatewayException.of(
          S3ErrorCode.PACKED_POLICY_TOO_LARGE,
          "The session policy exceeds " + MAX_POLICY_BYTES + " bytes without white space.");
    }
    try {
      BucketPolicyParser.parseAccessPolicy(compact);
    } catch (IllegalArgumentException e) {
      throw S3GatewayException.of(
          S3ErrorCode.MALFORMED_POLICY_DOCUMENT, String.valueOf(e.getMessage()));
    }
    return compact;
  }

  static S3GatewayException invalid(String message) {
    return S3GatewayException.of(S3ErrorCode.VALIDATION_ERROR, message);
  }

  @Override
  public String toString() {
    return "StsRequest[" + action + "]";
  }
}
