package io.kintsugi.tool.cli.connection;

import io.kintsugi.core.Secret;
import io.kintsugi.tool.cli.support.CliException;
import java.net.URI;
import java.net.URISyntaxException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/// The address of a node's REST API and the credentials for it.
///
/// @param caFile the PEM certificates to trust, or null for those of the JDK
public record NodeConnection(URI url, @Nullable Secret token, @Nullable Path caFile) {
  /// Rejects a token that is not a valid header value. The HTTP client would quote it in its error.
  public NodeConnection {
    if (token != null && !token.reveal().matches("[!-~]+")) {
      throw new CliException(
          "USAGE", "the token must be a single word of printable ASCII characters");
    }
  }

  public static URI parseUrl(String url) {
    if (url.contains("@")) {
      throw new CliException("USAGE", "the node URL must not contain credentials");
    }
    var problem = "invalid node URL '" + url + "'; expected http://HOST:PORT or https://HOST:PORT";
    try {
      var uri = new URI(url.endsWith("/") ? url.substring(0, url.length() - 1) : url);
      if (uri.getHost() == null
          || !("http".equals(uri.getScheme()) || "https".equals(uri.getScheme()))) {
        throw new CliException("USAGE", problem);
      }
      return uri;
    } catch (URISyntaxException e) {
      throw new CliException("USAGE", problem, e);
    }
  }

  /// Returns whether the token would leave this host unencrypted.
  public boolean exposesToken() {
    return token != null && leavesHostUnencrypted();
  }

  public boolean leavesHostUnencrypted() {
    return url.getScheme().equals("http")
        && !url.getHost().matches("localhost|127(\\.\\d+){3}|\\[::1]");
  }
}
