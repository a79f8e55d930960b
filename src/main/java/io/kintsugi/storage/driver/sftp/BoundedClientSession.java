package io.kintsugi.storage.driver.sftp;

import java.io.IOException;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.sshd.client.ClientFactoryManager;
import org.apache.sshd.client.session.ClientSessionImpl;
import org.apache.sshd.common.FactoryManager;
import org.apache.sshd.common.io.IoSession;
import org.apache.sshd.common.io.IoWriteFuture;
import org.apache.sshd.common.util.buffer.Buffer;

/// An SSH session that ends when too many packets wait to be sent. Apache SSHD queues a reply to
/// every request of the server, even if the server never reads them.
final class BoundedClientSession extends ClientSessionImpl {
  /// SFTP requests are sent one after another, so only replies can accumulate.
  private static final int MAX_QUEUED_PACKETS = 256;

  private final AtomicInteger queuedPackets;

  BoundedClientSession(ClientFactoryManager client, IoSession socket) throws Exception {
    // Assigned first, because the superclass constructor already sends packets.
    queuedPackets = new AtomicInteger();
    super(client, socket);
  }

  /// Ignores the session's own list, which Apache SSHD reorders for the login. A later key exchange
  /// would then ask for another host key.
  @Override
  protected String resolveAvailableSignaturesProposal(FactoryManager client) {
    var algorithms = client.getSignatureFactoriesNames();
    return String.join(",", SftpHostKeyCheck.of(this).sortAlgorithms(algorithms));
  }

  @Override
  public IoWriteFuture writePacket(Buffer packet) throws IOException {
    if (queuedPackets.incrementAndGet() > MAX_QUEUED_PACKETS) {
      close(true);
      throw new IOException("the server sends requests but does not read the replies");
    }
    return super.writePacket(packet).addListener(_ -> queuedPackets.decrementAndGet());
  }
}
