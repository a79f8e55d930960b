package io.kintsugi.storage.driver.local;

import io.kintsugi.core.stream.BorrowedBuffer;
import io.kintsugi.core.stream.OffHeapPool;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.driver.support.PathValidator;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Reads the files below a root with `RWF_NOWAIT`, which fails instead of waiting for the disk.
/// ext4, XFS and Btrfs support it; ZFS and FUSE do not. Thread-safe.
final class PageCacheReader {
  private static final Logger LOG = LoggerFactory.getLogger(PageCacheReader.class);

  /// Linux silently cuts advice to the device's read-ahead or its largest request, whichever is
  /// more. Each large step is therefore followed by small ones, which do nothing unless it was cut.
  private static final int MAX_ADVICE_BYTES = 1 << 20;

  private static final int MIN_ADVICE_BYTES = 128 << 10;

  private final Path root;
  private volatile boolean supported = DescriptorCalls.canReadCached();

  PageCacheReader(Path root) {
    this.root = root;
  }

  StorageDriver.@Nullable CachedFile open(String name) {
    if (!supported) {
      return null;
    }
    try {
      PathValidator.validate(name);
      return new OpenFile(
          DescriptorCalls.openUnlessLink(LocalFileNameCodec.encode(root + "/" + name)));
    } catch (IOException | DriverException _) {
      // An ordinary read will classify and report the error.
      return null;
    }
  }

  private final class OpenFile implements StorageDriver.CachedFile {
    private final int descriptor;

    OpenFile(int descriptor) {
      this.descriptor = descriptor;
    }

    @Override
    public long sizeBytes() {
      return DescriptorCalls.sizeOf(descriptor);
    }

    @Override
    public @Nullable BorrowedBuffer read(long position, int lengthBytes, boolean wait) {
      var lease = OffHeapPool.BLOCKS.tryLease();
      if (lease == null) {
        return null;
      }
      var bytes = lease.bytes().clear().slice(0, lengthBytes);
      long read = DescriptorCalls.read(descriptor, MemorySegment.ofBuffer(bytes), position, wait);
      if (read == lengthBytes) {
        return new BorrowedBuffer(bytes, lease.release());
      }
      lease.release().run();
      if (read == -DescriptorCalls.EOPNOTSUPP && supported) {
        supported = false;
        LOG.info("File system lacks RWF_NOWAIT, so cached reads take more CPU time path={}", root);
      }
      return null;
    }

    @Override
    public void prefetch(long position, long lengthBytes) {
      for (long done = 0; done < lengthBytes; done += MIN_ADVICE_BYTES) {
        long stepBytes = done % MAX_ADVICE_BYTES == 0 ? MAX_ADVICE_BYTES : MIN_ADVICE_BYTES;
        DescriptorCalls.prefetch(
            descriptor, position + done, Math.min(stepBytes, lengthBytes - done));
      }
    }

    @Override
    public boolean load(long position, long lengthBytes) {
      return DescriptorCalls.load(descriptor, position, lengthBytes) == lengthBytes;
    }

    @Override
    public void close() {
      DescriptorCalls.close(descriptor);
    }
  }
}
