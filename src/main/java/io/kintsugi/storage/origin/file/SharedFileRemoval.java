package io.kintsugi.storage.origin.file;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.origin.OriginFileWriteContract.RemoveFile;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.TempFileCleanup;
import io.kintsugi.storage.driver.TempFileNames;
import io.kintsugi.storage.driver.support.PathValidator;
import io.kintsugi.storage.origin.io.IoTask;
import io.kintsugi.storage.origin.runtime.FileOrigin;
import io.vertx.core.Future;

/// Removes a file from an origin that another node can take over, so that a request that arrives
/// after the takeover cannot remove a newer file.
///
/// An object store gets a conditional request. Elsewhere the file is renamed into a temporary
/// directory that was created before the lease check, and that the next owner removes before it
/// changes anything beside it. A crash leaves that directory to the sweep of temporary files.
final class SharedFileRemoval {
  private final FileOrigin origin;
  private final RemoveFile request;
  private final String path;
  private final String tempDirectory;

  SharedFileRemoval(FileOrigin origin, RemoveFile request) {
    this.origin = origin;
    this.request = request;
    path = request.path();
    tempDirectory = TempFileNames.newSibling(path);
  }

  Future<EmptyResponse> run() {
    if (!origin.hasDirectories()) {
      return removeIfUnchanged(this::removeObject);
    }
    return origin
        .runCheckedWrite(this::createTempDirectory, _ -> {})
        .compose(created ->
            created
                ? removeIfUnchanged(this::moveAway)
                    .eventually(() -> origin.run(this::removeTempDirectory).otherwiseEmpty())
                : removeIfUnchanged(this::removeFile));
  }

  private Future<EmptyResponse> removeIfUnchanged(IoTask<Boolean> removal) {
    return origin.runFenced(
        path,
        request.epoch(),
        () ->
            origin.withDirectoriesPinned(() -> {
              if (FileStat.existsUnchanged(origin, path, request.fingerprint())) {
                removal.call();
                if (origin.hasDirectories()) {
                  origin.driver().flushDirectory(PathValidator.parent(path));
                }
              }
              return new EmptyResponse();
            }));
  }

  /// Returns false if the parent is missing, or if the server is full and can only delete.
  private boolean createTempDirectory() throws DriverException {
    try {
      origin.requireParentDirectories(path);
      origin.driver().createPrivateDirectory(tempDirectory);
      return true;
    } catch (DriverException e) {
      // OpenSSH reports an exceeded quota as a generic failure.
      if (e.isNotFound()
          || e.error() instanceof DriverError.NoSpace
          || e.error() instanceof DriverError.Io) {
        return false;
      }
      throw e;
    }
  }

  private boolean moveAway() throws DriverException {
    // The name is for those who look into the server's recycle bin.
    var target = tempDirectory + "/removed-" + FileQuarantine.creatableName(path);
    try {
      origin.driver().moveIntoExisting(path, target);
      return true;
    } catch (DriverException e) {
      if (e.isNotFound()) {
        throw origin
            .unavailable("was changed by another process while removing " + path)
            .withCause(e);
      }
      throw e;
    }
  }

  private boolean removeTempDirectory() throws DriverException {
    TempFileCleanup.remove(origin.driver(), tempDirectory);
    return true;
  }

  private boolean removeFile() throws DriverException {
    origin.driver().remove(path);
    return true;
  }

  private boolean removeObject() throws DriverException {
    var tag = request.fingerprint().tag();
    if (tag == null) {
      return removeFile();
    }
    try {
      origin.driver().removeIfTagged(path, tag);
      return true;
    } catch (DriverException e) {
      if (e.error() instanceof DriverError.AlreadyExists) {
        throw FileStat.fileChanged(origin, path).withCause(e);
      }
      throw e;
    }
  }
}
