package io.kintsugi.metadata.catalog.restore;

import static io.kintsugi.contract.model.object.VersionAttributes.ACL;
import static io.kintsugi.contract.model.object.VersionAttributes.OWNER;

import io.kintsugi.common.authorization.AccessControlList;
import io.kintsugi.common.authorization.AccessControlList.AclPermission;
import io.kintsugi.common.authorization.AccessControlList.Entry;
import io.kintsugi.common.authorization.TagRestrictions;
import io.kintsugi.contract.model.object.FormerAccess;
import io.kintsugi.contract.model.object.ImportAttributes;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.core.Pure;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The owner, the ACL and the tags with which a version is restored.
///
/// A version has the ACL and the tags that it had last. If its key has later versions, these may
/// have withdrawn an entry or added a restriction since, which the restore must not undo. A plain
/// overwrite withdraws nothing. Public entries never return, because an attacker may have set them.
///
/// @param aclReduced whether the ACL has lost an entry
/// @param sameAsHead whether the key's current version has this content and access already
@Pure
record RestoredAccess(Map<String, String> attributes, boolean aclReduced, boolean sameAsHead) {
  /// The attributes of a version, and of those later ones of its key that matter.
  ///
  /// @param sameData those of the latest version with its content
  /// @param newest those of the latest version, if that has other content
  /// @param withAcl those of the latest version that was given an ACL
  /// @param equalHead those of the current version, if nothing else tells it from this one
  /// @param complete false if there were too many versions to look at
  record KeyHistory(
      Map<String, String> own,
      @Nullable Map<String, String> sameData,
      @Nullable Map<String, String> newest,
      @Nullable Map<String, String> withAcl,
      @Nullable Map<String, String> equalHead,
      boolean complete) {
    boolean hasOtherTags() {
      return Stream.of(sameData, newest)
          .filter(Objects::nonNull)
          .anyMatch(later ->
              !VersionAttributes.tags(later).equals(VersionAttributes.tags(own))
                  || !FormerAccess.tagsOf(later).isEmpty());
    }
  }

  static RestoredAccess of(KeyHistory history, String bucketOwner, TagRestrictions restrictions) {
    var own = history.own();
    Map<String, String> tags = VersionAttributes.tags(own);
    if (history.sameData() != null) {
      tags = restrictions.afterRetagging(tags, VersionAttributes.tags(history.sameData()));
    }
    if (history.newest() != null) {
      tags = restrictions.afterOverwrite(tags, VersionAttributes.tags(history.newest()));
      for (var former : FormerAccess.tagsOf(history.newest())) {
        tags = restrictions.afterOverwrite(tags, former);
      }
    }
    var attributes = new HashMap<>(VersionAttributes.ofTags(tags));
    attributes.putAll(VersionAttributes.select(own, List.of(OWNER)));
    attributes.putAll(
        FormerAccess.ofBoth(own, Objects.requireNonNullElse(history.sameData(), own)));
    var kept =
        aclOf(own).withoutPublicEntries().entries().stream()
            .flatMap(entry ->
                isOwner(entry, own, bucketOwner) ? Stream.of(entry) : stillGranted(entry, history))
            .toList();
    if (!kept.isEmpty()) {
      attributes.put(ACL, new AccessControlList(kept).encode());
      if (ImportAttributes.hasAclOfPeer(own)) {
        attributes.put(ImportAttributes.PEER_ACL, "true");
      }
    }
    var head = history.equalHead();
    return new RestoredAccess(
        attributes,
        !kept.equals(aclOf(own).entries()),
        head != null
            && VersionAttributes.tags(head).equals(tags)
            && Objects.equals(head.get(OWNER), own.get(OWNER))
            && sharing(head, bucketOwner).equals(sharing(attributes, bucketOwner)));
  }

  private static Stream<Entry> stillGranted(Entry entry, KeyHistory history) {
    if (!history.complete()) {
      return Stream.empty();
    }
    if (isGranted(entry, history)) {
      return Stream.of(entry);
    }
    return Stream.of(AclPermission.values())
        .filter(entry::includes)
        .map(permission -> new Entry(entry.grantee(), permission))
        .filter(part -> isGranted(part, history));
  }

  private static boolean isGranted(Entry wanted, KeyHistory history) {
    var keptByRejoin =
        Stream.of(history.newest(), history.withAcl())
            .filter(Objects::nonNull)
            .flatMap(later -> FormerAccess.statesOf(later).stream())
            .filter(former -> former.containsKey(ACL));
    return Stream.concat(Stream.of(history.sameData(), history.withAcl()), keptByRejoin)
        .filter(Objects::nonNull)
        .allMatch(later ->
            aclOf(later).entries().stream()
                .anyMatch(
                    e -> e.grantee().equals(wanted.grantee()) && e.includes(wanted.permission())));
  }

  private static Set<Entry> sharing(Map<String, String> attributes, String bucketOwner) {
    return aclOf(attributes).entries().stream()
        .filter(entry -> !isOwner(entry, attributes, bucketOwner))
        .collect(Collectors.toSet());
  }

  /// An owner's entry allows nothing.
  private static boolean isOwner(Entry entry, Map<String, String> attributes, String bucketOwner) {
    return entry.grantee().equals(bucketOwner) || entry.grantee().equals(attributes.get(OWNER));
  }

  private static AccessControlList aclOf(Map<String, String> attributes) {
    var text = attributes.get(ACL);
    return text == null ? new AccessControlList(List.of()) : AccessControlList.decode(text);
  }
}
