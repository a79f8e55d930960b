package io.kintsugi.authorization;

import io.kintsugi.core.Pure;
import java.util.Arrays;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/// A string in a policy, which may contain the wildcards `*` and `?` and policy variables.
///
/// After a mismatch, matching resumes only from the most recent `*`. The cost is therefore at most
/// the product of both lengths, however many wildcards there are.
@Pure
final class WildcardPattern {
  private static final int ANY_SEQUENCE = -1;
  private static final int ANY_CHARACTER = -2;
  private static final int USER_NAME = -3;
  private static final int MISMATCH = -1;

  /// Each is a character or one of the negative constants.
  private final int[] tokens;

  private WildcardPattern(int[] tokens) {
    this.tokens = tokens;
  }

  /// Compiles a pattern. Throws [IllegalArgumentException] for an unsupported variable.
  ///
  /// @param wildcards false if `*` and `?` are ordinary characters
  /// @param variables false if `${` is ordinary text
  static WildcardPattern compile(String text, boolean wildcards, boolean variables) {
    var tokens = new int[text.length()];
    int count = 0;
    int index = 0;
    while (index < text.length()) {
      char c = text.charAt(index);
      if (variables && text.startsWith("${", index)) {
        int end = text.indexOf('}', index);
        if (end < 0) {
          throw new IllegalArgumentException("A policy variable is not closed in " + text);
        }
        tokens[count++] = parseVariable(text.substring(index + 2, end));
        index = end + 1;
      } else {
        tokens[count++] =
            wildcards && c == '*' ? ANY_SEQUENCE : wildcards && c == '?' ? ANY_CHARACTER : c;
        index++;
      }
    }
    return new WildcardPattern(Arrays.copyOf(tokens, count));
  }

  private static int parseVariable(String name) {
    return switch (name.toLowerCase(Locale.ROOT)) {
      case "aws:username", "aws:userid" -> USER_NAME;
      case "*", "?", "$" -> name.charAt(0);
      default ->
          throw new IllegalArgumentException("The policy variable " + name + " is not supported");
    };
  }

  /// Matches the entire value.
  ///
  /// @param user null for an anonymous caller, for whom a pattern with the user name never matches
  boolean matches(String value, @Nullable String user) {
    int token = 0;
    int position = 0;
    int resumeToken = -1;
    int resumePosition = 0;
    while (token < tokens.length || position < value.length()) {
      if (token < tokens.length && tokens[token] == ANY_SEQUENCE) {
        resumeToken = ++token;
        resumePosition = position;
        if (token == tokens.length) {
          return true;
        }
        continue;
      }
      int next = token < tokens.length ? advance(tokens[token], value, position, user) : MISMATCH;
      if (next != MISMATCH) {
        token++;
        position = next;
      } else if (resumeToken >= 0 && resumePosition < value.length()) {
        token = resumeToken;
        resumePosition = value.offsetByCodePoints(resumePosition, 1);
        position = resumePosition;
      } else {
        return false;
      }
    }
    return true;
  }

  private static int advance(int token, String value, int position, @Nullable String user) {
    if (position >= value.length()) {
      return MISMATCH;
    }
    return switch (token) {
      case ANY_CHARACTER -> value.offsetByCodePoints(position, 1);
      case USER_NAME ->
          user != null && value.startsWith(user, position) ? position + user.length() : MISMATCH;
      default -> value.charAt(position) == token ? position + 1 : MISMATCH;
    };
  }
}
