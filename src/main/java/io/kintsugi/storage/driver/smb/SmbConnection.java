package io.kintsugi.storage.driver.smb;

import com.hierynomus.protocol.transport.TransportException;
import com.hierynomus.smbj.SMBClient;
import com.hierynomus.smbj.connection.Connection;
import java.io.Closeable;
import java.io.IOException;
import java.net.Socket;

/// An authenticated connection to one SMB share.
record SmbConnection(Socket socket, SMBClient client, Connection connection, SmbShare share)
    implements Closeable {
  /// Checks the socket, because querying the SMBJ connection blocks during a send.
  boolean isUsable() {
    return !socket.isClosed() && share.isConnected();
  }

  boolean isEncrypted() {
    return connection.getConnectionContext().supportsEncryption();
  }

  /// Closes the connection immediately and fails all pending requests.
  @Override
  public void close() throws IOException {
    try {
      socket.close();
      connection.close(true);
    } finally {
      connection.handleError(new TransportException("closed"));
    }
  }
}
