package io.kintsugi.scan;

import io.kintsugi.contract.ScanContract.ListScans;
import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOriginContract.GetCluster;
import io.kintsugi.contract.catalog.CatalogScanContract;
import io.kintsugi.contract.catalog.CatalogScanContract.FindScan;
import io.kintsugi.contract.catalog.CatalogScanContract.ScanRow;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.scan.task.ScanStateMachine;
import io.vertx.core.Future;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// Queries the open and finished scans stored in the catalog.
final class ScanHistory {
  private static final int ROWS_PER_PAGE = 100;

  /// Limits how far back a filtered query searches.
  private static final int PAGES_MAX = 20;

  private final RuntimeEnvironment env;

  /// The last completed scan of all data.
  ///
  /// @param ended its end time, or the cluster's creation time if there was none
  /// @param incarnations the origin incarnations at its start, by origin id
  record LastWhole(Instant ended, Map<String, String> incarnations) {
    LastWhole {
      incarnations = Map.copyOf(incarnations);
    }
  }

  /// One page, newest first.
  record Page(List<ScanRow> rows, @Nullable String nextAfter) {
    Page {
      rows = List.copyOf(rows);
    }
  }

  ScanHistory(RuntimeEnvironment env) {
    this.env = env;
  }

  Future<ScanRow> find(String scanId) {
    return env.bus().request(CatalogScanContract.FIND_SCAN, new FindScan(scanId));
  }

  Future<List<ScanRow>> open() {
    return open(new ArrayList<>(), null);
  }

  private Future<List<ScanRow>> open(List<ScanRow> found, @Nullable String after) {
    var request = new CatalogScanContract.ListScans(true, after, ROWS_PER_PAGE);
    return env.bus()
        .request(CatalogScanContract.LIST_SCANS, request)
        .compose(page -> {
          found.addAll(page.scans());
          var next = page.nextAfter();
          return next == null ? Future.succeededFuture(found) : open(found, next);
        });
  }

  Future<Page> list(ListScans request) {
    var status = request.status();
    return collect(
        new ArrayList<>(),
        request.after(),
        request.max(),
        PAGES_MAX,
        row -> status == null || row.status().equalsIgnoreCase(status));
  }

  Future<LastWhole> lastWhole() {
    return collect(new ArrayList<>(), null, 1, PAGES_MAX, ScanHistory::isWhole)
        .compose(page -> {
          if (!page.rows().isEmpty()) {
            var row = page.rows().getFirst();
            var ended = row.ended();
            return Future.succeededFuture(
                new LastWhole(
                    ended == null ? row.created() : ended, ScanRun.bookmark(row).incarnations()));
          }
          return env.bus()
              .request(CatalogOriginContract.GET_CLUSTER, new GetCluster())
              .map(cluster -> new LastWhole(cluster.created(), Map.of()));
        });
  }

  private static boolean isWhole(ScanRow row) {
    return row.status().equals(ScanStateMachine.COMPLETED) && ScanRun.plan(row).isWhole();
  }

  private Future<Page> collect(
      List<ScanRow> found,
      @Nullable String after,
      int max,
      int pagesLeft,
      Predicate<ScanRow> wanted) {
    var request = new CatalogScanContract.ListScans(false, after, ROWS_PER_PAGE);
    return env.bus()
        .request(CatalogScanContract.LIST_SCANS, request)
        .compose(page -> {
          for (var row : page.scans()) {
            if (found.size() == max) {
              return Future.succeededFuture(new Page(found, found.getLast().scanId()));
            }
            if (wanted.test(row)) {
              found.add(row);
            }
          }
          var next = page.nextAfter();
          return next == null || pagesLeft == 1 || found.size() == max
              ? Future.succeededFuture(new Page(found, next))
              : collect(found, next, max, pagesLeft - 1, wanted);
        });
  }
}
