package io.kintsugi.node.cluster;

import static java.util.Objects.requireNonNull;

import io.kintsugi.common.sql.CompatibilityLevel;
import io.kintsugi.core.Pure;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Decides whether a starting node may use a database that holds a store or other nodes.
@Pure
final class JoinPolicy {
  private JoinPolicy() {}

  /// Returns why a node must not use a database that holds `databaseStore`, or null. One disk of
  /// that store is enough, because a stray disk only fails as an origin.
  ///
  /// @param diskStores the store named by each local disk that has a marker
  /// @param rememberedStore the content of `storeFile`, or null
  /// @param clustered false for a single node, whose journal judges its disks together with its
  ///   other origins
  static @Nullable String findStoreConflict(
      String databaseStore,
      Map<String, String> diskStores,
      @Nullable String rememberedStore,
      String storeFile,
      boolean clustered) {
    if (diskStores.containsValue(databaseStore)) {
      return null;
    }
    var wayOut =
        ", but the database holds store %s. Check KINTSUGI_POSTGRES. If that store was founded by mistake, stop all nodes, replace the database with an empty one, empty the disks and data directories of that store, which destroys its objects, start the nodes and run 'kintsugi rebuild-catalog'."
            .formatted(databaseStore);
    if (clustered && !diskStores.isEmpty()) {
      return "its disks (%s) belong to store %s%s"
          .formatted(
              String.join(", ", diskStores.keySet()),
              diskStores.values().stream().distinct().collect(Collectors.joining(" and ")),
              wayOut);
    }
    return rememberedStore == null || rememberedStore.equals(databaseStore)
        ? null
        : "its data directory was used with store %s%s To move the node to that store, delete %s."
            .formatted(rememberedStore, wayOut, storeFile);
  }

  /// Returns why `node` cannot start while `other` is running, or null.
  static @Nullable String findConflict(NodeIdentity node, NodeIdentity other) {
    // The starting node holds the lock on that data directory, so the other process has ended.
    if (node.hasSameDataDirectory(other)) {
      return null;
    }
    if (node.name().equals(other.name())) {
      return "a node with this name is running at %s. Choose another name with --node."
          .formatted(other.location());
    }
    if (!node.isClustered() || !other.isClustered()) {
      return ("node %s at %s uses the same database. Nodes that share a database must all be started"
              + " with --cluster-address.")
          .formatted(other.name(), other.location());
    }
    if (CompatibilityLevel.isTooOld(other.level(), node.level())) {
      return "version %s cannot run beside version %s of node %s. The store was left unchanged. Stop all nodes, then start them with version %1$s."
          .formatted(node.version(), other.version(), other.name());
    }
    if (CompatibilityLevel.isTooOld(node.level(), other.level())) {
      return "version %s is too old to run beside version %s of node %s. Install version %2$s on this node."
          .formatted(node.version(), other.version(), other.name());
    }
    return findTrustConflict(node, other);
  }

  private static @Nullable String findTrustConflict(NodeIdentity node, NodeIdentity other) {
    var own = requireNonNull(node.certificates());
    var others = requireNonNull(other.certificates());
    if (!others.trusts(own)) {
      return "its certificate is from another authority than those that node %s trusts. Issue it with 'kintsugi certs' in the cluster's directory. To change the authority, first append the new one to ca.pem on every node and restart them one by one."
          .formatted(other.name());
    }
    return own.trusts(others)
        ? null
        : "it does not trust the authority of node %s. Keep that authority in ca.pem until every node has a certificate from the new one."
            .formatted(other.name());
  }
}
