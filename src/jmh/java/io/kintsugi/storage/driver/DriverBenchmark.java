package io.kintsugi.storage.driver;

import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.TRUNCATE_EXISTING;
import static java.nio.file.StandardOpenOption.WRITE;

import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.storage.driver.local.LocalDriver;
import io.kintsugi.storage.driver.s3.S3Driver;
import io.kintsugi.storage.driver.sftp.SftpDriver;
import io.kintsugi.storage.driver.smb.SmbDriver;
import io.vertx.core.Vertx;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/// Compares each driver's upload and download time for one large file with that of the protocol's
/// standard client, and the time with encryption with that without.
///
/// Runs alternate against the same loopback server without flushing, and medians are reported. SMB
/// is compared with the same signing algorithm; smbclient's GMAC and unsigned times are printed for
/// reference.
public final class DriverBenchmark {
  private static final String PLAIN = "ours";
  private static final String ENCRYPTED = "0123456789abcdef-1";
  private static final int ROUNDS = 3;
  private static final int CHUNK_BYTES = 1 << 20;

  /// The signing algorithm that SMBJ uses.
  private static final List<String> SIGNED =
      List.of("--client-protection=sign", "--option=client smb3 signing algorithms=AES-128-CMAC");

  private static final List<String> GMAC = List.of("--client-protection=sign");
  private static final List<String> UNSIGNED = List.of("--client-protection=off");

  private interface Transfer {
    void run() throws Exception;
  }

  private record Comparison(String name, Transfer driver, Transfer client) {}

  private final long sizeBytes;
  private final Path local;
  private final Set<String> kinds;

  private DriverBenchmark(long sizeBytes, Path local, Set<String> kinds) {
    this.sizeBytes = sizeBytes;
    this.local = local;
    this.kinds = kinds;
  }

  public static void main(String[] arguments) throws Exception {
    long mebibytes = arguments.length > 0 ? Long.parseLong(arguments[0]) : 1024;
    var directory = Files.createTempDirectory("drivers");
    try {
      var kinds = arguments.length > 1 ? arguments[1] : "local,sftp,smb,s3";
      new DriverBenchmark(mebibytes << 20, directory.resolve("local"), Set.of(kinds.split(",", -1)))
          .run(directory);
    } finally {
      deleteRecursively(directory);
    }
  }

  private static void deleteRecursively(Path directory) throws IOException {
    try (var all = Files.walk(directory)) {
      for (var path : all.sorted(Comparator.reverseOrder()).toList()) {
        Files.delete(path);
      }
    }
  }

  private void run(Path directory) throws Exception {
    writeLocal();
    System.out.printf(
        Locale.ROOT,
        "%d MiB, java %s, %d processors, %d rounds, median MB/s%n",
        sizeBytes >> 20,
        Runtime.version(),
        Runtime.getRuntime().availableProcessors(),
        ROUNDS);
    if (kinds.contains("local")) {
      local(directory);
    }
    if (kinds.contains("sftp")) {
      sftp(directory);
    }
    if (kinds.contains("smb")) {
      smb(directory);
    }
    if (kinds.contains("s3")) {
      s3(directory);
    }
  }

  private void local(Path directory) throws Exception {
    try (var driver = new LocalDriver(Files.createDirectory(directory.resolve("root")))) {
      var copy = directory.resolve("copy").toString();
      comparePutAndGet(
          driver, command("cp", local.toString(), copy), command("cp", copy, copy + "2"), "cp");
    }
  }

  private void sftp(Path directory) throws Exception {
    try (var server = SshServer.start(directory.resolve("ssh"));
        var driver = new SftpDriver(server.settings("root"))) {
      driver.createRoot();
      comparePutAndGet(
          driver, sftp(server, "put " + local + " theirs"), sftp(server, "get theirs"), "sftp");
    }
  }

  private void smb(Path directory) throws Exception {
    try (var server = SambaServer.start(directory.resolve("smb"));
        var driver = new SmbDriver(server.settings("root"))) {
      driver.createRoot();
      var put = "put " + local + " theirs";
      var get = "get theirs";
      comparePutAndGet(driver, smb(server, put, SIGNED), smb(server, get, SIGNED), "smbclient");
      for (var line : List.of(put, get)) {
        double signed = seconds(smb(server, line, GMAC));
        double unsigned = seconds(smb(server, line, UNSIGNED));
        System.out.printf(
            Locale.ROOT,
            "  smbclient's own %s: signed by GMAC %.2f s, unsigned %.2f s%n",
            line.substring(0, 3),
            signed,
            unsigned);
      }
    }
  }

  private void s3(Path directory) throws Exception {
    var vertx = Vertx.vertx();
    try (var server =
            ExternalS3Server.startS3Proxy(Files.createDirectory(directory.resolve("s3")));
        var driver = new S3Driver(vertx, server.settings("root/"))) {
      driver.createRoot();
      comparePutAndGet(
          driver, aws(server, local, "s3"), aws(server, "s3", directory.resolve("aws")), "aws");
      comparePutAndGet(driver, rclone(server, true), rclone(server, false), "rclone");
    } finally {
      vertx.close().await();
    }
  }

  private void writeLocal() throws IOException {
    var random = new Random(1);
    var chunk = new byte[CHUNK_BYTES];
    try (var out = Files.newOutputStream(local)) {
      for (long pos = 0; pos < sizeBytes; pos += CHUNK_BYTES) {
        random.nextBytes(chunk);
        out.write(chunk);
      }
    }
  }

  private void comparePutAndGet(StorageDriver driver, Transfer put, Transfer get, String client)
      throws Exception {
    compare(new Comparison("put against " + client, () -> put(driver, PLAIN), put));
    compare(new Comparison("get against " + client, () -> get(driver, PLAIN), get));
    var encrypting =
        new EncryptingDriver(driver, KeyRing.of(ClusterKey.generate(new SecureRandom())));
    compare(
        new Comparison(
            "encrypted put", () -> put(encrypting, ENCRYPTED), () -> put(driver, PLAIN)));
    compare(
        new Comparison(
            "encrypted get", () -> get(encrypting, ENCRYPTED), () -> get(driver, PLAIN)));
  }

  private static void compare(Comparison comparison) throws Exception {
    var driver = new ArrayList<Double>();
    var client = new ArrayList<Double>();
    for (int i = 0; i <= ROUNDS; i++) {
      double a = seconds(comparison.driver());
      double b = seconds(comparison.client());
      if (i > 0) {
        driver.add(a);
        client.add(b);
      }
    }
    System.out.printf(
        Locale.ROOT,
        "%-24s %7.2f s against %7.2f s: %.2fx as fast%n",
        comparison.name(),
        median(driver),
        median(client),
        median(client) / median(driver));
  }

  private static double median(List<Double> values) {
    var sorted = values.stream().sorted().toList();
    return sorted.get(sorted.size() / 2);
  }

  private static double seconds(Transfer action) throws Exception {
    long startNanos = System.nanoTime();
    action.run();
    return (System.nanoTime() - startNanos) / 1e9;
  }

  /// Reads the local file, as the client does.
  private void put(StorageDriver driver, String name) throws Exception {
    driver.remove(name);
    var chunk = ByteBuffer.allocateDirect(CHUNK_BYTES);
    try (var in = Files.newByteChannel(local);
        var file = driver.createNew(name, sizeBytes)) {
      while (in.read(chunk.clear()) > 0) {
        file.write(chunk.flip());
      }
      if (!driver.canAppend()) {
        // An S3 object is not stored until it is flushed.
        file.flush();
      }
    }
  }

  /// Writes a local file, as the client does.
  private void get(StorageDriver driver, String name) throws Exception {
    var target = local.resolveSibling("got");
    var chunk = ByteBuffer.allocateDirect(CHUNK_BYTES);
    try (var file = driver.openRead(name);
        var out = FileChannel.open(target, CREATE, TRUNCATE_EXISTING, WRITE)) {
      file.adviseSequentialRead(0, sizeBytes);
      for (long pos = 0; pos < sizeBytes; pos += chunk.limit()) {
        file.read(chunk.clear(), pos);
        chunk.flip();
        while (chunk.hasRemaining()) {
          out.write(chunk);
        }
      }
    }
  }

  private Transfer command(String... command) {
    return () -> {
      var process =
          new ProcessBuilder(command)
              .directory(local.getParent().toFile())
              .redirectErrorStream(true)
              .start();
      process.getOutputStream().close();
      var output = new String(process.getInputStream().readAllBytes());
      if (!process.waitFor(5, TimeUnit.MINUTES) || process.exitValue() != 0) {
        throw new IOException(Arrays.toString(command) + " failed: " + output);
      }
    };
  }

  private Transfer sftp(SshServer server, String line) {
    return () -> {
      var batch = local.resolveSibling("batch");
      Files.writeString(batch, "cd " + server.data() + "/root\n" + line + "\n");
      command(
              "sftp",
              "-q",
              "-b",
              batch.toString(),
              "-P",
              String.valueOf(server.port()),
              "-o",
              "IdentityFile=" + server.file("user"),
              "-o",
              "UserKnownHostsFile=" + server.file("known_hosts"),
              SshServer.USER + "@127.0.0.1")
          .run();
    };
  }

  private Transfer smb(SambaServer server, String line, List<String> options) {
    var arguments =
        new ArrayList<>(
            List.of(
                "smbclient",
                "-m",
                "SMB3",
                "-p",
                String.valueOf(server.port()),
                "-U",
                SshServer.USER + "%" + SambaServer.PASSWORD));
    arguments.addAll(options);
    arguments.addAll(List.of("//127.0.0.1/data", "-c", "cd root; " + line));
    return command(arguments.toArray(String[]::new));
  }

  private Transfer aws(ExternalS3Server server, Object from, Object to) {
    return command(
        "env",
        "AWS_ACCESS_KEY_ID=" + ExternalS3Server.ACCESS_KEY,
        "AWS_SECRET_ACCESS_KEY=" + ExternalS3Server.SECRET_KEY,
        "AWS_REQUEST_CHECKSUM_CALCULATION=when_required",
        "AWS_RESPONSE_CHECKSUM_VALIDATION=when_required",
        "aws",
        "--endpoint-url",
        server.endpoint().toString(),
        "--region",
        "us-east-1",
        "s3",
        "cp",
        "--only-show-errors",
        from.equals("s3") ? "s3://" + ExternalS3Server.BUCKET + "/theirs" : from.toString(),
        to.equals("s3") ? "s3://" + ExternalS3Server.BUCKET + "/theirs" : to.toString());
  }

  private Transfer rclone(ExternalS3Server server, boolean upload) {
    var remotePath = ":s3:" + ExternalS3Server.BUCKET + "/rclones";
    var localPath = local.resolveSibling("rclones").toString();
    return command(
        "env",
        "-u",
        "AWS_CA_BUNDLE",
        "RCLONE_CONFIG=/dev/null",
        "rclone",
        "copyto",
        "--ignore-times",
        "--s3-provider=Other",
        "--s3-endpoint=" + server.endpoint(),
        "--s3-access-key-id=" + ExternalS3Server.ACCESS_KEY,
        "--s3-secret-access-key=" + ExternalS3Server.SECRET_KEY,
        "--s3-force-path-style=true",
        upload ? local.toString() : remotePath,
        upload ? remotePath : localPath);
  }
}
