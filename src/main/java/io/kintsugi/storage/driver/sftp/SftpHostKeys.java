package io.kintsugi.storage.driver.sftp;

import java.io.IOException;
import java.io.StringReader;
import java.net.InetAddress;
import java.net.SocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.PublicKey;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import org.apache.sshd.client.config.hosts.KnownHostEntry;
import org.apache.sshd.client.keyverifier.KnownHostsServerKeyVerifier;
import org.apache.sshd.client.keyverifier.RejectAllServerKeyVerifier;
import org.apache.sshd.client.keyverifier.ServerKeyVerifier;
import org.apache.sshd.client.session.ClientSession;

/// Verifies servers against known_hosts entries, which come from a file or are stored with the
/// origin. Unknown hosts are rejected; there is no trust on first use.
public final class SftpHostKeys {
  private SftpHostKeys() {}

  /// Returns the lines of a known_hosts file that apply to a server's name or, if there are none,
  /// to its address. Blocks.
  public static String readLinesFor(Path knownHosts, String host, int port) throws IOException {
    var entries = KnownHostEntry.readKnownHostEntries(knownHosts);
    var lines = linesFor(entries, host, port);
    return lines.isEmpty()
        ? linesFor(entries, InetAddress.getByName(host).getHostAddress(), port)
        : lines;
  }

  private static String linesFor(List<KnownHostEntry> entries, String host, int port) {
    return entries.stream()
        .filter(entry -> entry.isHostMatch(host, port))
        .map(KnownHostEntry::getConfigLine)
        .collect(Collectors.joining("\n"));
  }

  /// A verifier that reads a file rejects all hosts while the file is unreadable.
  static ServerKeyVerifier verifier(SftpSettings settings) {
    var file = settings.knownHosts();
    var stored = settings.hostKeys();
    if (stored != null) {
      return new StoredKeyVerifier(stored, file);
    }
    var verifier = new KnownHostsServerKeyVerifier(RejectAllServerKeyVerifier.INSTANCE, file);
    return (session, address, key) ->
        Files.isReadable(file) && verifier.verifyServerKey(session, address, key);
  }

  static String describeRejection(SftpSettings settings) {
    if (settings.hostKeys() != null) {
      return "the server's host key does not match any in the credential host_keys";
    }
    return Files.isReadable(settings.knownHosts())
        ? "the server's host key does not match any in " + settings.knownHosts()
        : settings.knownHosts() + " cannot be read, so the host key cannot be verified";
  }

  /// Applies the library's matching rules to entries that are not in a file.
  private static final class StoredKeyVerifier extends KnownHostsServerKeyVerifier {
    private final String lines;

    StoredKeyVerifier(String lines, Path unusedFile) {
      super(RejectAllServerKeyVerifier.INSTANCE, unusedFile);
      this.lines = lines;
    }

    @Override
    public boolean verifyServerKey(ClientSession session, SocketAddress address, PublicKey key) {
      var known = new ArrayList<HostEntryPair>();
      try {
        for (var entry : KnownHostEntry.readKnownHostEntries(new StringReader(lines), true)) {
          var hostKey = resolveHostKey(session, entry, getFallbackPublicKeyEntryResolver());
          if (hostKey != null) {
            known.add(new HostEntryPair(entry, hostKey));
          }
        }
      } catch (IOException | GeneralSecurityException _) {
        return false;
      }
      return acceptKnownHostEntries(session, address, key, known);
    }
  }
}
