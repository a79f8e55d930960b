package io.kintsugi.common.authorization;

import io.kintsugi.core.Pure;
import org.jspecify.annotations.Nullable;

/// Determines who owns new objects in a bucket, and whether ACLs apply. It is stored by wire name.
@Pure
public enum ObjectOwnership {
  /// The user who writes an object owns it. This is the default.
  OBJECT_WRITER("ObjectWriter"),
  /// The bucket's owner owns the objects that are written with `bucket-owner-full-control`.
  BUCKET_OWNER_PREFERRED("BucketOwnerPreferred"),
  /// The bucket's owner owns all objects, and ACLs are disabled.
  BUCKET_OWNER_ENFORCED("BucketOwnerEnforced");

  private final String wireName;

  ObjectOwnership(String wireName) {
    this.wireName = wireName;
  }

  public String wireName() {
    return wireName;
  }

  public static @Nullable ObjectOwnership fromWireName(@Nullable String name) {
    for (var ownership : values()) {
      if (ownership.wireName.equals(name)) {
        return ownership;
      }
    }
    return null;
  }
}
