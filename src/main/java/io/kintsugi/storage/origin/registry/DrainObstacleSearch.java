package io.kintsugi.storage.origin.registry;

import io.kintsugi.contract.origin.CatalogRegistryContract;
import io.kintsugi.contract.origin.CatalogRegistryContract.DrainObstacle;
import io.kintsugi.contract.origin.CatalogRegistryContract.DrainObstacles;
import io.kintsugi.contract.origin.CatalogRegistryContract.FindDrainObstacles;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.vertx.core.Future;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Pages through the segments in search of data that a drain cannot move.
///
/// Callers wait for at most the first page, which is all that a small catalog has. The search of a
/// larger one continues in the background. Meanwhile callers get the result of the previous search,
/// or what has been found so far if the drains or the writable origins have changed since.
final class DrainObstacleSearch {
  private static final Logger LOG = LoggerFactory.getLogger(DrainObstacleSearch.class);

  /// A search of several pages is followed by a pause of this multiple of its duration.
  private static final int PAUSE_FACTOR = 2;

  /// The obstacles, and the state of the pool for which they were found.
  record Findings(FindDrainObstacles request, DrainObstacles found) {}

  private final RuntimeEnvironment env;
  private @Nullable Pass current;

  DrainObstacleSearch(RuntimeEnvironment env) {
    this.env = env;
  }

  Future<Findings> find(FindDrainObstacles request) {
    var pass = current;
    if (pass == null || !scopeOf(pass.request).equals(scopeOf(request))) {
      pass = start(request, null);
    } else if (pass.ended && env.nanos() - pass.nextPassNanos >= 0) {
      pass = start(request, pass.lastComplete);
    }
    return pass.findings();
  }

  /// Stops a running search and forgets all results.
  void reset() {
    current = null;
  }

  private Pass start(FindDrainObstacles request, @Nullable Findings previous) {
    var pass = new Pass(request, previous);
    current = pass;
    pass.run();
    return pass;
  }

  /// Leaves out the free space, which changes all the time.
  private static List<?> scopeOf(FindDrainObstacles request) {
    return List.of(
        request.sourceOriginIds(),
        request.minReplicas(),
        request.candidates().stream()
            .filter(origin -> origin.writable())
            .map(origin -> origin.originId())
            .toList());
  }

  private static DrainObstacles merge(DrainObstacles earlier, DrainObstacles page) {
    var obstacles = new LinkedHashMap<List<?>, DrainObstacle>();
    Stream.concat(earlier.obstacles().stream(), page.obstacles().stream())
        .forEach(obstacle ->
            obstacles.merge(
                List.of(obstacle.bucket(), obstacle.kind()), obstacle, DrainObstacleSearch::merge));
    return new DrainObstacles(
        List.copyOf(obstacles.values()),
        earlier.requiredBytes() + page.requiredBytes(),
        page.nextAfter());
  }

  private static DrainObstacle merge(DrainObstacle earlier, DrainObstacle later) {
    return new DrainObstacle(
        later.kind(),
        later.bucket(),
        later.layout(),
        Stream.concat(earlier.originIds().stream(), later.originIds().stream())
            .distinct()
            .toList());
  }

  private final class Pass {
    final FindDrainObstacles request;
    @Nullable Findings lastComplete;
    boolean ended;
    long nextPassNanos;
    private DrainObstacles found = new DrainObstacles(List.of(), 0, null);
    private Future<Boolean> firstPage = Future.succeededFuture();

    Pass(FindDrainObstacles request, @Nullable Findings previous) {
      this.request = request;
      lastComplete = previous;
    }

    void run() {
      long startNanos = env.nanos();
      firstPage = readPage();
      firstPage
          .compose(
              more -> more ? SequentialFutures.repeat(this::readPage) : Future.succeededFuture())
          .onComplete(result -> {
            long now = env.nanos();
            boolean paged = firstPage.succeeded() && firstPage.result();
            nextPassNanos = paged ? now + (now - startNanos) * PAUSE_FACTOR : now;
            ended = true;
            if (result.failed()) {
              LOG.info(
                  "Failed to check drains error={}", KintsugiException.from(result.cause()).text());
            }
          });
    }

    Future<Findings> findings() {
      return firstPage.transform(_ ->
          Future.succeededFuture(
              lastComplete == null ? new Findings(request, found) : lastComplete));
    }

    /// Returns whether to continue.
    private Future<Boolean> readPage() {
      return env.bus()
          .request(
              CatalogRegistryContract.FIND_DRAIN_OBSTACLES, request.withAfter(found.nextAfter()))
          .map(page -> {
            found = merge(found, page);
            if (page.nextAfter() == null) {
              lastComplete = new Findings(request, found);
            }
            return page.nextAfter() != null && current == this;
          });
    }
  }
}
