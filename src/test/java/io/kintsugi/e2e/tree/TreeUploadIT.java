package io.kintsugi.e2e.tree;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.e2e.support.NodeRestClient;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.SharedNode;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.model.CompletedPart;
import software.amazon.awssdk.services.s3.model.MultipartUpload;
import software.amazon.awssdk.services.s3.model.NoSuchUploadException;

/// Tests that the multipart uploads to a tree count for their user until they have ended.
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class TreeUploadIT {
  private static final String TREE = "staged";
  private static final String UPLOADS = "/api/v1/trees/staged/uploads";
  private static final byte[] PART = NodeS3Client.randomBytes(1, 600_000);

  private record StagedUpload(String key, String id, String etag) {}

  private NodeRestClient rest;
  private NodeS3Client admin;
  private NodeS3Client tenant;
  private Path root;

  @BeforeAll
  void start() throws Exception {
    var node = SharedNode.get();
    rest = node.rest();
    root = Files.createDirectories(SharedNode.originDirectory().resolve(TREE));
    rest.post(
        "/api/v1/origins",
        "{\"id\":\"staged\",\"origin_type\":\"local\",\"role\":\"files\",\"path\":\"%s\"}"
            .formatted(root));
    setWritable(true);
    rest.post("/api/v1/users", "{\"name\":\"stager\",\"quota\":{\"max_bytes\":\"1MB\"}}");
    var key = rest.post("/api/v1/keys", "{\"user\":\"stager\",\"grants\":{\"staged\":\"write\"}}");
    var credentials =
        AwsBasicCredentials.create(
            key.path("access_key").asText(), key.path("secret_key").asText());
    tenant = new NodeS3Client(node.s3Url(), StaticCredentialsProvider.create(credentials));
    admin = new NodeS3Client(node.s3Url());
  }

  @AfterAll
  void stop() {
    try (var _ = tenant) {
      admin.close();
    }
  }

  private void setWritable(boolean writes) throws Exception {
    rest.put(
        "/api/v1/trees/staged",
        "{\"sources\":[{\"origin\":\"staged\"}],\"writes\":" + writes + "}");
  }

  private StagedUpload stage(NodeS3Client user, String key) {
    var id = user.client().createMultipartUpload(b -> b.bucket(TREE).key(key)).uploadId();
    return new StagedUpload(key, id, uploadPart(user, key, id, 1));
  }

  private String uploadPart(NodeS3Client user, String key, String id, int number) {
    return user.client()
        .uploadPart(
            b -> b.bucket(TREE).key(key).uploadId(id).partNumber(number),
            RequestBody.fromBytes(PART))
        .eTag();
  }

  private void completeIfAbsent(StagedUpload upload) {
    var part = CompletedPart.builder().partNumber(1).eTag(upload.etag()).build();
    tenant
        .client()
        .completeMultipartUpload(b ->
            b.bucket(TREE)
                .key(upload.key())
                .uploadId(upload.id())
                .ifNoneMatch("*")
                .multipartUpload(m -> m.parts(part)));
  }

  private void abort(NodeS3Client user, StagedUpload upload) {
    user.client().abortMultipartUpload(b -> b.bucket(TREE).key(upload.key()).uploadId(upload.id()));
  }

  private void assertUsed(long bytes) throws Exception {
    var user =
        rest.get("/api/v1/users")
            .path("users")
            .valueStream()
            .filter(each -> each.path("name").asText().equals("stager"))
            .findAny()
            .orElseThrow();
    assertThat(List.of(user.at("/usage/bytes").asLong(-1), user.at("/usage/buckets").asLong(-1)))
        .as("%s", user)
        .containsExactly(bytes, 0L);
  }

  @Test
  void partsCountForTheUserWhoStartedTheUpload() throws Exception {
    var own = stage(tenant, "listed/b");
    var others = List.of(stage(admin, "listed/a"), stage(admin, "listed/c"));

    assertThatThrownBy(() -> uploadPart(tenant, own.key(), own.id(), 2))
        .hasMessageContaining("user stager uses 600000 of its quota");
    assertUsed(PART.length);
    assertThat(
            tenant
                .client()
                .listMultipartUploads(b -> b.bucket(TREE).prefix("listed/").maxUploads(2))
                .uploads())
        .extracting(MultipartUpload::key)
        .containsExactly("listed/a", "listed/b");
    abort(admin, own);
    others.forEach(upload -> abort(tenant, upload));
    assertUsed(0);

    stage(tenant, "dropped");
    rest.delete("/api/v1/trees/staged");
    setWritable(true);
    assertUsed(0);
  }

  @Test
  void assembledObjectIsDeletedOnceTheTreeHasTakenOrRefusedIt() throws Exception {
    var taken = stage(tenant, "once");
    completeIfAbsent(taken);
    assertThat(root.resolve("once")).hasBinaryContent(PART);
    assertUsed(0);
    assertThatThrownBy(() -> abort(tenant, taken)).isInstanceOf(NoSuchUploadException.class);

    var refused = stage(tenant, "once");
    assertThatThrownBy(() -> completeIfAbsent(refused)).hasMessageContaining("412");
    assertUsed(0);
  }

  @Test
  void failedCompletionCanBeRepeatedOrAborted() throws Exception {
    var repeated = failCompletion("repeated");
    completeIfAbsent(repeated);
    assertThat(root.resolve("repeated")).hasBinaryContent(PART);

    var aborted = failCompletion("aborted");
    abort(tenant, aborted);
    assertUsed(0);
    assertThatThrownBy(() -> completeIfAbsent(aborted)).hasMessageContaining("404");

    rest.delete(UPLOADS + "/" + failCompletion("aborted").id() + "?key=aborted");
    assertUsed(0);
    assertThat(root.resolve("aborted")).doesNotExist();
  }

  private StagedUpload failCompletion(String key) throws Exception {
    var upload = stage(tenant, key);
    setWritable(false);
    assertThatThrownBy(() -> completeIfAbsent(upload)).hasMessageContaining("403");
    setWritable(true);
    assertUsed(PART.length);
    return upload;
  }
}
