package io.kintsugi.driver.smb;

import static com.hierynomus.mssmb2.SMB2CreateDisposition.FILE_CREATE;
import static com.hierynomus.mssmb2.SMB2CreateDisposition.FILE_OPEN;
import static com.hierynomus.mssmb2.SMB2CreateDisposition.FILE_OVERWRITE;

import com.hierynomus.msdtyp.AccessMask;
import com.hierynomus.mssmb2.SMB2CreateDisposition;
import com.hierynomus.smbj.share.DiskShare;
import com.hierynomus.smbj.share.File;
import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.driver.TempFileNames;
import io.kintsugi.driver.support.ConnectionPool;
import io.kintsugi.driver.support.PathValidator;
import io.kintsugi.driver.support.ReadAheadBuffer;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;

/// A [StorageDriver] for a directory on an SMB 3 share.
///
/// SMB cannot replace a file that is open elsewhere, so publishing retries until the timeout and
/// then fails with [DriverError.AccessDenied]. On case-insensitive servers a file is accessible
/// only under its listed spelling, and conflicting names are rejected.
public final class SmbDriver implements StorageDriver {
  private final SmbSettings settings;
  private final ConnectionPool<SmbConnection> links;
  private final Semaphore runs = new Semaphore(ReadAheadBuffer.RUNS);

  public SmbDriver(SmbSettings settings) {
    this.settings = settings;
    links = new ConnectionPool<>(settings.links(), new SmbConnectionFactory(settings));
  }

  private interface Work<T> {
    T call(DiskShare share) throws DriverException;
  }

  /// Runs an operation that may be retried on a new connection.
  private <T> T ask(String name, Work<T> work) throws DriverException {
    return links.run(name, true, link -> translate(name, link, work));
  }

  private <T> T once(String name, Work<T> work) throws DriverException {
    return links.run(name, false, link -> translate(name, link, work));
  }

  private <T> T translate(String name, SmbConnection link, Work<T> work) throws DriverException {
    try {
      return work.call(link.share());
    } catch (RuntimeException e) {
      links.requireOpen(name);
      throw SmbErrorMapper.exception(name, e);
    }
  }

  String path(String name) throws DriverException {
    return SmbPaths.path(settings.root(), name);
  }

  @Override
  public Identity identity() throws DriverException {
    return ask(
        "",
        share -> {
          var told = share.getFileInformation(path(""));
          if (!told.getStandardInformation().isDirectory()) {
            throw new DriverException(new DriverError.Io("", "not a directory"));
          }
          return new Identity(
              settings.host()
                  + ":"
                  + settings.port()
                  + "/"
                  + settings.share()
                  + "#"
                  + share.getVolumeInfo().getVolumeSerialNumber()
                  + "#"
                  + told.getInternalInformation().getIndexNumber());
        });
  }

  @Override
  public void createRoot() throws DriverException {
    once(
        "",
        share -> {
          var at = new StringBuilder();
          for (var segment : settings.root().split("/", -1)) {
            at.append(at.isEmpty() ? "" : "\\").append(segment);
            if (!segment.isEmpty()) {
              SmbDirectoryLister.createDirectory(share, at.toString());
            }
          }
          return true;
        });
  }

  @Override
  public List<String> list(String directory) throws DriverException {
    return ask(
        directory,
        share -> {
          var names = new ArrayList<String>();
          SmbDirectoryLister.each(
              share, path(directory), directory, entry -> names.add(entry.getFileName()));
          return names;
        });
  }

  @Override
  public Page list(String directory, String after, int limit) throws DriverException {
    return ask(
        directory,
        share -> SmbDirectoryLister.page(share, path(directory), directory, after, limit));
  }

  @Override
  public Entry stat(String name) throws DriverException {
    return ask(
        name,
        share ->
            SmbDirectoryLister.entry(
                PathValidator.last(name), SmbEntryLookup.look(share, path(name), name)));
  }

  /// Fails with [DriverError.CaseConflict] if the name differs from an existing one only in case.
  void requireDistinct(String name) throws DriverException {
    ask(
        name,
        share -> {
          SmbEntryLookup.requireDistinct(share, path(name), name);
          return true;
        });
  }

  @Override
  public void createDirectory(String directory) throws DriverException {
    ask(
        directory,
        share -> {
          SmbEntryLookup.createDirectory(share, path(directory), directory);
          return true;
        });
  }

  @Override
  public void removeDirectory(String directory) throws DriverException {
    ask(
        directory,
        share -> {
          share.rmdir(path(directory), false);
          return true;
        });
  }

  @Override
  public Writing createNew(String name, long sizeBytes) throws DriverException {
    return new SmbFile.Sequential(create(name));
  }

  @Override
  public Publishing createReplacing(String name, long sizeBytes) throws DriverException {
    requireDistinct(name);
    var passing = TempFileNames.beside(name);
    return new SmbAtomicWriter(this, name, passing, create(passing));
  }

  @Override
  public Copying copying() {
    return SmbFileAssembler.COPYING;
  }

  @Override
  public Assembling createAssembling(String name, @Nullable String base, long sizeBytes)
      throws DriverException {
    return SmbFileAssembler.begin(this, name, base);
  }

  SmbFile open(String name, Set<AccessMask> access, SMB2CreateDisposition how)
      throws DriverException {
    return open(name, false, share -> openFile(share, name, access, how));
  }

  @Override
  public boolean canAppend() {
    return true;
  }

  @Override
  public Appending createAppending(String name) throws DriverException {
    return new SmbFile.Random(create(name));
  }

  private SmbFile.Writer create(String name) throws DriverException {
    var access = EnumSet.of(AccessMask.GENERIC_WRITE, AccessMask.DELETE);
    return new SmbFile.Writer(createFile(name, access));
  }

  private SmbFile createFile(String name, Set<AccessMask> access) throws DriverException {
    return open(
        name,
        false,
        share -> {
          try {
            return openFile(share, name, access, FILE_CREATE);
          } catch (RuntimeException e) {
            var directory = PathValidator.directory(name);
            if (directory.isEmpty()
                || !(SmbErrorMapper.fault(name, e) instanceof DriverError.NotFound)) {
              throw e;
            }
            SmbEntryLookup.createDirectory(share, path(directory), directory);
            return openFile(share, name, access, FILE_CREATE);
          }
        });
  }

  private File openFile(
      DiskShare share, String name, Set<AccessMask> access, SMB2CreateDisposition disposition)
      throws DriverException {
    return SmbEntryLookup.open(share, path(name), name, access, disposition);
  }

  /// Opens a file that holds its connection lease until it is closed.
  private SmbFile open(String name, boolean repeatable, Work<File> work) throws DriverException {
    return links.open(
        name,
        repeatable,
        lease ->
            new SmbFile(
                name,
                lease,
                translate(name, lease.connection(), work),
                settings.links().timeout()));
  }

  @Override
  public Reading openRead(String name) throws DriverException {
    return new SmbFile.Reader(
        open(
            name,
            true,
            share -> openFile(share, name, EnumSet.of(AccessMask.GENERIC_READ), FILE_OPEN)),
        runs);
  }

  @Override
  public Reading openUncached(String name) throws DriverException {
    return openRead(name);
  }

  @Override
  public long sizeOf(String name) throws DriverException {
    return ask(
        name,
        share ->
            SmbEntryLookup.look(share, path(name), name).getStandardInformation().getEndOfFile());
  }

  @Override
  public void flushFile(String name) throws DriverException {
    var file =
        open(
            name,
            true,
            share -> openFile(share, name, EnumSet.of(AccessMask.GENERIC_WRITE), FILE_OPEN));
    try (file) {
      file.flush();
    }
  }

  /// Samba can flush directories. Other servers reject the request, which is ignored.
  @Override
  public void flushDirectory(String directory) throws DriverException {
    ask(
        directory,
        share -> {
          try (var open =
              SmbDirectoryLister.open(
                  share, path(directory), EnumSet.of(AccessMask.FILE_ADD_FILE))) {
            open.flush();
          } catch (RuntimeException e) {
            var fault = SmbErrorMapper.fault(directory, e);
            if (!(fault instanceof DriverError.Io) && !(fault instanceof DriverError.Denied)) {
              throw e;
            }
          }
          return true;
        });
  }

  @Override
  public byte[] readSmall(String name, int maxBytes) throws DriverException {
    try (var file = openRead(name)) {
      var content = ByteBuffer.allocate(maxBytes);
      file.read(content, 0);
      var bytes = new byte[content.position()];
      content.flip().get(bytes);
      return bytes;
    }
  }

  @Override
  public void createSmall(String name, byte[] content) throws DriverException {
    try (var file = createNew(name, content.length)) {
      file.write(ByteBuffer.wrap(content));
      file.flush();
    }
    flushDirectory(PathValidator.directory(name));
  }

  @Override
  public void rewriteSmall(String name, byte[] content) throws DriverException {
    // Check first, because opening truncates the file.
    requireDistinct(name);
    var access = EnumSet.of(AccessMask.GENERIC_WRITE);
    try (var file =
        new SmbFile.Sequential(
            new SmbFile.Writer(
                open(name, false, share -> openFile(share, name, access, FILE_OVERWRITE))))) {
      file.write(ByteBuffer.wrap(content));
      file.flush();
    }
  }

  @Override
  public void remove(String name) throws DriverException {
    ask(
        name,
        share -> {
          try (var file = openFile(share, name, EnumSet.of(AccessMask.DELETE), FILE_OPEN)) {
            file.deleteOnClose();
          } catch (RuntimeException | DriverException e) {
            if (!(SmbErrorMapper.fault(name, e) instanceof DriverError.NotFound)) {
              throw e;
            }
          }
          return true;
        });
  }

  @Override
  public void move(String from, String to) throws DriverException {
    once(
        from,
        share -> {
          var target = path(to);
          var access = EnumSet.of(AccessMask.DELETE);
          try (var file = openFile(share, from, access, FILE_OPEN)) {
            var directory = PathValidator.directory(to);
            if (!directory.isEmpty()) {
              SmbEntryLookup.createDirectory(share, path(directory), directory);
            }
            file.rename(target, false);
          }
          return true;
        });
  }

  Duration timeout() {
    return settings.links().timeout();
  }

  @Override
  public Space space() throws DriverException {
    return ask(
        "",
        share -> {
          share.getFileInformation(path(""));
          var room = share.getShareInformation();
          return new Space(room.getTotalSpace(), room.getCallerFreeSpace(), -1);
        });
  }

  @Override
  public boolean isWritable(String directory) throws DriverException {
    return ask(
        directory,
        share -> {
          try (var open =
              SmbDirectoryLister.open(
                  share, path(directory), EnumSet.of(AccessMask.FILE_ADD_FILE))) {
            return open != null;
          } catch (RuntimeException e) {
            return switch (SmbErrorMapper.fault(directory, e)) {
              case DriverError.NotFound _, DriverError.Denied _, DriverError.ReadOnly _ -> false;
              default -> throw e;
            };
          }
        });
  }

  @Override
  public void close() {
    links.close();
  }
}
