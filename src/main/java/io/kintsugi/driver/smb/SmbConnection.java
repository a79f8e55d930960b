package io.kintsugi.driver.smb;

import com.hierynomus.protocol.transport.TransportException;
import com.hierynomus.smbj.SMBClient;
import com.hierynomus.smbj.connection.Connection;
import com.hierynomus.smbj.share.DiskShare;
import java.io.Closeable;
import java.io.IOException;
import java.net.Socket;

/// One connection to an SMB server with one share of it.
record SmbConnection(Socket socket, SMBClient client, Connection connection, DiskShare share)
    implements Closeable {
  /// The connection itself would not tell while something is being sent.
  boolean isUsable() {
    return !socket.isClosed() && share.isConnected();
  }

  /// Cuts the connection; nobody waits for the server, nor for an answer that will not come.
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
