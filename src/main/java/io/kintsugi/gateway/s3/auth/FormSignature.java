package io.kintsugi.gateway.s3.auth;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.common.sigv4.SigV4;
import io.kintsugi.core.Pure;
import io.kintsugi.gateway.s3.protocol.S3ErrorCode;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.s3.protocol.S3Region;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The signature of the policy in a form upload.
///
/// @param date the date of the Version 4 credential, or null for Version 2
/// @param region empty for Version 2
@Pure
record FormSignature(
    String accessKey, @Nullable String date, String region, String policy, String signature) {
  private static final Pattern CREDENTIAL =
      Pattern.compile("(.+)/([0-9]{8})/([^/]*)/s3/aws4_request");

  /// Returns null if the form is anonymous.
  static @Nullable FormSignature parse(Map<String, String> fields, S3Region region) {
    if (Stream.of("x-amz-algorithm", "x-amz-credential", "x-amz-signature")
        .anyMatch(fields::containsKey)) {
      return parseV4(fields, region);
    }
    if (Stream.of("awsaccesskeyid", "signature", "policy").noneMatch(fields::containsKey)) {
      return null;
    }
    return new FormSignature(
        require(fields, "awsaccesskeyid"),
        null,
        "",
        require(fields, "policy"),
        require(fields, "signature"));
  }

  private static FormSignature parseV4(Map<String, String> fields, S3Region region) {
    if (!require(fields, "x-amz-algorithm").equals(SigV4.ALGORITHM)) {
      throw S3GatewayException.invalidArgument(
          "x-amz-algorithm only supports " + SigV4.ALGORITHM + ".");
    }
    var credential = CREDENTIAL.matcher(require(fields, "x-amz-credential"));
    if (!credential.matches() || !region.accepts(credential.group(3))) {
      throw S3GatewayException.invalidArgument(
          "x-amz-credential must be <access key>/<date>/%s/s3/aws4_request."
              .formatted(Objects.toString(region.configured(), "<region>")));
    }
    if (!require(fields, "x-amz-date").startsWith(credential.group(2) + "T")) {
      throw S3GatewayException.invalidArgument(
          "The date of x-amz-credential does not match x-amz-date.");
    }
    return new FormSignature(
        credential.group(1),
        credential.group(2),
        credential.group(3),
        require(fields, "policy"),
        require(fields, "x-amz-signature"));
  }

  private static String require(Map<String, String> fields, String name) {
    var value = fields.get(name);
    if (value == null) {
      throw S3GatewayException.invalidArgument(
          "Bucket POST must contain a field named '" + name + "' before the file.");
    }
    return value;
  }

  void verify(S3Credentials credentials) {
    var expected =
        date == null
            ? credentials.signV2(policy)
            : SigV4.sign(credentials.signingKey(date, region), policy);
    if (!Digests.constantTimeEquals(expected, signature)) {
      throw S3GatewayException.of(S3ErrorCode.SIGNATURE_DOES_NOT_MATCH);
    }
  }
}
