package io.kintsugi.e2e.support;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Comparator;
import java.util.concurrent.DelayQueue;
import java.util.concurrent.Delayed;
import java.util.concurrent.TimeUnit;

/// Mounts a local directory through sshfs, as a real remote mount that can be delayed or frozen.
///
/// The mount point is in a private temporary directory, because any process that accesses a frozen
/// mount hangs.
public final class SlowSshfsMount implements AutoCloseable {
  private static final String SERVER = "/usr/lib/openssh/sftp-server";
  private static final int CHUNK_BYTES = 64 * 1024;
  private static final int POLL_MILLIS = 20;
  private static final int MAX_POLLS = 500;

  private final Path directory;
  private final Path path;
  private final Process server;
  private final Process client;
  private final DelayQueue<DelayedChunk> responses = new DelayQueue<>();
  private volatile long delayMillis;

  /// Server output to deliver later. An empty chunk marks the end of the stream.
  private static final class DelayedChunk implements Delayed {
    private final byte[] bytes;
    private final long dueNanos;

    DelayedChunk(byte[] bytes, long dueNanos) {
      this.bytes = bytes;
      this.dueNanos = dueNanos;
    }

    byte[] bytes() {
      return bytes;
    }

    @Override
    public long getDelay(TimeUnit unit) {
      return unit.convert(dueNanos - System.nanoTime(), TimeUnit.NANOSECONDS);
    }

    @Override
    public int compareTo(Delayed other) {
      return Long.compare(dueNanos, ((DelayedChunk) other).dueNanos);
    }
  }

  private SlowSshfsMount(Path directory) throws IOException, InterruptedException {
    this.directory = directory;
    path = Files.createDirectory(directory.resolve("mount"));
    var source = Files.createDirectory(directory.resolve("source"));
    server = new ProcessBuilder(SERVER, "-e").redirectError(log("server")).start();
    client =
        new ProcessBuilder(
                "sshfs",
                "-f",
                "-o",
                "passive,direct_io,dir_cache=no",
                ":" + source,
                path.toString())
            .redirectError(log("client"))
            .start();
    Thread.ofPlatform().daemon().name("sshfs-asks").start(this::forwardRequests);
    Thread.ofPlatform().daemon().name("sshfs-takes").start(this::queueResponses);
    Thread.ofPlatform().daemon().name("sshfs-answers").start(this::forwardResponses);
    awaitMount();
  }

  private ProcessBuilder.Redirect log(String name) {
    return ProcessBuilder.Redirect.to(directory.resolve(name + ".log").toFile());
  }

  /// Mounts an empty directory.
  public static SlowSshfsMount mount() throws IOException, InterruptedException {
    return new SlowSshfsMount(Files.createTempDirectory("kintsugi-sshfs"));
  }

  public Path path() {
    return path;
  }

  /// Delays every subsequent response.
  public void setDelay(long millis) {
    delayMillis = millis;
  }

  /// Blocks all operations on the mount until [#thaw].
  public void freeze() throws IOException, InterruptedException {
    signal("STOP");
  }

  public void thaw() throws IOException, InterruptedException {
    signal("CONT");
  }

  private void signal(String name) throws IOException, InterruptedException {
    new ProcessBuilder("kill", "-" + name, Long.toString(client.pid())).start().waitFor();
  }

  /// Reads the mount table, because accessing the mount could hang.
  private boolean isMounted() throws IOException {
    return Files.readString(Path.of("/proc/self/mountinfo")).contains(" " + path + " ");
  }

  private void awaitMount() throws IOException, InterruptedException {
    for (int i = 0; i < MAX_POLLS && !isMounted(); i++) {
      if (client.waitFor(POLL_MILLIS, TimeUnit.MILLISECONDS)) {
        throw new IOException("sshfs: " + Files.readString(directory.resolve("client.log")));
      }
    }
  }

  private void forwardRequests() {
    try (var from = client.getInputStream();
        var to = server.getOutputStream()) {
      pump(from, to);
    } catch (IOException e) {
      server.destroy();
    }
  }

  private static void pump(InputStream from, OutputStream to) throws IOException {
    var bytes = new byte[CHUNK_BYTES];
    for (int read = from.read(bytes); read >= 0; read = from.read(bytes)) {
      to.write(bytes, 0, read);
      to.flush();
    }
  }

  private void queueResponses() {
    var bytes = new byte[CHUNK_BYTES];
    long dueNanos = 0;
    try (var from = server.getInputStream()) {
      for (int read = from.read(bytes); read >= 0; read = from.read(bytes)) {
        // Preserve the order when the delay is reduced.
        dueNanos = Math.max(dueNanos + 1, System.nanoTime() + delayMillis * 1_000_000);
        responses.add(new DelayedChunk(Arrays.copyOf(bytes, read), dueNanos));
      }
    } catch (IOException e) {
      client.destroy();
    }
    responses.add(new DelayedChunk(new byte[0], dueNanos + 1));
  }

  private void forwardResponses() {
    try (var to = client.getOutputStream()) {
      for (var chunk = responses.take(); chunk.bytes().length > 0; chunk = responses.take()) {
        to.write(chunk.bytes());
        to.flush();
      }
    } catch (IOException e) {
      client.destroy();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  @Override
  public void close() {
    try {
      delayMillis = 0;
      thaw();
      new ProcessBuilder("fusermount3", "-u", "-z", path.toString()).start().waitFor();
      client.waitFor(5, TimeUnit.SECONDS);
      client.destroyForcibly().waitFor();
      server.destroyForcibly().waitFor();
      if (!isMounted()) {
        try (var files = Files.walk(directory)) {
          for (var file : files.sorted(Comparator.reverseOrder()).toList()) {
            Files.delete(file);
          }
        }
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
