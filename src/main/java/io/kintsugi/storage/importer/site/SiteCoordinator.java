package io.kintsugi.storage.importer.site;

import static io.kintsugi.contract.importer.ReplicationContract.SiteRole.DEMOTED;
import static io.kintsugi.contract.importer.ReplicationContract.SiteRole.NONE;
import static io.kintsugi.contract.importer.ReplicationContract.SiteRole.PRIMARY;
import static io.kintsugi.contract.importer.ReplicationContract.SiteRole.PROMOTING;
import static io.kintsugi.contract.importer.ReplicationContract.SiteRole.REPLICA;
import static java.util.Objects.requireNonNull;

import io.kintsugi.common.lease.LeaseTerm;
import io.kintsugi.contract.access.SiteAccessContract;
import io.kintsugi.contract.access.SiteAccessContract.IssueSiteKey;
import io.kintsugi.contract.access.SiteAccessContract.RevokeSiteKey;
import io.kintsugi.contract.importer.ImportContract.ImportPace;
import io.kintsugi.contract.importer.ImportContract.SourceCredentials;
import io.kintsugi.contract.importer.ReplicationContract;
import io.kintsugi.contract.importer.ReplicationContract.ControlSite;
import io.kintsugi.contract.importer.ReplicationContract.InviteSite;
import io.kintsugi.contract.importer.ReplicationContract.IssuedInvitation;
import io.kintsugi.contract.importer.ReplicationContract.JoinSite;
import io.kintsugi.contract.importer.ReplicationContract.PromoteSite;
import io.kintsugi.contract.importer.ReplicationContract.SiteAction;
import io.kintsugi.contract.importer.ReplicationContract.SiteAddress;
import io.kintsugi.contract.importer.ReplicationContract.SiteOptions;
import io.kintsugi.contract.importer.ReplicationContract.SiteProblem;
import io.kintsugi.contract.importer.ReplicationContract.SiteProblemCode;
import io.kintsugi.contract.importer.ReplicationContract.SiteProgress;
import io.kintsugi.contract.importer.ReplicationContract.SiteRole;
import io.kintsugi.contract.importer.ReplicationContract.SiteRow;
import io.kintsugi.contract.importer.ReplicationContract.SiteStatus;
import io.kintsugi.contract.importer.SiteBucketContract;
import io.kintsugi.contract.importer.SiteBucketContract.ListReplicaBuckets;
import io.kintsugi.contract.importer.SiteBucketContract.ListSiteNames;
import io.kintsugi.contract.importer.SiteBucketContract.SiteNames;
import io.kintsugi.contract.importer.SiteFeedContract;
import io.kintsugi.contract.importer.SiteFeedContract.CursorState;
import io.kintsugi.contract.importer.SiteFeedContract.FeedCursor;
import io.kintsugi.contract.importer.SiteFeedContract.Handover;
import io.kintsugi.contract.importer.SiteFeedContract.PollChanges;
import io.kintsugi.contract.importer.SiteFeedContract.ReadSiteChanges;
import io.kintsugi.contract.importer.SiteFeedContract.ReplicaReport;
import io.kintsugi.contract.importer.SiteFeedContract.SiteChanges;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.storage.importer.pass.ImportRequestHandler;
import io.kintsugi.storage.importer.source.SourceConnector;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.TreeSet;
import java.util.UUID;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Changes the role of this site, as its operator or a handover requests.
///
/// A planned switch from A to B has four journaled steps: A is demoted, B is promoting, A is a
/// replica, B is the primary. B stores its handover request in the second step and repeats it until
/// A accepts or refuses, also after a crash. So at most one site is writable at any time.
public final class SiteCoordinator {
  private static final Duration CATCH_UP_LIMIT = Duration.ofMinutes(1);

  private static final String REJOIN_ADVICE =
      " If it rejoins, it follows all the same, and sets aside what the other site lacks.";

  /// Longer than a gateway caches a revoked key.
  private static final Duration REVOCATION_DELAY = Duration.ofSeconds(2);

  private final LeaseTerm term;
  private final MessageBus bus;
  private final SourceConnector connector;
  private final SiteSupervisor site;
  private final ReplicaRestorer restorer;
  private final String region;
  private final Function<SiteAddress, Future<SiteAddress>> withOwnCertificate;

  public SiteCoordinator(
      LeaseTerm term,
      SourceConnector connector,
      KeyRing keys,
      String region,
      Function<SiteAddress, Future<SiteAddress>> withOwnCertificate) {
    this.term = term;
    this.connector = connector;
    this.region = region;
    this.withOwnCertificate = withOwnCertificate;
    bus = term.bus();
    site = new SiteSupervisor(term, connector, keys);
    restorer = new ReplicaRestorer(term, connector, site);
  }

  public void start() {
    bus.handle(ReplicationContract.INVITE_SITE, request -> site.exclusively(() -> invite(request)));
    bus.handle(ReplicationContract.JOIN_SITE, request -> change(() -> join(request)));
    bus.handle(ReplicationContract.CONTROL_SITE, request -> change(() -> control(request)));
    bus.handle(
        ReplicationContract.PROMOTE_SITE,
        request ->
            request.accepted().contains(Risk.INCOMPLETE_COPY)
                ? site.exclusively(() -> force(request))
                : change(() -> promote(request)));
    bus.handle(
        SiteFeedContract.ACCEPT_HANDOVER,
        request -> site.exclusively(() -> accept(request)).map(new EmptyResponse()));
    site.start(this::finishSwitch);
    restorer.register();
    new BucketLender(term, site, this).start();
  }

  private Future<SiteStatus> change(Supplier<Future<Void>> change) {
    return site.exclusively(change).compose(_ -> site.status());
  }

  private SiteRow requireRole(String action, String advice, SiteRole... allowed) {
    var role = site.row().role();
    require(
        List.of(allowed).contains(role),
        "Cannot %s: the role of this site is %s. %s".formatted(action, role.label(), advice));
    return site.row();
  }

  private static void require(boolean condition, String message) {
    if (!condition) {
      throw KintsugiException.conflict(message);
    }
  }

  /// Returns the row of a link that begins now, still without a peer.
  private SiteRow newRow(SiteRole role, List<String> buckets, SiteOptions options, boolean rejoin) {
    var id = site.row().id().isEmpty() ? UUID.randomUUID().toString() : site.row().id();
    var now = term.clock().instant().truncatedTo(ChronoUnit.MILLIS);
    return new SiteRow(
        id, role, buckets, List.of(), options, null, null, now, rejoin, false, List.of());
  }

  private Future<IssuedInvitation> invite(InviteSite request) {
    var row = requireRole("invite a replica", "Promote it first.", NONE, PRIMARY);
    var buckets = List.copyOf(new TreeSet<>(request.buckets()));
    var old = row.options();
    var options =
        new SiteOptions(old.softDeleteMillis(), old.bytesPerSecond(), request.identities());
    // Renewing the key must not send the buckets that a switch has left out.
    var excluded =
        buckets.isEmpty() && row.buckets().isEmpty() ? row.excluded() : List.<String>of();
    var next = newRow(PRIMARY, buckets, options, false).withExcluded(excluded);
    // Without the delay, the former replica could take the place of the new one.
    var delay = row.peerId() == null ? Duration.ZERO : REVOCATION_DELAY;
    SiteInvitation.requireValid(request.address(), buckets);
    return requireExisting(buckets)
        .compose(_ -> issueInvitation(next, request.address()))
        .compose(text ->
            term.timer(delay)
                .compose(_ -> site.save(next))
                .map(new IssuedInvitation(text, excluded)));
  }

  private Future<?> requireExisting(List<String> buckets) {
    if (buckets.isEmpty()) {
      return Future.succeededFuture();
    }
    return listNames(buckets)
        .map(names -> {
          for (var bucket : buckets) {
            if (!names.own().contains(bucket)) {
              var reason =
                  names.trees().contains(bucket)
                      ? "it is a tree, and trees are not replicated."
                      : "this site has no such bucket. Check the name, or create the bucket first.";
              throw KintsugiException.invalid("Cannot replicate " + bucket + ": " + reason);
            }
          }
          return names;
        });
  }

  private Future<SiteNames> listNames(List<String> scope) {
    return bus.request(SiteBucketContract.LIST_SITE_NAMES, new ListSiteNames(scope));
  }

  private Future<String> issueInvitation(SiteRow row, SiteAddress given) {
    var excluded = row.excluded().stream().limit(SiteInvitation.MAX_EXCLUDED).toList();
    boolean identities = row.options().identities();
    return withOwnCertificate
        .apply(given)
        .compose(address ->
            bus.request(
                    SiteAccessContract.ISSUE_SITE_KEY,
                    new IssueSiteKey(row.buckets(), row.role() == REPLICA))
                .map(key -> new SourceCredentials(key.accessKey(), key.secretKey(), null))
                .map(key ->
                    new SiteInvitation(
                        row.id(), address, region, key, row.buckets(), identities, excluded)))
        .map(SiteInvitation::encode);
  }

  /// Lets the primary read one bucket of this replica.
  Future<String> inviteToRead(String bucket, SiteAddress address) {
    return site.exclusively(() -> {
      requireRole("lend a bucket", "It is no longer a replica.", REPLICA);
      return issueInvitation(newRow(PRIMARY, List.of(bucket), SiteOptions.DEFAULT, false), address);
    });
  }

  Future<Void> revokeKey() {
    return revokeKey(/* stops= */ false);
  }

  private Future<Void> revokeKey(boolean stops) {
    return bus.request(SiteAccessContract.REVOKE_SITE_KEY, new RevokeSiteKey(stops)).mapEmpty();
  }

  private Future<Void> join(JoinSite request) {
    var primary = SiteInvitation.parse(request.invitation());
    requireJoinable(site.row(), primary, request);
    // A bucket that is no longer excluded is older than the cursor, and needs a comparison.
    boolean continues =
        site.row().invitation() != null
            && !request.rejoin()
            && primary.excludedBuckets().equals(site.secrets().primary().excludedBuckets());
    long softDeleteMillis = request.options().softDeleteMillis();
    var probe = new PollChanges(null, 0, new ReplicaReport(null, 0, null, null));
    // The primary remembers the first id that calls, so that is stored before.
    var named =
        site.row().id().isEmpty()
            ? newRow(NONE, List.of(), SiteOptions.DEFAULT, false)
            : site.row();
    return requireSameBuckets(primary, request)
        .compose(_ -> site.save(named))
        .compose(_ -> call(primary, client -> client.changes(probe)))
        .compose(_ -> restorer.abandon())
        .compose(_ -> site.stopFollower())
        .compose(_ -> site.setSoftDelete(softDeleteMillis, request.accepted()))
        .compose(_ ->
            continues
                ? Future.succeededFuture()
                : SiteFollower.reset(term, null, request.rejoin()).mapEmpty())
        .compose(_ -> follow(primary, request.options(), request.rejoin()))
        .compose(_ -> revokeKey())
        // Covers the buckets that a rejoin has just adopted.
        .compose(_ -> site.setSoftDelete(softDeleteMillis, AcceptedRisks.NONE));
  }

  private static void requireJoinable(SiteRow row, SiteInvitation primary, JoinSite request) {
    var options = request.options();
    ImportRequestHandler.requireValid(new ImportPace(options.bytesPerSecond(), 0));
    if (primary.siteId().equals(row.id())) {
      throw SiteProblemCode.WRONG_PEER.toException(
          "Cannot join: this site has issued the invitation. Use it on the other site.");
    }
    require(
        primary.identities() || !options.identities(),
        "Cannot replicate users, groups, keys and policies: the invitation does not offer them. Join without them, or create an invitation that includes them.");
    if (request.rejoin()) {
      require(
          options.softDeleteMillis() > 0,
          "Cannot rejoin without soft delete, which keeps the versions that only this site has.");
    } else if (row.role() != NONE) {
      require(!row.role().servesFeed(), "Cannot join: this site is a primary." + REJOIN_ADVICE);
      if (!primary.siteId().equals(row.peerId())) {
        throw SiteProblemCode.WRONG_PEER.toException(
            "Cannot join: this site has another primary, or that was reinstalled." + REJOIN_ADVICE);
      }
    }
  }

  /// Without a rejoin, a new invitation may differ only by leaving out names that have no bucket
  /// here.
  private Future<?> requireSameBuckets(SiteInvitation primary, JoinSite request) {
    var row = site.row();
    if (request.rejoin() || row.role() == NONE || primary.buckets().equals(row.buckets())) {
      return Future.succeededFuture();
    }
    var message =
        "Cannot join: this site replicates other buckets than the invitation names."
            + REJOIN_ADVICE;
    require(!primary.buckets().isEmpty() && row.buckets().containsAll(primary.buckets()), message);
    return bus.request(SiteBucketContract.LIST_REPLICA_BUCKETS, new ListReplicaBuckets(null))
        .map(replicas -> {
          require(primary.buckets().containsAll(replicas.identities().keySet()), message);
          return replicas;
        });
  }

  /// A pause outlasts a new invitation, because it may protect the copy from a damaged primary.
  private Future<Void> follow(SiteInvitation primary, SiteOptions options, boolean rejoin) {
    return site.save(
        newRow(REPLICA, primary.buckets(), options, rejoin)
            .withLink(REPLICA, primary.siteId(), site.encrypt(primary, null))
            .withPause(site.row().paused(), site.row().pausedBuckets()));
  }

  <T> Future<T> call(SiteInvitation primary, Function<SiteClient, Future<T>> request) {
    var server = connector.openServer(primary.toSource(), primary.credentials());
    var client = new SiteClient(term, server, site.row().id(), primary.siteId());
    return request.apply(client).andThen(_ -> client.close()).recover(SiteCoordinator::asConflict);
  }

  /// A rejected site key must not look as if the operator's own credentials were wrong.
  private static <T> Future<T> asConflict(Throwable cause) {
    var failure = KintsugiException.from(cause);
    return Future.failedFuture(
        KintsugiException.conflict(failure.text()).withDetails(failure.details()));
  }

  private Future<Void> control(ControlSite request) {
    return switch (request.action()) {
      case DEMOTE -> {
        var row = requireRole("demote", "Do this on the primary.", PRIMARY, DEMOTED);
        require(row.peerId() != null, "Cannot demote: no replica has joined this site.");
        yield restorer.abandon().compose(_ -> site.save(row.withLink(DEMOTED, row.peerId(), null)));
      }
      case STOP -> {
        var row = requireRole("stop replication", "Promote it first.", NONE, PRIMARY, DEMOTED);
        yield row.role() == NONE
            ? Future.succeededFuture()
            : revokeKey(/* stops= */ true)
                .compose(_ -> restorer.abandon())
                .compose(_ -> site.save(newRow(NONE, List.of(), row.options(), false)));
      }
      case PAUSE, RESUME -> pauseOrResume(request);
    };
  }

  private Future<Void> pauseOrResume(ControlSite request) {
    var row = requireRole(request.action().label(), "Do this on the replica.", REPLICA);
    boolean pause = request.action() == SiteAction.PAUSE;
    var bucket = request.bucket();
    if (request.decision() != null) {
      require(!pause, "A pause cannot decide on held deletions.");
      require(bucket == null, "Decide on held deletions and resume a bucket in separate calls.");
      return site.follower().decide(request.decision()).mapEmpty();
    }
    require(
        pause || bucket == null || !row.paused(), "Cannot resume one bucket while all are paused.");
    if (bucket == null || row.pausedBuckets().contains(bucket)) {
      return setPaused(row, bucket, pause);
    }
    return listNames(List.of(bucket))
        .compose(names -> {
          if (names.replicas().isEmpty()) {
            throw KintsugiException.notFound(
                "Cannot %s bucket %s: this site has no replica of it."
                    .formatted(request.action().label(), bucket),
                FailureReason.BUCKET);
          }
          return setPaused(row, bucket, pause);
        });
  }

  /// Pauses or resumes a bucket for a loan, also while all are paused.
  Future<Void> setBucketPaused(String bucket, boolean pause) {
    return site.exclusively(() ->
        setPaused(
            requireRole("lend a bucket", "It is no longer a replica.", REPLICA), bucket, pause));
  }

  private Future<Void> setPaused(SiteRow row, @Nullable String bucket, boolean pause) {
    var paused = new TreeSet<>(row.pausedBuckets());
    if (pause && bucket != null) {
      paused.add(bucket);
    } else if (!pause) {
      paused.removeIf(name -> bucket == null || name.equals(bucket));
    }
    var next = row.withPause(bucket == null ? pause : row.paused(), List.copyOf(paused));
    return site.stopFollower().compose(_ -> site.save(next));
  }

  private Future<Void> promote(PromoteSite request) {
    var row = site.row();
    return switch (row.role()) {
      case NONE -> throw KintsugiException.conflict("Cannot promote: this site is not a replica.");
      case PRIMARY, DEMOTED -> site.save(row.withLink(PRIMARY, row.peerId(), null));
      case REPLICA -> prepareHandover(row, request.address()).compose(_ -> handOver());
      case PROMOTING -> handOver();
    };
  }

  private Future<Void> prepareHandover(SiteRow row, @Nullable SiteAddress address) {
    if (address == null) {
      return site.progress().compose(progress -> Future.failedFuture(refuseForce(progress)));
    }
    SiteInvitation.requireValid(address, row.buckets());
    require(
        !row.paused() && row.pausedBuckets().isEmpty(),
        "Cannot promote while replication is paused. Resume it first ('kintsugi replication resume').");
    var reached =
        site.follower().awaitCaughtUp(CATCH_UP_LIMIT).recover(SiteCoordinator::asConflict);
    // A bucket that is created after this list is replicated, like any new one on a primary.
    var next =
        reached
            .compose(_ -> site.stopFollower())
            .compose(_ -> listNames(row.buckets()))
            .map(names -> row.withExcluded(names.own()));
    var invitation = next.compose(scoped -> issueInvitation(scoped, address));
    return invitation
        .compose(_ -> readChanges(null))
        .map(end -> new Handover(row.id(), invitation.result(), reached.result(), end.next()))
        .map(handover -> site.encrypt(site.secrets().primary(), handover))
        .compose(secrets -> site.save(next.result().withLink(PROMOTING, row.peerId(), secrets)))
        .onSuccess(_ -> CrashPoint.SITE_PROMOTING.hit());
  }

  private static KintsugiException refuseForce(SiteProgress progress) {
    var time = progress.completeUpTo();
    var missing =
        time == null
            ? "any object may be missing"
            : "writes after " + time.truncatedTo(ChronoUnit.SECONDS) + " may be missing";
    return Risk.INCOMPLETE_COPY.refusal(
        "A planned switch needs the endpoint at which the other site will reach this one. Without it, the primary is not asked and stays writable, and "
            + missing
            + " here.");
  }

  /// Only an explicit refusal makes this site a replica again. After any other failure, the other
  /// site may have accepted.
  private Future<Void> handOver() {
    var row = site.row();
    var secrets = site.secrets();
    return call(secrets.primary(), client -> client.handover(requireNonNull(secrets.handover())))
        .recover(cause -> {
          var failure = KintsugiException.from(cause);
          if (!SiteProblemCode.SWITCH_REFUSED
              .label()
              .equals(failure.detail(SiteProblemCode.DETAIL))) {
            throw SiteProblemCode.SWITCH_UNFINISHED.toException(
                "The primary has not confirmed the switch, so this site keeps asking. "
                    + failure.text());
          }
          return site.save(
                  row.withExcluded(List.of())
                      .withLink(REPLICA, row.peerId(), site.encrypt(secrets.primary(), null)))
              .compose(_ -> revokeKey())
              .compose(_ -> Future.failedFuture(failure));
        })
        .onSuccess(_ -> CrashPoint.SITE_HANDED_OVER.hit())
        .compose(_ -> becomePrimary(row.peerId()));
  }

  private Future<Void> becomePrimary(@Nullable String peerId) {
    var next = newRow(PRIMARY, site.row().buckets(), site.row().options(), false);
    return SiteFollower.adoptClock(term)
        .compose(_ ->
            site.save(next.withExcluded(site.row().excluded()).withLink(PRIMARY, peerId, null)))
        .compose(_ -> SiteFollower.reset(term, null, false).otherwiseEmpty().mapEmpty());
  }

  /// A promoting site keeps its key and its peer, which may have accepted the handover.
  private Future<SiteStatus> force(PromoteSite request) {
    if (request.address() != null) {
      throw KintsugiException.invalid(
          "A forced promotion does not tell the other site, so it takes no endpoint. Repeat it without one.");
    }
    if (site.row().invitation() == null) {
      return promote(request).compose(_ -> site.status());
    }
    var excluded = site.secrets().primary().excludedBuckets();
    var peerId = site.row().role() == PROMOTING ? site.row().peerId() : null;
    return site.stopFollower()
        .compose(_ -> peerId == null ? revokeKey() : Future.succeededFuture())
        .compose(_ -> site.progress())
        .compose(last ->
            becomePrimary(peerId).map(_ -> site.statusWith(withoutBuckets(last, excluded))));
  }

  /// The response to a forced promotion tells the operator what went down with the primary. If that
  /// had buckets which a switch has left out, this site is no complete copy of it at any time.
  private static SiteProgress withoutBuckets(SiteProgress last, List<String> excluded) {
    if (excluded.isEmpty()) {
      return last;
    }
    var time = last.completeUpTo();
    var message =
        "These buckets of the former primary were never replicated: %s. The others are %s."
            .formatted(
                String.join(", ", excluded),
                time == null ? "not known to be complete" : "complete up to " + time);
    var problem = new SiteProblem(SiteProblemCode.INCOMPLETE, message);
    return new SiteProgress(
        null,
        last.backlog(),
        problem,
        last.lastContact(),
        last.comparing(),
        last.issues(),
        last.heldBuckets());
  }

  private Future<Void> accept(Handover request) {
    var row = site.row();
    site.requirePeer(request.peerId());
    var primary = SiteInvitation.parse(request.invitation());
    if (row.role() == REPLICA && primary.equals(site.secrets().primary())) {
      // The first attempt may not have reached the journal.
      return site.save(row);
    }
    if (row.role() != DEMOTED) {
      throw refusal("it is not demoted");
    }
    if (!primary.siteId().equals(row.peerId()) || !primary.buckets().equals(row.buckets())) {
      throw refusal("the invitation is for another site or other buckets");
    }
    return requireNothingAfter(request.reached())
        .compose(_ -> SiteFollower.reset(term, request.cursor(), false))
        .compose(_ -> follow(primary, row.options(), true))
        .onSuccess(_ -> CrashPoint.SITE_ACCEPTED.hit());
  }

  /// The demotion may have been undone and repeated since the replica caught up.
  private Future<Void> requireNothingAfter(FeedCursor cursor) {
    return readChanges(cursor)
        .compose(page -> {
          if (page.state() != CursorState.VALID
              || !page.keys().isEmpty()
              || !page.buckets().isEmpty()) {
            throw refusal("it has changes that are not copied yet. Promote again");
          }
          return page.behind() == 0 ? Future.succeededFuture() : requireNothingAfter(page.next());
        });
  }

  private Future<SiteChanges> readChanges(@Nullable FeedCursor after) {
    var request = new ReadSiteChanges(after, site.row().buckets());
    return bus.request(SiteFeedContract.READ_SITE_CHANGES, request);
  }

  private static KintsugiException refusal(String reason) {
    return SiteProblemCode.SWITCH_REFUSED.toException(
        "The primary cannot hand over: " + reason + ".");
  }

  /// A former primary revokes its key once the other site has answered as the primary. Until then,
  /// that site may need it to repeat the handover.
  private Future<?> finishSwitch() {
    return switch (site.row().role()) {
      case PROMOTING -> handOver();
      case REPLICA ->
          site.progress()
              .compose(progress -> {
                require(progress.lastContact() != null, "The primary has not answered yet.");
                return site.isLending() ? Future.succeededFuture() : revokeKey();
              });
      case NONE, PRIMARY, DEMOTED -> Future.succeededFuture();
    };
  }
}
