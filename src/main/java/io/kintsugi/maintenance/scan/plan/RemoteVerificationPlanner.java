package io.kintsugi.maintenance.scan.plan;

import io.kintsugi.contract.catalog.CatalogScanSelectionContract;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.AgedSegment;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.ListOldestSegments;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.ScanPolicy;
import io.kintsugi.contract.origin.MonthlyTraffic;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.contract.origin.OriginRegistryContract.GetTraffic;
import io.kintsugi.contract.origin.OriginRegistryContract.TrafficReport;
import io.kintsugi.contract.origin.TrafficBudget;
import io.kintsugi.core.Pure;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.maintenance.scan.task.ScanUnit;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Chooses the segments on remote origins to read in full next, oldest first.
///
/// Background work may use half of an origin's budget this way, evenly over the month. The other
/// half is left for repairs. What does not fit is older next time, and so comes first.
public final class RemoteVerificationPlanner {
  /// Leaves time to read a segment before the alert on data that is unverified for 30 days.
  private static final Duration MIN_AGE = Duration.ofDays(20);

  private static final double BUDGET_SHARE = 0.5;
  private static final int SEGMENTS_PER_UNIT = 16;

  /// What to read now.
  ///
  /// @param oldest the earliest time at which a remote shard was last written or read in full, or
  ///   null if there is none
  public record RemoteVerificationPlan(List<ScanUnit> units, @Nullable Instant oldest) {
    public RemoteVerificationPlan {
      units = List.copyOf(units);
    }
  }

  private final RuntimeEnvironment env;

  public RemoteVerificationPlanner(RuntimeEnvironment env) {
    this.env = env;
  }

  /// Plans nothing if the policy has turned periodic deep scans off.
  public Future<RemoteVerificationPlan> plan(ScanPolicy policy) {
    var segments = new ArrayList<AgedSegment>();
    var reports = new HashMap<String, TrafficReport>();
    return env.bus()
        .request(OriginContract.LIST_ORIGINS, new ListOrigins())
        .compose(pool ->
            SequentialFutures.forEach(
                    pool.origins().stream().filter(OriginState::remote).toList(),
                    origin -> load(origin.id(), segments, reports))
                .map(_ -> {
                  segments.sort(Comparator.comparing(AgedSegment::verified));
                  var due =
                      policy.deepScanProbability() == 0
                          ? List.<String>of()
                          : select(segments, pool.byId(), reports, env.clock().instant());
                  return new RemoteVerificationPlan(
                      SequentialFutures.partition(due, SEGMENTS_PER_UNIT).stream()
                          .<ScanUnit>map(ScanUnit.Segments::new)
                          .toList(),
                      segments.isEmpty() ? null : segments.getFirst().verified());
                }));
  }

  private Future<?> load(
      String originId, List<AgedSegment> segments, Map<String, TrafficReport> reports) {
    return env.bus()
        .request(OriginRegistryContract.GET_TRAFFIC.at(originId), new GetTraffic())
        .onSuccess(report -> reports.put(originId, report))
        .transform(_ ->
            env.bus()
                .request(
                    CatalogScanSelectionContract.LIST_OLDEST_SEGMENTS,
                    new ListOldestSegments(originId)))
        .map(oldest -> segments.addAll(oldest.segments()));
  }

  /// Returns write ids. Skips the segments that cannot come out as verified, because they would be
  /// downloaded again and again.
  ///
  /// @param segments ordered by age, oldest first
  /// @param reports by origin id; nothing is read from a remote origin without one
  @Pure
  static List<String> select(
      List<AgedSegment> segments,
      Map<String, OriginState> origins,
      Map<String, TrafficReport> reports,
      Instant now) {
    var allowances = new HashMap<String, Allowance>();
    reports.forEach((id, report) -> {
      var traffic = report.traffic();
      if (traffic != null) {
        allowances.put(
            id, new Allowance(report.budget(), traffic, BUDGET_SHARE * elapsedShareOfMonth(now)));
      }
    });
    var selected = new LinkedHashSet<String>();
    for (var segment : segments) {
      var holders =
          segment.originIds().stream().flatMap(id -> Stream.ofNullable(origins.get(id))).toList();
      if (selected.contains(segment.writeId())
          || segment.healing()
          || segment.verified().isAfter(now.minus(MIN_AGE))
          || holders.stream().filter(OriginState::online).count() < segment.originIds().size()) {
        continue;
      }
      boolean fits = true;
      for (var holder : holders) {
        var allowance = allowances.get(holder.id());
        fits &= !holder.remote() || (allowance != null && allowance.take(segment.shardBytes()));
      }
      if (fits) {
        selected.add(segment.writeId());
      }
    }
    return List.copyOf(selected);
  }

  private static double elapsedShareOfMonth(Instant now) {
    var time = now.atOffset(ZoneOffset.UTC);
    return (double) time.getDayOfMonth() / time.toLocalDate().lengthOfMonth();
  }

  /// What one origin may still use today. Once a shard does not fit, no younger one does either.
  private static final class Allowance {
    private final TrafficBudget budget;
    private final double maxRatio;
    private long requests;
    private long downloadedBytes;

    Allowance(TrafficBudget budget, MonthlyTraffic used, double maxRatio) {
      this.budget = budget;
      this.maxRatio = maxRatio;
      requests = used.backgroundRequests();
      downloadedBytes = used.backgroundDownloadedBytes();
    }

    boolean take(long shardBytes) {
      requests += MonthlyTraffic.REQUESTS_PER_SHARD + shardBytes / MonthlyTraffic.BYTES_PER_REQUEST;
      downloadedBytes += shardBytes;
      return budget.usedRatio(requests, downloadedBytes) <= maxRatio;
    }
  }
}
