package io.kintsugi.storage.origin.registry;

import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.PoolConfig;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// What an operator's action would take away from the pool, for [PoolChangeGuard] to judge.
///
/// @param action completes "Cannot", as in "drain origin disk-1"
/// @param definitions the new definitions of changed and added origins, by id
/// @param stoppedIds origins that can be neither read nor written until the action is undone
/// @param lostIds origins whose shards are given up for good
/// @param drainingIds origins that take no new shards and leave the pool
/// @param config the new settings of the pool, or null if they stay
public record PoolChange(
    String action,
    Map<String, OriginDefinition> definitions,
    Set<String> stoppedIds,
    Set<String> lostIds,
    Set<String> drainingIds,
    @Nullable PoolConfig config) {

  static PoolChange redefine(OriginDefinition current, OriginDefinition next) {
    return new PoolChange(
        "change origin " + next.id(),
        current.mayBeRestrictedBy(next) ? Map.of(next.id(), next) : Map.of(),
        Set.of(),
        Set.of(),
        Set.of(),
        null);
  }

  static PoolChange forceUnhealthy(String id) {
    var action = "mark origin " + id + " as unhealthy";
    return new PoolChange(action, Map.of(), Set.of(id), Set.of(), Set.of(), null);
  }

  static PoolChange drain(String action, List<String> ids) {
    return new PoolChange(action, Map.of(), Set.of(), Set.of(), Set.copyOf(ids), null);
  }

  static PoolChange replace(String id) {
    return new PoolChange("replace origin " + id, Map.of(), Set.of(), Set.of(id), Set.of(), null);
  }

  static PoolChange remove(String id) {
    var ids = Set.of(id);
    return new PoolChange("remove origin " + id, Map.of(), ids, ids, ids, null);
  }

  public static PoolChange configure(String action, PoolConfig config) {
    return new PoolChange(action, Map.of(), Set.of(), Set.of(), Set.of(), config);
  }

  boolean isEmpty() {
    return definitions.isEmpty()
        && stoppedIds.isEmpty()
        && lostIds.isEmpty()
        && drainingIds.isEmpty()
        && config == null;
  }
}
