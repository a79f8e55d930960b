package io.kintsugi.bench;

import java.util.Deque;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedDeque;

/// Undoes steps in reverse order. All of them run, even after an interrupt or a failure.
final class CleanupStack implements AutoCloseable {
  private final Deque<BenchTasks.Step> steps = new ConcurrentLinkedDeque<>();

  void push(BenchTasks.Step step) {
    steps.push(step);
  }

  @Override
  public void close() {
    CompletableFuture.runAsync(this::runSteps, Thread.ofPlatform()::start).join();
  }

  private void runSteps() {
    var failure = new IllegalStateException("Cannot clean up after the benchmark");
    while (!steps.isEmpty()) {
      try {
        steps.pop().run();
      } catch (Exception e) {
        failure.addSuppressed(e);
      }
    }
    if (failure.getSuppressed().length > 0) {
      throw failure;
    }
  }
}
