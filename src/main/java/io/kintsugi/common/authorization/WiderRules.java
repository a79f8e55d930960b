package io.kintsugi.common.authorization;

import static java.util.Objects.requireNonNullElse;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Decides whether a change of a bucket's document grants a right or lifts a restriction.
///
/// Statements and entries are compared as they are written, so a harmless change may count too.
@Pure
public final class WiderRules {
  private WiderRules() {}

  /// A null text stands for no document.
  ///
  /// @param block the bucket's public access block
  public static boolean widens(
      String bucket,
      BucketDocumentKind kind,
      @Nullable String before,
      @Nullable String after,
      @Nullable String block) {
    if (Objects.equals(before, after)) {
      return false;
    }
    try {
      return switch (kind) {
        case POLICY ->
            !statements(before, true).containsAll(statements(after, true))
                || !statements(after, false).containsAll(statements(before, false))
                || endsRestriction(bucket, before, after, block);
        case ACL -> !grants(before).containsAll(grants(after));
        case PUBLIC_ACCESS_BLOCK -> before != null && !flags(after).containsAll(flags(before));
        case OWNERSHIP -> ObjectOwnership.BUCKET_OWNER_ENFORCED.wireName().equals(before);
        default -> false;
      };
    } catch (IllegalArgumentException
        | IndexOutOfBoundsException
        | ClassCastException
        | KintsugiException _) {
      // A malformed document must stay replaceable.
      return true;
    }
  }

  /// `RestrictPublicBuckets` cancels all Allow statements of a policy, but only while it is public.
  private static boolean endsRestriction(
      String bucket, @Nullable String before, @Nullable String after, @Nullable String block) {
    return before != null
        && after != null
        && flags(block).contains(PublicAccessBlock.Flag.RESTRICT_PUBLIC_BUCKETS)
        && !statements(after, true).isEmpty()
        && BucketPolicyParser.parse(bucket, before).isPublic()
        && !BucketPolicyParser.parse(bucket, after).isPublic();
  }

  /// The version of a policy decides only whether its variables are replaced.
  private static Set<String> statements(@Nullable String policy, boolean allows) {
    if (policy == null) {
      return Set.of();
    }
    var version = BucketPolicyParser.readJson(policy).path("Version").asText();
    return NarrowerRules.statementsOf(policy).stream()
        .filter(statement -> NarrowerRules.isAllow(statement) == allows)
        .map(JsonNode::toString)
        .map(text -> text.contains("${") ? version + text : text)
        .collect(Collectors.toSet());
  }

  /// An owner's entry allows nothing.
  private static Set<AccessControlList.Entry> grants(@Nullable String text) {
    var stored = text == null ? BucketAcl.DEFAULT : BucketAcl.decode(text);
    return stored.acl().entries().stream()
        .filter(entry -> !entry.grantee().equals(stored.owner()))
        .collect(Collectors.toSet());
  }

  private static Set<PublicAccessBlock.Flag> flags(@Nullable String block) {
    return PublicAccessBlock.decode(requireNonNullElse(block, PublicAccessBlock.INITIAL)).flags();
  }
}
