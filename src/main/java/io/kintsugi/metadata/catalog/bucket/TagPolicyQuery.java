package io.kintsugi.metadata.catalog.bucket;

import io.kintsugi.common.authorization.BucketPolicy;
import io.kintsugi.common.authorization.BucketPolicyParser;
import io.kintsugi.common.authorization.TagRestrictions;
import io.kintsugi.contract.catalog.CatalogAttributeContract.CheckCopyTags;
import io.kintsugi.contract.catalog.CatalogAttributeContract.CopyTagsChecked;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.metadata.catalog.db.Database;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import java.util.ArrayList;
import java.util.List;

/// Finds what the policy of a bucket, the named access policies and those of single keys make of
/// tags.
public final class TagPolicyQuery {
  /// Takes the name of the bucket, and the ACLs of the objects in question, separated by commas.
  public static final String SQL =
      """
      SELECT CASE WHEN of_bucket THEN 'bucket' ELSE 'named' END, policy_text FROM find_tag_policies($1)
      UNION ALL SELECT 'key', * FROM find_key_tag_policies($1, $2)
      """;

  private TagPolicyQuery() {}

  /// Compiles the rows of [#SQL], which is work for the compute pool.
  public static TagRestrictions compile(String bucket, List<Row> policies) {
    var shared = new ArrayList<BucketPolicy>();
    var ofKeys = new ArrayList<BucketPolicy>();
    for (var row : policies) {
      var text = row.getString(1);
      switch (row.getString(0)) {
        case "bucket" -> shared.add(BucketPolicyParser.parse(bucket, text));
        case "named" -> shared.add(BucketPolicyParser.parseAccessPolicy(text));
        default -> ofKeys.add(BucketPolicyParser.parseAccessPolicy(text));
      }
    }
    return new TagRestrictions(shared, ofKeys);
  }

  static Future<CopyTagsChecked> compare(
      RuntimeEnvironment env, Database db, CheckCopyTags request) {
    return db.query(SQL, BucketRepository.requireStorableName(request.bucket()), "")
        .compose(rows ->
            env.compute(() ->
                compile(request.bucket(), rows.stream().toList())
                    .lacksRestriction(request.tags(), request.sourceTags(), request.formerTags())))
        .map(CopyTagsChecked::new);
  }
}
