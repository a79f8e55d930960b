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
    RuntimeEnvironment env, CatalogFence fence, ChangeLogRepository changeLog, Mode mode) {
  enum Mode {
    /// Handles the request even while the catalog is fenced.
    IGNORE_FENCE,
    /// Rejects the request while the catalog is fenced.
    CHECK_FENCE,
    /// Checks the fence and notifies the journal without waiting. For changes that can be recovered
    /// from the data on the origins.
    JOURNAL_ASYNC,
    /// Checks the fence and responds only once the journal is up to date. For changes that leave no
    /// other trace on the origins.
    JOURNAL_SYNC
  }

  CatalogDispatcher withMode(Mode newMode) {
    return new CatalogDispatcher(env, fence, changeLog, newMode);
  }

  <Q extends Record, A extends Record> void handle(
      RpcMethod<Q, A> method, Function<Q, Future<A>> handler) {
    env.bus()
        .handle(
            method,
            request -> {
              if (mode != Mode.IGNORE_FENCE) {
                fence.requireUnfenced();
              }
              var response = handler.apply(request);
              return switch (mode) {
                case IGNORE_FENCE, CHECK_FENCE -> response;
                case JOURNAL_ASYNC -> response.map(changeLog::notifyJournal);
                case JOURNAL_SYNC -> response.compose(changeLog::awaitJournal);
              };
            });
  }
}
