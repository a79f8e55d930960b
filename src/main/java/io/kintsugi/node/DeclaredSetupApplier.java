package io.kintsugi.node;

import io.kintsugi.common.config.DeclaredSetup;
import io.kintsugi.common.config.DeclaredSetup.DeclaredBucket;
import io.kintsugi.common.config.StartupException;
import io.kintsugi.common.units.DurationFormat;
import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.contract.access.AccessContract.AuditEntry;
import io.kintsugi.contract.access.IdentityContract;
import io.kintsugi.contract.access.IdentityContract.DeclareUsers;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.catalog.CatalogAttributeContract;
import io.kintsugi.contract.catalog.CatalogAttributeContract.FindUserReference;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogContract.UpdateBucket;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.UntrustedText;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/// Creates the storage classes, buckets, users and keys that the configuration declares, and
/// revokes the users and keys that have left it, at each start and reload.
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
  static final Set<FailureCode> REFUSALS =
      Set.of(FailureCode.INVALID_REQUEST, FailureCode.NOT_FOUND, FailureCode.CONFLICT);

  private final RuntimeEnvironment env;
  private final boolean clustered;
  private final AcceptedRisks accepted;
  private final Consumer<@Nullable String> reportProblem;
  private volatile String lastProblem = "";
  private volatile @Nullable DeclaredSetup applied;
  private volatile @Nullable Job latest;

  /// One set-up, which is tried until it succeeds or a reload replaces it.
  ///
  /// @param silent whether there is nothing to apply, unless a rebuild brings back declared users
  private record Job(
      DeclaredSetup setup, Promise<Void> mayProceed, boolean silent, boolean starting) {}

  /// @param reportProblem receives why the set-up is not applied yet, and null once it is
  DeclaredSetupApplier(
      RuntimeEnvironment env,
      boolean clustered,
      AcceptedRisks accepted,
      Consumer<@Nullable String> reportProblem) {
    this.env = env;
    this.clustered = clustered;
    this.accepted = accepted;
    this.reportProblem = reportProblem;
  }

  /// Completes when the set-up has been applied, or has to wait. Fails with [StartupException] if
  /// it is refused before that.
  Future<Void> start(DeclaredSetup setup) {
    if (!setup.isEmpty()) {
      reportProblem.accept("the declared set-up has not been applied yet");
      return run(setup, false);
    }
    return env.bus()
        .request(
            IdentityContract.FIND_DECLARATIONS.at(env.node()),
            new IdentityContract.FindDeclarations())
        .map(IdentityContract.Declarations::exist)
        .otherwise(false)
        .compose(exist -> run(setup, !exist));
  }

  /// Like [#start].
  Future<Void> reload(DeclaredSetup setup) {
    var job = latest;
    return job != null && job.setup().equals(setup) && (job.silent() || setup.equals(applied))
        ? Future.succeededFuture()
        : run(setup, false);
  }

  private Future<Void> run(DeclaredSetup setup, boolean silent) {
    var job = new Job(setup, Promise.promise(), silent, latest == null);
    latest = job;
    if (silent) {
      job.mayProceed().complete();
    } else {
      env.after(MAX_START_DELAY, job.mayProceed()::tryComplete);
    }
    attempt(job, 0);
    return job.mayProceed().future();
  }

  private void attempt(Job job, int retries) {
    if (!job.equals(latest)) {
      return;
    }
    env.bus()
        .request(
            CatalogJournalContract.GET_JOURNAL_STATE, new CatalogJournalContract.GetJournalState())
        .compose(state -> {
          if (state.fence().isUnfenced()) {
            return applyStorage(job)
                .compose(
                    _ -> job.equals(latest) ? applyUsers(job.setup()) : Future.succeededFuture());
          }
          var code = state.fence().code();
          if (code != FenceCode.CHECKING) {
            job.mayProceed().tryComplete();
          }
          throw KintsugiException.unavailable("the catalog is " + code);
        })
        .onSuccess(_ -> {
          if (job.equals(latest) && !job.silent()) {
            applied = job.setup();
            lastProblem = "";
            reportProblem.accept(null);
          }
          job.mayProceed().tryComplete();
        })
        .onFailure(cause -> onFailure(job, KintsugiException.from(cause), retries));
  }

  private Future<Void> applyStorage(Job job) {
    var setup = job.setup();
    var classes = new DeclaredClassApplier(env, clustered, accepted, job.starting());
    return classes
        .applyClasses(setup.storageClasses())
        .compose(_ ->
            SequentialFutures.forEach(
                setup.buckets(),
                bucket -> {
                  var storageClass = setup.bucketClasses().get(bucket.name());
                  return storageClass == null
                      ? applyBucket(bucket)
                      : applyBucket(bucket)
                          .compose(_ -> classes.applyBucketClass(bucket.name(), storageClass));
                }));
  }

  private void onFailure(Job job, KintsugiException failure, int retries) {
    var problem = FAILURE_PREFIX + failure.text();
    boolean refused = REFUSALS.contains(failure.code());
    if (refused && job.mayProceed().tryFail(new StartupException(problem))) {
      return;
    }
    if (!job.silent() && job.mayProceed().future().isComplete() && !problem.equals(lastProblem)) {
      lastProblem = problem;
      reportProblem.accept(problem);
      LOG.atLevel(refused ? Level.ERROR : Level.WARN)
          .log("Declared set-up is not applied yet cause=\"{}\"", failure.text());
    }
    env.after(
        RetryPolicy.exponentialDelay(FIRST_RETRY_DELAY, retries, MAX_RETRY_DELAY),
        () -> attempt(job, retries + 1));
  }

  /// A removed user is created again only if the new one inherits nothing through the name.
  private Future<Void> applyUsers(DeclaredSetup setup) {
    var unreferenced = new ArrayList<String>();
    return declare(setup, List.of())
        .compose(result ->
            SequentialFutures.forEach(
                result.removedNames(),
                name ->
                    env.bus()
                        .request(
                            CatalogAttributeContract.FIND_USER_REFERENCE,
                            new FindUserReference(name))
                        .onSuccess(found -> {
                          if (found.place() == null) {
                            unreferenced.add(name);
                          } else {
                            LOG.warn(
                                "Declared user stays removed while its name gives rights; change that, or choose another name user={} namedBy=\"{}\"",
                                name,
                                UntrustedText.printable(found.place()));
                          }
                        })))
        .compose(_ ->
            unreferenced.isEmpty()
                ? Future.succeededFuture()
                : declare(setup, unreferenced).mapEmpty());
  }

  private Future<IdentityContract.DeclaredUsers> declare(
      DeclaredSetup setup, List<String> unreferenced) {
    var request = new DeclareUsers(setup.users(), clustered, unreferenced);
    return env.bus().request(IdentityContract.DECLARE_USERS.at(env.node()), request);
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

  private static String describe(UpdateBucket update) {
    var change = update.softDelete();
    return change == null
        ? ""
        : " soft_delete_change=" + DurationFormat.formatPeriod(change.seconds() * 1000);
  }

  private Future<Void> updateIf(Predicate<Bucket> needed, UpdateBucket update, String action) {
    return env.bus()
        .request(CatalogContract.GET_BUCKET, new CatalogContract.GetBucket(update.name()))
        .compose(bucket ->
            needed.test(bucket)
                ? env.bus()
                    .request(CatalogContract.UPDATE_BUCKET, update)
                    .onSuccess(_ -> report(action, update.name() + describe(update)))
                    .mapEmpty()
                : Future.succeededFuture());
  }
}
