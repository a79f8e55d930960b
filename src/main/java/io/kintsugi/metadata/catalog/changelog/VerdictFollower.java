package io.kintsugi.metadata.catalog.changelog;

import io.kintsugi.contract.catalog.CatalogJournalContract.SetFence;
import io.kintsugi.contract.metadata.JournalContract;
import io.kintsugi.contract.metadata.JournalContract.GetVerdict;
import io.kintsugi.contract.metadata.JournalContract.Verdict;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.metadata.catalog.db.CatalogRollbackDetector;
import io.vertx.core.Future;
import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Keeps this node's fence equal to that of the node that runs the journal.
///
/// A rollback that only this node has detected is reported to the journal, which then fences every
/// node. While no journal is reachable, the fence stays as it is.
public final class VerdictFollower {
  private static final Logger LOG = LoggerFactory.getLogger(VerdictFollower.class);
  private static final Duration POLL_INTERVAL = Duration.ofMillis(250);

  private final RuntimeEnvironment env;
  private final CatalogFence fence;
  private final CatalogRollbackDetector rollbackDetector;

  public VerdictFollower(
      RuntimeEnvironment env, CatalogFence fence, CatalogRollbackDetector rollbackDetector) {
    this.env = env;
    this.fence = fence;
    this.rollbackDetector = rollbackDetector;
  }

  public void start() {
    env.bus()
        .request(JournalContract.GET_VERDICT, new GetVerdict(rollbackDetector.rollbackReason()))
        .compose(this::apply)
        .onFailure(cause -> LOG.trace("Failed to get the journal's verdict", cause))
        .onComplete(_ -> env.after(POLL_INTERVAL, this::start));
  }

  private Future<?> apply(Verdict verdict) {
    var state = verdict.fence();
    // A local journal sets the fence itself.
    if (state == null || verdict.node().equals(env.node())) {
      return Future.succeededFuture();
    }
    boolean rolledBack = rollbackDetector.rollbackReason() != null;
    boolean outdated = rolledBack ? !state.isUnfenced() : !state.equals(fence.state());
    return outdated
        ? fence.set(new SetFence(state.code(), state.reason(), null))
        : Future.succeededFuture();
  }
}
