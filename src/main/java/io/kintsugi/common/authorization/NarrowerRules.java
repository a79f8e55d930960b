package io.kintsugi.common.authorization;

import static java.util.Objects.requireNonNullElse;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kintsugi.common.authorization.AccessControlList.AclPermission;
import io.kintsugi.common.authorization.AccessControlList.Entry;
import io.kintsugi.common.checksum.Digests;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.core.Pure;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Combines two versions of a bucket's documents into one that allows only what both allow.
///
/// A policy gets the Deny statements of both, and the Allow statements that are equal in both. It
/// may therefore allow less than their exact intersection.
@Pure
public final class NarrowerRules {
  private static final String POLICY_VERSION = "2012-10-17";

  private NarrowerRules() {}

  /// Returns the wanted documents with the restrictions of the former ones.
  ///
  /// @param former has only the kinds that matter, with an empty text where there was no document
  public static Map<BucketDocumentKind, String> of(
      String bucket,
      Map<BucketDocumentKind, String> wanted,
      Map<BucketDocumentKind, String> former) {
    var merged = new HashMap<>(wanted);
    former.forEach((kind, text) -> merged.compute(kind, (_, next) -> merge(kind, next, text)));
    var policy = former.get(BucketDocumentKind.POLICY);
    if (policy != null) {
      boolean restricts =
          blockOf(merged.get(BucketDocumentKind.PUBLIC_ACCESS_BLOCK))
              .has(PublicAccessBlock.Flag.RESTRICT_PUBLIC_BUCKETS);
      merged.compute(
          BucketDocumentKind.POLICY,
          (_, next) -> mergePolicies(bucket, requireNonNullElse(next, ""), policy, restricts));
    }
    return merged;
  }

  private static @Nullable String merge(
      BucketDocumentKind kind, @Nullable String next, String former) {
    return switch (kind) {
      case ACL -> next == null ? null : mergeAcls(next, former);
      case PUBLIC_ACCESS_BLOCK -> {
        var flags = new HashSet<>(blockOf(next).flags());
        yield flags.addAll(blockOf(former).flags()) ? new PublicAccessBlock(flags).encode() : next;
      }
      case OWNERSHIP ->
          former.equals(ObjectOwnership.BUCKET_OWNER_ENFORCED.wireName()) ? former : next;
      // The public entries of neither generation apply in a third one.
      case ACL_GENERATION ->
          former.equals(requireNonNullElse(next, ""))
              ? next
              : Digests.sha256Hex(former + "/" + next).substring(0, 16);
      case RESTORED -> former.isEmpty() ? next : mergeRestored(next, former);
      case ENCRYPTION -> next == null && !former.isEmpty() ? former : next;
      default -> next;
    };
  }

  private static PublicAccessBlock blockOf(@Nullable String text) {
    return PublicAccessBlock.decode(
        text == null || text.isEmpty() ? PublicAccessBlock.INITIAL : text);
  }

  private static String mergeRestored(@Nullable String nextText, String formerText) {
    var next = RestoredBucket.decode(nextText);
    var former = RestoredBucket.decode(formerText);
    var names = Stream.concat(next.formerNames().stream(), former.formerNames().stream());
    return new RestoredBucket(next.closed() || former.closed(), names.distinct().toList()).encode();
  }

  /// An owner's entry allows nothing.
  private static String mergeAcls(String nextText, String formerText) {
    var next = BucketAcl.decode(nextText);
    var former = formerText.isEmpty() ? BucketAcl.DEFAULT : BucketAcl.decode(formerText);
    var entries = new LinkedHashSet<Entry>();
    for (var entry : next.acl().entries()) {
      if (entry.grantee().equals(next.owner())) {
        entries.add(entry);
      }
      for (var old : former.acl().entries()) {
        if (old.grantee().equals(entry.grantee()) && !old.grantee().equals(former.owner())) {
          if (old.includes(entry.permission())) {
            entries.add(entry);
          } else if (entry.permission() == AclPermission.FULL_CONTROL) {
            entries.add(old);
          }
        }
      }
    }
    return new BucketAcl(next.owner(), new AccessControlList(List.copyOf(entries))).encode();
  }

  /// @param restricts whether a public policy allows nothing, so that it must not start to once its
  ///   public statement is left out
  private static @Nullable String mergePolicies(
      String bucket, String next, String former, boolean restricts) {
    if (next.equals(former)) {
      return next.isEmpty() ? null : next;
    }
    var texts = Stream.of(next, former).filter(text -> !text.isEmpty()).toList();
    var versions =
        texts.stream()
            .map(text -> BucketPolicyParser.readJson(text).path("Version").asText())
            .map(POLICY_VERSION::equals)
            .distinct()
            .toList();
    boolean allows =
        versions.size() == 1
            && !(restricts
                && texts.stream()
                    .anyMatch(text -> BucketPolicyParser.parse(bucket, text).isPublic()));
    var wanted = statementsOf(next);
    var old = statementsOf(former);
    var kept = new ArrayList<>(wanted);
    kept.removeIf(statement -> isAllow(statement) && !(allows && old.contains(statement)));
    old.stream().filter(each -> !isAllow(each) && !wanted.contains(each)).forEach(kept::add);
    if (kept.isEmpty()) {
      return null;
    }
    if (kept.equals(wanted) && versions.size() == 1) {
      return next;
    }
    var root = JsonNodeFactory.instance.objectNode();
    if (versions.contains(true)) {
      root.put("Version", POLICY_VERSION);
    }
    root.putArray("Statement").addAll(kept);
    return root.toString();
  }

  /// Leaves out their ids, which have no effect.
  static List<JsonNode> statementsOf(String policy) {
    if (policy.isEmpty()) {
      return List.of();
    }
    var all = BucketPolicyParser.readJson(policy).path("Statement");
    return (all.isArray() ? all.valueStream() : Stream.of(all))
        .<JsonNode>map(statement -> ((ObjectNode) statement).without("Sid"))
        .toList();
  }

  static boolean isAllow(JsonNode statement) {
    return statement.path("Effect").asText().equals("Allow");
  }
}
