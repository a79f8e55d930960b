package io.kintsugi.e2e.s3;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.common.checksum.RunningChecksum;
import io.kintsugi.contract.model.checksum.ChecksumAlgorithm;
import io.kintsugi.contract.model.checksum.ChecksumType;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RandomLifecycleRules;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.e2e.support.SharedNode;
import io.kintsugi.gateway.s3.RawS3Client;
import io.kintsugi.gateway.s3.RawS3Client.Response;
import io.kintsugi.gateway.s3.S3FakeStorage;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;
import software.amazon.awssdk.services.s3.model.ChecksumMode;
import software.amazon.awssdk.services.s3.model.ObjectAttributes;

/// Tests checksums, conditions and request options on the wire against a real node (F6).
@ExtendWith(NodeLogs.class)
@Tag("smoke")
class S3ProtocolIT {
  private static final String FIRST_PART = "a".repeat(5 << 20);
  private static final String MODE = "x-amz-checksum-mode: ENABLED";
  private static final String CRC32 = "x-amz-checksum-crc32";
  private static final String OLD_DATE = "Thu, 01 Jan 2015 00:00:00 GMT";

  private static RunningNode node;
  private static NodeS3Client sdk;

  @BeforeAll
  static void createBucket() throws IOException {
    node = SharedNode.get();
    sdk = new NodeS3Client(node.s3Url());
    sdk.createBucket("plain");
    sdk.createBucket("plain-copies");
    ok("PUT /plain/source", "0123456789");
  }

  @AfterAll
  static void closeClient() {
    sdk.close();
  }

  /// Streams hide a failure of the cached path, so only its counter shows that it works.
  @Test
  void repeatedDownloadIsServedFromThePageCache() throws IOException {
    assumeThat(Files.getFileStore(node.data()).type()).isIn("ext4", "xfs", "btrfs");
    var body = NodeS3Client.randomBytes(1, 3 << 20);
    sdk.createBucket("warm");
    sdk.put("warm", "k", body);

    await()
        .atMost(Duration.ofSeconds(30))
        .untilAsserted(() -> {
          assertThat(sdk.get("warm", "k")).isEqualTo(body);
          assertThat(node.rest().text("/metrics/prometheus"))
              .containsPattern("kintsugi_object_cached_reads_total\\{.*result=\"hit\"");
        });
  }

  /// Sends `METHOD target` with headers of the form `name: value`.
  private static Response send(String request, String body, String... headerLines)
      throws IOException {
    var headers = new LinkedHashMap<String, String>();
    for (var line : headerLines) {
      var header = line.split(": ", 2);
      headers.put(header[0], header[1]);
    }
    headers.put("Content-Length", Integer.toString(body.length()));
    var line = request.split(" ", 2);
    try (var client = new RawS3Client(URI.create(node.s3Url()).getPort())) {
      client.send(client.signedHead(line[0], line[1], Digests.sha256Hex(body), headers) + body);
      return client.receive(line[0].equals("HEAD"));
    }
  }

  private static Response ok(String request, String body, String... headers) throws IOException {
    var response = send(request, body, headers);
    assertThat(response.status()).as("%s: %s", request, response.body()).isBetween(200, 206);
    return response;
  }

  private static void assertError(Response response, int status, String code) {
    assertThat(response.status() + " " + elements(response, "Code"))
        .as(response.body())
        .isEqualTo(status + " [" + code + "]");
  }

  private static List<String> elements(Response response, String name) {
    return Pattern.compile("<" + name + ">([^<]*)<")
        .matcher(response.body())
        .results()
        .map(match -> match.group(1))
        .toList();
  }

  private static String checksum(ChecksumAlgorithm algorithm, byte[]... pieces) {
    var checksum = RunningChecksum.of(algorithm);
    for (var piece : pieces) {
      checksum.update(piece, 0, piece.length);
    }
    return Base64.getEncoder().encodeToString(checksum.value());
  }

  private static String checksum(ChecksumAlgorithm algorithm, String text) {
    return checksum(algorithm, text.getBytes(US_ASCII));
  }

  /// Returns the target of the requests on the new upload.
  private static String createUpload(String path, String... headers) throws IOException {
    return path
        + "?uploadId="
        + elements(ok("POST " + path + "?uploads", "", headers), "UploadId").getFirst();
  }

  private static String part(int number, String body, String extraXml) {
    var etag = S3FakeStorage.md5(body.getBytes(US_ASCII));
    return "<Part><PartNumber>%d</PartNumber><ETag>%s</ETag>%s</Part>"
        .formatted(number, etag, extraXml);
  }

  private static String part(
      int number, String body, ChecksumAlgorithm algorithm, String checksum) {
    return part(
        number, body, "<%s>%s</%s>".formatted(algorithm.element(), checksum, algorithm.element()));
  }

  private static Response complete(String upload, String parts, String... headers)
      throws IOException {
    return send(
        "POST " + upload,
        "<CompleteMultipartUpload>" + parts + "</CompleteMultipartUpload>",
        headers);
  }

  private static void setVersioning(String bucket, String status) throws IOException {
    ok(
        "PUT /" + bucket + "?versioning",
        "<VersioningConfiguration><Status>" + status + "</Status></VersioningConfiguration>");
  }

  @ParameterizedTest
  @CsvSource({"4, false", "4, true", "3000000, false", "3000000, true"})
  void wrongContentMd5ChangesNothing(int sizeBytes, boolean encrypted) throws IOException {
    var path = "/plain/md5-" + sizeBytes + encrypted;
    var encryption = encrypted ? "x-amz-server-side-encryption: AES256" : "x-amz-meta-sse: no";
    var body = "a".repeat(sizeBytes);
    var damaged = "b" + body.substring(1);
    var md5 = "Content-MD5: " + checksum(ChecksumAlgorithm.MD5, body);

    var etag = ok("PUT " + path, body, md5, encryption).headers().get("etag");
    assertError(send("PUT " + path, damaged, md5, encryption), 400, "BadDigest");
    assertThat(ok("HEAD " + path, "").headers().get("etag")).isNotNull().isEqualTo(etag);

    var upload = createUpload(path, encryption);
    ok("PUT " + upload + "&partNumber=1", body, md5);
    assertError(send("PUT " + upload + "&partNumber=1", damaged, md5), 400, "BadDigest");
    assertThat(complete(upload, part(1, body, "")).status()).isEqualTo(200);
    assertThat(ok("GET " + path, "", "Range: bytes=0-1").body()).isEqualTo("aa");
  }

  @ParameterizedTest
  @EnumSource
  void storesChecksumFromHeader(ChecksumAlgorithm algorithm) throws IOException {
    var value = checksum(algorithm, "data");
    var path = "/plain/" + algorithm;
    assertError(send("PUT " + path, "date", algorithm.header() + ": " + value), 400, "BadDigest");
    var expected = Map.of(algorithm.header(), value, "x-amz-checksum-type", "FULL_OBJECT");
    assertThat(ok("PUT " + path, "data", algorithm.header() + ": " + value).headers())
        .containsAllEntriesOf(expected);
    assertThat(ok("GET " + path, "", MODE).headers()).containsAllEntriesOf(expected);
    assertThat(ok("GET " + path, "", MODE, "Range: bytes=0-").headers())
        .containsAllEntriesOf(expected);
    assertThat(ok("GET " + path, "", MODE, "Range: bytes=1-").headers())
        .doesNotContainKey(algorithm.header());
    assertThat(ok("HEAD " + path, "").headers()).doesNotContainKey(algorithm.header());
  }

  @Test
  void storesChecksumFromTrailer() {
    var body = NodeS3Client.randomBytes(1, 300_000);
    sdk.put("plain", "trailer", body);
    var head =
        sdk.client()
            .headObject(b -> b.bucket("plain").key("trailer").checksumMode(ChecksumMode.ENABLED));
    assertThat(head.checksumCRC32()).isEqualTo(checksum(ChecksumAlgorithm.CRC32, body));
  }

  @ParameterizedTest
  @CsvSource({
    "CRC32, FULL_OBJECT",
    "CRC64NVME, FULL_OBJECT",
    "CRC32C, COMPOSITE",
    "SHA256, COMPOSITE"
  })
  void verifiesAndReturnsMultipartChecksums(ChecksumAlgorithm algorithm, ChecksumType type)
      throws IOException {
    var key = "multipart-" + algorithm;
    var path = "/plain/" + key;
    var header = algorithm.header();
    var first = checksum(algorithm, FIRST_PART);
    var second = checksum(algorithm, "234");
    var decoder = Base64.getDecoder();
    var whole = checksum(algorithm, FIRST_PART + "234");
    var expected =
        type == ChecksumType.FULL_OBJECT
            ? whole
            : checksum(algorithm, decoder.decode(first), decoder.decode(second)) + "-2";

    var upload =
        createUpload(
            path, "x-amz-checksum-algorithm: " + algorithm, "x-amz-checksum-type: " + type);
    ok("PUT " + upload + "&partNumber=1", FIRST_PART, header + ": " + first);
    var copied =
        ok(
            "PUT " + upload + "&partNumber=2",
            "",
            "x-amz-copy-source: plain/source",
            "x-amz-copy-source-range: bytes=2-4");
    assertThat(elements(copied, algorithm.element())).containsExactly(second);
    var listed = ok("GET " + upload, "");
    assertThat(elements(listed, algorithm.element())).containsExactly(first, second);
    assertThat(elements(listed, "ChecksumType")).containsExactly(type.name());
    assertThat(elements(ok("GET /plain?uploads&prefix=" + key, ""), "ChecksumAlgorithm"))
        .containsExactly(algorithm.name());

    var parts = part(1, FIRST_PART, algorithm, first) + part(2, "234", algorithm, second);
    var otherType = type == ChecksumType.COMPOSITE ? "FULL_OBJECT" : "COMPOSITE";
    assertError(complete(upload, parts, header + ": " + first), 400, "BadDigest");
    assertError(complete(upload, parts, "x-amz-checksum-type: " + otherType), 400, "BadDigest");
    assertError(complete(upload, parts, "x-amz-mp-object-size: 3"), 400, "InvalidRequest");
    assertError(complete(upload, parts.replace(second, first)), 400, "InvalidPart");
    for (int attempt = 0; attempt < 2; attempt++) {
      assertThat(elements(complete(upload, parts, header + ": " + expected), algorithm.element()))
          .containsExactly(expected);
    }
    assertError(complete(upload, parts, header + ": " + first), 400, "BadDigest");

    assertThat(ok("HEAD " + path, "", MODE).headers())
        .containsEntry(header, expected)
        .containsEntry("x-amz-checksum-type", type.name())
        .doesNotContainKey("x-amz-checksum-algorithm");
    assertThat(ok("GET " + path + "?partNumber=2", "", MODE).headers())
        .containsEntry(header, second)
        .containsEntry("x-amz-mp-parts-count", "2");
    var page =
        ok(
            "GET " + path + "?attributes",
            "",
            "x-amz-object-attributes: ObjectParts",
            "x-amz-max-parts: 1");
    assertThat(page.body())
        .contains(first, "<IsTruncated>true<", "<NextPartNumberMarker>1<")
        .doesNotContain(second, "ETag");
    var rest =
        sdk.client()
            .getObjectAttributes(b ->
                b.bucket("plain")
                    .key(key)
                    .partNumberMarker(1)
                    .objectAttributes(ObjectAttributes.OBJECT_PARTS, ObjectAttributes.CHECKSUM));
    assertThat(rest.checksum().checksumTypeAsString()).isEqualTo(type.name());
    assertThat(rest.objectParts().totalPartsCount()).isEqualTo(2);
    assertThat(rest.objectParts().parts())
        .singleElement()
        .satisfies(part -> {
          assertThat(part.size()).isEqualTo(3);
          assertThat(part.getValueForField(algorithm.element(), String.class)).contains(second);
        });
    var source = "x-amz-copy-source: " + path;
    assertThat(elements(ok("PUT " + path + "-copy", "", source), algorithm.element()))
        .as("a shared copy keeps the parts")
        .containsExactly(expected);
    assertThat(elements(ok("PUT /plain-copies/" + key, "", source), algorithm.element()))
        .containsExactly(whole);
  }

  @Test
  void partsGetTheAlgorithmOfTheirUpload() throws IOException {
    var upload = createUpload("/plain/computed", "x-amz-checksum-algorithm: sha1");
    var crc = CRC32 + ": " + checksum(ChecksumAlgorithm.CRC32, "x");
    assertError(send("PUT " + upload + "&partNumber=1", "x", crc), 400, "InvalidRequest");
    var sha1 = checksum(ChecksumAlgorithm.SHA1, "x");
    assertThat(ok("PUT " + upload + "&partNumber=1", "x").headers())
        .containsEntry("x-amz-checksum-sha1", sha1);
    assertError(complete(upload, part(1, "x", "")), 400, "InvalidRequest");
    assertThat(complete(upload, part(1, "x", ChecksumAlgorithm.SHA1, sha1)).status())
        .isEqualTo(200);
  }

  @Test
  void completionNeverAcceptsChecksumThatItCannotVerify() throws IOException {
    var upload = createUpload("/plain/undeclared");
    var crc = CRC32 + ": " + checksum(ChecksumAlgorithm.CRC32, "x");
    ok("PUT " + upload + "&partNumber=1", "x");
    assertError(complete(upload, part(1, "x", ""), crc), 400, "InvalidRequest");
    ok("PUT " + upload + "&partNumber=1", "x", crc);
    assertError(complete(upload, part(1, "x", ""), CRC32 + ": AAAAAA=="), 400, "BadDigest");
    assertThat(complete(upload, part(1, "x", ""), crc).status()).isEqualTo(200);
  }

  @Test
  void copyKeepsOrRecomputesChecksum() throws IOException {
    var crc = checksum(ChecksumAlgorithm.CRC32, "data");
    var source = "x-amz-copy-source: plain/summed";
    ok("PUT /plain/summed", "data", CRC32 + ": " + crc);
    assertThat(
            elements(
                ok("PUT /plain/kept", "", source, "x-amz-metadata-directive: REPLACE"),
                "ChecksumCRC32"))
        .containsExactly(crc);
    ok("PUT /plain/summed", "", source, "x-amz-checksum-algorithm: SHA256");
    assertThat(ok("HEAD /plain/summed", "", MODE).headers())
        .containsEntry("x-amz-checksum-sha256", checksum(ChecksumAlgorithm.SHA256, "data"))
        .doesNotContainKey(CRC32);
  }

  @Test
  void storesStorageClassAndRedirectButDoesNotCopyThem() throws IOException {
    var storageClass = "x-amz-storage-class";
    var redirect = "x-amz-website-redirect-location";
    var source = "x-amz-copy-source: plain/class/a";
    ok(
        "PUT /plain/class/a",
        "x",
        storageClass + ": STANDARD_IA",
        redirect + ": /b",
        "Content-Encoding: gzip, aws-chunked");
    ok("PUT /plain/class/b", "", source);
    assertThat(ok("HEAD /plain/class/a", "").headers())
        .containsEntry(storageClass, "STANDARD_IA")
        .containsEntry(redirect, "/b");
    assertThat(ok("HEAD /plain/class/b", "").headers())
        .doesNotContainKeys(storageClass, redirect)
        .containsEntry("content-encoding", "gzip");
    for (var listing : List.of("list-type=2", "delimiter=/", "versions")) {
      assertThat(elements(ok("GET /plain?prefix=class/&" + listing, ""), "StorageClass"))
          .containsExactly("STANDARD_IA", "STANDARD");
    }
    ok("PUT /plain/class/a", "", source, storageClass + ": STANDARD");
    assertThat(ok("HEAD /plain/class/a", "").headers()).doesNotContainKey(storageClass);
  }

  @Test
  void listsBucketsByPrefixRegionAndPage() throws IOException {
    for (var name : List.of("paged-c", "paged-a", "paged-b")) {
      sdk.createBucket(name);
    }
    var pages =
        sdk.client()
            .listBucketsPaginator(b -> b.prefix("paged-").maxBuckets(2).bucketRegion("us-east-1"));
    assertThat(
            pages.stream()
                .map(page ->
                    page.buckets().stream().map(b -> b.name() + " " + b.bucketRegion()).toList()))
        .containsExactly(
            List.of("paged-a us-east-1", "paged-b us-east-1"), List.of("paged-c us-east-1"));
    assertThat(elements(ok("GET /?bucket-region=eu-west-1", ""), "Name")).isEmpty();
  }

  @Test
  void ifMatchOnAbsentKeyIsNoSuchKey() throws IOException {
    var match = "If-Match: *";
    assertError(send("PUT /plain/absent", "x", match), 404, "NoSuchKey");
    assertError(
        send("PUT /plain/absent", "", match, "x-amz-copy-source: plain/source"), 404, "NoSuchKey");
    assertError(send("DELETE /plain/absent", "", match), 404, "NoSuchKey");
    var upload = createUpload("/plain/absent");
    ok("PUT " + upload + "&partNumber=1", "x");
    assertError(complete(upload, part(1, "x", ""), match), 404, "NoSuchKey");
    assertError(send("PUT /plain/source", "x", "If-Match: \"other\""), 412, "PreconditionFailed");
  }

  @Test
  void deletesOnlyIfAllConditionsHold() throws IOException {
    var delete = "DELETE /plain/guarded";
    ok("PUT /plain/guarded", "12345");
    var time =
        "x-amz-if-match-last-modified-time: "
            + ok("HEAD /plain/guarded", "").headers().get("last-modified");
    assertError(send(delete, "", time, "x-amz-if-match-size: 4"), 412, "PreconditionFailed");
    assertError(
        send(delete, "", "If-Match: *", "x-amz-if-match-last-modified-time: " + OLD_DATE),
        412,
        "PreconditionFailed");
    ok(delete, "", "If-Match: *", time, "x-amz-if-match-size: 5");
    assertThat(send("HEAD /plain/guarded", "").status()).isEqualTo(404);
    ok(delete, "", "x-amz-if-match-size: 4");

    for (var key : List.of("a", "b", "c")) {
      ok("PUT /plain/many-" + key, "12345");
    }
    var result =
        ok(
            "POST /plain?delete",
            """
            <Delete><Object><Key>many-a</Key><Size>5</Size><ETag>*</ETag></Object>
            <Object><Key>many-b</Key><Size>6</Size></Object>
            <Object><Key>many-c</Key><LastModifiedTime>%s</LastModifiedTime></Object>
            <Object><Key>many-d</Key><ETag>*</ETag></Object></Delete>
            """
                .formatted(OLD_DATE));
    assertThat(elements(result, "Code"))
        .containsExactly("PreconditionFailed", "PreconditionFailed", "NoSuchKey");
    assertThat(elements(ok("GET /plain?prefix=many-", ""), "Key"))
        .containsExactly("many-b", "many-c");
  }

  @Test
  void conditionsAndReadsDistinguishVersionsAndDeleteMarkers() throws IOException {
    sdk.createBucket("versioned");
    setVersioning("versioned", "Enabled");
    var version = "/versioned/k?versionId=";
    var old = version + ok("PUT /versioned/k", "1").headers().get("x-amz-version-id");
    ok("PUT /versioned/k", "22");
    assertError(send("DELETE " + old, "", "x-amz-if-match-size: 2"), 412, "PreconditionFailed");
    ok("DELETE " + old, "", "x-amz-if-match-size: 1");
    assertThat(send("GET " + old, "").body()).contains("NoSuchVersion", "<Key>k<", "<VersionId>");
    var marker = ok("DELETE /versioned/k", "", "If-Match: *").headers().get("x-amz-version-id");
    assertError(send("DELETE /versioned/k", "", "If-Match: *"), 412, "PreconditionFailed");
    assertError(send("PUT /versioned/k", "x", "If-Match: *"), 404, "NoSuchKey");
    var read = send("GET " + version + marker, "");
    assertError(read, 405, "MethodNotAllowed");
    assertThat(read.headers())
        .containsEntry("x-amz-delete-marker", "true")
        .containsKeys("last-modified", "allow");

    setVersioning("versioned", "Suspended");
    assertThat(ok("PUT /versioned/k", "x").headers()).doesNotContainKey("x-amz-version-id");
    assertThat(ok("PUT /versioned/l", "", "x-amz-copy-source: versioned/k").headers())
        .doesNotContainKey("x-amz-version-id");
    assertThat(ok("HEAD /versioned/k", "").headers()).containsEntry("x-amz-version-id", "null");
  }

  @Test
  void abortsOnlyTheUploadInitiatedAtTheGivenTime() throws IOException {
    var upload = createUpload("/plain/aborted");
    var header = "x-amz-if-match-initiated-time: ";
    assertError(send("DELETE " + upload, "", header + OLD_DATE), 412, "PreconditionFailed");
    var initiated = elements(ok("GET /plain?uploads&prefix=aborted", ""), "Initiated").getFirst();
    ok("DELETE " + upload, "", header + initiated);
    assertError(send("GET " + upload, ""), 404, "NoSuchUpload");
    ok("DELETE " + upload, "", header + OLD_DATE);
  }

  @Test
  void rangeMayEndAtTheLargestLong() throws IOException {
    assertThat(ok("GET /plain/source", "", "Range: bytes=7-" + Long.MAX_VALUE).body())
        .isEqualTo("789");
  }

  @Test
  void healthProbesOfMinioPass() throws IOException {
    for (var probe :
        List.of("live", "ready", "cluster", "cluster/read", "cluster?maintenance=true")) {
      try (var client = new RawS3Client(URI.create(node.s3Url()).getPort())) {
        client.send("GET /minio/health/" + probe + " HTTP/1.1\r\nHost: storage\r\n\r\n");
        assertThat(client.receive().status()).as(probe).isEqualTo(probe.contains("?") ? 412 : 200);
      }
    }
  }

  @Test
  void lifecycleReadsBackAsSentUntilItsRulesChange() throws Exception {
    var header = "x-amz-transition-default-minimum-object-size";
    var rule =
        "<Rule><ID>a</ID><Filter></Filter><Expiration><Days>9</Days></Expiration><Status>Enabled</Status></Rule>";
    var document = "<LifecycleConfiguration>" + rule + "</LifecycleConfiguration>";
    ok("PUT /declared", "");
    assertError(send("PUT /declared?lifecycle", document, header + ": 1"), 400, "InvalidArgument");
    ok("PUT /declared?lifecycle", document, header + ": varies_by_storage_class");
    var path = "/admin/policy/retention/buckets/declared";
    node.rest().put(path, node.rest().get(path).toString());
    var read = ok("GET /declared?lifecycle", "");
    assertThat(read.body()).contains(rule);
    assertThat(read.headers()).containsEntry(header, "varies_by_storage_class");

    node.rest().put(path, node.rest().get(path).toString().replace("9d", "8d"));
    read = ok("GET /declared?lifecycle", "");
    assertThat(elements(read, "Days")).containsExactly("8");
    assertThat(read.headers()).containsEntry(header, "all_storage_classes_128K");
  }

  /// Adds random rules through both APIs. No addition changes the other rules, and writing back
  /// what either API has returned changes nothing in either.
  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3})
  void lifecycleRulesSurviveEditsOfOthersAndWritingBack(long seed) throws Exception {
    var random = new Random(seed);
    var lifecycle = " /round-trip-" + seed + "?lifecycle";
    var path = "/admin/policy/retention/buckets/round-trip-" + seed;
    var rest = node.rest();
    ok("PUT /round-trip-" + seed, "");
    var shown = "";
    for (int i = 0; i < 10; i++) {
      var before = rest.get(path).path("rules").valueStream().map(Object::toString).toList();
      var expected = shown;
      if (random.nextBoolean()) {
        expected += RandomLifecycleRules.xml("r" + i, random);
        ok("PUT" + lifecycle, "<LifecycleConfiguration>" + expected + "</LifecycleConfiguration>");
      } else {
        var rules = new ArrayList<>(before);
        rules.add(RandomLifecycleRules.json("r" + i, random));
        rest.put(path, "{\"rules\":" + rules + "}");
      }
      var xml = readAscii(lifecycle);
      var policy = rest.get(path);
      shown = xml.substring(xml.indexOf("<Rule>"), xml.indexOf("</LifecycleConfiguration>"));
      assertThat(shown).startsWith(expected);
      assertThat(policy.path("rules").valueStream().limit(i).map(Object::toString))
          .containsExactlyElementsOf(before);

      if (random.nextBoolean()) {
        ok("PUT" + lifecycle, xml);
      } else {
        rest.put(path, policy.toString());
      }
      assertThat(readAscii(lifecycle)).isEqualTo(xml);
      assertThat(rest.get(path).toString()).endsWith("\"rules\":" + policy.path("rules") + "}");
    }
  }

  /// The raw client sends only ASCII, and S3 shows a control character as U+FFFD.
  private static String readAscii(String target) throws IOException {
    return ok("GET" + target, "").body().replaceAll("[^\\p{ASCII}]+", "&#xFFFD;");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          GET /?max-buckets=0 | | 400 | InvalidArgument
          GET /?continuation-token=* | | 400 | InvalidArgument
          PUT /name--x-s3 | | 400 | InvalidBucketName
          PUT /regional | x-amz-bucket-namespace: account-regional | 501 | NotImplemented
          GET /plain?abac | | 501 | NotImplemented
          DELETE /plain?unknown | | 501 | NotImplemented
          DELETE /plain/source?unknown | | 501 | NotImplemented
          GET /plain?list-type=3 | | 400 | InvalidArgument
          GET /plain?max-keys=-1 | | 400 | InvalidArgument
          POST /plain/k | | 405 | MethodNotAllowed
          PUT /plain/k?versionId=null | | 400 | InvalidArgument
          PUT /plain/k?partNumber=1 | | 400 | InvalidArgument
          PUT /plain/k | x-amz-storage-class: GLACIER | 400 | InvalidStorageClass
          PUT /plain/k | x-amz-website-redirect-location: b | 400 | InvalidRedirectLocation
          PUT /plain/k | x-amz-write-offset-bytes: 0 | 501 | NotImplemented
          PUT /plain/k | x-amz-if-match-size: 0 | 501 | NotImplemented
          PUT /plain/k | x-amz-checksum-xxhash64: AAAAAAAAAAA= | 400 | InvalidRequest
          PUT /plain/k | x-amz-copy-source: plain/source?versionId= | 400 | InvalidArgument
          PUT /plain/k | x-amz-copy-source: plain/source;x-amz-copy-source-range: bytes=0-1 | 400 | InvalidArgument
          PUT /plain/source | x-amz-copy-source: plain/source | 400 | InvalidRequest
          POST /plain/k?uploads | x-amz-checksum-type: COMPOSITE | 400 | InvalidRequest
          POST /plain/k?uploads | x-amz-checksum-algorithm: CRC16 | 400 | InvalidRequest
          POST /plain/k?uploads | x-amz-checksum-algorithm: SHA1;x-amz-checksum-type: FULL_OBJECT | 400 | InvalidRequest
          POST /plain/k?uploads | x-amz-checksum-algorithm: CRC64NVME;x-amz-checksum-type: COMPOSITE | 400 | InvalidRequest
          GET /plain/source?partNumber=1 | Range: bytes=0-1 | 400 | InvalidRequest
          GET /plain/source?partNumber=2 | | 416 | InvalidPartNumber
          GET /plain/source?attributes | | 400 | InvalidRequest
          GET /plain/source?attributes | x-amz-object-attributes: Color | 400 | InvalidArgument
          GET /plain/source?attributes | x-amz-object-attributes: ETag;If-Match: other | 412 | PreconditionFailed
          DELETE /plain/source | x-amz-mfa: 1 2 | 501 | NotImplemented
          DELETE /plain/source | x-amz-if-match-size: big | 400 | InvalidArgument
          DELETE /plain/source | x-amz-if-match-last-modified-time: now | 400 | InvalidArgument
          """)
  void refusesOptionThatCannotTakeEffect(
      String request, @Nullable String headers, int status, String code) throws IOException {
    assertError(
        send(request, "", headers == null ? new String[0] : headers.split(";", -1)), status, code);
  }
}
