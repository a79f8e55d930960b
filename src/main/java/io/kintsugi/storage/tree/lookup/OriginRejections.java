package io.kintsugi.storage.tree.lookup;

import io.kintsugi.contract.origin.OriginRefusal;
import io.kintsugi.contract.tree.TreeContract.Tree;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import java.util.Map;
import java.util.TreeMap;

/// Collects why origins did not take part in a read or write, and derives the client's error.
public final class OriginRejections {
  private final Map<String, String> reasons = new TreeMap<>();
  private final Map<String, FailureCode> codes = new TreeMap<>();

  public void add(String originId, KintsugiException failure) {
    add(originId, failure.text(), OriginRefusal.clientCode(failure));
  }

  /// Adds an origin that was excluded without a request.
  ///
  /// @param code UNAVAILABLE unless the origin would refuse a retry too
  public void add(String originId, String reason, FailureCode code) {
    reasons.put(originId, reason);
    codes.put(originId, code);
  }

  public boolean contains(String originId) {
    return reasons.containsKey(originId);
  }

  public Map<String, String> reasons() {
    return new TreeMap<>(reasons);
  }

  /// Returns UNAVAILABLE if a retry can succeed, and otherwise the code of a refusal.
  ///
  /// @param missing how many more origins the operation needed
  public KintsugiException toFailure(Tree tree, String message, int missing) {
    var failure = FileLocator.originsUnavailable(tree, message, reasons);
    var refusals = codes.values().stream().filter(code -> code != FailureCode.UNAVAILABLE).toList();
    return refusals.isEmpty() || codes.size() - refusals.size() >= missing
        ? failure
        : new KintsugiException(refusals.getFirst(), failure.text(), failure.details());
  }
}
