/// Replicates partitions with Apache Ratis, whose messages travel on the event bus.
@NullMarked
package io.kintsugi.monitoring.analytics.raft;

import org.jspecify.annotations.NullMarked;
