package io.kintsugi.storage.importer.pass;

import io.kintsugi.common.authorization.BucketAcl;
import io.kintsugi.common.authorization.BucketPolicyParser;
import io.kintsugi.contract.access.IamImportContract.SourceLimits;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.catalog.CatalogAttributeContract;
import io.kintsugi.contract.catalog.CatalogAttributeContract.GetBucketDocuments;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.importer.CatalogImportContract;
import io.kintsugi.contract.importer.CatalogImportContract.ListBucketClaims;
import io.kintsugi.contract.importer.ImportContract.ImportStep;
import io.kintsugi.contract.tree.TreeContract;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.storage.importer.source.ImportFailures;
import io.vertx.core.Future;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/// Finds what the users of a source must not reach: the buckets and trees outside its import.
final class SourceLimitsReader {
  private final PassContext pass;
  private final Set<String> otherBuckets = new TreeSet<>();
  private final Set<String> namedUsers = new TreeSet<>();

  SourceLimitsReader(PassContext pass) {
    this.pass = pass;
  }

  /// @param listed the buckets of the source
  /// @param users the names here of its users
  Future<SourceLimits> read(List<String> listed, Set<String> users) {
    var buckets = pass.request(CatalogContract.LIST_BUCKETS, new CatalogContract.ListBuckets());
    var trees = pass.request(TreeContract.LIST_TREES, new TreeContract.ListTrees());
    var claims = pass.request(CatalogImportContract.LIST_BUCKET_CLAIMS, new ListBucketClaims(null));
    return Future.all(buckets, trees, claims)
        .compose(_ -> {
          buckets.result().buckets().forEach(bucket -> otherBuckets.add(bucket.name()));
          otherBuckets.removeIf(name -> name.startsWith("."));
          // A source can list any name, so only a claim shows that a bucket belongs to the import.
          claims.result().claims().stream()
              .filter(claim -> claim.importId().equals(pass.row().id()))
              .forEach(claim -> otherBuckets.remove(claim.bucket()));
          if (pass.kind() == ImportStep.DRY_RUN) {
            listed.forEach(otherBuckets::remove);
          }
          trees.result().trees().forEach(tree -> otherBuckets.add(tree.name()));
          return SequentialFutures.forEach(
              List.copyOf(otherBuckets), name -> findUsers(name, users));
        })
        .map(_ -> new SourceLimits(true, List.copyOf(otherBuckets), List.copyOf(namedUsers)));
  }

  /// A policy or ACL can name a user before that exists.
  private Future<?> findUsers(String bucket, Set<String> users) {
    return pass.request(
            CatalogAttributeContract.GET_BUCKET_DOCUMENTS,
            new GetBucketDocuments(
                bucket, List.of(BucketDocumentKind.POLICY, BucketDocumentKind.ACL)))
        .map(stored -> {
          var acl = stored.documents().get(BucketDocumentKind.ACL);
          if (acl != null) {
            BucketAcl.decode(acl).acl().entries().stream()
                .map(entry -> entry.grantee())
                .filter(users::contains)
                .forEach(namedUsers::add);
          }
          var policy = stored.documents().get(BucketDocumentKind.POLICY);
          if (policy != null) {
            namedUsers.addAll(BucketPolicyParser.parse(bucket, policy).findAdmitted(users));
          }
          return stored;
        })
        .recover(cause ->
            ImportFailures.isMissing(cause)
                ? Future.succeededFuture()
                : Future.failedFuture(cause));
  }
}
