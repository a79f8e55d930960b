package io.kintsugi.monitoring.alert.delivery;

import io.kintsugi.contract.alert.AlertContract.ChannelSettings;
import io.kintsugi.contract.alert.ChannelType;
import io.kintsugi.core.Secret;
import org.jspecify.annotations.Nullable;

/// A notification channel with its decrypted secrets.
///
/// @param url null for e-mail, and if the secrets could not be decrypted
/// @param secret the signing key of a webhook, or else the password
public record Channel(ChannelSettings settings, @Nullable Secret url, @Nullable Secret secret) {
  public String name() {
    return settings.name();
  }

  /// Returns false if the secrets were encrypted with another cluster key.
  boolean isComplete() {
    return (url != null || settings.type() == ChannelType.EMAIL)
        && (secret != null || !settings.hasSecret());
  }
}
