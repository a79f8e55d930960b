package io.kintsugi.object.support;

import io.kintsugi.common.WriteSessionManager;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.format.ClusterKey;
import io.kintsugi.object.read.HedgedReadController;
import io.kintsugi.object.write.PackPlacementCache;
import io.kintsugi.object.write.PackWriteBatcher;

/// What all readers and writers of one verticle instance share.
public record DataPathContext(
    RuntimeEnvironment env,
    DataPathConfig settings,
    ClusterKey key,
    WriteSessionManager sessions,
    BucketConfigCache buckets,
    OriginStateCache origins,
    HedgedReadController hedges,
    PackPlacementCache places,
    PackWriteBatcher packer,
    MemoryLimiter admission) {}
