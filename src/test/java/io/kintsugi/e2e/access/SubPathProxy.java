package io.kintsugi.e2e.access;

import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;

/// An nginx that serves a node's REST port under `/storage`, and nothing else.
final class SubPathProxy implements AutoCloseable {
  private final int port;
  private final Process nginx;

  SubPathProxy(Path directory, String nodeUrl) throws IOException {
    try (var socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      port = socket.getLocalPort();
    }
    var config =
        """
        daemon off; master_process off; pid nginx.pid; events {}
        http {
          access_log off;
          client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp;
          uwsgi_temp_path tmp; scgi_temp_path tmp;
          server {
            listen 127.0.0.1:%1$d;
            proxy_http_version 1.1;
            proxy_buffering off;
            proxy_set_header Host $http_host;
            proxy_set_header Upgrade $http_upgrade;
            proxy_set_header Connection $http_connection;
            location / { return 404; }
            location = /storage { proxy_pass %2$s/; }
            location /storage/ { proxy_pass %2$s/; }
          }
        }
        """
            .formatted(port, nodeUrl);
    var file = Files.writeString(directory.resolve("nginx.conf"), config);
    nginx =
        new ProcessBuilder(
                "nginx", "-p", directory.toString(), "-c", file.toString(), "-e", "stderr")
            .redirectError(ProcessBuilder.Redirect.INHERIT)
            .start();
    await().until(() -> Files.exists(directory.resolve("nginx.pid")));
  }

  String url() {
    return "http://127.0.0.1:" + port + "/storage";
  }

  @Override
  public void close() {
    nginx.destroy();
    nginx.onExit().join();
  }
}
