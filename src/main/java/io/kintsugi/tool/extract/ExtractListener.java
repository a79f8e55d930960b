package io.kintsugi.tool.extract;

import org.jspecify.annotations.Nullable;

/// Receives the progress and the findings of an extraction. All texts may contain untrusted names.
///
/// Progress and warnings may come from several threads at a time.
public interface ExtractListener {
  /// Why an object was not restored.
  enum Reason {
    /// The disks do not have enough intact shards.
    DATA_MISSING,
    KEY_MISSING,
    /// Its path is taken by something else, or the file system refuses it.
    PATH_UNAVAILABLE
  }

  /// An object that could not be copied.
  ///
  /// @param version null if the object is known only from an incomplete write
  record NotRestored(
      String bucket, String key, @Nullable String version, Reason reason, String detail) {}

  void onProgress(String phase, double fraction, String detail);

  void onWarning(String message);

  void onNotRestored(NotRestored object);
}
