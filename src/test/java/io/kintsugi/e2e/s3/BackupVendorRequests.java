package io.kintsugi.e2e.s3;

import static io.kintsugi.e2e.s3.SignedBucketClient.keysOf;
import static io.kintsugi.e2e.s3.SignedBucketClient.versionsOf;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.s3.SignedBucketClient.Response;
import io.kintsugi.e2e.support.NodeS3Client;
import java.net.URLEncoder;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.stream.IntStream;

/// Checks the known requirements of backup tools that cannot be run here. `use-backup-tools.md`
/// names their sources.
final class BackupVendorRequests {
  /// The permissions that Veeam documents for an immutable repository.
  static final String VEEAM_POLICY =
      """
      {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Resource": "*", "Action": [
        "s3:ListAllMyBuckets", "s3:ListBucket", "s3:ListBucketVersions", "s3:GetBucketLocation",
        "s3:GetBucketVersioning", "s3:GetBucketObjectLockConfiguration", "s3:GetObject",
        "s3:GetObjectVersion", "s3:GetObjectRetention", "s3:GetObjectLegalHold", "s3:PutObject",
        "s3:PutObjectRetention", "s3:PutObjectLegalHold", "s3:DeleteObject", "s3:DeleteObjectVersion"
      ]}]}
      """;

  private static final String SOSAPI = ".system-d26a9498-cb7c-4a87-a44a-8ae204f5ba6c/system.xml";
  private static final String VEEAM_FOLDER = "Veeam/Backup/nightly/Clients/%7Bef498ba8%7D/";
  private static final String VERSION_ID = "x-amz-version-id";

  /// Proxmox's parser takes exactly this form, with two digits for the day.
  private static final String HTTP_DATE = "\\w{3}, \\d\\d \\w{3} \\d{4} \\d\\d:\\d\\d:\\d\\d GMT";

  private static final byte[] EMPTY = new byte[0];

  private BackupVendorRequests() {}

  static void checkVeeamSetup(SignedBucketClient s3) throws Exception {
    assertThat(s3.listBuckets().expect(200).elements("Name")).containsExactly(s3.bucket());
    s3.send("HEAD", "").expect(200);
    s3.send("GET", "?location").expect(200);
    assertThat(s3.send("GET", "?versioning").elements("Status")).containsExactly("Enabled");
    var lock = s3.send("GET", "?object-lock").expect(200);
    assertThat(lock.elements("ObjectLockEnabled")).containsExactly("Enabled");
    assertThat(lock.elements("Rule")).isEmpty();
    assertThat(s3.send("GET", SOSAPI).expect(404).elements("Code")).containsExactly("NoSuchKey");
    var folder = s3.send("PUT", "Veeam/Backup/nightly/").expect(200);
    assertThat(folder.header(VERSION_ID)).isNotIn("", "null");
    assertThat(s3.send("GET", "?delimiter=%2F&prefix=Veeam%2FBackup%2F").elements("Prefix"))
        .contains("Veeam/Backup/nightly/");
  }

  static void checkVeeamImmutability(SignedBucketClient s3) throws Exception {
    var content = NodeS3Client.randomBytes(1, 1 << 20);
    var key = VEEAM_FOLDER + "Meta/checkpoint";
    var until = Instant.now().plus(Duration.ofDays(17)).truncatedTo(ChronoUnit.SECONDS);
    var version = key + "?versionId=" + putLocked(s3, key, content, until);
    s3.send("DELETE", key).expect(204);
    s3.send("DELETE", version).expect(403);

    var later = until.plus(Duration.ofDays(10));
    s3.send("PUT", version + "&retention", retention(later)).expect(200);
    s3.send("PUT", version + "&retention", retention(later)).expect(200);
    s3.send("PUT", version + "&retention", retention(until)).expect(403);
    assertThat(s3.send("GET", version + "&retention").elements("RetainUntilDate"))
        .map(Instant::parse)
        .containsExactly(later);
    s3.send("PUT", version + "&legal-hold", "<LegalHold><Status>OFF</Status></LegalHold>")
        .expect(200);
    assertThat(s3.send("GET", version + "&legal-hold").elements("Status")).containsExactly("OFF");
    assertThat(s3.send("GET", version).expect(200).bytes()).isEqualTo(content);

    var brief = key + "?versionId=" + putLocked(s3, key, content, Instant.now().plusSeconds(5));
    await("the end of the lock")
        .atMost(Duration.ofMinutes(1))
        .pollInterval(Duration.ofMillis(500))
        .until(() -> s3.send("DELETE", brief).status() == 204);
  }

  private static String putLocked(SignedBucketClient s3, String key, byte[] content, Instant until)
      throws Exception {
    String[] lock = {
      "x-amz-object-lock-mode",
      "COMPLIANCE",
      "x-amz-object-lock-retain-until-date",
      until.toString()
    };
    return s3.send("PUT", key, content, lock).expect(200).header(VERSION_ID);
  }

  /// Veeam sends this document without a namespace.
  private static String retention(Instant until) {
    return "<Retention><Mode>COMPLIANCE</Mode><RetainUntilDate>%s</RetainUntilDate></Retention>"
        .formatted(until);
  }

  static void checkVeeamBlocks(SignedBucketClient s3) throws Exception {
    var folder = VEEAM_FOLDER + "Data/";
    var block = NodeS3Client.randomBytes(2, 2000);
    inParallel(1001, number -> s3.send("PUT", folder + number + ".blk", block).expect(200));

    var listing = "?versions&prefix=" + folder.replace("/", "%2F");
    var page = s3.send("GET", listing).expect(200);
    assertThat(page.elements("IsTruncated")).containsExactly("true");
    assertThat(s3.deleteAll(versionsOf(page)).elements("Deleted")).hasSize(1000);
    // The markers name a version that no longer exists.
    var next =
        "%s&key-marker=%s&version-id-marker=%s"
            .formatted(listing, encode(page, "NextKeyMarker"), encode(page, "NextVersionIdMarker"));
    var rest = versionsOf(s3.send("GET", next).expect(200));
    assertThat(s3.deleteAll(rest).elements("Deleted")).hasSize(1);
    assertThat(s3.send("GET", listing).expect(200).elements("Key")).isEmpty();
  }

  static void checkProxmox(SignedBucketClient s3) throws Exception {
    var buckets = s3.listBuckets().expect(200);
    assertThat(buckets.elements("Name")).containsExactly(s3.bucket());
    assertThat(buckets.elements("CreationDate")).map(Instant::parse).hasSize(1);
    s3.send("HEAD", "").expect(200);

    // Backups that run at once upload the same chunk. A refusal must arrive although the body is
    // sent without waiting for 100 Continue.
    var chunk = NodeS3Client.randomBytes(3, 4 << 20);
    var key = "store/.chunks/986f/986f6f5f";
    assertThat(inParallel(4, _ -> putNew(s3, key, chunk)))
        .map(Response::status)
        .containsOnlyOnce(200)
        .isSubsetOf(200, 409, 412);
    putNew(s3, key, NodeS3Client.randomBytes(4, 16 << 20)).expect(412);
    var read = s3.send("GET", key).expect(200);
    assertThat(read.bytes()).isEqualTo(chunk);
    for (var response : List.of(read, s3.send("HEAD", key).expect(200))) {
      assertThat(response.header("Content-Length")).isEqualTo("4194304");
      assertThat(response.header("Content-Type")).isEqualTo("application/octet-stream");
      assertThat(response.header("ETag")).isNotEmpty();
      assertThat(response.header("Last-Modified")).matches(HTTP_DATE);
      assertThat(response.header("Date")).matches(HTTP_DATE);
    }

    String[] copy = {
      "x-amz-copy-source", s3.bucket() + "/" + key,
      "x-amz-metadata-directive", "REPLACE",
      "Content-Type", "application/octet-stream"
    };
    var copied = s3.send("PUT", key + ".0.bad", EMPTY, copy).expect(200);
    assertThat(copied.elements("ETag")).hasSize(1);
    assertThat(copied.elements("LastModified")).map(Instant::parse).hasSize(1);
    s3.send("DELETE", key).expect(204);
    s3.send("HEAD", key).expect(404);
    assertThat(s3.send("GET", key + ".0.bad").bytes()).isEqualTo(chunk);

    for (var name : List.of(".protected", "index.json.blob", "drive-scsi0.img.fidx")) {
      var stored = putNew(s3, "store/.cnt/vm/100/2027-01-02T03%3A00%3A00Z/" + name, EMPTY);
      assertThat(stored.expect(200).header("ETag")).isNotEmpty();
      assertThat(stored.body()).isEmpty();
    }
    // It deletes each page before it asks for the next.
    var listing = "?list-type=2&max-keys=3&prefix=store%2F";
    var page = s3.send("GET", listing).expect(200);
    assertThat(page.elements("LastModified")).map(Instant::parse).hasSize(3);
    assertThat(page.elements("ETag")).hasSize(3);
    assertThat(page.elements("Size")).containsExactly("4194304", "0", "0");
    assertThat(s3.deleteAll(keysOf(page)).elements("Deleted")).hasSize(3);
    var next = listing + "&continuation-token=" + encode(page, "NextContinuationToken");
    assertThat(s3.deleteAll(keysOf(s3.send("GET", next))).elements("Deleted")).hasSize(1);
    assertThat(s3.send("GET", listing).expect(200).elements("Key")).isEmpty();
  }

  private static Response putNew(SignedBucketClient s3, String key, byte[] body) throws Exception {
    return s3.send(
        "PUT", key, body, "Content-Type", "application/octet-stream", "If-None-Match", "*");
  }

  static void checkHyperBackup(SignedBucketClient s3) throws Exception {
    assertThat(s3.listBuckets().expect(200).elements("Name")).containsExactly(s3.bucket());
    for (var key : List.of("NAS_1.hbk/", "NAS_1.hbk/Control/%40writer/seq_mapping.temp")) {
      var content = key.endsWith("/") ? EMPTY : NodeS3Client.randomBytes(5, 300_000);
      var etag = s3.send("PUT", key, content).expect(200).header("ETag");
      assertThat(etag).matches("\"[0-9a-f]{32}\"");
      assertThat(s3.send("HEAD", key).expect(200).header("ETag")).isEqualTo(etag);
      assertThat(s3.send("GET", "").elements("ETag"))
          .anyMatch(tag -> tag.contains(etag.substring(1, 33)));
      assertThat(s3.send("GET", key).expect(200).bytes()).isEqualTo(content);
    }
  }

  private static String encode(Response response, String element) {
    return URLEncoder.encode(response.elements(element).getFirst(), UTF_8);
  }

  private interface NumberedRequest {
    Response send(int number) throws Exception;
  }

  private static List<Response> inParallel(int count, NumberedRequest request) throws Exception {
    var requests =
        IntStream.range(0, count).<Callable<Response>>mapToObj(i -> () -> request.send(i)).toList();
    var responses = new ArrayList<Response>();
    try (var threads = Executors.newFixedThreadPool(16)) {
      for (var response : threads.invokeAll(requests)) {
        responses.add(response.get());
      }
    }
    return responses;
  }
}
