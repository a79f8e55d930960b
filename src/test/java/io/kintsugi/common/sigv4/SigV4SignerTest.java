package io.kintsugi.common.sigv4;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.core.Secret;
import java.net.URI;
import java.time.Clock;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import software.amazon.awssdk.http.SdkHttpMethod;
import software.amazon.awssdk.http.SdkHttpRequest;
import software.amazon.awssdk.http.auth.aws.signer.AwsV4HttpSigner;
import software.amazon.awssdk.http.auth.spi.signer.HttpSigner;
import software.amazon.awssdk.identity.spi.AwsCredentialsIdentity;

class SigV4SignerTest {
  private static final String ACCESS_KEY = "AKIAIOSFODNN7EXAMPLE";
  private static final String SECRET_KEY = "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY";
  private static final Instant TIME = Instant.parse("2013-05-24T00:00:00Z");
  private static final String EMPTY =
      "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855";

  private final SigV4Signer signer =
      new SigV4Signer(new Secret(ACCESS_KEY), new Secret(SECRET_KEY), null);

  /// The examples from the S3 documentation.
  @ParameterizedTest
  @CsvSource({
    "GET,/test.txt,'',range:bytes=0-9,f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41",
    "GET,/,lifecycle=,'',fea454ca298b7da1c68078a5d1bdbfbbe0d65c699e0f91ac7a200a0136783543",
    "GET,/,max-keys=2&prefix=J,'',34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7"
  })
  void matchesDocumentedExamples(
      String method, String path, String query, String header, String signature) {
    var headers = new TreeMap<>(Map.of("host", "examplebucket.s3.amazonaws.com"));
    if (!header.isEmpty()) {
      headers.put(header.split(":", -1)[0], header.split(":", -1)[1]);
    }
    var signed = signer.sign(method, path, query, headers, EMPTY, "us-east-1", TIME);
    assertThat(signed.get("authorization"))
        .startsWith(
            "AWS4-HMAC-SHA256 Credential=" + ACCESS_KEY + "/20130524/us-east-1/s3/aws4_request, ")
        .endsWith("Signature=" + signature);
  }

  @Test
  void matchesDocumentedExampleWithBody() {
    var payload = Digests.sha256Hex("Welcome to Amazon S3.");
    var headers =
        new TreeMap<>(
            Map.of(
                "host",
                "examplebucket.s3.amazonaws.com",
                "date",
                "Fri, 24 May 2013 00:00:00 GMT",
                "x-amz-storage-class",
                "REDUCED_REDUNDANCY"));
    var path = "/" + SigV4.uriEncode("test$file.text", true);
    var signed = signer.sign("PUT", path, "", headers, payload, "us-east-1", TIME);
    assertThat(signed.get("authorization"))
        .endsWith("Signature=98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "plain",
        "a b+c%20d",
        "ünïcode/😀/日本",
        "~tilde-._/and,;:@&=+$!*'()",
        "control\u0001\n\t",
        "quote\"<>&#?"
      })
  void matchesAwsSdkForSpecialKeys(String key) {
    var path = "/bucket/" + SigV4.uriEncode(key, true);
    var params = new TreeMap<>(Map.of("prefix", key, "list-type", "2", "uploads", ""));
    var query = SigV4.canonicalQuery(params.entrySet().stream());
    var request =
        SdkHttpRequest.builder()
            .method(SdkHttpMethod.GET)
            .uri(URI.create("http://127.0.0.1:9000" + path + "?" + query))
            .build();
    var expected =
        AwsV4HttpSigner.create()
            .sign(sign ->
                sign.identity(AwsCredentialsIdentity.create(ACCESS_KEY, SECRET_KEY))
                    .request(request)
                    .putProperty(AwsV4HttpSigner.SERVICE_SIGNING_NAME, "s3")
                    .putProperty(AwsV4HttpSigner.REGION_NAME, "eu-west-1")
                    .putProperty(AwsV4HttpSigner.DOUBLE_URL_ENCODE, false)
                    .putProperty(AwsV4HttpSigner.NORMALIZE_PATH, false)
                    .putProperty(HttpSigner.SIGNING_CLOCK, Clock.fixed(TIME, ZoneOffset.UTC)));
    var headers = new TreeMap<>(Map.of("host", "127.0.0.1:9000"));
    var actual = signer.sign("GET", path, query, headers, EMPTY, "eu-west-1", TIME);
    assertThat(actual.get("authorization"))
        .isEqualTo(expected.request().firstMatchingHeader("Authorization").orElseThrow());
  }

  @Test
  void signsSessionToken() {
    var tokenSigner =
        new SigV4Signer(new Secret(ACCESS_KEY), new Secret(SECRET_KEY), new Secret("token"));
    var headers = new TreeMap<>(Map.of("host", "h"));
    var signed = tokenSigner.sign("GET", "/", "", headers, EMPTY, "us-east-1", TIME);
    assertThat(signed).containsEntry("x-amz-security-token", "token");
    assertThat(signed.get("authorization")).contains(";x-amz-security-token,");
  }
}
