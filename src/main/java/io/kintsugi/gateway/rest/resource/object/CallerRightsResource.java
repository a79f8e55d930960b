package io.kintsugi.gateway.rest.resource.object;

import static java.util.Objects.requireNonNull;

import io.kintsugi.common.authorization.AccessPolicy;
import io.kintsugi.common.authorization.BucketAccess;
import io.kintsugi.common.authorization.CallerRules;
import io.kintsugi.common.authorization.S3Action;
import io.kintsugi.common.throttle.TenantTaskQueue;
import io.kintsugi.contract.access.GrantLevel;
import io.kintsugi.contract.access.Permission;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.catalog.CatalogAttributeContract;
import io.kintsugi.contract.catalog.CatalogAttributeContract.GetBucketDocuments;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogContract.ListBuckets;
import io.kintsugi.contract.tree.TreeContract;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.gateway.rest.json.ResponseEnvelope;
import io.kintsugi.gateway.rest.support.BucketAccessLoader;
import io.kintsugi.gateway.rest.support.DemotedBuckets;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.kintsugi.gateway.rest.support.RestResponse;
import io.kintsugi.gateway.rest.support.RestRoute;
import io.kintsugi.gateway.web.TrustedProxies;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// REST endpoints that tell callers which buckets they can use and what they may do there, so that
/// a user interface need not evaluate policies.
public final class CallerRightsResource {
  /// How many bucket policies are loaded at once.
  private static final int BATCH_SIZE = 16;

  private static final int MAX_LISTED_KEYS = 1_000;
  private static final int MAX_PREFIXES = 100;

  private static final List<S3Action> LISTINGS =
      List.of(S3Action.LIST_BUCKET, S3Action.LIST_BUCKET_VERSIONS, S3Action.LIST_BUCKET_UPLOADS);

  private static final List<S3Action> OBJECT_ACTIONS =
      List.of(
          S3Action.GET_OBJECT,
          S3Action.GET_OBJECT_VERSION,
          S3Action.PUT_OBJECT,
          S3Action.DELETE_OBJECT,
          S3Action.DELETE_OBJECT_VERSION,
          S3Action.PUT_OBJECT_TAGGING,
          S3Action.PUT_OBJECT_VERSION_TAGGING,
          S3Action.PUT_OBJECT_RETENTION,
          S3Action.PUT_OBJECT_LEGAL_HOLD,
          S3Action.BYPASS_GOVERNANCE_RETENTION);

  private static final List<S3Action> SETTINGS =
      List.of(
          S3Action.PUT_BUCKET_VERSIONING,
          S3Action.PUT_BUCKET_POLICY,
          S3Action.PUT_BUCKET_CORS,
          S3Action.PUT_BUCKET_NOTIFICATION,
          S3Action.PUT_LIFECYCLE,
          S3Action.PUT_ENCRYPTION,
          S3Action.PUT_OBJECT_LOCK,
          S3Action.DELETE_BUCKET);

  private static final Set<S3Action> TREE_READS = Set.of(S3Action.LIST_BUCKET, S3Action.GET_OBJECT);
  private static final Set<S3Action> TREE_WRITES =
      Set.of(S3Action.PUT_OBJECT, S3Action.DELETE_OBJECT, S3Action.LIST_BUCKET_UPLOADS);

  private record Candidate(String name, boolean isTree, Instant created) {}

  /// What a caller may do with a key, or in a folder.
  private record Rights(List<S3Action> actions, List<String> prefixes, boolean configures) {}

  private final RuntimeEnvironment env;
  private final BucketAccessLoader accessLoader;
  private final TenantTaskQueue evaluations;

  public CallerRightsResource(RuntimeEnvironment env, TrustedProxies proxies) {
    this.env = env;
    evaluations = new TenantTaskQueue(env);
    accessLoader = new BucketAccessLoader(env, proxies);
  }

  public List<RestRoute> routes() {
    return List.of(
        RestRoute.get("/api/v1/session/buckets", this::listBuckets),
        RestRoute.get("/api/v1/buckets/{name}/rights", this::getBucketRights),
        RestRoute.get("/api/v1/trees/{name}/rights", this::getTreeRights));
  }

  /// Looks up the documents only of trees and of shared buckets.
  private Future<RestResponse> listBuckets(RestRequest request) {
    var caller = requireNonNull(request.principal());
    AccessPolicy.requireConfirmed(caller);
    var own = listCandidates(AccessPolicy.candidateBuckets(caller));
    var shared = listCandidates(ListBuckets.of(ListBuckets.Selection.SHARED));
    var trees = env.bus().request(TreeContract.LIST_TREES, new TreeContract.ListTrees());
    var demoted = DemotedBuckets.load(env.bus());
    return Future.all(own, shared, trees, demoted)
        .compose(_ -> {
          var others = new HashSet<>(shared.result());
          for (var tree : trees.result().trees()) {
            others.add(new Candidate(tree.name(), true, tree.created()));
          }
          var access = accessLoader.forUnshared(request.http(), caller);
          var unshared =
              own.result().stream()
                  .filter(each -> !others.contains(each) && isUsable(access.apply(each.name())));
          return Future.all(
              evaluations.run(caller.user(), () -> env.compute(unshared::toList)),
              retainUsable(request, List.copyOf(others)));
        })
        .map(parts ->
            parts.<List<Candidate>>list().stream()
                .flatMap(List::stream)
                .filter(candidate -> !candidate.name().startsWith("."))
                .sorted(Comparator.comparing(Candidate::name))
                .map(CallerRightsResource::toJson)
                .toList())
        .compose(usable ->
            evaluations
                .run(caller.user(), () -> env.compute(() -> mayCreateBuckets(caller)))
                .map(creates -> creates && !demoted.result().containsEveryNewName())
                .map(creates -> JsonObject.of("buckets", usable, "may_create", creates)))
        .map(RestResponse::data);
  }

  /// Returns whether the caller may create a bucket under some name.
  private static boolean mayCreateBuckets(Principal caller) {
    return AccessPolicy.allows(caller, Permission.ADMIN)
        || caller.grants().containsValue(GrantLevel.OWNER)
        || CallerRules.of(caller).mayCreateBucket(caller.user());
  }

  private Future<List<Candidate>> listCandidates(ListBuckets selection) {
    return env.bus()
        .request(CatalogContract.LIST_BUCKETS, selection)
        .map(list ->
            list.buckets().stream()
                .map(bucket -> new Candidate(bucket.name(), false, bucket.created()))
                .toList());
  }

  private Future<List<Candidate>> retainUsable(RestRequest request, List<Candidate> all) {
    List<Candidate> usable = new ArrayList<>();
    return SequentialFutures.forEach(
            SequentialFutures.partition(all, BATCH_SIZE),
            batch -> {
              var checks = batch.stream().map(each -> keepIfUsable(request, each)).toList();
              return Future.all(checks)
                  .onSuccess(_ -> checks.forEach(check -> check.result().ifPresent(usable::add)));
            })
        .map(usable);
  }

  /// A policy that is too costly to evaluate hides its bucket, but not the others. If a policy
  /// cannot be loaded, the caller's grants decide.
  private Future<Optional<Candidate>> keepIfUsable(RestRequest request, Candidate bucket) {
    var caller = requireNonNull(request.principal());
    return accessLoader
        .load(request.http(), caller, bucket.name(), bucket.isTree())
        .map(BucketAccessLoader.LoadedBucket::access)
        .compose(access ->
            access.rules().hasPolicy()
                ? evaluations.run(caller.user(), () -> env.compute(() -> isUsable(access)))
                : Future.succeededFuture(isUsable(access)))
        .recover(cause -> {
          var failure = KintsugiException.from(cause);
          if (failure.is(FailureReason.SLOW_DOWN)) {
            return Future.succeededFuture(
                AccessPolicy.allows(caller, GrantLevel.READ, bucket.name()));
          }
          return failure.is(FailureCode.FORBIDDEN)
              ? Future.succeededFuture(false)
              : Future.failedFuture(cause);
        })
        .map(usable -> Optional.of(bucket).filter(_ -> usable));
  }

  private static JsonObject toJson(Candidate bucket) {
    return new JsonObject()
        .put("name", bucket.name())
        .put("tree", bucket.isTree())
        .put("created_at", ResponseEnvelope.time(bucket.created()));
  }

  private Future<RestResponse> getBucketRights(RestRequest request) {
    var name = ObjectResource.requireUserBucket(request);
    var rights = requireSomeRights(request);
    var bucket = env.bus().request(CatalogContract.GET_BUCKET, new CatalogContract.GetBucket(name));
    var stored =
        env.bus()
            .request(CatalogAttributeContract.GET_BUCKET_DOCUMENTS, new GetBucketDocuments(name));
    var demotedBuckets = DemotedBuckets.load(env.bus());
    return Future.all(bucket, stored, demotedBuckets)
        .map(_ -> {
          boolean demoted = demotedBuckets.result().contains(name);
          boolean replica = Boolean.TRUE.equals(stored.result().replica());
          boolean locks = stored.result().documents().containsKey(BucketDocumentKind.OBJECT_LOCK);
          boolean writable = !replica && !demoted;
          return describe(rights, action -> writable || action.worksOnReplica(), bucket.result())
              .put("object_lock", locks)
              .put("replica", replica)
              .put("demoted", demoted);
        })
        .map(RestResponse::data);
  }

  private Future<RestResponse> getTreeRights(RestRequest request) {
    var rights = requireSomeRights(request);
    return env.bus()
        .request(TreeContract.GET_TREE, new TreeContract.GetTree(request.bucket()))
        .map(tree ->
            describe(
                rights,
                action ->
                    TREE_READS.contains(action) || (tree.writes() && TREE_WRITES.contains(action)),
                null))
        .map(json -> RestResponse.data(json.put("object_lock", false)));
  }

  /// Throws FORBIDDEN for a caller without any, who must not learn whether the bucket exists.
  private static Rights requireSomeRights(RestRequest request) {
    var access = request.access();
    var key = request.query(query -> Optional.ofNullable(query.text("key")));
    var prefix = key.orElseGet(() -> request.query(query -> query.textOrEmpty("prefix")));
    var folder = prefix.substring(0, prefix.lastIndexOf('/') + 1);
    access.expectDecisions(LISTINGS.size() + OBJECT_ACTIONS.size() + SETTINGS.size());
    Predicate<S3Action> allowsOnObjects =
        action ->
            key.isPresent()
                ? access.allows(access.action(action, prefix, null))
                : mayAllowInFolder(access, action, folder);
    var actions =
        Stream.concat(
                LISTINGS.stream().filter(action -> mayBrowse(access, action, prefix)),
                OBJECT_ACTIONS.stream().filter(allowsOnObjects))
            .toList();
    var prefixes =
        actions.contains(S3Action.LIST_BUCKET) ? List.<String>of() : findBrowsablePrefixes(access);
    boolean configures =
        SETTINGS.stream().anyMatch(action -> access.allows(access.action(action, null, null)));
    if (actions.isEmpty() && prefixes.isEmpty() && !configures) {
      throw AccessPolicy.denied(GrantLevel.READ, request.bucket());
    }
    return new Rights(actions, prefixes, configures);
  }

  private static boolean mayBrowse(BucketAccess access, S3Action action, String prefix) {
    return access.allows(
        access.action(action, null, null).withListing(prefix, "/", MAX_LISTED_KEYS));
  }

  /// Returns the prefixes that policies name and that the caller may browse.
  private static List<String> findBrowsablePrefixes(BucketAccess access) {
    var listing = access.toRequest(access.action(S3Action.LIST_BUCKET, null, null));
    var named = access.rules().namedPrefixes(listing).stream().limit(MAX_PREFIXES).toList();
    access.expectDecisions(named.size());
    return named.stream()
        .filter(prefix -> mayBrowse(access, S3Action.LIST_BUCKET, prefix))
        .toList();
  }

  private static boolean mayAllowInFolder(BucketAccess access, S3Action action, String folder) {
    return access.rules().mayAllowInFolder(access.toRequest(access.action(action, folder, null)));
  }

  /// Returns whether the caller may browse or write some part of the bucket.
  private static boolean isUsable(BucketAccess access) {
    try {
      return mayBrowse(access, S3Action.LIST_BUCKET, "")
          || !findBrowsablePrefixes(access).isEmpty()
          || mayAllowInFolder(access, S3Action.PUT_OBJECT, "");
    } catch (KintsugiException e) {
      if (e.is(FailureCode.FORBIDDEN)) {
        return false;
      }
      throw e;
    }
  }

  private static JsonObject describe(
      Rights rights, Predicate<S3Action> supported, @Nullable Bucket bucket) {
    var actions = rights.actions().stream().filter(supported).map(S3Action::policyName).toList();
    return new JsonObject()
        .put("actions", actions)
        .put("prefixes", rights.prefixes())
        .put("may_configure", rights.configures())
        .put("versioning", bucket == null ? null : bucket.versioning())
        .put("soft_delete_seconds", bucket == null ? 0 : bucket.softDeleteSeconds())
        .put("retains_versions", bucket != null && bucket.usage().retainedVersions() > 0);
  }
}
