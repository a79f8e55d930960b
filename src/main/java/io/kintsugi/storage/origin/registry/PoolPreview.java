package io.kintsugi.storage.origin.registry;

import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.PoolConfig;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BiPredicate;

/// The origins and the settings of the pool, as they are or as a [PoolChange] would leave them.
///
/// @param states of shard and file origins, by id
public record PoolPreview(
    Map<String, OriginState> states, Map<String, OriginDefinition> definitions, PoolConfig config) {

  static PoolPreview of(Collection<OriginRegistryEntry> entries, PoolConfig config) {
    var states = new TreeMap<String, OriginState>();
    var definitions = new TreeMap<String, OriginDefinition>();
    for (var entry : entries) {
      states.put(entry.definition().id(), entry.effectiveState());
      definitions.put(entry.definition().id(), entry.effectiveDefinition());
    }
    return new PoolPreview(states, definitions, config);
  }

  static PoolPreview after(
      Collection<OriginRegistryEntry> entries, PoolConfig config, PoolChange change) {
    return of(
        entries.stream().map(entry -> apply(change, entry)).toList(),
        Objects.requireNonNullElse(change.config(), config));
  }

  private static OriginRegistryEntry apply(PoolChange change, OriginRegistryEntry entry) {
    var id = entry.definition().id();
    var definition = change.definitions().getOrDefault(id, entry.effectiveDefinition());
    return entry.preview(
        change.stoppedIds().contains(id)
            ? definition.toBuilder().enabled(false).build()
            : definition,
        entry.isDraining() || change.drainingIds().contains(id));
  }

  public List<OriginState> shardStates() {
    return states.values().stream().filter(state -> !holdsFiles(state.id())).toList();
  }

  boolean holdsFiles(String id) {
    var definition = definitions.get(id);
    return definition != null && definition.holdsFiles();
  }

  Set<String> readableIds() {
    return select((state, definition) -> state.online() && definition.readEnabled());
  }

  Set<String> writableFileOriginIds() {
    return select((state, definition) ->
        state.online() && definition.holdsFiles() && definition.writeEnabled());
  }

  private Set<String> select(BiPredicate<OriginState, OriginDefinition> condition) {
    var ids = new TreeSet<String>();
    states.forEach((id, state) -> {
      if (condition.test(state, Objects.requireNonNull(definitions.get(id)))) {
        ids.add(id);
      }
    });
    return ids;
  }
}
