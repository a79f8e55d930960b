package io.kintsugi.e2e.support;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.e2e.support.KeyOperation.Kind;
import io.kintsugi.e2e.support.KeyOperation.Outcome;
import java.util.Collection;
import java.util.List;
import java.util.stream.Collectors;

/// Compares the versions of a key with the PUTs that clients sent for it.
final class VersionLedger {
  private VersionLedger() {}

  /// Requires one version per acknowledged PUT, at most one per failed PUT, none for a rejected
  /// PUT, and an order that agrees with the timing of the requests.
  ///
  /// @param values the content of each listed version, the newest first
  static void verify(String key, Collection<KeyOperation> history, List<Long> values) {
    var puts =
        history.stream()
            .filter(op -> op.kind() == Kind.PUT && op.outcome() != Outcome.REJECTED)
            .collect(Collectors.toMap(KeyOperation::value, op -> op));
    var acknowledged =
        puts.values().stream()
            .filter(op -> op.outcome() == Outcome.SUCCEEDED)
            .map(KeyOperation::value)
            .toList();
    assertThat(values).as("versions of %s", key).doesNotHaveDuplicates();
    assertThat(acknowledged).as("acknowledged versions of %s", key).isSubsetOf(values);
    assertThat(values).as("versions of %s", key).isSubsetOf(puts.keySet());

    long latestStartNanos = Long.MIN_VALUE;
    for (var put : values.reversed().stream().map(puts::get).toList()) {
      if (put.outcome() == Outcome.SUCCEEDED) {
        assertThat(put.endNanos())
            .as("%s is listed as newer than a PUT of %s that began after it", put, key)
            .isGreaterThanOrEqualTo(latestStartNanos);
      }
      latestStartNanos = Math.max(latestStartNanos, put.startNanos());
    }
  }
}
