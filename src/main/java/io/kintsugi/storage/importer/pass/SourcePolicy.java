package io.kintsugi.storage.importer.pass;

import static io.kintsugi.common.authorization.PublicAccessBlock.Flag.RESTRICT_PUBLIC_BUCKETS;

import io.kintsugi.common.authorization.BucketPolicyParser;
import io.kintsugi.common.authorization.PublicAccessBlock;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// A source's bucket policy, and the public access block under which it allows no more than there.
///
/// AWS applies the stricter of the bucket's block and the account's. The S3 API returns only the
/// former, so an import assumes that the account has `RestrictPublicBuckets`.
///
/// @param policy null if no statement is left
/// @param block empty if the bucket has none
record SourcePolicy(@Nullable String policy, String block, List<String> notes) {
  static SourcePolicy of(
      String bucket, String text, String block, boolean anonymousOnly, boolean fromAws) {
    var translated = PolicyTranslator.translate(bucket, text, anonymousOnly);
    var present = PublicAccessBlock.decode(block.isEmpty() ? PublicAccessBlock.INITIAL : block);
    boolean restricted = present.has(RESTRICT_PUBLIC_BUCKETS);
    var policy = translated.policy();
    if (fromAws
        && !restricted
        && policy != null
        && BucketPolicyParser.parse(bucket, policy).isPublic()) {
      var flags = new HashSet<>(present.flags());
      flags.add(RESTRICT_PUBLIC_BUCKETS);
      var notes = new ArrayList<>(translated.omissions());
      notes.add(
          "It is public, but RestrictPublicBuckets was turned on here, because the AWS account may block public access. If the bucket is meant to be public, turn that off ('aws s3api put-public-access-block --bucket %s')."
              .formatted(bucket));
      return new SourcePolicy(policy, new PublicAccessBlock(flags).encode(), notes);
    }
    var kept =
        restricted || fromAws ? PolicyTranslator.underRestriction(text, translated) : translated;
    return new SourcePolicy(kept.policy(), block, kept.omissions());
  }
}
