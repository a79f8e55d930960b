package io.kintsugi.core.changelog;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonSetter;
import com.fasterxml.jackson.annotation.Nulls;
import java.time.Instant;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The bodies of changes to buckets.

public final class BucketChanges {
  /// A created or updated bucket.
  ///
  /// @param quota null if there is none, as in every created bucket
  /// @param documents the initial documents of a created bucket, by kind
  /// @param settings the column `bucket.settings`
  /// @param owner the user whose quota applies, or null
  public record BucketSaved(
      String name,
      StoredLayout layout,
      String bucketClass,
      String strategy,
      Instant created,
      long version,
      @Nullable String versioning,
      @JsonInclude(JsonInclude.Include.NON_NULL) @Nullable StoredQuota quota,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) @JsonSetter(nulls = Nulls.AS_EMPTY)
          Map<String, String> documents,
      Map<String, String> settings,
      @JsonInclude(JsonInclude.Include.NON_NULL) @Nullable String owner,
      @JsonInclude(JsonInclude.Include.NON_NULL) @Nullable Long softDeleteSeconds,
      @JsonInclude(JsonInclude.Include.NON_NULL) @Nullable Instant retainedSince) {}

  public record StoredQuota(@Nullable Long maxBytes, @Nullable Long maxObjects) {}

  public record BucketDeleted(String name) {}

  /// Gives a name to the bucket that the change `deletedSeq` deleted.
  public record BucketRevived(long deletedSeq, String name) {}

  /// Gives a bucket to the administrator if it is this user's. An ACL that the user owns is
  /// removed.
  ///
  /// @param name `NAME~SEQ` for a deleted bucket
  public record BucketDisowned(String name, String user) {}

  /// A document of a bucket or tree; a null `content` removes it.
  ///
  /// @param widens true if the change grants a right or lifts a restriction, and otherwise null
  public record BucketDocumentSet(
      String bucket,
      String kind,
      @Nullable String content,
      @JsonInclude(JsonInclude.Include.NON_NULL) @Nullable Boolean widens) {
    public BucketDocumentSet(String bucket, String kind, @Nullable String content) {
      this(bucket, kind, content, null);
    }

    public BucketDocumentSet wideningIf(boolean wider) {
      return wider ? new BucketDocumentSet(bucket, kind, content, true) : this;
    }
  }

  private BucketChanges() {}
}
