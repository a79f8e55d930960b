package io.kintsugi.metadata.catalog.db;

import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import java.util.Collection;
import org.jspecify.annotations.Nullable;

/// Creates the failures that catalog requests end with, and checks common request limits.
@Pure
public final class CatalogErrors {
  private CatalogErrors() {}

  public static void requirePageSize(int size, int min, int max) {
    if (size < min || size > max) {
      throw KintsugiException.invalid("max must be " + min + " to " + max);
    }
  }

  public static void requireAtMost(int max, Collection<?> items, String itemName) {
    if (items.size() > max) {
      throw KintsugiException.invalid("A request can contain at most " + max + " " + itemName);
    }
  }

  public static KintsugiException bucketNotFound(String name) {
    return KintsugiException.notFound("Bucket " + name + " does not exist", FailureReason.BUCKET)
        .withCause(new AbsentBucket(name));
  }

  /// Returns the name of the bucket if the failure is from [#bucketNotFound], and otherwise null.
  static @Nullable String absentBucket(Throwable failure) {
    return failure.getCause() instanceof AbsentBucket absent ? absent.getMessage() : null;
  }

  /// Carries the name to the dispatcher, without adding it to the details that callers get.
  private static final class AbsentBucket extends RuntimeException {
    AbsentBucket(String name) {
      super(name, null, false, false);
    }
  }
}
