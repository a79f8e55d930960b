package io.kintsugi.contract.model.scan;

import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The parameters that are specific to a [ScanStrategy].
///
/// @param since Incremental: scans the data written at or after this time
/// @param sampleRate Smart: the share of the store to scan, above 0 and at most 1
/// @param favorUnscanned Smart: whether to prefer data that has never been scanned; default true
/// @param targets Targeted: the objects to scan
public record ScanSelection(
    @Nullable Instant since,
    @Nullable Double sampleRate,
    @Nullable Boolean favorUnscanned,
    List<ScanTarget> targets) {
  public static final ScanSelection NONE = new ScanSelection(null, null, null, List.of());

  public ScanSelection {
    targets = List.copyOf(targets);
  }
}
