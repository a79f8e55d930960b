package io.kintsugi.metadata.access;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.contract.access.SiteAccessContract.SharedIdentity;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.core.Pure;
import java.util.List;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// What the two sites last had in common of one identity. It shows which site has changed it since.
///
/// A primary does not learn whether its replica has applied what it sent. It therefore also keeps
/// the last few earlier digests, by which it recognizes a peer that is behind.
///
/// @param incarnation tells the identity from an earlier one of its name; null if that is unknown
/// @param rights the [digests][#digestOf], the latest first; empty if they are unknown
@Pure
record IdentityAgreement(@Nullable String incarnation, List<String> rights, DisabledBy disabledBy) {
  /// Stands in for that of an identity which 1.0.0-rc.3 has shared.
  static final IdentityAgreement UNKNOWN = new IdentityAgreement(null, List.of(), DisabledBy.SENT);

  private static final int MAX_DIGESTS = 8;

  /// Who has disabled the identity, if it is disabled.
  enum DisabledBy implements LabeledEnum {
    HERE,
    /// This site, as the primary. It counts as [#PEER] once the other site is seen to agree.
    SENT,
    /// Replication, which may therefore enable it again.
    PEER
  }

  /// Covers the secret of a key, so the result must be stored encrypted.
  static String digestOf(SharedIdentity identity) {
    var key = identity.key();
    var ofKey =
        key == null ? "" : new TreeMap<>(key.grants()) + "\0" + key.expires() + "\0" + key.secret();
    return Digests.sha256Hex(
        new TreeSet<>(identity.uses()) + "\0" + identity.document() + "\0" + ofKey);
  }

  /// Returns the agreement once this site has sent the identity.
  IdentityAgreement afterSending(SharedIdentity sent) {
    var digests = Stream.concat(Stream.of(digestOf(sent)), rights.stream()).distinct();
    return new IdentityAgreement(
        sent.incarnation(),
        digests.limit(MAX_DIGESTS).toList(),
        sent.disabled() ? DisabledBy.SENT : DisabledBy.HERE);
  }

  IdentityAgreement withDisabledBy(DisabledBy value) {
    return new IdentityAgreement(incarnation, rights, value);
  }

  /// Returns whether the other site has removed the identity, and given its name to a new one.
  boolean isReplacedBy(SharedIdentity next) {
    return next.incarnation() != null
        && !next.incarnation().equals(incarnation)
        && !isAheadOf(next);
  }

  boolean matches(SharedIdentity identity) {
    return !rights.isEmpty() && rights.getFirst().equals(digestOf(identity));
  }

  /// Returns whether the other site has rights that this one has replaced since.
  boolean isAheadOf(SharedIdentity next) {
    return rights.size() > 1 && rights.indexOf(digestOf(next)) > 0;
  }
}
