package io.kintsugi.bench;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.bench.LoadGenerator.Request;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.ToDoubleFunction;
import java.util.regex.Pattern;
import java.util.stream.IntStream;

/// Compares 4 KiB PUTs into a bucket whose events go to a webhook with PUTs without any rule.
///
/// One node serves both in alternating turns. The rule exists only during its own turns, and the
/// next turn waits for the last event, so the other turns bear none of its cost. The CPU time
/// includes that wait. The receiver runs in this process and shares the CPUs with the node.
public final class NotificationBenchmark {
  private static final int OBJECT_BYTES = 4 << 10;
  private static final String RULES = "/api/v1/notifications/buckets/bench";
  private static final String RULE =
      "{\"rules\":[{\"target\":\"hook\",\"events\":[\"s3:ObjectCreated:*\"]}]}";
  private static final byte[] RESPONSE = "HTTP/1.1 204 No Content\r\n\r\n".getBytes(UTF_8);
  private static final Pattern CONTENT_LENGTH = Pattern.compile("(?i)\r\ncontent-length: *(\\d+)");

  private record Turn(double putsPerSecond, double medianMillis, double cpuMicros) {}

  private final BenchNode node;
  private final Duration turnDuration;
  private final int clients;
  private final ByteBuffer body = ByteBuffer.allocateDirect(OBJECT_BYTES);
  private final Semaphore events = new Semaphore(0);
  private int turns;

  private NotificationBenchmark(BenchNode node, Duration turnDuration, int clients) {
    this.node = node;
    this.turnDuration = turnDuration;
    this.clients = clients;
  }

  /// Optional arguments: the measured rounds, the seconds per turn and the number of clients. Half
  /// as many rounds run first as a warm-up.
  public static void main(String[] args) throws Exception {
    int rounds = args.length > 0 ? Integer.parseInt(args[0]) : 20;
    double seconds = args.length > 1 ? Double.parseDouble(args[1]) : 3;
    int clients = args.length > 2 ? Integer.parseInt(args[2]) : 32;
    var data = Files.createTempDirectory("kintsugi-bench-notifications-");
    // A compiler thread that exits would take its CPU time out of the sum.
    var environment =
        Map.of(
            "KINTSUGI_HEAP", "1g", "JAVA_TOOL_OPTIONS", "-XX:-UseDynamicNumberOfCompilerThreads");
    try (var node = BenchNode.start("bin/kintsugi", environment, data);
        var receiver = new ServerSocket(0, 50, InetAddress.getLoopbackAddress())) {
      var benchmark =
          new NotificationBenchmark(node, Duration.ofMillis((long) (seconds * 1_000)), clients);
      Thread.ofPlatform().daemon().start(() -> benchmark.accept(receiver));
      node.request("PUT", "/api/v1/buckets/bench", "{}");
      node.request(
          "POST",
          "/api/v1/notifications/targets",
          "{\"name\":\"hook\",\"url\":\"http://127.0.0.1:" + receiver.getLocalPort() + "\"}");
      benchmark.compare(rounds);
    } finally {
      BenchNode.remove(data);
    }
  }

  private void compare(int rounds) throws Exception {
    var without = new ArrayList<Turn>();
    var with = new ArrayList<Turn>();
    for (int round = -rounds / 2; round < rounds; round++) {
      boolean ruleFirst = round % 2 == 0;
      var first = runTurn(ruleFirst);
      var second = runTurn(!ruleFirst);
      if (round >= 0) {
        with.add(ruleFirst ? first : second);
        without.add(ruleFirst ? second : first);
      }
    }
    System.out.printf(
        Locale.ROOT,
        "4 KiB PUTs, median of %d rounds with %d clients; target: under 5 %% more%n",
        rounds,
        clients);
    System.out.printf(
        Locale.ROOT, "%-22s %10s %10s %9s  %s%n", "", "no rule", "webhook", "change", "quartiles");
    print("PUTs per second", without, with, Turn::putsPerSecond);
    print("median latency, ms", without, with, Turn::medianMillis);
    print("node CPU per PUT, us", without, with, Turn::cpuMicros);
  }

  private static void print(
      String name, List<Turn> without, List<Turn> with, ToDoubleFunction<Turn> value) {
    int count = with.size();
    var percent =
        IntStream.range(0, count)
            .mapToDouble(i ->
                100 * (value.applyAsDouble(with.get(i)) / value.applyAsDouble(without.get(i)) - 1))
            .sorted()
            .toArray();
    System.out.printf(
        Locale.ROOT,
        "%-22s %10.1f %10.1f %+7.1f %%  %+.1f and %+.1f%n",
        name,
        without.stream().mapToDouble(value).sorted().toArray()[count / 2],
        with.stream().mapToDouble(value).sorted().toArray()[count / 2],
        percent[count / 2],
        percent[count / 4],
        percent[count * 3 / 4]);
  }

  private Turn runTurn(boolean withRule) throws Exception {
    node.request("PUT", RULES, withRule ? RULE : "{\"rules\":[]}");
    var prefix = "/bench/" + turns++ + "-";
    long startMicros = cpuMicros();
    long startNanos = System.nanoTime();
    var latencies =
        LoadGenerator.run(
            List.of(node.s3()),
            clients,
            (s3, number) ->
                new Request(
                    s3.head("PUT", prefix + number, "", OBJECT_BYTES), body.duplicate(), 200, 0),
            Integer.MAX_VALUE,
            turnDuration);
    long elapsedNanos = System.nanoTime() - startNanos;
    if (withRule && !events.tryAcquire(latencies.length, 1, TimeUnit.MINUTES)) {
      throw new IllegalStateException(
          "Only " + events.availablePermits() + " of " + latencies.length + " events arrived");
    }
    Arrays.sort(latencies);
    return new Turn(
        latencies.length * 1e9 / elapsedNanos,
        latencies[latencies.length / 2] / 1e6,
        (cpuMicros() - startMicros) / (double) latencies.length);
  }

  private long cpuMicros() throws IOException {
    return node.cpuMicros() - ProcessUsage.compilerMicros(node.process());
  }

  private void accept(ServerSocket receiver) {
    try {
      while (true) {
        var connection = receiver.accept();
        Thread.ofPlatform().daemon().start(() -> receive(connection));
      }
    } catch (IOException _) {
      // The benchmark has ended.
    }
  }

  /// Does as little as HTTP allows, because its CPU time is taken from the node.
  private void receive(Socket connection) {
    var buffer = new byte[16 << 10];
    try (connection) {
      int filled = 0;
      for (int read;
          (read = connection.getInputStream().read(buffer, filled, buffer.length - filled)) > 0; ) {
        filled += read;
        var text = new String(buffer, 0, filled, StandardCharsets.ISO_8859_1);
        int headEnd = text.indexOf("\r\n\r\n");
        var length = CONTENT_LENGTH.matcher(text);
        if (headEnd >= 0
            && length.find()
            && filled == headEnd + 4 + Integer.parseInt(length.group(1))) {
          filled = 0;
          connection.getOutputStream().write(RESPONSE);
          events.release();
        }
      }
    } catch (IOException _) {
      // The node has stopped.
    }
  }
}
