package io.kintsugi.gateway.s3;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.gateway.s3.handler.RequestEncryption;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.s3.protocol.S3OperationParser;
import io.kintsugi.gateway.s3.protocol.S3RequestHead;
import java.util.HashMap;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class EncryptionRequestValidationTest {
  private static final String SSE = "x-amz-server-side-encryption";
  private static final String KEY = "pO3upElrwuEXSoFwCfnZPdSsmt/xWeFa0N9KgDijwVs=";
  private static final Map<String, String> SSE_C =
      Map.of(
          SSE + "-customer-algorithm", "AES256",
          SSE + "-customer-key", KEY,
          SSE + "-customer-key-md5", "DWygnHRtgiJ77HCm+1rvHw==");

  private static String validate(String method, Map<String, String> headers, boolean confidential) {
    var head = S3RequestHead.parse(method, "/bucket/key", headers.entrySet().stream().toList());
    try {
      RequestEncryption.validate(
          head, S3OperationParser.parse(head, null), confidential, "tree"::equals);
      return "accepted";
    } catch (S3GatewayException e) {
      assertThat(e.text()).doesNotContain(KEY);
      return e.code().wireName();
    }
  }

  @ParameterizedTest
  @CsvSource({
    "-customer-algorithm, AES256, accepted",
    "-customer-algorithm, AES128, InvalidEncryptionAlgorithmError",
    "-customer-algorithm, , InvalidArgument",
    "-customer-key, , InvalidArgument",
    "-customer-key, c2hvcnQ=, InvalidArgument",
    "-customer-key, not base64!, InvalidArgument",
    "-customer-key-md5, , InvalidArgument",
    "-customer-key-md5, AAAAAAAAAAAAAAAAAAAAAA==, InvalidArgument",
    "'', AES256, InvalidArgument"
  })
  void validatesCustomerKey(String suffix, String value, String expected) {
    var headers = new HashMap<>(SSE_C);
    headers.compute(SSE + suffix, (_, _) -> value);

    assertThat(validate("PUT", headers, true)).isEqualTo(expected);
  }

  @ParameterizedTest
  @CsvSource({
    "PUT, '', AES256, accepted",
    "GET, '', AES256, InvalidArgument",
    "PUT, '', aws:kms, NotImplemented",
    "PUT, '', aws:kms:dsse, NotImplemented",
    "PUT, '', rot13, InvalidArgument",
    "PUT, -aws-kms-key-id, alias, InvalidArgument",
    "PUT, -context, e30=, InvalidArgument"
  })
  void validatesAlgorithm(String method, String suffix, String value, String expected) {
    assertThat(validate(method, Map.of(SSE + suffix, value), false)).isEqualTo(expected);
  }

  @Test
  void customerKeysRequireConfidentialConnection() {
    var copy = new HashMap<>(Map.of("x-amz-copy-source", "/other/key"));
    SSE_C.forEach((name, value) -> copy.put(name.replace("x-amz-", "x-amz-copy-source-"), value));

    assertThat(validate("GET", SSE_C, false)).isEqualTo("InvalidRequest");
    assertThat(validate("PUT", copy, false)).isEqualTo("InvalidRequest");
    assertThat(validate("PUT", copy, true)).isEqualTo("accepted");
    copy.put("x-amz-copy-source", "/tree/key");
    assertThat(validate("PUT", copy, true)).isEqualTo("NotImplemented");
  }
}
