package io.kintsugi.storage.origin.verify;

import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.util.function.IntFunction;

/// Runs asynchronous verification steps in order, stopping at the first failure.
final class VerifyLoop {
  private VerifyLoop() {}

  static Future<Void> run(int count, IntFunction<Future<Void>> task) {
    Promise<Void> done = Promise.promise();
    continueFrom(0, count, task, done);
    return done.future();
  }

  /// Loops over tasks that complete immediately, to keep the stack shallow.
  private static void continueFrom(
      int first, int count, IntFunction<Future<Void>> task, Promise<Void> done) {
    for (int index = first; index < count; index++) {
      var step = task.apply(index);
      if (!step.isComplete()) {
        int next = index + 1;
        step.onSuccess(_ -> continueFrom(next, count, task, done)).onFailure(done::fail);
        return;
      }
      if (step.failed()) {
        done.fail(step.cause());
        return;
      }
    }
    done.complete();
  }
}
