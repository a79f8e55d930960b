package io.kintsugi.gateway.s3.handler;

import io.kintsugi.common.health.QuorumCheck;
import io.kintsugi.common.health.ReadinessCheck;
import io.kintsugi.common.health.SharedCheck;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.s3.auth.S3Authenticator;
import io.kintsugi.gateway.s3.http.S3Exchange;
import io.kintsugi.gateway.s3.protocol.S3RequestHead;
import io.vertx.core.Future;
import java.util.EnumMap;
import java.util.Map;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Answers the health probes of MinIO, which Compose files, load balancers and `mc ready` send to
/// the S3 port. Anyone may send them, so a response consists of its status.
public final class HealthProbeHandlers {
  public enum Probe {
    LIVE,
    READY,
    WRITE,
    READ,
    MAINTENANCE
  }

  private final RuntimeEnvironment env;
  private final ReadinessCheck readiness;
  private final QuorumCheck quorum;
  private final Map<Probe, SharedCheck<Boolean>> runs = new EnumMap<>(Probe.class);

  public HealthProbeHandlers(RuntimeEnvironment env) {
    this.env = env;
    readiness = new ReadinessCheck(env);
    quorum = new QuorumCheck(env);
  }

  /// Returns null for any other request. A signed one addresses the bucket `minio`.
  public static @Nullable Probe parse(S3RequestHead head, @Nullable String hostBucket) {
    if (!head.path().startsWith("/minio/health/")
        || hostBucket != null
        || !(head.method().equals("GET") || head.method().equals("HEAD"))
        || S3Authenticator.isSigned(head)) {
      return null;
    }
    boolean maintenance = "true".equals(head.param("maintenance"));
    return switch (head.path()) {
      case "/minio/health/live" -> Probe.LIVE;
      case "/minio/health/ready" -> Probe.READY;
      case "/minio/health/cluster" -> maintenance ? Probe.MAINTENANCE : Probe.WRITE;
      case "/minio/health/cluster/read" -> maintenance ? Probe.MAINTENANCE : Probe.READ;
      default -> null;
    };
  }

  public Future<Void> handle(S3Exchange exchange, Probe probe) {
    exchange.excludeFromMetrics();
    int failureStatus = probe == Probe.MAINTENANCE ? 412 : 503;
    return runs.computeIfAbsent(probe, _ -> new SharedCheck<>(env))
        .run(() -> check(probe))
        .otherwise(false)
        .onSuccess(passed ->
            exchange.respond(passed ? 200 : failureStatus, Map.of("Cache-Control", "no-store")))
        .mapEmpty();
  }

  private Future<Boolean> check(Probe probe) {
    return switch (probe) {
      case LIVE -> Future.succeededFuture(true);
      case READY -> readiness.check().map(ReadinessCheck.Readiness::isReady);
      case WRITE -> after(Probe.READY, quorum::canWrite);
      case READ -> after(Probe.READY, quorum::canRead);
      case MAINTENANCE -> after(Probe.WRITE, quorum::canSpareThisNode);
    };
  }

  private Future<Boolean> after(Probe prerequisite, Supplier<Future<Boolean>> next) {
    return check(prerequisite)
        .compose(passed -> passed ? next.get() : Future.succeededFuture(false));
  }
}
