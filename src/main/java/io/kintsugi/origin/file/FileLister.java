package io.kintsugi.origin.file;

import io.kintsugi.contract.origin.OriginFileReadContract.FilePage;
import io.kintsugi.contract.origin.OriginFileReadContract.FindFile;
import io.kintsugi.contract.origin.OriginFileReadContract.FoundFile;
import io.kintsugi.contract.origin.OriginFileReadContract.ListFiles;
import io.kintsugi.contract.origin.OriginFileReadContract.ListedFile;
import io.kintsugi.contract.origin.OriginFileReadContract.UnreadPath;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.driver.DirectoryWalker;
import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.driver.TempFileNames;
import io.kintsugi.driver.Utf8NameOrder;
import io.kintsugi.origin.health.IoOperationType;
import io.kintsugi.origin.runtime.FileOrigin;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Lists and looks up user files on a file origin. The walker of a recursive listing is cached
/// briefly, so that the next page need not start from the root.
public final class FileLister {
  private static final int PAGE_MAX = 5000;
  private static final int WALKS_KEPT = 4;
  private static final Duration KEPT_FOR = Duration.ofSeconds(10);

  /// Bounds the work for a page that encounters only directories.
  private static final int BATCHES_MAX = 16;

  /// A page ends after this many unreadable paths.
  private static final int UNREAD_MAX = 100;

  private record Bookmark(String directory, String after) {}

  private record Kept(DirectoryWalker walk, long untilNanos) {}

  /// A page and the walker positioned at its end.
  ///
  /// @param ioError a path that was skipped because of an I/O error, if any
  private record Walked(
      FilePage page, @Nullable DirectoryWalker walk, DirectoryWalker.@Nullable Unread erred) {}

  private final FileOrigin place;
  private final Map<Bookmark, Kept> walks = new LinkedHashMap<>();

  public FileLister(FileOrigin place) {
    this.place = place;
  }

  public Future<FilePage> list(ListFiles request) {
    if (request.max() < 1 || request.max() > PAGE_MAX) {
      throw KintsugiException.of(FailureCode.INVALID_REQUEST, "max must be 1 to " + PAGE_MAX);
    }
    var directory = request.directory();
    if (!directory.isEmpty()
        && (UserFilePaths.isOwn(directory) || !sound(directory).equals(directory))) {
      return Future.succeededFuture(new FilePage(List.of(), null));
    }
    // Listing time depends on the contents, so it is not recorded as latency.
    return place
        .guarded(
            IoOperationType.LIST,
            () ->
                (request.deep() ? deep(request) : place.open(() -> flat(request), _ -> {}))
                    .recover(cause -> place.failed(IoOperationType.LIST, cause, request.within())))
        .recover(FileLister::nothing);
  }

  private static Future<FilePage> nothing(Throwable cause) {
    return KintsugiException.from(cause).is(FailureCode.NOT_FOUND)
        ? Future.succeededFuture(new FilePage(List.of(), null))
        : Future.failedFuture(cause);
  }

  private Future<FilePage> deep(ListFiles request) {
    long now = place.env().nanos();
    walks.values().removeIf(kept -> kept.untilNanos() - now < 0);
    var kept = walks.remove(new Bookmark(request.directory(), request.after()));
    return place
        .open(
            () -> {
              var walked = deep(request, kept == null ? begin(request) : kept.walk());
              // If the required directory disappeared during the walk, its files must not appear
              // deleted.
              FileStat.requireStanding(place, request.within());
              return walked;
            },
            _ -> {})
        .map(walked -> {
          keep(request.directory(), walked);
          if (walked.erred() != null) {
            place.doubt(IoOperationType.LIST, walked.erred().fault());
          }
          return walked.page();
        });
  }

  private void keep(String directory, Walked walked) {
    var next = walked.page().next();
    var walk = walked.walk();
    if (next == null || walk == null) {
      return;
    }
    if (walks.size() >= WALKS_KEPT) {
      walks.remove(walks.keySet().iterator().next());
    }
    long until = place.env().nanos() + KEPT_FOR.toNanos();
    walks.put(new Bookmark(directory, next), new Kept(walk, until));
  }

  private DirectoryWalker begin(ListFiles request) throws DriverException {
    var directory = request.directory();
    FileStat.requireDirectory(place, directory);
    var after = sound(request.after());
    var top = directory.isEmpty() ? "" : directory + "/";
    return DirectoryWalker.patient(place.driver(), directory, after.isEmpty() ? "" : top + after);
  }

  /// Returns the path up to its first invalid segment.
  private static String sound(String path) {
    int at = 0;
    for (var segment : path.split("/", -1)) {
      boolean last = at + segment.length() == path.length();
      boolean odd =
          (segment.isEmpty() && !last)
              || segment.equals(".")
              || segment.equals("..")
              || segment.indexOf('\0') >= 0;
      if (odd) {
        return path.substring(0, at);
      }
      at += segment.length() + 1;
    }
    return path;
  }

  private Walked deep(ListFiles request, DirectoryWalker begun) throws DriverException {
    var walk = begun;
    int top = request.directory().isEmpty() ? 0 : request.directory().length() + 1;
    var files = new ArrayList<ListedFile>();
    var unread = new ArrayList<UnreadPath>();
    DirectoryWalker.@Nullable Unread erred = null;
    var next = request.after();
    for (int i = 0;
        i < BATCHES_MAX && files.size() < request.max() && unread.size() < UNREAD_MAX;
        i++) {
      @Nullable DirectoryWalker around = null;
      var batch = walk.next(request.max() - files.size());
      for (var found : batch.found()) {
        next = found.cursor().substring(top);
        if (UserFilePaths.isOwn(found.cursor())) {
          around =
              DirectoryWalker.patient(
                  place.driver(), request.directory(), UserFilePaths.behind(found.cursor()));
          break;
        }
        if (found.entry().kind() == StorageDriver.Kind.FILE) {
          files.add(new ListedFile(next, FileStat.of(found.entry())));
        }
      }
      for (var one : batch.unread()) {
        // The walker that restarts after a reserved directory will report later paths again.
        boolean again = around != null && Utf8NameOrder.INSTANCE.compare(one.path(), next) > 0;
        if (!again && !UserFilePaths.isOwn(one.path())) {
          unread.add(new UnreadPath(one.path().substring(top), one.fault().text()));
          erred = one.fault() instanceof DriverError.Io ? one : erred;
        }
      }
      if (around != null) {
        walk = around;
      } else if (batch.end()) {
        return new Walked(new FilePage(files, null, unread), null, erred);
      }
    }
    return new Walked(new FilePage(files, next, unread), walk, erred);
  }

  private FilePage flat(ListFiles request) throws DriverException {
    FileStat.requireDirectory(place, request.directory());
    var page = place.driver().list(request.directory(), sound(request.after()), request.max());
    var files = new ArrayList<ListedFile>();
    var unread = new ArrayList<UnreadPath>();
    for (var entry : page.entries()) {
      if (request.directory().isEmpty() && UserFilePaths.isOwn(entry.name())) {
        continue;
      }
      switch (entry.kind()) {
        case FILE -> files.add(new ListedFile(entry.name(), FileStat.of(entry)));
        case FOLDER -> files.add(new ListedFile(entry.name() + "/", null));
        case OTHER -> {}
        case UNTOLD -> unread.add(new UnreadPath(entry.name(), "its attributes cannot be read"));
      }
    }
    return new FilePage(files, page.next(), unread);
  }

  /// Returns the fingerprint of a file without opening it.
  public Future<FoundFile> find(FindFile request) {
    var path = request.path();
    if (path.isEmpty()
        || !sound(path).equals(path)
        || path.endsWith("/")
        || TempFileNames.is(path.substring(path.lastIndexOf('/') + 1))) {
      return place.failed(
          IoOperationType.READ,
          new DriverException(new DriverError.NotFound(path)),
          request.within());
    }
    long began = place.env().nanos();
    return place.guarded(
        IoOperationType.READ,
        () ->
            place
                .open(() -> FileStat.of(place, path), _ -> {})
                .onSuccess(_ -> place.took(IoOperationType.READ, place.env().nanos() - began))
                .map(FoundFile::new)
                .recover(cause -> place.failed(IoOperationType.READ, cause, request.within())));
  }
}
