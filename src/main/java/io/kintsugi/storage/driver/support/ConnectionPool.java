package io.kintsugi.storage.driver.support;

import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import java.io.Closeable;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/// A thread-safe pool of one driver's connections. Each borrower gets its own connection until the
/// limit is reached; after that, borrowers share the least used one.
///
/// @param <C> a connection whose `close` aborts pending requests without blocking
public final class ConnectionPool<C extends Closeable> {
  public interface Factory<C> {
    /// Connects within the deadline, or throws.
    C connect(Deadline deadline) throws DriverException;

    /// Checks a connection without contacting the server.
    boolean isUsable(C connection);

    /// Returns whether to repeat a refused login now, although earlier connections still work.
    default boolean isRetryDue() {
      return false;
    }
  }

  public interface Operation<C, T> {
    T call(C connection) throws DriverException;
  }

  /// A borrowed connection. Closing the lease returns it to the pool.
  public final class Lease implements AutoCloseable {
    private final PoolEntry entry;
    private boolean returned;

    private Lease(PoolEntry entry) {
      this.entry = entry;
    }

    public C connection() {
      return entry.connection;
    }

    /// Returns whether the connection has been leased more than once.
    boolean isReused() {
      return entry.totalLeases > 1;
    }

    /// Returns false if the connection is retired or dead. Callers then skip closing remote
    /// handles, which would time out and which the disconnect releases anyway.
    public boolean isValid() {
      lock.lock();
      try {
        return active.contains(entry) && factory.isUsable(entry.connection);
      } finally {
        lock.unlock();
      }
    }

    /// Retires the connection after a transport failure. It is closed when its last borrower
    /// returns it.
    public void invalidate() {
      lock.lock();
      try {
        retire(entry);
      } finally {
        lock.unlock();
      }
    }

    @Override
    public void close() {
      boolean lastBorrower = false;
      lock.lock();
      try {
        if (!returned) {
          returned = true;
          entry.borrowers--;
          entry.lastUseNanos = System.nanoTime();
          lastBorrower = entry.borrowers == 0 && retired.remove(entry);
          if (isExpired(entry)) {
            retire(entry);
          }
        }
      } finally {
        lock.unlock();
      }
      if (lastBorrower) {
        Closeables.closeQuietly(entry.connection);
      }
    }
  }

  private final class PoolEntry {
    private final C connection;
    private final long createdNanos = System.nanoTime();
    private long lastUseNanos = createdNanos;
    private long totalLeases;
    private int borrowers;

    PoolEntry(C connection) {
      this.connection = connection;
    }
  }

  private final ConnectionPoolSettings settings;
  private final Factory<C> factory;
  private final ReentrantLock lock = new ReentrantLock();
  private final Condition changed = lock.newCondition();
  private final List<PoolEntry> active = new ArrayList<>();

  /// Connections that get no new leases but still have borrowers.
  private final List<PoolEntry> retired = new ArrayList<>();

  private int connecting;
  private boolean closed;

  /// After a failed connection attempt, the pool does not grow until this time.
  private long growthPausedUntilNanos = System.nanoTime();

  public ConnectionPool(ConnectionPoolSettings settings, Factory<C> factory) {
    this.settings = settings;
    this.factory = factory;
  }

  /// Runs an operation on a pooled connection. An idempotent operation is retried once if a reused
  /// connection turns out to be dead.
  public <T> T run(String name, boolean idempotent, Operation<C, T> operation)
      throws DriverException {
    return open(
        name,
        idempotent,
        lease -> {
          T value = operation.call(lease.connection());
          lease.close();
          return value;
        });
  }

  public interface Opener<C extends Closeable, T> {
    T open(ConnectionPool<C>.Lease lease) throws DriverException;
  }

  /// Opens a resource that takes ownership of the lease. Retries like [#run].
  public <T> T open(String name, boolean idempotent, Opener<C, T> opener) throws DriverException {
    var lease = acquire(name);
    try {
      return attempt(lease, opener);
    } catch (DriverException e) {
      if (!idempotent || !lease.isReused() || !(e.error() instanceof DriverError.Disconnected)) {
        throw e;
      }
    }
    return attempt(acquireFresh(name), opener);
  }

  private <T> T attempt(Lease lease, Opener<C, T> opener) throws DriverException {
    boolean opened = false;
    try {
      T value = opener.open(lease);
      opened = true;
      return value;
    } catch (DriverException e) {
      if (isConnectionFailure(e.error())) {
        lease.invalidate();
      }
      throw e;
    } finally {
      if (!opened) {
        lease.close();
      }
    }
  }

  public static boolean isConnectionFailure(DriverError error) {
    return error instanceof DriverError.Timeout || error instanceof DriverError.Disconnected;
  }

  /// Retires idle connections, which are probably dead too, and acquires another. Busy ones are
  /// kept: they may be healthy, and replacing them would exceed the limit.
  private Lease acquireFresh(String name) throws DriverException {
    lock.lock();
    try {
      active.stream().filter(entry -> entry.borrowers == 0).toList().forEach(this::retire);
    } finally {
      lock.unlock();
    }
    return acquire(name);
  }

  Lease acquire(String name) throws DriverException {
    var deadline = Deadline.after(name, settings.timeout());
    var existing = acquireExisting(deadline);
    return existing != null ? existing : connect(deadline);
  }

  /// Returns null after reserving a slot in which the caller must open a connection.
  private @Nullable Lease acquireExisting(Deadline deadline) throws DriverException {
    lock.lock();
    try {
      while (true) {
        requireOpen(deadline.name());
        prune();
        var candidate = leastUsed();
        boolean canGrow =
            active.size() + connecting < settings.maxConnections() && !isGrowthPaused();
        boolean wantsMore = candidate == null || candidate.borrowers > 0 || factory.isRetryDue();
        if (candidate != null && !(wantsMore && canGrow)) {
          return newLease(candidate);
        }
        if (canGrow) {
          connecting++;
          return null;
        }
        if (!changed.await(deadline.remaining().toNanos(), TimeUnit.NANOSECONDS)) {
          throw new DriverException(new DriverError.Timeout(deadline.name()));
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new DriverException(new DriverError.Disconnected(deadline.name(), "interrupted"), e);
    } finally {
      lock.unlock();
    }
  }

  private boolean isGrowthPaused() {
    return !active.isEmpty() && System.nanoTime() - growthPausedUntilNanos < 0;
  }

  /// Falls back to an existing connection, or returns null. The server may have reached its
  /// connection limit, which some signal by not responding.
  private @Nullable Lease shareAfterConnectFailure(DriverError error) {
    lock.lock();
    try {
      prune();
      var candidate = leastUsed();
      if (candidate == null) {
        return null;
      }
      // The login gate sets the pause after a refusal.
      if (!(error instanceof DriverError.CredentialRefused)) {
        growthPausedUntilNanos = System.nanoTime() + settings.idleTimeout().toNanos();
      }
      return newLease(candidate);
    } finally {
      lock.unlock();
    }
  }

  private Lease connect(Deadline deadline) throws DriverException {
    C connection = null;
    try {
      connection = factory.connect(deadline);
    } catch (DriverException e) {
      var shared =
          e.error() instanceof DriverError.Misconfigured
              ? null
              : shareAfterConnectFailure(e.error());
      if (shared == null) {
        throw e;
      }
      if (e.error() instanceof DriverError.Timeout) {
        // This caller's deadline has passed, but later callers will share immediately.
        shared.close();
        throw e;
      }
      return shared;
    } finally {
      lock.lock();
      try {
        connecting--;
        changed.signalAll();
      } finally {
        lock.unlock();
      }
    }
    return register(deadline.name(), connection);
  }

  private Lease register(String name, C connection) throws DriverException {
    lock.lock();
    try {
      if (closed) {
        Closeables.closeQuietly(connection);
      }
      requireOpen(name);
      var entry = new PoolEntry(connection);
      active.add(entry);
      return newLease(entry);
    } finally {
      lock.unlock();
    }
  }

  private Lease newLease(PoolEntry entry) {
    entry.borrowers++;
    entry.totalLeases++;
    return new Lease(entry);
  }

  private @Nullable PoolEntry leastUsed() {
    PoolEntry candidate = null;
    for (var entry : active) {
      if (candidate == null || entry.borrowers < candidate.borrowers) {
        candidate = entry;
      }
    }
    return candidate;
  }

  /// Retires dead, idle and expired connections.
  private void prune() {
    long now = System.nanoTime();
    for (var entry : List.copyOf(active)) {
      boolean idle =
          entry.borrowers == 0 && now - entry.lastUseNanos > settings.idleTimeout().toNanos();
      if (isExpired(entry) || idle || !factory.isUsable(entry.connection)) {
        retire(entry);
      }
    }
  }

  /// A busy connection never expires. Files can stay open for days, and replacing their connections
  /// could exceed the server's limit.
  private boolean isExpired(PoolEntry entry) {
    return entry.borrowers == 0
        && System.nanoTime() - entry.createdNanos > settings.maxAge().toNanos();
  }

  /// The caller must hold the lock.
  private void retire(PoolEntry entry) {
    if (!active.remove(entry)) {
      return;
    }
    changed.signalAll();
    if (entry.borrowers > 0) {
      retired.add(entry);
      if (retired.size() > settings.maxConnections()) {
        // Bound the retired connections. Their remaining borrowers fail on the next operation.
        Closeables.closeQuietly(retired.removeFirst().connection);
      }
    } else {
      Closeables.closeQuietly(entry.connection);
    }
  }

  public void requireOpen(String name) throws DriverException {
    lock.lock();
    try {
      if (closed) {
        throw new DriverException(new DriverError.Disconnected(name, "closed"));
      }
    } finally {
      lock.unlock();
    }
  }

  /// Returns the number of active connections.
  public int size() {
    lock.lock();
    try {
      return active.size();
    } finally {
      lock.unlock();
    }
  }

  public void close() {
    List<PoolEntry> remaining;
    lock.lock();
    try {
      closed = true;
      remaining = new ArrayList<>(active);
      remaining.addAll(retired);
      active.clear();
      retired.clear();
      changed.signalAll();
    } finally {
      lock.unlock();
    }
    remaining.forEach(entry -> Closeables.closeQuietly(entry.connection));
  }
}
