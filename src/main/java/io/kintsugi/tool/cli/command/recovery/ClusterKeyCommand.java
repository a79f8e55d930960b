package io.kintsugi.tool.cli.command.recovery;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.tool.cli.command.Subcommand;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.support.CliException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/// `kintsugi cluster-key`: says where the cluster key is and records that a copy of it exists.
@Command(
    name = "cluster-key",
    mixinStandardHelpOptions = true,
    description = "Shows where the cluster key is and whether a copy of it exists.")
public final class ClusterKeyCommand extends Subcommand implements Callable<Integer> {
  public static final String PATH = "/admin/cluster-key";

  private static final int MAX_FILE_BYTES = 4096;

  @Override
  public Integer call() {
    var key = api().get(PATH);
    return printMessage(
        key,
        key.path("copy_confirmed").asBoolean()
            ? "A copy of the cluster key %s is confirmed.".formatted(locate(key))
            : reminder(key));
  }

  @Command(
      mixinStandardHelpOptions = true,
      description = "Confirms that a copy of the key is kept elsewhere, and ends the reminder.")
  int confirm(
      @Parameters(
              paramLabel = "COPY",
              arity = "0..1",
              description = "Checks this copy first. Only the key's id is sent.")
          @Nullable Path copy) {
    var body = AdminApiClient.object();
    if (copy != null) {
      body.put("key_id", readKeyId(copy));
      requireOtherFile(copy, Path.of(api().get(PATH).path("file").asText()));
    }
    return printMessage(
        api().post(PATH + "/confirm", body),
        (copy == null ? "Confirmed." : "The copy is correct.")
            + " Keep it away from this machine and from the origins.");
  }

  public static String reminder(JsonNode key) {
    return "Nothing can be recovered without the cluster key %s. Copy it to a safe place, then run 'kintsugi cluster-key confirm COPY'."
        .formatted(locate(key));
  }

  private static String locate(JsonNode key) {
    return "(%s on %s)".formatted(key.path("file").asText(), key.path("node").asText());
  }

  private static void requireOtherFile(Path copy, Path original) {
    try {
      if (Files.exists(original) && Files.isSameFile(copy, original)) {
        throw new CliException("USAGE", copy + " is the node's own key file, not a copy of it");
      }
    } catch (IOException e) {
      throw CliException.fileError("USAGE", "read", copy, e);
    }
  }

  private static String readKeyId(Path copy) {
    try (var input = Files.newInputStream(copy)) {
      var text = new String(input.readNBytes(MAX_FILE_BYTES), ISO_8859_1).strip();
      return HexFormat.of().toHexDigits(ClusterKey.parse(text).keyId());
    } catch (IOException e) {
      throw CliException.fileError("USAGE", "read", copy, e);
    } catch (IllegalArgumentException _) {
      throw new CliException(
          "USAGE", copy + " is not a cluster key, which has 64 hexadecimal digits");
    }
  }
}
