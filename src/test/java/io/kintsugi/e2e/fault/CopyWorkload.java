package io.kintsugi.e2e.fault;

import io.kintsugi.e2e.support.ExpectedObjects;
import io.kintsugi.e2e.support.ExpectedObjects.Content;
import io.kintsugi.e2e.support.NodeS3Client;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;

/// Copies and renames the objects of one bucket of the [OperationsModel], in each way in turn.
final class CopyWorkload {
  /// Larger objects have shard files of their own, which copies can share.
  private static final int MAX_PACKED_BYTES = 131_072;

  private enum Kind {
    COPY,
    /// Shares the data key if the source is encrypted too.
    COPY_ENCRYPTED,
    RENAME,
    COPY_IN_PARTS,
    RENAME_IN_PARTS,
    COPY_BEGINNING,
    /// The source is deleted before the upload is completed.
    COPY_VANISHING_SOURCE
  }

  private final ExpectedObjects objects;
  private final Random random;
  private final List<Kind> nextKinds = new ArrayList<>();

  CopyWorkload(ExpectedObjects objects, Random random) {
    this.objects = objects;
    this.random = random;
  }

  /// Copies an object whose parts end elsewhere than those of its copy, and renames an encrypted
  /// one.
  void populate(NodeS3Client store) {
    var sizes = List.of(ExpectedObjects.PART_BYTES + 70_000, 200_000);
    var content = new Content(random.nextInt(), sizes);
    objects.multipart(store, "large", content);
    objects.copyInParts(store, "large", "large-copy", content, () -> {});
    objects.put(store, "plain", new Content(random.nextInt(), List.of(200_000)));
    objects.copyEncrypting(store, "plain", "secret");
    objects.copyEncrypting(store, "secret", "secret-renamed");
    objects.delete(store, "secret");
  }

  /// Makes one copy, onto a new key or an existing one, and describes it.
  String copy(NodeS3Client store) {
    if (nextKinds.isEmpty()) {
      nextKinds.addAll(List.of(Kind.values()));
      Collections.shuffle(nextKinds, random);
    }
    var kind = nextKinds.removeLast();
    var from = pickSource(store);
    var other = pick(objects.presentKeys());
    var to = other.equals(from) || random.nextInt(3) > 0 ? "key-" + objects.size() : other;
    var content = objects.contentOf(from);
    Runnable deleteSource = () -> objects.delete(store, from);
    switch (kind) {
      case COPY, RENAME -> objects.copy(store, from, to);
      case COPY_ENCRYPTED -> objects.copyEncrypting(store, from, to);
      case COPY_IN_PARTS, RENAME_IN_PARTS ->
          objects.copyInParts(store, from, to, content, () -> {});
      case COPY_BEGINNING -> objects.copyInParts(store, from, to, content.beginning(), () -> {});
      case COPY_VANISHING_SOURCE -> objects.copyInParts(store, from, to, content, deleteSource);
    }
    if (kind == Kind.RENAME || kind == Kind.RENAME_IN_PARTS) {
      deleteSource.run();
    }
    return "%s %s%s to %s".formatted(kind, from, content.sizes(), to);
  }

  /// Returns a key whose data can be shared, and writes one if there is none.
  String pickSource(NodeS3Client store) {
    var keys =
        objects.presentKeys().stream()
            .filter(key -> objects.contentOf(key).sizeBytes() > MAX_PACKED_BYTES)
            .toList();
    if (!keys.isEmpty()) {
      return pick(keys);
    }
    var key = "key-" + objects.size();
    objects.put(store, key, new Content(random.nextInt(), List.of(700_000)));
    return key;
  }

  private String pick(List<String> keys) {
    return keys.stream().sorted().toList().get(random.nextInt(keys.size()));
  }
}
