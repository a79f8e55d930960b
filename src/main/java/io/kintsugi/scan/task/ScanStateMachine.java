package io.kintsugi.scan.task;

import io.kintsugi.core.Pure;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// The immutable state of a scan and its transitions; decides which [ScanUnit] runs next.
///
/// Units run concurrently and may finish out of order. The checkpoint advances past a unit only
/// when all earlier units have finished too.
@Pure
public sealed interface ScanStateMachine {
  String STARTED = "Started";
  String SCANNING = "Scanning";
  String PAUSED = "Paused";
  String COMPLETED = "Completed";
  String CANCELLED = "Cancelled";
  String FAILED = "Failed";

  /// The scan was created or restored, and its units have not been listed yet.
  record Waiting(ScanCheckpoint from) implements ScanStateMachine {}

  /// The scan is working through its units. Positions are indexes into `units`.
  ///
  /// @param checkpoint where this run started
  /// @param priorityCount the number of priority units at the start of `units`
  /// @param completedPrefix all units before this position are finished
  /// @param nextPosition the first position that has never been started
  /// @param requeued positions whose task was aborted
  /// @param completedAhead counters of finished units after the completed prefix
  /// @param prefixCounters counters of the completed prefix, including earlier runs
  record Walking(
      ScanCheckpoint from,
      List<String> leaves,
      int firstCount,
      int reached,
      int next,
      SortedSet<Integer> running,
      SortedSet<Integer> again,
      SortedMap<Integer, ScanCounters> ahead,
      ScanCounters done)
      implements ScanStateMachine {
    public ScanCounters found() {
      var sum = done;
      for (var more : ahead.values()) {
        sum = sum.plus(more);
      }
      return sum;
    }

    public int left() {
      return leaves.size() - next + again.size();
    }
  }

  record Paused(ScanStateMachine of) implements ScanStateMachine {}

  record Ended(String status, ScanCheckpoint at) implements ScanStateMachine {}

  record Step(Walking next, Action action) {}

  sealed interface Action {
    /// Scan this unit.
    ///
    /// @param objectsLeft the remaining object limit, or null for none
    record Look(int position, String extent, @Nullable Long objectsLeft) implements Action {}

    /// Nothing can start until a running task ends.
    record Wait() implements Action {}

    record Finish() implements Action {}
  }

  static String word(ScanStateMachine tour) {
    return switch (tour) {
      case Waiting(var from) -> from.begun() ? SCANNING : STARTED;
      case Walking _ -> SCANNING;
      case Paused _ -> PAUSED;
      case Ended(var status, _) -> status;
    };
  }

  /// Starts or resumes a scan.
  ///
  /// @param units all existing units, sorted
  /// @param priority the units to scan first; ignored when resuming
  static Walking begin(
      ScanCheckpoint from,
      List<String> leaves,
      List<String> priority,
      Map<String, String> incarnations) {
    var first = from.begun() ? from.first() : List.copyOf(priority);
    var rest = new ArrayList<>(leaves);
    rest.removeAll(new HashSet<>(first));
    var all = new ArrayList<>(first);
    all.addAll(rest);
    int position = positionAfter(from, first, rest);
    var origins = from.begun() ? from.incarnations() : incarnations;
    return new Walking(
        new ScanCheckpoint(
            true,
            first,
            from.leaf(),
            from.inFirst(),
            from.figures(),
            from.objectsTotal(),
            from.fraction(),
            from.activeMillis(),
            origins,
            null),
        List.copyOf(all),
        first.size(),
        position,
        position,
        new TreeSet<>(),
        new TreeSet<>(),
        new TreeMap<>(),
        from.figures());
  }

  private static int positionAfter(ScanCheckpoint from, List<String> first, List<String> rest) {
    var leaf = from.leaf();
    if (leaf == null) {
      return 0;
    }
    if (from.inFirst()) {
      return first.indexOf(leaf) + 1;
    }
    int position = first.size();
    for (String other : rest) {
      if (other.compareTo(leaf) > 0) {
        break;
      }
      position++;
    }
    return position;
  }

  /// With an object limit, units run one at a time because the remaining limit is known only after
  /// each finishes.
  static Step next(Walking walk, @Nullable Long maxObjects) {
    Long left = maxObjects == null ? null : (Long) (maxObjects - walk.found().objects());
    boolean enough = left != null && left <= 0;
    if (enough || walk.left() == 0) {
      return new Step(walk, walk.running().isEmpty() ? new Action.Finish() : new Action.Wait());
    }
    if (left != null && !walk.running().isEmpty()) {
      return new Step(walk, new Action.Wait());
    }
    boolean repeat = !walk.again().isEmpty();
    int position = repeat ? walk.again().first() : walk.next();
    var started =
        new Walking(
            walk.from(),
            walk.leaves(),
            walk.firstCount(),
            walk.reached(),
            repeat ? walk.next() : position + 1,
            with(walk.running(), position),
            without(walk.again(), position),
            walk.ahead(),
            walk.done());
    return new Step(started, new Action.Look(position, walk.leaves().get(position), left));
  }

  static Walking looked(Walking walk, int position, ScanCounters found) {
    var ahead = new TreeMap<>(walk.ahead());
    ahead.put(position, found);
    var done = walk.done();
    int reached = walk.reached();
    for (var next = ahead.remove(reached); next != null; next = ahead.remove(reached)) {
      done = done.plus(next);
      reached++;
    }
    return new Walking(
        walk.from(),
        walk.leaves(),
        walk.firstCount(),
        reached,
        walk.next(),
        without(walk.running(), position),
        walk.again(),
        ahead,
        done);
  }

  static Walking dropped(Walking walk, int position) {
    return new Walking(
        walk.from(),
        walk.leaves(),
        walk.firstCount(),
        walk.reached(),
        walk.next(),
        without(walk.running(), position),
        with(walk.again(), position),
        walk.ahead(),
        walk.done());
  }

  /// Requeues all running units. The caller cancels their tasks.
  static ScanStateMachine still(ScanStateMachine tour) {
    return switch (tour) {
      case Walking walk -> {
        for (int position : List.copyOf(walk.running())) {
          walk = dropped(walk, position);
        }
        yield walk;
      }
      case Waiting _, Paused _, Ended _ -> tour;
    };
  }

  static ScanStateMachine pause(ScanStateMachine tour) {
    return switch (tour) {
      case Waiting _, Walking _ -> new Paused(still(tour));
      case Paused _, Ended _ -> tour;
    };
  }

  static ScanStateMachine resume(ScanStateMachine tour) {
    return switch (tour) {
      case Paused(var of) -> of;
      case Waiting _, Walking _, Ended _ -> tour;
    };
  }

  static ScanStateMachine end(
      ScanStateMachine tour, String status, @Nullable String reason, long activeMillis) {
    if (tour instanceof Ended) {
      return tour;
    }
    var at = bookmark(tour, activeMillis);
    if (status.equals(COMPLETED) && tour instanceof Walking walk) {
      at = at(walk, walk.found(), 1, activeMillis);
    }
    return new Ended(status, reason == null ? at : at.because(reason));
  }

  static ScanCheckpoint bookmark(ScanStateMachine tour, long activeMillis) {
    return switch (tour) {
      case Waiting(var from) -> from;
      case Walking walk -> at(walk, walk.done(), fraction(walk), activeMillis);
      case Paused(var of) -> bookmark(of, activeMillis);
      case Ended(_, var at) -> at;
    };
  }

  /// Returns the finished fraction of the units, from 0 to 1.
  static double fraction(Walking walk) {
    return walk.leaves().isEmpty()
        ? 0
        : (double) (walk.reached() + walk.ahead().size()) / walk.leaves().size();
  }

  private static ScanCheckpoint at(
      Walking walk, ScanCounters done, double fraction, long activeMillis) {
    int last = walk.reached() - 1;
    var from = walk.from();
    return new ScanCheckpoint(
        true,
        from.first(),
        last < 0 ? null : walk.leaves().get(last),
        last >= 0 && last < walk.firstCount(),
        done,
        from.objectsTotal(),
        fraction,
        activeMillis,
        from.incarnations(),
        null);
  }

  private static SortedSet<Integer> with(SortedSet<Integer> set, int position) {
    var copy = new TreeSet<>(set);
    copy.add(position);
    return copy;
  }

  private static SortedSet<Integer> without(SortedSet<Integer> set, int position) {
    var copy = new TreeSet<>(set);
    copy.remove(position);
    return copy;
  }
}
