package io.kintsugi.gateway.s3.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.common.checksum.Crc64Nvme;
import io.kintsugi.common.checksum.Digests;
import io.kintsugi.gateway.s3.auth.PayloadSigningMode;
import io.kintsugi.gateway.s3.protocol.S3ErrorCode;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.s3.protocol.S3RequestHead;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests the verification of declared lengths and checksums (F6).
class RequestBodyVerifierTest {
  private static final byte[] BODY = "123456789".getBytes(StandardCharsets.US_ASCII);
  private static final PayloadSigningMode UNSIGNED = new PayloadSigningMode.Unsigned();

  private static Map<String, String> check(
      PayloadSigningMode payload, Map<String, String> headers, int length) {
    var head = S3RequestHead.parse("PUT", "/b-1/k", headers.entrySet());
    var verifier = RequestBodyVerifier.of(head, payload, null, length, true);
    var first = BODY.clone();
    verifier.update(first, 4);
    var rest = java.util.Arrays.copyOfRange(BODY, 4, 9);
    verifier.update(rest, rest.length);
    return verifier.finish();
  }

  @ParameterizedTest
  @CsvSource({
    "x-amz-checksum-crc32, y/Q5Jg==",
    "x-amz-checksum-crc32c, 4waSgw==",
    "x-amz-checksum-crc64nvme, rosUhgp5mIg=",
    "x-amz-checksum-md5, JfnnlDI7RTiF9RgfG2JNCw==",
    "x-amz-checksum-sha1, 98O8HYCOBHMq32eZZczDTKeuNEE=",
    "x-amz-checksum-sha256, FeKw08M4keuw8e9gnsQZQgwg4yDOlMZfvIwzEkSOsiU="
  })
  void acceptsCheckValueOfEachAlgorithm(String header, String value) {
    assertThat(check(UNSIGNED, Map.of(header, value), 9)).isEqualTo(Map.of(header, value));
  }

  @ParameterizedTest
  @CsvSource({
    "x-amz-checksum-crc32, AAAAAA==, BAD_DIGEST",
    "x-amz-checksum-crc64nvme, AAAAAAAAAAA=, BAD_DIGEST",
    "x-amz-checksum-crc32, AAAA, INVALID_REQUEST",
    "x-amz-checksum-crc32, ?, INVALID_REQUEST",
    "x-amz-checksum-unheard-of, AAAA, INVALID_REQUEST",
    "content-md5, AAAAAAAAAAAAAAAAAAAAAA==, BAD_DIGEST",
    "x-amz-trailer, x-amz-checksum-crc32, INVALID_REQUEST",
    "content-md5, nonsense, INVALID_DIGEST"
  })
  void rejectsInvalidChecksum(String header, String value, S3ErrorCode code) {
    assertThatThrownBy(() -> check(UNSIGNED, Map.of(header, value), 9))
        .isInstanceOfSatisfying(
            S3GatewayException.class, e -> assertThat(e.code()).isEqualTo(code));
  }

  @Test
  void delegatedMd5IsNotComputed() {
    var headers = Map.of("content-md5", "JfnnlDI7RTiF9RgfG2JNCw==");
    var head = S3RequestHead.parse("PUT", "/b-1/k", headers.entrySet());
    var verifier = RequestBodyVerifier.of(head, UNSIGNED, null, 9, true);

    assertThat(verifier.delegateMd5()).isEqualTo("25f9e794323b453885f5181f1b624d0b");
    assertThat(verifier.isExpensive()).isFalse();
  }

  @ParameterizedTest
  @CsvSource({
    "crc32, false, false",
    "crc32c, false, false",
    "crc32, true, true",
    "sha256, false, true"
  })
  void onlyHardwareCrcsStayOnTheEventLoop(String checksum, boolean signed, boolean expensive) {
    var headers = Map.of("x-amz-trailer", "x-amz-checksum-" + checksum);
    var head = S3RequestHead.parse("PUT", "/b-1/k", headers.entrySet());
    var payload = new PayloadSigningMode.Streaming(signed, true);

    assertThat(RequestBodyVerifier.of(head, payload, null, 9, true).isExpensive())
        .isEqualTo(expensive);
  }

  @Test
  void acceptsMatchingMd5() {
    assertThat(check(UNSIGNED, Map.of("content-md5", "JfnnlDI7RTiF9RgfG2JNCw=="), 9)).isEmpty();
  }

  @Test
  void verifiesSignedSha256() {
    var sha256 = Digests.sha256Hex("123456789");
    assertThat(check(new PayloadSigningMode.Hashed(sha256), Map.of(), 9)).isEmpty();
    assertThatThrownBy(() -> check(new PayloadSigningMode.Hashed("0".repeat(64)), Map.of(), 9))
        .isInstanceOfSatisfying(
            S3GatewayException.class,
            e -> assertThat(e.code()).isEqualTo(S3ErrorCode.SHA256_MISMATCH));
  }

  @ParameterizedTest
  @CsvSource({"8", "10"})
  void rejectsWrongLength(int length) {
    assertThatThrownBy(() -> check(UNSIGNED, Map.of(), length))
        .isInstanceOfSatisfying(
            S3GatewayException.class,
            e -> assertThat(e.code()).isEqualTo(S3ErrorCode.INCOMPLETE_BODY));
  }

  @Test
  void rejectsMultipleChecksums() {
    var both = Map.of("x-amz-checksum-crc32", "y/Q5Jg==", "x-amz-checksum-crc32c", "4waSgw==");
    assertThatThrownBy(() -> check(UNSIGNED, both, 9)).isInstanceOf(S3GatewayException.class);
  }

  @Test
  void rejectsAwsChunkedWithoutStreamingMode() {
    var framed =
        Map.of("content-encoding", "gzip,aws-chunked", "x-amz-decoded-content-length", "9");
    assertThatThrownBy(() -> check(UNSIGNED, framed, 9)).isInstanceOf(S3GatewayException.class);
  }

  @Test
  void requiresMatchingTrailer() {
    var streaming = new PayloadSigningMode.Streaming(false, true);
    var headers = Map.of("x-amz-trailer", "x-amz-checksum-crc32");
    assertThat(trailer(streaming, headers, "x-amz-checksum-crc32:y/Q5Jg==\r\n")).hasSize(1);
    assertThatThrownBy(() -> trailer(streaming, headers, ""))
        .hasMessage(S3ErrorCode.MALFORMED_TRAILER.defaultMessage());
    assertThatThrownBy(() -> trailer(streaming, headers, "x-amz-checksum-crc32:AAAAAA==\r\n"))
        .hasMessageContaining("CRC32");
    assertThatThrownBy(() -> trailer(streaming, Map.of("x-amz-trailer", "x-other"), ""))
        .isInstanceOf(S3GatewayException.class);
  }

  private static Map<String, String> trailer(
      PayloadSigningMode payload, Map<String, String> headers, String trailer) {
    var head = S3RequestHead.parse("PUT", "/b-1/k", headers.entrySet());
    var verifier = RequestBodyVerifier.of(head, payload, null, 9, true);
    var framed = ("9\r\n123456789\r\n0\r\n" + trailer + "\r\n").getBytes(StandardCharsets.US_ASCII);
    verifier.update(framed, framed.length);
    return verifier.finish();
  }

  @Test
  void crc64BulkUpdateMatchesBytewiseUpdate() {
    var bytes = new byte[1000];
    new Random(7).nextBytes(bytes);
    var bulk = new Crc64Nvme();
    bulk.update(bytes, 0, bytes.length);
    var single = new Crc64Nvme();
    for (byte b : bytes) {
      single.update(b);
    }
    assertThat(bulk.getValue()).isEqualTo(single.getValue());
    bulk.reset();
    assertThat(bulk.getValue()).isZero();
  }
}
