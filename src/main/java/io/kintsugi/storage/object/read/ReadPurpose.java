package io.kintsugi.storage.object.read;

/// What a read is for, which decides whether it may resume after its segments were replaced.
public enum ReadPurpose {
  /// A download or copy, which needs only the bytes.
  CONTENT,

  /// The read fails instead of resuming with other segments.
  RESTRIPE
}
