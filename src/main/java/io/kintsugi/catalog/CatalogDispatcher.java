package io.kintsugi.catalog;

import io.kintsugi.catalog.changelog.CatalogFence;
import io.kintsugi.catalog.changelog.ChangeLogRepository;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.RpcMethod;
import io.vertx.core.Future;
import java.util.function.Function;

/// Registers catalog RPC handlers and wraps them with the fence check and journaling that their
/// [Mode] requires.
record CatalogDispatcher(
    RuntimeEnvironment env, CatalogFence guard, ChangeLogRepository changes, Mode mode) {
  enum Mode {
    /// Handles the request even while the catalog is fenced.
    ALWAYS,
    /// Rejects the request while the catalog is fenced.
    GUARDED,
    /// Checks the fence and notifies the journal without waiting. For changes that can be recovered
    /// from the data on the origins.
    HINTED,
    /// Checks the fence and responds only once the journal is up to date. For changes that leave no
    /// other trace on the origins.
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
