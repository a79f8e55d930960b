package io.kintsugi.cluster;

import io.kintsugi.core.Pure;
import java.util.Map;
import java.util.Objects;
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

  /// Returns why `node` can never join `other`, even while that is stopped, or null.
  static @Nullable String findPermanentConflict(NodeIdentity node, NodeIdentity other) {
    // A single node's key is checked against the markers of its origins.
    return node.isClustered() && !node.name().equals(other.name()) && node.keyId() != other.keyId()
        ? "its cluster key differs from that of node %s. Give all nodes the same key."
            .formatted(other.name())
        : null;
  }

  /// Returns why `node` cannot start while `other` is running, or null.
  ///
  /// @param migrationPending whether `node` would migrate the schema. Builds with the same version
  ///   can differ in this, and the older one would ignore the new data, such as an object's lock
  static @Nullable String findConflict(
      NodeIdentity node, NodeIdentity other, boolean migrationPending) {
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
    if (!releaseSeries(node.version()).equals(releaseSeries(other.version()))) {
      return "version %s is incompatible with version %s of node %s. Stop all nodes to upgrade."
          .formatted(node.version(), other.version(), other.name());
    }
    if (migrationPending) {
      return "node %s runs a build with an older database schema. Stop all nodes to upgrade."
          .formatted(other.name());
    }
    return Objects.equals(node.authorityFingerprint(), other.authorityFingerprint())
        ? null
        : ("its certificate is from another authority than that of node %s. Issue it with 'kintsugi"
                + " certs' in the cluster's directory.")
            .formatted(other.name());
  }

  /// Returns the major and minor version. Patch releases change neither messages nor the schema.
  private static String releaseSeries(String version) {
    return version.replaceFirst("^([0-9]+\\.[0-9]+).*", "$1");
  }
}
