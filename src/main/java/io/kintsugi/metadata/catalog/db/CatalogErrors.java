package io.kintsugi.metadata.catalog.db;

import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import java.util.Collection;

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
    return KintsugiException.notFound("Bucket " + name + " does not exist", FailureReason.BUCKET);
  }
}
