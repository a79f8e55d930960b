package io.kintsugi.storage.importer.pass;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.lease.LeaseTerm;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogContract.ListBuckets;
import io.kintsugi.contract.catalog.CatalogMultipartContract;
import io.kintsugi.contract.importer.CatalogImportContract;
import io.kintsugi.contract.importer.CatalogImportContract.DeleteImportRow;
import io.kintsugi.contract.importer.CatalogImportContract.HiddenKeys;
import io.kintsugi.contract.importer.CatalogImportContract.ImportRow;
import io.kintsugi.contract.importer.CatalogImportContract.ListBucketClaims;
import io.kintsugi.contract.importer.CatalogImportContract.SaveBucketClaim;
import io.kintsugi.contract.importer.ImportContract;
import io.kintsugi.contract.importer.ImportContract.ChangeImport;
import io.kintsugi.contract.importer.ImportContract.ControlImport;
import io.kintsugi.contract.importer.ImportContract.HiddenSearch;
import io.kintsugi.contract.importer.ImportContract.HoldDecision;
import io.kintsugi.contract.importer.ImportContract.ImportAction;
import io.kintsugi.contract.importer.ImportContract.ImportList;
import io.kintsugi.contract.importer.ImportContract.ImportPace;
import io.kintsugi.contract.importer.ImportContract.ImportSource;
import io.kintsugi.contract.importer.ImportContract.ImportState;
import io.kintsugi.contract.importer.ImportContract.ImportStatus;
import io.kintsugi.contract.importer.ImportContract.ImportStep;
import io.kintsugi.contract.importer.ImportContract.SourceBucketList;
import io.kintsugi.contract.importer.ImportContract.SourceCredentials;
import io.kintsugi.contract.importer.ImportContract.StartImport;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.ValidationErrors;
import io.kintsugi.storage.importer.copy.DeletionHold;
import io.kintsugi.storage.importer.copy.LeftoverUploads;
import io.kintsugi.storage.importer.source.RunningUploads;
import io.kintsugi.storage.importer.source.SourceConnector;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Serves the requests of [ImportContract].
public final class ImportRequestHandler {
  private static final Logger LOG = LoggerFactory.getLogger(ImportRequestHandler.class);
  private static final int MAX_IMPORTS = 50;
  private static final int MAX_NAMES_IN_ERROR = 10;
  private static final int MAX_PROBED_BUCKETS = 20;
  private static final int MAX_PREFIX_BYTES = 1_024;
  private static final long MIN_BYTES_PER_SECOND = 64 << 10;
  private static final Duration MIN_INTERVAL = Duration.ofSeconds(5);

  private final LeaseTerm term;
  private final SourceConnector connector;
  private final ImportScheduler scheduler;

  public ImportRequestHandler(
      LeaseTerm term, SourceConnector connector, ImportScheduler scheduler) {
    this.term = term;
    this.connector = connector;
    this.scheduler = scheduler;
  }

  public void register() {
    var bus = term.bus();
    bus.handle(ImportContract.START_IMPORT, this::start);
    bus.handle(
        ImportContract.LIST_SOURCE_BUCKETS,
        request -> checkSource(request.source(), request.credentials()).map(SourceBucketList::new));
    bus.handle(ImportContract.GET_IMPORT, request -> find(request.id()).map(scheduler::statusOf));
    bus.handle(ImportContract.LIST_IMPORTS, _ -> list());
    bus.handle(ImportContract.CHANGE_IMPORT, this::change);
    bus.handle(ImportContract.CONTROL_IMPORT, this::control);
  }

  private Future<ImportRow> find(String id) {
    return scheduler
        .load(id)
        .map(rows -> {
          if (rows.isEmpty()) {
            throw KintsugiException.notFound("Import " + id + " does not exist");
          }
          return rows.getFirst();
        });
  }

  private Future<ImportList> list() {
    return scheduler
        .load(null)
        .map(rows -> new ImportList(rows.stream().map(scheduler::statusOf).toList()));
  }

  private Future<ImportStatus> start(StartImport request) {
    requireValid(request.pace());
    requireValidPrefix(request.source().prefix());
    return requireSavedKey(request)
        .compose(_ -> checkSource(request.source(), request.credentials()))
        .compose(names ->
            scheduler.exclusively(() ->
                (request.dryRun()
                        ? Future.<Void>succeededFuture()
                        : requireFree(request.source(), names))
                    .compose(_ -> scheduler.load(null))
                    .compose(rows -> create(request, rows))))
        .map(row -> {
          LOG.info("Import started import={} endpoint={}", row.id(), row.source().endpoint());
          scheduler.wake(row.id());
          return scheduler.statusOf(row);
        });
  }

  private static void requireValidPrefix(String prefix) {
    var errors = new ValidationErrors();
    errors.check(
        prefix.indexOf('\0') < 0
            && UTF_8.newEncoder().canEncode(prefix)
            && prefix.getBytes(UTF_8).length <= MAX_PREFIX_BYTES,
        "prefix",
        "must be text of at most 1024 bytes, without NUL");
    errors.throwIfAny();
  }

  private Future<?> requireSavedKey(StartImport request) {
    return !request.source().move() || request.dryRun()
        ? Future.succeededFuture()
        : MoveGuard.isKeySaved(term)
            .compose(saved ->
                saved
                    ? Future.succeededFuture()
                    : Future.failedFuture(
                        KintsugiException.conflict(
                            "Cannot start the move. " + MoveGuard.KEY_NOT_SAVED)));
  }

  public static void requireValid(ImportPace pace) {
    var errors = new ValidationErrors();
    errors.check(
        pace.bytesPerSecond() == 0 || pace.bytesPerSecond() >= MIN_BYTES_PER_SECOND,
        "bytes_per_second",
        "must be 0 or at least 64KiB");
    errors.check(
        pace.intervalMillis() == 0 || pace.intervalMillis() >= MIN_INTERVAL.toMillis(),
        "interval",
        "must be off or at least 5s");
    errors.throwIfAny();
  }

  /// Returns the buckets to import. Fails with INVALID_REQUEST, whatever the source's error is.
  private Future<List<String>> checkSource(ImportSource source, SourceCredentials credentials) {
    var named = source.buckets().stream().limit(MAX_PROBED_BUCKETS).toList();
    return SequentialFutures.forEach(named, name -> probe(source, credentials, name))
        .compose(_ -> connector.listBuckets(term, source, credentials))
        .recover(cause ->
            Future.failedFuture(KintsugiException.invalid(KintsugiException.from(cause).text())));
  }

  private Future<?> probe(ImportSource source, SourceCredentials credentials, String name) {
    var bucket = connector.open(term, source, credentials, name);
    return bucket
        .probe()
        .andThen(_ -> bucket.close())
        .recover(cause ->
            Future.failedFuture(
                KintsugiException.invalid(
                    "Cannot list bucket " + name + ". " + KintsugiException.from(cause).text())));
  }

  private Future<Void> requireFree(ImportSource source, List<String> names) {
    var wanted = Set.copyOf(names);
    return term.bus()
        .request(CatalogImportContract.LIST_BUCKET_CLAIMS, new ListBucketClaims(null))
        .compose(found -> {
          for (var claim : found.claims()) {
            if (!claim.cancelled() && wanted.contains(claim.bucket())) {
              throw KintsugiException.conflict(
                  "Bucket %s belongs to %s. Continue, finish or cancel that import."
                      .formatted(claim.bucket(), claim.importId()));
            }
          }
          return term.bus().request(CatalogContract.LIST_BUCKETS, new ListBuckets());
        })
        .compose(local -> {
          var existing =
              local.buckets().stream()
                  .map(Bucket::name)
                  .filter(wanted::contains)
                  .limit(MAX_NAMES_IN_ERROR)
                  .toList();
          return existing.isEmpty() || source.merge()
              ? Future.succeededFuture()
              : Future.failedFuture(
                  KintsugiException.conflict(
                      "These buckets exist here: "
                          + String.join(", ", existing)
                          + ". Import only the others, or choose to merge into them."));
        });
  }

  private Future<ImportRow> create(StartImport request, List<ImportRow> rows) {
    if (rows.size() >= MAX_IMPORTS) {
      throw KintsugiException.conflict(
          "There are " + MAX_IMPORTS + " imports. Remove one that has ended.");
    }
    long highest =
        rows.stream()
            .mapToLong(row -> Long.parseLong(row.id().substring(row.id().indexOf('-') + 1)))
            .max()
            .orElse(0);
    var id = "import-" + (highest + 1);
    return scheduler.save(
        new ImportRow(
            id,
            request.source(),
            request.pace(),
            connector.encrypt(id, request.source(), request.credentials()),
            null,
            ImportState.RUNNING,
            request.dryRun()
                ? List.of(ImportStep.DRY_RUN, ImportStep.FINISH)
                : List.of(ImportStep.COPY),
            1,
            null,
            term.clock().instant().truncatedTo(ChronoUnit.MILLIS),
            null));
  }

  private Future<ImportStatus> change(ChangeImport request) {
    var credentials = request.credentials();
    Future<?> checked =
        credentials == null
            ? Future.succeededFuture()
            : find(request.id()).compose(row -> checkSource(row.source(), credentials));
    return checked
        .compose(_ ->
            scheduler.exclusively(() -> find(request.id()).compose(row -> change(row, request))))
        .andThen(_ -> scheduler.wake(request.id()))
        .map(scheduler::statusOf);
  }

  private Future<ImportRow> change(ImportRow row, ChangeImport request) {
    if (row.state().isEnded()) {
      throw KintsugiException.conflict(
          "Cannot change " + row.id() + ": it is " + row.state().label() + ".");
    }
    var pace =
        new ImportPace(
            requireNonNullElse(request.bytesPerSecond(), row.pace().bytesPerSecond()),
            requireNonNullElse(request.intervalMillis(), row.pace().intervalMillis()));
    requireValid(pace);
    var credentials = request.credentials();
    var search = request.hiddenSearch();
    var hiddenKeys = search == null ? row.hiddenKeys() : toHiddenKeys(row, search);
    // A pass reads the credentials when it begins.
    var next =
        credentials == null
            ? ImportTransitions.withSettings(
                row, pace, row.credentials(), hiddenKeys, row.progress())
            : ImportTransitions.withSettings(
                row,
                pace,
                connector.encrypt(row.id(), row.source(), credentials),
                hiddenKeys,
                scheduler.stop(row).progress());
    return scheduler
        .save(next)
        .onSuccess(_ -> scheduler.setBytesPerSecond(row.id(), pace.bytesPerSecond()));
  }

  /// The passes of a finish that is under way might not see the names.
  private HiddenKeys toHiddenKeys(ImportRow row, HiddenSearch search) {
    if (row.steps().contains(ImportStep.FINISH)) {
      throw KintsugiException.conflict(
          "Cannot add hidden objects to %s while it is being finished. Wait for the result, or call the finish off by catching up again (`kintsugi import sync %s`)."
              .formatted(row.id(), row.id()));
    }
    var began = search.partial() ? null : term.clock().instant().minusMillis(search.ageMillis());
    return new HiddenKeys(
        began, search.names(), search.versionIds(), search.drives(), AcceptedRisks.NONE);
  }

  /// Refuses a finish that would leave hidden objects behind, or returns the row with what its
  /// caller has accepted. The verification checks again, with what the catch-up has seen.
  private ImportRow admit(ImportRow row, ControlImport request) {
    if (request.action() != ImportAction.FINISH && request.action() != ImportAction.QUICK_FINISH) {
      return row;
    }

    var report = scheduler.statusOf(row).pass();
    var gaps = report == null ? null : report.listingGaps();
    var gap =
        gaps == null
            ? null
            : HiddenObjectCheck.findGapBeforeFinish(row.lastSearch(), gaps, term.clock().instant());
    if (gap != null && ImportTransitions.allows(row, request.action())) {
      request.accepted().require(Risk.HIDDEN_OBJECTS, gap + HiddenObjectCheck.advice(row.id()));
    }
    var search = row.lastSearch().withAccepted(request.accepted());
    return ImportTransitions.withSettings(
        row, row.pace(), row.credentials(), search, row.progress());
  }

  private Future<ImportStatus> control(ControlImport request) {
    var id = request.id();
    var action = request.action();
    var decision = request.decision();
    if (decision != null && action != ImportAction.SYNC) {
      throw KintsugiException.invalid("Only the action sync can decide on held deletions.");
    }
    Future<Boolean> checked =
        action == ImportAction.FORCE_FINISH
            ? find(id).compose(connector::isReachable).otherwise(true)
            : Future.succeededFuture(true);
    return checked
        .compose(reachable -> requireAcceptedRisksOfMove(request, reachable).map(reachable))
        .compose(reachable ->
            scheduler.exclusively(() ->
                find(id)
                    .compose(row ->
                        decision == null
                            ? control(admit(row, request), action, reachable)
                            : decide(row, decision))))
        .andThen(_ -> scheduler.wake(id))
        .map(scheduler::statusOf);
  }

  private Future<?> requireAcceptedRisksOfMove(ControlImport request, boolean reachable) {
    var action = request.action();
    return find(request.id())
        .compose(row -> {
          if (!row.source().move() || !ImportTransitions.allows(row, action)) {
            return Future.succeededFuture();
          }
          return switch (action) {
            case FINISH, QUICK_FINISH -> requireVisibleUploads(row, request.accepted());
            case FORCE_FINISH -> requireForcible(row, request.accepted(), reachable);
            case REMOVE -> requireNoUnfinishedBucket(row, request.accepted());
            default -> Future.succeededFuture();
          };
        });
  }

  private Future<Void> requireForcible(ImportRow row, AcceptedRisks accepted, boolean reachable) {
    if (row.state().isEnded() || row.steps().contains(ImportStep.DRY_RUN)) {
      return Future.succeededFuture();
    }
    if (reachable) {
      return requireVisibleUploads(row, accepted);
    }
    accepted.require(
        Risk.INCOMPLETE_COPY,
        "Cannot finish %s: the source is unreachable, so current versions would be missing, and old ones would take their place. Start the source first."
            .formatted(row.id()));
    return Future.succeededFuture();
  }

  private Future<Void> requireVisibleUploads(ImportRow row, AcceptedRisks accepted) {
    if (accepted.contains(Risk.RUNNING_UPLOADS)) {
      return Future.succeededFuture();
    }
    return connector
        .showsRunningUploads(row)
        .compose(
            visible ->
                visible
                    ? Future.succeededFuture()
                    : Future.failedFuture(Risk.RUNNING_UPLOADS.refusal(RunningUploads.INVISIBLE)),
            cause ->
                Future.failedFuture(
                    KintsugiException.conflict(
                        "Cannot finish %s. %s"
                            .formatted(row.id(), KintsugiException.from(cause).text()))));
  }

  /// Only the claims of a cancelled move keep its old versions from being served as current ones.
  private Future<Void> requireNoUnfinishedBucket(ImportRow row, AcceptedRisks accepted) {
    return term.bus()
        .request(CatalogImportContract.LIST_BUCKET_CLAIMS, new ListBucketClaims(null))
        .map(found -> {
          if (row.state() == ImportState.CANCELLED
              && found.claims().stream().anyMatch(claim -> claim.importId().equals(row.id()))) {
            accepted.require(
                Risk.INCOMPLETE_COPY,
                "Cannot remove %s: the move was not finished, so old versions would be served as current ones, and lifecycle rules would expire what exists only here. Take it up again with a move that merges, or delete its buckets."
                    .formatted(row.id()));
          }
          return null;
        });
  }

  /// Stops a running pass before it stores the decision, because a pass writes the claim too.
  private Future<ImportRow> decide(ImportRow row, HoldDecision decision) {
    var next = ImportTransitions.apply(row, ImportAction.SYNC);
    return loadDecidedClaim(row, decision)
        .compose(_ -> {
          var stopped = scheduler.stop(next);
          return scheduler
              .awaitStopped(row.id())
              .compose(_ -> loadDecidedClaim(row, decision))
              .compose(claim -> term.bus().request(CatalogImportContract.SAVE_BUCKET_CLAIM, claim))
              .compose(_ -> scheduler.save(stopped));
        })
        .onSuccess(_ ->
            LOG.info(
                "Import hold decided import={} bucket={} deletes={}",
                row.id(),
                decision.bucket(),
                decision.deletes()));
  }

  private Future<SaveBucketClaim> loadDecidedClaim(ImportRow row, HoldDecision decision) {
    return term.bus()
        .request(CatalogImportContract.LIST_BUCKET_CLAIMS, new ListBucketClaims(decision.bucket()))
        .map(found -> {
          if (found.claims().stream().noneMatch(claim -> claim.importId().equals(row.id()))) {
            throw KintsugiException.notFound(row.id() + " has no bucket " + decision.bucket());
          }
          var claim = found.claims().getFirst();
          var policy = DeletionPolicy.of(claim.settings());
          var decided = policy.withHold(DeletionHold.decide(policy.hold(), decision));
          return new SaveBucketClaim(decided.storeIn(claim), term.epoch());
        });
  }

  private Future<ImportRow> control(ImportRow row, ImportAction action, boolean reachable) {
    var applied = ImportTransitions.apply(row, action);
    var next = reachable ? applied : ImportTransitions.finishWithoutSource(row);
    if (action == ImportAction.REMOVE) {
      return term.bus()
          .request(
              CatalogImportContract.DELETE_IMPORT_ROW, new DeleteImportRow(row.id(), term.epoch()))
          .map(row);
    }
    if (next.state() == ImportState.RUNNING) {
      if (action == ImportAction.FORCE_FINISH && row.state() == ImportState.PAUSED) {
        // It may have been paused to protect the copy from a damaged source.
        throw KintsugiException.conflict(
            "Cannot finish %s: it is paused. To catch up with the source, resume it first. To keep the copy as it is, cancel it. The imported lifecycle rules then wait until you remove the import."
                .formatted(row.id()));
      }
      if (action == ImportAction.FORCE_FINISH) {
        // The catch-up replaces the running pass, which may be a long verification.
        scheduler.stop(row);
      }
      boolean replaces = row.source().move() && next.pass() != row.pass();
      return scheduler.save(replaces ? scheduler.stop(next) : next);
    }
    var stopped = scheduler.stop(next);
    return scheduler
        .awaitStopped(row.id())
        .compose(_ -> next.state().isEnded() ? abortUploads(row.id()) : Future.succeededFuture())
        // The transfers that were under way have been counted by now.
        .compose(_ -> scheduler.save(scheduler.stop(stopped)));
  }

  /// No later pass will free the parts that a crash has left.
  private Future<Void> abortUploads(String id) {
    return term.bus()
        .request(CatalogImportContract.LIST_BUCKET_CLAIMS, new ListBucketClaims(null))
        .compose(found ->
            SequentialFutures.forEach(
                found.claims().stream().filter(claim -> claim.importId().equals(id)).toList(),
                claim ->
                    LeftoverUploads.abort(
                            term, claim.bucket(), CatalogMultipartContract.LIST_UPLOADS)
                        .otherwiseEmpty()));
  }
}
