package io.kintsugi.metadata.catalog.restore;

import io.kintsugi.contract.retention.BucketRestoreContract.Restore;
import io.kintsugi.contract.retention.BucketRestoreContract.RestoreEffect;
import io.vertx.core.json.JsonObject;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;

/// The result of a restore so far, to which a page adds its own.
final class RestoreTally {
  private static final int MAX_UNREADABLE_KEYS = 100;

  private final Map<String, Long> counts;
  private final Set<String> unreadableKeys;

  RestoreTally(Restore restore) {
    counts = new HashMap<>(restore.counts());
    unreadableKeys = new TreeSet<>(restore.unreadableKeys());
  }

  void add(String label) {
    counts.merge(label, 1L, Long::sum);
  }

  void add(String key, RestoreEffect effect) {
    add(effect.label());
    if (effect == RestoreEffect.UNREADABLE && unreadableKeys.size() < MAX_UNREADABLE_KEYS) {
      unreadableKeys.add(key);
    }
  }

  JsonObject counts() {
    return new JsonObject(new HashMap<String, Object>(counts));
  }

  String[] unreadableKeys() {
    return unreadableKeys.toArray(String[]::new);
  }
}
