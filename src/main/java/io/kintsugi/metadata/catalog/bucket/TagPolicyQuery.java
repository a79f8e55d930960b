package io.kintsugi.metadata.catalog.bucket;

import io.kintsugi.common.authorization.BucketPolicyParser;
import io.kintsugi.common.authorization.TagRestrictions;
import io.kintsugi.contract.catalog.CatalogAttributeContract.CheckCopyTags;
import io.kintsugi.contract.catalog.CatalogAttributeContract.CopyTagsChecked;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.metadata.catalog.db.Database;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import java.util.List;

/// Finds what the policy of a bucket and the named access policies make of tags.
public final class TagPolicyQuery {
  /// Takes the name of the bucket.
  public static final String SQL = "SELECT * FROM find_tag_policies($1)";

  private TagPolicyQuery() {}

  /// Compiles the rows of [#SQL], which is work for the compute pool.
  public static TagRestrictions compile(String bucket, List<Row> policies) {
    return new TagRestrictions(
        policies.stream()
            .map(row ->
                row.getBoolean(0)
                    ? BucketPolicyParser.parse(bucket, row.getString(1))
                    : BucketPolicyParser.parseAccessPolicy(row.getString(1)))
            .toList());
  }

  static Future<CopyTagsChecked> compare(
      RuntimeEnvironment env, Database db, CheckCopyTags request) {
    return db.query(SQL, BucketRepository.requireStorableName(request.bucket()))
        .compose(rows ->
            env.compute(() ->
                compile(request.bucket(), rows.stream().toList())
                    .lacksRestriction(request.tags(), request.sourceTags(), request.formerTags())))
        .map(CopyTagsChecked::new);
  }
}
