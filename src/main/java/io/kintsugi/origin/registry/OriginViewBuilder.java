package io.kintsugi.origin.registry;

import io.kintsugi.contract.catalog.CatalogRegistryContract;
import io.kintsugi.contract.catalog.CatalogRegistryContract.CountUsage;
import io.kintsugi.contract.catalog.CatalogRegistryContract.Drain;
import io.kintsugi.contract.catalog.CatalogRegistryContract.Drains;
import io.kintsugi.contract.catalog.CatalogRegistryContract.ListDrains;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.contract.origin.OriginRegistryContract.CountWork;
import io.kintsugi.contract.origin.OriginRegistryContract.DrainView;
import io.kintsugi.contract.origin.OriginRegistryContract.ListViews;
import io.kintsugi.contract.origin.OriginRegistryContract.OriginView;
import io.kintsugi.contract.origin.OriginRegistryContract.OriginViews;
import io.kintsugi.contract.origin.OriginRegistryContract.RebalanceView;
import io.kintsugi.contract.origin.OriginRegistryContract.Usage;
import io.kintsugi.contract.origin.OriginRegistryContract.Work;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Builds the operator's view of origins from their definition, state, I/O counters, drain progress
/// and cached space usage.
public final class OriginViewBuilder {
  private static final Logger LOG = LoggerFactory.getLogger(OriginViewBuilder.class);
  private static final Duration COUNT_AGAIN = Duration.ofSeconds(30);

  private static final Duration FRESH = Duration.ofSeconds(1);

  /// The usage query is slow on large catalogs, so its result is cached for this multiple of its
  /// duration.
  private static final int PAUSE_PER_COUNT = 20;

  /// After this time a request uses the previous usage values.
  private static final Duration COUNT_TIMEOUT = Duration.ofSeconds(10);

  private static final long WORK_TIMEOUT_MILLIS = 2_000;

  private final RuntimeEnvironment env;
  private final OriginRegistry registry;
  private final Runnable news;
  private Instant countFrom = Instant.MIN;
  private @Nullable Future<Void> counting;

  public OriginViewBuilder(RuntimeEnvironment env, OriginRegistry registry, Runnable news) {
    this.env = env;
    this.registry = registry;
    this.news = news;
  }

  /// Registers the list handler and starts the periodic usage refresh.
  public void start() {
    env.bus().handle(OriginRegistryContract.LIST_VIEWS, this::list);
    env.every(COUNT_AGAIN, this::count);
    count();
  }

  private Future<Void> count() {
    var running = counting;
    var now = env.clock().instant();
    if (running != null || now.isBefore(countFrom)) {
      return running == null ? Future.succeededFuture() : running;
    }
    long began = env.nanos();
    var counted =
        env.bus()
            .request(CatalogRegistryContract.COUNT_USAGE, new CountUsage())
            .<Void>map(usages -> {
              var usage = new HashMap<String, Usage>();
              usages.origins().forEach(one -> usage.put(one.originId(), one.usage()));
              registry
                  .entries()
                  .forEach(
                      entry -> entry.use(usage.getOrDefault(entry.definition().id(), Usage.NONE)));
              news.run();
              return null;
            })
            .onComplete(_ -> {
              // Also back off after a timeout, because the query may still be running.
              var pause = Duration.ofNanos((env.nanos() - began) * PAUSE_PER_COUNT);
              countFrom = env.clock().instant().plus(pause.compareTo(FRESH) > 0 ? pause : FRESH);
              counting = null;
            })
            .recover(cause -> {
              LOG.debug("Failed to refresh space usage error={}", KintsugiException.from(cause).text());
              return Future.succeededFuture();
            });
    counting = counted.isComplete() ? null : counted;
    return counted;
  }

  private Future<Void> counted() {
    Promise<Void> enough = Promise.promise();
    var timeout = env.after(COUNT_TIMEOUT, enough::tryComplete);
    count()
        .onComplete(_ -> {
          timeout.cancel();
          enough.tryComplete();
        });
    return enough.future();
  }

  private Future<OriginViews> list(ListViews request) {
    return all().map(OriginViews::new);
  }

  /// Omits the remaining work if counting it fails or times out.
  public Future<Drains> drains() {
    var bus = env.bus();
    return bus.request(
            CatalogRegistryContract.LIST_DRAINS, new ListDrains(true), COUNT_TIMEOUT.toMillis())
        .recover(_ -> bus.request(CatalogRegistryContract.LIST_DRAINS, new ListDrains(false)));
  }

  Future<List<OriginView>> all() {
    var drains = drains();
    var works = new ArrayList<Future<Work>>();
    var entries = List.copyOf(registry.entries());
    entries.forEach(entry -> works.add(work(entry)));
    return Future.all(counted(), drains, Future.join(works))
        .map(_ -> {
          var found = new ArrayList<OriginView>();
          for (int i = 0; i < entries.size(); i++) {
            found.add(view(entries.get(i), works.get(i).result(), drains.result()));
          }
          return found;
        });
  }

  /// Excludes file origins, which are not part of the pool.
  public Future<List<OriginView>> ofShards() {
    return all()
        .map(views -> views.stream().filter(view -> !view.definition().holdsFiles()).toList());
  }

  Future<OriginView> of(String id) {
    var entry = registry.require(id);
    var drains = drains();
    var work = work(entry);
    return Future.all(counted(), drains, work)
        .map(_ -> view(entry, work.result(), drains.result()));
  }

  private Future<Work> work(OriginRegistryEntry entry) {
    return entry.isServed()
        ? env.bus()
            .request(
                OriginRegistryContract.COUNT_WORK.at(entry.definition().id()),
                new CountWork(),
                WORK_TIMEOUT_MILLIS)
            .otherwise(Work.NONE)
        : Future.succeededFuture(Work.NONE);
  }

  private static OriginView view(OriginRegistryEntry entry, Work work, Drains drains) {
    var definition = entry.definition();
    var running = RegistryRequestHandler.find(drains, definition.id());
    return new OriginView(
        definition,
        entry.told(),
        entry.source(),
        List.copyOf(new TreeSet<>(entry.secrets().values().keySet())),
        work,
        entry.usage(),
        running == null ? null : drain(definition.id(), running));
  }

  static DrainView drain(String id, @Nullable Drain drain) {
    if (drain == null) {
      return new DrainView(id, "none", null, 0, 0, 0, 0);
    }
    boolean empty = drain.segmentsLeft() == 0;
    return new DrainView(
        id,
        empty ? "drained" : drain.state(),
        drain.began(),
        drain.segmentsLeft(),
        drain.bytesLeft(),
        drain.movedSegments(),
        drain.movedBytes());
  }

  public @Nullable RebalanceView rebalance(Drains drains) {
    var found = RegistryRequestHandler.find(drains, CatalogRegistryContract.REBALANCE);
    if (found == null) {
      return null;
    }
    Map<String, Double> fill = new HashMap<>();
    for (var entry : registry.entries()) {
      if (entry.definition().holdsFiles()) {
        continue;
      }
      fill.put(entry.definition().id(), fill(entry.told(), entry.usage()));
    }
    return new RebalanceView(
        found.state(),
        found.towards(),
        found.began(),
        found.movedSegments(),
        found.movedBytes(),
        fill);
  }

  private static double fill(OriginState origin, Usage usage) {
    double size = (double) usage.usedBytes() + origin.freeBytes();
    return size == 0 ? 0 : usage.liveBytes() / size;
  }
}
