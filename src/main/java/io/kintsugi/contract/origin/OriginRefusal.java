package io.kintsugi.contract.origin;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import java.util.Map;

/// Marks the failure of an origin that has answered, has changed nothing and would answer a retry
/// in the same way. The failure's code stays UNAVAILABLE, because another origin may succeed.
public final class OriginRefusal {
  private static final String DETAIL_NAME = "refusal";

  private OriginRefusal() {}

  /// Returns the details that mark a failure as a refusal.
  ///
  /// @param code what a client gets if no other origin can take over
  public static Map<String, String> details(FailureCode code) {
    return Map.of(DETAIL_NAME, code.name());
  }

  /// Returns the code for the client, which is UNAVAILABLE unless the failure is a refusal.
  public static FailureCode clientCode(KintsugiException failure) {
    return failure.is(FailureCode.STORAGE_ERROR)
        ? FailureCode.STORAGE_ERROR
        : FailureCode.parse(failure.detail(DETAIL_NAME), FailureCode.UNAVAILABLE);
  }
}
