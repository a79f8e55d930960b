package io.kintsugi.node;

import io.kintsugi.common.config.ClusterCertificates;
import io.kintsugi.common.config.NodeConfig;
import io.kintsugi.common.config.StartupException;
import io.kintsugi.common.config.TlsCertificate;
import io.kintsugi.common.config.VerticleDeploymentConfig;
import io.kintsugi.contract.node.MemberContract;
import io.kintsugi.contract.node.MemberContract.DeploymentState;
import io.kintsugi.contract.node.MemberContract.VerticleState;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Secret;
import io.kintsugi.core.UntrustedText;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.core.bus.NodeStart;
import io.kintsugi.core.bus.VertxMessageBus;
import io.kintsugi.gateway.web.HttpServerRegistry;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Records the outcome of each deployment and publishes the node's state for the `member` verticle.
final class DeploymentReporter {
  private static final Pattern URI_CREDENTIALS = Pattern.compile("://\\S*@");
  private static final int MAX_CAUSE_CHARS = 300;

  private final MessageBus bus;
  private final HttpServerRegistry listeners;
  private final List<VerticleState> verticles = new ArrayList<>();
  private final CompletableFuture<NodeStart> started = new CompletableFuture<>();
  private @Nullable String setupProblem;
  private boolean ready;
  private boolean stopping;
  private @Nullable Instant httpsCertificateExpires;

  DeploymentReporter(Vertx vertx) {
    bus = new VertxMessageBus(vertx);
    listeners = HttpServerRegistry.of(vertx);
    bus.handle(
        NodeStart.AWAIT, _ -> Future.fromCompletionStage(started, vertx.getOrCreateContext()));
  }

  void recordDeployed(VerticleDeploymentConfig.Entry entry) {
    record(entry, "deployed", null);
  }

  void recordFailed(VerticleDeploymentConfig.Entry entry, NodeConfig config, Throwable cause) {
    var secrets =
        Stream.of(config.secrets().adminToken(), config.secrets().adminLogin(), config.s3Secret())
            .flatMap(Stream::ofNullable);
    record(entry, "failed", "failed to start: " + describe(cause, secrets.toList()));
  }

  /// A self-signed certificate counts as never expiring, because the node renews it.
  synchronized void recordCertificate(TlsCertificate certificate) {
    httpsCertificateExpires =
        certificate.source().selfSigned() ? ClusterCertificates.NO_EXPIRY : certificate.expiresAt();
    publish(ready, stopping);
  }

  /// Shows as a problem of `access`, with which the node is not ready. Null ends it.
  synchronized void recordSetupProblem(@Nullable String problem) {
    setupProblem = problem;
    publish(ready, stopping);
  }

  void reportReady() {
    publish(true, false);
    started.complete(new NodeStart());
  }

  void reportStopping() {
    publish(false, true);
  }

  private synchronized void record(
      VerticleDeploymentConfig.Entry entry, String state, @Nullable String problem) {
    verticles.removeIf(previous -> previous.name().equals(entry.name()));
    verticles.add(
        new VerticleState(
            entry.name(),
            entry.type().getName(),
            entry.instances(),
            entry.threading().name(),
            entry.required(),
            state,
            problem));
    publish(false, false);
  }

  private synchronized void publish(boolean ready, boolean stopping) {
    this.ready = ready;
    this.stopping = stopping;
    var states =
        verticles.stream()
            .map(state ->
                setupProblem != null && state.name().equals("access")
                    ? state.withProblem(setupProblem)
                    : state)
            .toList();
    bus.publish(
        MemberContract.DEPLOYMENT_CHANGED,
        new DeploymentState(ready, stopping, states, listeners.ports(), httpsCertificateExpires));
  }

  /// Returns one line for the health endpoints. A library's exception may quote a setting, so the
  /// node's secrets and the credentials in URIs are removed.
  static String describe(Throwable cause, List<Secret> secrets) {
    var text =
        switch (cause) {
          case KintsugiException failure -> failure.text();
          case StartupException failure -> String.valueOf(failure.getMessage());
          default -> cause.toString();
        };
    for (var secret : secrets) {
      text = text.replace(secret.reveal(), "***");
    }
    var line = URI_CREDENTIALS.matcher(text.lines().findFirst().orElse("")).replaceAll("://***@");
    return UntrustedText.truncate(line, MAX_CAUSE_CHARS);
  }
}
