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
    var scope = scope(timestamp, region);
    var signature = signature(request, timestamp, region);
    signed.put(
        "authorization",
        "%s Credential=%s/%s, SignedHeaders=%s, Signature=%s"
            .formatted(
                SigV4.ALGORITHM, accessKey.reveal(), scope, String.join(";", names), signature));
    return signed;
  }

  /// Returns the query string of a presigned request without a body.
  ///
  /// @param query unencoded parameters, including `X-Amz-Expires`
  /// @param headers must include `host`
  /// @param timestamp the value of `X-Amz-Date`
  public String presign(
      String method,
      String path,
      Map<String, String> query,
      Map<String, String> headers,
      String region,
      String timestamp) {
    var names = headers.keySet().stream().sorted().toList();
    var params = new TreeMap<>(query);
    params.put("X-Amz-Algorithm", SigV4.ALGORITHM);
    params.put("X-Amz-Credential", accessKey.reveal() + "/" + scope(timestamp, region));
    params.put("X-Amz-Date", timestamp);
    params.put("X-Amz-SignedHeaders", String.join(";", names));
    if (sessionToken != null) {
      params.put("X-Amz-Security-Token", sessionToken.reveal());
    }
    var encoded = SigV4.canonicalQuery(params.entrySet().stream());
    var request =
        SigV4.canonicalRequest(method, path, encoded, names, headers::get, "UNSIGNED-PAYLOAD");
    return encoded + "&X-Amz-Signature=" + signature(request, timestamp, region);
  }

  private static String scope(String timestamp, String region) {
    return timestamp.substring(0, 8) + "/" + region + "/s3/aws4_request";
  }

  private String signature(String canonicalRequest, String timestamp, String region) {
    var key = SigV4.signingKey(secretKey.reveal(), timestamp.substring(0, 8), region);
    return SigV4.sign(
        key, SigV4.stringToSign(timestamp, scope(timestamp, region), canonicalRequest));
  }
}
