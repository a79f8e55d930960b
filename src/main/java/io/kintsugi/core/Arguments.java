package io.kintsugi.core;

/// Checks the arguments of constructors and parsers.
@Pure
public final class Arguments {

  private Arguments() {}

  /// Throws [IllegalArgumentException] with the message unless the condition holds.
  public static void require(boolean condition, String message) {
    if (!condition) {
      throw new IllegalArgumentException(message);
    }
  }
}
