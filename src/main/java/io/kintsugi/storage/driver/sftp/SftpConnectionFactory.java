package io.kintsugi.storage.driver.sftp;

import io.kintsugi.core.ConnectionErrors;
import io.kintsugi.core.UntrustedText;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.LoginGate;
import io.kintsugi.storage.driver.SecretFileReader;
import io.kintsugi.storage.driver.support.ConnectionPool;
import io.kintsugi.storage.driver.support.Deadline;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import org.apache.sshd.client.SshClient;
import org.apache.sshd.client.auth.UserAuthFactory;
import org.apache.sshd.client.auth.keyboard.UserAuthKeyboardInteractive;
import org.apache.sshd.client.auth.keyboard.UserAuthKeyboardInteractiveFactory;
import org.apache.sshd.client.auth.password.PasswordIdentityProvider;
import org.apache.sshd.client.auth.password.UserAuthPassword;
import org.apache.sshd.client.auth.password.UserAuthPasswordFactory;
import org.apache.sshd.client.auth.pubkey.UserAuthPublicKeyFactory;
import org.apache.sshd.client.config.hosts.HostConfigEntryResolver;
import org.apache.sshd.client.session.ClientSession;
import org.apache.sshd.client.session.ClientSessionImpl;
import org.apache.sshd.client.session.SessionFactory;
import org.apache.sshd.common.AttributeRepository.AttributeKey;
import org.apache.sshd.common.NamedFactory;
import org.apache.sshd.common.NamedResource;
import org.apache.sshd.common.cipher.BuiltinCiphers;
import org.apache.sshd.common.cipher.Cipher;
import org.apache.sshd.common.config.keys.FilePasswordProvider;
import org.apache.sshd.common.config.keys.KeyUtils;
import org.apache.sshd.common.io.IoSession;
import org.apache.sshd.common.keyprovider.KeyIdentityProvider;
import org.apache.sshd.common.util.security.SecurityUtils;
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
          BuiltinCiphers.aes256ctr,
          BuiltinCiphers.cc20p1305_openssh);

  private final SftpSettings settings;

  /// One client per origin, so that a stalled server cannot delay other origins' heartbeats.
  private final SshClient client;

  private final SftpClientFactory sftpClientFactory;
  private final LoginGate loginGate = new LoginGate();
  private volatile SecretFileReader keyReader = SecretFileReader::readAny;

  SftpConnectionFactory(SftpSettings settings) {
    this.settings = settings;
    client = SshClient.setUpDefaultClient();
    client.setHostConfigEntryResolver(HostConfigEntryResolver.EMPTY);
    client.setKeyIdentityProvider(KeyIdentityProvider.EMPTY_KEYS_PROVIDER);
    client.setPasswordIdentityProvider(PasswordIdentityProvider.EMPTY_PASSWORDS_PROVIDER);
    client.setFilePasswordProvider(FilePasswordProvider.EMPTY);
    client.setUserAuthFactories(authMethods());
    client.setCipherFactories(List.<NamedFactory<Cipher>>copyOf(CIPHERS));
    client.setServerKeyVerifier(SftpHostKeys.verifier(settings));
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
      methods.add(UserAuthPublicKeyFactory.INSTANCE);
    }
    if (settings.password() != null) {
      methods.add(new RecordingPassword());
      methods.add(new FallbackKeyboardInteractive());
    }
    return methods;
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
    var keys = loadKeys();
    var login = beginLogin(keys);
    ClientSession session = null;
    try {
      session =
          client
              .connect(settings.user(), settings.host(), settings.port())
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
    if (!(cause instanceof IOException e)) {
      return new DriverException(
          new DriverError.Disconnected("", ConnectionErrors.describe(cause)), cause);
    }
    var reason = SftpErrorMapper.describeMisconfiguration(e, settings);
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

  private List<KeyPair> loadKeys() throws DriverException {
    var file = settings.keyFile();
    var stored = settings.privateKey();
    if (file == null && stored == null) {
      return List.of();
    }
    var source = stored == null ? String.valueOf(file) : "the credential private_key";
    var passphrase = settings.passphrase();
    var provider =
        passphrase == null
            ? FilePasswordProvider.EMPTY
            : FilePasswordProvider.of(passphrase.reveal());
    try (var content =
        new ByteArrayInputStream(
            stored == null
                ? keyReader.read(Objects.requireNonNull(file))
                : stored.reveal().getBytes(StandardCharsets.UTF_8))) {
      var keys = new ArrayList<KeyPair>();
      var loaded =
          SecurityUtils.loadKeyPairIdentities(
              null, NamedResource.ofName(source), content, provider);
      if (loaded != null) {
        loaded.forEach(keys::add);
      }
      if (!keys.isEmpty()) {
        return keys;
      }
    } catch (IOException | GeneralSecurityException | RuntimeException e) {
      // The cause is dropped deliberately: its message may contain key material.
      throw new DriverException(
          new DriverError.Misconfigured(
              "",
              "cannot read a private key from " + source + ": " + SecretFileReader.describe(e)));
    }
    throw new DriverException(
        new DriverError.Misconfigured("", source + " contains no private key"));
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
