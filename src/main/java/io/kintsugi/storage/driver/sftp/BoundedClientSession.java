package io.kintsugi.storage.driver.sftp;

import io.kintsugi.common.network.ConnectionProgress;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.sshd.client.ClientFactoryManager;
import org.apache.sshd.client.session.ClientSessionImpl;
import org.apache.sshd.common.FactoryManager;
import org.apache.sshd.common.SshConstants;
import org.apache.sshd.common.future.GlobalRequestFuture;
import org.apache.sshd.common.io.IoSession;
import org.apache.sshd.common.io.IoWriteFuture;
import org.apache.sshd.common.util.Readable;
import org.apache.sshd.common.util.buffer.Buffer;
import org.apache.sshd.common.util.buffer.ByteArrayBuffer;
import org.jspecify.annotations.Nullable;

/// An SSH session that ends when too many packets wait to be sent. Apache SSHD queues a reply to
/// every request of the server, even if the server never reads them. It also counts its traffic.
final class BoundedClientSession extends ClientSessionImpl {
  /// SFTP requests are sent one after another, so only replies can accumulate.
  private static final int MAX_QUEUED_PACKETS = 256;

  private final AtomicInteger queuedPackets;
  private final ConnectionProgress progress;
  private volatile boolean receivedSinceRequest;

  BoundedClientSession(ClientFactoryManager client, IoSession socket) throws Exception {
    // Assigned first, because the superclass constructor already sends packets.
    queuedPackets = new AtomicInteger();
    progress = new ConnectionProgress();
    super(client, socket);
    if (socket.getLocalAddress() instanceof InetSocketAddress local
        && socket.getRemoteAddress() instanceof InetSocketAddress remote) {
      progress.onConnected(local.getPort(), remote.getPort());
    }
  }

  ConnectionProgress progress() {
    return progress;
  }

  @Override
  public void messageReceived(Readable bytes) throws Exception {
    progress.count(bytes.available());
    receivedSinceRequest = true;
    super.messageReceived(bytes);
  }

  /// The reply to a heartbeat may queue behind minutes of data, so any data counts as a reply.
  @Override
  public GlobalRequestFuture request(
      Buffer packet, String name, GlobalRequestFuture.@Nullable ReplyHandler onReply)
      throws IOException {
    if (onReply != null && name.startsWith("keepalive@") && receivedSinceRequest) {
      receivedSinceRequest = false;
      onReply.accept(SshConstants.SSH_MSG_REQUEST_SUCCESS, new ByteArrayBuffer());
    }
    return super.request(packet, name, onReply);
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
    int length = packet.available();
    return super.writePacket(packet)
        .addListener(_ -> {
          queuedPackets.decrementAndGet();
          progress.count(length);
        });
  }
}
