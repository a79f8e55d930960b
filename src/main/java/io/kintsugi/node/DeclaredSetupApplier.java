package io.kintsugi.node;

import io.kintsugi.common.config.DeclaredSetup;
import io.kintsugi.common.config.DeclaredSetup.DeclaredBucket;
import io.kintsugi.common.config.StartupException;
import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.contract.access.AccessContract.AuditEntry;
import io.kintsugi.contract.access.IdentityContract;
import io.kintsugi.contract.access.IdentityContract.DeclareUsers;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogContract.UpdateBucket;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/// Creates the buckets, users and keys that the configuration declares, once per start.
///
/// Every step can be repeated, so a crash or another node that does the same does no harm. A fenced
/// catalog or an absent database must not stop the node, whose API an operator needs to end that.
/// The attempts then continue in the background, and the node reports a problem until one succeeds.
final class DeclaredSetupApplier {
  private static final Logger LOG = LoggerFactory.getLogger(DeclaredSetupApplier.class);
  private static final Duration FIRST_RETRY_DELAY = Duration.ofMillis(100);
  private static final Duration MAX_RETRY_DELAY = Duration.ofSeconds(2);
  private static final Duration MAX_START_DELAY = Duration.ofSeconds(10);
  private static final String FAILURE_PREFIX = "Cannot apply the declared set-up: ";

  /// The failures that a declaration causes, as opposed to the state of the store.
  private static final Set<FailureCode> REFUSALS =
      Set.of(FailureCode.INVALID_REQUEST, FailureCode.NOT_FOUND, FailureCode.CONFLICT);

  private final RuntimeEnvironment env;
  private final DeclaredSetup setup;
  private final Consumer<@Nullable String> reportProblem;
  private final Promise<Void> mayProceed = Promise.promise();
  private volatile String lastProblem = "";

  /// @param reportProblem receives why the set-up is not applied yet, and null once it is
  DeclaredSetupApplier(
      RuntimeEnvironment env, DeclaredSetup setup, Consumer<@Nullable String> reportProblem) {
    this.env = env;
    this.setup = setup;
    this.reportProblem = reportProblem;
  }

  /// Completes when the set-up has been applied, or has to wait. Fails with [StartupException] if
  /// it is refused before that.
  Future<Void> start() {
    reportProblem.accept("the declared set-up has not been applied yet");
    env.after(MAX_START_DELAY, mayProceed::tryComplete);
    attempt(0);
    return mayProceed.future();
  }

  private void attempt(int retries) {
    env.bus()
        .request(
            CatalogJournalContract.GET_JOURNAL_STATE, new CatalogJournalContract.GetJournalState())
        .compose(state -> {
          if (state.fence().isUnfenced()) {
            return SequentialFutures.forEach(setup.buckets(), this::applyBucket)
                .compose(_ -> applyUsers());
          }
          var code = state.fence().code();
          if (code != FenceCode.CHECKING) {
            mayProceed.tryComplete();
          }
          throw KintsugiException.unavailable("the catalog is " + code);
        })
        .onSuccess(_ -> {
          reportProblem.accept(null);
          mayProceed.tryComplete();
        })
        .onFailure(cause -> onFailure(KintsugiException.from(cause), retries));
  }

  private void onFailure(KintsugiException failure, int retries) {
    var problem = FAILURE_PREFIX + failure.text();
    boolean refused = REFUSALS.contains(failure.code());
    if (refused && mayProceed.tryFail(new StartupException(problem))) {
      return;
    }
    if (mayProceed.future().isComplete() && !problem.equals(lastProblem)) {
      lastProblem = problem;
      reportProblem.accept(problem);
      LOG.atLevel(refused ? Level.ERROR : Level.WARN)
          .log("Declared set-up is not applied yet cause=\"{}\"", failure.text());
    }
    env.after(
        RetryPolicy.exponentialDelay(FIRST_RETRY_DELAY, retries, MAX_RETRY_DELAY),
        () -> attempt(retries + 1));
  }

  private Future<Void> applyUsers() {
    return setup.users().isEmpty()
        ? Future.succeededFuture()
        : env.bus()
            .request(IdentityContract.DECLARE_USERS.at(env.node()), new DeclareUsers(setup.users()))
            .mapEmpty();
  }

  /// A tree of the same name counts as the bucket, but cannot have versions or soft delete.
  private Future<?> applyBucket(DeclaredBucket declared) {
    var name = declared.name();
    var policy = declared.policy();
    Map<BucketDocumentKind, String> documents =
        policy == null ? Map.of() : Map.of(BucketDocumentKind.POLICY, policy);
    var create = new CatalogContract.CreateBucket(name, null, null, null, documents, null);
    return env.bus()
        .request(CatalogContract.CREATE_BUCKET, create)
        .onSuccess(_ -> report("createBucket", name))
        .transform(created ->
            created.failed() && !KintsugiException.from(created.cause()).is(FailureReason.BUCKET)
                ? Future.<Void>failedFuture(created.cause())
                : declared.versioning() ? enableVersioning(name) : Future.<Void>succeededFuture())
        .compose(_ -> lengthenSoftDelete(name, declared.softDeleteSeconds()))
        .recover(cause -> {
          var failure = KintsugiException.from(cause);
          if (failure.is(FailureReason.READ_ONLY)) {
            // The primary site decides on this bucket.
            return Future.succeededFuture();
          }
          throw KintsugiException.of(failure.code(), "bucket " + name + ": " + failure.text());
        });
  }

  private void report(String action, String bucket) {
    LOG.info("Declared set-up applied bucket={} action={}", bucket, action);
    var entry = AuditEntry.local(env.clock().instant(), env.node(), action, "/" + bucket);
    env.bus().request(AccessContract.RECORD_AUDIT_ENTRY, entry);
  }

  /// Leaves versioning alone if someone has suspended it.
  private Future<Void> enableVersioning(String name) {
    var update = new UpdateBucket(name, null, null, null, null, null, "Enabled");
    return updateIf(bucket -> bucket.versioning() == null, update, "putBucketVersioning");
  }

  private Future<Void> lengthenSoftDelete(String name, long seconds) {
    var update = UpdateBucket.ofSoftDelete(name, seconds, false);
    return seconds == 0
        ? Future.succeededFuture()
        : updateIf(bucket -> bucket.softDeleteSeconds() < seconds, update, "putBucket");
  }

  private Future<Void> updateIf(Predicate<Bucket> needed, UpdateBucket update, String action) {
    return env.bus()
        .request(CatalogContract.GET_BUCKET, new CatalogContract.GetBucket(update.name()))
        .compose(bucket ->
            needed.test(bucket)
                ? env.bus()
                    .request(CatalogContract.UPDATE_BUCKET, update)
                    .onSuccess(_ -> report(action, update.name()))
                    .mapEmpty()
                : Future.succeededFuture());
  }
}
