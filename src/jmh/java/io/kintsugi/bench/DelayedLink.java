package io.kintsugi.bench;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static java.lang.foreign.ValueLayout.JAVA_SHORT;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.MethodHandle;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.BitSet;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/// Makes the servers on 127.0.0.1 reachable at a second address, with a round trip of 50 ms.
///
/// Packets for that address enter a tun device, and return from it 25 ms later with their source
/// and destination swapped. A TCP proxy would acknowledge data itself and so hide the server's
/// window, and many kernels lack netem. The kernel removes the device and its route when this
/// process exits.
final class DelayedLink {
  private static final long ONE_WAY_NANOS = TimeUnit.MILLISECONDS.toNanos(25);
  private static final int MTU_BYTES = 9000;
  private static final String DEVICE_PREFIX = "kbench";

  /// RFC 2544 reserves this network for benchmarks.
  private static final String NETWORK = "198.18.0.";

  private static final int O_RDWR = 2;
  private static final long TUNSETIFF = 0x400454CA;
  private static final short IFF_TUN_NO_PI = 0x1001;
  private static final int IFREQ_BYTES = 40;
  private static final int IFREQ_FLAGS_OFFSET = 16;
  private static final int IP_SOURCE_OFFSET = 12;
  private static final int IP_DESTINATION_OFFSET = 16;
  private static final int TCP_LENGTH_OFFSET = 12;
  private static final int TLS_ALERT_BYTES = 40;

  private static final FunctionDescriptor TRANSFER =
      FunctionDescriptor.of(JAVA_LONG, JAVA_INT, ADDRESS, JAVA_LONG);
  private static final MethodHandle READ = link("read", TRANSFER);
  private static final MethodHandle WRITE = link("write", TRANSFER);
  private static final MethodHandle OPEN =
      link(
          "open",
          FunctionDescriptor.of(JAVA_INT, ADDRESS, JAVA_INT),
          Linker.Option.firstVariadicArg(2));
  private static final MethodHandle IOCTL =
      link(
          "ioctl",
          FunctionDescriptor.of(JAVA_INT, JAVA_INT, JAVA_LONG, ADDRESS),
          Linker.Option.firstVariadicArg(2));

  private static @Nullable String address;
  private static volatile @Nullable Line line;

  private record Packet(long dueNanos, MemorySegment bytes) {}

  /// Limits the TCP traffic of one server in each direction, and counts it.
  static final class Line {
    /// Like a router, the line drops the packets that would wait longer.
    private static final long MAX_QUEUE_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    private final int serverPort;
    private final long bitsPerSecond;
    private final long[] busyUntilNanos = {System.nanoTime(), System.nanoTime()};
    private final BitSet unansweredPorts = new BitSet();
    private long requests;
    private long bytes;

    private Line(int serverPort, long bitsPerSecond) {
      this.serverPort = serverPort;
      this.bitsPerSecond = bitsPerSecond;
    }

    /// Returns how often the server has answered data of a client, which TLS does not hide.
    synchronized long requests() {
      return requests;
    }

    synchronized long bytes() {
      return bytes;
    }

    private synchronized void send(ByteBuffer packet, List<BlockingQueue<Packet>> queues) {
      int tcp = (packet.get(0) & 0xf) * 4;
      int source = packet.getChar(tcp);
      int destination = packet.getChar(tcp + 2);
      int direction = source == serverPort ? 1 : 0;
      long nowNanos = System.nanoTime();
      long queueNanos = Math.max(0, busyUntilNanos[direction] - nowNanos);
      if (queueNanos > MAX_QUEUE_NANOS) {
        return;
      }
      long sentNanos = nowNanos + queueNanos + packet.limit() * 8_000_000_000L / bitsPerSecond;
      busyUntilNanos[direction] = sentNanos;
      queues
          .get(direction)
          .add(new Packet(sentNanos + ONE_WAY_NANOS, MemorySegment.ofBuffer(packet)));
      bytes += packet.limit();
      int headerBytes = tcp + (packet.get(tcp + TCP_LENGTH_OFFSET) & 0xf0) / 4;
      if (packet.limit() - headerBytes <= TLS_ALERT_BYTES) {
        return;
      }
      if (source != serverPort) {
        unansweredPorts.set(source);
      } else if (unansweredPorts.get(destination)) {
        unansweredPorts.clear(destination);
        requests++;
      }
    }
  }

  /// One for each direction of a [Line]. Without a line, only the first is used.
  private final List<BlockingQueue<Packet>> inTransit =
      List.of(new LinkedBlockingQueue<>(), new LinkedBlockingQueue<>());

  private final int descriptor;
  private final String device;

  private DelayedLink() throws IOException {
    var arena = Arena.ofAuto();
    var request = arena.allocate(IFREQ_BYTES);
    // The kernel replaces %d with a free number, so that benchmarks can run side by side.
    request.setString(0, DEVICE_PREFIX + "%d");
    request.set(JAVA_SHORT, IFREQ_FLAGS_OFFSET, IFF_TUN_NO_PI);
    int result;
    try {
      descriptor = (int) OPEN.invokeExact(arena.allocateFrom("/dev/net/tun"), O_RDWR);
      result = (int) IOCTL.invokeExact(descriptor, TUNSETIFF, request);
    } catch (Throwable e) {
      throw new IllegalStateException("Cannot call open or ioctl", e);
    }
    if (result < 0) {
      throw new IOException("Cannot create a tun device");
    }
    device = request.getString(0);
  }

  @SuppressWarnings("restricted")
  private static MethodHandle link(String name, FunctionDescriptor type, Linker.Option... options) {
    var linker = Linker.nativeLinker();
    return linker.downcallHandle(linker.defaultLookup().findOrThrow(name), type, options);
  }

  /// Returns the distant address. The first call creates the link, and throws if it may not.
  static synchronized String address() throws Exception {
    if (address == null) {
      address = new DelayedLink().start();
    }
    return address;
  }

  /// Limits the link, which must from now on be used only for this server.
  static Line limit(int serverPort, long bitsPerSecond) {
    var limited = new Line(serverPort, bitsPerSecond);
    line = limited;
    return limited;
  }

  private String start() throws Exception {
    var distant = NETWORK + (Integer.parseInt(device.substring(DEVICE_PREFIX.length())) + 1);
    Files.writeString(Path.of("/proc/sys/net/ipv4/conf", device, "route_localnet"), "1");
    BenchCommands.run(
        "ip", "link", "set", device, "up", "mtu", Integer.toString(MTU_BYTES), "qlen", "10000");
    BenchCommands.run("ip", "route", "add", distant, "dev", device, "src", "127.0.0.1");
    Thread.ofPlatform().daemon().name("link-receive").start(this::receive);
    for (var queue : inTransit) {
      Thread.ofPlatform().daemon().name("link-deliver").start(() -> deliver(queue));
    }
    return distant;
  }

  private void receive() {
    var buffer = Arena.ofAuto().allocate(MTU_BYTES);
    try {
      long length;
      while ((length = (long) READ.invokeExact(descriptor, buffer, buffer.byteSize())) > 0) {
        var bytes = ByteBuffer.wrap(buffer.asSlice(0, length).toArray(JAVA_BYTE));
        int ipVersion = bytes.get(0) >> 4;
        if (ipVersion == 4) {
          // The checksums are sums over both addresses, so they stay valid.
          int source = bytes.getInt(IP_SOURCE_OFFSET);
          bytes.putInt(IP_SOURCE_OFFSET, bytes.getInt(IP_DESTINATION_OFFSET));
          bytes.putInt(IP_DESTINATION_OFFSET, source);
          var limited = line;
          if (limited == null) {
            long dueNanos = System.nanoTime() + ONE_WAY_NANOS;
            inTransit.getFirst().add(new Packet(dueNanos, MemorySegment.ofBuffer(bytes)));
          } else {
            limited.send(bytes, inTransit);
          }
        }
      }
      throw new IOException("read returned " + length);
    } catch (Throwable e) {
      throw new IllegalStateException("Cannot read from " + device, e);
    }
  }

  private void deliver(BlockingQueue<Packet> queue) {
    var buffer = Arena.ofAuto().allocate(MTU_BYTES);
    try {
      while (true) {
        var packet = queue.take();
        TimeUnit.NANOSECONDS.sleep(packet.dueNanos() - System.nanoTime());
        buffer.copyFrom(packet.bytes());
        if ((long) WRITE.invokeExact(descriptor, buffer, packet.bytes().byteSize()) < 0) {
          throw new IOException("write failed");
        }
      }
    } catch (Throwable e) {
      throw new IllegalStateException("Cannot write to " + device, e);
    }
  }
}
