package io.kintsugi.common.sql;

import java.io.IOException;
import java.nio.file.Path;

/// Child process that locks a data directory until its standard input is closed.
final class LockHolderProcess {
  private LockHolderProcess() {}

  public static void main(String[] arguments) throws IOException {
    try (var _ = DataDirectoryLock.acquire(Path.of(arguments[0]))) {
      System.out.write('!');
      System.out.flush();
      System.in.transferTo(java.io.OutputStream.nullOutputStream());
    }
  }
}
