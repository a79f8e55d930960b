package io.kintsugi.driver.sftp;

import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.driver.TempFileNames;
import io.kintsugi.driver.sftp.SftpFile.Writer;
import io.kintsugi.driver.support.ConnectionPool;
import io.kintsugi.driver.support.PathValidator;
import io.kintsugi.driver.support.ReadAheadBuffer;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Semaphore;
import org.apache.sshd.sftp.client.SftpClient.CloseableHandle;
import org.apache.sshd.sftp.client.SftpClient.OpenMode;
import org.jspecify.annotations.Nullable;

/// A [StorageDriver] for a directory on an SSH server, using SFTP version 3 and the OpenSSH
/// extensions where available.
///
/// SFTP cannot fsync a directory, so new entries become durable only when the server's file system
/// writes them back. A file lost that way is healed like any other. [#limitations] lists the
/// missing extensions.
public final class SftpDriver implements StorageDriver {
  private static final Set<OpenMode> NEW =
      EnumSet.of(OpenMode.Create, OpenMode.Exclusive, OpenMode.Write);

  private final SftpSettings settings;
  private final SftpConnectionFactory connecting;
  private final ConnectionPool<SftpConnection> links;
  private final Semaphore runs = new Semaphore(ReadAheadBuffer.RUNS);

  public SftpDriver(SftpSettings settings) {
    this.settings = settings;
    connecting = new SftpConnectionFactory(settings);
    links = new ConnectionPool<>(settings.links(), connecting);
  }

  private interface Work<T> {
    T call(SftpConnection link) throws IOException, DriverException;
  }

  /// Runs an operation that may be retried on a new connection.
  private <T> T ask(String name, Work<T> work) throws DriverException {
    return links.run(name, true, link -> translate(name, link, work));
  }

  private <T> T once(String name, Work<T> work) throws DriverException {
    return links.run(name, false, link -> translate(name, link, work));
  }

  private <T> T translate(String name, SftpConnection link, Work<T> work) throws DriverException {
    PathValidator.require(name);
    try {
      return work.call(link);
    } catch (IOException e) {
      links.requireOpen(name);
      throw SftpErrorMapper.exception(name, e);
    } catch (IllegalStateException e) {
      // Apache SSHD throws this while the client is closing.
      throw new DriverException(new DriverError.Disconnected(name, "closed"), e);
    }
  }

  private String path(String name) {
    var root = settings.root().isEmpty() ? "." : settings.root();
    return name.isEmpty() ? root : root + "/" + name;
  }

  @Override
  public Identity identity() throws DriverException {
    return ask(
        "",
        link -> {
          if (!link.sftp().stat(path("")).isDirectory()) {
            throw new DriverException(new DriverError.Io("", "not a directory"));
          }
          return new Identity(
              settings.host()
                  + ":"
                  + settings.port()
                  + link.sftp().canonicalPath(path(""))
                  + "#"
                  + room(link).fileSystem());
        });
  }

  private SftpDiskSpace room(SftpConnection link) throws IOException {
    return SftpDiskSpace.of(link, path(""));
  }

  @Override
  public void createRoot() throws DriverException {
    once(
        "",
        link -> {
          SftpDirectoryLister.createDirectories(link.sftp(), path(""));
          return true;
        });
  }

  @Override
  public List<String> list(String directory) throws DriverException {
    return ask(
        directory,
        link -> {
          var names = new ArrayList<String>();
          SftpDirectoryLister.each(
              link.sftp(), path(directory), entry -> names.add(entry.getFilename()));
          return names;
        });
  }

  @Override
  public Entry stat(String name) throws DriverException {
    return ask(
        name,
        link ->
            name.isEmpty()
                ? SftpDirectoryLister.entry("", link.sftp().stat(path("")))
                : SftpDirectoryLister.entry(
                    PathValidator.last(name), link.sftp().lstat(path(name))));
  }

  @Override
  public Page list(String directory, String after, int limit) throws DriverException {
    return ask(
        directory, link -> SftpDirectoryLister.page(link.sftp(), path(directory), after, limit));
  }

  @Override
  public void createDirectory(String directory) throws DriverException {
    ask(
        directory,
        link -> {
          SftpDirectoryLister.createDirectory(link.sftp(), path(directory));
          return true;
        });
  }

  @Override
  public void removeDirectory(String directory) throws DriverException {
    ask(directory, link -> SftpDirectoryLister.removeDirectory(link.sftp(), path(directory)));
  }

  @Override
  public Writing createNew(String name, long sizeBytes) throws DriverException {
    return new SftpFile.Sequential(create(name));
  }

  @Override
  public Publishing createReplacing(String name, long sizeBytes) throws DriverException {
    var passing = TempFileNames.beside(name);
    return new SftpAtomicWriter(this, name, passing, create(passing));
  }

  @Override
  public Copying copying() throws DriverException {
    return ask("", SftpFileAssembler::copying);
  }

  @Override
  public Assembling createAssembling(String name, @Nullable String base, long sizeBytes)
      throws DriverException {
    var passing = TempFileNames.beside(name);
    var file = open(passing, false, link -> openNew(link, passing));
    var way = new SftpFileAssembler.Way(this, name, passing, settings.links().timeout());
    return SftpFileAssembler.begin(
        way, file, base == null ? null : path(base), new Writer(file, this::diagnose));
  }

  @Override
  public boolean canAppend() {
    return true;
  }

  @Override
  public Appending createAppending(String name) throws DriverException {
    return new SftpFile.Random(create(name));
  }

  private Writer create(String name) throws DriverException {
    return new Writer(open(name, false, link -> openNew(link, name)), this::diagnose);
  }

  private CloseableHandle openNew(SftpConnection link, String name)
      throws IOException, DriverException {
    try {
      return link.sftp().open(path(name), NEW);
    } catch (IOException e) {
      var fault = SftpErrorMapper.fault(name, e);
      if (fault instanceof DriverError.NotFound && !PathValidator.directory(name).isEmpty()) {
        SftpDirectoryLister.createDirectory(link.sftp(), path(PathValidator.directory(name)));
        return link.sftp().open(path(name), NEW);
      }
      if (fault instanceof DriverError.Io
          && SftpDirectoryLister.lookUp(link.sftp(), path(name)) != null) {
        throw new DriverException(new DriverError.Exists(name), e);
      }
      throw new DriverException(diagnose(link, name, fault), e);
    }
  }

  /// Opens a file that holds its connection lease until it is closed.
  private SftpFile open(String name, boolean repeatable, Work<CloseableHandle> work)
      throws DriverException {
    return links.open(
        name,
        repeatable,
        lease ->
            new SftpFile(
                name,
                lease,
                translate(name, lease.connection(), work),
                settings.links().timeout()));
  }

  private DriverError diagnose(String name, DriverError told) {
    try {
      return ask(name, link -> diagnose(link, name, told));
    } catch (DriverException e) {
      return told;
    }
  }

  /// Refines a generic error: OpenSSH reports both a full and a read-only disk as `Failure`.
  private DriverError diagnose(SftpConnection link, String name, DriverError told)
      throws IOException {
    if (!(told instanceof DriverError.Io)) {
      return told;
    }
    var room = room(link);
    if (room.isReadOnly()) {
      return new DriverError.ReadOnly(name);
    }
    return room.isFull() ? new DriverError.Full(name) : told;
  }

  @Override
  public Reading openRead(String name) throws DriverException {
    return new SftpFile.Reader(
        open(name, true, link -> link.sftp().open(path(name), EnumSet.of(OpenMode.Read))), runs);
  }

  @Override
  public Reading openUncached(String name) throws DriverException {
    return openRead(name);
  }

  @Override
  public long sizeOf(String name) throws DriverException {
    return ask(name, link -> link.sftp().stat(path(name)).getSize());
  }

  @Override
  public void flushFile(String name) throws DriverException {
    ask(
        name,
        link -> {
          try (var handle = link.sftp().open(path(name), EnumSet.of(OpenMode.Read))) {
            if (link.sync() != null) {
              link.sync().fsync(handle);
            }
          }
          return true;
        });
  }

  /// SFTP has no directory fsync, so this only checks that the directory exists.
  @Override
  public void flushDirectory(String directory) throws DriverException {
    ask(directory, link -> link.sftp().stat(path(directory)));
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
  }

  @Override
  public void rewriteSmall(String name, byte[] content) throws DriverException {
    var truncate = EnumSet.of(OpenMode.Write, OpenMode.Truncate);
    var file = open(name, false, link -> link.sftp().open(path(name), truncate));
    try (var writing = new SftpFile.Sequential(new Writer(file, this::diagnose))) {
      writing.write(ByteBuffer.wrap(content));
      writing.flush();
    }
  }

  @Override
  public void remove(String name) throws DriverException {
    ask(
        name,
        link -> {
          try {
            link.sftp().remove(path(name));
          } catch (IOException e) {
            if (!(SftpErrorMapper.fault(name, e) instanceof DriverError.NotFound)) {
              throw e;
            }
          }
          return true;
        });
  }

  /// Uses the standard SFTP rename, which never overwrites.
  @Override
  public void move(String from, String to) throws DriverException {
    PathValidator.require(to);
    once(
        from,
        link -> {
          if (SftpDirectoryLister.lookUp(link.sftp(), path(to)) != null) {
            throw new DriverException(new DriverError.Exists(to));
          }
          link.sftp().lstat(path(from));
          var directory = PathValidator.directory(to);
          if (!directory.isEmpty()) {
            SftpDirectoryLister.createDirectory(link.sftp(), path(directory));
          }
          link.sftp().rename(path(from), path(to));
          return true;
        });
  }

  /// Atomically renames a temporary file over `name`.
  void replace(String passing, String name) throws DriverException {
    once(
        name,
        link -> {
          var there = SftpDirectoryLister.lookUp(link.sftp(), path(name));
          if (there != null && there.isDirectory()) {
            throw new DriverException(new DriverError.Exists(name));
          }
          SftpDirectoryLister.takeRights(link.sftp(), there, path(passing));
          if (link.rename() != null) {
            link.rename().posixRename(path(passing), path(name));
          } else if (there == null) {
            link.sftp().rename(path(passing), path(name));
          } else {
            throw new DriverException(
                new DriverError.Misconfigured(
                    name, "the server cannot replace files atomically"));
          }
          return true;
        });
  }

  @Override
  public Space space() throws DriverException {
    return ask("", link -> room(link).space());
  }

  @Override
  public boolean isWritable(String directory) throws DriverException {
    return ask(
        directory,
        link -> {
          var there = SftpDirectoryLister.lookUp(link.sftp(), path(directory));
          return there != null && there.isDirectory() && !room(link).isReadOnly();
        });
  }

  @Override
  public List<String> shortcomings() throws DriverException {
    return ask(
        "",
        link -> {
          var lacks = new ArrayList<String>();
          lacks.add("SFTP cannot flush directories");
          if (link.sync() == null) {
            lacks.add("the server does not offer fsync@openssh.com: files cannot be flushed");
          }
          if (link.rename() == null) {
            lacks.add(
                "the server does not offer posix-rename@openssh.com: files cannot be replaced");
          }
          if (link.room() == null) {
            lacks.add("the server does not offer statvfs@openssh.com: capacity is unknown");
          }
          return lacks;
        });
  }

  public int connections() {
    return links.size();
  }

  @Override
  public void close() {
    links.close();
    connecting.close();
  }
}
