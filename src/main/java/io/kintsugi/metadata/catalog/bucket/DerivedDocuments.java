package io.kintsugi.metadata.catalog.bucket;

import static io.kintsugi.contract.catalog.BucketDocumentKind.ACL_GENERATION;
import static io.kintsugi.contract.catalog.BucketDocumentKind.OWNERSHIP;
import static io.kintsugi.contract.catalog.BucketDocumentKind.POLICY;
import static io.kintsugi.contract.catalog.BucketDocumentKind.PUBLIC_ACCESS_BLOCK;
import static io.kintsugi.contract.catalog.BucketDocumentKind.RESTORED;

import io.kintsugi.common.authorization.AclGeneration;
import io.kintsugi.common.authorization.ObjectOwnership;
import io.kintsugi.common.authorization.PublicAccessBlock;
import io.kintsugi.common.authorization.RestoredBucket;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.catalog.CatalogAttributeContract.SetBucketDocument;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.changelog.BucketChanges.BucketDocumentSet;
import io.kintsugi.metadata.catalog.db.Database;
import io.vertx.core.Future;
import io.vertx.sqlclient.SqlConnection;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;

/// Changes the documents that no client sets, along with those that they depend on.
///
/// @param publicAcls whether public ACLs apply in a bucket without a block
record DerivedDocuments(RuntimeEnvironment env, boolean publicAcls) {
  private static final String FIND =
      """
      SELECT kind, content FROM bucket_document WHERE bucket = $1 AND require_bucket($1)
         AND kind IN ('public-access-block', 'ownership', 'acl-generation', 'restored')
      UNION ALL SELECT 'public-access-block', '%s' FROM undecided_public_acl WHERE name = $1
      """
          .formatted(PublicAccessBlock.INITIAL);

  /// Returns the changes that a request amounts to. They are in an order in which a journal that
  /// ends between them opens nothing. Call it before any other lock is taken.
  Future<List<BucketDocumentSet>> plan(SqlConnection tx, SetBucketDocument request) {
    var name = request.bucket();
    var kind = request.kind();
    var change = new BucketDocumentSet(name, kind.storedName(), request.content());
    if (kind != PUBLIC_ACCESS_BLOCK
        && kind != OWNERSHIP
        && !(kind == POLICY && request.byClient())) {
      return Future.succeededFuture(List.of(change));
    }
    return BucketRepository.lockName(tx, name)
        .compose(_ -> Database.run(tx, FIND, name))
        .map(rows -> {
          var present = new EnumMap<BucketDocumentKind, String>(BucketDocumentKind.class);
          rows.forEach(row ->
              present.put(BucketDocumentKind.ofStoredName(row.getString(0)), row.getString(1)));
          return kind == POLICY ? withOpening(change, present) : withGeneration(change, present);
        });
  }

  private static List<BucketDocumentSet> withOpening(
      BucketDocumentSet policy, Map<BucketDocumentKind, String> present) {
    var restored = RestoredBucket.decode(present.get(RESTORED));
    var opened = new RestoredBucket(false, restored.formerNames()).encode();
    return restored.closed()
        ? List.of(policy, new BucketDocumentSet(policy.bucket(), RESTORED.storedName(), opened))
        : List.of(policy);
  }

  private List<BucketDocumentSet> withGeneration(
      BucketDocumentSet change, Map<BucketDocumentKind, String> present) {
    var block = present.get(PUBLIC_ACCESS_BLOCK);
    boolean ignored =
        (block == null
                ? !publicAcls
                : PublicAccessBlock.decode(block).has(PublicAccessBlock.Flag.IGNORE_PUBLIC_ACLS))
            || ObjectOwnership.fromWireName(present.get(OWNERSHIP))
                == ObjectOwnership.BUCKET_OWNER_ENFORCED;
    var stored = present.get(ACL_GENERATION);
    var id =
        ignored ? "%016x".formatted(env.random().nextLong()) : AclGeneration.of(stored, block).id();
    return id.equals(stored)
        ? List.of(change)
        : List.of(new BucketDocumentSet(change.bucket(), ACL_GENERATION.storedName(), id), change);
  }
}
