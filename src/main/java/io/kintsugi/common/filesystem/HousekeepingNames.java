package io.kintsugi.common.filesystem;

import io.kintsugi.core.Pure;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/// Recognizes what operating systems and NAS software put at the top of every volume or share. A
/// disk that has nothing else is empty.
@Pure
public final class HousekeepingNames {
  private static final List<String> LINUX =
      List.of(
          "lost+found",
          "aquota.user",
          "aquota.group",
          "aquota.project",
          "quota.user",
          "quota.group",
          ".trash",
          ".snapshots",
          ".directory");

  /// ZFS, TrueNAS, NetApp, Samba and Netatalk.
  private static final List<String> FILE_SERVERS =
      List.of(
          ".zfs",
          ".windows",
          ".snapshot",
          "~snapshot",
          ".recycle",
          ".deleted",
          ".appledb",
          ".appledouble",
          ".appledesktop",
          "network trash folder",
          "temporary items");

  private static final List<String> SYNOLOGY =
      List.of(
          "@eadir",
          "#recycle",
          "#snapshot",
          "@tmp",
          "@sharesnap",
          "@sharebin",
          "@database",
          "@s2s",
          "synoquota.db");

  private static final List<String> QNAP =
      List.of("@recycle", "@recently-snapshot", "@transcode", ".streams", ".upload_cache");

  private static final List<String> MACOS =
      List.of(
          ".ds_store",
          ".spotlight-v100",
          ".fseventsd",
          ".trashes",
          ".temporaryitems",
          ".documentrevisions-v100",
          ".volumeicon.icns",
          ".apdisk",
          ".metadata_never_index",
          ".com.apple.timemachine.donotpresent",
          ".com.apple.timemachine.supported");

  private static final List<String> WINDOWS =
      List.of("system volume information", "$recycle.bin", "recycler", "desktop.ini", "thumbs.db");

  private static final Set<String> NAMES =
      Stream.of(LINUX, FILE_SERVERS, SYNOLOGY, QNAP, MACOS, WINDOWS)
          .flatMap(List::stream)
          .collect(Collectors.toUnmodifiableSet());

  /// A user's trash on Linux, AppleDouble files, QNAP's thumbnails and indexes, and Synology's
  /// quota and event files.
  private static final List<String> PREFIXES = List.of(".trash-", "._", ".@", "@syno", "@quota");

  /// The folders that systems also create further down, and that no user would name so.
  private static final Pattern NESTED_FOLDERS =
      Pattern.compile(
          "lost\\+found|@eadir|#recycle|#snapshot|@recycle|@recently-snapshot|\\.@__.*|\\.zfs"
              + "|[.~]snapshots?|\\.recycle|\\$recycle\\.bin|system volume information"
              + "|\\.trash(es|-\\d+)?|\\.appledouble|\\.spotlight-v100|\\.fseventsd"
              + "|\\.temporaryitems|\\.documentrevisions-v100",
          Pattern.CASE_INSENSITIVE);

  private HousekeepingNames() {}

  /// @param atTop whether the directory may be at the top of a volume or share
  static boolean isSystemFolder(String name, boolean atTop) {
    return (atTop && matches(name)) || NESTED_FOLDERS.matcher(name).matches();
  }

  /// Ignores case, in which systems and file systems differ.
  public static boolean matches(String name) {
    var lowerCase = name.toLowerCase(Locale.ROOT);
    return NAMES.contains(lowerCase) || PREFIXES.stream().anyMatch(lowerCase::startsWith);
  }
}
