package io.kintsugi.storage.origin.config;

import static io.kintsugi.core.Arguments.require;
import static java.util.Objects.requireNonNullElse;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.PoolConfig;
import io.kintsugi.contract.origin.TrafficBudget;
import io.kintsugi.contract.risk.AcceptedRisks;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The settings of the origin feature.
///
/// @param offline whether the node runs only for a recovery
/// @param journal whether the journal is deployed
/// @param unhealthyThresholds the consecutive failures that make an origin unhealthy, by kind
/// @param acceptedRisks those with which a new origin of the configuration may be taken into use
public record OriginConfig(
    List<OriginDefinition> origins,
    PoolConfig pool,
    Path keyFile,
    @JsonUnwrapped OriginAccessConfig access,
    boolean clustered,
    @Nullable String zone,
    boolean offline,
    boolean journal,
    @Nullable Long checkTimeoutMillis,
    Map<String, Integer> unhealthyThresholds,
    AcceptedRisks acceptedRisks,
    @JsonUnwrapped Tuning tuning) {
  /// The settings that only `verticles.json` changes.
  ///
  /// @param health other changes to the thresholds, by kind or for `remote`
  /// @param operationTimeoutMillis the deadline of one I/O operation
  /// @param threads the number of I/O threads per origin
  public record Tuning(
      Map<String, ThresholdChange> health, long operationTimeoutMillis, int threads) {
    public static final Tuning DEFAULT =
        new Tuning(/* health= */ Map.of(), /* operationTimeoutMillis= */ 30_000, /* threads= */ 4);
  }

  /// Replaces the health thresholds that are not null.
  public record ThresholdChange(
      @Nullable Integer fall,
      @Nullable Integer rise,
      @Nullable Long calmMillis,
      @Nullable Long calmMaxMillis,
      @Nullable Long forgetMillis,
      @Nullable Long slowMillis,
      @Nullable Long recheckMillis) {}

  private static final int MAX_THREADS = 64;

  /// The current definition and probe settings of a running origin. Updated only on its host's
  /// context.
  public static final class LiveConfig {
    private static final Duration MAX_RECONNECT_TIMEOUT = Duration.ofSeconds(20);

    private OriginDefinition definition;
    private @Nullable Duration probeInterval;
    private @Nullable Duration probeTimeout;
    private volatile Duration reconnectTimeout = Duration.ZERO;

    public LiveConfig(OriginDefinition definition) {
      this.definition = definition;
    }

    public void setProbeInterval(Duration interval) {
      probeInterval = interval;
    }

    /// Returns the time between probes of a healthy origin.
    public Duration probeInterval(Duration defaultValue) {
      return probeInterval == null ? defaultValue : probeInterval;
    }

    public void setProbeTimeout(Duration timeout) {
      probeTimeout = timeout;
    }

    public Duration probeTimeout(Duration defaultValue) {
      var timeout = probeTimeout == null ? defaultValue : probeTimeout;
      return remote() ? Collections.max(List.of(timeout, reconnectTimeout)) : timeout;
    }

    /// Extends the timeout of a remote origin. After a dropped connection a probe must log in
    /// first, which on a slow line takes several times as long as the last one did. Thread-safe.
    public void recordProbeDuration(long nanos) {
      reconnectTimeout =
          Collections.min(List.of(Duration.ofNanos(5 * nanos), MAX_RECONNECT_TIMEOUT));
    }

    public void update(OriginDefinition changed) {
      definition = changed;
    }

    public String id() {
      return definition.id();
    }

    public OriginKind kind() {
      return definition.kind();
    }

    /// Returns the path or URL for display.
    public String path() {
      return DriverFactory.location(definition);
    }

    public int priority() {
      return definition.priority();
    }

    public String domain() {
      return definition.domain();
    }

    public boolean remote() {
      return definition.remote();
    }

    public boolean encryptsAtRest() {
      return definition.encryptsAtRest();
    }

    public boolean billsRequests() {
      return definition.billsRequests();
    }

    public TrafficBudget budget() {
      return TrafficBudget.of(definition);
    }

    public long reserveBytes() {
      return definition.reserveBytes();
    }

    public Map<String, String> settings() {
      return definition.settings();
    }

    public boolean readEnabled() {
      return definition.readEnabled();
    }

    public boolean holdsFiles() {
      return definition.holdsFiles();
    }

    public boolean writeEnabled() {
      return definition.writeEnabled();
    }
  }

  public OriginConfig {
    origins = origins.stream().map(DriverFactory::validateAndNormalize).toList();
    var ids = new HashSet<String>();
    origins.forEach(origin -> require(ids.add(origin.id()), "Duplicate origin id " + origin.id()));
    pool = PoolConstraints.validate(pool);
    require(
        tuning.threads() >= 1 && tuning.threads() <= MAX_THREADS,
        "threads must be 1 to " + MAX_THREADS);
    require(
        tuning.operationTimeoutMillis() > 0
            && (checkTimeoutMillis == null || checkTimeoutMillis > 0),
        "Timeouts must be positive");
  }

  public Duration checkInterval() {
    return Duration.ofMillis(pool.healthCheckIntervalMillis());
  }

  public Duration checkTimeout() {
    return Duration.ofMillis(requireNonNullElse(checkTimeoutMillis, 5_000L));
  }

  public Duration operationTimeout() {
    return Duration.ofMillis(tuning.operationTimeoutMillis());
  }
}
