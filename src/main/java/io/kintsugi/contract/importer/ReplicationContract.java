package io.kintsugi.contract.importer;

import io.kintsugi.contract.importer.ImportContract.HoldDecision;
import io.kintsugi.contract.importer.ImportContract.ImportIssue;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.bus.Topic;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The bus API of site replication, which runs under [ImportContract#LEASE]. A request that the
/// site's role does not allow fails with CONFLICT.
public final class ReplicationContract {
  /// Covers the requests that wait for the other site.
  private static final long TIMEOUT_MILLIS = 120_000;

  /// Revokes the previous invitation.
  public static final RpcMethod<InviteSite, IssuedInvitation> INVITE_SITE =
      new RpcMethod<>(
              "import.call.invite-site.v1",
              InviteSite.class,
              IssuedInvitation.class,
              TIMEOUT_MILLIS)
          .singleton();

  public static final RpcMethod<JoinSite, SiteStatus> JOIN_SITE =
      new RpcMethod<>("import.call.join-site.v1", JoinSite.class, SiteStatus.class, TIMEOUT_MILLIS)
          .singleton();
  public static final RpcMethod<PromoteSite, SiteStatus> PROMOTE_SITE =
      new RpcMethod<>(
              "import.call.promote-site.v1", PromoteSite.class, SiteStatus.class, TIMEOUT_MILLIS)
          .singleton();
  public static final RpcMethod<ControlSite, SiteStatus> CONTROL_SITE =
      new RpcMethod<>(
              "import.call.control-site.v1", ControlSite.class, SiteStatus.class, TIMEOUT_MILLIS)
          .singleton();

  /// Costs no query on a site without replication.
  public static final RpcMethod<GetSite, SiteStatus> GET_SITE_STATUS =
      new RpcMethod<>("import.call.get-site-status.v1", GetSite.class, SiteStatus.class)
          .singleton();

  public static final Topic<SiteRoleChanged> SITE_ROLE_CHANGED =
      new Topic<>("import.event.site-role-changed.v1", SiteRoleChanged.class).local();

  public static final RpcMethod<GetSite, StoredSite> GET_SITE_ROW =
      new RpcMethod<>("catalog.call.get-site-row.v1", GetSite.class, StoredSite.class);

  /// Fails with CONFLICT (`what=lease`) if another node has taken over.
  public static final RpcMethod<SaveSiteRow, EmptyResponse> SAVE_SITE_ROW =
      new RpcMethod<>("catalog.call.save-site-row.v1", SaveSiteRow.class, EmptyResponse.class);

  public enum SiteRole implements LabeledEnum {
    NONE,
    PRIMARY,
    /// A primary that has stopped writes for a planned switch.
    DEMOTED,
    REPLICA,
    /// A replica that has caught up, and does not know yet whether its primary has handed over.
    PROMOTING;

    public boolean servesFeed() {
      return this == PRIMARY || this == DEMOTED;
    }
  }

  public enum SiteAction implements LabeledEnum {
    DEMOTE,
    PAUSE,
    RESUME,
    STOP
  }

  public enum SiteProblemCode implements LabeledEnum {
    /// The primary does not respond, or the replica has not called.
    UNREACHABLE,
    /// The primary does not accept the key: it was revoked, or the primary was reinstalled.
    REFUSED,
    WRONG_PEER,
    PEER_NOT_PRIMARY,
    INVALID_RESPONSE,
    REPLICA_FULL,
    DELETIONS_HELD,
    /// Some buckets or versions cannot be copied.
    INCOMPLETE,
    PAUSED,
    SWITCH_REFUSED,
    SWITCH_UNFINISHED,
    FAILED;

    /// The detail of a [KintsugiException] that holds the label.
    public static final String DETAIL = "problem";

    public KintsugiException toException(String message) {
      return KintsugiException.conflict(message).withDetails(Map.of(DETAIL, label()));
    }
  }

  public record SiteProblem(SiteProblemCode code, String message) {}

  /// How the other site reaches this site's S3 port.
  ///
  /// @param caCertificates in PEM format; null for the node's own certificate if that is
  ///   self-signed, and otherwise for the default trust store
  public record SiteAddress(String endpoint, @Nullable String caCertificates) {}

  /// An empty list stands for all buckets.
  public record InviteSite(SiteAddress address, List<String> buckets, boolean identities) {
    public InviteSite {
      buckets = List.copyOf(buckets);
    }
  }

  /// The excluded buckets are those of [SiteRow#excluded].
  public record IssuedInvitation(String invitation, List<String> excluded) {
    public IssuedInvitation {
      excluded = List.copyOf(excluded);
    }

    @Override
    public String toString() {
      return "***";
    }
  }

  /// What the operator of a site has chosen. The other site cannot change it.
  ///
  /// @param softDeleteMillis the least period of every replica bucket; 0 for none
  /// @param bytesPerSecond the limit on downloads; 0 for none
  public record SiteOptions(long softDeleteMillis, long bytesPerSecond, boolean identities) {
    public static final SiteOptions DEFAULT = new SiteOptions(7 * 86_400_000L, 0, false);
  }

  /// Makes this site a replica. On a replica, it replaces the key and the options.
  ///
  /// @param rejoin whether existing buckets become replicas, keeping what the primary lacks
  public record JoinSite(
      String invitation, SiteOptions options, boolean rejoin, AcceptedRisks accepted) {
    @Override
    public String toString() {
      return "***";
    }
  }

  /// A planned switch needs the address. A forced one has none, and accepts an incomplete copy.
  public record PromoteSite(@Nullable SiteAddress address, AcceptedRisks accepted) {}

  /// A bucket limits a pause or its end to that bucket. A decision needs [SiteAction#RESUME].
  public record ControlSite(
      SiteAction action, @Nullable String bucket, @Nullable HoldDecision decision) {}

  public record GetSite() {}

  public record SiteRoleChanged() {}

  /// How far the replica has come. The primary knows no held buckets, and only the issues of
  /// rights.
  ///
  /// @param completeUpTo every earlier write is on the replica, by this site's clock; null during
  ///   the first copy, and if that clock has gone back behind it
  /// @param backlog the changes that are not copied yet; null if this site cannot count them
  /// @param issues the first of the things that are not copied
  /// @param heldBuckets the number of versions that wait for a [HoldDecision], by bucket
  public record SiteProgress(
      @Nullable Instant completeUpTo,
      @Nullable Long backlog,
      @Nullable SiteProblem problem,
      @Nullable Instant lastContact,
      boolean comparing,
      List<ImportIssue> issues,
      Map<String, Long> heldBuckets) {
    public SiteProgress {
      issues = List.copyOf(issues);
      heldBuckets = Map.copyOf(heldBuckets);
    }

    public SiteProgress withProblem(SiteProblemCode code, String message) {
      var next = new SiteProblem(code, message);
      return new SiteProgress(
          completeUpTo, backlog, next, lastContact, comparing, issues, heldBuckets);
    }
  }

  /// The state of replication, without secrets.
  ///
  /// @param site its `invitation` is null. Its identities and excluded buckets are those in effect
  ///   for the link, whichever site has chosen them.
  /// @param peerEndpoint known only on the replica
  /// @param progress in the response to a forced promotion, the last one as a replica
  /// @param lagMillis the age of `completeUpTo`, or of the link if that is unknown; 0 without one
  public record SiteStatus(
      SiteRow site,
      @Nullable String peerEndpoint,
      SiteProgress progress,
      Instant now,
      long lagMillis) {}

  /// The row of `site`.
  ///
  /// @param id empty if this site has never replicated
  /// @param buckets the replicated ones; empty for all
  /// @param excluded the buckets that were this site's own when a planned switch made it the
  ///   primary. They are not replicated.
  /// @param peerId null until a replica has called
  /// @param invitation of the primary, encrypted; null unless this site follows one
  /// @param since when the link began in its present direction
  /// @param rejoin whether that link may take over the buckets that existed here
  public record SiteRow(
      String id,
      SiteRole role,
      List<String> buckets,
      List<String> excluded,
      SiteOptions options,
      @Nullable String peerId,
      @Nullable String invitation,
      Instant since,
      boolean rejoin,
      boolean paused,
      List<String> pausedBuckets) {
    public static final SiteRow UNUSED =
        new SiteRow(
            "",
            SiteRole.NONE,
            List.of(),
            List.of(),
            SiteOptions.DEFAULT,
            null,
            null,
            Instant.EPOCH,
            false,
            false,
            List.of());

    public SiteRow {
      buckets = List.copyOf(buckets);
      excluded = List.copyOf(excluded);
      pausedBuckets = List.copyOf(pausedBuckets);
    }

    public SiteRow withLink(SiteRole newRole, @Nullable String peer, @Nullable String encrypted) {
      return new SiteRow(
          id,
          newRole,
          buckets,
          excluded,
          options,
          peer,
          encrypted,
          since,
          rejoin,
          paused,
          pausedBuckets);
    }

    public SiteRow withPause(boolean all, List<String> names) {
      return new SiteRow(
          id, role, buckets, excluded, options, peerId, invitation, since, rejoin, all, names);
    }

    public SiteRow withExcluded(List<String> names) {
      return new SiteRow(
          id,
          role,
          buckets,
          names,
          options,
          peerId,
          invitation,
          since,
          rejoin,
          paused,
          pausedBuckets);
    }

    public SiteRow withIdentities(boolean identities) {
      var next = new SiteOptions(options.softDeleteMillis(), options.bytesPerSecond(), identities);
      return new SiteRow(
          id,
          role,
          buckets,
          excluded,
          next,
          peerId,
          invitation,
          since,
          rejoin,
          paused,
          pausedBuckets);
    }
  }

  /// The time is the last one that a replica is known to have reported.
  public record StoredSite(@Nullable SiteRow row, @Nullable Instant replicaCompleteUpTo) {}

  /// Fails unless the stored role is the expected one, so that a late request cannot undo a switch.
  public record SaveSiteRow(
      SiteRow row, SiteRole expected, @Nullable Instant replicaCompleteUpTo, long epoch) {}

  private ReplicationContract() {}
}
