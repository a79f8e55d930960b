package io.kintsugi.common.config;

import java.time.Duration;

/// How the node drains client requests after SIGTERM.
///
/// @param delay how long the node keeps accepting requests while it reports that it is not ready,
///   so that load balancers can remove it
/// @param drainTimeout how long requests in progress may take after that
public record ShutdownConfig(Duration delay, Duration drainTimeout) {}
