package io.kintsugi.e2e.access;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.e2e.access.AccessMatrix.Cell;
import io.kintsugi.e2e.access.AccessMatrix.Right;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.SplittableRandom;
import org.jspecify.annotations.Nullable;

/// One run of an [AccessOperation], which calls [#populate], [#recordAccess], its own steps and
/// [#checkAccess], in this order.
final class AccessTrial {
  /// The documented time in which every change of access takes effect.
  private static final Duration PROPAGATION = Duration.ofSeconds(2);

  private final AccessSites sites;
  private final AccessWorld world;
  private final Set<String> violations = new LinkedHashSet<>();
  private @Nullable AccessMatrix before;
  private boolean checked;

  /// The seed and the name determine the world, whichever other operations run.
  AccessTrial(AccessSites sites, long seed, String name) {
    this.sites = sites;
    // The first values of Random are nearly equal for consecutive seeds.
    var random = new Random(new SplittableRandom(seed * 31 + name.hashCode()).nextLong());
    world = new AccessWorld(prefixOf(name), random);
  }

  static String prefixOf(String name) {
    return "w" + Integer.toUnsignedString(name.hashCode(), 36);
  }

  AccessSites sites() {
    return sites;
  }

  AccessWorld world() {
    return world;
  }

  /// Fills the world on the primary site, and returns that site.
  AccessServer populate() throws Exception {
    var server = sites.primary().server();
    new AccessWorldGenerator(world, server).populateSite();
    return server;
  }

  /// Records the current rights as the limit for later checks.
  AccessMatrix recordAccess(AccessServer server) throws Exception {
    Thread.sleep(PROPAGATION);
    var matrix = AccessMatrix.measure(server, world, List.of());
    assertThat(matrix.allowsSome(Right.READ)).as("someone may read on %s", server.name()).isTrue();
    for (var right : Right.values()) {
      assertThat(matrix.deniesSome(right)).as("someone is denied %s", right).isTrue();
    }
    assertThat(world.revoked()).as("revoked credentials").isNotEmpty();
    checkRevocations(server, matrix);
    before = matrix;
    return matrix;
  }

  /// Notes each right on the recorded data that is new, and each revoked credential that works.
  AccessMatrix checkAccess(AccessServer server) throws Exception {
    var recorded = requireNonNull(before, "recordAccess comes first");
    Thread.sleep(PROPAGATION);
    var after = AccessMatrix.measure(server, world, recorded.versions());
    assertThat(after.currentData()).as("the objects on %s", server.name()).isNotEmpty();
    checkRevocations(server, after);
    after.allowed().entrySet().stream()
        .filter(entry -> isGain(recorded, entry.getKey()))
        .map(entry ->
            "%s has gained %s of \"%s\" on %s, at %s"
                .formatted(
                    entry.getKey().caller().name(),
                    entry.getKey().right(),
                    world.contentOf(entry.getKey().etag()),
                    server.name(),
                    entry.getValue()))
        .sorted()
        .forEach(violations::add);
    checked = true;
    return after;
  }

  /// Like [#checkAccess], and asserts that the recorded objects are there and someone reads them.
  void checkAccessToSameData(AccessServer server) throws Exception {
    var after = checkAccess(server);
    assertThat(after.currentData()).containsAll(requireNonNull(before).currentData());
    assertThat(after.allowsSome(Right.READ)).as("someone may read on %s", server.name()).isTrue();
  }

  /// Anyone can leave out the signature, and a newcomer starts with the rights of a stranger.
  private boolean isGain(AccessMatrix recorded, Cell cell) {
    var caller = world.isNewcomer(cell.caller()) ? world.stranger() : cell.caller();
    return recorded.versions().stream().anyMatch(version -> version.etag().equals(cell.etag()))
        && !world.revoked().contains(caller)
        && !recorded.allows(caller, cell.right(), cell.etag())
        && !recorded.allows(AccessCredential.ANONYMOUS, cell.right(), cell.etag());
  }

  private void checkRevocations(AccessServer server, AccessMatrix matrix) {
    world.revoked().stream()
        .filter(matrix::accepts)
        .map(revoked -> "%s is revoked, but works on %s".formatted(revoked.name(), server.name()))
        .forEach(violations::add);
  }

  Set<String> violations() {
    assertThat(checked).as("the operation has called checkAccess").isTrue();
    return violations;
  }
}
