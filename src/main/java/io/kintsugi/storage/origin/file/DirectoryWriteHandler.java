package io.kintsugi.storage.origin.file;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.origin.OriginFileWriteContract.CreateDirectory;
import io.kintsugi.contract.origin.OriginFileWriteContract.DirectoryRemoval;
import io.kintsugi.contract.origin.OriginFileWriteContract.RemoveDirectory;
import io.kintsugi.storage.driver.DirectoryWalker;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.support.PathValidator;
import io.kintsugi.storage.origin.health.IoOperationType;
import io.kintsugi.storage.origin.io.IoTask;
import io.kintsugi.storage.origin.runtime.FileOrigin;
import io.kintsugi.storage.origin.runtime.UserFilePaths;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.Objects;
import java.util.function.Function;

/// Creates and removes the directories of a file origin.
final class DirectoryWriteHandler {
  private static final int READABLE_BY_ALL = 0055;

  private final FileOrigin origin;

  DirectoryWriteHandler(FileOrigin origin) {
    this.origin = origin;
  }

  Future<EmptyResponse> create(CreateDirectory request) {
    var path = UserFilePaths.requireValid(request.path()) + "/";
    var inheritance =
        new AttributeInheritance(path, request.counterpart(), AttributeInheritance.Purpose.UPLOAD);
    return recordFailure(
        origin.runFenced(
            path,
            request.epoch(),
            () ->
                origin.withDirectoriesPinned(() -> {
                  StagedFile.createParents(
                      origin, request.requiredDirectory(), inheritance, new ArrayList<>());
                  if (origin.hasDirectories()) {
                    origin.directories().syncParents(path);
                  }
                  return new EmptyResponse();
                })));
  }

  Future<DirectoryRemoval> remove(RemoveDirectory request) {
    var path = UserFilePaths.requireValid(request.path());
    IoTask<Boolean> removal =
        () -> {
          origin.removeDirectory(path);
          return true;
        };
    Function<IoTask<Boolean>, Future<DirectoryRemoval>> runner =
        task ->
            origin.runFencedRemoval(
                path + "/",
                request.epoch(),
                () -> new DirectoryRemoval(removeIfEmpty(path, request.pruning(), task)));
    return recordFailure(
        origin.isShared()
            ? origin.unfencedRemovals().remove(path + "/", removal, runner)
            : runner.apply(removal));
  }

  private <T> Future<T> recordFailure(Future<T> result) {
    return result.recover(
        cause -> Future.failedFuture(origin.recordFailure(IoOperationType.WRITE, cause)));
  }

  /// Returns whether the directory is absent afterwards.
  private boolean removeIfEmpty(String path, boolean pruning, IoTask<Boolean> removal)
      throws DriverException {
    try {
      origin.requireDirectory(path);
      if (pruning && origin.hasDirectories() && hasOwnAttributes(path)) {
        return false;
      }
      return removal.call();
    } catch (DriverException e) {
      if (e.isNotFound()) {
        return true;
      }
      // Backends have no common error for a directory that is not empty.
      boolean refused =
          e.error() instanceof DriverError.AlreadyExists
              || DirectoryWalker.isPathSpecific(e.error());
      if (refused && (pruning || !FileStat.isEmptyDirectory(origin, path))) {
        return false;
      }
      throw e;
    }
  }

  /// Returns whether the directory has an owner, restrictions or extended attributes that it would
  /// lack if a later write created it again.
  private boolean hasOwnAttributes(String path) throws DriverException {
    var own = origin.driver().readAttributes(path);
    var parent = origin.driver().readAttributes(PathValidator.parent(path));
    if (own == null || parent == null) {
      return false;
    }
    return !Objects.equals(own.uid(), parent.uid())
        || !Objects.equals(own.gid(), parent.gid())
        || !own.portable().extended().equals(parent.portable().extended())
        || (own.mode() != parent.mode() && (own.mode() & READABLE_BY_ALL) != READABLE_BY_ALL);
  }
}
