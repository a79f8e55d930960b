package io.kintsugi.storage.origin.registry;

import io.kintsugi.contract.catalog.CatalogDirectoryContract.OriginOwner;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Decides which origins in the directory belong to this node, and under which ids.
@Pure
final class OriginOwnershipPolicy {
  private static final int MAX_ID_CHARS = 63;

  private OriginOwnershipPolicy() {}

  /// Returns the name under which the directory lists this node's origins if the node was renamed,
  /// and otherwise null.
  ///
  /// @param recordedName the name that the data directory was last used with, or null
  static @Nullable String formerName(
      String node, @Nullable String recordedName, boolean clustered, List<OriginOwner> directory) {
    var names = directory.stream().map(OriginOwner::node).collect(Collectors.toSet());
    if (names.contains(node)) {
      return null;
    }
    if (!clustered && names.size() == 1) {
      return names.iterator().next();
    }
    if (recordedName == null || !names.contains(recordedName)) {
      return null;
    }
    if (directory.stream()
        .anyMatch(owner -> owner.node().equals(recordedName) && owner.validMillis() > 0)) {
      throw KintsugiException.conflict(
          ("Cannot start node %s: its data directory belongs to node %s, which was running a few"
                  + " seconds ago. Give each node its own data directory; to rename a node, stop"
                  + " it and try again.")
              .formatted(node, recordedName),
          FailureReason.ORIGIN);
    }
    return recordedName;
  }

  /// All nodes may use the same configuration, so a new disk gets the node's name as a prefix.
  static String idOfNewDisk(String node, String configuredId) {
    var prefix = node.toLowerCase(Locale.ROOT).replaceAll("[^a-z0-9]+", "-").replaceAll("^-", "");
    boolean fits = !prefix.isEmpty() && prefix.length() + configuredId.length() < MAX_ID_CHARS;
    return (fits ? prefix : HexFormat.of().toHexDigits(node.hashCode())) + "-" + configuredId;
  }

  /// Fails with CONFLICT if another node owns one of the configured origins. Several nodes may
  /// configure the same shared origin.
  static void requireUnclaimed(List<OriginDefinition> configured, List<OriginOwner> ofPeers) {
    for (var definition : configured) {
      for (var owner : ofPeers) {
        boolean shared =
            definition.kind().isShared() && definition.kind() == owner.report().definition().kind();
        if (owner.originId().equals(definition.id()) && !shared) {
          throw KintsugiException.conflict(
              ("Cannot start %s: node %s owns an origin with this id. Origin ids must be unique in"
                      + " the cluster, and a disk can be used by only one node.")
                  .formatted(OriginRegistry.describe(definition), owner.node()),
              FailureReason.ORIGIN);
        }
      }
    }
  }
}
