package io.kintsugi.common.authorization;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.StorableText;
import io.vertx.core.json.DecodeException;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Checks a policy before it replaces that of a bucket.
public final class BucketPolicyValidator {
  private static final int MAX_POLICY_BYTES = 20 * 1024;

  private BucketPolicyValidator() {}

  /// Returns the compiled policy, or null if the text asks to remove the policy. Throws
  /// [IllegalArgumentException] if it is malformed, and FORBIDDEN if the bucket blocks it.
  public static @Nullable BucketPolicy validate(
      String bucket, String text, BucketAccessRules rules) {
    if (text.getBytes(UTF_8).length > MAX_POLICY_BYTES) {
      throw new IllegalArgumentException("The policy exceeds " + MAX_POLICY_BYTES + " bytes");
    }
    if (hasNoStatements(text)) {
      return null;
    }
    var policy = BucketPolicyParser.parse(bucket, text);
    if (!StorableText.isValid(BucketPolicyParser.readJson(text))) {
      throw new IllegalArgumentException("The policy " + StorableText.RULE);
    }
    if (policy.isPublic() && rules.blocks(PublicAccessBlock.Flag.BLOCK_PUBLIC_POLICY)) {
      throw KintsugiException.forbidden(
          "Public policies are blocked by the BlockPublicPolicy setting.");
    }
    return policy;
  }

  /// Clients of MinIO make a bucket private with an empty list of statements.
  private static boolean hasNoStatements(String text) {
    try {
      var policy = new JsonObject(text);
      return new JsonArray().equals(policy.getValue("Statement"))
          && Set.of("Version", "Id", "Statement").containsAll(policy.fieldNames());
    } catch (DecodeException _) {
      return false;
    }
  }
}
