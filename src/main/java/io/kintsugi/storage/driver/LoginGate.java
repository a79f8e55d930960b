package io.kintsugi.storage.driver;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.storage.driver.RefusedLogins.Refusal;
import java.time.Duration;
import java.time.InstantSource;
import java.time.temporal.ChronoUnit;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Keeps a driver from repeating a refused credential until the server locks the account or bans
/// this machine. Thread-safe.
///
/// Logins with one credential run one at a time, so a refusal stops those that wait. The credential
/// is tried again after five minutes, and then not before the server has forgotten both failures.
/// An operator can ask for earlier attempts, but never for a fifth within ten minutes. A changed
/// credential has another fingerprint, and is therefore tried at once.
public final class LoginGate {
  private static final Duration FIRST_RETRY_DELAY = Duration.ofMinutes(5);

  /// The pause before a requested attempt, after one, two, three and more refusals.
  private static final List<Duration> REQUESTED_RETRY_DELAYS =
      List.of(Duration.ZERO, Duration.ofSeconds(30), Duration.ofMinutes(2), Duration.ofMinutes(11));

  /// Presents a credential, and fails with [DriverError.CredentialRefused] if it is not accepted.
  public interface Authentication<T> {
    T call() throws DriverException;
  }

  /// Permission to connect in order to present one credential.
  public final class Login {
    private final String fingerprint;

    private Login(String fingerprint) {
      this.fingerprint = fingerprint;
    }

    /// Authenticates, unless another login has been refused in the meantime.
    ///
    /// @param timeout how long to wait for other logins
    public <T> T run(Duration timeout, Authentication<T> authentication) throws DriverException {
      logins.lock(fingerprint, timeout);
      try {
        requireDue(fingerprint);
        retryRequested = false;
        return present(authentication);
      } finally {
        logins.unlock(fingerprint);
      }
    }

    private <T> T present(Authentication<T> authentication) throws DriverException {
      try {
        T result = authentication.call();
        recordAccepted();
        return result;
      } catch (DriverException e) {
        if (e.error() instanceof DriverError.CredentialRefused refused) {
          logins.report(fingerprint, refused.message());
          requireDue(fingerprint);
        }
        throw e;
      }
    }

    /// Records that the server has accepted the credential outside [#run].
    public void recordAccepted() {
      retryRequested = false;
      logins.report(fingerprint, null);
    }
  }

  private volatile RefusedLogins logins =
      new RefusedLogins(InstantSource.system(), Digests::sha256Hex, (_, _) -> {});
  private volatile String lastFingerprint = "";
  private volatile boolean retryRequested;

  /// Call before the first login.
  public void shareRefusals(RefusedLogins shared) {
    logins = shared;
  }

  /// Brings the next attempt forward, because an operator may have corrected the account.
  public void requestRetry() {
    retryRequested = true;
  }

  /// Fails with [DriverError.CredentialRefused] if the credential must not be presented yet.
  ///
  /// @param account identifies the server and the user
  public Login begin(String account, String secret) throws DriverException {
    var fingerprint = logins.fingerprint(account + "\0" + secret);
    lastFingerprint = fingerprint;
    requireDue(fingerprint);
    return new Login(fingerprint);
  }

  /// Returns the refusal of the driver's credential, or null if there is none. Does not block.
  public @Nullable DriverError refusal() {
    var refusal = logins.find(lastFingerprint);
    return refusal == null ? null : toError(refusal);
  }

  public boolean isRetryDue() {
    var refusal = logins.find(lastFingerprint);
    return refusal != null && logins.isOlder(refusal, retryDelay(refusal));
  }

  private void requireDue(String fingerprint) throws DriverException {
    var refusal = logins.find(fingerprint);
    if (refusal != null && !logins.isOlder(refusal, retryDelay(refusal))) {
      throw new DriverException(toError(refusal));
    }
  }

  private Duration retryDelay(Refusal refusal) {
    if (retryRequested) {
      return REQUESTED_RETRY_DELAYS.get(
          Math.clamp(refusal.count(), 1, REQUESTED_RETRY_DELAYS.size()) - 1);
    }
    return refusal.count() == 1 ? FIRST_RETRY_DELAY : RefusedLogins.MEMORY;
  }

  private DriverError toError(Refusal refusal) {
    var next = refusal.at().plus(retryDelay(refusal)).truncatedTo(ChronoUnit.SECONDS);
    return new DriverError.CredentialRefused(
        "", refusal.reason() + "; these credentials are not tried again before " + next);
  }
}
