package io.kintsugi.tool.extract;

import io.kintsugi.core.format.PartialManifest;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.LongConsumer;

/// Copies versions to the target directory, and writes the manifest and the report.
///
/// A file is flushed before it gets its name, so that a name never stands for incomplete data, even
/// after a power loss. Flushes run in the background, which lets the file system combine them.
final class VersionCopier implements AutoCloseable {
  static final String MANIFEST = "manifest.jsonl";
  static final String REPORT = "not-restored.jsonl";

  /// Exists once a run without the key has written to the directory.
  private static final String UNAUTHENTICATED = "unauthenticated";

  private static final int MAX_PENDING_FLUSHES = 32;

  private final TargetDirectory target;
  private final VersionDecoder decoder;
  private final ExtractTally tally;
  private final ExtractListener listener;
  private final TargetPathMapper paths;
  private final boolean trustsEarlierRuns;
  private final JsonLinesFile manifest;
  private final JsonLinesFile report;
  private final ExecutorService flusher = Executors.newFixedThreadPool(MAX_PENDING_FLUSHES);
  private final Deque<PendingFile> pending = new ArrayDeque<>();

  private record PendingFile(
      SelectedVersion object,
      List<String> names,
      TargetDirectory.TemporaryFile file,
      Future<?> flushed) {}

  VersionCopier(
      TargetDirectory target,
      StoreIndex index,
      VersionDecoder decoder,
      boolean hasKey,
      ExtractTally tally,
      ExtractListener listener)
      throws IOException {
    this.target = target;
    this.decoder = decoder;
    this.tally = tally;
    this.listener = listener;
    paths = new TargetPathMapper(target.isCaseInsensitive(), index::numberSpelling);
    if (!hasKey) {
      target.replaceWorkFile(target.createTemporary(), UNAUTHENTICATED);
    }
    trustsEarlierRuns = !hasKey || !target.hasWorkFile(UNAUTHENTICATED);
    manifest = new JsonLinesFile(target, MANIFEST);
    report = new JsonLinesFile(target, REPORT);
  }

  /// Copies a version, or records why it cannot be restored.
  ///
  /// @param progress receives the number of bytes of this version that are done
  void copy(SelectedVersion object, LongConsumer progress) {
    var version = object.version();
    if (version.marker()) {
      manifest.append(object.toEntry(null));
      return;
    }
    try {
      if (object.key().length() > PartialManifest.MAX_KEY_BYTES
          || object.bucket().length() > PartialManifest.MAX_BUCKET_BYTES) {
        throw new NotRestoredException(
            ExtractListener.Reason.PATH_UNAVAILABLE, "its name is too long");
      }
      var names =
          paths.map(
              object.bucket(),
              object.key(),
              object.current() ? null : object.publicId(),
              object.isAlsoDirectory());
      var existing = target.find(names);
      if (existing == null) {
        write(object, names, progress);
      } else {
        requireSame(object, names, existing, progress);
        recordRestored(object, names, true);
      }
      while (pending.size() >= MAX_PENDING_FLUSHES) {
        publishOldest();
      }
    } catch (NotRestoredException e) {
      recordFailure(object, e);
    } catch (IOException e) {
      throw target.writeFailed(e);
    } catch (UncheckedIOException e) {
      throw target.writeFailed(Objects.requireNonNull(e.getCause()));
    }
  }

  private void write(SelectedVersion object, List<String> names, LongConsumer progress)
      throws IOException, NotRestoredException {
    var file = target.createTemporary();
    boolean queued = false;
    try {
      decoder.decode(
          object.bucket(),
          object.key(),
          object.version(),
          new FileOutput(file.channel(), progress));
      target.setModified(file, object.version().createdMillis());
      var flushed =
          flusher.submit(() -> {
            try (var channel = file.channel()) {
              channel.force(true);
            }
            return null;
          });
      queued = pending.add(new PendingFile(object, names, file, flushed));
    } finally {
      if (!queued) {
        target.discard(file);
      }
    }
  }

  /// Accepts an existing file with the version's size and time, or else with its content.
  private void requireSame(
      SelectedVersion object,
      List<String> names,
      BasicFileAttributes existing,
      LongConsumer progress)
      throws NotRestoredException {
    var version = object.version();
    var path = String.join("/", names);
    if (existing.isRegularFile() && existing.size() == version.sizeBytes()) {
      if (trustsEarlierRuns && existing.lastModifiedTime().toMillis() == version.createdMillis()) {
        return;
      }
      try (var channel = target.read(names)) {
        var comparison = new ComparingOutput(channel, progress);
        decoder.decode(object.bucket(), object.key(), version, comparison);
        if (comparison.same) {
          return;
        }
      } catch (IOException | UncheckedIOException e) {
        throw new NotRestoredException(
            ExtractListener.Reason.PATH_UNAVAILABLE,
            "cannot read " + path + ": " + ExtractException.describe(e),
            e);
      }
    }
    throw new NotRestoredException(
        ExtractListener.Reason.PATH_UNAVAILABLE,
        path
            + " exists with other content and was left alone; move it away and run the command again");
  }

  private void publishOldest() throws IOException {
    var next = pending.remove();
    try {
      next.flushed().get();
      target.publish(next.file(), next.names());
      recordRestored(next.object(), next.names(), false);
    } catch (NotRestoredException e) {
      target.discard(next.file());
      recordFailure(next.object(), e);
    } catch (ExecutionException e) {
      target.discard(next.file());
      throw new IOException(Objects.requireNonNullElse(e.getCause(), e).getMessage(), e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("interrupted", e);
    }
  }

  private void recordRestored(SelectedVersion object, List<String> names, boolean wasPresent) {
    tally.add(object.version(), wasPresent);
    manifest.append(object.toEntry(String.join("/", names)));
  }

  private void recordFailure(SelectedVersion object, NotRestoredException failure) {
    recordFailure(
        new ExtractListener.NotRestored(
            object.bucket(),
            object.key(),
            object.publicId(),
            failure.reason(),
            String.valueOf(failure.getMessage())));
  }

  void recordFailure(ExtractListener.NotRestored object) {
    tally.add(object);
    listener.onNotRestored(object);
    report.append(object);
  }

  /// The manifest keeps what earlier runs copied with another selection.
  void finish(ExtractSelection selection) throws IOException {
    while (!pending.isEmpty()) {
      publishOldest();
    }
    manifest.carryOver(
        ManifestEntry.class,
        entry ->
            !selection.includes(entry.bucket(), entry.key())
                || !(selection.allVersions() || (entry.current() && !entry.deleteMarker())));
    manifest.commit();
    report.commit();
  }

  /// After a failure, keeps the files that are complete, so that the next run gets further.
  @Override
  public void close() {
    flusher.close();
    manifest.close();
    report.close();
    for (var next : pending) {
      try {
        if (next.flushed().state() == Future.State.SUCCESS) {
          target.publish(next.file(), next.names());
        }
      } catch (NotRestoredException | ExtractException _) {
        // The next run copies it again.
      }
      target.discard(next.file());
    }
  }

  private record FileOutput(FileChannel channel, LongConsumer progress)
      implements VersionDecoder.Output {
    @Override
    public void write(byte[] bytes, int offset, int length) {
      try {
        var buffer = ByteBuffer.wrap(bytes, offset, length);
        while (buffer.hasRemaining()) {
          channel.write(buffer);
        }
        progress.accept(channel.position());
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }

    @Override
    public void restart() {
      try {
        channel.truncate(0);
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
  }

  private static final class ComparingOutput implements VersionDecoder.Output {
    private final FileChannel channel;
    private final LongConsumer progress;
    private long position;
    private boolean same = true;

    ComparingOutput(FileChannel channel, LongConsumer progress) {
      this.channel = channel;
      this.progress = progress;
    }

    @Override
    public void write(byte[] bytes, int offset, int length) {
      try {
        var stored = new SourceFile(channel, null).read(position, length);
        same &= Arrays.equals(stored, 0, stored.length, bytes, offset, offset + length);
        position += length;
        progress.accept(position);
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }

    @Override
    public void restart() {
      position = 0;
      same = true;
    }
  }
}
