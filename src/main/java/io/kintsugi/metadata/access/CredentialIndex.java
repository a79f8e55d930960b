package io.kintsugi.metadata.access;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.contract.access.AccessContract.CredentialIssued;
import io.kintsugi.contract.access.AccessContract.IssuedCredential;
import io.kintsugi.contract.access.CredentialKind;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Holds the access keys and token hashes of all stored credentials, so that a made-up credential
/// is refused without a query. The index never accepts a credential; the database does.
///
/// A name counts as absent only if the index was compared with the database within [#MAX_AGE]. A
/// flood therefore causes one comparison per second, and a node that has missed the announcement of
/// a credential refuses it for at most that long. Confined to one event loop.
final class CredentialIndex {
  private static final Duration MAX_AGE = Duration.ofSeconds(1);
  private static final int MAX_ADDED = 1_000;

  private record Snapshot(String checksum, Set<String> names) {}

  private record Refresh(long startNanos, Future<Snapshot> result) {}

  private final RuntimeEnvironment env;
  private final CredentialRepository repository;

  /// The names that were announced since the snapshot was read.
  private final Set<String> added = new HashSet<>();

  private Snapshot snapshot = new Snapshot("", Set.of());
  private @Nullable Refresh latest;

  CredentialIndex(RuntimeEnvironment env, CredentialRepository repository) {
    this.env = env;
    this.repository = repository;
  }

  /// Returns false if no credential has this access key or token hash. Fails if that is unknown.
  Future<Boolean> mayContain(String name) {
    return snapshot.names().contains(name) || added.contains(name)
        ? Future.succeededFuture(true)
        : recentSnapshot().map(recent -> recent.names().contains(name));
  }

  /// Reports that the database lacks a credential of the index, such as one revoked elsewhere.
  void onStaleEntry() {
    recentSnapshot();
  }

  private Future<Snapshot> recentSnapshot() {
    if (latest != null && env.nanos() - latest.startNanos() < MAX_AGE.toNanos()) {
      return latest.result();
    }
    if (latest != null && !latest.result().isComplete()) {
      // Guesses must not pile up behind a database that hangs.
      return Future.failedFuture(
          KintsugiException.unavailable("Cannot verify the credential: the database is slow"));
    }
    return load();
  }

  /// Completes when the index reflects every change that was committed before the call.
  Future<Void> refresh() {
    return load().mapEmpty();
  }

  /// Accepts a committed credential, usually without reading the others.
  Future<Void> add(CredentialIssued issued) {
    var name = issued.name();
    if (name == null || added.size() >= MAX_ADDED) {
      return refresh();
    }
    added.add(name);
    return Future.succeededFuture();
  }

  /// Refreshes the index of every reachable node, so that a new credential works at once. Never
  /// fails: a node that does not respond in time no longer trusts its index by then.
  Future<?> refreshAllNodes() {
    return announce(new CredentialIssued(null));
  }

  /// Like [#refreshAllNodes], for one new credential.
  Future<?> announce(IssuedCredential issued) {
    boolean token = issued.credential().kind() == CredentialKind.TOKEN;
    var name = token ? Digests.sha256Hex(issued.secret()) : issued.credential().id();
    return announce(new CredentialIssued(name));
  }

  private Future<?> announce(CredentialIssued issued) {
    var refreshes = new ArrayList<Future<?>>();
    refreshes.add(add(issued));
    for (var peer : env.bus().reachablePeers()) {
      refreshes.add(
          env.bus()
              .request(
                  AccessContract.REFRESH_CREDENTIAL_INDEX.onNode(peer),
                  issued,
                  MAX_AGE.toMillis()));
    }
    return Future.join(refreshes).otherwiseEmpty();
  }

  /// Reads the checksum before the names, so that a change in between causes another load.
  private Future<Snapshot> load() {
    long startNanos = env.nanos();
    var known = snapshot;
    var covered = Set.copyOf(added);
    var result =
        repository
            .checksumOfNames()
            .compose(checksum ->
                checksum.equals(known.checksum())
                    ? Future.succeededFuture(known)
                    : repository.listNames().map(names -> new Snapshot(checksum, names)));
    var refresh = new Refresh(startNanos, result);
    latest = refresh;
    return result.onSuccess(loaded -> {
      if (refresh.equals(latest)) {
        snapshot = loaded;
        added.removeAll(covered);
      }
    });
  }
}
