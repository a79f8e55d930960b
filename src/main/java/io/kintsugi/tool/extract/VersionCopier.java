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
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongConsumer;

/// Copies versions to the target directory, and writes the manifest and the report.
///
/// A file is flushed before it gets its name, so that a name never stands for incomplete data, even
/// after a power loss. Several files are decoded at a time, and more are flushed, which lets the
/// file system combine the flushes. The caller's thread names and records them, in order.
final class VersionCopier implements AutoCloseable {
  static final String MANIFEST = "manifest.jsonl";
  static final String REPORT = "not-restored.jsonl";

  /// Exists once a run without the key has written to the directory.
  private static final String UNAUTHENTICATED = "unauthenticated";

  private static final int MAX_PENDING_FILES = 32;

  /// Each holds one stripe in memory. More would make hard disks seek between the objects.
  private static final int DECODER_THREADS =
      Math.clamp(Runtime.getRuntime().availableProcessors(), 2, 4);

  private static final long PROGRESS_INTERVAL_MILLIS = 200;

  private final TargetDirectory target;
  private final VersionDecoder decoder;
  private final ExtractTally tally;
  private final ExtractListener listener;
  private final TargetPathMapper paths;
  private final boolean trustsEarlierRuns;
  private final JsonLinesFile manifest;
  private final JsonLinesFile report;
  private final CopyProgress progress;
  private final ExecutorService decoders = Executors.newFixedThreadPool(DECODER_THREADS);
  private final ExecutorService flushers = Executors.newFixedThreadPool(MAX_PENDING_FILES);
  private final Deque<PendingFile> pending = new ArrayDeque<>();

  /// @param written completes when the file has been decoded and flushed
  private record PendingFile(
      SelectedVersion object,
      List<String> names,
      TargetDirectory.TemporaryFile file,
      FileOutput output,
      CompletableFuture<?> written) {}

  VersionCopier(
      TargetDirectory target,
      StoreIndex index,
      VersionDecoder decoder,
      boolean hasKey,
      ExtractTally tally,
      CopyProgress progress,
      ExtractListener listener)
      throws IOException {
    this.target = target;
    this.decoder = decoder;
    this.tally = tally;
    this.progress = progress;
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
  void copy(SelectedVersion object) {
    var version = object.version();
    if (version.marker()) {
      manifest.append(object.toEntry(null));
      return;
    }
    try {
      if (object.key().length() > PartialManifest.MAX_KEY_BYTES
          || object.writtenTo().length() > PartialManifest.MAX_BUCKET_BYTES) {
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
        startWriting(object, names);
      } else {
        requireSame(object, names, existing);
        recordRestored(object, names, true);
      }
      while (pending.size() >= MAX_PENDING_FILES) {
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

  private void startWriting(SelectedVersion object, List<String> names) throws IOException {
    var file = target.createTemporary();
    var output = new FileOutput(file.channel());
    var written =
        CompletableFuture.runAsync(() -> decode(object, output), decoders)
            .thenRunAsync(() -> flush(object, file), flushers);
    pending.add(new PendingFile(object, names, file, output, written));
  }

  private void decode(SelectedVersion object, FileOutput output) {
    try {
      decoder.decode(object.writtenTo(), object.key(), object.version(), output);
    } catch (NotRestoredException e) {
      throw new CompletionException(e);
    }
  }

  private void flush(SelectedVersion object, TargetDirectory.TemporaryFile file) {
    try (var channel = file.channel()) {
      target.setModified(file, object.version().createdMillis());
      channel.force(true);
    } catch (IOException e) {
      throw new CompletionException(e);
    }
  }

  /// Accepts an existing file with the version's size and time, or else with its content.
  private void requireSame(SelectedVersion object, List<String> names, BasicFileAttributes existing)
      throws NotRestoredException {
    var version = object.version();
    var path = String.join("/", names);
    if (existing.isRegularFile() && existing.size() == version.sizeBytes()) {
      if (trustsEarlierRuns && existing.lastModifiedTime().toMillis() == version.createdMillis()) {
        return;
      }
      try (var channel = target.read(names)) {
        var comparison = new ComparingOutput(channel, progress::show);
        decoder.decode(object.writtenTo(), object.key(), version, comparison);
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
    var next = pending.element();
    try {
      awaitWritten(next);
      target.publish(next.file(), next.names());
      pending.remove();
      recordRestored(next.object(), next.names(), false);
    } catch (NotRestoredException e) {
      pending.remove();
      target.discard(next.file());
      recordFailure(next.object(), e);
    }
  }

  private void awaitWritten(PendingFile file) throws IOException, NotRestoredException {
    while (true) {
      try {
        file.written().get(PROGRESS_INTERVAL_MILLIS, TimeUnit.MILLISECONDS);
        return;
      } catch (TimeoutException _) {
        progress.show(file.output().writtenBytes.get());
      } catch (ExecutionException e) {
        switch (e.getCause()) {
          case NotRestoredException cause -> throw cause;
          case IOException cause -> throw cause;
          case UncheckedIOException cause -> throw Objects.requireNonNull(cause.getCause());
          case RuntimeException cause -> throw cause;
          case Error cause -> throw cause;
          case null, default -> throw new IOException(e);
        }
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        throw new IOException("interrupted", e);
      }
    }
  }

  private void recordRestored(SelectedVersion object, List<String> names, boolean wasPresent) {
    tally.add(object.version(), wasPresent);
    manifest.append(object.toEntry(String.join("/", names)));
    progress.complete(object);
  }

  private void recordFailure(SelectedVersion object, NotRestoredException failure) {
    recordFailure(
        new ExtractListener.NotRestored(
            object.bucket(),
            object.key(),
            object.publicId(),
            failure.reason(),
            String.valueOf(failure.getMessage())));
    progress.complete(object);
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
    pending.forEach(next -> next.output().cancelled = true);
    decoders.close();
    flushers.close();
    manifest.close();
    report.close();
    for (var next : pending) {
      try {
        if (next.written().state() == Future.State.SUCCESS) {
          target.publish(next.file(), next.names());
        }
      } catch (NotRestoredException | ExtractException _) {
        // The next run copies it again.
      }
      target.discard(next.file());
    }
  }

  private static final class FileOutput implements VersionDecoder.Output {
    private final FileChannel channel;
    private final AtomicLong writtenBytes = new AtomicLong();
    private volatile boolean cancelled;

    FileOutput(FileChannel channel) {
      this.channel = channel;
    }

    @Override
    public void write(byte[] bytes, int offset, int length) {
      if (cancelled) {
        throw new CancellationException();
      }
      try {
        var buffer = ByteBuffer.wrap(bytes, offset, length);
        while (buffer.hasRemaining()) {
          channel.write(buffer);
        }
        writtenBytes.addAndGet(length);
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }

    @Override
    public void restart() {
      try {
        channel.truncate(0);
        writtenBytes.set(0);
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
