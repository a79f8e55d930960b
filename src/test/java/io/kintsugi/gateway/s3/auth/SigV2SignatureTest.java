package io.kintsugi.gateway.s3.auth;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.gateway.s3.protocol.S3ErrorCode;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.s3.protocol.S3RequestHead;
import io.kintsugi.gateway.s3.protocol.VirtualHosts;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests Signature Version 2, starting from the examples that AWS publishes (F6).
class SigV2SignatureTest {
  private static final String ACCESS = "AKIAIOSFODNN7EXAMPLE";
  private static final S3Credentials CREDENTIALS =
      new S3Credentials(ACCESS, "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY");
  private static final Instant NOW = Instant.parse("2007-03-27T19:40:00Z");
  private static final String DATE = "Tue, 27 Mar 2007 19:36:42 +0000";
  private static final long EXPIRES = NOW.getEpochSecond() + 60;

  private static AuthenticatedRequest authenticate(
      String method, String target, Map<String, String> headers, Instant now) {
    var all = new HashMap<>(headers);
    all.putIfAbsent("host", "johnsmith.s3.amazonaws.com");
    var head = S3RequestHead.parse(method, target, all.entrySet());
    var hostBucket = VirtualHosts.hostBucket(head, "s3.amazonaws.com");
    return SigV2Signature.parse(head, target.replaceFirst("\\?.*", ""), hostBucket)
        .authenticate(CREDENTIALS, now);
  }

  private static String authorization(String stringToSign) {
    return "AWS " + ACCESS + ":" + CREDENTIALS.signV2(stringToSign);
  }

  private static String presign(String path, String stringToSign) {
    return "%s?AWSAccessKeyId=%s&Expires=%d&Signature=%s"
        .formatted(path, ACCESS, EXPIRES, CREDENTIALS.signV2(stringToSign));
  }

  private static void assertRejected(S3ErrorCode code, ThrowingCallable request) {
    assertThatThrownBy(request)
        .isInstanceOfSatisfying(
            S3GatewayException.class, e -> assertThat(e.code()).isEqualTo(code));
  }

  @ParameterizedTest
  @CsvSource({
    "/photos/puppy.jpg, 19:36:42, bWq2s1WEIj+Ydj0vQ697zp+IXMU=",
    "/?prefix=photos&max-keys=50&marker=puppy, 19:42:41, htDYFYduRNen8P9ZfE/s9SuKy0U=",
    "/?acl, 19:44:46, c2WLPFtWHVgbEmeEG93a4cG37dM="
  })
  void acceptsPublishedExamples(String target, String time, String signature) {
    var headers =
        Map.of(
            "Date",
            "Tue, 27 Mar 2007 " + time + " +0000",
            "Authorization",
            "AWS " + ACCESS + ":" + signature);
    assertThat(authenticate("GET", target, headers, NOW).principal().credentialId())
        .isEqualTo(ACCESS);
    assertRejected(
        S3ErrorCode.SIGNATURE_DOES_NOT_MATCH, () -> authenticate("DELETE", target, headers, NOW));
    assertRejected(
        S3ErrorCode.REQUEST_TIME_TOO_SKEWED,
        () -> authenticate("GET", target, headers, NOW.plusSeconds(3600)));
  }

  @ParameterizedTest
  @CsvSource({
    "/b-1, /b-1/",
    "/b-1/, /b-1",
    "/b-1?encryption, /b-1",
    "/b-1?encryption, /b-1?encryption",
    "/b-1/a%20b?uploadId=u&x=y&partNumber=2, /b-1/a%20b?partNumber=2&uploadId=u",
    "/b-1/k?response-content-type=a%2Fb, /b-1/k?response-content-type=a/b"
  })
  void acceptsResourcesThatClientsSign(String target, String resource) {
    var authorization = authorization("GET\n\n\n\nx-amz-date:" + DATE + "\n" + resource);
    var headers =
        Map.of("host", "h", "date", "x", "x-amz-date", DATE, "authorization", authorization);
    assertThat(authenticate("GET", target, headers, NOW).signer()).isNull();
  }

  @Test
  void presignedUrlCarriesHeadersAndExpires() {
    var url =
        presign("/k", "PUT\n\ntext/plain\n" + EXPIRES + "\nx-amz-meta-a:b\n/johnsmith/k")
            + "&x-amz-meta-a=b&content-type=text%2Fplain";
    assertThat(authenticate("PUT", url, Map.of(), NOW.plusSeconds(60)).head().headers())
        .containsEntry("x-amz-meta-a", "b")
        .containsEntry("content-type", "text/plain");
    assertRejected(
        S3ErrorCode.ACCESS_DENIED, () -> authenticate("PUT", url, Map.of(), NOW.plusSeconds(61)));
  }

  @ParameterizedTest
  @CsvSource({
    "&retention, accept, x",
    "&acl, accept, x",
    "&versionId=null, accept, x",
    "&x-amz-acl=public-read, accept, x",
    "'', x-amz-copy-source, /other/secret",
    "'', content-type, text/html",
    "'', host, other.s3.amazonaws.com"
  })
  void presignedUrlCannotBeExtended(String query, String header, String value) {
    var url = presign("/k", "PUT\n\n\n" + EXPIRES + "\n/johnsmith/k");
    assertThat(authenticate("PUT", url, Map.of(), NOW)).isNotNull();
    assertRejected(
        S3ErrorCode.SIGNATURE_DOES_NOT_MATCH,
        () -> authenticate("PUT", url + query, Map.of(header, value), NOW));
  }

  @ParameterizedTest
  @CsvSource({
    "response-content-disposition=attachment%26versionId%3Dnull",
    "response-content-disposition%3Dattachment&versionId=null",
    "response-content-disposition%3Dattachment%26versionId=null"
  })
  void signedParameterCannotBeHiddenInAnother(String forged) {
    var query = "response-content-disposition=attachment&versionId=null";
    var url = presign("/k", "GET\n\n\n" + EXPIRES + "\n/johnsmith/k?" + query) + "&";
    assertThat(authenticate("GET", url + query, Map.of(), NOW)).isNotNull();
    assertRejected(
        S3ErrorCode.INVALID_ARGUMENT, () -> authenticate("GET", url + forged, Map.of(), NOW));
  }

  @ParameterizedTest
  @CsvSource({
    "h, /, /, &prefix=b",
    "h, /b-1, /b-1, ''",
    "h, /b-1/, /b-1/, &prefix=bob",
    "h, /b-1, /b-1?versions, &versions&prefix=bob",
    "h, /b-1, /b-1, &events=s3:ObjectCreated:*",
    "h, /b-1%2F, /b-1%2F, ''",
    "b-1.s3.amazonaws.com, /, /b-1/, &prefix=bob",
    "b-1.s3.amazonaws.com, /, /b-1/?uploads, &uploads",
    "h, /b-1/k, /b-1/k?uploadId=u, &uploadId=u&part-number-marker=5",
    "h, /b-1/k, /b-1/k?uploadId=u, &uploadId=u&max-parts=5"
  })
  void presignedUrlCannotListWhatItDoesNotSign(
      String host, String path, String resource, String query) {
    var url = presign(path, "GET\n\n\n" + EXPIRES + "\n" + resource) + query;
    assertRejected(
        S3ErrorCode.ACCESS_DENIED, () -> authenticate("GET", url, Map.of("host", host), NOW));
  }

  @ParameterizedTest
  @CsvSource({
    "'', content-disposition, attachment; filename=a.exe",
    "'', content-encoding, gzip",
    "'', content-language, de",
    "'', cache-control, public",
    "'', expires, 0",
    "&site=other, accept, x"
  })
  void presignedUploadCannotStoreWhatItDoesNotSign(String query, String header, String value) {
    var url = presign("/k", "PUT\n\n\n" + EXPIRES + "\n/johnsmith/k") + query;
    assertRejected(
        S3ErrorCode.ACCESS_DENIED, () -> authenticate("PUT", url, Map.of(header, value), NOW));
  }

  @Test
  void presignedUrlToleratesWhatBypassesCaches() {
    var get = presign("/k", "GET\n\n\n" + EXPIRES + "\n/johnsmith/k") + "&t=17";
    assertThat(authenticate("GET", get, Map.of("range", "bytes=0-1"), NOW)).isNotNull();
    var put = presign("/k", "PUT\n\n\n" + EXPIRES + "\n/johnsmith/k");
    assertThat(authenticate("PUT", put, Map.of("cache-control", "no-cache"), NOW).head().headers())
        .doesNotContainKey("cache-control");
  }

  @Test
  void paddingCannotChangeWhatWasSigned() {
    var url = presign("/k", "PUT\n\n\n" + EXPIRES + "\nx-amz-copy-source:/b/a\n/johnsmith/k");
    assertThat(
            authenticate("PUT", url + "&x-amz-copy-source=/b/a%20", Map.of(), NOW).head().headers())
        .containsEntry("x-amz-copy-source", "/b/a");
    var slash = presign("/b-1%2Fk/", "GET\n\n\n" + EXPIRES + "\n/b-1%2Fk");
    assertRejected(
        S3ErrorCode.SIGNATURE_DOES_NOT_MATCH,
        () -> authenticate("GET", slash, Map.of("host", "h"), NOW));
  }

  @Test
  void signedValueMayContainAnAmpersand() {
    var url =
        presign("/k", "GET\n\n\n" + EXPIRES + "\n/johnsmith/k?response-content-disposition=Q&A");
    assertThat(authenticate("GET", url + "&response-content-disposition=Q%26A", Map.of(), NOW))
        .isNotNull();
  }

  @Test
  void bucketNameCannotBeSplitBetweenHostAndPath() {
    var url = presign("smith/k", "PUT\n\n\n" + EXPIRES + "\n/johnsmith/k");
    assertRejected(
        S3ErrorCode.INVALID_ARGUMENT,
        () -> authenticate("PUT", url, Map.of("host", "john.s3.amazonaws.com"), NOW));
  }

  @Test
  void rejectsChunkSignaturesThatCannotBeVerified() {
    var mode = "STREAMING-AWS4-HMAC-SHA256-PAYLOAD";
    var url =
        presign("/k", "PUT\n\n\n" + EXPIRES + "\nx-amz-content-sha256:" + mode + "\n/johnsmith/k");
    assertRejected(
        S3ErrorCode.INVALID_REQUEST,
        () -> authenticate("PUT", url, Map.of("x-amz-content-sha256", mode), NOW));
  }

  @ParameterizedTest
  @CsvSource({
    "AWS HAHAHA, '" + DATE + "', INVALID_ARGUMENT",
    "AWS a:b, Bad Date, ACCESS_DENIED",
    "AWS a:b, '', ACCESS_DENIED",
    "AWS a:b, 'Tue, 07 Jul 1950 21:53:04 GMT', ACCESS_DENIED",
    "AWS a:b, 'Tue, 07 Jul 9999 21:53:04 GMT', REQUEST_TIME_TOO_SKEWED"
  })
  void rejectsMalformedHeaders(String authorization, String date, S3ErrorCode code) {
    var headers = Map.of("authorization", authorization, "x-amz-date", date);
    assertRejected(code, () -> authenticate("GET", "/", headers, NOW));
  }

  @ParameterizedTest
  @CsvSource({
    "AWSAccessKeyId=a&Signature=s, ACCESS_DENIED",
    "AWSAccessKeyId=a&Signature=s&Expires=9223372036854775807, ACCESS_DENIED",
    "AWSAccessKeyId=a&Signature=s&Expires=1&X-Amz-Signature=s, INVALID_ARGUMENT",
    "AWSAccessKeyId=a&Signature=s&Expires=1&content-type=a%0Ab, INVALID_ARGUMENT"
  })
  void rejectsMalformedQueries(String query, S3ErrorCode code) {
    assertRejected(code, () -> authenticate("GET", "/?" + query, Map.of(), NOW));
  }
}
