package io.kintsugi.tool.recover;

import static io.kintsugi.tool.recover.RecoveryInput.refusal;
import static java.util.Objects.requireNonNull;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import io.kintsugi.common.config.ServeOptions;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.CountUnreadable;
import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOriginContract.ListOriginRows;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.contract.metadata.JournalContract;
import io.kintsugi.contract.metadata.JournalContract.GetJournal;
import io.kintsugi.contract.metadata.JournalContract.JournalView;
import io.kintsugi.contract.metadata.JournalContract.RebuildPhase;
import io.kintsugi.contract.metadata.JournalContract.RebuildView;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginJournalContract;
import io.kintsugi.contract.origin.OriginJournalContract.JournalFiles;
import io.kintsugi.contract.origin.OriginJournalContract.ListJournal;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OriginLifecycle;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.gateway.rest.resource.system.CatalogResource;
import io.kintsugi.metadata.journal.PoolMembership;
import io.kintsugi.node.KintsugiNode;
import io.kintsugi.tool.cli.command.CommandContext;
import io.kintsugi.tool.cli.output.RebuildPrinter;
import io.kintsugi.tool.recover.DiskSurvey.Disk;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.io.IOException;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;

/// Starts a node without listeners or background work, rebuilds its catalog and reports the result.
///
/// The catalog stays fenced throughout, so the origins are only read. Only an accepted gap and a
/// discarded journal change them. The catalog stores the rebuild's progress, so an interrupted
/// recovery continues when it is run again.
final class NodeRecovery {
  private static final Duration POLL_INTERVAL = Duration.ofMillis(200);
  private static final Duration STOP_TIMEOUT = Duration.ofSeconds(25);
  private static final Duration LEASE_TIMEOUT = Duration.ofMinutes(1);
  private static final JsonMapper MAPPER = new JsonMapper();

  private final RecoveryInput input;
  private final PrintStream out;
  private final PrintStream err;
  private final Runnable onRecovered;
  private final Promise<Void> cancelled = Promise.promise();
  private final Map<Disk, Map<String, Long>> journalVersions = new HashMap<>();

  /// Whether an origin has shown that the key is the right one.
  private boolean keyVerified;

  NodeRecovery(RecoveryInput input, PrintStream out, PrintStream err, Runnable onRecovered) {
    this.input = input;
    this.onRecovered = onRecovered;
    this.out = out;
    this.err = err;
    keyVerified = input.survey().isKeyVerified();
  }

  /// Returns the exit code, or throws with the reason why nothing was recovered.
  int run() throws InterruptedException {
    var survey = input.survey();
    survey.disks().forEach(disk -> out.println(disk.path() + " " + survey.describe(disk)));
    survey.verified().forEach(disk -> journalVersions.put(disk, readJournalVersions(disk)));
    var storedKey = input.config().dataDir().resolve("cluster.key");
    boolean hadKey = Files.exists(storedKey, LinkOption.NOFOLLOW_LINKS);
    var stopped = new CountDownLatch(1);
    Runtime.getRuntime().addShutdownHook(new Thread(() -> cancel(stopped), "stop"));
    try {
      err.println("Starting the database");
      var node =
          KintsugiNode.startOffline(input.config(), cancelled.future(), input.request().dryRun());
      try {
        return recover(node);
      } finally {
        node.stop();
      }
    } catch (RuntimeException e) {
      // The shutdown hook reports an interruption, whatever it has made fail.
      if (cancelled.future().isComplete()) {
        return CommandContext.EXIT_FAILED;
      }
      throw e;
    } finally {
      if (!hadKey && (!keyVerified || input.request().dryRun())) {
        delete(storedKey);
      }
      stopped.countDown();
    }
  }

  /// Gives the main thread time to stop PostgreSQL.
  private void cancel(CountDownLatch stopped) {
    if (stopped.getCount() > 0) {
      cancelled.complete();
      try {
        var _ = stopped.await(STOP_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
      } catch (InterruptedException _) {
        Thread.currentThread().interrupt();
      }
      err.println("kintsugi: Interrupted. Run the same command again to continue.");
    }
  }

  private static void delete(Path file) {
    try {
      Files.deleteIfExists(file);
    } catch (IOException e) {
      throw new UncheckedIOException("Cannot remove " + file, e);
    }
  }

  private int recover(KintsugiNode node) throws InterruptedException {
    var bus = node.bus();
    requireVerifiedOrigin(bus);
    requireRemoteIds(bus);
    var journal = awaitVerdict(bus);
    requireNoWriter();
    if (journal.state() == FenceCode.OTHER_CLUSTER) {
      throw refusal(
          "the database belongs to another store: %s. Choose a new --data directory or an empty database."
              .formatted(journal.reason()));
    }
    if (journal.state() == FenceCode.READY && !input.request().fromEmpty()) {
      out.println("There is nothing to recover: the database has every change on these disks.");
      return finish(node, true);
    }
    var rebuild = rebuild(bus);
    // A discarded journal has been changed by the rebuild itself.
    journalVersions
        .keySet()
        .removeIf(disk -> input.request().discardJournals().contains(disk.originId()));
    requireNoWriter();
    if (rebuild.phase() == RebuildPhase.FAILED) {
      printUnreadableRemotes(bus);
      printMissingOrigins(findMissingOrigins(bus));
      throw refusal(requireNonNull(rebuild.error()).replaceFirst("^Cannot rebuild: ", ""));
    }
    RebuildPrinter.printResult(out, toJson(rebuild));
    long writtenSeq = input.survey().newestMembership().map(PoolMembership::seq).orElse(0L);
    boolean complete = rebuild.gaps().isEmpty() && rebuild.toSeq() >= writtenSeq;
    if (rebuild.dryRun()) {
      printMissingOrigins(findMissingOrigins(bus));
      out.println("Run the command without --dry-run to recover.");
      return complete ? CommandContext.EXIT_OK : CommandContext.EXIT_DATA_LOSS;
    }
    var account = System.getProperty("user.name");
    node.audit("recover", "account=%s complete=%s".formatted(account, complete)).await();
    return finish(node, complete);
  }

  /// Remote origins can be read only now, so they may be the first to test the key.
  private void requireVerifiedOrigin(MessageBus bus) {
    keyVerified |= !readMarkers(bus).isEmpty();
    if (!keyVerified) {
      throw refusal(
          listOrigins(bus).values().stream()
              .map(origin ->
                  "  %s (%s): %s\n".formatted(origin.id(), origin.path(), origin.reason()))
              .collect(
                  Collectors.joining(
                      "",
                      "no origin has data that the cluster key verifies.\n",
                      "Check the key, and the locations and credentials of the origins.")));
    }
  }

  /// Only local disks are given the id in their marker, so the operator has to correct the others.
  private void requireRemoteIds(MessageBus bus) {
    var listings = listJournals(bus);
    for (var origin : input.config().shardOrigins()) {
      var files = listings.get(origin.id());
      var markerId = files == null ? null : files.markerOriginId();
      if (origin.kind() != OriginKind.LOCAL && markerId != null && !markerId.equals(origin.id())) {
        throw refusal(
            "origin %s in the configuration file is origin %s of this store. Change its id to that."
                .formatted(origin.id(), markerId));
      }
    }
  }

  /// The journal's lease may still be held by a process that was killed.
  private JournalView awaitVerdict(MessageBus bus) throws InterruptedException {
    long deadlineNanos = System.nanoTime() + LEASE_TIMEOUT.toNanos();
    while (true) {
      try {
        var journal = bus.request(JournalContract.GET_JOURNAL, new GetJournal()).await();
        if (journal.state() != FenceCode.CHECKING) {
          return journal;
        }
      } catch (KintsugiException e) {
        if (System.nanoTime() - deadlineNanos > 0) {
          throw e;
        }
      }
      pause();
    }
  }

  private void pause() throws InterruptedException {
    Thread.sleep(POLL_INTERVAL);
    if (cancelled.future().isComplete()) {
      throw refusal("shutdown requested");
    }
  }

  private RebuildView rebuild(MessageBus bus) throws InterruptedException {
    var printer = new RebuildPrinter(err);
    var journal = bus.request(JournalContract.START_REBUILD, input.request()).await();
    while (true) {
      var rebuild = requireNonNull(journal.rebuild());
      printer.showProgress(toJson(rebuild));
      if (rebuild.ended() != null) {
        return rebuild;
      }
      pause();
      journal = bus.request(JournalContract.GET_JOURNAL, new GetJournal()).await();
    }
  }

  private static JsonNode toJson(RebuildView rebuild) {
    try {
      return MAPPER.readTree(CatalogResource.toJson(rebuild).encode());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static Map<String, Long> readJournalVersions(Disk disk) {
    return DiskReader.journalVersions(Path.of(disk.path()));
  }

  /// Notices a node on another machine, if it has changed anything since the recovery began.
  private void requireNoWriter() {
    journalVersions.forEach((disk, versions) -> {
      if (!versions.equals(readJournalVersions(disk))) {
        throw RecoveryInput.diskInUse(disk);
      }
    });
  }

  private int finish(KintsugiNode node, boolean complete) {
    if (!input.request().dryRun()) {
      node.restoreTlsIdentity();
      ServeOptions.rememberDisks(input.config().dataDir(), input.diskArguments());
    }
    var bus = node.bus();
    var missing = findMissingOrigins(bus);
    printMissingOrigins(missing);
    long unreadable = 0;
    if (!missing.isEmpty()) {
      var request = new CountUnreadable(missing.keySet().stream().toList());
      unreadable = bus.request(CatalogJournalContract.COUNT_UNREADABLE, request).await().versions();
      out.println(
          unreadable == 0
              ? "Every object is readable without them, but may have less redundancy."
              : "Objects that are unreadable until these origins return: " + unreadable);
    }
    onRecovered.run();
    return complete && unreadable == 0 ? CommandContext.EXIT_OK : CommandContext.EXIT_DATA_LOSS;
  }

  /// Prints why each remote origin cannot be read. Local disks were reported at the start.
  private void printUnreadableRemotes(MessageBus bus) {
    for (var origin : listOrigins(bus).values()) {
      if (origin.kind() != OriginKind.LOCAL && origin.marker() == MarkerState.UNREADABLE) {
        out.println("Origin " + origin.id() + " cannot be read: " + origin.reason());
      }
    }
  }

  private void printMissingOrigins(Map<String, String> missing) {
    if (!missing.isEmpty()) {
      out.println("Missing origins:");
      missing.forEach((id, location) -> out.println("  " + id + ", last at " + location));
    }
  }

  /// Returns the last location of each origin of the pool that cannot be read, by id. Until the
  /// catalog has been rebuilt, the membership files tell which origins there are. Only they follow
  /// the moves of a disk.
  private Map<String, String> findMissingOrigins(MessageBus bus) {
    var markers = readMarkers(bus);
    var missing = new TreeMap<String, String>();
    var rows =
        bus.request(CatalogOriginContract.LIST_ORIGIN_ROWS, new ListOriginRows()).await().rows();
    for (var row : rows) {
      if (row.state() == OriginLifecycle.READY
          && !row.incarnation().equals(markers.get(row.originId()))) {
        missing.put(row.originId(), row.path());
      }
    }
    input.survey().newestMembership().stream()
        .flatMap(pool -> pool.members().stream())
        .filter(member -> rows.isEmpty() || missing.containsKey(member.id()))
        .filter(member -> !member.incarnation().equals(markers.get(member.id())))
        .forEach(member -> missing.put(member.id(), member.location()));
    return missing;
  }

  /// Returns the incarnation of each origin whose marker is authentic, by the id in the marker.
  private static Map<String, String> readMarkers(MessageBus bus) {
    var incarnations = new HashMap<String, String>();
    for (var files : listJournals(bus).values()) {
      if (files.markerOriginId() != null && files.markerIncarnation() != null) {
        incarnations.put(files.markerOriginId(), files.markerIncarnation());
      }
    }
    return incarnations;
  }

  /// Returns the listings by origin id. That of an unreadable origin is empty.
  private static Map<String, JournalFiles> listJournals(MessageBus bus) {
    var pending = new HashMap<String, Future<JournalFiles>>();
    for (var id : listOrigins(bus).keySet()) {
      pending.put(
          id,
          bus.request(OriginJournalContract.LIST_JOURNAL.at(id), new ListJournal())
              .otherwise(new JournalFiles(null, null, null, List.of(), null)));
    }
    var listings = new HashMap<String, JournalFiles>();
    pending.forEach((id, listing) -> listings.put(id, listing.await()));
    return listings;
  }

  private static Map<String, OriginState> listOrigins(MessageBus bus) {
    var origins = new TreeMap<String, OriginState>();
    bus.request(OriginContract.LIST_ORIGINS, new ListOrigins())
        .await()
        .origins()
        .forEach(origin -> origins.put(origin.id(), origin));
    return origins;
  }
}
