package io.kintsugi.e2e.s3;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpHeaders;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.security.MessageDigest;
import java.time.Duration;
import java.util.Base64;
import java.util.List;
import java.util.regex.Pattern;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.http.ContentStreamProvider;
import software.amazon.awssdk.http.SdkHttpMethod;
import software.amazon.awssdk.http.SdkHttpRequest;
import software.amazon.awssdk.http.auth.aws.signer.AwsV4HttpSigner;

/// Sends hand-written requests for one bucket, and returns the responses as they are. An SDK client
/// would choose its own headers and documents, and tolerate what a stricter client refuses.
///
/// It signs as Proxmox's client does: all headers and the payload, for `us-west-1`, and without
/// spaces after the commas of `Authorization`.
record SignedBucketClient(HttpClient http, String s3Url, String bucket, AwsBasicCredentials key) {
  private static final AwsV4HttpSigner SIGNER = AwsV4HttpSigner.create();

  /// @param body one char for each byte
  record Response(int status, HttpHeaders headers, String body) {
    Response expect(int expected) {
      assertThat(status)
          .as(() -> body.substring(0, Math.min(body.length(), 500)))
          .isEqualTo(expected);
      return this;
    }

    String header(String name) {
      return headers.firstValue(name).orElseThrow(() -> new AssertionError("No header " + name));
    }

    byte[] bytes() {
      return body.getBytes(ISO_8859_1);
    }

    /// Returns the content of each element with this name.
    List<String> elements(String name) {
      return Pattern.compile("(?s)<%1$s(?: [^>]*)?>(.*?)</%1$s>".formatted(name))
          .matcher(body)
          .results()
          .map(element -> element.group(1))
          .toList();
    }
  }

  Response listBuckets() throws Exception {
    return send("GET", URI.create(s3Url + "/"), new byte[0]);
  }

  /// @param target the encoded key and query
  Response send(String method, String target) throws Exception {
    return send(method, target, new byte[0]);
  }

  Response send(String method, String target, String document) throws Exception {
    return send(method, target, document.getBytes(UTF_8));
  }

  /// @param headers alternating names and values
  Response send(String method, String target, byte[] body, String... headers) throws Exception {
    return send(method, URI.create(s3Url + "/" + bucket + "/" + target), body, headers);
  }

  private Response send(String method, URI uri, byte[] body, String... headers) throws Exception {
    var unsigned = SdkHttpRequest.builder().method(SdkHttpMethod.fromValue(method)).uri(uri);
    for (int i = 0; i < headers.length; i += 2) {
      unsigned.putHeader(headers[i], headers[i + 1]);
    }
    if (body.length > 0) {
      var md5 = MessageDigest.getInstance("MD5").digest(body);
      unsigned.putHeader("Content-MD5", Base64.getEncoder().encodeToString(md5));
      unsigned.putHeader("Content-Length", Integer.toString(body.length));
    }
    var signed =
        SIGNER.sign(signing ->
            signing
                .identity(key)
                .request(unsigned.build())
                .payload(ContentStreamProvider.fromByteArray(body))
                .putProperty(AwsV4HttpSigner.SERVICE_SIGNING_NAME, "s3")
                .putProperty(AwsV4HttpSigner.REGION_NAME, "us-west-1")
                .putProperty(AwsV4HttpSigner.DOUBLE_URL_ENCODE, false)
                .putProperty(AwsV4HttpSigner.NORMALIZE_PATH, false));
    var request =
        HttpRequest.newBuilder(uri)
            .timeout(Duration.ofMinutes(1))
            .method(method, BodyPublishers.ofByteArray(body));
    signed
        .request()
        .forEachHeader((name, values) -> {
          if (!name.matches("(?i)host|content-length")) {
            request.header(name, values.getFirst().replace(", ", ","));
          }
        });
    var response = http.send(request.build(), BodyHandlers.ofString(ISO_8859_1));
    return new Response(response.statusCode(), response.headers(), response.body());
  }

  /// Sends DeleteObjects. Each entry is the content of an `Object` element.
  Response deleteAll(List<String> entries, String... headers) throws Exception {
    var xml = new StringBuilder("<Delete xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\">");
    entries.forEach(entry -> xml.append("<Object>").append(entry).append("</Object>"));
    return send("POST", "?delete", (xml + "</Delete>").getBytes(UTF_8), headers).expect(200);
  }

  /// Returns an entry for [#deleteAll] for each key in a listing.
  static List<String> keysOf(Response listing) {
    return listing.elements("Key").stream().map(name -> "<Key>" + name + "</Key>").toList();
  }

  /// Returns an entry for [#deleteAll] for each version and delete marker in a listing.
  static List<String> versionsOf(Response listing) {
    return Pattern.compile("<Key>[^<]*</Key><VersionId>[^<]*</VersionId>")
        .matcher(listing.body())
        .results()
        .map(entry -> entry.group())
        .toList();
  }
}
