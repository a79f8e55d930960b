package io.kintsugi.metadata.backup;

import io.kintsugi.common.capacity.PoolCapacity;
import io.kintsugi.contract.origin.OriginDefinition;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/// What a restore must know about the pool while it plans, because it is not in the database.
///
/// @param definitions of the origins by id, as the restore leaves them
record PoolState(Map<String, OriginDefinition> definitions, PoolCapacity capacity) {
  Set<String> originIds() {
    return definitions.keySet();
  }

  Set<String> enabledIds() {
    return definitions.values().stream()
        .filter(OriginDefinition::enabled)
        .map(OriginDefinition::id)
        .collect(Collectors.toSet());
  }
}
