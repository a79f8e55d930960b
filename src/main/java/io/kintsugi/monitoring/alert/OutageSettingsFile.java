package io.kintsugi.monitoring.alert;

import io.kintsugi.common.filesystem.OwnerOnlyFiles;
import io.kintsugi.contract.alert.Alert;
import io.kintsugi.contract.alert.AlertContract.ChannelSettings;
import io.kintsugi.contract.alert.AlertContract.Silence;
import io.kintsugi.contract.alert.AlertRule;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.Secret;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.SecretCipher;
import io.kintsugi.monitoring.alert.delivery.Channel;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Keeps the [OutageSettings] in the data directory, encrypted with the cluster key, for a node
/// that starts with an empty database. It also holds the outages that the node has reported but not
/// yet stored. The file is only a cache, so failures are merely logged.
final class OutageSettingsFile {
  private static final Logger LOG = LoggerFactory.getLogger(OutageSettingsFile.class);
  private static final String PURPOSE = "alert-outage-settings";

  /// An alert that was sent to these channels without the database.
  record ReportedOutage(Alert alert, List<String> channels) {}

  record Content(OutageSettings settings, List<ReportedOutage> outages) {}

  private record CachedChannel(
      ChannelSettings settings, @Nullable String url, @Nullable String secret) {
    static CachedChannel of(Channel channel) {
      var url = channel.url();
      var secret = channel.secret();
      return new CachedChannel(
          channel.settings(),
          url == null ? null : url.reveal(),
          secret == null ? null : secret.reveal());
    }

    Channel toChannel() {
      return new Channel(
          settings,
          url == null ? null : new Secret(url),
          secret == null ? null : new Secret(secret));
    }
  }

  private record CachedSettings(
      AlertRule databaseDown,
      AlertRule commitsBlocked,
      AlertRule catalogFenced,
      List<CachedChannel> channels,
      List<Silence> silences,
      List<ReportedOutage> outages) {}

  private final Vertx vertx;
  private final Path file;
  private final KeyRing keys;
  private int writtenGeneration;

  OutageSettingsFile(Vertx vertx, Path file, KeyRing keys) {
    this.vertx = vertx;
    this.file = file;
    this.keys = keys;
  }

  /// Returns null if the file is missing or unusable. Blocks.
  @Nullable Content read() {
    if (!Files.exists(file)) {
      return null;
    }
    try {
      var cached =
          JsonCodec.decode(
              SecretCipher.unwrap(keys, PURPOSE, Files.readString(file)), CachedSettings.class);
      var settings =
          new OutageSettings(
              cached.databaseDown(),
              cached.commitsBlocked(),
              cached.catalogFenced(),
              cached.channels().stream().map(CachedChannel::toChannel).toList(),
              cached.silences());
      return new Content(settings, cached.outages());
    } catch (IOException | RuntimeException e) {
      // The message of a decoding error may quote a secret.
      LOG.warn(
          "Ignoring the cached alert channels file={} error={}",
          file,
          e.getClass().getSimpleName());
      return null;
    }
  }

  /// Returns whether the file may be encrypted with an earlier key generation.
  boolean hasOlderKey() {
    return writtenGeneration != keys.generations().active();
  }

  /// Replaces the file, or deletes it if there are no channels.
  Future<?> write(OutageSettings settings, List<ReportedOutage> outages) {
    writtenGeneration = keys.generations().active();

    var cached =
        new CachedSettings(
            settings.databaseDown(),
            settings.commitsBlocked(),
            settings.catalogFenced(),
            settings.channels().stream().map(CachedChannel::of).toList(),
            settings.silences(),
            outages);
    return vertx
        .executeBlocking(() -> {
          if (cached.channels().isEmpty()) {
            Files.deleteIfExists(file);
          } else {
            OwnerOnlyFiles.write(file, SecretCipher.wrap(keys, PURPOSE, JsonCodec.encode(cached)));
          }
          return file;
        })
        .onFailure(cause ->
            LOG.warn(
                "Failed to cache the alert channels file={} error={}", file, cause.toString()));
  }
}
