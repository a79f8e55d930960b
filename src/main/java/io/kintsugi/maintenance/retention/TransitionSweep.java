package io.kintsugi.maintenance.retention;

import io.kintsugi.contract.retention.ClassMove;
import io.kintsugi.contract.retention.RetentionContract.ChangeRetentionPolicy;
import io.kintsugi.contract.retention.RetentionContract.SweepCursor;
import io.kintsugi.contract.retention.RetentionContract.SweepPhase;
import io.kintsugi.contract.retention.RetentionPolicy;
import io.kintsugi.contract.retention.TransitionContract;
import io.kintsugi.contract.retention.TransitionContract.ApplyTransitions;
import io.kintsugi.contract.retention.TransitionContract.ListTransitionBuckets;
import io.kintsugi.contract.retention.TransitionContract.PreviewTransitions;
import io.kintsugi.contract.retention.TransitionContract.TransitionBucket;
import io.kintsugi.contract.retention.TransitionContract.TransitionPage;
import io.kintsugi.core.bus.MessageBus;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;

/// The part of a [RetentionSweep] that applies or previews transitions, and sums up what they move.
/// Its methods wait.
final class TransitionSweep {
  private static final int MAX_WARNINGS = 20;

  private final MessageBus bus;
  private final BooleanSupplier mayContinue;
  private final Set<String> warnings = new LinkedHashSet<>();
  private List<ClassMove> moves = List.of();
  private long examined;

  TransitionSweep(MessageBus bus, BooleanSupplier mayContinue) {
    this.bus = bus;
    this.mayContinue = mayContinue;
  }

  List<TransitionBucket> listBuckets() {
    return bus.call(TransitionContract.LIST_TRANSITION_BUCKETS, new ListTransitionBuckets())
        .buckets();
  }

  void apply(TransitionBucket bucket, long epoch, Runnable betweenPages) {
    while (mayContinue.getAsBoolean()) {
      var page =
          bus.call(TransitionContract.APPLY_TRANSITIONS, new ApplyTransitions(bucket, epoch));
      add(bucket.label(), page);
      if (!page.more()) {
        return;
      }
      betweenPages.run();
    }
  }

  void check(ChangeRetentionPolicy change) {
    bus.call(TransitionContract.CHECK_TRANSITIONS, change).warnings().forEach(this::warn);
  }

  void preview(String bucket, RetentionPolicy policy) {
    for (var phase : List.of(SweepPhase.NONCURRENT, SweepPhase.CURRENT)) {
      SweepCursor after = null;
      boolean more = true;
      while (more && mayContinue.getAsBoolean()) {
        var page =
            bus.call(
                TransitionContract.PREVIEW_TRANSITIONS,
                new PreviewTransitions(bucket, policy, phase, after));
        add(bucket, page);
        after = page.next();
        more = page.more();
      }
    }
  }

  private void add(String bucket, TransitionPage page) {
    examined += page.examined();
    moves = ClassMove.sum(Stream.concat(moves.stream(), page.moves().stream()));
    page.warnings().forEach(warning -> warn("Bucket " + bucket + ": " + warning));
  }

  private void warn(String warning) {
    if (warnings.size() < MAX_WARNINGS) {
      warnings.add(warning);
    }
  }

  long examined() {
    return examined;
  }

  List<ClassMove> moves() {
    return moves;
  }

  List<String> warnings() {
    return List.copyOf(warnings);
  }
}
