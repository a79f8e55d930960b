package io.kintsugi.storage.origin.registry;

import io.kintsugi.contract.origin.DrainAction;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.CheckOrigin;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.ReplaceOrigin;
import io.kintsugi.contract.origin.OriginFinding;
import io.kintsugi.contract.origin.OriginHealthContract;
import io.kintsugi.contract.origin.OriginHealthContract.ForceHealth;
import io.kintsugi.contract.origin.OriginHealthContract.GetOriginHealth;
import io.kintsugi.contract.origin.OriginHealthContract.OriginHealth;
import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.contract.origin.OriginRegistryContract.DrainOrigin;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.RpcMethod;
import io.vertx.core.Future;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import java.util.function.Supplier;

/// Passes the requests to check, override and replace an origin to its host. If the origin has no
/// running host, the failure names the command that helps.
public final class HostRequestRouter {
  private final RuntimeEnvironment env;
  private final OriginRegistry registry;
  private final OriginDirectory directory;
  private final PoolChangeGuard guard;

  public HostRequestRouter(
      RuntimeEnvironment env,
      OriginRegistry registry,
      OriginDirectory directory,
      PoolChangeGuard guard) {
    this.guard = guard;
    this.env = env;
    this.registry = registry;
    this.directory = directory;
  }

  public void registerHandlers() {
    env.bus().handle(OriginContract.CHECK_ORIGIN, request -> check(request).map(this::withClass));
    route(OriginHealthContract.GET_ORIGIN_HEALTH, GetOriginHealth::originId);
    env.bus().handle(OriginHealthContract.FORCE_HEALTH, this::routeOverride);
    env.bus().handle(overrideOn(env.node()), this::override);
    env.bus()
        .handle(
            OriginContract.REPLACE_ORIGIN,
            request -> routeReplacement(request).map(this::withClass));
    env.bus().handle(replacementOn(env.node()), this::replace);
  }

  private Future<OriginState> check(CheckOrigin request) {
    var id = request.originId();
    return send(registry.require(id), OriginContract.CHECK_ORIGIN.at(id), request);
  }

  /// A host does not know the storage class of its origin.
  private OriginState withClass(OriginState state) {
    return state.withStorageClass(registry.storageClasses().classOfOrigin(state.id()));
  }

  private <Q extends Record, A extends Record> void route(
      RpcMethod<Q, A> method, Function<Q, String> idOf) {
    env.bus()
        .handle(
            method,
            request -> {
              var id = idOf.apply(request);
              return send(registry.require(id), method.at(id), request);
            });
  }

  private <Q extends Record, A extends Record> Future<A> send(
      OriginRegistryEntry entry, RpcMethod<Q, A> method, Q request) {
    return env.bus()
        .request(method, request)
        .recover(cause -> {
          var failure = KintsugiException.from(cause);
          boolean unanswered =
              failure.is(FailureCode.UNAVAILABLE) && !failure.is(FailureReason.ORIGIN);
          return Future.failedFuture(
              unanswered && !entry.isRunning() ? notRunning(entry).withCause(cause) : cause);
        });
  }

  private static KintsugiException notRunning(OriginRegistryEntry entry) {
    var state = entry.effectiveState();
    String hint;
    if (!entry.isOwnerPresent()) {
      hint =
          "Start its node. If it is gone for good, remove the origin ('kintsugi origins remove %s').";
    } else if (state.flags().contains(OriginState.DISABLED)) {
      hint = "Enable it first ('kintsugi origins set %s enabled=true').";
    } else {
      hint = "Correct its settings, or save them to try again ('kintsugi origins set %s').";
    }
    return KintsugiException.unavailable(
            "Origin %s is not running: %s".formatted(state.id(), state.reason()),
            FailureReason.ORIGIN)
        .withDetails(Map.of("hint", hint.formatted(state.id())));
  }

  private static RpcMethod<ForceHealth, OriginHealth> overrideOn(String node) {
    return OriginHealthContract.FORCE_HEALTH.at(RegistryRequestHandler.NODE_PREFIX + node);
  }

  /// Only its node can report the new health before the next change of the pool is judged.
  private Future<OriginHealth> routeOverride(ForceHealth request) {
    var entry = registry.require(request.originId());
    var owner = entry.owner();
    return owner == null || entry.isHostedHere()
        ? override(request)
        : send(entry, overrideOn(owner), request);
  }

  private Future<OriginHealth> override(ForceHealth request) {
    var id = request.originId();
    var entry = registry.require(id);
    Supplier<Future<OriginHealth>> apply =
        () -> send(entry, OriginHealthContract.FORCE_HEALTH.at(id), request);
    return request.state() == HealthStatus.UNHEALTHY
        ? guard.run(PoolChange.forceUnhealthy(id), request.accepted(), apply)
        : apply.get();
  }

  private static RpcMethod<ReplaceOrigin, OriginState> replacementOn(String node) {
    return OriginContract.REPLACE_ORIGIN.at(RegistryRequestHandler.NODE_PREFIX + node);
  }

  /// Only its node can open a disabled origin, and see where its disk is mounted.
  private Future<OriginState> routeReplacement(ReplaceOrigin request) {
    var entry = registry.require(request.originId());
    var owner = entry.owner();
    return owner == null || entry.isHostedHere()
        ? replace(request)
        : send(entry, replacementOn(owner), request)
            .compose(state -> directory.reload().otherwiseEmpty().map(state));
  }

  private Future<OriginState> replace(ReplaceOrigin request) {
    var entry = registry.require(request.originId());
    return entry.isHostedHere() && !entry.definition().enabled()
        ? registry.runExclusive(request.originId(), () -> replaceAndEnable(entry, request))
        : replaceOnHost(entry, request);
  }

  /// Stores the definition last, so that a refused replacement leaves the origin disabled.
  private Future<OriginState> replaceAndEnable(OriginRegistryEntry entry, ReplaceOrigin request) {
    var enabled = entry.definition().toBuilder().enabled(true).build();
    var credentials = entry.credentials();
    return registry
        .open(entry)
        .compose(_ -> replaceOnHost(entry, request))
        .compose(_ -> registry.save(enabled, credentials, entry.version()))
        .recover(cause -> registry.undeploy(entry).transform(_ -> Future.<Long>failedFuture(cause)))
        .compose(version -> entry.update(enabled, credentials, version))
        .eventually(() -> registry.reload().otherwiseEmpty())
        .andThen(_ -> directory.reportReconfiguration())
        .map(_ -> entry.effectiveState());
  }

  private Future<OriginState> replaceOnHost(OriginRegistryEntry entry, ReplaceOrigin request) {
    var id = entry.definition().id();
    // The registry may not have the state of a host that has just started.
    return send(entry, OriginContract.CHECK_ORIGIN.at(id), new CheckOrigin(id))
        .compose(before ->
            replaceIfSafe(entry, before, request)
                .compose(after ->
                    before.owned() && Objects.equals(before.incarnation(), after.incarnation())
                        ? Future.succeededFuture(after)
                        : returnToService(entry)));
  }

  /// Only the replacement of a blank shard origin gives up shards.
  private Future<OriginState> replaceIfSafe(
      OriginRegistryEntry entry, OriginState before, ReplaceOrigin request) {
    var id = request.originId();
    Supplier<Future<OriginState>> replace =
        () -> send(entry, OriginContract.REPLACE_ORIGIN.at(id), request);
    if (before.marker() != MarkerState.BLANK || entry.definition().holdsFiles()) {
      return replace.get();
    }
    var change = PoolChange.replace(id);
    var mount =
        entry.isHostedHere()
            ? registry.inspectMount(entry.definition())
            : Future.succeededFuture(List.<OriginFinding>of());
    return mount
        .map(found ->
            OriginPreflightCheck.requireAccepted(change.action(), found, request.accepted()))
        .compose(_ -> guard.run(change, request.accepted(), replace));
  }

  /// A health override or a drain was meant for the old disk, and would keep the new one empty.
  private Future<OriginState> returnToService(OriginRegistryEntry entry) {
    var id = entry.definition().id();
    var bus = env.bus();
    var cancel = new DrainOrigin(id, DrainAction.CANCEL);
    return bus.request(OriginHealthContract.FORCE_HEALTH.at(id), new ForceHealth(id, null, null))
        .compose(_ ->
            entry.isDraining()
                ? bus.request(OriginRegistryContract.DRAIN_ORIGIN, cancel)
                : Future.succeededFuture())
        .compose(_ -> bus.request(OriginContract.CHECK_ORIGIN.at(id), new CheckOrigin(id)));
  }
}
