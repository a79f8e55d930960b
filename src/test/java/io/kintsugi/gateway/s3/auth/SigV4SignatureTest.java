package io.kintsugi.gateway.s3.auth;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.common.sigv4.SigV4;
import io.kintsugi.gateway.s3.protocol.S3ErrorCode;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.s3.protocol.S3RequestHead;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests signature verification against the examples that AWS publishes (F6).
class SigV4SignatureTest {
  private static final String ACCESS = "AKIAIOSFODNN7EXAMPLE";
  private static final S3Credentials CREDENTIALS =
      new S3Credentials(ACCESS, "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY");
  private static final Instant SIGNED_AT = Instant.parse("2013-05-24T00:00:00Z");
  private static final String REGION = "us-east-1";

  private static S3RequestHead head(
      String method,
      String target,
      String signed,
      String signature,
      Map<String, String> extraHeaders) {
    var headers = new LinkedHashMap<String, String>();
    headers.put("Host", "examplebucket.s3.amazonaws.com");
    headers.put("x-amz-date", "20130524T000000Z");
    headers.put("x-amz-content-sha256", Digests.EMPTY_SHA256);
    headers.putAll(extraHeaders);
    headers.put(
        "Authorization",
        "AWS4-HMAC-SHA256 Credential="
            + ACCESS
            + "/20130524/us-east-1/s3/aws4_request,SignedHeaders="
            + signed
            + ",Signature="
            + signature);
    return S3RequestHead.parse(method, target, headers.entrySet());
  }

  private static void assertAccepted(S3RequestHead head) {
    assertThatCode(() -> authenticate(head, CREDENTIALS, REGION, SIGNED_AT))
        .doesNotThrowAnyException();
  }

  private static void assertRejected(S3RequestHead head, Instant now, S3ErrorCode code) {
    assertThatThrownBy(() -> authenticate(head, CREDENTIALS, REGION, now))
        .isInstanceOfSatisfying(
            S3GatewayException.class, e -> assertThat(e.code()).isEqualTo(code));
  }

  private static S3RequestHead getObject() {
    return head(
        "GET",
        "/test.txt",
        "host;range;x-amz-content-sha256;x-amz-date",
        "f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41",
        Map.of("Range", "bytes=0-9"));
  }

  @Test
  void acceptsGetObjectExample() {
    assertAccepted(getObject());
  }

  @Test
  void acceptsPutObjectExample() {
    assertAccepted(
        head(
            "PUT",
            "/test$file.text",
            "date;host;x-amz-content-sha256;x-amz-date;x-amz-storage-class",
            "98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd",
            Map.of(
                "Date",
                "Fri, 24 May 2013 00:00:00 GMT",
                "x-amz-storage-class",
                "REDUCED_REDUNDANCY",
                "x-amz-content-sha256",
                "44ce7dd67c959e0d3524ffac1771dfbba87d2b6b4b4e99e42034a8b803f8b072")));
  }

  @ParameterizedTest
  @CsvSource({
    "/?lifecycle, fea454ca298b7da1c68078a5d1bdbfbbe0d65c699e0f91ac7a200a0136783543",
    "/?max-keys=2&prefix=J, 34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7"
  })
  void acceptsQueryExamples(String target, String signature) {
    assertAccepted(
        head("GET", target, "host;x-amz-content-sha256;x-amz-date", signature, Map.of()));
  }

  @ParameterizedTest
  @CsvSource({"events=a&events=b", "events=b&events=a"})
  void acceptsRepeatedParameterSignedInSortedOrGivenOrder(String signedQuery) {
    var signed = "host;x-amz-content-sha256;x-amz-date";
    var target = "/?events=b&events=a";
    var unsigned = head("GET", target, signed, "", Map.of());
    var request =
        SigV4.canonicalRequest(
            "GET",
            "/",
            signedQuery,
            List.of(signed.split(";", -1)),
            unsigned::header,
            Digests.EMPTY_SHA256);
    var signature =
        SigV4.sign(
            CREDENTIALS.signingKey("20130524", REGION),
            SigV4.stringToSign("20130524T000000Z", "20130524/us-east-1/s3/aws4_request", request));
    assertAccepted(head("GET", target, signed, signature, Map.of()));
    assertRejected(
        head("GET", target + "&events=c", signed, signature, Map.of()),
        SIGNED_AT,
        S3ErrorCode.SIGNATURE_DOES_NOT_MATCH);
  }

  private static S3RequestHead presigned() {
    var target =
        "/test.txt?X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential="
            + ACCESS
            + "%2F20130524%2Fus-east-1%2Fs3%2Faws4_request&X-Amz-Date=20130524T000000Z"
            + "&X-Amz-Expires=86400&X-Amz-SignedHeaders=host&X-Amz-Signature="
            + "aeeed9bbccd4d02ee5c0109b86d86835f995330da4c265957d157751f604d404";
    return S3RequestHead.parse(
        "GET", target, Map.of("host", "examplebucket.s3.amazonaws.com").entrySet());
  }

  @Test
  void acceptsPresignedUrlUntilExpiry() {
    assertAccepted(presigned());
    assertThatCode(
            () -> authenticate(presigned(), CREDENTIALS, REGION, SIGNED_AT.plusSeconds(86_400)))
        .doesNotThrowAnyException();
    assertRejected(presigned(), SIGNED_AT.plusSeconds(86_401), S3ErrorCode.ACCESS_DENIED);
    assertRejected(presigned(), SIGNED_AT.minusSeconds(901), S3ErrorCode.ACCESS_DENIED);
  }

  @ParameterizedTest
  @CsvSource({
    "/, bb579772317eb040ac9ed261061d46c1f17a8133879d6129b6e1c25292927e63",
    "/?Param2=value2&Param1=value1,"
        + "816cd5b414d056048ba4f7c5386d6e0533120fb1fcfa93762cf0fc39e2cf19e0"
  })
  void canonicalRequestsMatchAwsTestSuite(String target, String sha256) {
    var head =
        S3RequestHead.parse(
            "GET",
            target,
            Map.of("Host", "example.amazonaws.com", "X-Amz-Date", "20150830T123600Z").entrySet());
    var signature =
        new SigV4Signature(
            "AKIDEXAMPLE",
            "20150830",
            REGION,
            "20150830/us-east-1/service/aws4_request",
            "20150830T123600Z",
            SIGNED_AT,
            List.of("host", "x-amz-date"),
            "",
            false,
            0);
    assertThat(Digests.sha256Hex(signature.canonicalRequest(head, Digests.EMPTY_SHA256)))
        .isEqualTo(sha256);
  }

  @Test
  void allowsFifteenMinutesOfClockSkew() {
    assertThatCode(() -> authenticate(getObject(), CREDENTIALS, REGION, SIGNED_AT.plusSeconds(900)))
        .doesNotThrowAnyException();
    assertRejected(getObject(), SIGNED_AT.plusSeconds(901), S3ErrorCode.REQUEST_TIME_TOO_SKEWED);
    assertRejected(getObject(), SIGNED_AT.minusSeconds(901), S3ErrorCode.REQUEST_TIME_TOO_SKEWED);
  }

  @Test
  void rejectsModifiedRequest() {
    var signature = "f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41";
    var signed = "host;range;x-amz-content-sha256;x-amz-date";
    var range = Map.of("Range", "bytes=0-9");
    assertRejected(head("PUT", "/test.txt", signed, signature, range), SIGNED_AT, SIGNATURE);
    assertRejected(head("GET", "/test.txt2", signed, signature, range), SIGNED_AT, SIGNATURE);
    assertRejected(head("GET", "/test.txt?acl", signed, signature, range), SIGNED_AT, SIGNATURE);
    assertRejected(
        head("GET", "/test.txt", signed, signature, Map.of("Range", "bytes=0-8")),
        SIGNED_AT,
        SIGNATURE);
  }

  private static final S3ErrorCode SIGNATURE = S3ErrorCode.SIGNATURE_DOES_NOT_MATCH;

  @Test
  void rejectsUnsignedAmzHeader() {
    assertRejected(
        head(
            "GET",
            "/test.txt",
            "host;range;x-amz-content-sha256;x-amz-date",
            "f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41",
            Map.of("Range", "bytes=0-9", "x-amz-copy-source", "/secret/plans")),
        SIGNED_AT,
        S3ErrorCode.ACCESS_DENIED);
  }

  @Test
  void rejectsMissingOrWrongCredentials() {
    var anonymous = S3RequestHead.parse("GET", "/", Map.of("host", "h").entrySet());
    assertRejected(anonymous, SIGNED_AT, S3ErrorCode.ACCESS_DENIED);
    var signatureV2 =
        S3RequestHead.parse("GET", "/", Map.of("host", "h", "authorization", "AWS a:b").entrySet());
    assertRejected(signatureV2, SIGNED_AT, S3ErrorCode.INVALID_REQUEST);
    var other = new S3Credentials("OTHER", "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY");
    assertThatThrownBy(() -> authenticate(getObject(), other, REGION, SIGNED_AT))
        .hasMessage(S3ErrorCode.INVALID_ACCESS_KEY_ID.defaultMessage());
    assertThatThrownBy(() -> authenticate(getObject(), CREDENTIALS, "eu-west-1", SIGNED_AT))
        .hasMessageContaining("expecting 'eu-west-1'");
  }

  @ParameterizedTest
  @CsvSource({
    "authorization, AWS4-HMAC-SHA256, Bearer, INVALID_ARGUMENT",
    "authorization, Signature=, Other=, AUTHORIZATION_HEADER_MALFORMED",
    "authorization, /s3/, /sts/, AUTHORIZATION_HEADER_MALFORMED",
    "authorization, aws4_request, aws5_request, AUTHORIZATION_HEADER_MALFORMED",
    "authorization, /20130524/, /20130523/, AUTHORIZATION_HEADER_MALFORMED",
    "authorization, /20130524/, /2013/, AUTHORIZATION_HEADER_MALFORMED",
    "authorization, =host;, =, AUTHORIZATION_HEADER_MALFORMED",
    "x-amz-date, 20130524T000000Z, Bad Date, ACCESS_DENIED",
    "x-amz-content-sha256, e3b0, zzzz, INVALID_ARGUMENT"
  })
  void rejectsMalformedHeader(String name, String from, String to, S3ErrorCode code) {
    var headers = new LinkedHashMap<>(getObject().headers());
    headers.computeIfPresent(name, (_, value) -> value.replace(from, to));
    assertRejected(S3RequestHead.parse("GET", "/test.txt", headers.entrySet()), SIGNED_AT, code);
  }

  @ParameterizedTest
  @CsvSource({
    "X-Amz-Expires, 0, ACCESS_DENIED",
    "X-Amz-Expires, -7, AUTHORIZATION_QUERY_PARAMETERS",
    "X-Amz-Expires, 604801, AUTHORIZATION_QUERY_PARAMETERS",
    "X-Amz-Expires, soon, AUTHORIZATION_QUERY_PARAMETERS",
    "X-Amz-Date, 2013-05-24, AUTHORIZATION_QUERY_PARAMETERS",
    "X-Amz-Algorithm, AWS4-HMAC-SHA1, AUTHORIZATION_QUERY_PARAMETERS",
    "X-Amz-Credential, key, AUTHORIZATION_QUERY_PARAMETERS"
  })
  void rejectsMalformedQuery(String name, String value, S3ErrorCode code) {
    var query = new StringBuilder("/test.txt?");
    for (var param : presigned().params()) {
      query.append(param.name()).append('=');
      query.append(param.name().equals(name) ? value : param.value()).append('&');
    }
    var head = S3RequestHead.parse("GET", query.toString(), presigned().headers().entrySet());
    assertRejected(head, SIGNED_AT.plusSeconds(1), code);
  }

  @ParameterizedTest
  @CsvSource({
    "x-amz-server-side-encryption-customer-key",
    "x-amz-copy-source-server-side-encryption-customer-key"
  })
  void signatureMismatchDoesNotRepeatACustomerKey(String name) {
    var signed = "host;x-amz-content-sha256;x-amz-date";
    var inHeader = head("GET", "/", signed + ";" + name, "0".repeat(64), Map.of(name, "c2VjcmV0"));
    var inQuery = head("GET", "/?" + name + "=c2VjcmV0", signed, "0".repeat(64), Map.of());
    for (var request : List.of(inHeader, inQuery)) {
      assertThatThrownBy(() -> authenticate(request, CREDENTIALS, REGION, SIGNED_AT))
          .isInstanceOfSatisfying(
              S3GatewayException.class,
              e -> {
                assertThat(e.code()).isEqualTo(SIGNATURE);
                assertThat(e.text() + e.elements()).doesNotContain("c2VjcmV0");
              });
    }
  }

  @Test
  void neverExposesSecret() {
    var secret = "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY";
    var forged = head("GET", "/", "host;x-amz-content-sha256;x-amz-date", "0".repeat(64), Map.of());
    assertThatThrownBy(() -> authenticate(forged, CREDENTIALS, REGION, SIGNED_AT))
        .isInstanceOfSatisfying(
            S3GatewayException.class,
            e -> assertThat(e.text() + e.elements()).doesNotContain(secret));
    assertThat(CREDENTIALS.toString()).doesNotContain(secret);
  }

  private static AuthenticatedRequest authenticate(
      S3RequestHead head, S3Credentials credentials, String region, Instant now) {
    return AuthenticatedRequest.authenticate(
        head, SigV4Signature.parse(head), credentials, region, now);
  }
}
