package io.kintsugi.catalog.bucket;

import io.kintsugi.catalog.db.CatalogErrors;
import io.kintsugi.catalog.object.VersioningMode;
import io.kintsugi.contract.catalog.CatalogContract.UpdateBucket;
import io.kintsugi.contract.model.ErasureLayout;
import io.kintsugi.core.Pure;
import java.util.Set;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// Validates bucket names and settings, and chooses the default erasure layout.
@Pure
public final class BucketValidator {
  private static final Pattern NAME = Pattern.compile("[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]");

  /// Bucket names must be usable in host names.
  private static final Pattern INVALID_IN_HOSTNAME = Pattern.compile("\\.\\.|\\.-|-\\.");

  private static final Pattern IPV4 = Pattern.compile("[0-9]+(\\.[0-9]+){3}");

  /// Internal buckets. Clients cannot create other names that start with a dot.
  private static final Set<String> SYSTEM_BUCKETS = Set.of(".blocks", ".trees");

  private static final Set<String> CLASSES = Set.of("critical", "important", "standard");
  private static final Set<String> SHORTAGE_POLICIES = Set.of("degrade", "refuse");

  private BucketValidator() {}

  public static ErasureLayout defaultLayout(int originCount) {
    return switch (originCount) {
      case 0, 1 -> new ErasureLayout(1, 0);
      case 2 -> new ErasureLayout(1, 1);
      case 3 -> new ErasureLayout(2, 1);
      case 4 -> new ErasureLayout(2, 2);
      case 5 -> new ErasureLayout(3, 2);
      case 6, 7 -> new ErasureLayout(4, 2);
      default -> new ErasureLayout(6, 2);
    };
  }

  static @Nullable String layoutWarning(ErasureLayout layout) {
    return layout.m() == 0 ? "Layout " + layout + " has no redundancy" : null;
  }

  public static void requireName(String name) {
    boolean valid =
        SYSTEM_BUCKETS.contains(name)
            || (NAME.matcher(name).matches()
                && !INVALID_IN_HOSTNAME.matcher(name).find()
                && !IPV4.matcher(name).matches());
    if (!valid) {
      throw CatalogErrors.invalid(
          "Invalid bucket name: use 3 to 63 characters from a-z, 0-9, '.' and '-'. Each"
              + " dot-separated label must start and end with a letter or digit, and the name must"
              + " not be an IP address.");
    }
  }

  static void requireClass(String bucketClass) {
    requireOneOf("class", bucketClass, CLASSES);
  }

  static void requireValidUpdate(UpdateBucket update) {
    VersioningMode.requireValidStatus(update.versioning());
    if (update.bucketClass() != null) {
      requireClass(update.bucketClass());
    }

    if (update.onShortage() != null) {
      requireOneOf("on_shortage", update.onShortage(), SHORTAGE_POLICIES);
    }
    if (update.remoteWrites() != null && isNegative(update.remoteWrites().maxBacklogBytes())) {
      throw CatalogErrors.invalid("The limit on the backlog must not be negative");
    }
    var quota = update.quota();
    if (quota != null && (isNegative(quota.maxBytes()) || isNegative(quota.maxObjects()))) {
      throw CatalogErrors.invalid("A quota must not be negative");
    }
  }

  private static boolean isNegative(@Nullable Long limit) {
    return limit != null && limit < 0;
  }

  private static void requireOneOf(String field, String value, Set<String> allowed) {
    if (!allowed.contains(value)) {
      throw CatalogErrors.invalid(field + " must be one of " + allowed.stream().sorted().toList());
    }
  }
}
