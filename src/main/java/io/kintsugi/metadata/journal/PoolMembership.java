package io.kintsugi.metadata.journal;

import io.kintsugi.contract.origin.OriginJournalContract.JournalFiles;
import io.kintsugi.core.Pure;
import io.kintsugi.core.changelog.JournalBodyFormat;
import io.kintsugi.core.changelog.OriginChanges.StoredDefinitionRow;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.JournalRecord;
import io.kintsugi.core.format.KeyRing;
import java.util.HashMap;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// The shard origins of the pool at one point in the journal. Every origin stores a copy, so any
/// one of them tells a rebuild where to look for the journal and how far it must reach.
///
/// @param seq a change that was journaled when this membership was current
/// @param copies the number of failure domains that receive each change
/// @param removed ids of removed origins; an origin whose own copy lists it has left the pool
/// @param writers ids of the origins that receive every change after `seq`. The copies that can be
///   reached are replaced before a change on other origins is acknowledged. Empty if the journal is
///   *sealed*, so that any change replaces them; null until they are known
@Pure
public record PoolMembership(
    long seq,
    int copies,
    List<Member> members,
    List<String> removed,
    @Nullable List<String> writers) {
  public PoolMembership {
    members = List.copyOf(members);
    removed = List.copyOf(removed);
    writers = writers == null ? null : List.copyOf(writers);
  }

  /// One origin of the pool.
  ///
  /// @param definition with its encrypted credentials; null if no node has recorded the origin
  /// @param node the node of a local disk. It is set only as a promise that no change is
  ///   acknowledged while all its copies are on one node
  public record Member(
      String id,
      String incarnation,
      String location,
      String domain,
      boolean draining,
      @Nullable StoredDefinitionRow definition,
      @Nullable String node) {
    public String describe() {
      return id + " (" + location + ")";
    }

    Member withNode(@Nullable String newNode) {
      return new Member(id, incarnation, location, domain, draining, definition, newNode);
    }
  }

  /// Takes the nodes from a membership that the origins store. Only that shows what was promised.
  public PoolMembership withNodesOf(@Nullable PoolMembership stored) {
    var nodes = new HashMap<String, @Nullable String>();
    if (stored != null) {
      stored.members().forEach(member -> nodes.put(member.id(), member.node()));
    }
    var placed = members.stream().map(member -> member.withNode(nodes.get(member.id()))).toList();
    return new PoolMembership(seq, copies, placed, removed, writers);
  }

  public PoolMembership withProgress(long newSeq, @Nullable List<String> newWriters) {
    return new PoolMembership(newSeq, copies, members, removed, newWriters);
  }

  public boolean hasSeal() {
    return writers != null && writers.isEmpty();
  }

  /// Returns whether a stored copy can be kept in place of this one.
  ///
  /// @param minSeq unless it is sealed, a copy that differs only by an older sequence number is
  ///   kept if it has reached this one
  boolean matches(@Nullable PoolMembership stored, long minSeq) {
    return stored != null
        && stored.seq >= (hasSeal() ? seq : Math.min(minSeq, seq))
        && stored.seq <= seq
        && stored.withProgress(seq, stored.writers).equals(this);
  }

  /// Returns the members that receive the changes after `seq`, if they are known.
  public List<Member> writingMembers() {
    return members.stream()
        .filter(member -> writers != null && writers.contains(member.id()))
        .toList();
  }

  /// Returns the unread members if they could hold every copy of a change, otherwise an empty list.
  public List<Member> possiblyNewerMembers(Predicate<Member> wasRead) {
    var unread = possibleSoleHolders(wasRead);
    if (unread.stream().map(Member::domain).distinct().count() >= copies) {
      return unread;
    }
    var writing = writingMembers();
    return unread.isEmpty() || writing.stream().anyMatch(wasRead) ? List.of() : writing;
  }

  /// Returns the unread members if they could have acknowledged changes while all others were away,
  /// otherwise an empty list. Draining origins receive no changes.
  public List<Member> possibleSoleHolders(Predicate<Member> wasRead) {
    var unread =
        members.stream().filter(member -> !member.draining() && !wasRead.test(member)).toList();
    boolean onOneNode =
        unread.stream().allMatch(member -> member.node() != null)
            && unread.stream().map(Member::node).distinct().count() == 1;
    return onOneNode ? List.of() : unread;
  }

  public byte[] encode(String clusterId, ClusterKey key) {
    var body = JournalBodyFormat.encode(clusterId, List.of(this));
    return new JournalRecord(JournalRecord.Kind.MEMBERSHIP, 0, seq, seq, 1, body).encode(key);
  }

  /// Returns null if the origin's file is missing, damaged or from another cluster.
  public static @Nullable PoolMembership decode(JournalFiles files, KeyRing keys) {
    var stored = files.membership();
    return stored != null
            && JournalRecord.decode(stored.toByteArray(), 0, stored.sizeBytes(), keys)
                instanceof JournalRecord.Decoded.Ok(var record, _)
            && record.kind() == JournalRecord.Kind.MEMBERSHIP
            && JournalBodyFormat.decodeClusterId(record.body()).equals(files.clusterId())
        ? JournalBodyFormat.decodeEntries(record.body(), PoolMembership.class).getFirst()
        : null;
  }
}
