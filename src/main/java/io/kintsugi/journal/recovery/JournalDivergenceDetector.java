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

/// Whether journals and catalog tell one story. What one life of a process wrote down does: where
/// two know the same change, they know the same up to there.
public final class JournalDivergenceDetector {
  private static final Logger LOG = LoggerFactory.getLogger(JournalDivergenceDetector.class);

  private final RuntimeEnvironment env;
  private final JournalRecordReader reading;

  public JournalDivergenceDetector(RuntimeEnvironment env, KeyRing keys) {
    this.env = env;
    reading = new JournalRecordReader(env, keys);
  }

  /// What one life wrote.
  private record Life(String name, List<Piece> pieces) {
    /// Those that ended first come first.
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

  /// Whether the last change that the catalog and an origin both know reads the same in both, by
  /// origin: each is asked, for one that was away may tell another story than those that were not,
  /// also if it was written on since.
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

  /// Empty where there is nothing to compare.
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
              LOG.warn("journal not compared: {}", KintsugiException.from(cause).text());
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

  /// Fails if two lives tell different stories: which one holds only a person can say. Each is held
  /// to the next that knows its last change, so whoever knows more was held to all before it.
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
              "the journals tell two stories: change "
                  + seq
                  + " is another one in "
                  + one
                  + ", made "
                  + made(first.result())
                  + ", than in "
                  + other
                  + ", made "
                  + made(second.result())
                  + "; move away the files of the one that is to be forgotten, and begin again",
              "what",
              "stories");
        });
  }

  private static String made(Optional<Change> change) {
    return change.map(known -> known.at().toString()).orElse("never");
  }
}
