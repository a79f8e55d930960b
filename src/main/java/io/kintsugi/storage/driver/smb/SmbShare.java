package io.kintsugi.storage.driver.smb;

import com.hierynomus.mssmb2.SMB2Packet;
import com.hierynomus.protocol.transport.TransportException;
import com.hierynomus.smbj.paths.PathResolver;
import com.hierynomus.smbj.session.Session;
import com.hierynomus.smbj.share.DiskShare;
import io.kintsugi.common.network.ConnectionProgress;
import java.time.Duration;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/// A share whose requests time out only when their connection makes no progress. Any of them may
/// queue behind the reads and writes of other files.
///
/// It does not follow symbolic links, which SMBJ's default does even in a loop or out of the root.
final class SmbShare extends DiskShare {
  SmbShare(DiskShare connected, ConnectionProgress progress) {
    super(connected.getSmbPath(), connected.getTreeConnect(), PathResolver.LOCAL);
    var real = session;
    // The superclass uses its session only to send requests and to find the connection.
    session =
        new Session(real.getConnection(), treeConnect.getConfig(), null, null, null, null, null) {
          @Override
          public <T extends SMB2Packet> Future<T> send(SMB2Packet request)
              throws TransportException {
            return followProgress(real.send(request), progress);
          }
        };
    session.setSessionId(real.getSessionId());
  }

  Session session() {
    return session;
  }

  private static <T> Future<T> followProgress(Future<T> response, ConnectionProgress progress) {
    return new FutureTask<T>(response::get) {
      // SMBJ calls no other method if it has a timeout.
      @Override
      public T get(long timeout, TimeUnit unit)
          throws InterruptedException, ExecutionException, TimeoutException {
        return progress.awaitFuture(Duration.ofNanos(unit.toNanos(timeout)), response);
      }
    };
  }
}
