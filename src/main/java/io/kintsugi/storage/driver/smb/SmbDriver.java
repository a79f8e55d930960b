package io.kintsugi.storage.driver.smb;

import static com.hierynomus.mssmb2.SMB2CreateDisposition.FILE_CREATE;
import static com.hierynomus.mssmb2.SMB2CreateDisposition.FILE_OPEN;
import static com.hierynomus.mssmb2.SMB2CreateDisposition.FILE_OVERWRITE;

import com.hierynomus.msdtyp.AccessMask;
import com.hierynomus.msfscc.fileinformation.FileAllInformation;
import com.hierynomus.msfscc.fileinformation.FileStandardInformation;
import com.hierynomus.mssmb2.SMB2CreateDisposition;
import com.hierynomus.mssmb2.SMB2ShareAccess;
import com.hierynomus.mssmb2.SMBApiException;
import com.hierynomus.smbj.share.DiskShare;
import com.hierynomus.smbj.share.File;
import io.kintsugi.contract.origin.OriginFinding;
import io.kintsugi.contract.origin.UserFileAttributes;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.ListingPageBuilder;
import io.kintsugi.storage.driver.LoginGate;
import io.kintsugi.storage.driver.ShardOriginFiles;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.driver.TempFileCleanup;
import io.kintsugi.storage.driver.TempFileNames;
import io.kintsugi.storage.driver.support.AtomicFileWriter;
import io.kintsugi.storage.driver.support.BlockingBackoff;
import io.kintsugi.storage.driver.support.ConnectionPool;
import io.kintsugi.storage.driver.support.NameCollector;
import io.kintsugi.storage.driver.support.OperationBudget;
import io.kintsugi.storage.driver.support.PathValidator;
import io.kintsugi.storage.driver.support.ReadAheadBuffer;
import io.kintsugi.storage.driver.support.RecycleBinSearch;
import io.kintsugi.storage.driver.support.RemoteValues;
import io.kintsugi.storage.driver.support.SequentialFileWriter;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Semaphore;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// A [StorageDriver] for a directory on an SMB 3 share.
///
/// SMB cannot replace a file that is open elsewhere, so publishing retries until the timeout and
/// then fails with [DriverError.AccessDenied]. A file is accessible only under its listed spelling,
/// and conflicting names are rejected.
public final class SmbDriver implements StorageDriver {
  private static final int NAME_LOCK_STRIPES = 64;

  private final SmbSettings settings;
  private final boolean hasAcls;
  private final SmbEntryLookup entries;
  private final LoginGate loginGate = new LoginGate();
  private final SmbConnectionFactory connectionFactory;
  private final ConnectionPool<SmbConnection> pool;
  private final Semaphore readAheadPermits = new Semaphore(ReadAheadBuffer.MAX_STREAMS);

  /// Keeps lookups of a name from overlapping this driver's renames onto it, because Samba can then
  /// report the file as missing. A lock is held for one lookup or rename, and only with a
  /// connection lease.
  private final List<ReentrantReadWriteLock> nameLocks =
      Stream.generate(ReentrantReadWriteLock::new).limit(NAME_LOCK_STRIPES).toList();

  private volatile boolean purging;

  public SmbDriver(SmbSettings settings) {
    this(settings, /* hasAcls= */ true);
  }

  /// @param hasAcls false if the operator has declared that the share alone decides access
  public SmbDriver(SmbSettings settings, boolean hasAcls) {
    this.settings = settings;
    this.hasAcls = hasAcls;
    entries = new SmbEntryLookup(settings.root());
    connectionFactory = new SmbConnectionFactory(settings, loginGate);
    pool = new ConnectionPool<>(settings.pool(), connectionFactory);
  }

  @Override
  public boolean pinEncryption() {
    return connectionFactory.pinEncryption();
  }

  @Override
  public LoginGate loginGate() {
    return loginGate;
  }

  private interface Operation<T> {
    T call(DiskShare share) throws DriverException;
  }

  private ReentrantReadWriteLock lockFor(String name) {
    return nameLocks.get(Math.floorMod(name.hashCode(), NAME_LOCK_STRIPES));
  }

  private <T> Operation<T> excludingRename(String name, Operation<T> lookup) {
    return share -> {
      var lock = lockFor(name).readLock();
      lock.lock();
      try {
        return lookup.call(share);
      } finally {
        lock.unlock();
      }
    };
  }

  private FileAllInformation lookUp(String name) throws DriverException {
    return callIdempotent(name, excludingRename(name, share -> entries.stat(share, name)));
  }

  /// Runs an operation that may be retried on a new connection.
  private <T> T callIdempotent(String name, Operation<T> operation) throws DriverException {
    return pool.run(name, true, connection -> callMapped(name, connection, operation));
  }

  private <T> T callOnce(String name, Operation<T> operation) throws DriverException {
    return pool.run(name, false, connection -> callMapped(name, connection, operation));
  }

  private <T> T callMapped(String name, SmbConnection connection, Operation<T> operation)
      throws DriverException {
    try {
      return operation.call(connection.share());
    } catch (RuntimeException e) {
      pool.requireOpen(name);
      throw SmbErrorMapper.toException(name, e);
    }
  }

  private String path(DiskShare share, String name) throws DriverException {
    return entries.path(share, name);
  }

  @Override
  public Identity identity() throws DriverException {
    return callIdempotent(
        "",
        share -> {
          var info = share.getFileInformation(path(share, ""));
          if (!info.getStandardInformation().isDirectory()) {
            throw DriverException.io("", "not a directory");
          }
          return new Identity(volumeOf(share) + info.getInternalInformation().getIndexNumber());
        });
  }

  /// For a directory on another disk than the top of the share, Samba puts the device number above
  /// the low 32 bits of the inode. The top 16 bits do not reveal that, because NTFS has a sequence
  /// number there.
  @Override
  public List<String> lastingKeys() throws DriverException {
    return callIdempotent(
        "",
        share -> {
          var root = path(share, "");
          var info = share.getFileInformation(root);
          long id = info.getInternalInformation().getIndexNumber();
          if ((id << Short.SIZE) >>> (Short.SIZE + Integer.SIZE) == 0) {
            return List.<String>of();
          }
          var volume = volumeOf(share);
          var size = SmbFileSystems.query(share, root).key();
          // The top directories of two equal disks have the same inode.
          long created = info.getBasicInformation().getCreationTime().getWindowsTimeStamp();
          var inode = Integer.toUnsignedString((int) id);
          return List.of(volume + id, volume + size + ",ino=" + inode + ",created=" + created);
        });
  }

  private String volumeOf(DiskShare share) {
    return settings.host()
        + ":"
        + settings.port()
        + "/"
        + settings.share()
        + "#"
        + share.getVolumeInfo().getVolumeSerialNumber()
        + "#";
  }

  @Override
  public ServerFileSystem findServerFileSystem(String directory) throws DriverException {
    return callIdempotent(directory, share -> SmbFileSystems.query(share, path(share, directory)));
  }

  @Override
  public void createRoot() throws DriverException {
    callOnce(
        "",
        share -> {
          var prefix = new StringBuilder();
          for (var segment : settings.root().split("/", -1)) {
            prefix.append(prefix.isEmpty() ? "" : "\\").append(segment);
            if (!segment.isEmpty()) {
              SmbDirectoryLister.createDirectory(share, prefix.toString());
            }
          }
          return true;
        });
  }

  @Override
  public List<String> list(String directory) throws DriverException {
    return list(directory, _ -> true);
  }

  @Override
  public List<String> list(String directory, Predicate<String> filter) throws DriverException {
    return callIdempotent(
        directory,
        share -> {
          var budget = new OperationBudget(directory);
          var collector = new NameCollector(budget, filter);
          entries.forEachEntry(share, directory, budget, entry -> collector.add(entry.name()));
          return collector.names();
        });
  }

  @Override
  public Page list(String directory, String after, int limit) throws DriverException {
    return callIdempotent(
        directory,
        share -> {
          var page =
              new ListingPageBuilder<Entry>(after, limit, entry -> entry.kind() == Kind.DIRECTORY);
          entries.forEachEntry(
              share,
              directory,
              new OperationBudget(directory),
              entry -> page.add(entry, entry.name()));
          return page.build(entry -> entry);
        });
  }

  @Override
  public Entry stat(String name) throws DriverException {
    return SmbDirectoryLister.toEntry(PathValidator.fileName(name), lookUp(name));
  }

  /// Fails with [DriverError.CaseConflict] if the server takes the name for another one.
  void requireNoConflict(String name) throws DriverException {
    callIdempotent(
        name,
        share -> {
          entries.requireNoConflict(share, name);
          return true;
        });
  }

  @Override
  public void createDirectory(String directory) throws DriverException {
    callIdempotent(
        directory,
        share -> {
          entries.createDirectory(share, directory);
          return true;
        });
  }

  /// A new directory has the share's default permissions, so it gets its name only after its own.
  @Override
  public void createDirectoryWith(String directory, UserFileAttributes attributes)
      throws DriverException {
    requireNoConflict(directory);
    if (!isDirectory(directory)) {
      var tempName = TempFileNames.newSibling(directory);
      try {
        createDirectory(tempName);
        writeAttributes(tempName, attributes);
        renameDirectory(tempName, directory);
        return;
      } catch (DriverException e) {
        try {
          TempFileCleanup.remove(this, tempName);
        } catch (DriverException cleanup) {
          e.addSuppressed(cleanup);
        }
        // Another writer may have been faster.
        if (!isDirectory(directory)) {
          throw e;
        }
      }
    }
    writeAttributes(directory, attributes);
  }

  private void renameDirectory(String from, String to) throws DriverException {
    callOnce(
        to,
        share -> {
          try (var handle =
              SmbDirectoryLister.open(share, path(share, from), EnumSet.of(AccessMask.DELETE))) {
            handle.rename(path(share, to), false);
          }
          return true;
        });
  }

  @Override
  public void removeDirectory(String directory) throws DriverException {
    callIdempotent(
        directory,
        share -> {
          share.rmdir(path(share, directory), false);
          return true;
        });
  }

  @Override
  public WriteHandle createNew(String name, long sizeBytes) throws DriverException {
    return new SequentialFileWriter(create(name));
  }

  @Override
  public ReplaceHandle createReplacing(String name, long sizeBytes) throws DriverException {
    requireNoConflict(name);
    var tempName = TempFileNames.newSibling(name);
    var file = create(tempName);
    return new AtomicFileWriter(this, tempName, file, () -> replace(file, name));
  }

  @Override
  public @Nullable UserFileAttributes readAttributes(String name) throws DriverException {
    return callIdempotent(name, share -> SmbFileAttributes.read(share, path(share, name)))
        .orElse(null);
  }

  @Override
  public void writeAttributes(String name, UserFileAttributes attributes) throws DriverException {
    callIdempotent(
        name,
        share -> {
          if (!SmbFileAttributes.write(share, path(share, name), attributes) && hasAcls) {
            throw new DriverException(
                new DriverError.AccessDenied(
                    name,
                    "the server does not let the user restrict access to it. Grant full control, or"
                        + " set acls=false if the share alone decides access",
                    false));
          }
          return true;
        });
  }

  @Override
  public List<UserFileAttributes> readRootAncestors() throws DriverException {
    return callIdempotent(
        "",
        share -> {
          var ancestors = new ArrayList<UserFileAttributes>();
          for (var path = settings.root(); !path.isEmpty(); ) {
            path = PathValidator.parent(path);
            ancestors.add(
                SmbFileAttributes.read(share, path.replace('/', '\\'))
                    .orElse(UserFileAttributes.UNKNOWN_DIRECTORY));
          }
          return ancestors;
        });
  }

  @Override
  public RangeCopySupport rangeCopySupport() {
    return SmbFileAssembler.RANGE_COPY;
  }

  @Override
  public AssembleHandle createAssembling(String name, @Nullable String base, long sizeBytes)
      throws DriverException {
    return SmbFileAssembler.begin(this, name, base);
  }

  SmbFile open(String name, Set<AccessMask> access, SMB2CreateDisposition disposition)
      throws DriverException {
    return open(name, false, share -> openFile(share, name, access, disposition));
  }

  @Override
  public boolean canAppend() {
    return true;
  }

  @Override
  public AppendHandle createAppending(String name) throws DriverException {
    return create(name);
  }

  private SmbFile create(String name) throws DriverException {
    var access = EnumSet.of(AccessMask.GENERIC_WRITE, AccessMask.DELETE);
    return createFile(name, access);
  }

  SmbFile createFile(String name, Set<AccessMask> access) throws DriverException {
    SmbPaths.requireCreatable(name);
    return open(
        name,
        false,
        share -> {
          try {
            return openFile(share, name, access, FILE_CREATE);
          } catch (RuntimeException e) {
            var directory = PathValidator.parent(name);
            if (directory.isEmpty()
                || !(SmbErrorMapper.classify(name, e) instanceof DriverError.NotFound)) {
              throw e;
            }
            entries.createDirectory(share, directory);
            return openFile(share, name, access, FILE_CREATE);
          }
        });
  }

  File openFile(
      DiskShare share, String name, Set<AccessMask> access, SMB2CreateDisposition disposition)
      throws DriverException {
    return entries.open(share, name, access, disposition);
  }

  /// Opens a file that holds its connection lease until it is closed.
  private SmbFile open(String name, boolean idempotent, Operation<File> operation)
      throws DriverException {
    return pool.open(
        name,
        idempotent,
        lease ->
            new SmbFile(
                name,
                lease,
                callMapped(name, lease.connection(), excludingRename(name, operation)),
                settings.pool().timeout()));
  }

  @Override
  public ReadHandle openRead(String name) throws DriverException {
    return open(
            name,
            true,
            share -> openFile(share, name, EnumSet.of(AccessMask.GENERIC_READ), FILE_OPEN))
        .newReader(readAheadPermits);
  }

  @Override
  public long sizeOf(String name) throws DriverException {
    return RemoteValues.requireSize(name, lookUp(name).getStandardInformation().getEndOfFile());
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
    callIdempotent(
        directory,
        share -> {
          try (var handle =
              SmbDirectoryLister.open(
                  share, path(share, directory), EnumSet.of(AccessMask.FILE_ADD_FILE))) {
            handle.flush();
          } catch (RuntimeException e) {
            var error = SmbErrorMapper.classify(directory, e);
            if (!(error instanceof DriverError.Io)
                && !(error instanceof DriverError.AccessDenied)) {
              throw e;
            }
          }
          return true;
        });
  }

  @Override
  public void createSmall(String name, byte[] content) throws DriverException {
    try (var file = createNew(name, content.length)) {
      file.write(ByteBuffer.wrap(content));
      file.flush();
    }
    flushDirectory(PathValidator.parent(name));
  }

  @Override
  public void rewriteSmall(String name, byte[] content) throws DriverException {
    // Check first, because opening truncates the file.
    requireNoConflict(name);
    var access = EnumSet.of(AccessMask.GENERIC_WRITE);
    try (var file = new SequentialFileWriter(open(name, access, FILE_OVERWRITE))) {
      file.write(ByteBuffer.wrap(content));
      file.flush();
    }
  }

  @Override
  public void purgeRemovedFiles(Runnable onRefusal) {
    purging = true;
  }

  @Override
  public List<OriginFinding> inspectRetention(boolean mayWrite) throws DriverException {
    return RecycleBinSearch.inspect(
        settings.root(),
        true,
        path -> callIdempotent("", share -> share.getFileInformation(path.replace('/', '\\'))));
  }

  /// Truncates a file as it is deleted, so that it takes no space in a recycle bin, which clients
  /// may be unable to see. Returns false if it is open elsewhere, has other links or is missing.
  private static boolean removeEmptied(DiskShare share, String path) {
    var access =
        EnumSet.of(AccessMask.DELETE, AccessMask.FILE_WRITE_DATA, AccessMask.FILE_READ_ATTRIBUTES);
    var exclusive = EnumSet.noneOf(SMB2ShareAccess.class);
    try (var file = share.openFile(path, access, null, exclusive, FILE_OPEN, null)) {
      if (file.getFileInformation(FileStandardInformation.class).getNumberOfLinks() > 1) {
        return false;
      }
      // In this order, a lost connection cannot leave an empty file under the name.
      file.deleteOnClose();
      file.setLength(0);
      return true;
    } catch (SMBApiException _) {
      return false;
    }
  }

  @Override
  public void remove(String name) throws DriverException {
    callIdempotent(
        name,
        share -> {
          if (purging
              && ShardOriginFiles.matches(name)
              && removeEmptied(share, path(share, name))) {
            return true;
          }
          try (var file = openFile(share, name, EnumSet.of(AccessMask.DELETE), FILE_OPEN)) {
            file.deleteOnClose();
          } catch (RuntimeException | DriverException e) {
            if (!(SmbErrorMapper.classify(name, e) instanceof DriverError.NotFound)) {
              throw e;
            }
          }
          return true;
        });
  }

  @Override
  public void move(String from, String to) throws DriverException {
    callOnce(
        from,
        share -> {
          SmbPaths.requireCreatable(to);
          var target = path(share, to);
          var access = EnumSet.of(AccessMask.DELETE);
          try (var file = openFile(share, from, access, FILE_OPEN)) {
            var directory = PathValidator.parent(to);
            if (!directory.isEmpty()) {
              entries.createDirectory(share, directory);
            }
            file.rename(target, false);
          }
          return true;
        });
  }

  @Override
  public void moveIntoExisting(String from, String to) throws DriverException {
    callOnce(
        from,
        share -> {
          try (var file = openFile(share, from, EnumSet.of(AccessMask.DELETE), FILE_OPEN)) {
            file.rename(path(share, to), false);
          }
          return true;
        });
  }

  /// Atomically renames an open file over `name`, retrying while the target is open elsewhere.
  void replace(SmbFile file, String name) throws DriverException {
    requireNoConflict(name);
    var target = callIdempotent(name, share -> path(share, name));
    var backoff = new BlockingBackoff(name, settings.pool().timeout());
    while (true) {
      try {
        file.perform(open -> {
          var lock = lockFor(name).writeLock();
          lock.lock();
          try {
            open.rename(target, true);
          } finally {
            lock.unlock();
          }
          return true;
        });
        return;
      } catch (DriverException e) {
        if (!(e.error() instanceof DriverError.AccessDenied)
            && !(e.error() instanceof DriverError.AlreadyExists)) {
          throw e;
        }
        if (isDirectory(name)) {
          throw new DriverException(new DriverError.AlreadyExists(name), e);
        }
        if (!backoff.pause()) {
          throw new DriverException(
              new DriverError.AccessDenied(name, "it is open elsewhere or protected", true), e);
        }
      }
    }
  }

  private boolean isDirectory(String name) throws DriverException {
    try {
      return stat(name).kind() == Kind.DIRECTORY;
    } catch (DriverException e) {
      if (e.isNotFound()) {
        return false;
      }
      throw e;
    }
  }

  @Override
  public Space space() throws DriverException {
    return callIdempotent(
        "",
        share -> {
          share.getFileInformation(path(share, ""));
          var info = share.getShareInformation();
          return RemoteValues.space(info.getTotalSpace(), info.getCallerFreeSpace(), -1);
        });
  }

  @Override
  public boolean isWritable(String directory) throws DriverException {
    return callIdempotent(
        directory,
        share -> {
          try (var handle =
              SmbDirectoryLister.open(
                  share, path(share, directory), EnumSet.of(AccessMask.FILE_ADD_FILE))) {
            return handle != null;
          } catch (RuntimeException e) {
            return switch (SmbErrorMapper.classify(directory, e)) {
              case DriverError.NotFound _, DriverError.AccessDenied _, DriverError.ReadOnly _ ->
                  false;
              default -> throw e;
            };
          }
        });
  }

  @Override
  public List<String> limitations() throws DriverException {
    return pool.run("", true, SmbConnection::isEncrypted)
        ? List.of()
        : List.of("the server does not offer encryption: traffic is only signed");
  }

  @Override
  public void close() {
    pool.close();
  }
}
