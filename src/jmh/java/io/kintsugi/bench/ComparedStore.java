package io.kintsugi.bench;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;

/// One side of [MinioBenchmark]: one node with eight disks, or three nodes with two disks each.
interface ComparedStore extends AutoCloseable {
  static int disksPerNode(int nodes) {
    return nodes == 1 ? 8 : 2;
  }

  /// Describes the layout and, for a cluster, its encryption.
  default String describeLayout() throws IOException {
    return endpoints().size() == 1
        ? "6+2"
        : "4+2, TLS between nodes and with clients, who get "
            + TlsTransport.cipherSuite(endpoints().getFirst().base());
  }

  String name();

  /// Describes the version, the layout and what is durable when a write is acknowledged.
  String describe() throws Exception;

  /// Returns one client per node.
  List<BenchS3Client> endpoints();

  default void createBucket(String bucket) throws Exception {
    endpoints().getFirst().put("/" + bucket, new byte[0]);
  }

  List<ProcessHandle> servers();

  /// Returns the database's process, if there is one.
  List<ProcessHandle> database();

  /// Returns the number of unmeasured turns before each workload.
  int warmUpTurns();

  /// Returns the directory that contains the disks of the first node.
  Path disks();

  /// Returns the directory with the bucket's shards on a disk of the first node, counted from 1.
  Path shardDirectory(int disk, String bucket);

  /// Frees the space of deleted objects now, so that this does not disturb a later measurement.
  default void reclaimSpace() throws Exception {}

  /// Finds the missing shards and returns when they are rebuilt.
  void heal(String bucket) throws Exception;
}
