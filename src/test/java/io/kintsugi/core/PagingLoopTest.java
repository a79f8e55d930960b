package io.kintsugi.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class PagingLoopTest {
  private static final int PAGES = 100_000;

  private record Page(List<Integer> items, @Nullable Integer next) {}

  private final ArrayDeque<Runnable> responses = new ArrayDeque<>();
  private final RuntimeException failure = new IllegalStateException("broken");
  private int reads;

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void collectsManyPagesInOrderWithoutOverflowingTheStack(boolean delayed) {
    var all = PagingLoop.collect(cursor -> read(cursor, delayed), Page::next, Page::items);
    deliverResponses();

    assertThat(all.result()).isEqualTo(IntStream.range(0, PAGES).boxed().toList());
  }

  @Test
  void readsTheNextPageOnlyAfterTheActionHasCompleted() {
    var actions = new ArrayList<Promise<Void>>();
    var done =
        PagingLoop.forEach(
            cursor -> read(cursor, false),
            Page::next,
            _ -> {
              actions.add(Promise.promise());
              return actions.getLast().future();
            });
    assertThat(reads).isEqualTo(1);

    actions.getLast().complete();
    assertThat(reads).isEqualTo(2);

    actions.getLast().fail(failure);
    assertThat(done.cause()).isSameAs(failure);
    assertThat(reads).isEqualTo(2);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void exceptionFromTheReaderFailsTheLoop(boolean delayed) {
    var all =
        PagingLoop.collect(
            cursor -> {
              if (cursor != null) {
                throw failure;
              }
              return read(null, delayed);
            },
            Page::next,
            Page::items);
    deliverResponses();

    assertThat(all.cause()).isSameAs(failure);
  }

  private Future<Page> read(@Nullable Integer cursor, boolean delayed) {
    reads++;
    int number = cursor == null ? 0 : cursor;
    var page = new Page(List.of(number), number + 1 < PAGES ? number + 1 : null);
    if (!delayed) {
      return Future.succeededFuture(page);
    }
    Promise<Page> response = Promise.promise();
    responses.add(() -> response.complete(page));
    return response.future();
  }

  private void deliverResponses() {
    while (!responses.isEmpty()) {
      responses.remove().run();
    }
  }
}
