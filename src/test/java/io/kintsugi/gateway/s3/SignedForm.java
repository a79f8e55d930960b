package io.kintsugi.gateway.s3;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.common.sigv4.SigV4;
import io.vertx.core.buffer.Buffer;
import java.time.Instant;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.Map;

/// Builds the fields and the body of a form upload that is signed with the development key.
public final class SignedForm {
  public static final String CONTENT_TYPE = "multipart/form-data; boundary=frontier";

  private static final String DATE = "20260102";

  private SignedForm() {}

  /// Returns modifiable fields whose policy allows the bucket and any key.
  ///
  /// @param conditions further JSON conditions, each followed by a comma
  public static Map<String, String> fields(String bucket, String key, String conditions) {
    return fields(bucket, key, conditions, "us-east-1");
  }

  static Map<String, String> fields(String bucket, String key, String conditions, String region) {
    var credential = "kintsugi/" + DATE + "/" + region + "/s3/aws4_request";
    var policy =
        """
        {"expiration": "%s", "conditions": [%s {"bucket": "%s"}, ["starts-with", "$key", ""],
          {"x-amz-algorithm": "%s"}, {"x-amz-credential": "%s"}, ["starts-with", "$x-amz-date", ""]]}
        """
            .formatted(
                Instant.now().plusSeconds(3600), conditions, bucket, SigV4.ALGORITHM, credential);
    var encoded = Base64.getEncoder().encodeToString(policy.getBytes(UTF_8));
    var signingKey = SigV4.signingKey(S3GatewayFixture.SECRET_KEY, DATE, region);
    var fields = new LinkedHashMap<String, String>();
    fields.put("key", key);
    fields.put("Policy", encoded);
    fields.put("x-amz-algorithm", SigV4.ALGORITHM);
    fields.put("x-amz-credential", credential);
    fields.put("x-amz-date", DATE + "T000000Z");
    fields.put("x-amz-signature", SigV4.sign(signingKey, encoded));
    return fields;
  }

  /// Returns the fields, the file `cat.jpg` and, as in an HTML form, a submit button.
  public static byte[] body(Map<String, String> fields, byte[] file) {
    var part = "--frontier\r\nContent-Disposition: form-data; name=";
    var body = Buffer.buffer();
    fields.forEach(
        (name, value) -> body.appendString(part + "\"" + name + "\"\r\n\r\n" + value + "\r\n"));
    return body.appendString(part + "\"file\"; filename=\"C:\\tmp\\cat.jpg\"\r\n")
        .appendString("Content-Type: text/html\r\n\r\n")
        .appendBytes(file)
        .appendString("\r\n" + part + "\"submit\"\r\n\r\nUpload\r\n--frontier--\r\n")
        .getBytes();
  }
}
