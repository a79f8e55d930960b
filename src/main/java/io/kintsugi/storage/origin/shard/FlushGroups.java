package io.kintsugi.storage.origin.shard;

import io.kintsugi.contract.origin.OriginContract.WriteShard;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.storage.origin.runtime.ShardFlusher;
import io.kintsugi.storage.origin.runtime.ShardOrigin;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/// Delays the flush of shard files until all writes of their group have ended, so that a run of
/// repairs is synced once. Confined to the origin's context.
public final class FlushGroups {
  private static final class Group {
    final Set<WriteShard> writing = new HashSet<>();

    /// By name, which becomes their order on the disk and that of the responses.
    final Map<String, ShardFlusher.NewFile> files = new TreeMap<>();

    final Map<String, Promise<Long>> results = new TreeMap<>();
  }

  private final ShardOrigin origin;
  private final Map<String, Group> groups = new HashMap<>();

  public FlushGroups(ShardOrigin origin) {
    this.origin = origin;
  }

  /// Makes the write's group wait until it calls [#flush] or [#leave].
  void enter(WriteShard request) {
    var id = request.flushGroup();
    if (id != null) {
      groups.computeIfAbsent(id, _ -> new Group()).writing.add(request);
    }
  }

  /// Completes when the file is durable, with its part of the flush's duration in nanoseconds.
  Future<Long> flush(WriteShard request, ShardFlusher.NewFile file) {
    var group = groups.get(request.flushGroup());
    if (group == null || !group.writing.contains(request)) {
      return makeDurable(List.of(file), request);
    }
    Promise<Long> result = Promise.promise();
    group.files.put(request.name(), file);
    group.results.put(request.name(), result);
    leave(request);
    return result.future();
  }

  void leave(WriteShard request) {
    var group = groups.get(request.flushGroup());
    if (group == null || !group.writing.remove(request) || !group.writing.isEmpty()) {
      return;
    }
    groups.remove(request.flushGroup());
    if (!group.files.isEmpty()) {
      CrashPoint.RUN_WRITTEN.hit();
      makeDurable(List.copyOf(group.files.values()), request)
          .onSuccess(_ -> CrashPoint.RUN_FLUSHED.hit())
          .onComplete(flushed -> group.results.values().forEach(result -> result.handle(flushed)));
    }
  }

  private Future<Long> makeDurable(List<ShardFlusher.NewFile> files, WriteShard request) {
    long startNanos = origin.env().nanos();
    var stream = origin.newStream(request.ioClass());
    return origin
        .makeDurable(files, stream)
        .map(_ -> (origin.env().nanos() - startNanos - stream.queuedNanos()) / files.size());
  }
}
