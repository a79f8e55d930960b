package io.kintsugi.storage.driver.smb;

import com.hierynomus.mserref.NtStatus;
import com.hierynomus.mssmb2.SMB2Dialect;
import com.hierynomus.mssmb2.SMBApiException;
import com.hierynomus.smbj.SMBClient;
import com.hierynomus.smbj.SmbConfig;
import com.hierynomus.smbj.auth.AuthenticationContext;
import com.hierynomus.smbj.connection.Connection;
import com.hierynomus.smbj.session.SMB2GuestSigningRequiredException;
import com.hierynomus.smbj.session.Session;
import com.hierynomus.smbj.share.DiskShare;
import io.kintsugi.common.network.ConnectionProgress;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.LoginGate;
import io.kintsugi.storage.driver.support.Closeables;
import io.kintsugi.storage.driver.support.ConnectionPool;
import io.kintsugi.storage.driver.support.Deadline;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.Locale;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import javax.net.SocketFactory;
import org.jspecify.annotations.Nullable;

/// Opens authenticated SMB 3 connections to one share. They are encrypted if the server can do
/// that, and signed otherwise.
final class SmbConnectionFactory implements ConnectionPool.Factory<SmbConnection> {
  private final SmbSettings settings;
  private final LoginGate loginGate;
  private volatile boolean requireEncryption;
  private volatile boolean encryptionOffered;

  SmbConnectionFactory(SmbSettings settings, LoginGate loginGate) {
    this.settings = settings;
    this.loginGate = loginGate;
    requireEncryption = settings.requireEncryption();
  }

  boolean pinEncryption() {
    if (encryptionOffered) {
      requireEncryption = true;
    }
    return requireEncryption;
  }

  /// Creates one client per connection, because an SMBJ client shares a single connection per host.
  private SMBClient newClient(TimeoutSocketFactory sockets, SmbResponseValidator validator) {
    return new SMBClient(
        SmbConfig.builder()
            .withDialects(SMB2Dialect.SMB_3_1_1, SMB2Dialect.SMB_3_0_2, SMB2Dialect.SMB_3_0)
            .withMultiProtocolNegotiate(false)
            .withDfsEnabled(false)
            .withSigningEnabled(true)
            .withSigningRequired(true)
            .withEncryptData(true)
            .withSecurityProvider(new SmbSecurityProvider(validator))
            .withTransportLayerFactory(
                new ValidatingTransportFactory(validator, sockets::closeSocket))
            .withBufferSize(SmbResponseValidator.MAX_PAYLOAD_BYTES)
            .withTimeout(settings.pool().timeout().toMillis(), TimeUnit.MILLISECONDS)
            .withSoTimeout(0)
            .withSocketFactory(sockets)
            .build());
  }

  @Override
  public SmbConnection connect(Deadline deadline) throws DriverException {
    var domain = Objects.requireNonNullElse(settings.domain(), "");
    var account =
        "smb://%s;%s@%s:%d".formatted(domain, settings.user(), settings.host(), settings.port());
    var login = loginGate.begin(account.toLowerCase(Locale.ROOT), settings.password().reveal());
    var sockets = new TimeoutSocketFactory(deadline.remaining(), settings.pool().timeout());
    var validator = new SmbResponseValidator();
    var client = newClient(sockets, validator);
    try {
      var connection = client.connect(settings.host(), settings.port());
      if (connection.getConnectionContext().supportsEncryption()) {
        encryptionOffered = true;
      } else if (requireEncryption) {
        // SMBJ would silently continue without encryption.
        throw new DriverException(
            new DriverError.Misconfigured(
                "", "encrypt is set, but the server does not offer encryption"));
      }
      var session = login.run(deadline.remaining(), () -> authenticate(connection, domain));
      validator.onAuthenticated(session.getSessionId());
      if (session.connectShare(settings.share()) instanceof DiskShare share) {
        return new SmbConnection(
            sockets.socket(), client, connection, new SmbShare(share, sockets.progress));
      }
      throw new DriverException(new DriverError.Misconfigured("", "the share is not a disk share"));
    } catch (IOException | RuntimeException e) {
      sockets.closeSocket();
      throw connectFailure(e);
    } catch (DriverException e) {
      sockets.closeSocket();
      throw e;
    }
  }

  private Session authenticate(Connection connection, String domain) throws DriverException {
    var password = settings.password().reveal().toCharArray();
    try {
      var session =
          connection.authenticate(new AuthenticationContext(settings.user(), password, domain));
      if (session.isGuest() || session.isAnonymous()) {
        throw new SMB2GuestSigningRequiredException();
      }
      return session;
    } catch (RuntimeException e) {
      throw connectFailure(e);
    }
  }

  /// Treats access denied during setup as misconfiguration, since a retry cannot succeed.
  private static DriverException connectFailure(Exception cause) {
    if (cause instanceof SMB2GuestSigningRequiredException) {
      return new DriverException(
          new DriverError.CredentialRefused(
              "", "the server granted only guest access; check the user name"));
    }
    if (cause instanceof SMBApiException e && e.getStatus() == NtStatus.STATUS_NOT_SUPPORTED) {
      return new DriverException(
          new DriverError.Misconfigured("", "the server does not support SMB 3; enable it there"),
          cause);
    }
    var error = SmbErrorMapper.classify("", cause);
    return new DriverException(
        error instanceof DriverError.AccessDenied
            ? new DriverError.Misconfigured(
                "", "the user is denied access to the share; grant it on the server")
            : error,
        cause);
  }

  @Override
  public boolean isRetryDue() {
    return loginGate.isRetryDue();
  }

  @Override
  public boolean isUsable(SmbConnection connection) {
    return connection.isUsable();
  }

  /// Creates the connection's socket with connect and write timeouts.
  private static final class TimeoutSocketFactory extends SocketFactory {
    private final Duration connectTimeout;
    private final Duration writeTimeout;
    private final ConnectionProgress progress = new ConnectionProgress();
    private volatile @Nullable Socket createdSocket;

    TimeoutSocketFactory(Duration connectTimeout, Duration writeTimeout) {
      this.connectTimeout = connectTimeout;
      this.writeTimeout = writeTimeout;
    }

    Socket socket() {
      return Objects.requireNonNull(createdSocket);
    }

    /// SMBJ does not close the socket after every failure. Closing it also ends the reader thread.
    void closeSocket() {
      var socket = createdSocket;
      if (socket != null) {
        Closeables.closeQuietly(socket);
      }
    }

    @Override
    public Socket createSocket(String host, int port) throws IOException {
      return connect(new InetSocketAddress(host, port), null);
    }

    @Override
    public Socket createSocket(String host, int port, InetAddress localHost, int localPort)
        throws IOException {
      return connect(
          new InetSocketAddress(host, port), new InetSocketAddress(localHost, localPort));
    }

    @Override
    public Socket createSocket(InetAddress host, int port) throws IOException {
      return connect(new InetSocketAddress(host, port), null);
    }

    @Override
    public Socket createSocket(
        InetAddress address, int port, InetAddress localAddress, int localPort) throws IOException {
      return connect(
          new InetSocketAddress(address, port), new InetSocketAddress(localAddress, localPort));
    }

    private Socket connect(InetSocketAddress address, @Nullable InetSocketAddress local)
        throws IOException {
      if (address.isUnresolved()) {
        throw new UnknownHostException(address.getHostString());
      }
      var socket = new WriteTimeoutSocket(writeTimeout, progress);
      try {
        if (local != null) {
          socket.bind(local);
        }
        socket.setTcpNoDelay(true);
        socket.connect(address, Math.clamp(connectTimeout.toMillis(), 1, Integer.MAX_VALUE));
        createdSocket = socket;
        return socket;
      } catch (IOException e) {
        socket.close();
        throw e;
      }
    }
  }
}
