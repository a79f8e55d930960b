package io.kintsugi.node.member;

import io.kintsugi.common.config.TlsCertificate;
import io.kintsugi.common.filesystem.TextFiles;
import io.kintsugi.common.placement.LocalMachine;
import io.kintsugi.contract.catalog.CatalogClockContract;
import io.kintsugi.contract.catalog.CatalogClockContract.CheckClock;
import io.kintsugi.contract.catalog.CatalogClockContract.ClockVerdict;
import io.kintsugi.contract.node.MemberContract.HostCondition;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Measures the free space, clock and database certificate of this node once a minute. They become
/// part of the node's state, so that the node that evaluates the alert rules sees those of all
/// others.
final class HostConditionMonitor {
  private static final Duration INTERVAL = Duration.ofMinutes(1);

  private final Vertx vertx;
  private final RuntimeEnvironment env;
  private final Path dataDir;
  private final @Nullable Path databaseCertificate;
  private HostCondition latest = new HostCondition(null, null, null, null, null);

  HostConditionMonitor(
      Vertx vertx, RuntimeEnvironment env, Path dataDir, @Nullable Path databaseCertificate) {
    this.vertx = vertx;
    this.env = env;
    this.dataDir = dataDir;
    this.databaseCertificate = databaseCertificate;
  }

  HostCondition latest() {
    return latest;
  }

  /// Measures now and then repeatedly. A hung disk occupies at most two threads.
  void start() {
    var freeBytes = read(dataDir, HostConditionMonitor::measureFreeBytes);
    var expiry = read(databaseCertificate, HostConditionMonitor::readExpiry);
    var machine =
        vertx.executeBlocking(
            () -> LocalMachine.isSimulated() ? null : LocalMachine.findName().orElse(null), false);
    Future.join(freeBytes, checkClock(), expiry, machine)
        .onComplete(_ -> {
          latest =
              new HostCondition(
                  freeBytes.result(),
                  latest.clockSuspect(),
                  latest.dateUnconfirmed(),
                  expiry.result(),
                  machine.result());
          env.after(INTERVAL, this::start);
        });
  }

  /// Updates the state of the clock, which becomes unknown if the check fails.
  Future<ClockVerdict> checkClock() {
    return env.bus()
        .request(CatalogClockContract.CHECK_CLOCK, new CheckClock())
        .andThen(clock ->
            latest =
                new HostCondition(
                    latest.freeBytes(),
                    clock.succeeded() ? clock.result().suspect() : null,
                    clock.succeeded() ? clock.result().unconfirmed() : null,
                    latest.databaseCertificateExpires(),
                    latest.machine()));
  }

  private interface PathReader<T> {
    T read(Path path) throws IOException;
  }

  private <T> Future<T> read(@Nullable Path path, PathReader<T> reader) {
    return path == null
        ? Future.succeededFuture()
        : vertx.executeBlocking(() -> reader.read(path), false).map(Objects::requireNonNull);
  }

  /// The chain may be in any order, so the first certificate that is no authority counts.
  private static Instant readExpiry(Path file) throws IOException {
    var chain = TlsCertificate.parseCertificates(file, TextFiles.read(file));
    var own = chain.stream().filter(one -> one.getBasicConstraints() < 0).findFirst();
    return own.orElse(chain.getFirst()).getNotAfter().toInstant();
  }

  /// The embedded database may be on a file system of its own.
  private static long measureFreeBytes(Path dataDir) throws IOException {
    long free = Files.getFileStore(dataDir).getUsableSpace();
    var database = dataDir.resolve("postgres");
    return Files.exists(database)
        ? Math.min(free, Files.getFileStore(database).getUsableSpace())
        : free;
  }
}
