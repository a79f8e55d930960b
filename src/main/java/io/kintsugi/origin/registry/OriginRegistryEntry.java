package io.kintsugi.origin.registry;

import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginCredentials;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginRegistryContract.Usage;
import io.kintsugi.origin.config.DriverFactory;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import org.jspecify.annotations.Nullable;

/// The registry's record of one origin: definition, credentials, deployment and last reported
/// state.
final class OriginRegistryEntry {
  private OriginDefinition definition;
  private OriginCredentials secrets = OriginCredentials.NONE;
  private @Nullable OriginState state;
  private @Nullable HostedOrigin host;
  private @Nullable String deployment;
  private @Nullable String trouble;
  private Usage usage = Usage.NONE;
  private long version;
  private boolean draining;

  /// Incremented on every deployment and undeployment.
  private int life;

  /// @param version the version of the stored definition, or 0 if it comes from the configuration
  ///     file
  OriginRegistryEntry(OriginDefinition definition, long version) {
    this.definition = definition;
    this.version = version;
  }

  OriginDefinition definition() {
    return definition;
  }

  long version() {
    return version;
  }

  OriginCredentials secrets() {
    return secrets;
  }

  String source() {
    return version == 0 ? "file" : "runtime";
  }

  /// Completes when the host, if any, has applied the definition.
  Future<Void> define(OriginDefinition changed, OriginCredentials credentials, long newVersion) {
    definition = changed;
    secrets = credentials;
    version = newVersion;
    var by = host;
    int now = life;
    if (by == null) {
      return Future.succeededFuture();
    }
    return by.apply(changed)
        .map(said -> {
          if (said != null) {
            heard(now, said);
          }
          return null;
        });
  }

  void probeEvery(Duration interval) {
    if (host != null) {
      host.probeEvery(interval);
    }
  }

  boolean isDraining() {
    return draining;
  }

  /// Draining excludes the origin from placement. Shards that were already placed can still be
  /// written.
  void drain(boolean leaves) {
    draining = leaves;
  }

  void use(Usage counted) {
    usage = counted;
  }

  Usage usage() {
    return usage;
  }

  void served(HostedOrigin by, String deploymentId) {
    host = by;
    deployment = deploymentId;
    trouble = null;
  }

  void refused(String why) {
    trouble = why;
  }

  @Nullable String deployment() {
    return deployment;
  }

  boolean isServed() {
    return deployment != null;
  }

  void unserved() {
    life++;
    host = null;
    deployment = null;
    state = null;
  }

  /// Returns the generation that identifies the next host.
  int begin() {
    return ++life;
  }

  /// Ignores reports from hosts that have been undeployed.
  void heard(int by, OriginState told) {
    if (by == life) {
      state = told;
    }
  }

  /// Returns the host's state with the capacity limit, write setting and drain applied.
  OriginState told() {
    var seen = state;
    if (seen == null) {
      return unseen();
    }
    long capacity = definition.capacityBytes();
    long total = capacity > 0 ? Math.min(capacity, seen.totalBytes()) : seen.totalBytes();
    long free =
        capacity > 0
            ? Math.clamp(capacity - usage.usedBytes(), 0, Math.max(0, seen.freeBytes()))
            : seen.freeBytes();
    boolean over = capacity > 0 && free < definition.reserveBytes();
    var flags = new ArrayList<>(seen.flags());
    if (over && !flags.contains(OriginState.FULL)) {
      flags.add(OriginState.FULL);
    }
    if (draining) {
      flags.add(OriginState.DRAINING);
    }
    var reason = seen.reason();
    if (reason == null && over) {
      reason = "the configured capacity is exhausted";
    }
    return new OriginState(
        seen.id(),
        seen.kind(),
        seen.path(),
        definition.domain(),
        definition.priority(),
        seen.health(),
        seen.marker(),
        seen.incarnation(),
        seen.writable() && definition.writeEnabled() && !draining && !over,
        total,
        free,
        seen.freeInodes(),
        seen.latencyP50Millis(),
        seen.latencyP99Millis(),
        seen.consecutiveFailures(),
        seen.lastCheck(),
        reason,
        seen.braked(),
        flags);
  }

  private OriginState unseen() {
    var why = definition.enabled() ? "the origin has not started yet" : "the origin is disabled";
    var flags = new ArrayList<String>();
    if (trouble != null) {
      flags.add(OriginState.MISCONFIGURED);
    }
    if (draining) {
      flags.add(OriginState.DRAINING);
    }
    return new OriginState(
        definition.id(),
        definition.kind(),
        DriverFactory.place(definition),
        definition.domain(),
        definition.priority(),
        trouble == null ? "unknown" : "unhealthy",
        "unreadable",
        null,
        false,
        0,
        0,
        -1,
        0,
        0,
        0,
        Instant.EPOCH,
        trouble == null ? why : trouble,
        null,
        flags);
  }
}
