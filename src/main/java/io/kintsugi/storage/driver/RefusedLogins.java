package io.kintsugi.storage.driver;

import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/// The credentials that servers have refused recently. All drivers of a node share one instance,
/// because a server counts the failures of an account across connections and shares. Thread-safe.
public final class RefusedLogins {
  /// Longer than the 30 minutes after which Samba and Windows domains forget failed logins.
  static final Duration MEMORY = Duration.ofMinutes(35);

  /// The latest refusal of one credential.
  ///
  /// @param count the refusals since the last success or pause of [#MEMORY]
  public record Refusal(int count, Instant at, String reason) {}

  /// Learns of each refusal, and of the success that ends one, on the thread that logged in.
  public interface Listener {
    /// Receives the outcome of a login.
    ///
    /// @param reason null for a success
    void onLogin(String fingerprint, @Nullable String reason);
  }

  private final InstantSource clock;
  private final UnaryOperator<String> fingerprinter;
  private final Listener listener;
  private final Map<String, Refusal> refusals = new ConcurrentHashMap<>();
  private final Set<String> loginsInProgress = new HashSet<>();

  /// Creates an empty list.
  ///
  /// @param fingerprinter turns a credential into a name that does not reveal it
  public RefusedLogins(
      InstantSource clock, UnaryOperator<String> fingerprinter, Listener listener) {
    this.clock = clock;
    this.fingerprinter = fingerprinter;
    this.listener = listener;
  }

  String fingerprint(String credential) {
    return fingerprinter.apply(credential);
  }

  @Nullable Refusal find(String fingerprint) {
    var refusal = refusals.get(fingerprint);
    return refusal == null || isOlder(refusal, MEMORY) ? null : refusal;
  }

  /// A refusal that is dated far ahead, by a wrong clock, counts as old too.
  boolean isOlder(Refusal refusal, Duration age) {
    return Duration.between(refusal.at(), clock.instant()).abs().compareTo(age) >= 0;
  }

  /// Records a login of this node.
  void report(String fingerprint, @Nullable String reason) {
    if (reason != null || refusals.containsKey(fingerprint)) {
      record(fingerprint, reason);
      listener.onLogin(fingerprint, reason);
    }
  }

  /// Records a login of any node.
  ///
  /// @param reason null for a success
  public synchronized void record(String fingerprint, @Nullable String reason) {
    refusals.values().removeIf(refusal -> isOlder(refusal, MEMORY));
    if (reason == null) {
      refusals.remove(fingerprint);
    } else {
      var previous = refusals.get(fingerprint);
      int count = previous == null ? 1 : previous.count() + 1;
      refusals.put(fingerprint, new Refusal(count, clock.instant(), reason));
    }
  }

  public Map<String, Refusal> snapshot() {
    return Map.copyOf(refusals);
  }

  public void restore(Map<String, Refusal> snapshot) {
    refusals.putAll(snapshot);
  }

  /// Waits until no other thread is logging in with this credential.
  synchronized void lock(String fingerprint, Duration timeout) throws DriverException {
    long endNanos = System.nanoTime() + timeout.toNanos();
    try {
      while (!loginsInProgress.add(fingerprint)) {
        long remainingNanos = endNanos - System.nanoTime();
        if (remainingNanos <= 0) {
          throw new DriverException(new DriverError.Timeout(""));
        }
        TimeUnit.NANOSECONDS.timedWait(this, remainingNanos);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new DriverException(new DriverError.Disconnected("", "interrupted"), e);
    }
  }

  synchronized void unlock(String fingerprint) {
    loginsInProgress.remove(fingerprint);
    notifyAll();
  }
}
