package io.kintsugi.monitoring.alert.delivery;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.contract.alert.AlertContract.SmtpSettings;
import io.kintsugi.contract.alert.SmtpSecurity;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Secret;
import io.kintsugi.core.UntrustedText;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpClient;
import io.vertx.core.http.HttpClientOptions;
import io.vertx.core.http.HttpClientRequest;
import io.vertx.core.http.HttpMethod;
import io.vertx.core.http.RequestOptions;
import io.vertx.core.net.SocketAddress;
import io.vertx.ext.mail.LoginOption;
import io.vertx.ext.mail.MailClient;
import io.vertx.ext.mail.MailConfig;
import io.vertx.ext.mail.MailMessage;
import io.vertx.ext.mail.StartTLSOptions;
import java.net.InetAddress;
import java.net.URI;
import java.net.UnknownHostException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/// Makes one delivery attempt over HTTP or SMTP.
///
/// A connection goes to the very address that [DestinationPolicy] has checked, so DNS cannot change
/// in between. Redirects are not followed and response bodies are not read.
public final class NotificationSender {
  static final int CONNECT_TIMEOUT_MILLIS = 5_000;
  static final int RESPONSE_TIMEOUT_MILLIS = 15_000;

  /// Shorter than the default bus timeout, so that a channel test can report it.
  public static final Duration ATTEMPT_TIMEOUT = Duration.ofSeconds(25);

  /// The receiver refuses this particular message, so a retry would only block later ones.
  private static final Set<Integer> PERMANENT_STATUSES = Set.of(400, 413, 422);

  private static final int MAX_ERROR_LENGTH = 300;

  /// Resolves a host name. May block.
  interface HostResolver {
    InetAddress[] resolve(String host) throws UnknownHostException;
  }

  private final Vertx vertx;
  private final InstantSource clock;
  private final HostResolver resolver;
  private final HttpClient http;

  public NotificationSender(Vertx vertx, InstantSource clock) {
    this(vertx, clock, InetAddress::getAllByName);
  }

  NotificationSender(Vertx vertx, InstantSource clock, HostResolver resolver) {
    this.vertx = vertx;
    this.clock = clock;
    this.resolver = resolver;
    http =
        vertx.createHttpClient(
            new HttpClientOptions().setKeepAlive(false).setConnectTimeout(CONNECT_TIMEOUT_MILLIS));
  }

  /// Fails with INVALID_REQUEST if the receiver refuses the message, and otherwise with
  /// UNAVAILABLE. Failure messages contain no secrets.
  public Future<Void> send(Channel channel, Notification notification) {
    if (!channel.isComplete()) {
      return Future.failedFuture(
          KintsugiException.unavailable(
              "The channel's secrets were encrypted with another cluster key. Set them again."));
    }
    return Future.succeededFuture()
        .compose(_ ->
            switch (channel.settings().type()) {
              case WEBHOOK -> sendWebhook(channel, notification);
              case ALERTMANAGER -> sendToAlertmanager(channel, notification);
              case EMAIL -> sendMail(channel, notification);
            })
        .timeout(ATTEMPT_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
        .recover(cause -> Future.failedFuture(describe(cause, channel.secret())));
  }

  /// Returns a client for many requests to one webhook, which the caller must close.
  ///
  /// @param token sent in the `Authorization` header
  public WebhookClient openWebhook(Secret url, @Nullable Secret token, int maxConnections) {
    return new WebhookClient(vertx, this, URI.create(url.reveal()), token, maxConnections);
  }

  static KintsugiException describe(Throwable cause, @Nullable Secret secret) {
    if (cause instanceof KintsugiException failure) {
      return failure;
    }
    // The outer exception of a failed TLS handshake does not say why it failed.
    if (cause instanceof SSLException && cause.getCause() instanceof SSLException reason) {
      return describe(reason, secret);
    }
    // The HTTP client's timeout message quotes the URL's path.
    var text =
        cause instanceof TimeoutException
            ? "The receiver did not respond in time"
            : requireNonNullElse(cause.getMessage(), cause.getClass().getSimpleName());
    return KintsugiException.unavailable(
        UntrustedText.truncate(UntrustedText.sanitize(text, secret), MAX_ERROR_LENGTH));
  }

  Future<List<InetAddress>> resolve(String host) {
    return vertx
        .executeBlocking(
            () -> {
              var addresses = List.of(resolver.resolve(host));
              for (var address : addresses) {
                if (DestinationPolicy.isForbidden(address)) {
                  throw KintsugiException.unavailable(
                      "%s resolves to %s, but a receiver %s"
                          .formatted(host, address.getHostAddress(), DestinationPolicy.PROBLEM));
                }
              }
              return addresses;
            },
            false)
        .map(addresses -> requireNonNull(addresses));
  }

  private Future<Void> sendWebhook(Channel channel, Notification notification) {
    var body = NotificationFormat.webhook(notification).toBuffer();
    var options = new RequestOptions().putHeader("Idempotency-Key", notification.idempotencyKey());
    var secret = channel.secret();
    if (secret != null) {
      options.putHeader(
          "X-Kintsugi-Signature", sign(secret, clock.instant().getEpochSecond(), body));
    }
    return post(URI.create(requireNonNull(channel.url()).reveal()), options, body);
  }

  /// Signs the time too, so that a receiver can reject replays.
  private static String sign(Secret secret, long epochSeconds, Buffer body) {
    var mac = Digests.newMac("HmacSHA256", secret.reveal().getBytes(UTF_8));
    mac.update((epochSeconds + ".").getBytes(UTF_8));
    return "t=" + epochSeconds + ",v1=" + HexFormat.of().formatHex(mac.doFinal(body.getBytes()));
  }

  private Future<Void> sendToAlertmanager(Channel channel, Notification notification) {
    var options = new RequestOptions();
    var password = channel.secret();
    if (password != null) {
      var credentials = channel.settings().username() + ":" + password.reveal();
      options.putHeader(
          "Authorization",
          "Basic " + Base64.getEncoder().encodeToString(credentials.getBytes(UTF_8)));
    }
    var base = URI.create(requireNonNull(channel.url()).reveal());
    // URI.resolve would take a path that starts with "//" for another host.
    var path = base.getRawPath().replaceFirst("/+$", "") + "/api/v2/alerts";
    var uri = URI.create(base.getScheme() + "://" + base.getRawAuthority() + path);
    return post(
        uri, options, NotificationFormat.alertmanager(notification, clock.instant()).toBuffer());
  }

  /// Makes the options those of a JSON POST to the URL.
  static RequestOptions forPost(URI uri, RequestOptions options) {
    boolean tls = uri.getScheme().equals("https");
    var path = uri.getRawPath().isEmpty() ? "/" : uri.getRawPath();
    return options
        .setMethod(HttpMethod.POST)
        .setSsl(tls)
        .setHost(uri.getHost())
        .setPort(uri.getPort() > 0 ? uri.getPort() : tls ? 443 : 80)
        .setURI(uri.getRawQuery() == null ? path : path + "?" + uri.getRawQuery())
        .setFollowRedirects(false)
        .putHeader("Content-Type", "application/json")
        .putHeader("User-Agent", "Kintsugi");
  }

  private Future<Void> post(URI uri, RequestOptions options, Buffer body) {
    forPost(uri, options).setIdleTimeout(RESPONSE_TIMEOUT_MILLIS);
    return resolve(uri.getHost())
        .compose(addresses -> connect(http, options, addresses))
        .compose(request ->
            request
                .send(body)
                .map(response -> response.exceptionHandler(_ -> {}).statusCode())
                .recover(NotificationSender::withoutResponseText)
                .timeout(RESPONSE_TIMEOUT_MILLIS, TimeUnit.MILLISECONDS)
                .andThen(_ -> request.connection().close()))
        .compose(NotificationSender::checkStatus);
  }

  /// The decoder quotes what it cannot parse, which would show the greeting of any local service.
  static Future<Integer> withoutResponseText(Throwable cause) {
    return Future.failedFuture(
        cause instanceof IllegalArgumentException
            ? KintsugiException.unavailable("The receiver's response is not HTTP")
            : cause);
  }

  /// Tries the addresses in order.
  static Future<HttpClientRequest> connect(
      HttpClient http, RequestOptions options, List<InetAddress> addresses) {
    var server =
        SocketAddress.inetSocketAddress(options.getPort(), addresses.getFirst().getHostAddress());
    var request = http.request(new RequestOptions(options).setServer(server));
    return addresses.size() == 1
        ? request
        : request.recover(_ -> connect(http, options, addresses.subList(1, addresses.size())));
  }

  static Future<Void> checkStatus(int status) {
    if (status / 100 == 2) {
      return Future.succeededFuture();
    }
    return Future.failedFuture(
        KintsugiException.of(
            PERMANENT_STATUSES.contains(status)
                ? FailureCode.INVALID_REQUEST
                : FailureCode.UNAVAILABLE,
            "The receiver responded with HTTP "
                + status
                + (status / 100 == 3 ? "; redirects are not followed" : "")));
  }

  private Future<Void> sendMail(Channel channel, Notification notification) {
    var smtp = requireNonNull(channel.settings().smtp());
    var message =
        new MailMessage()
            .setFrom(smtp.from())
            .setTo(smtp.to())
            .setSubject(NotificationFormat.subject(notification))
            .setText(NotificationFormat.text(notification))
            .addHeader("Message-ID", "<" + notification.idempotencyKey() + "@kintsugi>")
            .addHeader("Auto-Submitted", "auto-generated");
    return resolve(smtp.host())
        .compose(addresses -> {
          var tunnel =
              new SmtpTunnel(vertx, addresses.getFirst(), smtp.port(), CONNECT_TIMEOUT_MILLIS);
          return tunnel
              .open()
              .compose(proxy -> sendMail(mailConfig(channel, smtp).setProxyOptions(proxy), message))
              .recover(cause -> Future.failedFuture(tunnel.explain(cause)))
              .andThen(_ -> tunnel.close());
        });
  }

  private Future<Void> sendMail(MailConfig config, MailMessage message) {
    var client = MailClient.create(vertx, config);
    return client
        .sendMail(message)
        .timeout(RESPONSE_TIMEOUT_MILLIS, TimeUnit.MILLISECONDS)
        .andThen(_ -> client.close())
        .mapEmpty();
  }

  /// The host name verification algorithm must stay unset. The mail client then verifies the name,
  /// but it turns verification off if any algorithm is configured.
  private static MailConfig mailConfig(Channel channel, SmtpSettings smtp) {
    var config =
        new MailConfig()
            .setHostname(smtp.host())
            .setPort(smtp.port())
            .setSsl(smtp.security() == SmtpSecurity.TLS)
            .setStarttls(
                smtp.security() == SmtpSecurity.STARTTLS
                    ? StartTLSOptions.REQUIRED
                    : StartTLSOptions.DISABLED)
            .setConnectTimeout(CONNECT_TIMEOUT_MILLIS)
            .setIdleTimeout(RESPONSE_TIMEOUT_MILLIS)
            .setIdleTimeoutUnit(TimeUnit.MILLISECONDS)
            .setKeepAlive(false)
            // One mistyped recipient must not keep the message from the others.
            .setAllowRcptErrors(true);
    var password = channel.secret();
    return password == null
        ? config
        : config
            .setLogin(LoginOption.REQUIRED)
            .setUsername(channel.settings().username())
            .setPassword(password.reveal());
  }
}
