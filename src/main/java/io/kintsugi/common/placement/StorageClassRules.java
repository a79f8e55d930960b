package io.kintsugi.common.placement;

import io.kintsugi.contract.access.AccessSyntax;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import io.kintsugi.core.UntrustedText;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;

/// The rules that the definition of a storage class must follow, whatever the pool is like. A
/// violation is an INVALID_REQUEST that names its field.
@Pure
public final class StorageClassRules {
  public static final int MAX_CLASSES = 32;
  public static final int MAX_USERS = 1_000;
  public static final int DEFAULT_OVERFLOW_PERCENT = 80;

  /// Stands in place of a class to turn the overflow off.
  public static final String NO_OVERFLOW = "none";

  /// The names of S3 that can stand for a class.
  public static final List<String> S3_NAMES =
      List.of(
          StorageClass.STANDARD,
          "REDUCED_REDUNDANCY",
          "STANDARD_IA",
          "ONEZONE_IA",
          "INTELLIGENT_TIERING",
          "GLACIER_IR",
          "GLACIER",
          "DEEP_ARCHIVE");

  private static final Pattern NAME = Pattern.compile("[a-z][a-z0-9-]{0,31}");
  private static final int MAX_QUOTED_CHARS = 64;

  private StorageClassRules() {}

  /// Checks one class against the others.
  ///
  /// @param all includes the class
  public static void requireValid(StorageClass checked, StorageClasses all) {
    var name = checked.name();
    requireName(name);
    if (all.defined().size() > MAX_CLASSES) {
      throw invalid("name", "A store can have at most %d storage classes".formatted(MAX_CLASSES));
    }
    if (checked.origins().isEmpty()) {
      throw invalid("origins", "Storage class %s needs at least one origin".formatted(name));
    }
    for (var s3Name : checked.s3Names()) {
      if (!S3_NAMES.contains(s3Name)) {
        throw invalid(
            "s3_names",
            "%s is not one of S3's names, which are %s"
                .formatted(quote(s3Name), String.join(", ", S3_NAMES)));
      }
    }
    for (var other : all.defined()) {
      if (!other.name().equals(name)) {
        requireDisjoint(checked, other);
      }
    }
    requireUsers(checked);
    requireOverflow(checked, all);
  }

  private static void requireName(String name) {
    if (S3_NAMES.contains(name.toUpperCase(Locale.ROOT))) {
      throw invalid(
          "name",
          "%s is one of S3's names. Choose another name, and give the class this one as an S3 name."
              .formatted(name.toUpperCase(Locale.ROOT)));
    }
    if (!NAME.matcher(name).matches() || name.equals(NO_OVERFLOW)) {
      throw invalid(
          "name",
          "%s cannot name a storage class. Use up to 32 letters, digits and hyphens, starting with a letter, and not '%s'."
              .formatted(quote(name), NO_OVERFLOW));
    }
  }

  private static void requireDisjoint(StorageClass checked, StorageClass other) {
    for (var id : checked.origins()) {
      if (other.origins().contains(id)) {
        throw invalid(
            "origins",
            "Origin %s cannot be in both storage classes %s and %s"
                .formatted(id, other.name(), checked.name()));
      }
    }
    for (var s3Name : checked.s3Names()) {
      if (other.s3Names().contains(s3Name)) {
        throw invalid(
            "s3_names",
            "The S3 name %s cannot stand for both storage classes %s and %s"
                .formatted(s3Name, other.name(), checked.name()));
      }
    }
  }

  private static void requireUsers(StorageClass checked) {
    if (checked.users().size() > MAX_USERS) {
      throw invalid("users", "A storage class can name at most %d users".formatted(MAX_USERS));
    }
    for (var user : checked.users()) {
      if (!user.equals(StorageClass.EVERY_USER)
          && !AccessSyntax.isUserName(user)
          && !user.matches(Principal.EXTERNAL_NAME_SYNTAX)) {
        throw invalid("users", "%s is neither the name of a user nor *".formatted(quote(user)));
      }
    }
  }

  private static void requireOverflow(StorageClass checked, StorageClasses all) {
    var overflow = checked.overflow();
    if (overflow == null) {
      return;
    }
    if (overflow.percent() < 1 || overflow.percent() > 100) {
      throw invalid("overflow_percent", "The overflow level must be from 1 to 100 percent");
    }
    if (all.resolve(overflow.storageClass()) == null) {
      throw invalid(
          "overflow",
          "Storage class %s cannot overflow into %s, which does not exist"
              .formatted(checked.name(), quote(overflow.storageClass())));
    }
    var chain = all.overflowChain(checked.name());
    var last = all.find(chain.getLast());
    var next = last == null ? null : last.overflow();
    var repeated = next == null ? null : all.resolve(next.storageClass());
    if (repeated != null) {
      throw invalid(
          "overflow",
          "The overflows would form a cycle: %s -> %s"
              .formatted(String.join(" -> ", chain), repeated));
    }
  }

  public static String quote(String text) {
    return "'" + UntrustedText.printable(UntrustedText.truncate(text, MAX_QUOTED_CHARS)) + "'";
  }

  public static KintsugiException invalid(String field, String message) {
    return KintsugiException.of(FailureCode.INVALID_REQUEST, message, "field", field);
  }
}
