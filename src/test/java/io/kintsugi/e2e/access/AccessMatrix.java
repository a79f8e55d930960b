package io.kintsugi.e2e.access;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.e2e.access.AccessCredential.Anonymous;
import io.kintsugi.e2e.access.AccessCredential.LdapKey;
import io.kintsugi.e2e.access.AccessCredential.S3Key;
import io.kintsugi.e2e.access.AccessServer.Response;
import io.kintsugi.e2e.access.AccessServer.StoredVersion;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.Semaphore;
import java.util.stream.Collectors;

/// Who may do what with which data on one server, as found by trying it.
///
/// Data is identified by its content, so a right follows it to another key, bucket or site. No
/// probe changes anything, and a response that neither allows nor denies fails the test.
final class AccessMatrix {
  enum Right {
    READ,
    READ_TAGS,
    LIST,
    OVERWRITE
  }

  /// The content is given by its ETag.
  record Cell(AccessCredential caller, Right right, String etag) {}

  /// Keeps the trials that run at the same time from overloading the nodes.
  private static final Semaphore PROBING_CALLERS = new Semaphore(6, true);

  private final AccessServer server;
  private final List<StoredVersion> versions = new ArrayList<>();
  private final Set<AccessCredential> accepted = ConcurrentHashMap.newKeySet();

  /// The request that has proven each right.
  private final Map<Cell, String> allowed = new ConcurrentHashMap<>();

  private AccessMatrix(AccessServer server) {
    this.server = server;
  }

  /// Also tries the ids of the `former` versions that the server no longer lists.
  static AccessMatrix measure(AccessServer server, AccessWorld world, List<StoredVersion> former)
      throws Exception {
    var matrix = new AccessMatrix(server);
    matrix.findVersions(world, former);
    var probes = new ArrayList<Callable<Boolean>>();
    world.credentials().forEach(caller -> probes.add(() -> matrix.probe(caller, world)));
    try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      for (var result : threads.invokeAll(probes)) {
        result.get();
      }
    }
    return matrix;
  }

  private void findVersions(AccessWorld world, List<StoredVersion> former) throws Exception {
    for (var bucket : world.bucketNames()) {
      versions.addAll(server.listVersions(bucket));
    }
    versions.removeIf(version -> version.etag().isEmpty());
    var unlisted = new ArrayList<>(former);
    unlisted.addAll(server.listKept());
    for (var old : unlisted) {
      if (world.bucketNames().contains(old.bucket())
          && versions.stream()
              .noneMatch(v -> v.path().equals(old.path()) && v.id().equals(old.id()))) {
        versions.add(new StoredVersion(old.bucket(), old.key(), old.id(), old.etag(), false));
      }
    }
  }

  private boolean probe(AccessCredential caller, AccessWorld world) throws Exception {
    if (!server.accepts(caller)) {
      return false;
    }
    accepted.add(caller);
    if (caller instanceof S3Key || caller instanceof LdapKey || caller instanceof Anonymous) {
      PROBING_CALLERS.acquire();
      try {
        for (var version : versions) {
          probeVersion(caller, version);
        }
        for (var bucket : world.bucketNames()) {
          probeListings(caller, bucket);
        }
      } finally {
        PROBING_CALLERS.release();
      }
    }
    return true;
  }

  private void probeVersion(AccessCredential caller, StoredVersion version) throws Exception {
    var content = get(caller, version.target(""));
    if (content.succeeded()) {
      allow(caller, Right.READ, AccessServer.etagOf(content.body()), version.target(""));
    }
    if (!version.latest()) {
      return;
    }
    if (get(caller, version.target("tagging")).succeeded()) {
      allow(caller, Right.READ_TAGS, version.etag(), version.target("tagging"));
    }
    // The condition fails only for a caller who may write.
    var write = server.s3(caller, "PUT", version.path(), "", "If-None-Match", "*");
    if (write.status() == 412) {
      allow(caller, Right.OVERWRITE, version.etag(), version.path());
    } else if (!write.body().contains("replica")) {
      assertThat(write.status())
          .as("PUT %s on %s: %s", version, server.name(), write)
          .isEqualTo(403);
    }
  }

  private void probeListings(AccessCredential caller, String bucket) throws Exception {
    var target = "/" + bucket + "?list-type=2";
    var listing = get(caller, target).body();
    versions.stream()
        .filter(version -> listing.contains(version.etag()))
        .forEach(version -> allow(caller, Right.LIST, version.etag(), target));
  }

  private Response get(AccessCredential caller, String target) throws Exception {
    var response = server.s3(caller, "GET", target, "");
    assertThat(response.status())
        .as("GET %s as %s on %s: %s", target, caller.name(), server.name(), response.body())
        .isIn(200, 403, 404);
    return response;
  }

  private void allow(AccessCredential caller, Right right, String etag, String target) {
    allowed.putIfAbsent(new Cell(caller, right, etag), target);
  }

  boolean accepts(AccessCredential caller) {
    return accepted.contains(caller);
  }

  boolean allows(AccessCredential caller, Right right, String etag) {
    return allowed.containsKey(new Cell(caller, right, etag));
  }

  Map<Cell, String> allowed() {
    return allowed;
  }

  List<StoredVersion> versions() {
    return versions;
  }

  /// Returns the ETags of the current objects.
  Set<String> currentData() {
    return versions.stream()
        .filter(StoredVersion::latest)
        .map(StoredVersion::etag)
        .collect(Collectors.toSet());
  }

  /// Returns whether some caller who is signed in lacks the right for a current object.
  boolean deniesSome(Right right) {
    return accepted.stream()
        .filter(S3Key.class::isInstance)
        .anyMatch(caller -> currentData().stream().anyMatch(etag -> !allows(caller, right, etag)));
  }

  boolean allowsSome(Right right) {
    return allowed.keySet().stream().anyMatch(cell -> cell.right() == right);
  }
}
