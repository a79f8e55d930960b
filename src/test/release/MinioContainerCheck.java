import org.testcontainers.containers.MinIOContainer;
import org.testcontainers.utility.DockerImageName;

/// Starts Testcontainers' MinIO module with another image, and stores an object at once.
void main(String[] args) throws Exception {
  var image = DockerImageName.parse(args[0]).asCompatibleSubstituteFor("minio/minio");
  // Without these, the module sets no variables and relies on MinIO's default password.
  try (var minio = new MinIOContainer(image).withUserName("admin").withPassword("test-password")) {
    long startNanos = System.nanoTime();
    minio.withLogConsumer(frame -> IO.print(frame.getUtf8String())).start();
    send(minio, "PUT", "/photos", "");
    send(minio, "PUT", "/photos/cat", "meow");
    IO.println("First PUT after %.1f s".formatted((System.nanoTime() - startNanos) / 1e9));
    if (!send(minio, "GET", "/photos/cat", "").equals("meow")) {
      throw new AssertionError("The object differs");
    }
  }
}

String send(MinIOContainer minio, String method, String path, String body) throws Exception {
  var options =
      """
      url = "%s%s"
      request = %s
      data = "%s"
      user = "%s:%s"
      aws-sigv4 = aws:amz:us-east-1:s3
      header = "x-amz-content-sha256: UNSIGNED-PAYLOAD"
      """
          .formatted(
              minio.getS3URL(), path, method, body, minio.getUserName(), minio.getPassword());
  var curl = new ProcessBuilder("curl", "-sS", "--fail-with-body", "--config", "-").start();
  try (var input = curl.outputWriter()) {
    input.write(options);
  }
  var response = new String(curl.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
  if (curl.waitFor() != 0) {
    throw new AssertionError(method + " " + path + " failed: " + response);
  }
  return response;
}
