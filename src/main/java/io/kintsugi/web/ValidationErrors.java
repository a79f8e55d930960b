package io.kintsugi.web;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import java.util.LinkedHashMap;
import java.util.Map;

/// Collects validation errors by field, so that one response can report all of them.
final class ValidationErrors {
  private final Map<String, String> byField = new LinkedHashMap<>();

  void add(String field, String message) {
    byField.merge(field, message, (a, b) -> a + "; " + b);
  }

  boolean isEmpty() {
    return byField.isEmpty();
  }

  /// Returns INVALID_REQUEST for one invalid field and VALIDATION_ERROR for several.
  KintsugiException toBodyFailure() {
    return failure(
        byField.size() == 1 ? FailureCode.INVALID_REQUEST : FailureCode.VALIDATION_ERROR);
  }

  KintsugiException toQueryFailure() {
    return failure(FailureCode.VALIDATION_ERROR);
  }

  private KintsugiException failure(FailureCode code) {
    var first = byField.entrySet().iterator().next();
    var text = first.getKey() + " " + first.getValue();
    int more = byField.size() - 1;
    return new KintsugiException(
        code, more == 0 ? text : text + " (and " + more + " more; see details)", byField);
  }
}
