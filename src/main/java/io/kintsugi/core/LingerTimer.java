package io.kintsugi.core;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/// The wait of a batch for company: it leaves when it is full enough, or when the first in it has
/// waited long enough. Belongs to one context.
public final class LingerTimer {
  private final RuntimeEnvironment env;
  private final Runnable leave;
  private RuntimeEnvironment.@Nullable Timer timer;

  /// Makes one in which nobody waits.
  ///
  /// @param leave sends what has gathered
  public LingerTimer(RuntimeEnvironment env, Runnable leave) {
    this.env = env;
    this.leave = leave;
  }

  /// The batch leaves after this time, unless one was set for it before.
  public void atMost(Duration timeout) {
    if (timer == null) {
      timer = env.after(timeout, this::end);
    }
  }

  /// The batch leaves now.
  public void end() {
    if (timer != null) {
      timer.cancel();
      timer = null;
    }
    leave.run();
  }
}
