package io.kintsugi.core;

import java.util.LinkedHashMap;
import java.util.Map;
import java.util.stream.Collectors;

/// Collects the first error of each field, so that one response can report all invalid fields.
/// Fields are named as in the REST API, such as `sources[0].origin`.
@Pure
public final class ValidationErrors {
  private static final int MAX_FIELDS = 100;
  private static final int MAX_FIELDS_IN_MESSAGE = 5;

  private final Map<String, String> byField = new LinkedHashMap<>();

  public void add(String field, String message) {
    if (byField.size() < MAX_FIELDS) {
      byField.putIfAbsent(field, message);
    }
  }

  public void check(boolean valid, String field, String message) {
    if (!valid) {
      add(field, message);
    }
  }

  public boolean isEmpty() {
    return byField.isEmpty();
  }

  public int size() {
    return byField.size();
  }

  public boolean contains(String field) {
    return byField.containsKey(field);
  }

  /// Returns whether the field or any of its members or elements is invalid.
  public boolean containsAnyPartOf(String field) {
    return byField.keySet().stream()
        .anyMatch(name ->
            name.equals(field) || name.startsWith(field + ".") || name.startsWith(field + "["));
  }

  /// Throws INVALID_REQUEST for one invalid field and VALIDATION_ERROR for several.
  public void throwIfAny() throws KintsugiException {
    if (!isEmpty()) {
      throw toFailure(false);
    }
  }

  /// Returns the failure that lists the errors.
  ///
  /// @param inQuery whether a query parameter is invalid, which is always a VALIDATION_ERROR
  public KintsugiException toFailure(boolean inQuery) {
    var text =
        byField.entrySet().stream()
            .limit(MAX_FIELDS_IN_MESSAGE)
            .map(error -> error.getKey() + " " + error.getValue())
            .collect(Collectors.joining("; "));
    int more = byField.size() - MAX_FIELDS_IN_MESSAGE;
    return new KintsugiException(
        inQuery || byField.size() > 1 ? FailureCode.VALIDATION_ERROR : FailureCode.INVALID_REQUEST,
        more > 0 ? text + " (and " + more + " more)" : text,
        byField);
  }
}
