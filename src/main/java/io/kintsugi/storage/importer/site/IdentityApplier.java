package io.kintsugi.storage.importer.site;

import io.kintsugi.contract.access.SiteAccessContract;
import io.kintsugi.contract.importer.ImportContract.ImportIssueCode;
import io.kintsugi.storage.importer.source.ImportFailures;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.List;

/// Copies the primary's users, groups, keys and policies, and limits how often they may change.
final class IdentityApplier {
  /// Each change of an identity grows the journal and the audit log, so it costs this much time.
  private static final Duration IDENTITY_COST = Duration.ofSeconds(10);

  private static final Duration IDENTITY_CREDIT = IDENTITY_COST.multipliedBy(50_000);

  private final ReplicaContext replica;
  private List<String> notes = List.of();
  private Instant paidUntil = Instant.MIN;

  IdentityApplier(ReplicaContext replica) {
    this.replica = replica;
  }

  /// Explains the first few identities that the last call did not copy.
  List<String> notes() {
    return notes;
  }

  /// Does nothing unless both sites have chosen to replicate identities.
  Future<?> apply() {
    if (!replica.link.identities()) {
      return Future.succeededFuture();
    }
    var now = replica.term.monotonicNow();
    if (paidUntil.isAfter(now.plus(IDENTITY_CREDIT))) {
      throw ImportFailures.issue(
          ImportIssueCode.REFUSED,
          "The primary changes identities too often. If that is intended, pause and resume.");
    }
    var from = Collections.max(List.of(now, paidUntil));
    return replica
        .client
        .identities()
        .compose(set -> replica.copy.request(SiteAccessContract.APPLY_IDENTITIES, set))
        .onSuccess(applied -> {
          notes = applied.notes();
          paidUntil = from.plus(IDENTITY_COST.multipliedBy(applied.changes()));
        });
  }
}
