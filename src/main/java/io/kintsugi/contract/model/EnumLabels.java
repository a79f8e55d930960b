package io.kintsugi.contract.model;

import java.util.Arrays;
import java.util.List;

/// Converts between enum constants and their labels in SQL and REST, as given by `toString()`.
public final class EnumLabels {
  private EnumLabels() {}

  public static <E extends Enum<E>> List<String> all(Class<E> type) {
    return Arrays.stream(type.getEnumConstants()).map(E::toString).toList();
  }

  /// @throws IllegalArgumentException if no constant has the label
  public static <E extends Enum<E>> E parse(Class<E> type, String label) {
    for (var constant : type.getEnumConstants()) {
      if (constant.toString().equals(label)) {
        return constant;
      }
    }
    throw new IllegalArgumentException("Unknown " + type.getSimpleName() + ": " + label);
  }
}
