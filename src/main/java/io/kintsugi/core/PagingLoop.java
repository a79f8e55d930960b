package io.kintsugi.core;

import io.kintsugi.core.SequentialFutures.AsyncAction;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Reads a paged result to its end, one page at a time.
///
/// Unlike a recursion through `compose`, the loop needs the same stack and memory for any number of
/// pages. The first failure ends it, including an exception thrown by a callback.
public final class PagingLoop {
  public interface PageReader<C, P> {
    /// Reads the page at the cursor, or the first page if the cursor is null.
    Future<P> read(@Nullable C cursor);
  }

  public interface NextCursor<P, C> {
    /// Returns null if the page is the last one.
    @Nullable C of(P page);
  }

  private PagingLoop() {}

  /// Runs the action on every page. The next page is read once the action has completed.
  public static <C, P> Future<Void> forEach(
      PageReader<C, P> reader, NextCursor<P, C> next, AsyncAction<P> action) {
    Promise<Void> promise = Promise.promise();
    PageReader<C, P> step =
        cursor -> reader.read(cursor).compose(page -> action.apply(page).map(page));
    runFrom(null, step, next, promise);
    return promise.future();
  }

  /// Returns the items of all pages in order. The caller must know that they fit in memory.
  public static <C, P, T> Future<List<T>> collect(
      PageReader<C, P> reader, NextCursor<P, C> next, Function<P, List<T>> items) {
    List<T> all = new ArrayList<>();
    return forEach(reader, next, page -> Future.succeededFuture(all.addAll(items.apply(page))))
        .map(all);
  }

  private static <C, P> void runFrom(
      @Nullable C first, PageReader<C, P> step, NextCursor<P, C> next, Promise<Void> promise) {
    var cursor = first;
    try {
      do {
        var page = step.read(cursor);
        if (!page.succeeded()) {
          page.map(result -> Optional.ofNullable(next.of(result)))
              .onSuccess(found ->
                  found.ifPresentOrElse(
                      after -> runFrom(after, step, next, promise), promise::complete))
              .onFailure(promise::fail);
          return;
        }
        cursor = next.of(page.result());
      } while (cursor != null);
    } catch (RuntimeException e) {
      promise.fail(e);
      return;
    }
    promise.complete();
  }
}
