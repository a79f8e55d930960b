package io.kintsugi.common.authorization;

import java.util.List;
import org.jspecify.annotations.Nullable;

/// Supplies the values that a request has for the [ConditionKeys]. They are computed on demand,
/// because most policies use few of them.
public interface ConditionValues {
  /// What a listing covers, with the defaults of absent parameters.
  ///
  /// @param delimiter empty for none
  record Listing(String prefix, String delimiter, int maxKeys) {}

  /// Returns the values of a key, which are empty if the request has none.
  List<String> get(String key);

  /// Returns whether the key is checked in another step, such as the ACL of a multipart upload,
  /// which is checked when the upload is created. A condition on it counts in the caller's favor.
  default boolean isCheckedElsewhere(String key) {
    return false;
  }

  /// Returns the listing that the request asks for, or null.
  default @Nullable Listing listing() {
    return null;
  }

  /// Returns other values of the key that the request amounts to, such as the canned ACL for its
  /// grants. Only Deny statements see them.
  default List<String> equivalents(String key) {
    return List.of();
  }

  static List<String> optional(@Nullable String value) {
    return value == null ? List.of() : List.of(value);
  }
}
