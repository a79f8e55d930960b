package io.kintsugi;

import io.kintsugi.config.NodeConfig;
import io.kintsugi.config.NodeMode;
import io.kintsugi.config.StartupException;
import io.kintsugi.config.TlsCertificate;
import io.kintsugi.core.diagnostics.LoggingConfigurator;
import java.io.IOException;
import java.lang.invoke.MethodHandleProxies;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.MethodType;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Reloads the configuration of a running node, on SIGHUP or when a file changes.
///
/// Everything is read and validated before anything is applied, so an invalid file or certificate
/// changes nothing. Changed settings that cannot be applied without a restart are logged.
final class ConfigReloader {
  private static final Logger LOG = LoggerFactory.getLogger(ConfigReloader.class);
  private static final Duration POLL_INTERVAL = Duration.ofMillis(500);

  /// The components of [NodeConfig] that a reload applies.
  private static final Set<String> RELOADABLE = Set.of("logFormat", "logLevels", "tls");

  /// The components that it also applies in `serve` mode, except for the cluster key.
  private static final Set<String> CREDENTIALS =
      Set.of("secrets", "s3AccessKey", "s3Secret", "s3SecretFile");

  private final KintsugiNode node;
  private final NodeConfig startupConfig;
  private final Supplier<NodeConfig> source;
  private volatile NodeConfig current;

  /// @param source resolves the flags, the environment and the configuration file again
  ConfigReloader(KintsugiNode node, NodeConfig startupConfig, Supplier<NodeConfig> source) {
    this.node = node;
    this.startupConfig = startupConfig;
    this.source = source;
    current = startupConfig;
  }

  synchronized void reload() {
    try {
      var next = source.get();
      reloadCertificate(next);
      if (next.mode() == NodeMode.SERVE) {
        node.replaceCredentials(next);
      }
      current.logLevels().keySet().stream()
          .filter(name -> !next.logLevels().containsKey(name))
          .forEach(LoggingConfigurator::resetLevel);
      LoggingConfigurator.apply(startupConfig.node(), next.logFormat(), next.logLevels());
      current = next;
      var pending = findChangesNeedingRestart(next);
      if (!pending.isEmpty()) {
        LOG.warn("Changed settings take effect after a restart settings={}", pending);
      }
      LOG.info("Configuration reloaded");
    } catch (RuntimeException e) {
      LOG.error("Reload failed, keeping the previous configuration cause=\"{}\"", e.getMessage());
    }
  }

  private void reloadCertificate(NodeConfig next) {
    if (startupConfig.tls() != null && next.tls() != null) {
      var certificate = TlsCertificate.load(next.tls());
      var problem = certificate.findValidityProblem(Instant.now());
      if (problem.isPresent()) {
        throw new StartupException(problem.get());
      }
      node.replaceCertificate(certificate);
    }
  }

  /// Compares all record components, so that a setting added later is reported by default.
  private List<String> findChangesNeedingRestart(NodeConfig next) {
    var changed = new ArrayList<String>();
    if ((startupConfig.tls() == null) != (next.tls() == null)) {
      changed.add("tls");
    }
    if (!Objects.equals(startupConfig.secrets().clusterKey(), next.secrets().clusterKey())) {
      changed.add("clusterKey");
    }
    for (var component : NodeConfig.class.getRecordComponents()) {
      var accessor = component.getAccessor();
      boolean applied =
          RELOADABLE.contains(component.getName())
              || (next.mode() == NodeMode.SERVE && CREDENTIALS.contains(component.getName()));
      try {
        if (!applied && !Objects.equals(accessor.invoke(startupConfig), accessor.invoke(next))) {
          changed.add(component.getName());
        }
      } catch (ReflectiveOperationException e) {
        throw new LinkageError("Cannot read the setting " + component.getName(), e);
      }
    }
    return changed;
  }

  /// Handles SIGHUP with `sun.misc.Signal`, the JDK's only signal API. It is called by reflection
  /// because the compiler warning for it cannot be suppressed.
  static void onHangup(Runnable task) {
    try {
      var signalType = Class.forName("sun.misc.Signal");
      var handlerType = Class.forName("sun.misc.SignalHandler");
      var run =
          MethodHandles.publicLookup()
              .findVirtual(Runnable.class, "run", MethodType.methodType(void.class))
              .bindTo(task);
      var handler =
          MethodHandleProxies.asInterfaceInstance(
              handlerType, MethodHandles.dropArguments(run, 0, signalType));
      var previous =
          signalType
              .getMethod("handle", signalType, handlerType)
              .invoke(null, signalType.getConstructor(String.class).newInstance("HUP"), handler);
      if (handlerType.getField("SIG_IGN").get(null).equals(previous)) {
        LOG.warn("SIGHUP is ignored, as under nohup; use --watch to reload the configuration");
      }
    } catch (ReflectiveOperationException e) {
      LOG.warn("Cannot handle SIGHUP; use --watch to reload the configuration", e);
    }
  }

  /// Reloads whenever the configuration file, the certificate or the key changes. Polling also
  /// notices files that are replaced through symbolic links, as certbot and Kubernetes do.
  void watch(Path configFile) {
    var initial = readVersions(configFile);
    Thread.ofPlatform()
        .daemon()
        .name("config-watch")
        .start(() -> {
          var loaded = initial;
          var previous = initial;
          while (true) {
            LockSupport.parkNanos(POLL_INTERVAL.toNanos());
            var latest = readVersions(configFile);
            // Wait for one unchanged poll, so that files being written are complete.
            if (!latest.equals(loaded) && latest.equals(previous)) {
              loaded = latest;
              reload();
            }
            previous = latest;
          }
        });
  }

  private List<String> readVersions(Path configFile) {
    var tls = current.tls();
    var files =
        tls == null
            ? List.of(configFile)
            : List.of(configFile, tls.certificateFile(), tls.keyFile());
    return files.stream().map(ConfigReloader::readVersion).toList();
  }

  private static String readVersion(Path file) {
    try {
      return Files.readAttributes(file, "lastModifiedTime,size,fileKey").toString();
    } catch (IOException _) {
      return "unreadable";
    }
  }
}
