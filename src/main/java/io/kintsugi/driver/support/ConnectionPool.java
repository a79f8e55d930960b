package io.kintsugi.driver.support;

import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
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
  public interface Maker<C> {
    /// Connects within the deadline, or throws.
    C connect(Deadline deadline) throws DriverException;

    /// Checks a connection without contacting the server.
    boolean isUsable(C connection);
  }

  public interface Work<C, T> {
    T call(C connection) throws DriverException;
  }

  /// A borrowed connection. Closing the lease returns it to the pool.
  public final class Lease implements AutoCloseable {
    private final Link link;
    private boolean returned;

    private Lease(Link link) {
      this.link = link;
    }

    public C connection() {
      return link.connection;
    }

    /// Returns whether the connection has been leased more than once.
    boolean isUsed() {
      return link.leases > 1;
    }

    /// Returns false if the connection is retired or dead. Callers then skip closing remote
    /// handles, which would time out and which the disconnect releases anyway.
    public boolean isTrusted() {
      lock.lock();
      try {
        return links.contains(link) && maker.isUsable(link.connection);
      } finally {
        lock.unlock();
      }
    }

    /// Retires the connection after a transport failure. It is closed when its last borrower
    /// returns it.
    public void discard() {
      lock.lock();
      try {
        forget(link);
      } finally {
        lock.unlock();
      }
    }

    @Override
    public void close() {
      boolean last = false;
      lock.lock();
      try {
        if (!returned) {
          returned = true;
          link.users--;
          link.lastUseNanos = System.nanoTime();
          last = link.users == 0 && leaving.remove(link);
          if (isOld(link)) {
            forget(link);
          }
        }
      } finally {
        lock.unlock();
      }
      if (last) {
        Closeables.quietly(link.connection);
      }
    }
  }

  private final class Link {
    private final C connection;
    private final long bornNanos = System.nanoTime();
    private long lastUseNanos = bornNanos;
    private long leases;
    private int users;

    Link(C connection) {
      this.connection = connection;
    }
  }

  private final ConnectionPoolSettings settings;
  private final Maker<C> maker;
  private final ReentrantLock lock = new ReentrantLock();
  private final Condition changed = lock.newCondition();
  private final List<Link> links = new ArrayList<>();

  /// Connections that get no new leases but still have borrowers.
  private final List<Link> leaving = new ArrayList<>();

  private int connecting;
  private boolean closed;

  /// After a failed connection attempt, the pool does not grow until this time.
  private long crowdedUntilNanos = System.nanoTime();

  public ConnectionPool(ConnectionPoolSettings settings, Maker<C> maker) {
    this.settings = settings;
    this.maker = maker;
  }

  /// Runs an operation on a pooled connection. An idempotent operation is retried once if a reused
  /// connection turns out to be dead.
  public <T> T run(String name, boolean repeatable, Work<C, T> work) throws DriverException {
    return open(
        name,
        repeatable,
        lease -> {
          T value = work.call(lease.connection());
          lease.close();
          return value;
        });
  }

  public interface Opening<C extends Closeable, T> {
    T open(ConnectionPool<C>.Lease lease) throws DriverException;
  }

  /// Opens a resource that takes ownership of the lease. Retries like [#run].
  public <T> T open(String name, boolean repeatable, Opening<C, T> opening) throws DriverException {
    var lease = lease(name);
    try {
      return attempt(lease, opening);
    } catch (DriverException e) {
      if (!repeatable || !lease.isUsed() || !(e.fault() instanceof DriverError.Disconnected)) {
        throw e;
      }
    }
    return attempt(fresh(name), opening);
  }

  private <T> T attempt(Lease lease, Opening<C, T> opening) throws DriverException {
    boolean opened = false;
    try {
      T value = opening.open(lease);
      opened = true;
      return value;
    } catch (DriverException e) {
      if (isBroken(e.fault())) {
        lease.discard();
      }
      throw e;
    } finally {
      if (!opened) {
        lease.close();
      }
    }
  }

  public static boolean isBroken(DriverError fault) {
    return fault instanceof DriverError.Timeout || fault instanceof DriverError.Disconnected;
  }

  /// Retires idle connections, which are probably dead too, and acquires another. Busy ones are
  /// kept: they may be healthy, and replacing them would exceed the limit.
  private Lease fresh(String name) throws DriverException {
    lock.lock();
    try {
      links.stream().filter(link -> link.users == 0).toList().forEach(this::forget);
    } finally {
      lock.unlock();
    }
    return lease(name);
  }

  Lease lease(String name) throws DriverException {
    var deadline = Deadline.in(name, settings.timeout());
    var found = find(deadline);
    return found != null ? found : connect(deadline);
  }

  /// Returns null after reserving a slot in which the caller must open a connection.
  private @Nullable Lease find(Deadline deadline) throws DriverException {
    lock.lock();
    try {
      while (true) {
        requireOpen(deadline.name());
        prune();
        var least = leastUsed();
        boolean room = links.size() + connecting < settings.connections() && !isCrowded();
        if (least != null && (least.users == 0 || !room)) {
          return use(least);
        }
        if (room) {
          connecting++;
          return null;
        }
        if (!changed.await(deadline.left().toNanos(), TimeUnit.NANOSECONDS)) {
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

  private boolean isCrowded() {
    return !links.isEmpty() && System.nanoTime() - crowdedUntilNanos < 0;
  }

  /// Falls back to an existing connection, or returns null. The server may have reached its
  /// connection limit, which some signal by not responding.
  private @Nullable Lease share() {
    lock.lock();
    try {
      prune();
      var least = leastUsed();
      if (least == null) {
        return null;
      }
      crowdedUntilNanos = System.nanoTime() + settings.idle().toNanos();
      return use(least);
    } finally {
      lock.unlock();
    }
  }

  private Lease connect(Deadline deadline) throws DriverException {
    C connection = null;
    try {
      connection = maker.connect(deadline);
    } catch (DriverException e) {
      var shared = e.fault() instanceof DriverError.Misconfigured ? null : share();
      if (shared == null) {
        throw e;
      }
      if (e.fault() instanceof DriverError.Timeout) {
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
    return admit(deadline.name(), connection);
  }

  private Lease admit(String name, C connection) throws DriverException {
    lock.lock();
    try {
      if (closed) {
        Closeables.quietly(connection);
      }
      requireOpen(name);
      var link = new Link(connection);
      links.add(link);
      return use(link);
    } finally {
      lock.unlock();
    }
  }

  private Lease use(Link link) {
    link.users++;
    link.leases++;
    return new Lease(link);
  }

  private @Nullable Link leastUsed() {
    Link least = null;
    for (var link : links) {
      if (least == null || link.users < least.users) {
        least = link;
      }
    }
    return least;
  }

  /// Retires dead, idle and expired connections.
  private void prune() {
    long now = System.nanoTime();
    for (var link : List.copyOf(links)) {
      boolean idle = link.users == 0 && now - link.lastUseNanos > settings.idle().toNanos();
      if (isOld(link) || idle || !maker.isUsable(link.connection)) {
        forget(link);
      }
    }
  }

  /// A busy connection never expires. Files can stay open for days, and replacing their connections
  /// could exceed the server's limit.
  private boolean isOld(Link link) {
    return link.users == 0 && System.nanoTime() - link.bornNanos > settings.maxAge().toNanos();
  }

  /// The caller must hold the lock.
  private void forget(Link link) {
    if (!links.remove(link)) {
      return;
    }
    changed.signalAll();
    if (link.users > 0) {
      leaving.add(link);
      if (leaving.size() > settings.connections()) {
        // Bound the retired connections. Their remaining borrowers fail on the next operation.
        Closeables.quietly(leaving.removeFirst().connection);
      }
    } else {
      Closeables.quietly(link.connection);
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
      return links.size();
    } finally {
      lock.unlock();
    }
  }

  public void close() {
    List<Link> rest;
    lock.lock();
    try {
      closed = true;
      rest = new ArrayList<>(links);
      rest.addAll(leaving);
      links.clear();
      leaving.clear();
      changed.signalAll();
    } finally {
      lock.unlock();
    }
    rest.forEach(link -> Closeables.quietly(link.connection));
  }
}
