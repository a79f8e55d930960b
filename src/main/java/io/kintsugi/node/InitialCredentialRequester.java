package io.kintsugi.node;

import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.contract.access.AccessContract.CreateInitialCredentials;
import io.kintsugi.contract.access.AccessContract.InitialCredentials;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.FenceState;
import io.kintsugi.contract.catalog.CatalogJournalContract.GetJournalState;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.MessageBus;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Requests the credentials that the operator needs, at startup and whenever the fence changes: a
/// temporary token while the catalog is fenced, and the initial ones if the store never had any.
final class InitialCredentialRequester {
  private static final Logger LOG = LoggerFactory.getLogger(InitialCredentialRequester.class);
  private static final long RETRY_MILLIS = Duration.ofHours(1).toMillis();

  private final RuntimeEnvironment env;
  private final MessageBus bus;
  private final String node;
  private final boolean clustered;
  private final Consumer<InitialCredentials> printer;
  private volatile boolean recovering;

  InitialCredentialRequester(
      RuntimeEnvironment env,
      String node,
      boolean clustered,
      Consumer<InitialCredentials> printer) {
    this.env = env;
    bus = env.bus();
    this.node = node;
    this.clustered = clustered;
    this.printer = printer;
  }

  /// Keeps trying in the background if the database is away, as during a failover. The node already
  /// serves its disks to the others, so that must not stop it.
  Future<?> start() {
    bus.subscribe(
        CatalogJournalContract.FENCE_CHANGED,
        fence -> request(fence).onFailure(cause -> LOG.warn("Cannot issue credentials", cause)));
    return requestForCurrentState()
        .recover(cause -> {
          if (!RetryPolicy.isRetryable(KintsugiException.from(cause))) {
            return Future.failedFuture(cause);
          }
          RetryPolicy.runWithDeadline(env, RETRY_MILLIS, () -> true, this::requestForCurrentState)
              .onFailure(last -> LOG.warn("Cannot issue credentials", last));
          return Future.succeededFuture();
        });
  }

  private Future<Void> requestForCurrentState() {
    return bus.request(CatalogJournalContract.GET_JOURNAL_STATE, new GetJournalState())
        .compose(state -> request(state.fence()).mapEmpty());
  }

  /// In a cluster, the command that founds it returns the initial credentials. A node that starts
  /// meanwhile must not take them, so it requests them only after a rebuild.
  Future<?> request(FenceState fence) {
    var code = fence.code();
    recovering |= !fence.isUnfenced() && code != FenceCode.CHECKING && code != FenceCode.UNFOUNDED;
    if (code == FenceCode.CHECKING || (clustered && fence.isUnfenced() && !recovering)) {
      return Future.succeededFuture();
    }
    return bus.request(
            AccessContract.CREATE_INITIAL_CREDENTIALS.at(node), new CreateInitialCredentials())
        .map(credentials -> {
          printer.accept(credentials);
          return credentials;
        });
  }
}
