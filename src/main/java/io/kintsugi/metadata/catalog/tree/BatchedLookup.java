package io.kintsugi.metadata.catalog.tree;

import io.kintsugi.metadata.catalog.db.CatalogDatabases;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.RequestBatcher;
import io.vertx.core.Future;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/// Finds rows by key. Concurrent requests for a few keys share one statement with a cached plan.
/// Larger ones, such as the pages of listings, run on their own so that they delay no GET.
final class BatchedLookup<K, V> {
  private static final int MAX_BATCHED_KEYS = 8;

  /// Reads the rows of distinct keys. Its plan must not depend on the size of any table.
  interface Query<K, V> {
    Future<Map<K, V>> run(Database db, String group, List<K> keys);
  }

  private final Database general;
  private final Query<K, V> query;
  private final RequestBatcher<List<K>, Map<K, V>> batcher;

  BatchedLookup(CatalogDatabases databases, Query<K, V> query) {
    this.query = query;
    general = databases.general();
    batcher =
        new RequestBatcher<>((group, requests) ->
            query
                .run(
                    databases.lookups(),
                    group,
                    requests.stream().flatMap(List::stream).distinct().toList())
                .map(found -> Collections.nCopies(requests.size(), found)));
  }

  /// Returns what was found, in the order of the keys.
  Future<List<V>> find(String group, List<K> keys) {
    var distinct = keys.stream().distinct().toList();
    var found =
        distinct.size() <= MAX_BATCHED_KEYS
            ? batcher.submit(group, distinct)
            : query.run(general, group, distinct);
    return found.map(rows -> distinct.stream().map(rows::get).filter(Objects::nonNull).toList());
  }
}
