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

/// Groups concurrent object commits into one transaction (group commit). Commits that arrive while
/// a batch is running form the next batch. A rejected commit does not affect the others.
public final class CommitBatcher {
  private static final int BATCH_MAX = 64;
  private static final Duration LINGER = Duration.ofMillis(2);
  private static final int ROUNDS_MAX = 50;

  static final class Member {
    final CommitObject request;
    final Promise<Committed> promise = Promise.promise();
    private int rounds;

    Member(CommitObject request) {
      this.request = request;
    }
  }

  /// The outcome of one commit in a batch.
  sealed interface Outcome {
    record Done(Committed committed) implements Outcome {}

    record Refused(KintsugiException failure) implements Outcome {}

    /// A concurrent transaction created the key; the commit joins the next batch.
    record Again() implements Outcome {}
  }

  private final Database db;
  private final SerialTaskQueue lane;
  private final RuntimeEnvironment env;
  private final ArrayDeque<Member> waiting = new ArrayDeque<>();
  private boolean scheduled;

  /// A decaying maximum of recent batch sizes.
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

  /// Delays a batch only while it is smaller than expected, so a single writer never waits.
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
              // Decay slowly, since one small batch does not mean that the load has ended.
              expected = Math.max(batch.size(), expected - Math.ceilDiv(expected, 8));
              return commitTogether(batch);
            })
        .onComplete(_ -> {
          if (!waiting.isEmpty()) {
            schedule();
          }
        });
  }

  /// Takes at most one commit per key, because a later commit depends on the result of the earlier
  /// one.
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

  /// If one commit may have failed the batch, retries each separately to isolate it.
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
        // Until the commit is journaled, only this process can detect its rollback.
        db.progress().made(committed.seq(), before);
        member.promise.complete(committed);
      }
      case Outcome.Refused(var failure) -> member.promise.fail(failure);
      case Outcome.Again() -> {
        if (++member.rounds > ROUNDS_MAX) {
          member.promise.fail(
              KintsugiException.of(FailureCode.UNAVAILABLE, "Too many concurrent writes to the same key. Try again."));
        } else {
          waiting.addFirst(member);
        }
      }
    }
  }
}
