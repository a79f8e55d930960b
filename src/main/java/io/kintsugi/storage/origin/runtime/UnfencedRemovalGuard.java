package io.kintsugi.storage.origin.runtime;

import static io.kintsugi.contract.tree.CatalogUnfencedRemovalContract.BEGIN_UNFENCED_REMOVAL;
import static io.kintsugi.contract.tree.CatalogUnfencedRemovalContract.END_UNFENCED_REMOVAL;
import static io.kintsugi.contract.tree.CatalogUnfencedRemovalContract.LIST_UNFENCED_REMOVALS;

import io.kintsugi.contract.tree.CatalogUnfencedRemovalContract.ListUnfencedRemovals;
import io.kintsugi.contract.tree.CatalogUnfencedRemovalContract.UnfencedRemoval;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.support.FoldedNames;
import io.kintsugi.storage.origin.io.IoTask;
import io.vertx.core.Context;
import io.vertx.core.Future;
import java.util.HexFormat;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Keeps a plain removal, which no later owner can stop, away from newer files and directories.
///
/// The owner records the removal in the catalog first. If another node takes the origin over
/// meanwhile, it writes nothing at that path until the removal has ended, or its node has been
/// restarted or removed. Only an owner can add a record, so the list that a new owner reads can
/// only get shorter, and other paths cost no further requests.
public final class UnfencedRemovalGuard {
  private static final Logger LOG = LoggerFactory.getLogger(UnfencedRemovalGuard.class);

  private final FileOrigin origin;
  private final Context context;

  /// The removals of former owners. Null until they have been read.
  private @Nullable List<UnfencedRemoval> foreign;

  UnfencedRemovalGuard(FileOrigin origin, Context context) {
    this.origin = origin;
    this.context = context;
  }

  /// Records a removal, and then passes `action` to `runner`, wrapped so that it ends the record.
  ///
  /// @param path ends with a slash for a directory
  public <T> Future<T> remove(
      String path, IoTask<Boolean> action, Function<IoTask<Boolean>, Future<T>> runner) {
    var env = origin.env();
    var id = HexFormat.of().toHexDigits(env.random().nextLong());
    var removal = new UnfencedRemoval(id, origin.id(), FoldedNames.fold(path), env.node());
    // A task can outlive its timeout. The record is ended by the task if it gets here first, and
    // otherwise the task does nothing.
    var claimed = new AtomicBoolean();
    IoTask<Boolean> task =
        () -> {
          if (claimed.getAndSet(true)) {
            throw new DriverException(new DriverError.Timeout(path));
          }
          return removeAndEnd(action, removal);
        };
    return env.bus()
        .request(BEGIN_UNFENCED_REMOVAL, removal)
        .compose(_ -> runner.apply(task))
        .andThen(_ -> {
          if (!claimed.getAndSet(true)) {
            end(removal);
          }
        });
  }

  /// Keeps the record if the request may still reach the server. Blocks.
  private boolean removeAndEnd(IoTask<Boolean> action, UnfencedRemoval removal)
      throws DriverException {
    try {
      action.call();
    } catch (DriverException e) {
      if (!(e.error() instanceof DriverError.Timeout
          || e.error() instanceof DriverError.Disconnected)) {
        end(removal);
      }
      throw e;
    }
    end(removal);
    return true;
  }

  private void end(UnfencedRemoval removal) {
    context.runOnContext(_ ->
        origin
            .env()
            .bus()
            .request(END_UNFENCED_REMOVAL, removal)
            .onFailure(cause ->
                LOG.warn(
                    "Failed to record the end of a removal; other nodes cannot write the path until"
                        + " this one restarts origin={} path={} cause={}",
                    removal.originId(),
                    removal.path(),
                    KintsugiException.from(cause).text())));
  }

  /// Fails with UNAVAILABLE while a former owner may still remove what is written at the path.
  Future<Void> requireNoForeignRemoval(String path) {
    if (!origin.isShared() || (foreign != null && find(path) == null)) {
      return Future.succeededFuture();
    }
    var env = origin.env();
    return env.bus()
        .request(LIST_UNFENCED_REMOVALS, new ListUnfencedRemovals(origin.id()))
        .compose(listed -> {
          foreign = listed.removals().stream().filter(r -> !r.node().equals(env.node())).toList();
          var removal = find(path);
          return removal == null
              ? Future.succeededFuture()
              : Future.failedFuture(
                  origin.unavailable(
                      "cannot write %s: node %s may still be removing it. Restart or remove that node."
                          .formatted(path, removal.node())));
        });
  }

  private @Nullable UnfencedRemoval find(String path) {
    var folded = FoldedNames.fold(path);
    return foreign == null
        ? null
        : foreign.stream().filter(r -> r.path().equals(folded)).findAny().orElse(null);
  }
}
