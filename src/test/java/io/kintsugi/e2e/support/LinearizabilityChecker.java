package io.kintsugi.e2e.support;

import static io.kintsugi.e2e.support.KeyOperation.ABSENT;
import static io.kintsugi.e2e.support.KeyOperation.ANY;

import io.kintsugi.e2e.support.KeyOperation.Kind;
import io.kintsugi.e2e.support.KeyOperation.Outcome;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/// Decides whether the history of one key is linearizable: whether each operation can be given an
/// instant between its start and its end such that they behave like one compare-and-set register.
/// That rules out stale reads, lost writes and the return of deleted objects.
///
/// The checker visits the responses in time order and keeps every state that the key could be in.
/// At each response, it applies overlapping operations in all orders until the answered one has
/// been applied. An operation with unknown outcome overlaps everything after its start. Two rules
/// keep their number from mattering: those with the same visible effect are used in order, and a
/// state is dropped if an equal one has used only a subset of them.
final class LinearizabilityChecker {
  /// Stands for all values that no operation reads or expects.
  private static final long UNOBSERVED = Long.MAX_VALUE;

  /// @param applied the operations that have taken effect but whose response is still to come
  private record State(long value, BitSet applied) {}

  /// @param usedUnknown the operations with unknown outcome that have taken effect
  private record Candidate(State state, BitSet usedUnknown) {}

  private record Effect(long expected, long value) {}

  private final List<KeyOperation> operations;
  private final Set<Long> observedValues = new HashSet<>(Set.of(ABSENT));
  private final List<Integer> pending = new ArrayList<>();

  private LinearizabilityChecker(List<KeyOperation> history) {
    operations =
        history.stream()
            .filter(op -> op.kind() != Kind.GET || op.outcome() == Outcome.SUCCEEDED)
            .sorted(Comparator.comparingLong(KeyOperation::startNanos))
            .toList();
    operations.forEach(
        op -> observedValues.add(op.kind() == Kind.GET ? op.value() : op.expected()));
  }

  /// Returns the first operation whose response cannot be explained. The key starts out absent.
  static Optional<KeyOperation> findViolation(List<KeyOperation> history) {
    return new LinearizabilityChecker(history).check();
  }

  private Optional<KeyOperation> check() {
    var responses = new ArrayList<Integer>();
    for (int i = 0; i < operations.size(); i++) {
      if (operations.get(i).outcome() != Outcome.UNKNOWN) {
        responses.add(i);
      }
    }
    responses.sort(Comparator.comparingLong(i -> operations.get(i).endNanos()));
    var candidates = List.of(new Candidate(new State(ABSENT, new BitSet()), new BitSet()));
    int started = 0;
    for (int answered : responses) {
      long endNanos = operations.get(answered).endNanos();
      while (started < operations.size() && operations.get(started).startNanos() <= endNanos) {
        pending.add(started++);
      }
      candidates = advance(candidates, answered);
      if (candidates.isEmpty()) {
        return Optional.of(operations.get(answered));
      }
      pending.remove(Integer.valueOf(answered));
    }
    return Optional.empty();
  }

  /// Returns the candidates in which the answered operation has taken effect.
  private List<Candidate> advance(List<Candidate> candidates, int answered) {
    var visited = new CandidateSet();
    var results = new CandidateSet();
    var queue = new ArrayDeque<>(candidates);
    while (!queue.isEmpty()) {
      var candidate = queue.remove();
      var state = candidate.state();
      if (state.applied().get(answered)) {
        var next = new State(state.value(), flip(state.applied(), answered));
        results.add(new Candidate(next, candidate.usedUnknown()));
      } else if (visited.add(candidate)) {
        queue.addAll(successors(candidate));
      }
    }
    return results.toList();
  }

  private List<Candidate> successors(Candidate candidate) {
    var successors = new ArrayList<Candidate>();
    var unknownEffects = new HashSet<Effect>();
    var state = candidate.state();
    var used = candidate.usedUnknown();
    for (int index : pending) {
      var op = operations.get(index);
      if (state.applied().get(index) || used.get(index) || !isPossible(op, state.value())) {
        continue;
      }
      long value = valueAfter(op, state.value());
      if (op.outcome() != Outcome.UNKNOWN) {
        successors.add(new Candidate(new State(value, flip(state.applied(), index)), used));
      } else if (unknownEffects.add(new Effect(op.expected(), value))) {
        successors.add(new Candidate(new State(value, state.applied()), flip(used, index)));
      }
    }
    return successors;
  }

  private static boolean isPossible(KeyOperation op, long current) {
    if (op.kind() == Kind.GET) {
      return op.value() == current;
    }
    boolean satisfied = op.expected() == ANY || op.expected() == current;
    return satisfied != (op.outcome() == Outcome.REJECTED);
  }

  private long valueAfter(KeyOperation op, long current) {
    if (op.outcome() == Outcome.REJECTED) {
      return current;
    }
    return observedValues.contains(op.value()) ? op.value() : UNOBSERVED;
  }

  private static BitSet flip(BitSet bits, int index) {
    var copy = (BitSet) bits.clone();
    copy.flip(index);
    return copy;
  }

  /// Keeps, for each state, only the minimal sets of used operations.
  private static final class CandidateSet {
    private final Map<State, List<BitSet>> usedByState = new HashMap<>();

    boolean add(Candidate candidate) {
      var known = usedByState.computeIfAbsent(candidate.state(), _ -> new ArrayList<>());
      var used = candidate.usedUnknown();
      if (known.stream().anyMatch(other -> isSubset(other, used))) {
        return false;
      }
      known.removeIf(other -> isSubset(used, other));
      return known.add(used);
    }

    List<Candidate> toList() {
      var candidates = new ArrayList<Candidate>();
      usedByState.forEach(
          (state, sets) -> sets.forEach(used -> candidates.add(new Candidate(state, used))));
      return candidates;
    }

    private static boolean isSubset(BitSet subset, BitSet superset) {
      return subset.stream().allMatch(superset::get);
    }
  }
}
