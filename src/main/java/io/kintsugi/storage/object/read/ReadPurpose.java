package io.kintsugi.storage.object.read;

/// What a read is for, which decides how strictly it verifies and whether it may resume.
public enum ReadPurpose {
  /// The data goes to a client.
  DOWNLOAD,
  /// The data is stored again with new tags, so its tags are always verified.
  COPY,
  /// Like [#COPY], but the read fails instead of resuming with other segments.
  RESTRIPE
}
