package io.kintsugi.storage.origin;

import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;

/// A driver that fails randomly, or permanently after a given step, and models what survives a
/// power loss. Only successfully flushed data is durable; the data of a failed flush is lost even
/// if later flushes succeed.
final class UnreliableDriver extends ForwardingDriver {
  private final Random random;
  private final double failureRate;
  private final int lastStep;
  private int steps;
  private final Map<String, PackImage> packs = new HashMap<>();
  private boolean directoryCreated;
  private boolean directoryDurable;

  private static final class PackImage {
    private final Map<Long, byte[]> pending = new HashMap<>();
    private final Map<Long, byte[]> durable = new HashMap<>();
    private boolean nameDurable;
  }

  UnreliableDriver(StorageDriver delegate, Random random, double failureRate, int lastStep) {
    super(delegate);
    this.random = random;
    this.failureRate = failureRate;
    this.lastStep = lastStep;
  }

  /// Returns whether these bytes would survive a power loss.
  synchronized boolean survives(String pack, long offset, byte[] bytes) {
    var image = packs.get(pack);
    if (image == null || !image.nameDurable || !directoryDurable) {
      return false;
    }
    var found = new byte[bytes.length];
    image.durable.forEach((position, piece) -> {
      for (int i = 0; i < piece.length; i++) {
        long index = position + i - offset;
        if (index >= 0 && index < found.length) {
          found[(int) index] = piece[i];
        }
      }
    });
    return Arrays.equals(found, bytes);
  }

  private void step(String name) throws DriverException {
    steps++;
    if (steps > lastStep || random.nextDouble() < failureRate) {
      throw new DriverException(new DriverError.Io(name, "Input/output error"));
    }
  }

  @Override
  public synchronized AppendHandle createAppending(String name) throws DriverException {
    step(name);
    var file = super.createAppending(name);
    directoryCreated = true;
    var image = new PackImage();
    packs.put(name, image);
    return new AppendHandle() {
      @Override
      public void write(ByteBuffer bytes, long position) throws DriverException {
        synchronized (UnreliableDriver.this) {
          step(name);
          var piece = new byte[bytes.remaining()];
          bytes.duplicate().get(piece);
          file.write(bytes, position);
          image.pending.put(position, piece);
        }
      }

      @Override
      public void flush() throws DriverException {
        synchronized (UnreliableDriver.this) {
          var pending = Map.copyOf(image.pending);
          image.pending.clear();
          step(name);
          file.flush();
          image.durable.putAll(pending);
        }
      }

      @Override
      public void close() throws DriverException {
        file.close();
      }
    };
  }

  @Override
  public synchronized void flushDirectory(String directory) throws DriverException {
    step(directory);
    super.flushDirectory(directory);
    if (directory.equals("packs")) {
      packs.values().forEach(image -> image.nameDurable = true);
    }
    if (directory.isEmpty() && directoryCreated) {
      directoryDurable = true;
    }
  }

  synchronized int steps() {
    return steps;
  }

  synchronized List<String> packs() {
    return List.copyOf(packs.keySet());
  }
}
