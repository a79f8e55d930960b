package io.kintsugi.core;

import io.vertx.core.Context;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.ThreadingModel;
import io.vertx.core.Vertx;
import java.util.function.Supplier;

/// Runs sequential code that waits with [Future#await], in a verticle whose threading model is
/// `VIRTUAL_THREAD`.
///
/// Such a verticle still runs one task at a time, so its state needs no locks. Other tasks run only
/// while one waits. Wait only inside [#async]: in a handler or a future's callback, it would also
/// suspend the caller, in the middle of whatever that was doing.
///
/// Undeploying interrupts the threads that wait. The `InterruptedException` passes any `catch` of
/// `RuntimeException`, and `finally` blocks run but cannot wait again.
public final class VirtualThreads {
  private VirtualThreads() {}

  /// Starts the JDK's poller, which virtual threads need to wait for a socket. The JDK would start
  /// it on first use, and never tries again if no file descriptor is free at that moment.
  public static void startSocketPoller() {
    try {
      Class.forName("sun.nio.ch.Poller");
    } catch (ClassNotFoundException _) {
      // This JDK waits for sockets in another way.
    }
  }

  /// Throws unless the calling verticle runs on virtual threads. Meant for its `start`.
  public static Context requireContext() {
    var context = Vertx.currentContext();
    if (context == null || context.threadingModel() != ThreadingModel.VIRTUAL_THREAD) {
      throw new IllegalStateException(
          "The verticle waits on virtual threads. Set its threadingModel to VIRTUAL_THREAD.");
    }
    return context;
  }

  /// Starts the work as a task of its own, under the current trace id. It begins only after the
  /// caller has returned or waits, and fails with CANCELLED if the verticle is undeployed.
  public static <T> Future<T> async(Supplier<T> work) {
    var result = Promise.<T>promise();
    requireContext()
        .runOnContext(_ -> {
          try {
            result.complete(work.get());
          } catch (Throwable cause) {
            result.fail(
                cause instanceof InterruptedException
                    ? KintsugiException.cancelled("The service was stopped")
                    : cause);
          }
        });
    return result.future();
  }

  public static Future<Void> async(Runnable work) {
    return async(
            () -> {
              work.run();
              return true;
            })
        .mapEmpty();
  }
}
