package io.kintsugi.e2e.support;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.e2e.support.ExpectedObjects.Content;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.Stream;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.BucketVersioningStatus;
import software.amazon.awssdk.services.s3.model.CompletedPart;

/// Model of a versioned bucket, with delete markers and multipart uploads that stay open across
/// other operations.
public final class ExpectedVersions {
  public static final String BUCKET = "versioned";

  private static final int MIN_PART_BYTES = 5 << 20;
  private static final List<String> KEYS = List.of("report", "report/draft", "../up");

  /// A version, or a delete marker if it has no content.
  public record Version(String key, String id, Content content) {}

  private record Upload(String key, String id, Content content, CompletedPart firstPart) {}

  /// From oldest to newest.
  private final List<Version> versions = new ArrayList<>();

  private final Map<String, Upload> uploads = new LinkedHashMap<>();

  public List<Version> versions() {
    return List.copyOf(versions);
  }

  /// Enables versioning, and leaves one upload completed and another open.
  public void populate(S3Client s3, Random random) {
    s3.putBucketVersioning(request ->
        request
            .bucket(BUCKET)
            .versioningConfiguration(config -> config.status(BucketVersioningStatus.ENABLED)));
    continueUpload(s3, KEYS.getFirst(), random);
    continueUpload(s3, KEYS.getFirst(), random);
    continueUpload(s3, KEYS.getLast(), random);
  }

  /// Makes one random change and describes it.
  public String change(S3Client s3, Random random) {
    var key = KEYS.get(random.nextInt(KEYS.size()));
    int choice = random.nextInt(8);
    if (choice == 0) {
      return continueUpload(s3, key, random);
    }
    if (choice == 1 && uploads.containsKey(key)) {
      var id = uploads.remove(key).id();
      s3.abortMultipartUpload(request -> request.bucket(BUCKET).key(key).uploadId(id));
      return "abort upload " + key;
    }
    if (choice == 2 && !versions.isEmpty()) {
      var version = versions.remove(random.nextInt(versions.size()));
      s3.deleteObject(request -> request.bucket(BUCKET).key(version.key()).versionId(version.id()));
      return "delete a version of " + version.key();
    }
    if (choice == 3) {
      var id = s3.deleteObject(request -> request.bucket(BUCKET).key(key)).versionId();
      versions.add(new Version(key, id, Content.NONE));
      return "delete marker " + key;
    }
    var sources = versions.stream().filter(version -> !version.content().isNone()).toList();
    if (choice >= 6 && !sources.isEmpty()) {
      return copy(s3, sources.get(random.nextInt(sources.size())), key);
    }
    var content = new Content(random.nextInt(), List.of(random.nextBoolean() ? 900 : 200_000));
    var put =
        s3.putObject(
            request -> request.bucket(BUCKET).key(key), RequestBody.fromBytes(content.bytes()));
    versions.add(new Version(key, put.versionId(), content));
    return "new version " + key;
  }

  private String copy(S3Client s3, Version source, String key) {
    var copied =
        s3.copyObject(request ->
            request
                .sourceBucket(BUCKET)
                .sourceKey(source.key())
                .sourceVersionId(source.id())
                .destinationBucket(BUCKET)
                .destinationKey(key)
                .metadataDirective("REPLACE"));
    versions.add(new Version(key, copied.versionId(), source.content()));
    return "copy a version of %s to %s".formatted(source.key(), key);
  }

  /// Starts an upload with its first part, or completes the open one with a second.
  private String continueUpload(S3Client s3, String key, Random random) {
    var open = uploads.remove(key);
    if (open == null) {
      var content =
          new Content(random.nextInt(), List.of(MIN_PART_BYTES, 1 + random.nextInt(200_000)));
      var id = s3.createMultipartUpload(request -> request.bucket(BUCKET).key(key)).uploadId();
      uploads.put(key, new Upload(key, id, content, uploadPart(s3, key, id, content, 1)));
      return "start upload " + key;
    }
    var lastPart = uploadPart(s3, key, open.id(), open.content(), 2);
    var completed =
        s3.completeMultipartUpload(request ->
            request
                .bucket(BUCKET)
                .key(key)
                .uploadId(open.id())
                .multipartUpload(upload -> upload.parts(open.firstPart(), lastPart)));
    versions.add(new Version(key, completed.versionId(), open.content()));
    return "complete upload " + key;
  }

  private static CompletedPart uploadPart(
      S3Client s3, String key, String id, Content content, int number) {
    var part =
        s3.uploadPart(
            request -> request.bucket(BUCKET).key(key).uploadId(id).partNumber(number),
            RequestBody.fromBytes(content.part(number - 1)));
    return CompletedPart.builder().partNumber(number).eTag(part.eTag()).build();
  }

  public void completeUploads(S3Client s3, Random random) {
    List.copyOf(uploads.keySet()).forEach(key -> continueUpload(s3, key, random));
  }

  /// Returns the id of the newest version or delete marker of each key.
  public Map<String, String> latestIds() {
    var latest = new TreeMap<String, String>();
    versions.forEach(version -> latest.put(version.key(), version.id()));
    return latest;
  }

  public void assertMatches(S3Client s3) {
    var listing = s3.listObjectVersions(request -> request.bucket(BUCKET));
    var listed =
        Stream.concat(
            listing.versions().stream().map(one -> one.versionId() + " " + one.isLatest()),
            listing.deleteMarkers().stream().map(one -> one.versionId() + " " + one.isLatest()));
    var latest = latestIds();
    assertThat(listed)
        .as("versions")
        .containsExactlyInAnyOrderElementsOf(
            versions.stream().map(one -> one.id() + " " + latest.containsValue(one.id())).toList());
    for (var version : versions) {
      if (!version.content().isNone()) {
        var bytes =
            s3.getObjectAsBytes(
                request -> request.bucket(BUCKET).key(version.key()).versionId(version.id()));
        assertThat(version.content().matches(bytes.asByteArray()))
            .as("content of %s", version)
            .isTrue();
      }
    }
    assertThat(s3.listMultipartUploads(request -> request.bucket(BUCKET)).uploads())
        .as("open uploads")
        .map(upload -> upload.uploadId())
        .containsExactlyInAnyOrderElementsOf(uploads.values().stream().map(Upload::id).toList());
  }
}
