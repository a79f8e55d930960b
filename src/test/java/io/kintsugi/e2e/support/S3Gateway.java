package io.kintsugi.e2e.support;

/// An S3 endpoint of a cluster under test: a node, or the proxy of a machine.
public interface S3Gateway {
  String name();

  String s3Url();

  /// Returns a new client, which the caller must close.
  default NodeS3Client openClient() {
    return new NodeS3Client(s3Url());
  }
}
