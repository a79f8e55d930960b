package io.kintsugi.gateway.s3;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.gateway.s3.RawS3Client.Response;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import software.amazon.awssdk.services.s3.S3Client;

/// Tests PostObject: signatures, policies, fields and responses (F6).
class S3FormUploadTest {
  private static final byte[] HELLO = "hello".getBytes(UTF_8);
  private static final String ETAG = "\"" + S3FakeStorage.md5(HELLO) + "\"";

  @TempDir private static Path spool;
  private static S3GatewayFixture gateway;
  private static S3Client s3;

  @BeforeAll
  static void start() {
    gateway = new S3GatewayFixture(JsonObject.of("spoolDirectory", spool.toString()));
    s3 = gateway.client();
    s3.createBucket(b -> b.bucket("b-1"));
  }

  @AfterAll
  static void stop() {
    s3.close();
    gateway.close();
  }

  private static String head(String host, String path, long length) {
    return "POST %s HTTP/1.1\r\nHost: %s\r\nContent-Type: %s\r\nContent-Length: %d\r\n\r\n"
        .formatted(path, host, SignedForm.CONTENT_TYPE, length);
  }

  private static Response post(int port, String host, String path, byte[] body) throws IOException {
    try (var client = new RawS3Client(port)) {
      client.send(head(host, path, body.length));
      client.send(body);
      return client.receive();
    }
  }

  private static Response post(Map<String, String> fields, byte[] file) throws IOException {
    return post(gateway.port, "localhost", "/b-1", SignedForm.body(fields, file));
  }

  /// Returns signed fields together with pairs of names and values that the policy allows.
  private static Map<String, String> form(String key, String... pairs) {
    var conditions = new StringBuilder();
    var extra = new LinkedHashMap<String, String>();
    for (int i = 0; i < pairs.length; i += 2) {
      conditions.append("[\"starts-with\", \"$").append(pairs[i]).append("\", \"\"],");
      extra.put(pairs[i], pairs[i + 1]);
    }
    extra.putAll(SignedForm.fields("b-1", key, conditions.toString()));
    return extra;
  }

  private static void assertRejected(Response response, String code) {
    assertThat(response.body()).contains("<Code>" + code + "</Code>");
    assertThat(s3.listObjectsV2(b -> b.bucket("b-1").prefix("rejected")).contents()).isEmpty();
  }

  /// The content resembles the delimiter, also at its very end.
  @ParameterizedTest
  @ValueSource(ints = {0, 100, 131_072, 3_000_001})
  void storesFileThatIsFollowedByAnotherField(int size) throws IOException {
    var file = new byte[size];
    new Random(size).nextBytes(file);
    var decoy = "\r\n--frontie".getBytes(UTF_8);
    for (int at = size - decoy.length; at > 0; at -= 4099) {
      System.arraycopy(decoy, 0, file, at, decoy.length);
      file[(at + decoy.length) % size] = '\r';
    }
    var response = post(form(size + "/${filename}"), file);
    assertThat(response.status()).isEqualTo(204);
    assertThat(response.headers())
        .containsEntry("etag", "\"" + S3FakeStorage.md5(file) + "\"")
        .containsEntry("location", "http://localhost/b-1/" + size + "/cat.jpg");
    var stored = s3.getObjectAsBytes(b -> b.bucket("b-1").key(size + "/cat.jpg"));
    assertThat(stored.asByteArray()).isEqualTo(file);
    assertThat(stored.response().contentType()).as("not signed").isNotEqualTo("text/html");
  }

  @Test
  void fieldsBecomeHeadersOfThePut() throws IOException {
    var fields =
        form(
            "typed",
            "Content-Type",
            "image/png",
            "Cache-Control",
            "no-store",
            "X-Amz-Meta-Name",
            "${filename}",
            "x-amz-checksum-crc32",
            "NhCmhg==",
            "acl",
            "private");
    fields.put("x-ignore-me", "anything");
    assertThat(post(fields, HELLO).headers()).containsEntry("x-amz-checksum-crc32", "NhCmhg==");
    var stored = s3.headObject(b -> b.bucket("b-1").key("typed"));
    assertThat(stored.contentType()).isEqualTo("image/png");
    assertThat(stored.cacheControl()).isEqualTo("no-store");
    assertThat(stored.metadata()).isEqualTo(Map.of("name", "cat.jpg"));
  }

  @Test
  void rejectsEtagInIfNoneMatch() throws IOException {
    assertRejected(post(form("rejected", "If-None-Match", ETAG), HELLO), "InvalidRequest");
  }

  @Test
  void respondsAsTheFormRequests() throws IOException {
    assertThat(post(form("k", "success_action_status", "200"), HELLO).status()).isEqualTo(200);
    assertThat(post(form("k", "success_action_status", "404"), HELLO).status()).isEqualTo(204);
    assertThat(post(form("k", "success_action_redirect", "javascript:x"), HELLO).status())
        .isEqualTo(204);

    var redirect = post(form("a b", "success_action_redirect", "https://app/done?x=1#top"), HELLO);
    assertThat(redirect.status()).isEqualTo(303);
    assertThat(redirect.headers().get("location"))
        .isEqualTo(
            "https://app/done?x=1&bucket=b-1&key=a%20b&etag=" + ETAG.replace("\"", "%22") + "#top");

    var body = SignedForm.body(form("a b", "success_action_status", "201"), HELLO);
    var created = post(gateway.port, "b-1.s3.test:81", "/", body);
    assertThat(created.status()).isEqualTo(201);
    assertThat(created.body())
        .contains(
            "<PostResponse><Location>http://b-1.s3.test:81/a%20b</Location>",
            "<Bucket>b-1</Bucket><Key>a b</Key>");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          ["eq", "$key", "other"],                   | x-ignore-a           | a        | AccessDenied
          ["starts-with", "$key", "public/"],        | x-ignore-a           | a        | AccessDenied
          {"bucket": "other"},                       | x-ignore-a           | a        | AccessDenied
          {"x-amz-meta-a": "required"},              | x-ignore-a           | a        | AccessDenied
          ''                                         | x-amz-meta-a         | a        | AccessDenied
          ["starts-with", "$content-type", "a/"],    | Content-Type         | a/b,c/d  | AccessDenied
          ["content-length-range", 0, 4],            | x-ignore-a           | a        | EntityTooLarge
          ["content-length-range", "6", "9"],        | x-ignore-a           | a        | EntityTooSmall
          ["content-length-range", -1, 9],           | x-ignore-a           | a        | InvalidPolicyDocument
          ["content-length-range", 0],               | x-ignore-a           | a        | InvalidPolicyDocument
          ["ends-with", "$key", ""],                 | x-ignore-a           | a        | InvalidPolicyDocument
          {},                                        | x-ignore-a           | a        | InvalidPolicyDocument
          {"x-amz-checksum-crc32": "AAAAAA=="},      | x-amz-checksum-crc32 | AAAAAA== | BadDigest
          {"x-amz-copy-source": "b-1/k"},            | x-amz-copy-source    | b-1/k    | InvalidArgument
          ''                                         | x-amz-signature      | 00       | SignatureDoesNotMatch
          ''                                         | Policy               | e30=     | SignatureDoesNotMatch
          ''                                         | x-amz-credential     | kintsugi | InvalidArgument
          ''                                         | key                  | ''       | InvalidArgument
          """)
  void rejectsInvalidForm(String condition, String field, String value, String code)
      throws IOException {
    var fields = SignedForm.fields("b-1", "rejected", condition);
    fields.put(field, value);
    assertRejected(post(fields, HELLO), code);
  }

  @Test
  void bucketPolicyDecidesOnAnonymousAndSignedForms() throws IOException {
    var policy =
        """
        {"Statement": [
          {"Effect": "Allow", "Principal": "*", "Action": "s3:PutObject", "Resource": "arn:aws:s3:::inbox/new/*"},
          {"Effect": "Deny", "Principal": "*", "Action": "s3:PutObject", "Resource": "arn:aws:s3:::inbox/kept"}]}
        """;
    s3.createBucket(b -> b.bucket("inbox"));
    s3.deletePublicAccessBlock(b -> b.bucket("inbox"));
    s3.putBucketPolicy(b -> b.bucket("inbox").policy(policy));
    var statuses = new ArrayList<Integer>();
    for (var fields :
        List.of(
            Map.of("key", "new/a"),
            Map.of("key", "other"),
            SignedForm.fields("inbox", "kept", ""))) {
      statuses.add(
          post(gateway.port, "localhost", "/inbox/", SignedForm.body(fields, HELLO)).status());
    }
    assertThat(statuses).containsExactly(204, 403, 403);
    assertThat(s3.listObjectsV2(b -> b.bucket("inbox")).contents()).hasSize(1);
  }

  @Test
  void sizeRangeIsInclusive() throws IOException {
    var fields = SignedForm.fields("b-1", "exact", "[\"content-length-range\", 5, 5],");
    assertThat(post(fields, HELLO).status()).isEqualTo(204);
  }

  @Test
  void rejectsMalformedBody() throws IOException {
    var body = SignedForm.body(form("rejected"), new byte[500_000]);
    assertRejected(
        post(gateway.port, "localhost", "/b-1", Arrays.copyOf(body, 400_000)),
        "MalformedPOSTRequest");
    assertRejected(
        post(gateway.port, "localhost", "/b-1", "--frontier--".getBytes(UTF_8)), "InvalidArgument");
    assertRejected(
        post(form("rejected", "x-amz-meta-a", "a".repeat(30_000)), HELLO),
        "MaxPostPreDataLengthExceededError");
    assertRejected(post(form("rejected", "x-amz-meta-a", "a\r\nb: c"), HELLO), "InvalidArgument");
  }

  @ParameterizedTest
  @CsvSource({"b-1, true, EntityTooLarge", "b-1, false, AccessDenied", "b-2, true, NoSuchBucket"})
  void rejectsLargeFileWithoutWaitingForItsEnd(String bucket, boolean signed, String code)
      throws IOException {
    var fields =
        signed
            ? SignedForm.fields(bucket, "rejected", "[\"content-length-range\", 0, 200000],")
            : Map.of("key", "rejected");
    try (var client = new RawS3Client(gateway.port)) {
      client.send(head("localhost", "/" + bucket, 1_000_000_000));
      client.send(Arrays.copyOf(SignedForm.body(fields, new byte[400_000]), 300_000));
      assertRejected(client.receive(), code);
    }
  }

  @Test
  void interruptedUploadLeavesNeitherPlaintextNorAnObject() throws Exception {
    var body = SignedForm.body(form("rejected"), "secret ".repeat(100_000).getBytes(UTF_8));
    await().until(() -> openSpoolFiles().isEmpty());
    try (var client = new RawS3Client(gateway.port)) {
      client.send(head("localhost", "/b-1", body.length));
      client.send(Arrays.copyOf(body, body.length - 1));
      await()
          .until(() ->
              !openSpoolFiles().isEmpty() && Files.size(openSpoolFiles().getFirst()) > 400_000);
      assertThat(new String(Files.readAllBytes(openSpoolFiles().getFirst()), UTF_8))
          .doesNotContain("secret");
      assertThat(spool).as("a crash leaves no file").isEmptyDirectory();
    }
    await().until(() -> openSpoolFiles().isEmpty());
    assertThat(s3.listObjectsV2(b -> b.bucket("b-1").prefix("rejected")).contents()).isEmpty();
  }

  @Test
  void damagedSpoolFailsTheUpload() throws Exception {
    var body = SignedForm.body(form("rejected"), new byte[700_000]);
    await().until(() -> openSpoolFiles().isEmpty());
    try (var client = new RawS3Client(gateway.port)) {
      client.send(head("localhost", "/b-1", body.length));
      client.send(Arrays.copyOf(body, body.length - 1));
      await()
          .until(() ->
              !openSpoolFiles().isEmpty() && Files.size(openSpoolFiles().getFirst()) > 400_000);
      Files.write(openSpoolFiles().getFirst(), HELLO, StandardOpenOption.WRITE);
      client.send("\n");
      assertRejected(client.receive(), "InternalError");
    }
    gateway.storage.awaitEvent("put rejected");
  }

  private static List<Path> openSpoolFiles() throws IOException {
    var found = new ArrayList<Path>();
    try (var descriptors = Files.list(Path.of("/proc/self/fd"))) {
      for (var descriptor : descriptors.toList()) {
        try {
          if (Files.readSymbolicLink(descriptor).startsWith(spool)) {
            found.add(descriptor);
          }
        } catch (NoSuchFileException _) {
          // It was closed after the listing.
        }
      }
    }
    return found;
  }

  private static Map<String, String> signV2(String expiration) throws Exception {
    var json =
        "{\"expiration\": \"%s\", \"conditions\": [{\"bUcKeT\": \"b-1\"}, [\"EQ\", \"$KEY\", \"\\$v2\"],]}"
            .formatted(expiration);
    var policy = Base64.getEncoder().encodeToString(json.getBytes(UTF_8));
    var mac = Mac.getInstance("HmacSHA1");
    mac.init(new SecretKeySpec(S3GatewayFixture.SECRET_KEY.getBytes(UTF_8), "HmacSHA1"));
    var signature = Base64.getEncoder().encodeToString(mac.doFinal(policy.getBytes(UTF_8)));
    return Map.of(
        "key", "$v2", "AWSAccessKeyId", "kintsugi", "policy", policy, "signature", signature);
  }

  @Test
  void acceptsSignatureV2UntilThePolicyExpires() throws Exception {
    assertThat(post(signV2("2999-01-01T00:00:00.000Z"), HELLO).headers())
        .containsEntry("etag", ETAG);
    assertThat(post(signV2("2020-01-01T00:00:00Z"), HELLO).body()).contains("Policy expired");
    assertRejected(post(signV2("tomorrow"), HELLO), "InvalidPolicyDocument");
  }

  @Test
  void signatureV2CanBeTurnedOff() throws Exception {
    try (var strict = new S3GatewayFixture(JsonObject.of("signatureV2", false));
        var client = new RawS3Client(strict.port)) {
      var body = SignedForm.body(signV2("2999-01-01T00:00:00Z"), HELLO);
      assertRejected(post(strict.port, "localhost", "/b-1", body), "InvalidRequest");
      client.send(
          "GET /?AWSAccessKeyId=kintsugi&Expires=1&Signature=x HTTP/1.1\r\nHost: h\r\n\r\n");
      assertRejected(client.receive(), "InvalidRequest");
      client.send("GET / HTTP/1.1\r\nHost: h\r\nAuthorization: AWS kintsugi:x\r\n\r\n");
      assertRejected(client.receive(), "InvalidRequest");
    }
  }

  @Test
  void publicUploadIsAuditedHoweverLongItsName() throws IOException {
    post(form("audited" + "=".repeat(900), "acl", "public-read"), HELLO);
    await()
        .untilAsserted(() ->
            assertThat(gateway.auditEntries.values())
                .anyMatch(entry -> entry.target().matches("/b-1/audited%3D.* access=public .*")));
  }
}
