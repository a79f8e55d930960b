package io.kintsugi.federation.write;

import io.kintsugi.contract.TreeContract.Source;
import io.kintsugi.contract.TreeContract.Tree;
import io.kintsugi.contract.TreeWriteContract.EntryChanged;
import io.kintsugi.contract.catalog.CatalogTreeContract.SaveFileRecord;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract.ClaimDeeds;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract.Deed;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract.Place;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract.ReleaseDeeds;
import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.contract.origin.OriginFileReadContract.ReadFile;
import io.kintsugi.contract.origin.OriginFileWriteContract.Standing;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.stream.StreamTransport;
import io.kintsugi.federation.lookup.FileLocator;
import io.kintsugi.federation.lookup.FileReplica;
import io.kintsugi.federation.lookup.WriteIntentOverlay;
import io.kintsugi.federation.registry.FileOriginStateCache;
import io.kintsugi.federation.registry.TreePathMapper;
import io.kintsugi.federation.registry.TreeRegistry;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Applies pending writes and deletes to origins that were unreachable, and resolves writes that a
/// crash interrupted. A file that may be newer than the intent is left in place and stays visible.
public final class WriteIntentReplayer {
  private static final Logger LOG = LoggerFactory.getLogger(WriteIntentReplayer.class);
  private static final Duration PERIOD = Duration.ofSeconds(30);

  private static final Duration REST = Duration.ofMinutes(5);

  private static final int DEEDS_AT_ONCE = 50;

  private final RuntimeEnvironment env;
  private final TreeRegistry forest;
  private final FileOriginStateCache origins;
  private final FileLocator finder;
  private final WriteIntentClient deeds;
  private final PerKeyTaskQueue turns;
  private final TreeWriteMetrics figures;
  private boolean busy;
  private boolean again;
  private boolean released;

  public WriteIntentReplayer(
      RuntimeEnvironment env,
      TreeRegistry forest,
      FileOriginStateCache origins,
      FileLocator finder,
      WriteIntentClient deeds,
      PerKeyTaskQueue turns,
      TreeWriteMetrics figures) {
    this.env = env;
    this.forest = forest;
    this.origins = origins;
    this.finder = finder;
    this.deeds = deeds;
    this.turns = turns;
    this.figures = figures;
  }

  public void start() {
    env.every(PERIOD, this::tend);
    origins.onWell(() -> {
      released = false;
      tend();
    });
  }

  private void tend() {
    if (busy) {
      again = true;
      return;
    }
    busy = true;
    again = false;
    round()
        .onFailure(cause -> LOG.debug("Write intent replay failed: error={}", KintsugiException.from(cause).text()))
        .onComplete(_ -> {
          busy = false;
          if (again) {
            tend();
          }
        });
  }

  private Future<Void> round() {
    var answering = origins.answering();
    if (answering.isEmpty()) {
      return Future.succeededFuture();
    }
    return release()
        .compose(_ ->
            env.bus()
                .request(
                    CatalogWriteIntentContract.CLAIM_DEEDS,
                    new ClaimDeeds(answering, DEEDS_AT_ONCE)))
        .compose(claimed ->
            claimed.deeds().isEmpty()
                ? Future.succeededFuture()
                : each(claimed.deeds().iterator()).compose(_ -> round()));
  }

  /// Makes intents left open by an earlier process claimable. Repeated whenever an origin recovers,
  /// because it may reveal their outcome.
  private Future<Void> release() {
    var life = env.processId();
    if (released || life == null) {
      return Future.succeededFuture();
    }
    released = true;
    return env.bus()
        .request(CatalogWriteIntentContract.RELEASE_DEEDS, new ReleaseDeeds(env.node(), life))
        .onFailure(_ -> released = false)
        .mapEmpty();
  }

  private Future<Void> each(Iterator<Deed> claimed) {
    if (!claimed.hasNext()) {
      return Future.succeededFuture();
    }
    var deed = claimed.next();
    return forest
        .find(deed.tree())
        .compose(tree ->
            turns.alone(
                deed.tree(),
                deed.key(),
                () -> finder.copies(tree, deed.key()).compose(now -> tend(tree, now, deed))))
        .recover(cause -> {
          LOG.warn(
              "Failed to replay write intent: tree={} key={} error={}",
              deed.tree(),
              deed.key(),
              KintsugiException.from(cause).text());
          return Future.succeededFuture();
        })
        .compose(_ -> each(claimed));
  }

  private Future<Void> tend(Tree tree, FileLocator.Copies now, Deed claimed) {
    var deed = now.deed();
    if (deed == null || !deed.id().equals(claimed.id())) {
      return Future.succeededFuture();
    }
    if (deed.open()) {
      var covering = now.covering();
      if (covering.inDoubt()) {
        return Future.succeededFuture();
      }
      boolean tookPlace = WriteIntentOverlay.tookPlace(deed, now.seen());
      LOG.info(
          "Resolved interrupted write: tree={} key={} outcome={}",
          deed.tree(),
          deed.key(),
          tookPlace ? "roll-forward" : "roll-back");
      if (!tookPlace) {
        return deeds.undo(deed).mapEmpty();
      }
    }
    return new Rest(tree, now, deed).bring();
  }

  /// Returns the replicas that the intent does not supersede.
  private static List<FileReplica> later(Deed deed, FileLocator.Copies now) {
    return now.seen().stream()
        .filter(copy -> {
          var place =
              WriteIntentOverlay.place(deed.places(), copy.source().originId(), copy.path());
          return place == null || !WriteIntentOverlay.covers(place, deed.made(), copy.stamp());
        })
        .toList();
  }

  /// One attempt to apply an intent to its remaining locations.
  private final class Rest {
    private final Tree tree;
    private final FileLocator.Copies now;
    private final Deed deed;
    private final List<Place> left = new ArrayList<>();
    private final List<SaveFileRecord> written = new ArrayList<>();

    Rest(Tree tree, FileLocator.Copies now, Deed deed) {
      this.tree = tree;
      this.now = now;
      this.deed = deed;
    }

    Future<Void> bring() {
      Future<Void> done = Future.succeededFuture();
      for (var place : deed.places()) {
        done = done.compose(_ -> bring(place));
      }
      return done.compose(_ -> {
        if (left.equals(deed.places()) && !deed.open()) {
          return Future.succeededFuture();
        }
        return deeds
            .reached(deed, left, written, REST.toMillis())
            .map(_ -> {
              if (left.isEmpty()) {
                LOG.info("Write intent applied to all origins: tree={} key={} kind={}", deed.tree(), deed.key(), deed.kind());
                deeds.tell(deed.tree(), deed.key(), EntryChanged.SETTLED);
              }
              return null;
            });
      });
    }

    private Future<Void> bring(Place place) {
      var source = source(place);
      if (source == null) {
        return Future.succeededFuture();
      }
      if (now.silent().containsKey(place.originId())) {
        left.add(place);
        return Future.succeededFuture();
      }
      var copy = copy(place);
      if (copy == null || !WriteIntentOverlay.covers(place, deed.made(), copy.stamp())) {
        // The file is absent or was written externally after the intent.
        return Future.succeededFuture();
      }
      // An older timestamp alone does not justify destroying a file that was never observed.
      boolean keep = !WriteIntentOverlay.isKnown(place, copy.stamp());
      var brought =
          deed.kind().equals(Deed.DELETED)
              ? SupersededFileHandler.remove(env, copy, keep)
              : replace(source, copy, keep);
      return brought
          .onSuccess(_ -> figures.caughtUp())
          .recover(cause -> {
            left.add(place);
            LOG.warn(
                "Failed to update stale replica, it stays hidden: tree={} key={} origin={} error={}",
                deed.tree(),
                deed.key(),
                place.originId(),
                KintsugiException.from(cause).text());
            return Future.succeededFuture();
          });
    }

    private @Nullable Source source(Place place) {
      for (var source : tree.sources()) {
        if (source.originId().equals(place.originId())
            && TreePathMapper.of(source, deed.key()).equals(place.path())) {
          return source;
        }
      }
      return null;
    }

    private @Nullable FileReplica copy(Place place) {
      for (var copy : now.seen()) {
        if (copy.source().originId().equals(place.originId()) && copy.path().equals(place.path())) {
          return copy;
        }
      }
      return null;
    }

    /// Replaces an old replica with exactly the content recorded in the intent.
    private Future<Void> replace(Source source, FileReplica old, boolean keep) {
      var donors =
          later(deed, now).stream()
              .filter(copy -> copy.stamp().sizeBytes() == deed.sizeBytes() && !copy.isRotten())
              .iterator();
      var none =
          KintsugiException.of(
              FailureCode.UNAVAILABLE, "No replica of the new content is readable");
      return filled(source, old, donors, none)
          .compose(draft ->
              (keep ? SupersededFileHandler.keep(env, old) : Future.succeededFuture())
                  .compose(_ -> draft.publish(new Standing(old.stamp())))
                  .onFailure(cause -> draft.discard(KintsugiException.from(cause)))
                  .map(stamp -> {
                    written.add(
                        new SaveFileRecord(
                            draft.originId(),
                            draft.path(),
                            stamp,
                            Objects.requireNonNull(deed.sha256())));
                    return null;
                  }));
    }

    /// Stages a copy of the first donor whose hash matches the intent.
    private Future<StagedReplica> filled(
        Source source, FileReplica old, Iterator<FileReplica> donors, KintsugiException last) {
      if (!donors.hasNext()) {
        return Future.failedFuture(last);
      }
      var donor = donors.next();
      return StagedReplica.begin(env, source, deed.key(), deed.sizeBytes(), old.timeBy(donor))
          .compose(draft ->
              filled(draft, donor)
                  .map(draft)
                  .recover(cause -> {
                    draft.discard(KintsugiException.from(cause));
                    return filled(source, old, donors, KintsugiException.from(cause));
                  }));
    }

    private Future<Void> filled(StagedReplica draft, FileReplica from) {
      return copied(draft, from)
          .map(copied -> {
            if (!copied.sha256().equals(deed.sha256())) {
              throw KintsugiException.of(
                  FailureCode.CONFLICT,
                  "The replica on " + from.source().originId() + " does not match the write intent");
            }
            return null;
          });
    }

    private Future<FanOutWriter.Filled> copied(StagedReplica draft, FileReplica from) {
      var bytes = env.streams().await(StreamTransport.OBJECT_WINDOW_BYTES);
      bytes.pause();
      var fan = new FanOutWriter(env, bytes, deed.sizeBytes(), List.of(draft), 1);
      var filled = fan.run();
      env.bus()
          .request(
              OriginFileReadContract.READ_FILE.at(from.source().originId()),
              new ReadFile(from.path(), from.stamp(), 0, deed.sizeBytes(), bytes.ticket()))
          .onFailure(cause -> fan.stop(KintsugiException.from(cause)));
      return filled;
    }
  }
}
