package io.kintsugi.storage.origin.registry;

import io.kintsugi.contract.catalog.CatalogDirectoryContract.OriginReport;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginCapacityContract.OriginSpace;
import io.kintsugi.contract.origin.OriginCapacityContract.Volume;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginCredentials;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.SpaceUsage;
import io.kintsugi.storage.origin.config.DriverFactory;
import io.kintsugi.storage.origin.config.OriginConfig;
import io.kintsugi.storage.origin.config.OriginLocationGuard.Backend;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import org.jspecify.annotations.Nullable;

/// The registry's record of one origin: definition, credentials, owner, deployment and last
/// reported state. The state of another node's origin comes from the origin directory.
final class OriginRegistryEntry {
  private OriginDefinition definition;
  private OriginCredentials credentials = OriginCredentials.NONE;
  private @Nullable OriginState state;
  private @Nullable HostedOrigin host;
  private @Nullable String deploymentId;
  private @Nullable String deployFailure;
  private SpaceUsage usage = SpaceUsage.NONE;
  private long version;
  private boolean provisional;
  private boolean draining;
  private @Nullable String owner;
  private @Nullable String zone;
  private boolean hostedHere;

  /// Whether the directory has been consulted and names no owner.
  private boolean unowned;

  private @Nullable OriginReport peerReport;
  private @Nullable OriginDefinition peerDefinition;

  private @Nullable String hardware;
  private String storageClass = StorageClass.STANDARD;

  /// Incremented on every deployment and undeployment.
  private int generation;

  /// @param version the version of the stored definition, or 0 if it comes from the configuration
  ///   file
  OriginRegistryEntry(OriginDefinition definition, long version) {
    this.definition = definition;
    this.version = version;
  }

  /// Returns a detached entry for an origin that has yet to be opened, as if it were healthy and
  /// empty.
  static OriginRegistryEntry planned(
      OriginDefinition definition, String node, @Nullable String zone) {
    var entry = new OriginRegistryEntry(definition, 0);
    entry.assignToThisNode(node, zone);
    entry.deploymentId = "planned";
    entry.state =
        OriginState.planned(
            definition.id(),
            definition.kind(),
            DriverFactory.location(definition),
            definition.domain(),
            Long.MAX_VALUE,
            0);
    return entry;
  }

  OriginDefinition definition() {
    return definition;
  }

  long version() {
    return version;
  }

  OriginCredentials credentials() {
    return credentials;
  }

  /// Returns whether the definition serves only a recovery, until the catalog confirms it. It may
  /// come from an outdated membership file.
  boolean isProvisional() {
    return provisional;
  }

  Future<Void> updateProvisionally(Backend backend, long newVersion) {
    provisional = true;
    return update(backend.definition(), backend.credentials(), newVersion);
  }

  void confirm() {
    provisional = false;
  }

  String source() {
    return version == 0 ? "file" : "runtime";
  }

  /// Completes when the host, if any, has applied the definition.
  Future<Void> update(
      OriginDefinition newDefinition, OriginCredentials newCredentials, long newVersion) {
    definition = newDefinition;
    credentials = newCredentials;
    version = newVersion;
    peerDefinition = null;
    var currentHost = host;
    int hostGeneration = generation;
    if (currentHost == null) {
      return Future.succeededFuture();
    }
    return currentHost
        .updateDefinition(newDefinition)
        .map(newState -> {
          if (newState != null) {
            onStateReported(hostGeneration, newState);
          }
          return null;
        });
  }

  @Nullable String owner() {
    return owner;
  }

  /// Returns whether this node owns the origin. No other node opens it.
  boolean isHostedHere() {
    return hostedHere;
  }

  /// Returns whether the origin's host can be expected to answer requests.
  boolean isRunning() {
    return hostedHere ? isDeployed() : peerReport != null && peerReport.state() != null;
  }

  /// Returns whether a node that is up owns the origin.
  boolean isOwnerPresent() {
    return hostedHere || peerReport != null;
  }

  void assignToThisNode(String node, @Nullable String nodeZone) {
    owner = node;
    zone = nodeZone;
    hostedHere = true;
    peerReport = null;
  }

  /// Records another node's ownership. `current` is false if its report has expired.
  void assignToPeer(String node, OriginReport report, boolean current) {
    owner = node;
    zone = report.zone();
    hostedHere = false;
    deployFailure = null;
    peerReport = current ? report : null;
    // Only the owner can resolve a local path, or knows its own configuration file.
    if (report.version() == version && (version == 0 || !definition.kind().isShared())) {
      peerDefinition = report.definition();
    }
  }

  void clearOwner() {
    unowned = true;
    owner = null;
    zone = null;
    hostedHere = false;
    peerReport = null;
  }

  /// Returns the definition that the origin's owner uses.
  OriginDefinition effectiveDefinition() {
    return hostedHere || peerDefinition == null ? definition : peerDefinition;
  }

  OriginReport toReport(
      @Nullable String configuredId,
      @Nullable String nodeZone,
      boolean stopping,
      @Nullable String lastSeenOn) {
    return new OriginReport(
        definition,
        version,
        configuredId,
        nodeZone,
        hostState(),
        deployFailure,
        stopping,
        lastSeenOn);
  }

  void setHardware(@Nullable String value) {
    hardware = value;
  }

  void setStorageClass(String value) {
    storageClass = value;
  }

  @Nullable String reportedHardware() {
    var reported = reportedState();
    return reported == null ? null : reported.hardware();
  }

  private @Nullable OriginState reportedState() {
    return hostedHere ? hostState() : peerReport == null ? null : peerReport.state();
  }

  /// Returns what the host on this node reports, without the operator's settings.
  OriginState probedState() {
    var probed = hostState();
    return probed == null ? undeployedState(definition) : probed;
  }

  void setProbeInterval(Duration interval) {
    if (host != null) {
      host.setProbeInterval(interval);
    }
  }

  void reconfigure(OriginConfig config) {
    if (host != null) {
      host.reconfigure(config);
    }
  }

  boolean isDraining() {
    return draining;
  }

  /// Draining excludes the origin from placement. Shards that were already placed can still be
  /// written.
  void setDraining(boolean value) {
    if (host != null && value != draining) {
      host.setDraining(value);
    }
    draining = value;
  }

  void setUsage(SpaceUsage value) {
    usage = value;
  }

  SpaceUsage usage() {
    return usage;
  }

  void onDeployed(HostedOrigin newHost, String newDeploymentId) {
    host = newHost;
    deploymentId = newDeploymentId;
    newHost.setDraining(draining);
    deployFailure = null;
  }

  void onDeployFailed(String reason) {
    deployFailure = reason;
  }

  @Nullable String deploymentId() {
    return deploymentId;
  }

  boolean isDeployed() {
    return deploymentId != null;
  }

  void onUndeployed() {
    generation++;
    host = null;
    deploymentId = null;
    state = null;
  }

  /// Returns the generation that identifies the next host.
  int nextGeneration() {
    return ++generation;
  }

  /// Ignores reports from hosts that have been undeployed.
  void onStateReported(int hostGeneration, OriginState newState) {
    if (hostGeneration == generation) {
      state = newState;
    }
  }

  /// A host reports its first probe before it accepts requests, and may still fail to start.
  private @Nullable OriginState hostState() {
    return isDeployed() ? state : null;
  }

  /// Returns the host's state with the capacity limit, write setting and drain applied.
  OriginState effectiveState() {
    var definition = effectiveDefinition();
    var reported = reportedState();
    if (reported == null) {
      return undeployedState(definition)
          .withHost(owner, zone)
          .withHardware(hardware)
          .withStorageClass(storageClass);
    }
    long capacity = definition.capacityBytes();
    long total = capacity > 0 ? Math.min(capacity, reported.totalBytes()) : reported.totalBytes();
    long free =
        capacity > 0
            ? Math.clamp(capacity - usage.usedBytes(), 0, Math.max(0, reported.freeBytes()))
            : reported.freeBytes();
    boolean overCapacity = capacity > 0 && free < definition.reserveBytes();
    var flags = new ArrayList<>(reported.flags());
    if (overCapacity && !flags.contains(OriginState.FULL)) {
      flags.add(OriginState.FULL);
    }
    if (draining) {
      flags.add(OriginState.DRAINING);
    }
    var reason = reported.reason();
    if (reason == null && overCapacity) {
      reason = "the configured capacity is exhausted, except for reserve_bytes";
    }
    boolean stopping = peerReport != null && peerReport.stopping();
    if (reason == null && stopping) {
      reason = "node " + owner + " is stopping";
    }
    return new OriginState(
        reported.id(),
        reported.kind(),
        reported.path(),
        definition.domain(),
        definition.priority(),
        reported.health(),
        reported.marker(),
        reported.incarnation(),
        reported.writable() && definition.writeEnabled() && !draining && !overCapacity && !stopping,
        total,
        free,
        reported.freeInodes(),
        reported.latencyP50Millis(),
        reported.latencyP99Millis(),
        reported.consecutiveFailures(),
        reported.lastCheck(),
        reason,
        reported.safeModeReason(),
        flags,
        reported.device(),
        owner,
        zone,
        definition.remoteOverride(),
        reported.encrypted(),
        hardware,
        storageClass);
  }

  /// Returns a detached copy with another definition and drain, to show the state they would give.
  OriginRegistryEntry preview(OriginDefinition newDefinition, boolean newDraining) {
    var copy = new OriginRegistryEntry(newDefinition, version);
    copy.draining = newDraining;
    copy.usage = usage;
    copy.hardware = hardware;
    copy.storageClass = storageClass;
    copy.owner = owner;
    copy.zone = zone;
    copy.hostedHere = hostedHere;
    copy.unowned = unowned;
    copy.deployFailure = deployFailure;
    if (newDefinition.enabled()) {
      copy.state = state;
      copy.deploymentId = deploymentId;
      copy.peerReport = peerReport;
    }
    return copy;
  }

  OriginSpace space() {
    var definition = effectiveDefinition();
    var effective = effectiveState();
    var reported = hostedHere ? hostState() : peerReport == null ? null : peerReport.state();
    boolean onlyFull =
        effective.flags().contains(OriginState.FULL)
            && !effective.flags().contains(OriginState.READ_ONLY)
            && effective.safeModeReason() == null
            && definition.writeEnabled()
            && !draining;
    return new OriginSpace(
        effective,
        effective.online() && (effective.writable() || onlyFull),
        definition.reserveBytes(),
        usage.usedBytes(),
        reported == null ? null : Volume.of(reported.withHost(owner, zone)));
  }

  private OriginState undeployedState(OriginDefinition definition) {
    var reason = definition.enabled() ? "the origin has not started yet" : "the origin is disabled";
    var flags = new ArrayList<String>();
    if (!definition.enabled()) {
      flags.add(OriginState.DISABLED);
    }
    var failure = peerReport == null ? deployFailure : peerReport.startFailure();
    if (failure != null) {
      flags.add(OriginState.MISCONFIGURED);
    } else if (definition.enabled()
        && !hostedHere
        && peerReport == null
        && (owner != null || unowned)) {
      failure = owner == null ? "no node hosts the origin" : "node " + owner + " is not responding";
    }
    if (draining) {
      flags.add(OriginState.DRAINING);
    }
    return new OriginState(
        definition.id(),
        definition.kind(),
        DriverFactory.location(definition),
        definition.domain(),
        definition.priority(),
        failure == null ? HealthStatus.UNKNOWN : HealthStatus.UNHEALTHY,
        MarkerState.UNREADABLE,
        null,
        false,
        0,
        0,
        -1,
        0,
        0,
        0,
        Instant.EPOCH,
        failure == null ? reason : failure,
        null,
        flags,
        null,
        null,
        null,
        definition.remoteOverride(),
        definition.encryptsAtRest());
  }
}
