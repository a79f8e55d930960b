package io.kintsugi.federation.maintenance;

import io.kintsugi.contract.TreeContract.Tree;
import io.kintsugi.contract.TreeMaintenanceContract.Care;
import io.kintsugi.contract.TreeMaintenanceContract.Verification;
import io.kintsugi.core.Pure;
import java.time.Duration;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/// When the files of a tree are read again.
@Pure
final class VerificationSchedule {
  /// A tree that was just made is looked at by people first.
  private static final Duration FIRST = Duration.ofHours(1);

  private static final Duration EVERY = Duration.ofMinutes(10);

  private VerificationSchedule() {}

  /// When it begins; null: only when somebody asks for it.
  ///
  /// @param last null: there was none
  static @Nullable Instant due(Tree tree, @Nullable Verification last) {
    long everyMillis = tree.cared().verifyEveryMillis();
    if (everyMillis == Care.NEVER) {
      return null;
    }
    if (last == null) {
      return tree.created().plus(FIRST);
    }
    var ended = last.ended();
    return ended == null ? last.started() : ended.plusMillis(everyMillis);
  }

  /// What was read of an earlier tree of that name says nothing.
  static boolean isOf(Tree tree, Verification verification) {
    return !verification.started().isBefore(tree.created());
  }

  /// When copies are made equal again.
  ///
  /// @param broken the last pass did not come to its end
  /// @param rest how long what it left is not to be tried; null: it left nothing
  static Instant nextPass(Instant ended, boolean broken, @Nullable Duration rest) {
    var pause = broken ? PerKeyBackoff.FIRST : rest == null ? EVERY : rest;
    return ended.plus(pause.compareTo(EVERY) > 0 ? EVERY : pause);
  }
}
