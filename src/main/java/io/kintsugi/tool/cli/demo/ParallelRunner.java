package io.kintsugi.tool.cli.demo;

import io.kintsugi.tool.cli.support.CliException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.Function;

/// Applies a blocking function to a list on a small thread pool.
final class ParallelRunner {
  private static final int THREADS = 8;

  private ParallelRunner() {}

  /// Returns the results in input order. A failure cancels the remaining work.
  static <T, R> List<R> map(List<T> items, Function<T, R> work) {
    var threads = Executors.newFixedThreadPool(THREADS, Thread.ofPlatform().daemon().factory());
    try {
      var pending = new ArrayList<Future<R>>();
      for (var item : items) {
        pending.add(threads.submit(() -> work.apply(item)));
      }
      var results = new ArrayList<R>();
      for (var future : pending) {
        results.add(future.get());
      }
      return results;
    } catch (ExecutionException e) {
      if (e.getCause() instanceof CliException failure) {
        throw failure;
      }
      throw new CliException("FAILED", String.valueOf(e.getCause()), e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new CliException("INTERRUPTED", "interrupted", e);
    } finally {
      threads.shutdownNow();
    }
  }
}
