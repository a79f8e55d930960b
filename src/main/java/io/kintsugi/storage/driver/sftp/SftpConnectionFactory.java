package io.kintsugi.storage.driver.sftp;

import io.kintsugi.core.ConnectionErrors;
import io.kintsugi.core.UntrustedText;
import io.kintsugi.core.bus.ProgressCheck;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.LoginGate;
import io.kintsugi.storage.driver.SecretFileReader;
import io.kintsugi.storage.driver.UntrustedHostKey;
import io.kintsugi.storage.driver.support.ConnectionPool;
import io.kintsugi.storage.driver.support.Deadline;
import java.io.IOException;
import java.security.KeyPair;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import org.apache.sshd.client.SshClient;
import org.apache.sshd.client.auth.UserAuthFactory;
import org.apache.sshd.client.auth.keyboard.UserAuthKeyboardInteractive;
import org.apache.sshd.client.auth.keyboard.UserAuthKeyboardInteractiveFactory;
import org.apache.sshd.client.auth.keyboard.UserInteraction;
import org.apache.sshd.client.auth.password.PasswordIdentityProvider;
import org.apache.sshd.client.auth.password.UserAuthPassword;
import org.apache.sshd.client.auth.password.UserAuthPasswordFactory;
import org.apache.sshd.client.auth.pubkey.UserAuthPublicKey;
import org.apache.sshd.client.auth.pubkey.UserAuthPublicKeyFactory;
import org.apache.sshd.client.config.hosts.HostConfigEntryResolver;
import org.apache.sshd.client.session.ClientSession;
import org.apache.sshd.client.session.ClientSessionImpl;
import org.apache.sshd.client.session.SessionFactory;
import org.apache.sshd.common.AttributeRepository;
import org.apache.sshd.common.AttributeRepository.AttributeKey;
import org.apache.sshd.common.NamedFactory;
import org.apache.sshd.common.cipher.BuiltinCiphers;
import org.apache.sshd.common.cipher.Cipher;
import org.apache.sshd.common.config.keys.FilePasswordProvider;
import org.apache.sshd.common.config.keys.KeyUtils;
import org.apache.sshd.common.io.IoSession;
import org.apache.sshd.common.kex.extension.DefaultClientKexExtensionHandler;
import org.apache.sshd.common.keyprovider.KeyIdentityProvider;
import org.apache.sshd.core.CoreModuleProperties;
import org.apache.sshd.sftp.SftpModuleProperties;
import org.apache.sshd.sftp.client.SftpClientFactory;
import org.apache.sshd.sftp.client.impl.AbstractSftpClient;
import org.jspecify.annotations.Nullable;

/// Opens authenticated SFTP connections using only [SftpSettings]. The SSH configuration, keys and
/// agent of the operating system user are ignored.
final class SftpConnectionFactory implements ConnectionPool.Factory<SftpConnection>, AutoCloseable {
  private static final Duration HEARTBEAT = Duration.ofSeconds(10);
  private static final int MAX_MISSED_HEARTBEATS = 3;
  private static final AttributeKey<Boolean> PASSWORD_SENT = new AttributeKey<>();
  private static final int NETWORK_THREADS = 2;

  private static final int NETWORK_READ_BYTES = 128 << 10;

  /// In order of preference, with hardware-accelerated ciphers first.
  private static final List<BuiltinCiphers> CIPHERS =
      List.of(
          BuiltinCiphers.aes128gcm,
          BuiltinCiphers.aes256gcm,
          BuiltinCiphers.aes128ctr,
          BuiltinCiphers.aes192ctr,
          BuiltinCiphers.aes256ctr,
          BuiltinCiphers.cc20p1305_openssh);

  private final SftpSettings settings;

  /// One client per origin, so that a stalled server cannot delay other origins' heartbeats.
  private final SshClient client;

  private final SftpClientFactory sftpClientFactory;
  private final LoginGate loginGate = new LoginGate();
  private final SftpUserKeys userKeys;
  private volatile SecretFileReader keyReader = SecretFileReader::readAny;
  private volatile @Nullable UntrustedHostKey untrustedHostKey;

  SftpConnectionFactory(SftpSettings settings) {
    this.settings = settings;
    userKeys = new SftpUserKeys(settings);
    client = SshClient.setUpDefaultClient();
    client.setHostConfigEntryResolver(HostConfigEntryResolver.EMPTY);
    client.setKeyIdentityProvider(KeyIdentityProvider.EMPTY_KEYS_PROVIDER);
    client.setPasswordIdentityProvider(PasswordIdentityProvider.EMPTY_PASSWORDS_PROVIDER);
    client.setFilePasswordProvider(FilePasswordProvider.EMPTY);
    client.setUserAuthFactories(authMethods());
    client.setCipherFactories(List.<NamedFactory<Cipher>>copyOf(CIPHERS));
    client.setServerKeyVerifier(
        (session, _, key) -> SftpHostKeyCheck.of(session).verify(session, key));
    // An invalid certificate counts as the plain key in it, which may be listed too.
    CoreModuleProperties.ABORT_ON_INVALID_CERTIFICATE.set(client, false);
    // As in OpenSSH before 10.3, such a certificate is valid for all hosts of its authority.
    CoreModuleProperties.ALLOW_EMPTY_CERTIFICATE_PRINCIPALS.set(client, true);
    // Answers a hidden prompt in any language, not only one that contains "password".
    client.getProperties().put(UserInteraction.INTERACTIVE_PASSWORD_PROMPT, ":");
    CoreModuleProperties.PASSWORD_PROMPTS.set(client, 1);
    // The server has no reason to open a channel.
    client.setChannelFactories(List.of());
    client.setSessionFactory(
        new SessionFactory(client) {
          @Override
          protected ClientSessionImpl doCreateSession(IoSession socket) throws Exception {
            return new BoundedClientSession(getClient(), socket);
          }
        });
    var timeout = settings.pool().timeout();
    sftpClientFactory = new TimeoutSftpClientFactory(timeout, settings.password());
    CoreModuleProperties.NIO_WORKERS.set(client, NETWORK_THREADS);
    CoreModuleProperties.HEARTBEAT_INTERVAL.set(client, HEARTBEAT);
    CoreModuleProperties.HEARTBEAT_NO_REPLY_MAX.set(client, MAX_MISSED_HEARTBEATS);
    CoreModuleProperties.CHANNEL_OPEN_TIMEOUT.set(client, timeout);
    CoreModuleProperties.AUTH_TIMEOUT.set(client, timeout);
    CoreModuleProperties.NIO2_MIN_WRITE_TIMEOUT.set(client, ProgressCheck.MAX_WAIT);
    CoreModuleProperties.NIO2_READ_BUFFER_SIZE.set(client, NETWORK_READ_BYTES);
    // Nagle's algorithm would delay pipelined requests.
    CoreModuleProperties.TCP_NODELAY.set(client, true);
    SftpModuleProperties.SFTP_CHANNEL_OPEN_TIMEOUT.set(client, timeout);
    AbstractSftpClient.SFTP_CLIENT_CMD_TIMEOUT.set(client, timeout);
    client.start();
  }

  private List<UserAuthFactory> authMethods() {
    var methods = new ArrayList<UserAuthFactory>();
    if (settings.keyFile() != null || settings.privateKey() != null) {
      methods.add(new UnboundPublicKey());
    }
    if (settings.password() != null) {
      methods.add(new RecordingPassword());
      methods.add(new FallbackKeyboardInteractive());
    }
    return methods;
  }

  /// Avoids OpenSSH's host-bound login, which matters only to agents. It would name the plain key
  /// of an expired host certificate, and the server would close the connection.
  private static final class UnboundPublicKey extends UserAuthPublicKeyFactory {
    @Override
    public UserAuthPublicKey createUserAuth(ClientSession session) throws IOException {
      session.removeAttribute(DefaultClientKexExtensionHandler.HOSTBOUND_AUTHENTICATION);
      return super.createUserAuth(session);
    }
  }

  private static final class RecordingPassword extends UserAuthPasswordFactory {
    @Override
    public UserAuthPassword createUserAuth(ClientSession session) throws IOException {
      session.setAttribute(PASSWORD_SENT, true);
      return super.createUserAuth(session);
    }
  }

  /// Is skipped after the password method, because the server would count a second failure.
  private static final class FallbackKeyboardInteractive
      extends UserAuthKeyboardInteractiveFactory {
    @Override
    public UserAuthKeyboardInteractive createUserAuth(ClientSession owner) {
      return new UserAuthKeyboardInteractive() {
        @Override
        protected boolean sendAuthDataRequest(ClientSession session, String service)
            throws Exception {
          return session.getAttribute(PASSWORD_SENT) == null
              && super.sendAuthDataRequest(session, service);
        }
      };
    }
  }

  LoginGate loginGate() {
    return loginGate;
  }

  @Override
  public boolean isRetryDue() {
    return loginGate.isRetryDue();
  }

  private LoginGate.Login beginLogin(List<KeyPair> keys) throws DriverException {
    var host = settings.host().toLowerCase(Locale.ROOT);
    var password = settings.password();
    return loginGate.begin(
        "sftp://%s@%s:%d".formatted(settings.user(), host, settings.port()),
        keys.stream().map(key -> KeyUtils.getFingerPrint(key.getPublic())).toList()
            + (password == null ? "" : password.reveal()));
  }

  private void authenticate(ClientSession session, LoginGate.Login login, Deadline deadline)
      throws DriverException {
    login.run(
        deadline.remaining(),
        () -> {
          try {
            return session.auth().verify(deadline.remaining());
          } catch (IOException e) {
            if (SftpErrorMapper.isLoginRefused(e, session.getAttribute(PASSWORD_SENT) != null)) {
              throw new DriverException(
                  new DriverError.CredentialRefused(
                      "",
                      "the server does not accept the key or password of user " + settings.user()));
            }
            throw connectFailure(session, e);
          }
        });
  }

  @Override
  public SftpConnection connect(Deadline deadline) throws DriverException {
    var keys = userKeys.load(keyReader);
    var hostKeyCheck = new SftpHostKeyCheck(settings);
    var context = AttributeRepository.ofKeyValuePair(SftpHostKeyCheck.ATTRIBUTE, hostKeyCheck);
    // The principals of a host certificate are compared with this name.
    var host = settings.host().toLowerCase(Locale.ROOT);
    untrustedHostKey = null;
    var login = beginLogin(keys);
    ClientSession session = null;
    try {
      session =
          client
              .connect(settings.user(), host, settings.port(), context)
              .verify(deadline.remaining())
              .getClientSession();
      keys.forEach(session::addPublicKeyIdentity);
      var password = settings.password();
      if (password != null) {
        session.addPasswordIdentity(password.reveal());
      }
      authenticate(session, login, deadline);
      return SftpConnection.of(session, sftpClientFactory.createSftpClient(session));
    } catch (IOException | RuntimeException e) {
      throw connectFailure(session, e);
    } catch (DriverException e) {
      closeSession(session);
      throw e;
    }
  }

  private DriverException connectFailure(@Nullable ClientSession session, Exception cause) {
    closeSession(session);
    var rejection = session == null ? null : SftpHostKeyCheck.of(session).rejection();
    if (rejection != null) {
      untrustedHostKey = rejection.offer();
      return new DriverException(new DriverError.Misconfigured("", rejection.reason()));
    }
    if (!(cause instanceof IOException e)) {
      return new DriverException(
          new DriverError.Disconnected("", ConnectionErrors.describe(cause)), cause);
    }
    var reason = SftpErrorMapper.describeMisconfiguration(e);
    var error =
        reason == null
            ? SftpErrorMapper.classify("", e)
            : new DriverError.Misconfigured("", reason);
    // The cause is dropped: it can quote the server, which has seen the password.
    return new DriverException(
        error instanceof DriverError.Disconnected(var name, var message)
            ? new DriverError.Disconnected(
                name, UntrustedText.sanitize(message, settings.password()))
            : error);
  }

  private static void closeSession(@Nullable ClientSession session) {
    if (session != null) {
      session.close(true);
    }
  }

  void readKeysWith(SecretFileReader reader) {
    keyReader = reader;
  }

  @Nullable UntrustedHostKey untrustedHostKey() {
    return untrustedHostKey;
  }

  @Override
  public boolean isUsable(SftpConnection connection) {
    return connection.isUsable();
  }

  @Override
  public void close() {
    client.close(true);
    client.stop();
  }
}
