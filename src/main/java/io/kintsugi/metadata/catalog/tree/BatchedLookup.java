package io.kintsugi.metadata.catalog.tree;

import io.kintsugi.metadata.catalog.db.CatalogDatabases;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.RequestBatcher;
import io.vertx.core.Future;
import java.util.Collections;
import java.util.List;

/// Finds rows by key. Concurrent requests for a few keys share one statement with a cached plan.
/// Larger ones, such as the pages of listings, run on their own so that they delay no GET.
final class BatchedLookup<Q, A> {
  private static final int MAX_BATCHED_KEYS = 8;

  /// Reads the rows of all requests. Its plan must not depend on the size of any table.
  interface Query<Q, A> {
    Future<A> run(Database db, String group, List<Q> requests);
  }

  private final Database general;
  private final Query<Q, A> query;
  private final RequestBatcher<Q, A> batcher;

  BatchedLookup(CatalogDatabases databases, Query<Q, A> query) {
    this.query = query;
    general = databases.general();
    batcher =
        new RequestBatcher<>((group, requests) ->
            query
                .run(databases.lookups(), group, requests)
                .map(found -> Collections.nCopies(requests.size(), found)));
  }

  /// Returns what was found, which may include the rows of other requests.
  Future<A> find(String group, Q request, int keyCount) {
    return keyCount <= MAX_BATCHED_KEYS
        ? batcher.submit(group, request)
        : query.run(general, group, List.of(request));
  }
}
