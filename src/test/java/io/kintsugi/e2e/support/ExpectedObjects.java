package io.kintsugi.e2e.support;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.model.CompletedPart;

/// Model of a bucket for crash tests. An acknowledged write fixes a key's content. After an
/// unacknowledged one, both the old and the new content are allowed until a read shows which
/// applies.
public final class ExpectedObjects {
  /// Object content, described by a random seed and part sizes.
  public record Content(long seed, List<Integer> sizes) {
    public static final Content NONE = new Content(0, List.of());

    public boolean isNone() {
      return sizes.isEmpty();
    }

    public int sizeBytes() {
      return sizes.stream().mapToInt(Integer::intValue).sum();
    }

    /// Returns the first half of the first part.
    public Content beginning() {
      return new Content(seed, List.of(sizes.getFirst() / 2));
    }

    /// Returns the bytes of a part, numbered from 0.
    byte[] part(int number) {
      return NodeS3Client.randomBytes(31 * seed + number, sizes.get(number));
    }

    public boolean matches(byte[] actual) {
      return !isNone() && Arrays.equals(bytes(), actual);
    }

    public byte[] bytes() {
      var bytes = new byte[sizeBytes()];
      int offset = 0;
      for (int i = 0; i < sizes.size(); i++) {
        System.arraycopy(part(i), 0, bytes, offset, sizes.get(i));
        offset += sizes.get(i);
      }
      return bytes;
    }
  }

  public static final int PART_BYTES = 5 << 20;

  private final String bucket;
  private final Map<String, List<Content>> allowedContents = new ConcurrentHashMap<>();

  public ExpectedObjects(String bucket) {
    this.bucket = bucket;
  }

  public void recordRequest(String key, Content content) {
    allowedContents.merge(
        key,
        List.of(Content.NONE, content),
        (before, _) -> {
          var candidates = new ArrayList<>(before);
          candidates.add(content);
          return List.copyOf(candidates);
        });
  }

  public void recordAcknowledged(String key, Content content) {
    allowedContents.put(key, List.of(content));
  }

  public void put(NodeS3Client store, String key, Content content) {
    recordRequest(key, content);
    store.put(bucket, key, content.bytes());
    recordAcknowledged(key, content);
  }

  public void delete(NodeS3Client store, String key) {
    recordRequest(key, Content.NONE);
    store.client().deleteObject(b -> b.bucket(bucket).key(key));
    recordAcknowledged(key, Content.NONE);
  }

  public void copy(NodeS3Client store, String from, String to) {
    copy(store, from, to, null);
  }

  private void copy(NodeS3Client store, String from, String to, @Nullable String encryption) {
    var content = contentOf(from);
    recordRequest(to, content);
    store
        .client()
        .copyObject(b ->
            b.sourceBucket(bucket)
                .sourceKey(from)
                .destinationBucket(bucket)
                .destinationKey(to)
                .serverSideEncryption(encryption));
    recordAcknowledged(to, content);
  }

  /// Makes a copy that cannot share the data of an unencrypted source.
  public void copyEncrypting(NodeS3Client store, String from, String to) {
    copy(store, from, to, "AES256");
  }

  /// Copies as `aws s3 cp` does, in ranges of 5 MiB.
  ///
  /// @param content that of the source, or of its beginning
  /// @param beforeCompletion may change the source
  public void copyInParts(
      NodeS3Client store, String from, String to, Content content, Runnable beforeCompletion) {
    var client = store.client();
    var id = client.createMultipartUpload(b -> b.bucket(bucket).key(to)).uploadId();
    var parts = new ArrayList<CompletedPart>();
    for (int offset = 0; offset < content.sizeBytes(); offset += PART_BYTES) {
      int number = parts.size() + 1;
      int end = Math.min(offset + PART_BYTES, content.sizeBytes());
      var range = "bytes=%d-%d".formatted(offset, end - 1);
      var copied =
          client.uploadPartCopy(b ->
              b.sourceBucket(bucket)
                  .sourceKey(from)
                  .copySourceRange(range)
                  .destinationBucket(bucket)
                  .destinationKey(to)
                  .uploadId(id)
                  .partNumber(number));
      parts.add(
          CompletedPart.builder().partNumber(number).eTag(copied.copyPartResult().eTag()).build());
    }
    beforeCompletion.run();
    recordRequest(to, content);
    client.completeMultipartUpload(
        b -> b.bucket(bucket).key(to).uploadId(id).multipartUpload(u -> u.parts(parts)));
    recordAcknowledged(to, content);
  }

  public void multipart(NodeS3Client store, String key, Content content) {
    var client = store.client();
    var id = client.createMultipartUpload(b -> b.bucket(bucket).key(key)).uploadId();
    List<CompletedPart> parts = new ArrayList<>();
    for (int number = 1; number <= content.sizes().size(); number++) {
      int part = number;
      var etag =
          client
              .uploadPart(
                  b -> b.bucket(bucket).key(key).uploadId(id).partNumber(part),
                  RequestBody.fromBytes(content.part(part - 1)))
              .eTag();
      parts.add(CompletedPart.builder().partNumber(part).eTag(etag).build());
    }
    recordRequest(key, content);
    client.completeMultipartUpload(
        b -> b.bucket(bucket).key(key).uploadId(id).multipartUpload(u -> u.parts(parts)));
    recordAcknowledged(key, content);
  }

  public Content contentOf(String key) {
    return allowedContents.getOrDefault(key, List.of(Content.NONE)).getFirst();
  }

  public List<String> presentKeys() {
    return allowedContents.entrySet().stream()
        .filter(entry -> !entry.getValue().equals(List.of(Content.NONE)))
        .map(Map.Entry::getKey)
        .toList();
  }

  public long unacknowledgedCount() {
    return allowedContents.values().stream().filter(contents -> contents.size() > 1).count();
  }

  public int size() {
    return allowedContents.size();
  }

  /// Reads all objects and describes those that violate the model.
  public List<String> findMismatches(NodeS3Client store) {
    return findMismatches(store, "");
  }

  /// Checks only keys with the given prefix, for buckets shared with other tests.
  public List<String> findMismatches(NodeS3Client store, String prefix) {
    var mismatches = new ArrayList<String>();
    var listed = new TreeSet<String>();
    store
        .client()
        .listObjectsV2Paginator(b -> b.bucket(bucket).prefix(prefix))
        .contents()
        .forEach(object -> listed.add(object.key()));
    allowedContents.forEach((key, allowed) -> {
      if (allowed.equals(List.of(Content.NONE)) && !listed.contains(key)) {
        return;
      }
      var actual = store.find(bucket, key);
      if (listed.remove(key) != (actual != null)) {
        mismatches.add(key + " is " + (actual == null ? "" : "not ") + "in the listing");
      }
      var match = allowed.stream().filter(content -> isSame(content, actual)).findFirst();
      match.ifPresentOrElse(
          content -> allowedContents.put(key, List.of(content)),
          () ->
              mismatches.add(
                  key
                      + (actual == null
                          ? " is missing"
                          : " has unexpected content of length " + actual.length)
                      + ", allowed: "
                      + allowed));
    });
    listed.forEach(key -> mismatches.add(key + " was never put"));
    return mismatches;
  }

  private static boolean isSame(Content content, byte @Nullable [] actual) {
    return actual == null ? content.isNone() : content.matches(actual);
  }
}
