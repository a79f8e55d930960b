package io.kintsugi.e2e.support;

import java.io.IOException;
import java.io.OutputStream;
import java.net.HttpURLConnection;
import java.util.Arrays;

/// Sends a PUT body in two halves and runs an action between them.
public final class SlowPut {
  private static final int TIMEOUT_MILLIS = 60_000;

  public interface Action {
    void run() throws Exception;
  }

  private SlowPut() {}

  /// Returns the HTTP status code.
  public static int put(String s3Url, String bucket, String key, byte[] body, Action midwayAction)
      throws Exception {
    var connection =
        (HttpURLConnection) RawPutRequest.presignUrl(s3Url, bucket, key).toURL().openConnection();
    connection.setRequestMethod("PUT");
    connection.setDoOutput(true);
    connection.setReadTimeout(TIMEOUT_MILLIS);
    connection.setFixedLengthStreamingMode(body.length);
    int half = body.length / 2;
    try (var out = connection.getOutputStream()) {
      out.write(body, 0, half);
      out.flush();
      midwayAction.run();
      send(out, Arrays.copyOfRange(body, half, body.length));
    } catch (IOException e) {
      // The node may respond and close the connection before the body is complete.
      return connection.getResponseCode();
    }
    return connection.getResponseCode();
  }

  private static void send(OutputStream out, byte[] bytes) throws IOException {
    out.write(bytes);
    out.flush();
  }
}
