package io.kintsugi.catalog.object;

import io.kintsugi.catalog.db.CatalogRollbackDetector;
import io.kintsugi.catalog.db.Database;
import io.kintsugi.catalog.db.SerialTaskQueue;
import io.kintsugi.contract.catalog.CatalogContract.CommitObject;
import io.kintsugi.contract.catalog.CatalogContract.Committed;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Gathers commits into batches: what comes while one is under way goes into the next. A batch is
/// one transaction; a member that may not commit drops out of it alone.
public final class CommitBatcher {
  private static final int BATCH_MAX = 64;
  private static final Duration LINGER = Duration.ofMillis(2);
  private static final int ROUNDS_MAX = 50;

  /// One commit that somebody waits for.
  static final class Member {
    final CommitObject request;
    final Promise<Committed> promise = Promise.promise();
    private int rounds;

    Member(CommitObject request) {
      this.request = request;
    }
  }

  /// What became of one member in one batch.
  sealed interface Outcome {
    record Done(Committed committed) implements Outcome {}

    record Refused(KintsugiException failure) implements Outcome {}

    /// Another transaction made the key in the meantime: look again.
    record Again() implements Outcome {}
  }

  private final Database db;
  private final SerialTaskQueue lane;
  private final RuntimeEnvironment env;
  private final ArrayDeque<Member> waiting = new ArrayDeque<>();
  private boolean scheduled;

  /// As many were in a batch lately.
  private int expected;

  private RuntimeEnvironment.@Nullable Timer lingering;

  public CommitBatcher(Database db, SerialTaskQueue lane, RuntimeEnvironment env) {
    this.db = db;
    this.lane = lane;
    this.env = env;
  }

  public Future<Committed> commit(CommitObject request) {
    CommitDecision.require(request);
    var member = new Member(request);
    waiting.add(member);
    schedule();
    return member.promise.future();
  }

  /// Lingers only if company is to be expected, so that a lone writer waits for nobody.
  private void schedule() {
    if (waiting.size() >= expected) {
      if (!scheduled) {
        scheduled = true;
        enter();
      } else if (lingering != null && lingering.cancel()) {
        lingering = null;
        enter();
      }
    } else if (!scheduled) {
      scheduled = true;
      lingering =
          env.after(
              LINGER,
              () -> {
                lingering = null;
                enter();
              });
    }
  }

  private void enter() {
    lane.run(
            () -> {
              scheduled = false;
              var batch = nextBatch();
              // One small batch does not say that the crowd has gone.
              expected = Math.max(batch.size(), expected - Math.ceilDiv(expected, 8));
              return commitTogether(batch);
            })
        .onComplete(_ -> {
          if (!waiting.isEmpty()) {
            schedule();
          }
        });
  }

  /// At most one member per key: a later one must see what became of the earlier.
  private List<Member> nextBatch() {
    var batch = new ArrayList<Member>();
    var keys = new HashSet<String>();
    var left = new ArrayDeque<Member>();
    while (batch.size() < BATCH_MAX && !waiting.isEmpty()) {
      var member = waiting.remove();
      var chosen = keys.add(member.request.bucket() + "/" + member.request.key());
      (chosen ? batch : left).add(member);
    }
    left.addAll(waiting);
    waiting.clear();
    waiting.addAll(left);
    return batch;
  }

  private Future<Void> commitTogether(List<Member> batch) {
    var before = db.progress().known();
    return db.tx(tx ->
            new CommitTransaction(batch.stream().map(m -> m.request).toList())
                .run(tx)
                .onSuccess(_ -> CrashPoint.COMMIT_OPEN.pass()))
        .<Void>map(outcomes -> {
          CrashPoint.COMMIT_MADE.pass();
          for (int i = 0; i < batch.size(); i++) {
            settle(batch.get(i), outcomes.get(i), before);
          }
          return null;
        })
        .recover(cause -> apart(batch, KintsugiException.from(cause)));
  }

  /// What spoiled the whole transaction is somewhere in one member: alone, it spoils only its own.
  private Future<Void> apart(List<Member> batch, KintsugiException failure) {
    boolean memberAtFault =
        failure.is(FailureCode.INTERNAL_ERROR) || failure.is(FailureCode.CONFLICT);
    if (batch.size() == 1 || !memberAtFault) {
      batch.forEach(member -> member.promise.fail(failure));
      return Future.succeededFuture();
    }
    Future<Void> done = Future.succeededFuture();
    for (var member : batch) {
      done = done.compose(_ -> commitTogether(List.of(member)));
    }
    return done;
  }

  private void settle(Member member, Outcome outcome, CatalogRollbackDetector.Known before) {
    switch (outcome) {
      case Outcome.Done(var committed) -> {
        // The journal learns of it later: until then only this process knows what it acknowledged.
        db.progress().made(committed.seq(), before);
        member.promise.complete(committed);
      }
      case Outcome.Refused(var failure) -> member.promise.fail(failure);
      case Outcome.Again() -> {
        if (++member.rounds > ROUNDS_MAX) {
          member.promise.fail(
              KintsugiException.of(FailureCode.UNAVAILABLE, "too many writers of one key"));
        } else {
          waiting.addFirst(member);
        }
      }
    }
  }
}
