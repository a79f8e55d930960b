package io.kintsugi.storage.origin.shard;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.storage.driver.StorageDriver;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;

/// Tests sharing, eviction and closing of cached pack handles (F2).
class PackHandleCacheTest {
  private final List<StorageDriver.Handle> closed = new ArrayList<>();
  private final PackHandleCache handles = new PackHandleCache(closed::add);

  @Test
  void handleIsSharedAndStaysOpen() {
    var file = new EmptyFile();
    var first = handles.addAndAcquire("packs/a", file, handles.generation());
    var second = Objects.requireNonNull(handles.acquire("packs/a"));
    assertThat(second.file()).isSameAs(file);
    handles.release(first);
    handles.release(second);
    assertThat(closed).isEmpty();
    assertThat(handles.acquire("packs/b")).isNull();
  }

  @Test
  void leastRecentlyUsedHandleIsEvicted() {
    var files = new ArrayList<EmptyFile>();
    for (int i = 0; i < PackHandleCache.MAX_OPEN; i++) {
      files.add(new EmptyFile());
      handles.release(handles.addAndAcquire("packs/" + i, files.get(i), handles.generation()));
    }
    handles.release(Objects.requireNonNull(handles.acquire("packs/0")));
    var more = handles.addAndAcquire("packs/more", new EmptyFile(), handles.generation());
    assertThat(closed).containsExactly(files.get(1));
    assertThat(handles.acquire("packs/1")).isNull();
    assertThat(handles.acquire("packs/0")).isNotNull();
    handles.release(more);
  }

  @Test
  void evictedHandleIsClosedByLastReader() {
    var first = new EmptyFile();
    var handle = handles.addAndAcquire("packs/a", first, handles.generation());
    handles.invalidate(handle);
    assertThat(handles.acquire("packs/a")).isNull();
    assertThat(closed).isEmpty();
    handles.release(handle);
    assertThat(closed).containsExactly(first);

    var second = new EmptyFile();
    var third = new EmptyFile();
    handles.release(handles.addAndAcquire("packs/a", second, handles.generation()));
    handles.release(handles.addAndAcquire("packs/a", third, handles.generation()));
    assertThat(closed).containsExactly(first, second);
  }

  @Test
  void handlesOfEarlierGenerationAreNotCached() {
    int before = handles.generation();
    var cached = new EmptyFile();
    var reading = handles.addAndAcquire("packs/a", cached, before);
    handles.invalidateAll();
    assertThat(handles.acquire("packs/a")).isNull();
    handles.release(reading);
    assertThat(closed).containsExactly(cached);

    var stale = new EmptyFile();
    var handle = handles.addAndAcquire("packs/a", stale, before);
    assertThat(handles.acquire("packs/a")).isNull();
    handles.release(handle);
    assertThat(closed).containsExactly(cached, stale);
  }

  private static final class EmptyFile implements StorageDriver.ReadHandle {
    @Override
    public long sizeBytes() {
      return 0;
    }

    @Override
    public int read(ByteBuffer target, long position) {
      return 0;
    }

    @Override
    public void close() {}
  }
}
