package io.kintsugi.tool.cli.command.pool;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.tool.cli.support.CliException;
import java.io.Console;
import java.util.Optional;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/// Lets the operator trust the host key for which the node has refused an SFTP server.
final class HostKeyTrustOption {
  @Option(
      names = "--trust-host-key",
      paramLabel = "SHA256:...",
      description = "Trusts an unknown or changed SFTP host key if it has this fingerprint.")
  @Nullable String trusted;

  /// Sends a request, and repeats it with the server's key if the operator trusts that.
  JsonNode send(ObjectNode body, Function<ObjectNode, JsonNode> request) {
    if (trusted != null || body.isEmpty()) {
      // Makes the node test the connection, even if nothing changes.
      body.withObjectProperty("credentials");
    }
    try {
      return request.apply(body);
    } catch (CliException e) {
      var fingerprint = e.detail(OriginKind.HOST_KEY_FINGERPRINT);
      if (fingerprint.isEmpty()) {
        throw e;
      }
      requireTrusted(fingerprint, e);
      body.withObjectProperty("credentials")
          .put(OriginKind.HOST_KEYS, e.detail(OriginKind.HOST_KEYS));
      return request.apply(body);
    }
  }

  private void requireTrusted(String fingerprint, CliException refusal) {
    var problem = String.valueOf(refusal.getMessage()).lines().findFirst().orElse("");
    var terminal = Optional.ofNullable(System.console()).filter(Console::isTerminal);
    if (trusted == null && terminal.isPresent()) {
      var answer = terminal.get().readLine("%s%nTrust this key? (yes/no/fingerprint) ", problem);
      if (!"yes".equals(answer) && !fingerprint.equals(answer)) {
        throw new CliException(refusal.code(), "the host key was not trusted", refusal);
      }
    } else if (!fingerprint.equals(trusted)) {
      var remedy =
          trusted == null
              ? "To trust it, repeat the command with --trust-host-key " + fingerprint
              : "This is not the key in --trust-host-key. Check that both are of the same type.";
      throw new CliException(refusal.code(), problem + "\n" + remedy, refusal);
    }
  }
}
