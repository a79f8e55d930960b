package io.kintsugi.tool.cli.command.access;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.kintsugi.tool.cli.support.CliException;
import io.kintsugi.tool.cli.support.InputFiles;
import java.io.BufferedReader;
import java.io.Console;
import java.io.IOException;
import java.io.InputStreamReader;
import java.util.Locale;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/// Asks for passwords on the terminal, or else reads each as a line of standard input.
final class PasswordPrompt {
  private @Nullable BufferedReader input;

  String readNew() throws IOException {
    var password = read("New password");
    if (terminal().isPresent() && !password.equals(read("Repeat the new password"))) {
      throw new CliException("USAGE", "the passwords differ");
    }
    return password;
  }

  String read(String prompt) throws IOException {
    var terminal = terminal();
    String line;
    if (terminal.isPresent()) {
      var typed = terminal.get().readPassword("%s: ", prompt);
      line = typed == null ? null : new String(typed);
    } else {
      if (input == null) {
        // Only splits the bytes into lines, so that the input need not end.
        input = new BufferedReader(new InputStreamReader(System.in, ISO_8859_1));
      }
      var raw = input.readLine();
      line = raw == null ? null : InputFiles.decode("standard input", raw.getBytes(ISO_8859_1));
    }
    if (line == null || line.isEmpty()) {
      throw new CliException("USAGE", "no " + prompt.toLowerCase(Locale.ROOT) + " was entered");
    }
    return line;
  }

  private static Optional<Console> terminal() {
    return Optional.ofNullable(System.console()).filter(Console::isTerminal);
  }
}
