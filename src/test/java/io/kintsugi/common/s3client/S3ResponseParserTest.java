package io.kintsugi.common.s3client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.vertx.core.buffer.Buffer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class S3ResponseParserTest {
  @Test
  void parsesUrlEncodedListing() throws Exception {
    var listing =
        S3ResponseParser.parseListing(
            Buffer.buffer(
                """
                <?xml version="1.0" encoding="UTF-8"?>
                <ListBucketResult xmlns="http://s3.amazonaws.com/doc/2006-03-01/">
                  <Name>b</Name><Prefix>a%2F</Prefix><EncodingType>url</EncodingType>
                  <IsTruncated>true</IsTruncated><NextContinuationToken>t&amp;1</NextContinuationToken>
                  <Contents><Key>a/x%20y%2B%01</Key><LastModified>2026-01-02T03:04:05.000Z</LastModified>
                    <ETag>&quot;e&quot;</ETag><Size>5000000000</Size>
                    <Owner><ID>i</ID></Owner></Contents>
                  <Contents><Key>a/z</Key><Size>0</Size></Contents>
                  <CommonPrefixes><Prefix>a/%C3%BC/</Prefix></CommonPrefixes>
                </ListBucketResult>
                """));
    assertThat(listing.items())
        .containsExactly(
            new S3ResponseParser.ObjectSummary(
                "a/x y+\u0001", 5_000_000_000L, Instant.parse("2026-01-02T03:04:05Z"), "\"e\""),
            new S3ResponseParser.ObjectSummary("a/z", 0, Instant.EPOCH, ""));
    assertThat(listing.prefixes()).containsExactly("a/ü/");
    assertThat(listing.token()).isEqualTo("t&1");
  }

  @Test
  void rejectsMalformedListing() {
    for (var text :
        List.of(
            "",
            "<html>",
            "<Error><Code>x</Code></Error>",
            "<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>",
            "<ListBucketResult><Contents><Size>many</Size></Contents></ListBucketResult>",
            "<ListBucketResult><Contents><Key>a</Key>")) {
      assertThatThrownBy(() -> S3ResponseParser.parseListing(Buffer.buffer(text)))
          .as(text)
          .isInstanceOf(IOException.class);
    }
  }

  @Test
  void rejectsEntitiesAndDeepNesting(@TempDir Path directory) throws Exception {
    var file = Files.writeString(directory.resolve("secret"), "TOP");
    var externalEntity =
        "<!DOCTYPE Error [<!ENTITY e SYSTEM \""
            + file.toUri()
            + "\">]>"
            + "<Error><Code>&e;</Code></Error>";
    assertThat(S3ResponseParser.parseError(Buffer.buffer(externalEntity)).toString())
        .doesNotContain("TOP");
    var entityExpansion =
        "<!DOCTYPE l [<!ENTITY a \"ha\"><!ENTITY b \"&a;&a;&a;\">]><Error><Code>&b;</Code></Error>";
    assertThat(S3ResponseParser.parseError(Buffer.buffer(entityExpansion)))
        .isEqualTo(S3ResponseParser.ErrorDocument.NONE);
    assertThatThrownBy(
            () -> S3ResponseParser.parseElement(Buffer.buffer("<a>".repeat(100)), "Code"))
        .isInstanceOf(IOException.class);
  }

  @Test
  void toleratesKeepAliveWhitespace() throws Exception {
    var error =
        Buffer.buffer(
            "  \n <?xml version=\"1.0\"?>\n\n  <Error><Code>InternalError</Code></Error>");
    assertThat(S3ResponseParser.isError(error)).isTrue();
    assertThat(S3ResponseParser.parseError(error).code()).isEqualTo("InternalError");
    var success = Buffer.buffer("<?xml version=\"1.0\"?>   <R><ETag>\"a\"</ETag></R>");
    assertThat(S3ResponseParser.isError(success)).isFalse();
    assertThat(S3ResponseParser.parseElement(success, "ETag")).isEqualTo("\"a\"");
  }

  @Test
  void buildsCompleteUploadXml() {
    assertThat(
            new String(
                S3ResponseParser.completeUploadXml(List.of("\"a\"", "b<&"), List.of()), UTF_8))
        .endsWith(
            "<Part><PartNumber>1</PartNumber><ETag>&quot;a&quot;</ETag></Part>"
                + "<Part><PartNumber>2</PartNumber><ETag>b&lt;&amp;</ETag></Part>"
                + "</CompleteMultipartUpload>");
  }

  @Test
  void keepsEveryTransitionOfALifecycleRule() throws Exception {
    var xml = "<L><Rule><T><C>GLACIER</C></T><T><C>STANDARD_IA</C></T></Rule></L>";
    assertThat(S3ResponseParser.parseGroups(Buffer.buffer(xml), "L", Set.of("Rule")).getFirst())
        .containsEntry("T/C", "GLACIER,STANDARD_IA");
  }
}
