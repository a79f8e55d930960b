package io.kintsugi.core;

import org.jspecify.annotations.Nullable;

/// Names the process that a verticle runs in.
///
/// @param processId distinguishes the process from earlier runs of the node; null if it holds
///   nothing that a later run would take over
public record ProcessIdentity(String node, @Nullable String processId) {}
