package io.kintsugi.contract.catalog;

import com.fasterxml.jackson.annotation.JsonValue;
import java.util.Locale;

/// The kinds of configuration documents of a bucket or tree. Their names are part of the journal
/// format.
public enum BucketDocumentKind {
  POLICY,
  ACL,
  CORS,
  ENCRYPTION,
  TAGGING,
  OBJECT_LOCK,
  OWNERSHIP,
  PUBLIC_ACCESS_BLOCK,

  /// Decides which public ACLs apply. The catalog sets it with the block and the ownership.
  ACL_GENERATION,

  /// What restricts a bucket that was deleted and restored. The catalog sets it.
  RESTORED,

  /// The retention policy that governs the bucket, if it has rules. It can only be read here.
  LIFECYCLE;

  private final String storedName = name().toLowerCase(Locale.ROOT).replace('_', '-');

  public static BucketDocumentKind ofStoredName(String storedName) {
    for (var kind : values()) {
      if (kind.storedName.equals(storedName)) {
        return kind;
      }
    }
    throw new IllegalArgumentException("Unknown kind of bucket document: " + storedName);
  }

  @JsonValue
  public String storedName() {
    return storedName;
  }
}
