package io.kintsugi.rest.json;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import java.util.LinkedHashMap;
import java.util.Map;

/// Collects validation errors by field, so that one response can report all of them.
public final class ValidationErrors {
  private static final int MAX_FIELDS = 100;

  private final Map<String, String> byField = new LinkedHashMap<>();

  public void add(String field, String message) {
    if (byField.size() < MAX_FIELDS) {
      byField.merge(field, message, (a, b) -> a + "; " + b);
    }
  }

  public boolean isEmpty() {
    return byField.isEmpty();
  }

  /// Throws INVALID_REQUEST for one invalid field and VALIDATION_ERROR for several.
  public void throwIfBodyInvalid() throws KintsugiException {
    if (!isEmpty()) {
      throw failure(
          byField.size() == 1 ? FailureCode.INVALID_REQUEST : FailureCode.VALIDATION_ERROR);
    }
  }

  public void throwIfQueryInvalid() throws KintsugiException {
    if (!isEmpty()) {
      throw failure(FailureCode.VALIDATION_ERROR);
    }
  }

  private KintsugiException failure(FailureCode code) {
    var first = byField.entrySet().iterator().next();
    var text = first.getKey() + " " + first.getValue();
    int more = byField.size() - 1;
    return new KintsugiException(
        code, more == 0 ? text : text + " (and " + more + " more; see details)", byField);
  }
}
