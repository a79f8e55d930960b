package io.kintsugi.maintenance.scan;

import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOriginContract.GetCluster;
import io.kintsugi.contract.catalog.CatalogScanContract;
import io.kintsugi.contract.catalog.CatalogScanContract.FindScan;
import io.kintsugi.contract.catalog.CatalogScanContract.ScanRow;
import io.kintsugi.contract.catalog.CatalogScanContract.ScanRows;
import io.kintsugi.contract.maintenance.ScanContract.ListScans;
import io.kintsugi.contract.model.scan.ScanState;
import io.kintsugi.core.PagingLoop;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.maintenance.scan.task.ScanSpec;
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
  private static final int MAX_PAGES = 20;

  private final RuntimeEnvironment env;

  /// The last completed scan of all data, or rolling scan.
  ///
  /// @param ended its end time, or the cluster's creation time if there was none
  /// @param incarnations the origin incarnations at its start, by origin id
  record LastFullScan(Instant ended, Map<String, String> incarnations) {
    LastFullScan {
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

  Future<List<ScanRow>> listOpen() {
    return PagingLoop.collect(
        after ->
            env.bus()
                .request(
                    CatalogScanContract.LIST_SCANS,
                    new CatalogScanContract.ListScans(true, after, ROWS_PER_PAGE)),
        ScanRows::nextAfter,
        ScanRows::scans);
  }

  Future<Page> list(ListScans request) {
    var status = request.status();
    if (status != null && !status.isFinal() && request.after() == null) {
      // Metrics and dashboards poll for these, and must not search the history each time.
      return listOpen()
          .map(open -> {
            var rows = open.reversed().stream().filter(row -> row.status() == status).toList();
            var page = rows.stream().limit(request.max()).toList();
            return new Page(page, rows.size() > page.size() ? page.getLast().scanId() : null);
          });
    }
    return collect(
        new ArrayList<>(),
        request.after(),
        request.max(),
        MAX_PAGES,
        row -> status == null || row.status() == status);
  }

  Future<LastFullScan> findLastFullScan() {
    return collect(new ArrayList<>(), null, 1, MAX_PAGES, ScanHistory::isCompletedFullScan)
        .compose(page -> {
          if (!page.rows().isEmpty()) {
            var row = page.rows().getFirst();
            var ended = row.ended();
            return Future.succeededFuture(
                new LastFullScan(
                    ended == null ? row.created() : ended,
                    ScanRun.decodeCheckpoint(row).incarnations()));
          }
          return env.bus()
              .request(CatalogOriginContract.GET_CLUSTER, new GetCluster())
              .map(cluster -> new LastFullScan(cluster.created(), Map.of()));
        });
  }

  private static boolean isCompletedFullScan(ScanRow row) {
    var spec = ScanRun.decodeSpec(row);
    return row.status() == ScanState.COMPLETED && (spec.isFullScan() || spec.isRolling());
  }

  /// Returns the last two scans with this cause that have ended, oldest first.
  Future<List<ScanRow>> findLastEnded(ScanSpec.Trigger cause) {
    Predicate<ScanRow> filter =
        row -> row.ended() != null && ScanRun.decodeSpec(row).cause() == cause;
    return collect(new ArrayList<>(), null, 2, MAX_PAGES, filter)
        .map(page -> page.rows().reversed());
  }

  private Future<Page> collect(
      List<ScanRow> rows,
      @Nullable String after,
      int max,
      int pagesLeft,
      Predicate<ScanRow> filter) {
    var request = new CatalogScanContract.ListScans(false, after, ROWS_PER_PAGE);
    return env.bus()
        .request(CatalogScanContract.LIST_SCANS, request)
        .compose(page -> {
          for (var row : page.scans()) {
            if (rows.size() == max) {
              return Future.succeededFuture(new Page(rows, rows.getLast().scanId()));
            }
            if (filter.test(row)) {
              rows.add(row);
            }
          }
          var next = page.nextAfter();
          return next == null || pagesLeft == 1 || rows.size() == max
              ? Future.succeededFuture(new Page(rows, next))
              : collect(rows, next, max, pagesLeft - 1, filter);
        });
  }
}
