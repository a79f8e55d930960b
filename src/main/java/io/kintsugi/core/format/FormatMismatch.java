package io.kintsugi.core.format;

/// Explains why stored data in a format that this build cannot read is refused.
///
/// One number describes a store as a whole. It is in the marker of each origin, in the data
/// directory and in backups, and can be read without the cluster key.
///
/// @param found the format of the refused data
public record FormatMismatch(int found) {
  public static final int CURRENT = 5;

  /// The format of 1.0.0-rc.2. A node upgrades it in place, so that this release refuses the store.
  public static final int OLDEST_READABLE = 3;

  /// The format of the builds up to 1.0.0-rc.1, which did not state it everywhere.
  public static final FormatMismatch OLDER = new FormatMismatch(1);

  public FormatMismatch {
    FormatStrings.require(!isReadable(found), "A readable format is not a mismatch");
  }

  public static boolean isReadable(long format) {
    return format >= OLDEST_READABLE && format <= CURRENT;
  }

  public boolean isOlder() {
    return found < CURRENT;
  }

  /// Completes a sentence that begins with the refused data.
  public String problem() {
    return "has the %s store format %d, and this build reads only formats %d to %d"
        .formatted(isOlder() ? "older" : "newer", found, OLDEST_READABLE, CURRENT);
  }

  public String remedy() {
    return isOlder()
        ? "It was left unchanged. Run the build that wrote it beside a new, empty store, and copy the objects with 'kintsugi import'"
        : "It was left unchanged. Use the release that wrote it, or a later one";
  }

  /// Returns the problem and the remedy, without a final period.
  public String describe(String subject) {
    return subject + " " + problem() + ". " + remedy();
  }
}
