package io.kintsugi.gateway.s3;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.gateway.s3.RawS3Client.Response;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import software.amazon.awssdk.core.SdkField;
import software.amazon.awssdk.core.SdkPojo;
import software.amazon.awssdk.core.traits.ListTrait;

/// Tests that every option of a request takes effect, is refused, or is documented as ignored (F6).
class RequestOptionsTest {
  private static final String FORCE = "x-minio-force-delete: true";
  private static final String VERSIONING =
      "?versioning;;<VersioningConfiguration><Status>Enabled</Status>%s</VersioningConfiguration>";

  /// Patterns of operations, and of the options that their handlers act on. Add a new option of the
  /// SDK here only together with its implementation and a test.
  private static final String APPLIED =
      """
      .* x-amz-expected-bucket-owner|Content-MD5
      (Get|Head|Delete)Object|GetObjectAttributes|.*Object(Acl|Tagging|Retention|LegalHold) versionId
      (Get|Head)Object If-(Match|None-Match|Modified-Since|Unmodified-Since)|Range|partNumber|x-amz-checksum-mode
      (Get|Head)Object response-(cache-control|expires|content-(disposition|encoding|language|type))
      GetObjectAttributes x-amz-(max-parts|object-attributes|part-number-marker)
      (Put|Copy)Object|CreateMultipartUpload Cache-Control|Expires|Content-(Disposition|Encoding|Language|Type)
      (Put|Copy)Object|CreateMultipartUpload x-amz-(meta-|storage-class|tagging|website-redirect-location|server-side-encryption)
      (Put|Copy)Object|CreateMultipartUpload x-amz-object-lock-(legal-hold|mode|retain-until-date)
      (Put|Copy)Object|Create.*|Put.*Acl x-amz-(acl|grant-(full-control|(read|write)(-acp)?))
      (Put|Copy)Object|CompleteMultipartUpload If-(None-)?Match
      (Get|Head|Put|Copy)Object|GetObjectAttributes|(Create|Complete)MultipartUpload|UploadPart.*|ListParts x-amz-server-side-encryption-customer-(algorithm|key|key-MD5)
      PutObject|UploadPart Content-Length
      PutObject|UploadPart|CompleteMultipartUpload x-amz-checksum-(crc32c?|crc64nvme|md5|sha(1|256|512))
      CopyObject|CreateMultipartUpload x-amz-checksum-algorithm
      CopyObject x-amz-(metadata|tagging)-directive
      CopyObject|UploadPartCopy x-amz-copy-source(-if-(match|none-match|(un)?modified-since))?|Source(Bucket|Key|VersionId)
      CopyObject|UploadPartCopy x-amz-source-expected-bucket-owner|x-amz-copy-source-server-side-encryption-customer-(algorithm|key|key-MD5)
      UploadPartCopy x-amz-copy-source-range
      UploadPart.* partNumber|uploadId
      (Create|Complete)MultipartUpload x-amz-checksum-type
      CompleteMultipartUpload uploadId|x-amz-mp-object-size|ETag|PartNumber|Checksum(CRC32C?|CRC64NVME|MD5|SHA(1|256|512))
      AbortMultipartUpload uploadId|x-amz-if-match-initiated-time
      DeleteObject If-Match|x-amz-if-match-(size|last-modified-time)
      DeleteObjects Key|VersionId|ETag|LastModifiedTime|Size|Quiet
      DeleteObjects?|PutObjectRetention x-amz-bypass-governance-retention
      ListBuckets bucket-region|continuation-token|max-buckets|prefix
      ListObject.*|ListMultipartUploads delimiter|encoding-type|prefix
      ListObjects marker|max-keys
      ListObjectsV2 continuation-token|fetch-owner|start-after|max-keys
      ListObjectVersions (key|version-id)-marker|max-keys
      ListMultipartUploads (key|upload-id)-marker|max-uploads
      ListParts uploadId|max-parts|part-number-marker
      CreateBucket x-amz-bucket-object-lock-enabled|x-amz-object-ownership|LocationConstraint|Key|Value
      Put.*Tagging Key|Value
      Put.*Acl ID|EmailAddress|URI|xsi:type|Permission
      PutBucketPolicy Policy
      PutPublicAccessBlock (Block|Ignore)PublicAcls|BlockPublicPolicy|RestrictPublicBuckets
      PutBucketOwnershipControls ObjectOwnership
      PutBucketVersioning|PutObjectLegalHold Status
      PutBucketCors ID|Allowed(Header|Method|Origin)|ExposeHeader|MaxAgeSeconds
      PutBucketEncryption SSEAlgorithm
      PutBucketNotificationConfiguration Id|Topic|Queue|CloudFunction|Event|Name|Value
      PutBucketLifecycleConfiguration ID|Status|Prefix|Key|Value|ObjectSize(Greater|Less)Than|Date|Days
      PutBucketLifecycleConfiguration ExpiredObjectDeleteMarker|NoncurrentDays|NewerNoncurrentVersions|DaysAfterInitiation
      PutBucketLifecycleConfiguration StorageClass|x-amz-transition-default-minimum-object-size
      PutObjectLockConfiguration ObjectLockEnabled|Mode|Days|Years
      PutObjectRetention Mode|RetainUntilDate
      """;

  private static S3GatewayFixture gateway;

  @BeforeAll
  static void start() throws IOException {
    gateway = new S3GatewayFixture();
    prepare("PUT /b-1", "PUT /b-1/k;;content");
  }

  @AfterAll
  static void stop() {
    gateway.close();
  }

  private static void prepare(String... requests) throws IOException {
    for (var request : requests) {
      var response = send(request);
      assertThat(response.status()).as("%s: %s", request, response.body()).isLessThan(300);
    }
  }

  /// Semicolons separate the lines of a request.
  private static Response send(String text, String... unsignedHeaders) throws IOException {
    var request = RequestSample.parse(text.replace(';', '\n'));
    var headers = new HashMap<>(Map.of("Content-Length", "" + request.body().length()));
    request.headers().stream().map(h -> h.split(": ", 2)).forEach(h -> headers.put(h[0], h[1]));
    try (var client = new RawS3Client(gateway.port).signingAllBut(unsignedHeaders)) {
      var payload = Digests.sha256Hex(request.body());
      client.send(
          client.signedHead(request.method(), request.target(), payload, headers) + request.body());
      return client.receive();
    }
  }

  private static Response sendUnsigned(String requestLine, String... rest) throws IOException {
    try (var client = new RawS3Client(gateway.port)) {
      client.send(requestLine + " HTTP/1.1\r\nHost: 127.0.0.1:" + gateway.port + "\r\n");
      client.send(String.join("\r\n", rest) + "\r\n\r\n");
      return client.receive();
    }
  }

  private static Stream<String> tableAfter(String heading) throws IOException {
    return Files.readAllLines(Path.of("docs/reference/s3.md")).stream()
        .dropWhile(line -> !line.equals(heading))
        .dropWhile(line -> !line.startsWith("|---"))
        .takeWhile(line -> line.startsWith("|"))
        .skip(1);
  }

  /// Returns the options in a table of the reference, as patterns.
  private static List<String> documented(String heading) throws IOException {
    return tableAfter(heading)
        .flatMap(row -> Pattern.compile("`(.+?)`").matcher(row).results())
        .map(match -> match.group(1).replace("*", "[\\w-]+"))
        .toList();
  }

  @Test
  void everyOptionOfTheSdkIsAppliedOrDocumented() throws Exception {
    var listed =
        String.join("|", documented("### Refused options"))
            + "|"
            + String.join("|", documented("### Ignored options"));
    var operations =
        tableAfter("## Operations")
            .flatMap(row -> Stream.of(row.split("\\|", -1)[1].strip().split(", ", -1)))
            .filter(name -> !name.matches("PostObject|Listen.*"))
            .toList();
    var options = new ArrayList<String>();
    for (var operation : operations) {
      var type = Class.forName("software.amazon.awssdk.services.s3.model." + operation + "Request");
      ((SdkPojo) type.getMethod("builder").invoke(null))
          .sdkFields().stream()
              .filter(field -> !field.location().name().endsWith("PATH"))
              .flatMap(field -> leavesOf(field, listed))
              .forEach(name -> options.add(operation + " " + name));
    }
    var applied = APPLIED.lines().map(line -> "(" + line.replace(" ", ") (") + ")").toList();
    assertThat(options)
        .hasSizeGreaterThan(300)
        .filteredOn(option -> applied.stream().noneMatch(option::matches))
        .isEmpty();
  }

  private static Stream<String> leavesOf(SdkField<?> field, String except) {
    if (field.locationName().matches(except)) {
      return Stream.of();
    }
    var list = field.getTrait(ListTrait.class);
    var structure = (list == null ? field : list.memberFieldInfo()).constructor();
    return structure == null || structure.get().sdkFields().isEmpty()
        ? Stream.of(field.locationName())
        : structure.get().sdkFields().stream().flatMap(member -> leavesOf(member, except));
  }

  static Stream<String> refusedRequests() {
    var rule =
        "PUT /b-1?lifecycle;;<LifecycleConfiguration><Rule><Status>Enabled</Status>%s</Rule></LifecycleConfiguration>";
    var expiry = "<Expiration><Days>1</Days></Expiration>";
    var encryption =
        "PUT /b-1?encryption;;<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>AES256</SSEAlgorithm>%s</ApplyServerSideEncryptionByDefault>%s</Rule></ServerSideEncryptionConfiguration>";
    var creation = "PUT /b-new;;<CreateBucketConfiguration>%s</CreateBucketConfiguration>";
    var versioning = "PUT /b-1" + VERSIONING;
    return Stream.of(
        "PUT /b-1/k;x-amz-write-offset-bytes: 7",
        "DELETE /b-1/k;x-amz-mfa: 1 2",
        "PUT /b-1/k;x-amz-server-side-encryption-aws-kms-key-id: a",
        "PUT /b-1/k;x-amz-server-side-encryption-context: e30=",
        "PUT /b-1/k;x-amz-server-side-encryption-bucket-key-enabled: true",
        "PUT /b-1/k;x-amz-object-lock-event-hold: ON",
        "PUT /b-1/k;x-amz-object-lock-event-hold-duration-days: 1",
        "POST /b-1/k?uploads;x-amz-object-lock-event-hold-duration-years: 1",
        "PUT /b-1/k?retention;;<Retention><EventHold>ON</EventHold></Retention>",
        "PUT /b-1/k?retention;;<Retention><EventHoldDuration/></Retention>",
        "PUT /b-1/k;x-amz-checksum-xxhash3: AAAAAAAAAAA=",
        "PUT /b-1/k;x-amz-meta-snowball-auto-extract: true",
        "PUT /b-1/k;x-minio-source-mtime: 2020-01-01T00:00:00Z",
        "PUT /b-1/k;" + FORCE,
        "PUT /b-1/k?x-amz-storage-class=STANDARD_IA",
        "GET /b-1/k;x-minio-extract: true",
        "GET /b-1?list-type=2;x-minio-extract: true",
        "GET /;x-minio-new-feature: on",
        "GET /b-1?qos",
        "DELETE /b-1/k?x-minio-force-delete=true",
        "DELETE /b-1/k;x-minio-force-delete: yes",
        "DELETE /b-1/k?versionId=null;" + FORCE,
        "DELETE /b-1/k;If-Match: other;" + FORCE,
        "DELETE /b-1/k;x-minio-source-replication-check: true",
        "POST /b-1?delete;;<Delete><Object><Key>k</Key></Object><DryRun>true</DryRun></Delete>",
        "POST /b-1/k?uploadId="
            + "0".repeat(32)
            + ";;<CompleteMultipartUpload><Part><ETag>a</ETag><PartNumber>1</PartNumber><ChecksumXXHASH3>a</ChecksumXXHASH3></Part></CompleteMultipartUpload>",
        "PUT /b-new;x-amz-bucket-namespace: account-regional",
        "PUT /b-new;x-amz-bucket-object-lock-enabled: Enabled",
        creation.formatted("<Location><Name>a</Name></Location>"),
        creation.formatted("<Bucket><Type>Directory</Type></Bucket>"),
        versioning.formatted("<MfaDelete>Enabled</MfaDelete>"),
        versioning.formatted("<MFADelete>Enabled</MFADelete>"),
        versioning.formatted("<ExcludedPrefixes><Prefix>tmp/</Prefix></ExcludedPrefixes>"),
        versioning.formatted("<ExcludeFolders>true</ExcludeFolders>"),
        versioning.formatted("<PurgeOnDelete>Enabled</PurgeOnDelete>"),
        rule.formatted(expiry + "<DelMarkerExpiration><Days>1</Days></DelMarkerExpiration>"),
        rule.formatted(
            "<Expiration><Days>1</Days><ExpiredObjectAllVersions>true</ExpiredObjectAllVersions></Expiration>"),
        encryption.formatted("<KMSMasterKeyID>a</KMSMasterKeyID>", ""),
        encryption.formatted(
            "",
            "<BlockedEncryptionTypes><EncryptionType>SSE-C</EncryptionType></BlockedEncryptionTypes>"),
        "PUT /b-1?notification;;<NotificationConfiguration><EventBridgeConfiguration/></NotificationConfiguration>");
  }

  @ParameterizedTest
  @MethodSource("refusedRequests")
  void refusesOptionAndChangesNothing(String request) throws IOException {
    var response = send(request);
    assertThat(response.status()).as(response.body()).isIn(400, 501);
    assertThat(send("GET /b-1/k").body()).isEqualTo("content");
  }

  @Test
  void everyOptionThatIsDocumentedAsRefusedIsTried() throws IOException {
    assertThat(documented("### Refused options"))
        .isNotEmpty()
        .allMatch(option -> refusedRequests().anyMatch(r -> r.matches(".*[<;]" + option + ".*")));
  }

  @Test
  void acceptsOptionsThatAreTurnedOff() throws IOException {
    prepare(
        "PUT /off;x-minio-force-create: true",
        "PUT /off" + VERSIONING.formatted("<ExcludeFolders>false</ExcludeFolders>"),
        "PUT /off/k;x-amz-meta-snowball-auto-extract: false",
        "GET /off/k;x-minio-extract: false",
        "DELETE /off/k;x-minio-force-delete: false");
    assertThat(listedVersions("off")).containsExactly("k", "k");
  }

  @Test
  void entryWithUnknownElementIsNotDeleted() throws IOException {
    var body = "<Delete><Object><Key>k</Key><VersionID>a</VersionID></Object></Delete>";
    assertThat(send("POST /b-1?delete;;" + body).body()).contains("<Code>NotImplemented<");
    assertThat(send("GET /b-1/k").status()).isEqualTo(200);
  }

  @Test
  void formRefusesFanOut() throws IOException {
    var fields = Map.of("key", "k", "x-minio-fanout-list", "{}");
    var body = new String(SignedForm.body(fields, new byte[1]), UTF_8);
    var response =
        sendUnsigned(
            "POST /b-1",
            "Content-Type: " + SignedForm.CONTENT_TYPE,
            "Content-Length: " + body.length(),
            "",
            body);
    assertThat(response.status()).isEqualTo(501);
  }

  private static List<String> listedVersions(String bucket) throws IOException {
    return Pattern.compile("<Key>(.*?)</Key>")
        .matcher(send("GET /" + bucket + "?versions").body())
        .results()
        .map(match -> match.group(1))
        .toList();
  }

  /// Each statement has an effect, an action and the end of a resource, and applies to everyone.
  private static void setPolicy(String bucket, String... statements) throws IOException {
    var json =
        Stream.of(statements)
            .map(statement -> (statement + " ").split(" ", -1))
            .map(words ->
                """
                {"Effect": "%s", "Principal": "*", "Action": "s3:%s", "Resource": "arn:aws:s3:::%s%s"}\
                """
                    .formatted(words[0], words[1], bucket, words[2]))
            .toList();
    prepare("PUT /" + bucket + "?policy;;{\"Statement\": " + json + "}");
  }

  @Test
  void forcedDeleteRemovesTheVersionsOfAKeyAndItsFolder() throws IOException {
    prepare("PUT /forced", "PUT /forced" + VERSIONING.formatted(""));
    for (var key : List.of("a", "a", "a-b", "a/1", "a/b/2", "a2", "c", "c/", "c/1")) {
      prepare("PUT /forced/" + key + ";;x");
    }
    prepare("DELETE /forced/a", "DELETE /forced/a;" + FORCE, "DELETE /forced/c/;" + FORCE);
    assertThat(listedVersions("forced")).containsExactly("a-b", "a2", "c");
    assertThat(send("DELETE /forced;" + FORCE).body()).contains("BucketNotEmpty");
    prepare("PUT /empty", "DELETE /empty;" + FORCE);
  }

  @Test
  void forcedDeleteIsRefusedWithObjectLock() throws IOException {
    prepare("PUT /locked;x-amz-bucket-object-lock-enabled: true", "PUT /locked/k;;x");
    assertThat(send("DELETE /locked/k;" + FORCE).status()).isEqualTo(400);
    assertThat(listedVersions("locked")).containsExactly("k");
  }

  @Test
  void forcedDeleteNeedsTheRightToListAndDeleteEveryVersion() throws IOException {
    prepare("PUT /open", "PUT /open/a/1;;x", "PUT /open/a/2;;x");
    var list = "Allow ListBucketVersions";
    var delete = "Allow DeleteObject* /*";
    for (var policy :
        List.of(
            List.of(delete),
            List.of(list, "Allow DeleteObject /*"),
            List.of(list, delete, "Deny DeleteObjectVersion /a/2"))) {
      setPolicy("open", policy.toArray(String[]::new));
      assertThat(sendUnsigned("DELETE /open/a", FORCE).status()).as("%s", policy).isEqualTo(403);
      assertThat(listedVersions("open")).hasSize(2);
    }
    setPolicy("open", list, delete);
    assertThat(sendUnsigned("DELETE /open/a", FORCE).status()).isEqualTo(204);
    assertThat(listedVersions("open")).isEmpty();
  }

  @Test
  void forcedDeleteMustBeSigned() throws IOException {
    assertThat(send("DELETE /b-1/k;" + FORCE, "x-minio-force-delete").body())
        .contains("HeadersNotSigned");
    assertThat(sendUnsigned("DELETE /b-1/k?AWSAccessKeyId=a&Expires=1&Signature=a", FORCE).body())
        .contains("HeadersNotSigned");
  }

  @ParameterizedTest
  @CsvSource({
    "k, If-None-Match: *, 412",
    "new, If-None-Match: *, 200",
    "k, If-Match: other, 412",
    "k, If-Match: 9a0364b9e99bb480dd25e1f0284c8555, 200",
    "new, If-Match: *, 404"
  })
  void conditionHoldsWhenAnUploadStarts(String key, String condition, int status)
      throws IOException {
    assertThat(send("POST /b-1/" + key + "?uploads;" + condition).status()).isEqualTo(status);
  }

  @Test
  void uploadThatAsksForAnEtagNeedsTheRightToRead() throws IOException {
    prepare("PUT /drop", "PUT /drop/k;;x");
    setPolicy("drop", "Allow PutObject /*");
    assertThat(sendUnsigned("POST /drop/k?uploads", "If-Match: *").status()).isEqualTo(200);
    assertThat(sendUnsigned("POST /drop/k?uploads", "If-Match: guess").status()).isEqualTo(403);
  }

  @Test
  void listingHasTheMetadataAndTagsThatTheCallerMayRead() throws IOException {
    prepare(
        "PUT /meta",
        "PUT /meta/a;x-amz-meta-my-color: red;x-amz-meta-no#xml: 1;x-amz-tagging: t=a%20b",
        "PUT /meta/b;x-amz-meta-my-color: blue;x-amz-tagging: t=c");
    setPolicy("meta", "Allow ListBucket*", "Allow GetObject /a", "Allow GetObjectTagging /b");
    var red = "<X-Amz-Meta-My-Color>red<";
    for (var listing : List.of("list-type=2", "versions")) {
      assertThat(send("GET /meta?metadata=true&" + listing).body())
          .contains(red, "blue", "<UserTags>t=a%20b<", "<MaxKeys>200<")
          .doesNotContain("#");
      assertThat(send("GET /meta?" + listing).body()).doesNotContain("<User");
    }
    assertThat(sendUnsigned("GET /meta?list-type=2&metadata=true", "Accept: */*").body())
        .contains(red, "t=c")
        .doesNotContain("blue", "t=a");
  }

  /// A proxy replaces the signed header with the forwarded one.
  @ParameterizedTest
  @CsvSource({
    "GET, Content-Length: 0, Via: proxy, '', 200",
    "PUT, Expect: 100-continue, Content-Length: 1, x, 200",
    "PUT, Transfer-Encoding: chunked, Content-Length: 1, x, 200",
    "GET, Content-Length: 1, Via: proxy, '', 403",
    "GET, Range: bytes=0-1, Via: proxy, '', 403",
    "PUT, Content-Length: 0, Content-Length: 1, x, 403",
    "PUT, Content-Length: 0, Transfer-Encoding: chunked, '', 403"
  })
  void signatureSurvivesOnlyTheLossOfTransferHeaders(
      String method, String signed, String forwarded, String body, int status) throws IOException {
    var header = signed.split(": ", 2);
    var path = method.equals("GET") ? "/b-1/k" : "/b-1/proxied";
    try (var client = new RawS3Client(gateway.port).signingAllBut()) {
      var head = client.signedHead(method, path, "UNSIGNED-PAYLOAD", Map.of(header[0], header[1]));
      client.send(head.replace(signed, forwarded) + body);
      assertThat(client.receive().status()).isEqualTo(status);
    }
  }

  @Test
  void presignedUrlMayLackSignedHeadersThatAreImplied() throws IOException {
    try (var presigner = gateway.presigner()) {
      var presigned =
          presigner.presignPutObject(p ->
              p.signatureDuration(Duration.ofMinutes(1))
                  .putObjectRequest(r ->
                      r.bucket("b-1")
                          .key("presigned")
                          .contentLength(0L)
                          .metadata(Map.of("a", "b"))
                          .overrideConfiguration(
                              c -> c.putRawQueryParameter("x-amz-meta-a", "b"))));
      assertThat(presigned.signedHeaders()).containsKeys("content-length", "x-amz-meta-a");
      var line = "PUT " + presigned.url().getFile();
      assertThat(sendUnsigned(line, "Content-Length: 0", "x-amz-meta-a: c").status())
          .isEqualTo(403);
      assertThat(sendUnsigned(line, "Transfer-Encoding: chunked").status()).isEqualTo(403);
      assertThat(sendUnsigned(line, "Content-Length: 0").status()).isEqualTo(200);
      assertThat(send("GET /b-1/presigned").headers()).containsEntry("x-amz-meta-a", "b");
    }
  }
}
