package io.kintsugi.gateway.s3.protocol;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests the mapping of requests to S3 operations (F6).
class S3OperationParserTest {
  private static final String ID = "0123456789abcdef0123456789abcdef";

  private static S3Operation parse(String method, String target) {
    return S3OperationParser.parse(
        S3RequestHead.parse(method, target, Map.<String, String>of().entrySet()), null);
  }

  @ParameterizedTest
  @CsvSource({
    "GET, /, ListBuckets",
    "PUT, /b-1, CreateBucket",
    "PUT, /b-1/, CreateBucket",
    "HEAD, /b-1, HeadBucket",
    "DELETE, /b-1, DeleteBucket",
    "GET, /b-1?location, GetBucketLocation",
    "GET, /b-1?versioning, GetBucketVersioning",
    "PUT, /b-1?versioning, PutBucketVersioning",
    "GET, /b-1?object-lock=, GetObjectLockConfiguration",
    "GET, /b-1, ListObjectsV1",
    "GET, /b-1?list-type=2&prefix=x, ListObjectsV2",
    "GET, /b-1?versions, ListObjectVersions",
    "GET, /b-1?uploads, ListUploads",
    "POST, /b-1?delete, DeleteObjects",
    "GET, /b-1/k, GetObject",
    "GET, /b-1/k?x-id=GetObject&partNumber=3, GetObject",
    "HEAD, /b-1/k/, GetObject",
    "GET, /b-1/k?tagging, GetObjectTagging",
    "GET, /b-1/k?attributes, GetObjectAttributes",
    "PUT, /b-1/k?x-id=PutObject, PutObject",
    "DELETE, /b-1/k?versionId=null, DeleteObject",
    "DELETE, /b-1/k?tagging, DeleteObjectTagging",
    "POST, /b-1/k?uploads=, CreateUpload",
    "PUT, /b-1/k?partNumber=7&uploadId=0123456789abcdef0123456789abcdef, UploadPart",
    "POST, /b-1/k?uploadId=0123456789abcdef0123456789abcdef, CompleteUpload",
    "DELETE, /b-1/k?uploadId=0123456789abcdef0123456789abcdef, AbortUpload",
    "GET, /b-1/k?uploadId=0123456789abcdef0123456789abcdef&max-parts=5, ListParts"
  })
  void selectsOperationByMethodPathAndQuery(String method, String target, String operation) {
    assertThat(parse(method, target).getClass().getSimpleName()).isEqualTo(operation);
  }

  @ParameterizedTest
  @CsvSource({
    "GET, /B, INVALID_BUCKET_NAME",
    "GET, /ab, INVALID_BUCKET_NAME",
    "GET, /a..b, INVALID_BUCKET_NAME",
    "GET, /192.168.0.1, INVALID_BUCKET_NAME",
    "GET, /b_1/k, INVALID_BUCKET_NAME",
    "GET, /b-1/a%00b, INVALID_ARGUMENT",
    "GET, /b-1?prefix=%00, INVALID_ARGUMENT",
    "GET, /b-1/%ff, INVALID_URI",
    "GET, /b-1/%zz, INVALID_URI",
    "GET, /b-1?max-keys=-1, INVALID_ARGUMENT",
    "GET, /b-1?max-keys=x, INVALID_ARGUMENT",
    "GET, /b-1?encoding-type=base64, INVALID_ARGUMENT",
    "GET, /b-1/k?versionId=7, INVALID_ARGUMENT",
    "GET, /b-1/k?partNumber=0, INVALID_ARGUMENT",
    "PUT, /b-1/k?partNumber=10001&uploadId=0123456789abcdef0123456789abcdef, INVALID_ARGUMENT",
    "GET, /b-1/k?uploadId=other, NO_SUCH_UPLOAD",
    "DELETE, /b-1/k?acl, NOT_IMPLEMENTED",
    "DELETE, /b-1/k?retention, NOT_IMPLEMENTED",
    "POST, /b-1?versioning, NOT_IMPLEMENTED",
    "DELETE, /b-1/k?versionId=, INVALID_ARGUMENT",
    "GET, /b-1?versions&version-id-marker=null, INVALID_ARGUMENT",
    "GET, /b-1?versions&key-marker=k&version-id-marker=7, INVALID_ARGUMENT",
    "DELETE, /b-1?website, NOT_IMPLEMENTED",
    "GET, /b-1?analytics, NOT_IMPLEMENTED",
    "GET, /b-1/k?torrent, NOT_IMPLEMENTED",
    "POST, /b-1/k?select&select-type=2, NOT_IMPLEMENTED",
    "POST, /b-1, NOT_IMPLEMENTED",
    "PATCH, /b-1/k, METHOD_NOT_ALLOWED",
    "PUT, /, METHOD_NOT_ALLOWED"
  })
  void rejectsInvalidOrUnsupportedRequest(String method, String target, S3ErrorCode code) {
    assertThatThrownBy(() -> parse(method, target))
        .isInstanceOfSatisfying(
            S3GatewayException.class, e -> assertThat(e.code()).isEqualTo(code));
  }

  @Test
  void decodesKeyOnceWithoutNormalizing() {
    assertThat(parse("GET", "/b-1/a%2Bb+c%20d%252F//../%C3%A9"))
        .isEqualTo(new S3Operation.GetObject("b-1", "a+b+c d%2F//../é", null, null, false));
    assertThat(parse("GET", "http://host:1/b-1/k"))
        .isEqualTo(new S3Operation.GetObject("b-1", "k", null, null, false));
  }

  @Test
  void limitsKeyTo1024Bytes() {
    assertThat(parse("GET", "/b-1/" + "%C3%A9".repeat(512))).isNotNull();
    assertThatThrownBy(() -> parse("GET", "/b-1/" + "%C3%A9".repeat(512) + "a"))
        .isInstanceOfSatisfying(
            S3GatewayException.class,
            e -> assertThat(e.code()).isEqualTo(S3ErrorCode.KEY_TOO_LONG));
  }

  @Test
  void supportsVirtualHostedStyle() {
    var head = S3RequestHead.parse("GET", "/b/c", Map.<String, String>of().entrySet());
    assertThat(S3OperationParser.parse(head, "b-1"))
        .isEqualTo(new S3Operation.GetObject("b-1", "b/c", null, null, false));
  }

  @Test
  void parsesCopySource() {
    var head =
        S3RequestHead.parse(
            "PUT",
            "/b-1/k",
            Map.of("X-Amz-Copy-Source", "/b-2/a%20b+c?versionId=" + ID).entrySet());
    assertThat(S3OperationParser.parse(head, null))
        .isEqualTo(new S3Operation.CopyObject("b-1", "k", new CopySource("b-2", "a b+c", ID)));
    assertThatThrownBy(() -> CopySource.parse("nothing")).isInstanceOf(S3GatewayException.class);
    assertThatThrownBy(() -> CopySource.parse("/b-2/")).isInstanceOf(S3GatewayException.class);
  }

  @Test
  void preservesExplicitVersionId() {
    assertThat(parse("GET", "/b-1/k?versionId=null"))
        .isEqualTo(new S3Operation.GetObject("b-1", "k", "null", null, false));
    assertThat(parse("DELETE", "/b-1/k?versionId=" + ID))
        .isEqualTo(new S3Operation.DeleteObject("b-1", "k", ID));
    assertThat(parse("GET", "/b-1/k?acl&versionId=" + ID))
        .isEqualTo(new S3Operation.GetObjectAcl("b-1", "k", ID));
  }

  @Test
  void limitsPageSizeTo1000() {
    var list = (S3Operation.ListObjectsV2) parse("GET", "/b-1?list-type=2&max-keys=5000");
    assertThat(list.listOptions().max()).isEqualTo(1000);
  }
}
