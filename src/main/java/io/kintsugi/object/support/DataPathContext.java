package io.kintsugi.object.support;

import io.kintsugi.common.WriteSessionManager;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.format.ClusterKey;
import io.kintsugi.object.read.HedgedReadController;
import io.kintsugi.object.write.PackPlacementCache;
import io.kintsugi.object.write.PackWriteBatcher;

/// The configuration, caches and limiters shared by all reads and writes of one verticle instance.
public record DataPathContext(
    RuntimeEnvironment env,
    DataPathConfig config,
    ClusterKey clusterKey,
    WriteSessionManager sessions,
    BucketConfigCache buckets,
    OriginStateCache origins,
    HedgedReadController hedging,
    PackPlacementCache packPlacements,
    PackWriteBatcher packBatcher,
    MemoryLimiter memoryLimiter) {}
