package io.kintsugi.node;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.kintsugi.common.config.NodeConfig;
import io.kintsugi.common.config.SecretFile;
import io.kintsugi.common.config.TlsCertificate;
import io.kintsugi.common.config.TlsConfig;
import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOriginContract.Cluster;
import io.kintsugi.contract.catalog.CatalogOriginContract.GetCluster;
import io.kintsugi.contract.catalog.CatalogTlsContract;
import io.kintsugi.contract.catalog.CatalogTlsContract.GetTlsIdentity;
import io.kintsugi.contract.catalog.CatalogTlsContract.SaveTlsIdentity;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.SecretCipher;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Journals the certificate and key that a single node has generated, and restores them after the
/// data directory was lost, so that clients keep trusting the node.
///
/// The file `tls-store` names the store with which the data directory's identity has been compared.
/// Until then that identity is provisional, and the journaled one replaces it. Afterwards the files
/// count, so a renewed certificate is journaled, and so is a new key after `tls/` was deleted. The
/// file is written after the identity, so a restore that crashes is repeated. All methods block.
final class TlsIdentityKeeper {
  private static final Logger LOG = LoggerFactory.getLogger(TlsIdentityKeeper.class);
  private static final Duration CHECK_INTERVAL = Duration.ofSeconds(1);
  private static final String PURPOSE = "tls-identity";

  private final NodeConfig config;
  private final MessageBus bus;
  private final Supplier<KeyRing> keys;
  private final Path storeFile;

  /// The presented certificate, while it is a generated one that may not be journaled.
  private final AtomicReference<@Nullable TlsCertificate> pending = new AtomicReference<>();

  private volatile boolean stopped;
  private boolean failureLogged;

  TlsIdentityKeeper(NodeConfig config, MessageBus bus, Supplier<KeyRing> keys) {
    this.keys = keys;
    this.config = config;
    this.bus = bus;
    storeFile = config.dataDir().resolve("tls-store");
  }

  void onPresented(TlsCertificate certificate) {
    pending.set(certificate.source().selfSigned() ? certificate : null);
  }

  /// Makes one attempt now, and continues in the background.
  ///
  /// @param present gives the listeners another certificate
  void start(Consumer<TlsCertificate> present) {
    if (config.cluster() != null || config.tls() == null) {
      return;
    }
    check(present);
    Thread.ofPlatform()
        .daemon()
        .name("tls-identity")
        .start(() -> {
          while (!stopped) {
            check(present);
            LockSupport.parkNanos(CHECK_INTERVAL.toNanos());
          }
        });
  }

  void stop() {
    stopped = true;
  }

  /// Restores the files from a catalog that has been rebuilt but is still fenced.
  void restoreOffline() {
    var tls = config.tls();
    if (config.cluster() == null && tls != null && tls.selfSigned()) {
      restoreIfProvisional(tls, getCluster(), readStored());
    }
  }

  private void check(Consumer<TlsCertificate> present) {
    var presented = pending.get();
    try {
      if (presented != null && synchronize(presented, present)) {
        pending.compareAndSet(presented, null);
        failureLogged = false;
      }
    } catch (RuntimeException e) {
      if (!failureLogged && !stopped) {
        LOG.warn(
            "Self-signed certificate not journaled yet, retrying cause=\"{}\"", e.getMessage());
        failureLogged = true;
      }
    }
  }

  /// Returns false while the catalog is fenced.
  private boolean synchronize(TlsCertificate presented, Consumer<TlsCertificate> present) {
    var cluster = getCluster();
    if (cluster.fenceCode() != null) {
      return false;
    }
    var stored = readStored();
    restoreIfProvisional(presented.source(), cluster, stored);
    var current = TlsCertificate.load(presented.source());
    if (!current.fingerprint().equals(presented.fingerprint())) {
      present.accept(current);
    }
    var pem = current.revealPem();
    if (!pem.equals(stored)) {
      var wrapped = SecretCipher.wrap(keys.get(), PURPOSE, pem.getBytes(US_ASCII));
      bus.request(CatalogTlsContract.SAVE_TLS_IDENTITY, new SaveTlsIdentity(wrapped)).await();
      markCompared(cluster);
    }
    return true;
  }

  private void restoreIfProvisional(TlsConfig tls, Cluster cluster, @Nullable String stored) {
    boolean compared =
        Files.exists(storeFile) && SecretFile.read(storeFile).strip().equals(cluster.clusterId());
    if (stored != null && !compared) {
      TlsCertificate.restoreSelfSigned(tls, stored);
      markCompared(cluster);
      LOG.info("Self-signed certificate restored from the journal file={}", tls.certificateFile());
    }
  }

  private void markCompared(Cluster cluster) {
    SecretFile.write(storeFile, cluster.clusterId() + "\n");
  }

  private Cluster getCluster() {
    return bus.request(CatalogOriginContract.GET_CLUSTER, new GetCluster()).await();
  }

  private @Nullable String readStored() {
    var wrapped =
        bus.request(CatalogTlsContract.GET_TLS_IDENTITY, new GetTlsIdentity()).await().wrapped();
    return wrapped == null
        ? null
        : new String(SecretCipher.unwrap(keys.get(), PURPOSE, wrapped), US_ASCII);
  }
}
