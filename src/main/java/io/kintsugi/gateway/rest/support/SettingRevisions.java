package io.kintsugi.gateway.rest.support;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import org.jspecify.annotations.Nullable;

/// Derives the revision of a setting that has no version number from its content. A client sends
/// back the revision that it has read, so that it does not overwrite a change that it has not seen.
public final class SettingRevisions {
  private static final int LENGTH = 32;

  private SettingRevisions() {}

  public static String of(@Nullable String content) {
    return Digests.sha256Hex(requireNonNullElse(content, "")).substring(0, LENGTH);
  }

  /// Throws PRECONDITION_FAILED if the content has another revision.
  public static void require(String revision, @Nullable String content) {
    if (!revision.equals(of(content))) {
      throw KintsugiException.of(
          FailureCode.PRECONDITION_FAILED,
          "This setting has been changed since it was read. Read it again and retry.");
    }
  }
}
