package io.kintsugi.scan.task;

import io.kintsugi.contract.catalog.CatalogPackContract;
import io.kintsugi.contract.catalog.CatalogPackContract.ListPacks;
import io.kintsugi.contract.catalog.CatalogPackContract.NotePacksVerified;
import io.kintsugi.contract.catalog.CatalogPackContract.PackRef;
import io.kintsugi.contract.catalog.CatalogPackContract.PackSum;
import io.kintsugi.contract.catalog.CatalogPackContract.SumPacks;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.Pack;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.Future;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Quick-scans all packs of one origin by name and size. A pack passes if it is long enough to
/// contain its last live record; otherwise its records are checked individually.
final class PackInventoryScanTask implements ScanTask {
  private static final Logger LOG = LoggerFactory.getLogger(PackInventoryScanTask.class);
  private static final int NAMES_PER_PAGE = 64;
  private static final int NOTES_MAX = 1000;

  private final ScanTaskContext errand;
  private final String originId;
  private final List<PackSum> sums = new ArrayList<>();
  private final List<String> sound = new ArrayList<>();
  private Map<String, OriginState> origins = Map.of();
  private ScanCounters figures = ScanCounters.NONE;
  private boolean whole = true;
  private int compared;
  private @Nullable PackPageScanner pages;
  private Instant horizon = Instant.EPOCH;
  private boolean cancelled;

  PackInventoryScanTask(ScanTaskContext errand, String originId) {
    this.errand = errand;
    this.originId = originId;
  }

  @Override
  public Future<Outcome> run() {
    return errand
        .horizon()
        .get()
        .compose(at -> {
          horizon = at;
          return errand.origins();
        })
        .compose(found -> {
          origins = found;
          // Read the catalog first: every record it lists is already on the origin.
          return sumUp(null);
        })
        .compose(_ -> listPacks())
        .compose(there -> compare(there))
        .compose(_ -> noteCoverage(0))
        .map(_ -> new Outcome(figures, List.of()));
  }

  private Future<Void> sumUp(@Nullable PackRef after) {
    if (cancelled) {
      return ScanTaskContext.calledOff();
    }
    var bus = errand.env().bus();
    return bus.request(
            CatalogPackContract.LIST_PACKS, new ListPacks(originId, after, NAMES_PER_PAGE))
        .compose(page -> {
          var names = page.packs().stream().map(PackRef::pack).toList();
          return bus.request(
                  CatalogPackContract.SUM_PACKS,
                  new SumPacks(originId, names, errand.plan().scope()))
              .compose(response -> {
                sums.addAll(response.packs());
                whole &= response.whole();
                var next = page.nextAfter();
                return next == null ? Future.succeededFuture() : sumUp(next);
              });
        });
  }

  /// Returns the origin's packs by name, or null if they cannot be listed.
  private Future<@Nullable Map<String, Pack>> listPacks() {
    var origin = origins.get(originId);
    var incarnation = origin == null ? null : origin.incarnation();
    if (incarnation == null || !DamageClassifier.isOurs(origin)) {
      return Future.succeededFuture(null);
    }
    return errand
        .env()
        .bus()
        .request(OriginContract.LIST_PACKS.at(originId), new OriginContract.ListPacks(incarnation))
        .<@Nullable Map<String, Pack>>map(response -> {
          var there = new HashMap<String, Pack>();
          response.packs().forEach(pack -> there.put(pack.name(), pack));
          return there;
        })
        .otherwise(cause -> {
          LOG.atWarn()
              .addKeyValue("task", errand.scanId())
              .addKeyValue("code", KintsugiException.from(cause).code())
              .log("Failed to list packs origin={} error={}", originId, KintsugiException.from(cause).text());
          return null;
        });
  }

  private Future<Void> compare(@Nullable Map<String, Pack> there) {
    Future<Void> done = Future.succeededFuture();
    for (var sum : sums) {
      if (there == null) {
        count(sum, sum.records());
      } else if (isSound(sum, there.get(sum.pack()))) {
        sound.add(sum.pack());
        count(sum, 0);
      } else {
        done = done.compose(_ -> lookInto(sum));
      }
    }
    return done;
  }

  private boolean isSound(PackSum sum, @Nullable Pack pack) {
    var origin = origins.get(originId);
    return pack != null
        && pack.sizeBytes() >= sum.endBytes()
        && origin != null
        && sum.incarnation() != null
        && sum.incarnation().equals(origin.incarnation());
  }

  private void count(PackSum sum, long unreachable) {
    compared++;
    var away = unreachable == 0 ? List.<String>of() : List.of(originId);
    figures = figures.plus(new ScanCounters(sum.objects(), sum.bytes(), 0, 0, unreachable, away));
  }

  private Future<Void> lookInto(PackSum sum) {
    if (cancelled) {
      return ScanTaskContext.calledOff();
    }
    var walk = new PackPageScanner(errand, new ScanUnit.Pack(originId, sum.pack()), origins, null);
    pages = walk;
    return walk.run()
        .map(outcome -> {
          compared++;
          figures = figures.plus(outcome.figures());
          if (walk.isCovered()) {
            sound.add(sum.pack());
          }
          return null;
        });
  }

  private Future<Void> noteCoverage(int from) {
    if (!whole || from >= sound.size()) {
      return Future.succeededFuture();
    }
    int to = Math.min(sound.size(), from + NOTES_MAX);
    var note =
        new NotePacksVerified(
            originId, sound.subList(from, to), errand.plan().depthWord(), horizon);
    return errand
        .env()
        .bus()
        .request(CatalogPackContract.NOTE_PACKS_VERIFIED, note)
        .compose(_ -> noteCoverage(to));
  }

  @Override
  public void cancel() {
    cancelled = true;
    if (pages != null) {
      pages.cancel();
    }
  }

  @Override
  public double fraction() {
    return sums.isEmpty() ? 0 : (double) compared / sums.size();
  }

  @Override
  public long shareBytesPerSecond() {
    return errand.shareBytesPerSecond();
  }
}
