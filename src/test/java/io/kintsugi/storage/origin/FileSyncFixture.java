package io.kintsugi.storage.origin;

import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.origin.OriginCredentials;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.contract.origin.OriginFileReadContract.FindFile;
import io.kintsugi.contract.origin.OriginFileReadContract.GetPathAttributes;
import io.kintsugi.contract.origin.OriginFileReadContract.PathAttributes;
import io.kintsugi.contract.origin.OriginFileSyncContract.ExpectedTarget;
import io.kintsugi.contract.origin.OriginFileSyncContract.IndexTrust;
import io.kintsugi.contract.origin.OriginFileSyncContract.SyncResult;
import io.kintsugi.contract.origin.OriginFileWriteContract;
import io.kintsugi.contract.origin.OriginFileWriteContract.BeginFile;
import io.kintsugi.contract.origin.OriginFileWriteContract.PublishFile;
import io.kintsugi.contract.origin.OriginFileWriteContract.SealFile;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.contract.origin.OriginRegistryContract.CreateOrigin;
import io.kintsugi.contract.origin.OriginRole;
import io.kintsugi.storage.driver.CountingTcpProxy;
import io.kintsugi.storage.driver.ExternalS3Server;
import io.kintsugi.storage.driver.SambaServer;
import io.kintsugi.storage.driver.SshServer;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.json.JsonArray;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;

/// Provides a local source origin and local, SFTP, SMB and S3 targets. Remote targets are real
/// servers behind byte-counting proxies.
final class FileSyncFixture implements AutoCloseable {
  static final List<String> KINDS = List.of("local", "sftp", "smb", "s3");
  static final String SFTP_WITHOUT_ACLS = "sftp-plain";
  static final String NAME = "films/one";
  private static final int PIECE_BYTES = 1 << 20;

  private final Path directory;
  private final OriginFixture origins;
  private final FileSyncTestClient syncClient;
  private final Map<String, CountingTcpProxy> proxies = new HashMap<>();
  private final Map<String, Path> roots = new HashMap<>();
  private final List<Runnable> closers = new ArrayList<>();

  /// @param wireBytes network traffic in both directions; 0 for the local target
  record Measurement(SyncResult result, long wireBytes, double seconds) {}

  FileSyncFixture(Vertx vertx, Path directory) throws Exception {
    this.directory = directory;
    origins = new OriginFixture(vertx, Files.createDirectories(directory.resolve("origins")));
    syncClient = new FileSyncTestClient(origins);
    origins.with("credentialDirs", JsonArray.of(directory.resolve("ssh").toString()));
    origins.origin("disk-1").start();
    for (var id : List.of("source", "local")) {
      origins.createFileOrigin(id);
    }
    Files.createDirectories(origins.root("source").resolve("films"));
    roots.put("local", origins.root("local"));
    startSftp();
    startSmb();
    startS3();
  }

  private CountingTcpProxy startProxy(String kind, int port) throws IOException {
    var proxy = new CountingTcpProxy(port);
    proxies.put(kind, proxy);
    closers.add(proxy::close);
    return proxy;
  }

  private void create(String kind, Map<String, String> settings, Map<String, String> credentials)
      throws Exception {
    create(kind, LabeledEnum.parse(OriginKind.class, kind), settings, credentials);
  }

  private void create(
      String id, OriginKind kind, Map<String, String> settings, Map<String, String> credentials)
      throws Exception {
    origins.request(
        OriginRegistryContract.CREATE_ORIGIN,
        new CreateOrigin(
            OriginDefinition.of(id, kind, settings).toBuilder().role(OriginRole.FILES).build(),
            new OriginCredentials(credentials),
            null));
  }

  private void startSftp() throws Exception {
    var server = SshServer.start(Files.createDirectories(directory.resolve("ssh")));
    closers.add(server::close);
    var proxy = startProxy("sftp", server.port());
    var root = Files.createDirectory(server.data().resolve("root"));
    roots.put("sftp", root);
    var hosts = directory.resolve("known_hosts");
    Files.writeString(
        hosts,
        Files.readString(server.file("known_hosts"))
            .replace("]:" + server.port(), "]:" + proxy.port()));
    var settings = new HashMap<String, String>();
    settings.put("host", "127.0.0.1");
    settings.put("port", String.valueOf(proxy.port()));
    settings.put("user", SshServer.USER);
    settings.put("path", root.toString());
    settings.put("key_file", server.file("user").toString());
    settings.put("known_hosts", hosts.toString());
    create("sftp", settings, Map.of());

    var plainRoot = Files.createDirectory(server.data().resolve("plain"));
    roots.put(SFTP_WITHOUT_ACLS, plainRoot);
    settings.put("path", plainRoot.toString());
    settings.put("acls", "false");
    create(SFTP_WITHOUT_ACLS, OriginKind.SFTP, settings, Map.of());
  }

  private void startSmb() throws Exception {
    var server = SambaServer.start(Files.createDirectories(directory.resolve("smb")));
    closers.add(server::close);
    var proxy = startProxy("smb", server.port());
    roots.put("smb", Files.createDirectory(server.data().resolve("root")));
    create(
        "smb",
        Map.of(
            "host",
            "127.0.0.1",
            "port",
            String.valueOf(proxy.port()),
            "share",
            "data",
            "user",
            SshServer.USER,
            "path",
            "root"),
        Map.of("password", SambaServer.PASSWORD));
  }

  private void startS3() throws Exception {
    var server = ExternalS3Server.startS3Proxy(Files.createDirectories(directory.resolve("s3")));
    closers.add(server::close);
    var proxy = startProxy("s3", server.port());
    roots.put("s3", server.bucketDirectory());
    // A file origin's root must exist.
    Files.writeString(server.bucketDirectory().resolve(".kintsugi"), "root");
    create(
        "s3",
        Map.of("endpoint", "http://127.0.0.1:" + proxy.port(), "bucket", ExternalS3Server.BUCKET),
        Map.of(
            "access_key", ExternalS3Server.ACCESS_KEY, "secret_key", ExternalS3Server.SECRET_KEY));
  }

  Path sourceFile() {
    return origins.root("source").resolve(NAME);
  }

  /// Returns the target file on the server's disk.
  Path targetFile(String kind) {
    return Objects.requireNonNull(roots.get(kind)).resolve(NAME);
  }

  Measurement sync(String kind, IndexTrust trust) throws Exception {
    long before = wireBytes(kind);
    long startNanos = System.nanoTime();
    var result = syncClient.sync(kind, "source", NAME, trust);
    double seconds = (System.nanoTime() - startNanos) / 1e9;
    return new Measurement(result, wireBytes(kind) - before, seconds);
  }

  /// Copies a file to an origin that lacks it.
  void copy(String from, String to, String path) throws Exception {
    sync(from, to, path, new ExpectedTarget(null, "", false, false));
  }

  /// Mirrors the source's file over the one on another origin.
  void update(String id, String path) throws Exception {
    var found = origins.request(OriginFileReadContract.FIND_FILE.at(id), new FindFile(path));
    sync("source", id, path, new ExpectedTarget(found.fingerprint(), "", false, false));
  }

  PathAttributes readAttributes(String id, String path) throws Exception {
    return origins.request(
        OriginFileReadContract.GET_PATH_ATTRIBUTES.at(id), new GetPathAttributes(path));
  }

  /// Writes a file as a client's PUT does.
  void upload(String id, String path, PathAttributes counterpart) throws Exception {
    var staged =
        origins.request(
            OriginFileWriteContract.BEGIN_FILE.at(id),
            new BeginFile(path, 3, null, "", counterpart));
    origins.onContext(() -> {
      var sink = origins.env().streams().connect(staged.ticket());
      sink.write(Buffer.buffer("new"));
      sink.end();
      return Future.succeededFuture(true);
    });
    origins.request(OriginFileWriteContract.SEAL_FILE.at(id), new SealFile(staged.stagingId()));
    origins.request(
        OriginFileWriteContract.PUBLISH_FILE.at(id), new PublishFile(staged.stagingId(), null, 1));
  }

  void repair(String kind, String path) throws Exception {
    var found = origins.request(OriginFileReadContract.FIND_FILE.at(kind), new FindFile(path));
    sync("source", kind, path, new ExpectedTarget(found.fingerprint(), "", true, true));
  }

  private void sync(String from, String to, String path, ExpectedTarget target) throws Exception {
    var client = new FileSyncTestClient(origins);
    client.expectedTarget = target;
    client.sync(to, from, path, IndexTrust.NONE);
  }

  Path root(String id) {
    return roots.getOrDefault(id, origins.root(id));
  }

  private long wireBytes(String kind) {
    var proxy = proxies.get(kind);
    return proxy == null ? 0 : proxy.bytes();
  }

  boolean isEqual(String kind) throws IOException {
    return Files.mismatch(sourceFile(), targetFile(kind)) < 0;
  }

  /// Fills the source file with random data.
  void fill(long seed, long sizeBytes) throws IOException {
    var random = new Random(seed);
    var piece = new byte[PIECE_BYTES];
    try (var out = Files.newOutputStream(sourceFile())) {
      for (long offset = 0; offset < sizeBytes; offset += piece.length) {
        random.nextBytes(piece);
        out.write(piece, 0, (int) Math.min(piece.length, sizeBytes - offset));
      }
    }
  }

  static void overwrite(Path file, long position, byte[] bytes) throws IOException {
    try (var channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
      channel.write(ByteBuffer.wrap(bytes), position);
    }
  }

  /// Inserts bytes into the source file, shifting the rest.
  void insert(long position, byte[] bytes) throws IOException {
    var temporary = sourceFile().resolveSibling("made");
    try (var from = FileChannel.open(sourceFile(), StandardOpenOption.READ);
        var to =
            FileChannel.open(temporary, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE)) {
      transfer(from, 0, position, to);
      to.write(ByteBuffer.wrap(bytes));
      transfer(from, position, from.size() - position, to);
    }
    Files.move(temporary, sourceFile(), StandardCopyOption.REPLACE_EXISTING);
  }

  private static void transfer(FileChannel from, long position, long length, FileChannel to)
      throws IOException {
    for (long done = 0; done < length; ) {
      done += from.transferTo(position + done, length - done, to);
    }
  }

  @Override
  public void close() {
    closers.reversed().forEach(Runnable::run);
  }
}
