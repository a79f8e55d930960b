package io.kintsugi.contract.catalog;

import com.fasterxml.jackson.annotation.JsonValue;

/// The kinds of configuration documents of a bucket or tree. The stored names are part of the
/// journal format and must never change.
public enum BucketDocumentKind {
  POLICY("policy"),
  ACL("acl"),
  CORS("cors"),
  ENCRYPTION("encryption"),
  TAGGING("tagging"),
  OBJECT_LOCK("object-lock"),
  OWNERSHIP("ownership"),
  PUBLIC_ACCESS_BLOCK("public-access-block"),

  /// The retention policy that governs the bucket, if it has rules. It can only be read here.
  LIFECYCLE("lifecycle");

  private final String storedName;

  BucketDocumentKind(String storedName) {
    this.storedName = storedName;
  }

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
