package io.kintsugi.tool.recover;

import io.kintsugi.common.host.HostEnvironment;
import io.kintsugi.core.Pure;
import io.kintsugi.core.format.OriginMarker;
import io.kintsugi.metadata.journal.PoolMembership;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The local disks given to a recovery or to `server`, and the decision whether they are one store.
@Pure
record DiskSurvey(List<Disk> disks) {
  static final String CLUSTER_ADVICE =
      "Start this node with 'kintsugi serve', its cluster options and the cluster key. If the"
          + " database is lost too, start all nodes on an empty one and run 'kintsugi"
          + " rebuild-catalog' once.";

  /// One configured directory.
  ///
  /// @param argument whether it was named on the command line instead of in the configuration file
  record Disk(String path, boolean argument, Content content) {
    String originId() {
      return Objects.requireNonNull(marker()).originId();
    }

    @Nullable OriginMarker marker() {
      return switch (content) {
        case Content.Verified(var marker, _) -> marker;
        case Content.OtherKey(var marker) -> marker;
        case Content.Unusable _, Content.Forbidden _ -> null;
      };
    }
  }

  sealed interface Content {
    record Verified(OriginMarker marker, @Nullable PoolMembership membership) implements Content {}

    /// A marker that the key does not verify.
    record OtherKey(OriginMarker marker) implements Content {}

    /// A directory without a readable marker.
    ///
    /// @param problem completes a sentence that begins with the path
    record Unusable(String problem) implements Content {}

    /// A directory that this user may not read. It is not lost, so it must not be left out.
    record Forbidden() implements Content {}
  }

  DiskSurvey {
    disks = List.copyOf(disks);
  }

  /// Returns why these disks cannot be recovered, and what to do about it.
  ///
  /// @param keySource where the key came from
  Optional<String> findProblem(String keySource) {
    return findForbiddenDisks()
        .or(this::findSecondStore)
        .or(() -> findWrongKey(keySource))
        .or(this::findCluster)
        .or(this::findUnusableArgument)
        .or(this::findReplacedDisk)
        .or(this::findDuplicate);
  }

  Optional<String> findSecondStore() {
    var stores = new LinkedHashMap<String, List<Disk>>();
    for (var disk : disks) {
      var marker = disk.marker();
      if (marker != null) {
        stores.computeIfAbsent(marker.clusterId(), _ -> new ArrayList<>()).add(disk);
      }
    }
    if (stores.size() < 2) {
      return Optional.empty();
    }
    var text = new StringBuilder("the disks belong to " + stores.size() + " different stores.\n");
    stores.forEach((id, members) ->
        text.append(
            "  store %s (%s): %s\n"
                .formatted(
                    id,
                    members.stream().anyMatch(disk -> disk.content() instanceof Content.Verified)
                        ? "matches the key"
                        : "needs another key",
                    paths(members.stream()))));
    return Optional.of(text + "Name only the disks of one store.");
  }

  private Optional<String> findWrongKey(String keySource) {
    var rejecting =
        paths(disks.stream().filter(disk -> disk.content() instanceof Content.OtherKey));
    return rejecting.isEmpty() || isKeyVerified()
        ? Optional.empty()
        : Optional.of(
            ("the cluster key from %s is not the one that %s were written with. Use a copy of"
                    + " the file cluster.key from the old data directory.")
                .formatted(keySource, rejecting));
  }

  /// The other nodes may be running, and would go on writing to the store.
  private Optional<String> findCluster() {
    var nodes =
        newestMembership().stream()
            .flatMap(pool -> pool.members().stream())
            .map(PoolMembership.Member::node)
            .filter(Objects::nonNull)
            .distinct()
            .sorted()
            .toList();
    return nodes.size() < 2
        ? Optional.empty()
        : Optional.of(
            "the disks belong to a cluster of the nodes %s. %s"
                .formatted(String.join(", ", nodes), CLUSTER_ADVICE));
  }

  /// A reinstalled system may have given the user another id.
  private Optional<String> findForbiddenDisks() {
    var paths =
        disks.stream()
            .filter(disk -> disk.content() instanceof Content.Forbidden)
            .map(Disk::path)
            .collect(Collectors.joining(" "));
    var user = HostEnvironment.user();
    return paths.isEmpty()
        ? Optional.empty()
        : Optional.of(
            "User %s cannot read all disks. As root, run: chown -R %s: %s"
                .formatted(user, user, paths));
  }

  /// A configuration file may still list a lost disk, which then only counts as missing.
  private Optional<String> findUnusableArgument() {
    var problems =
        disks.stream()
            .filter(disk -> disk.argument() && !(disk.content() instanceof Content.Verified))
            .map(disk -> disk.path() + " " + describe(disk))
            .collect(Collectors.joining("; "));
    return problems.isEmpty()
        ? Optional.empty()
        : Optional.of(
            problems + ". Mount the disk there, or leave the path out if the disk is lost.");
  }

  Optional<String> findReplacedDisk() {
    return disks.stream()
        .filter(this::isReplaced)
        .findFirst()
        .map(disk ->
            "%s is an old disk of origin %s, which has been replaced since. Leave it out."
                .formatted(disk.path(), disk.originId()));
  }

  /// Memberships can lag behind a replacement, so the newest must be newer than the disk's own.
  private boolean isReplaced(Disk disk) {
    return disk.content() instanceof Content.Verified(var marker, var own)
        && own != null
        && newestMembership().stream()
            .filter(newest -> newest.seq() > own.seq())
            .flatMap(newest -> newest.members().stream())
            .anyMatch(member ->
                member.id().equals(marker.originId())
                    && !member.incarnation().equals(marker.incarnation()));
  }

  private Optional<String> findDuplicate() {
    var verified = verified().toList();
    for (var disk : verified) {
      var same =
          verified.stream().filter(other -> other.originId().equals(disk.originId())).toList();
      if (same.size() > 1) {
        return Optional.of(
            ("%s all hold origin %s: they are the same disk, or copies of it. Name only the one"
                    + " that was in use last.")
                .formatted(paths(same.stream()), disk.originId()));
      }
    }
    return Optional.empty();
  }

  boolean isKeyVerified() {
    return verified().findAny().isPresent();
  }

  Stream<Disk> verified() {
    return disks.stream().filter(disk -> disk.content() instanceof Content.Verified);
  }

  Optional<PoolMembership> newestMembership() {
    return disks.stream()
        .map(disk -> disk.content() instanceof Content.Verified(_, var stored) ? stored : null)
        .filter(Objects::nonNull)
        .max(Comparator.comparingLong(PoolMembership::seq));
  }

  /// Returns whether the disk's origin has left the pool. It can still lead to its successors.
  boolean isRemoved(Disk disk) {
    return disk.content() instanceof Content.Verified(var marker, _)
        && newestMembership()
            .filter(pool -> pool.removed().contains(marker.originId()))
            .isPresent();
  }

  /// Completes a sentence that begins with the disk's path.
  String describe(Disk disk) {
    return switch (disk.content()) {
      case Content.Verified(var marker, _) ->
          "is origin "
              + marker.originId()
              + (isRemoved(disk) ? ", which was removed from the pool" : "");
      case Content.OtherKey _ -> "has a marker that the cluster key does not verify";
      case Content.Unusable(var problem) -> problem;
      case Content.Forbidden _ -> "cannot be read";
    };
  }

  private static String paths(Stream<Disk> selected) {
    return selected.map(Disk::path).collect(Collectors.joining(", "));
  }
}
