package io.kintsugi.journal.recovery;

import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.Change;
import io.kintsugi.contract.catalog.CatalogJournalContract.JournalState;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReadChanges;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.format.KeyRing;
import io.kintsugi.journal.SequentialFutures;
import io.kintsugi.journal.recovery.CatalogConsistencyResult.Words;
import io.kintsugi.journal.recovery.JournalInventory.Bearer;
import io.kintsugi.journal.recovery.JournalInventory.Piece;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Detects forks between the catalog and the journals, and among the journals.
///
/// Each process instance writes a linear history. Two histories that agree on a change also agree
/// on all earlier ones, so comparing their last common change is sufficient.
public final class JournalDivergenceDetector {
  private static final Logger LOG = LoggerFactory.getLogger(JournalDivergenceDetector.class);

  private final RuntimeEnvironment env;
  private final JournalRecordReader reading;

  public JournalDivergenceDetector(RuntimeEnvironment env, KeyRing keys) {
    this.env = env;
    reading = new JournalRecordReader(env, keys);
  }

  /// The records written by one process instance.
  private record Life(String name, List<Piece> pieces) {
    /// Sorted by last sequence number.
    static List<Life> of(List<Piece> pieces) {
      var lives = new TreeMap<String, List<Piece>>();
      for (var piece : pieces) {
        var name = piece.file().substring(0, piece.file().indexOf('-'));
        lives.computeIfAbsent(name, _ -> new ArrayList<>()).add(piece);
      }
      return lives.entrySet().stream()
          .map(life -> new Life(life.getKey(), life.getValue()))
          .sorted(Comparator.comparingLong(Life::lastSeq))
          .toList();
    }

    long lastSeq() {
      return pieces.stream().mapToLong(Piece::lastSeq).max().orElse(0);
    }

    Optional<Piece> with(long seq) {
      return pieces.stream().filter(p -> p.firstSeq() <= seq && seq <= p.lastSeq()).findFirst();
    }

    @Override
    public String toString() {
      var origins = pieces.stream().map(Piece::originId).distinct().sorted();
      return "journal/%s-* (%s)".formatted(name, origins.collect(Collectors.joining(", ")));
    }
  }

  /// Compares every history on every origin with the catalog. An origin that was down may hold an
  /// old fork even if it has received current changes since.
  public Future<Words> words(JournalState catalog, JournalInventory found) {
    var same = new ArrayList<String>();
    var other = new ArrayList<String>();
    var asked =
        found.of(catalog.clusterId()).stream()
            .map(bearer ->
                isSameStory(catalog, bearer)
                    .onSuccess(
                        is -> is.ifPresent(yes -> (yes ? same : other).add(bearer.origin().id()))))
            .toList();
    return Future.all(asked).map(_ -> new Words(same, other));
  }

  /// Returns empty if there is no common change.
  private Future<Optional<Boolean>> isSameStory(JournalState catalog, Bearer bearer) {
    var told = new ArrayList<Boolean>();
    return SequentialFutures.each(
            Life.of(bearer.pieces()),
            life -> isSameStory(catalog, life).onSuccess(is -> is.ifPresent(told::add)))
        .map(_ -> told.stream().reduce(Boolean::logicalAnd));
  }

  private Future<Optional<Boolean>> isSameStory(JournalState catalog, Life life) {
    long seq = Math.min(catalog.seq(), life.lastSeq());
    var piece = life.with(seq);
    if (piece.isEmpty() || seq < catalog.firstKept()) {
      return Future.succeededFuture(Optional.empty());
    }
    var here =
        env.bus().request(CatalogJournalContract.READ_CHANGES, new ReadChanges(seq - 1, 1, 1));
    var there =
        change(piece.get(), seq)
            .otherwise(cause -> {
              LOG.warn("Failed to read journal record for comparison error={}", KintsugiException.from(cause).text());
              return Optional.empty();
            });
    return Future.all(here, there)
        .map(_ -> there.result().map(change -> here.result().changes().contains(change)));
  }

  private Future<Optional<Change>> change(Piece piece, long seq) {
    return reading
        .changes(piece)
        .map(list -> list.stream().filter(change -> change.seq() == seq).findFirst());
  }

  /// Fails with CONFLICT if two histories diverge, since only an operator can choose between them.
  /// Each is compared with the next one that contains its last change; agreement is transitive.
  Future<Void> requireOne(List<Piece> pieces) {
    var lives = Life.of(pieces);
    return SequentialFutures.each(
        lives,
        life -> {
          long seq = life.lastSeq();
          return lives.stream()
              .skip(lives.indexOf(life) + 1L)
              .filter(next -> next.with(seq).isPresent())
              .findFirst()
              .map(next -> requireSame(seq, life, next))
              .orElseGet(Future::succeededFuture);
        });
  }

  private Future<Void> requireSame(long seq, Life one, Life other) {
    var first = change(one.with(seq).orElseThrow(), seq);
    var second = change(other.with(seq).orElseThrow(), seq);
    return Future.all(first, second)
        .map(_ -> {
          if (first.result().equals(second.result())) {
            return null;
          }
          throw KintsugiException.of(
              FailureCode.CONFLICT,
              "Cannot rebuild: the journals have diverged. Change " + seq + " differs between " + one + ", created " + made(first.result()) + ", and " + other + ", created " + made(second.result()) + ". Move the files of the unwanted history away and retry.",
              "what",
              "stories");
        });
  }

  private static String made(Optional<Change> change) {
    return change.map(known -> known.at().toString()).orElse("never");
  }
}
