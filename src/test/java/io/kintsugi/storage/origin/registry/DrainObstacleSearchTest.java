package io.kintsugi.storage.origin.registry;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.origin.CatalogOutageContract.CandidateOrigin;
import io.kintsugi.contract.origin.CatalogRegistryContract;
import io.kintsugi.contract.origin.CatalogRegistryContract.DrainObstacle;
import io.kintsugi.contract.origin.CatalogRegistryContract.DrainObstacles;
import io.kintsugi.contract.origin.CatalogRegistryContract.FindDrainObstacles;
import io.kintsugi.core.SimulatedTime;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Context;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// The catalog has two pages. It returns the first at once, and the second when the test says so.
class DrainObstacleSearchTest {
  private static final DrainObstacles FIRST_PAGE = page("second", 1, "a");
  private static final DrainObstacles BOTH_PAGES = page(null, 3, "a", "b");

  private final Vertx vertx = Vertx.vertx();
  private final Context context = vertx.getOrCreateContext();
  private final BlockingQueue<Promise<DrainObstacles>> secondPages = new LinkedBlockingQueue<>();
  private final AtomicInteger searches = new AtomicInteger();
  private final SimulatedTime env =
      onContext(() ->
          Future.succeededFuture(
              new SimulatedTime(VertxEnvironment.of(vertx, TestVerticles.PROCESS))));
  private final DrainObstacleSearch search = new DrainObstacleSearch(env);

  @BeforeEach
  void startCatalog() {
    onContext(() -> {
      env.bus()
          .handle(
              CatalogRegistryContract.FIND_DRAIN_OBSTACLES,
              request -> {
                if (request.after() == null) {
                  searches.incrementAndGet();
                  return Future.succeededFuture(FIRST_PAGE);
                }
                Promise<DrainObstacles> page = Promise.promise();
                secondPages.add(page);
                return page.future();
              });
      return env.bus().registered().map(true);
    });
  }

  @AfterEach
  void close() {
    vertx.close().await();
  }

  @Test
  void callersWaitOnlyForTheFirstPage() throws InterruptedException {
    assertThat(find("c")).isEqualTo(FIRST_PAGE);
    finishAfter(Duration.ofMinutes(1));
    assertThat(searches).as("during the pause").hasValue(1);

    env.advance(Duration.ofMinutes(2));
    assertThat(find("c")).as("the previous result").isEqualTo(BOTH_PAGES);
    assertThat(searches).hasValue(2);
  }

  @Test
  void addedOriginDiscardsThePreviousResult() throws InterruptedException {
    find("c");
    finishAfter(Duration.ofMinutes(1));

    assertThat(find("c", "d")).isEqualTo(FIRST_PAGE);
  }

  private void finishAfter(Duration time) throws InterruptedException {
    var secondPage = requireNonNull(secondPages.poll(1, TimeUnit.MINUTES));
    env.advance(time);
    context.runOnContext(_ -> secondPage.complete(page(null, 2, "b")));
    Awaitility.await().until(() -> find("c").equals(BOTH_PAGES));
  }

  private DrainObstacles find(String... writable) {
    var pool = Stream.of(writable).map(id -> new CandidateOrigin(id, id, true, 1L, null)).toList();
    var request = new FindDrainObstacles(List.of("a", "b"), pool, 1, true, null);
    return onContext(() -> search.find(request)).found();
  }

  private static DrainObstacles page(@Nullable String nextAfter, long bytes, String... origins) {
    var obstacle =
        new DrainObstacle(
            DrainObstacle.Kind.LAYOUT, "photos", new ErasureLayout(2, 1), List.of(origins));
    return new DrainObstacles(List.of(obstacle), bytes, nextAfter);
  }

  private <T> T onContext(Supplier<Future<T>> action) {
    Promise<T> result = Promise.promise();
    context.runOnContext(_ -> action.get().onComplete(result));
    return result.future().await();
  }
}
