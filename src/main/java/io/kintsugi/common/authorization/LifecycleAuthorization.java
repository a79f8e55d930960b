package io.kintsugi.common.authorization;

import io.kintsugi.contract.retention.RetentionRule;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import java.util.ArrayList;
import java.util.List;

/// Keeps a caller from deleting through lifecycle rules what a policy protects from that caller.
@Pure
public final class LifecycleAuthorization {
  private LifecycleAuthorization() {}

  /// Throws FORBIDDEN if a Deny may cover a deletion by an enabled rule. The bucket policy does not
  /// bind a caller who may replace it.
  ///
  /// @param replacePolicy the caller's request for `s3:PutBucketPolicy` on the bucket
  public static void requireNotDenied(
      BucketAccessRules rules, AccessRequest replacePolicy, List<RetentionRule> lifecycle) {
    var binding = rules.decide(replacePolicy, null).isAllowed() ? rules.withoutPolicy() : rules;
    replacePolicy.evaluation().allowEntries(lifecycle.size());
    for (var rule : lifecycle) {
      for (var action : actionsOf(rule)) {
        var deletion = replacePolicy.withAction(action).withKey(rule.prefix());
        if (rule.enabled() && binding.mayDenyUnder(deletion)) {
          throw KintsugiException.forbidden(
              "A policy denies %s for keys that the rule %s covers."
                  .formatted(action.policyName(), rule.id()));
        }
      }
    }
  }

  private static List<S3Action> actionsOf(RetentionRule rule) {
    var actions = new ArrayList<S3Action>();
    if (rule.expireAfterMillis() != null || rule.expireAt() != null) {
      actions.add(S3Action.DELETE_OBJECT);
    }
    if (rule.noncurrentAfterMillis() != null || rule.removeDeleteMarkers()) {
      actions.add(S3Action.DELETE_OBJECT_VERSION);
    }
    if (rule.abortUploadsAfterMillis() != null) {
      actions.add(S3Action.ABORT_MULTIPART_UPLOAD);
    }
    return actions;
  }
}
