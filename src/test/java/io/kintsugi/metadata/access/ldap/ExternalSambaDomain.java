package io.kintsugi.metadata.access.ldap;

import io.kintsugi.e2e.support.CommandRunner;
import io.kintsugi.storage.driver.ServerProcess;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/// Debian's Samba as a domain controller that serves only LDAP. Its ports are fixed, so it needs
/// root, and takes a loopback address that no other test has.
final class ExternalSambaDomain implements AutoCloseable {
  static final String BASE = "DC=corp,DC=example";
  static final String PASSWORD = "Directory-secret-1";

  private final Path directory;
  private final String address;
  private final ServerProcess process;

  ExternalSambaDomain(Path directory) throws Exception {
    this.directory = Files.createDirectories(directory);
    long pid = ProcessHandle.current().pid();
    address = "127.105.%d.%d".formatted(pid / 250 % 250, 1 + pid % 250);
    var key =
        ExternalOpenLdap.generateCertificate(directory.resolve("tls"), address)
            .resolveSibling("key.pem");
    var command =
        new ArrayList<>(
            List.of(
                "samba-tool",
                "domain",
                "provision",
                "--configfile=" + Files.createFile(directory.resolve("empty.conf")),
                "--targetdir=" + directory,
                "--realm=CORP.EXAMPLE",
                "--domain=CORP",
                "--host-name=dc1",
                "--host-ip=" + address,
                "--dns-backend=NONE"));
    for (var option :
        List.of(
            "interfaces=" + address + "/8",
            "bind interfaces only=yes",
            "server services=ldap",
            "vfs objects=dfs_samba4 acl_xattr xattr_tdb",
            "tls certfile=" + certificate(),
            "tls keyfile=" + key,
            "tls cafile=" + certificate(),
            "log file=" + directory.resolve("samba.log"),
            "pid directory=" + directory.resolve("run"),
            "ncalrpc dir=" + directory.resolve("run/rpc"),
            "winbindd socket directory=" + directory.resolve("run/winbind"))) {
      command.add("--option=" + option);
    }
    Files.createDirectories(directory.resolve("run"));
    new CommandRunner(directory).runChecked(command.toArray(String[]::new));
    process =
        ServerProcess.start(
            directory.resolve("output.log"),
            "/usr/sbin/samba",
            "--foreground",
            "--debug-stdout",
            "--model=single",
            "--configfile=" + directory.resolve("etc/smb.conf"));
    try {
      process.await("Samba does not listen", this::isListening);
      run("user", "create", "kintsugi", PASSWORD);
    } catch (Exception | AssertionError e) {
      process.kill();
      throw e;
    }
  }

  private boolean isListening() {
    try (var socket = new Socket()) {
      socket.connect(new InetSocketAddress(address, 636), 1_000);
      return true;
    } catch (IOException _) {
      return false;
    }
  }

  private Path certificate() {
    return directory.resolve("tls/cert.pem");
  }

  /// Runs `samba-tool`, as an administrator of the domain would.
  String run(String... arguments) throws Exception {
    var command = new ArrayList<>(List.of("samba-tool"));
    command.addAll(List.of(arguments));
    command.add("--configfile=" + directory.resolve("etc/smb.conf"));
    command.add("--URL=" + directory.resolve("private/sam.ldb"));
    return new CommandRunner(directory).runChecked(command.toArray(String[]::new));
  }

  String address() {
    return address;
  }

  /// Returns the settings of the guide, which leave the filters at their defaults.
  Map<String, String> variables() {
    return Map.of(
        "KINTSUGI_LDAP_URL",
        "ldaps://" + address,
        "KINTSUGI_LDAP_CA_FILE",
        certificate().toString(),
        "KINTSUGI_LDAP_BIND_DN",
        "kintsugi@corp.example",
        "KINTSUGI_LDAP_BIND_PASSWORD",
        PASSWORD,
        "KINTSUGI_LDAP_USER_BASE",
        BASE,
        "KINTSUGI_LDAP_CHECK_INTERVAL",
        "1s");
  }

  @Override
  public void close() {
    process.kill();
  }
}
