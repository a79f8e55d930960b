package io.kintsugi.common.sigv4;

import io.kintsugi.core.Pure;
import io.kintsugi.core.Secret;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// Signs outgoing S3 requests with AWS Signature Version 4.
@Pure
public record SigV4Signer(Secret accessKey, Secret secretKey, @Nullable Secret sessionToken) {
  /// Returns the given headers, which must include `host`, plus the signature headers.
  ///
  /// @param path already encoded
  /// @param query the result of [SigV4#canonicalQuery]
  /// @param payloadHash the body's SHA-256 in hexadecimal, or `UNSIGNED-PAYLOAD`
  public SortedMap<String, String> sign(
      String method,
      String path,
      String query,
      Map<String, String> headers,
      String payloadHash,
      String region,
      Instant time) {
    var timestamp = SigV4.TIMESTAMP_FORMAT.format(time.atOffset(ZoneOffset.UTC));
    var signed = new TreeMap<>(headers);
    signed.put("x-amz-date", timestamp);
    signed.put("x-amz-content-sha256", payloadHash);
    if (sessionToken != null) {
      signed.put("x-amz-security-token", sessionToken.reveal());
    }
    var names = List.copyOf(signed.keySet());
    var request = SigV4.canonicalRequest(method, path, query, names, signed::get, payloadHash);
    var date = timestamp.substring(0, 8);
    var scope = date + "/" + region + "/s3/aws4_request";
    var key = SigV4.signingKey(secretKey.reveal(), date, region);
    var signature = SigV4.sign(key, SigV4.stringToSign(timestamp, scope, request));
    signed.put(
        "authorization",
        "%s Credential=%s/%s, SignedHeaders=%s, Signature=%s"
            .formatted(
                SigV4.ALGORITHM, accessKey.reveal(), scope, String.join(";", names), signature));
    return signed;
  }
}
