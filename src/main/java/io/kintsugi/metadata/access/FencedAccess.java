package io.kintsugi.metadata.access;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Decides what credentials are worth while the catalog is fenced.
///
/// A fenced database may lack revocations that the journal has, so its credentials lose most of
/// their rights. The operator uses a temporary token, which exists only in this process.
final class FencedAccess {
  /// The command that ran the rebuild may still fetch its result for this long.
  static final Duration RESULT_GRACE = Duration.ofMinutes(1);

  private final LongSupplier nanos;
  private final Supplier<String> newToken;
  private FenceCode fence = FenceCode.CHECKING;
  private @Nullable String temporaryTokenHash;
  private long readySinceNanos;

  FencedAccess(LongSupplier nanos, Supplier<String> newToken) {
    this.nanos = nanos;
    this.newToken = newToken;
  }

  void onFenceChanged(FenceCode next) {
    if (!isFenced() && next != FenceCode.READY) {
      temporaryTokenHash = null;
    } else if (isFenced() && next == FenceCode.READY) {
      readySinceNanos = nanos.getAsLong();
    }
    fence = next;
  }

  boolean isFenced() {
    return fence != FenceCode.READY;
  }

  /// An unfounded store has no journal that could contradict its database.
  boolean mayBeOutdated() {
    return isFenced() && fence != FenceCode.UNFOUNDED;
  }

  /// Returns null if a token has been issued since the catalog was fenced.
  @Nullable String issueTemporaryToken() {
    if (temporaryTokenHash != null) {
      return null;
    }
    var token = newToken.get();
    temporaryTokenHash = Digests.sha256Hex(token);
    return token;
  }

  Optional<Principal> findTemporaryToken(String sha256) {
    if (temporaryTokenHash == null || !Digests.constantTimeEquals(temporaryTokenHash, sha256)) {
      return Optional.empty();
    }
    if (isFenced()) {
      return Optional.of(Principal.administrator(Principal.TEMPORARY_TOKEN_ID));
    }
    return nanos.getAsLong() - readySinceNanos < RESULT_GRACE.toNanos()
        ? Optional.of(
            new Principal(
                Principal.ADMIN_USER, Principal.TEMPORARY_TOKEN_ID, List.of(), Map.of(), null))
        : Optional.empty();
  }

  Principal restrictStoredToken(Principal principal) {
    return mayBeOutdated() ? principal.withUnconfirmed(true) : principal;
  }

  /// Also refuses unknown keys with UNAVAILABLE, so that applications retry until the rebuild.
  void requireS3KeysUsable() {
    if (mayBeOutdated()) {
      throw KintsugiException.unavailable(
          "Cannot verify the S3 key: the catalog is fenced (" + fence + ")", FailureReason.CATALOG);
    }
  }
}
