/// Joins a node to its cluster at startup: Hazelcast membership, event bus TLS and the checks that
/// refuse a misconfigured node.
@NullMarked
package io.kintsugi.node.cluster;

import org.jspecify.annotations.NullMarked;
