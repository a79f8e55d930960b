package io.kintsugi.contract.model.bucket;

import io.kintsugi.core.Pure;
import java.util.regex.Pattern;

/// The syntax of the names of buckets and trees.
@Pure
public final class BucketNames {
  /// Completes "use" or "must be" in an error message.
  public static final String RULE = "3 to 63 lower-case letters, digits, dots or hyphens";

  private static final String START = "[a-z0-9][a-z0-9.-]";

  /// Matches a [well-formed][#isWellFormed] name, also as a POSIX extended regular expression.
  static final Pattern WELL_FORMED = Pattern.compile(START + "{1,61}[a-z0-9]");

  private static final Pattern PREFIX = Pattern.compile(START + "{0,61}\\*");
  private static final Pattern INVALID_IN_HOST_NAME = Pattern.compile("\\.\\.|\\.-|-\\.");
  private static final Pattern IP_ADDRESS = Pattern.compile("[0-9]+(\\.[0-9]+){3}");
  private static final Pattern SYSTEM = Pattern.compile("\\.(blocks|trees(-[\\w.@-]+)?)");

  private BucketNames() {}

  /// Returns whether the name has the length and the characters of a client's bucket. That is
  /// enough to refer to a bucket, for example in a grant.
  public static boolean isWellFormed(String name) {
    return WELL_FORMED.matcher(name).matches();
  }

  /// Returns whether a client's bucket can have the name, which must be usable in a host name.
  public static boolean isValid(String name) {
    return isWellFormed(name)
        && !INVALID_IN_HOST_NAME.matcher(name).find()
        && !IP_ADDRESS.matcher(name).matches();
  }

  /// Returns whether the name is that of an internal bucket. No other name starts with a dot.
  public static boolean isSystem(String name) {
    return SYSTEM.matcher(name).matches();
  }

  /// Returns whether the text is the start of a name followed by `*`.
  public static boolean isPrefixPattern(String text) {
    return PREFIX.matcher(text).matches();
  }
}
