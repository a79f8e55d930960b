package io.kintsugi.node;

import java.nio.file.Path;

/// Refuses a start because the origins were written with a key that the node does not have.
public final class ClusterKeyException extends RuntimeException {
  private static final long serialVersionUID = 1;

  ClusterKeyException(String message) {
    super(message);
  }

  static ClusterKeyException missing(Path keyFile) {
    return new ClusterKeyException(
        "The cluster key "
            + keyFile
            + " is missing, but existing origins depend on it. Restore it from a backup.");
  }
}
