package io.kintsugi.storage.origin.marker;

import io.kintsugi.contract.origin.OriginFinding;
import io.vertx.core.Future;
import java.util.List;

/// Finds the risks of taking a shard origin into use that no request has been asked about.
public interface FirstUseCheck {
  /// Completes with findings, of which those with a risk count. May be called on any context.
  Future<List<OriginFinding>> run();
}
