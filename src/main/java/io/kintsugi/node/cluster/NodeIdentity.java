package io.kintsugi.node.cluster;

import io.kintsugi.common.config.ClusterCertificates;
import org.jspecify.annotations.Nullable;

/// What a node records about itself in the database, for later nodes to compare with.
///
/// @param location the host name and data directory
/// @param address the cluster address, or null for a single node
/// @param level the [io.kintsugi.common.sql.CompatibilityLevel] of its build
/// @param certificates null for a single node
record NodeIdentity(
    String name,
    String location,
    @Nullable String address,
    String version,
    int level,
    ClusterCertificates.@Nullable Summary certificates) {
  boolean isClustered() {
    return address != null;
  }

  /// Machines cloned from one image may share a host name, but not a cluster address.
  boolean hasSameDataDirectory(NodeIdentity other) {
    return location.equals(other.location)
        && (address == null
            || other.address == null
            || hostOf(address).equals(hostOf(other.address)));
  }

  private static String hostOf(String address) {
    return address.substring(0, address.lastIndexOf(':'));
  }
}
