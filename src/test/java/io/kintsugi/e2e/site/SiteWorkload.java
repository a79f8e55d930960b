package io.kintsugi.e2e.site;

import static java.util.Objects.requireNonNullElse;
import static java.util.stream.Collectors.counting;
import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.toSet;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningSite;
import io.kintsugi.e2e.support.RunningSite.ListedVersion;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.function.Predicate;
import software.amazon.awssdk.core.exception.SdkException;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.CompletedPart;
import software.amazon.awssdk.services.s3.model.Tag;

/// A client of two sites that remembers what must have become of each acknowledged write. Every
/// write has unique content, so its ETag identifies it on both sites.
final class SiteWorkload {
  private static final String PLAIN = "plain";
  private static final String VERSIONED = "versioned";
  private static final String LOCKED = "locked";

  /// Is created again and again, and is the only bucket without soft delete on the primary.
  private static final String SCRATCH = "scratch";

  private static final List<String> BUCKETS = List.of(PLAIN, VERSIONED, LOCKED, SCRATCH);
  private static final String NULL_ID = "null";
  private static final int KEYS = 8;

  private enum Fate {
    LISTED,
    /// A request to delete or overwrite it has failed, and may have taken effect.
    UNKNOWN,
    DELETED,
    /// A forced switch has left it on the former primary.
    STRANDED
  }

  private record Content(long seed, int sizeBytes) {
    byte[] toBytes() {
      return NodeS3Client.randomBytes(seed, sizeBytes);
    }
  }

  private static final class Write {
    final String bucket;
    final String key;
    final String id;
    final String etag;
    final Content content;
    Fate fate = Fate.LISTED;
    Instant acknowledgedAt = Instant.now();
    boolean replicated;
    boolean tagsChanged;

    Write(String bucket, String key, String id, String etag, Content content) {
      this.bucket = bucket;
      this.key = key;
      this.id = requireNonNullElse(id, NULL_ID);
      this.etag = unquote(etag);
      this.content = content;
    }

    List<Tag> readTags(RunningSite site) {
      return site.s3().getObjectTagging(r -> r.bucket(bucket).key(key).versionId(id)).tagSet();
    }

    @Override
    public String toString() {
      return "%s/%s id=%s etag=%s %s at %s".formatted(bucket, key, id, etag, fate, acknowledgedAt);
    }
  }

  private final Random random;
  private final List<Write> writes = new ArrayList<>();
  private boolean scratchVersioned;
  private boolean suspended;

  SiteWorkload(long seed) {
    random = new Random(seed);
  }

  void createBuckets(RunningSite site) {
    List.of(PLAIN, VERSIONED, SCRATCH).forEach(site.store()::createBucket);
    setVersioning(site, VERSIONED, "Enabled");
    site.createLockedBucket(LOCKED);
    for (var bucket : List.of(PLAIN, VERSIONED, LOCKED)) {
      site.runCommand("buckets set " + bucket + " --soft-delete 7d");
    }
  }

  synchronized void toggleVersioning(RunningSite site) {
    suspended = !suspended;
    setVersioning(site, VERSIONED, suspended ? "Suspended" : "Enabled");
  }

  private static void setVersioning(RunningSite site, String bucket, String status) {
    site.s3()
        .putBucketVersioning(r -> r.bucket(bucket).versioningConfiguration(v -> v.status(status)));
  }

  /// Every second bucket of that name has versioning.
  synchronized void recreateBucket(RunningSite site) {
    remove(
        write -> write.bucket.equals(SCRATCH),
        () -> {
          for (var v : site.listVersions()) {
            if (v.bucket().equals(SCRATCH)) {
              site.s3().deleteObject(r -> r.bucket(SCRATCH).key(v.key()).versionId(v.id()));
            }
          }
          site.s3().deleteBucket(r -> r.bucket(SCRATCH));
        });
    site.store().createBucket(SCRATCH);
    scratchVersioned = !scratchVersioned;
    if (scratchVersioned) {
      setVersioning(site, SCRATCH, "Enabled");
    }
  }

  /// Sends random requests, which must succeed.
  synchronized void send(RunningSite site, int count) {
    for (int i = 0; i < count; i++) {
      sendOne(site.s3());
    }
  }

  /// Sends a random request to a site that may be down or read-only.
  synchronized void trySend(RunningSite site) {
    try {
      sendOne(site.s3());
    } catch (SdkException _) {
      // What it could have removed is marked as unknown.
    }
  }

  private void sendOne(S3Client s3) {
    var bucket = BUCKETS.get(random.nextInt(BUCKETS.size()));
    var key = "dir/ä +%" + random.nextInt(KEYS);
    Predicate<Write> ofKey = write -> write.bucket.equals(bucket) && write.key.equals(key);
    boolean replacesNull = suspended || !bucket.equals(VERSIONED);
    var replaced = ofKey.and(write -> replacesNull && write.id.equals(NULL_ID));
    var versions = withFate(Fate.LISTED).stream().filter(ofKey).toList();
    int choice = random.nextInt(11);
    if (choice > 3 || versions.isEmpty()) {
      remove(replaced, () -> writes.add(upload(s3, bucket, key)));
      return;
    }
    var version = versions.get(random.nextInt(versions.size()));
    if (choice == 0) {
      var tag = Tag.builder().key("n").value(Integer.toString(writes.size())).build();
      version.tagsChanged = true;
      s3.putObjectTagging(
          r -> r.bucket(bucket).key(key).versionId(version.id).tagging(t -> t.tagSet(tag)));
    } else if (choice == 1) {
      for (var marker : s3.listObjectVersions(r -> r.bucket(bucket).prefix(key)).deleteMarkers()) {
        s3.deleteObject(r -> r.bucket(bucket).key(marker.key()).versionId(marker.versionId()));
      }
    } else if (choice == 2 || bucket.equals(LOCKED)) {
      remove(replaced, () -> s3.deleteObject(r -> r.bucket(bucket).key(key)));
    } else {
      remove(
          version::equals,
          () -> s3.deleteObject(r -> r.bucket(bucket).key(key).versionId(version.id)));
    }
  }

  private Write upload(S3Client s3, String bucket, String key) {
    int maxBytes = random.nextInt(10) == 0 ? 400_000 : 4_000;
    var content = new Content(random.nextLong(), random.nextInt(16, maxBytes));
    var body = RequestBody.fromBytes(content.toBytes());
    if (random.nextInt(10) > 0) {
      var put = s3.putObject(r -> r.bucket(bucket).key(key), body);
      return new Write(bucket, key, put.versionId(), put.eTag(), content);
    }
    var id = s3.createMultipartUpload(r -> r.bucket(bucket).key(key)).uploadId();
    var etag =
        s3.uploadPart(r -> r.bucket(bucket).key(key).uploadId(id).partNumber(1), body).eTag();
    var part = CompletedPart.builder().partNumber(1).eTag(etag).build();
    var completed =
        s3.completeMultipartUpload(
            r -> r.bucket(bucket).key(key).uploadId(id).multipartUpload(u -> u.parts(part)));
    return new Write(bucket, key, completed.versionId(), completed.eTag(), content);
  }

  private void remove(Predicate<Write> selection, Runnable request) {
    var removed = withFate(Fate.LISTED, Fate.UNKNOWN).stream().filter(selection).toList();
    removed.forEach(write -> write.fate = Fate.UNKNOWN);
    request.run();
    for (var write : removed) {
      write.fate = Fate.DELETED;
      write.acknowledgedAt = Instant.now();
    }
  }

  /// Continues from the state of a promoted replica, which may lack only what came after the time.
  synchronized void acceptForcedSwitch(RunningSite promoted, Instant completeUpTo) {
    var listed = listEtags(promoted);
    for (var write : withFate(Fate.LISTED, Fate.DELETED)) {
      boolean present = listed.contains(write.etag);
      if (present != (write.fate == Fate.LISTED)) {
        assertThat(write.acknowledgedAt).as("not replicated: %s", write).isAfter(completeUpTo);
        write.fate = present ? Fate.LISTED : Fate.STRANDED;
      }
    }
  }

  /// Requires that no write has vanished or returned. The replica must have caught up.
  synchronized void assertAccountedFor(RunningSite primary, RunningSite replica) throws Exception {
    var listed = listEtags(primary);
    var kept = new HashSet<String>();
    var retained = new HashSet<String>();
    for (var site : List.of(primary, replica)) {
      site.listKept().forEach(version -> kept.add(unquote(version.path("etag").asText())));
      retained.addAll(
          new NodeDatabase(site.node().data()).query("SELECT etag FROM version WHERE retained"));
    }
    for (var write : withFate(Fate.UNKNOWN)) {
      write.fate = listed.contains(write.etag) ? Fate.LISTED : Fate.DELETED;
    }
    assertNone("lost", Fate.LISTED, write -> !listed.contains(write.etag));
    assertNone("not kept", Fate.STRANDED, write -> !kept.contains(write.etag));
    assertNone("listed again", Fate.DELETED, write -> listed.contains(write.etag));
    assertNone(
        "not retained",
        Fate.DELETED,
        w -> (w.replicated || !w.bucket.equals(SCRATCH)) && !retained.contains(w.etag));
    for (var write : withFate(Fate.LISTED)) {
      if (write.tagsChanged) {
        assertThat(write.readTags(replica)).as("%s", write).isEqualTo(write.readTags(primary));
      }
      write.tagsChanged = false;
      write.replicated = true;
    }
  }

  private void assertNone(String description, Fate fate, Predicate<Write> violation) {
    assertThat(withFate(fate).stream().filter(violation)).as(description).isEmpty();
  }

  /// Reads every acknowledged write that the site lists or has kept.
  synchronized void assertContent(RunningSite site) throws Exception {
    withFate(Fate.LISTED).forEach(write -> assertReadable(site, write, write.id));
    for (var kept : site.listKept()) {
      writes.stream()
          .filter(write -> write.etag.equals(unquote(kept.path("etag").asText())))
          .filter(write -> write.bucket.equals(kept.path("bucket").asText()))
          .forEach(write -> assertReadable(site, write, kept.path("version_id").asText()));
    }
  }

  private static void assertReadable(RunningSite site, Write write, String versionId) {
    assertThat(site.read(write.bucket, write.key, versionId))
        .as("%s on %s", write, site.node().name())
        .isEqualTo(write.content.toBytes());
  }

  private List<Write> withFate(Fate... fates) {
    return writes.stream().filter(write -> List.of(fates).contains(write.fate)).toList();
  }

  private static Set<String> listEtags(RunningSite site) {
    return site.listVersions().stream()
        .map(ListedVersion::etag)
        .map(SiteWorkload::unquote)
        .collect(toSet());
  }

  private static String unquote(String etag) {
    return etag.replace("\"", "");
  }

  synchronized String summarize() {
    return writes.stream().collect(groupingBy(write -> write.fate, counting())).toString();
  }
}
