package io.kintsugi.kernel;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/// The wait of a batch for company: it leaves when it is full enough, or when the first in it has
/// waited long enough. Belongs to one context.
public final class Linger {
  private final World world;
  private final Runnable leave;
  private World.@Nullable Timer timer;

  /// Makes one in which nobody waits.
  ///
  /// @param leave sends what has gathered
  public Linger(World world, Runnable leave) {
    this.world = world;
    this.leave = leave;
  }

  /// The batch leaves after this time, unless one was set for it before.
  public void atMost(Duration patience) {
    if (timer == null) {
      timer = world.after(patience, this::end);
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
