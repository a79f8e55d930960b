package io.kintsugi.catalog;

import io.kintsugi.catalog.changelog.CatalogFence;
import io.kintsugi.catalog.changelog.ChangeLogRepository;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.RpcMethod;
import io.vertx.core.Future;
import java.util.function.Function;

/// Where questions to the catalog arrive, and what holds for those of one kind.
record CatalogDispatcher(
    RuntimeEnvironment env, CatalogFence guard, ChangeLogRepository changes, Mode mode) {
  /// What holds for a question.
  enum Mode {
    /// Answered even while the catalog may not be used.
    ALWAYS,
    /// Answered only by a catalog in use.
    GUARDED,
    /// Also changes something that shards tell of; the journal follows soon.
    HINTED,
    /// Also changes something that nothing else tells of; answered once the journal does.
    LASTING
  }

  CatalogDispatcher in(Mode other) {
    return new CatalogDispatcher(env, guard, changes, other);
  }

  <Q extends Record, A extends Record> void answer(
      RpcMethod<Q, A> call, Function<Q, Future<A>> work) {
    env.bus()
        .handle(
            call,
            request -> {
              if (mode != Mode.ALWAYS) {
                guard.require();
              }
              var response = work.apply(request);
              return switch (mode) {
                case ALWAYS, GUARDED -> response;
                case HINTED -> response.map(changes::hinted);
                case LASTING -> response.compose(changes::reached);
              };
            });
  }
}
