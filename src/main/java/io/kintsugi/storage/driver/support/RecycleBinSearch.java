package io.kintsugi.storage.driver.support;

import io.kintsugi.contract.origin.OriginFinding;
import io.kintsugi.core.UntrustedText;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.ShardOriginFiles;
import java.util.List;

/// Looks for files of a shard origin in the recycle bins of Synology, QNAP and Samba. A bin is at
/// the top of a share, which may be any ancestor of the origin's root.
public final class RecycleBinSearch {
  private static final List<String> BINS = List.of("#recycle", "@Recycle", ".recycle", ".deleted");

  /// Fails unless a path on the server exists.
  public interface Lookup {
    void require(String path) throws DriverException;
  }

  private RecycleBinSearch() {}

  /// Looks for recycle bins that would keep deleted files. Blocks.
  ///
  /// @param root the path of the origin's root, in the form that `lookup` takes
  /// @param emptied whether the driver truncates files as it deletes them
  public static List<OriginFinding> inspect(String root, boolean emptied, Lookup lookup)
      throws DriverException {
    var budget = new OperationBudget("");
    var path = root.isEmpty() || root.endsWith("/") ? root : root + "/";
    for (int end = path.length(); end >= (path.startsWith("/") ? 1 : 0); end--) {
      if (end > 0 && path.charAt(end - 1) != '/') {
        continue;
      }
      for (var name : BINS) {
        budget.recordResponse(false);
        var bin = path.substring(0, end) + name;
        if (exists(lookup, bin, false) && holdsOurFiles(lookup, bin, path.substring(end))) {
          var text =
              "Deleted files go to the recycle bin %s, where they %s. Turn it off for this share, and empty it."
                  .formatted(
                      UntrustedText.sanitize(bin),
                      emptied ? "pile up as empty files" : "keep using space");
          return List.of(emptied ? OriginFinding.warning(text) : OriginFinding.problem(text));
        }
      }
    }
    return List.of(OriginFinding.ok("No deleted files were found in a recycle bin."));
  }

  /// A bin that may not be read is assumed to hold them. Samba's default is a bin without folders.
  private static boolean holdsOurFiles(Lookup lookup, String bin, String root)
      throws DriverException {
    for (var name : ShardOriginFiles.TOP_LEVEL) {
      if (exists(lookup, bin + "/" + root + name.replace("/", ""), true)) {
        return true;
      }
    }
    return exists(lookup, bin + "/" + ShardOriginFiles.WRITE_TEST, true);
  }

  private static boolean exists(Lookup lookup, String path, boolean ifDenied)
      throws DriverException {
    try {
      lookup.require(path);
      return true;
    } catch (DriverException e) {
      return switch (e.error()) {
        case DriverError.NotFound _ -> false;
        case DriverError.AccessDenied _ -> ifDenied;
        default -> throw e;
      };
    }
  }
}
