/// Replicates partitions with Apache Ratis, whose messages travel on the event bus.
@NullMarked
package io.kintsugi.analytics.raft;

import org.jspecify.annotations.NullMarked;
