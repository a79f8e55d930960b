package io.kintsugi.gateway.s3.bucket;

import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// The configuration documents of one bucket or tree, with their parsed forms. An instance is
/// confined to one event loop.
///
/// If the documents could not be loaded, every accessor throws the cause. A request that depends on
/// them therefore fails instead of treating them as absent.
public final class BucketDocuments {
  /// Stands for a bucket that does not exist.
  public static final BucketDocuments NONE = new BucketDocuments(false, Map.of(), null);

  private record ParsedKey(BucketDocumentKind kind, Class<?> type) {}

  private final boolean exists;
  private final Map<BucketDocumentKind, String> texts;
  private final @Nullable KintsugiException failure;
  private final Map<ParsedKey, Object> parsed = new HashMap<>();

  private BucketDocuments(
      boolean exists, Map<BucketDocumentKind, String> texts, @Nullable KintsugiException failure) {
    this.exists = exists;
    this.texts = Map.copyOf(texts);
    this.failure = failure;
  }

  public static BucketDocuments of(Map<BucketDocumentKind, String> texts) {
    return new BucketDocuments(true, texts, null);
  }

  public static BucketDocuments unavailable(KintsugiException failure) {
    return new BucketDocuments(false, Map.of(), failure);
  }

  public boolean isAvailable() {
    return failure == null;
  }

  public boolean exists() {
    requireAvailable();
    return exists;
  }

  /// Throws NOT_FOUND unless the bucket exists.
  public BucketDocuments requireExists() {
    if (!exists()) {
      throw KintsugiException.of(
          FailureCode.NOT_FOUND, "The bucket does not exist", FailureReason.BUCKET);
    }
    return this;
  }

  /// Returns null if the bucket has no such document.
  public @Nullable String text(BucketDocumentKind kind) {
    requireAvailable();
    return texts.get(kind);
  }

  /// Like [#text], but parses the document once per type. The result must be immutable.
  public <T> @Nullable T parsed(
      BucketDocumentKind kind, Class<T> type, Function<String, T> parser) {
    var text = text(kind);
    return text == null
        ? null
        : type.cast(parsed.computeIfAbsent(new ParsedKey(kind, type), _ -> parser.apply(text)));
  }

  boolean hasTexts(Map<BucketDocumentKind, String> other) {
    return exists && texts.equals(other);
  }

  /// Estimates the heap of the texts and their parsed forms. Patterns take far more than their
  /// text.
  int estimatedBytes() {
    int bytes = 0;
    for (var text : texts.entrySet()) {
      boolean hasPatterns =
          text.getKey() == BucketDocumentKind.POLICY || text.getKey() == BucketDocumentKind.CORS;
      bytes += text.getValue().length() * (hasPatterns ? 16 : 2);
    }
    return bytes;
  }

  private void requireAvailable() {
    if (failure != null) {
      throw failure;
    }
  }
}
