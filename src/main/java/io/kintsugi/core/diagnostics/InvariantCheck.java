package io.kintsugi.core.diagnostics;

import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/// Conditions for `assert` statements, as in `assert holds(last >= durableSeq, "never falls")`.
///
/// A violation is logged as well. Inside a future, the assertion alone would look like any other
/// failure, and a retry could hide it from the tests.
public final class InvariantCheck {
  private InvariantCheck() {}

  /// Returns the condition, and logs an error if it is false.
  public static boolean holds(boolean condition, String invariant) {
    if (!condition) {
      LoggerFactory.getLogger(InvariantCheck.class)
          .error("Invariant violated", new AssertionError(invariant));
    }
    return condition;
  }

  /// The invariant that an object is used only by the thread that used it first. It does not suit a
  /// verticle on virtual threads, which has a new thread for each task.
  public static final class ThreadConfinement {
    private @Nullable Thread owner;

    public synchronized boolean holds() {
      var current = Thread.currentThread();
      if (owner == null) {
        owner = current;
      }
      return owner.equals(current)
          || InvariantCheck.holds(
              false, "confined to " + owner.getName() + ", but used by " + current.getName());
    }
  }
}
