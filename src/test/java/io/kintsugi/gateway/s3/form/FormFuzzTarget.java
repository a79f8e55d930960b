package io.kintsugi.gateway.s3.form;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.util.Objects.requireNonNull;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.gateway.s3.SignedForm;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.s3.protocol.S3OperationParser;
import io.kintsugi.gateway.s3.protocol.S3RequestHead;
import io.kintsugi.testing.FuzzTarget;
import java.time.Instant;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.Map;

/// Fuzzes the form parser and the form's policy. The result must not depend on how the body is
/// split. The policy is plain JSON here, which the fuzzer can mutate.
public final class FormFuzzTarget implements FuzzTarget {
  private static final S3RequestHead POST = new S3RequestHead("POST", "/b-1", List.of(), Map.of());

  private record Outcome(Object formOrError, String file) {}

  @Override
  public List<String> seeds() {
    var policy =
        """
        {"expiration": "2030-01-01T00:00:00Z", "conditions": [{"bucket": "b-1"},
          ["eq", "$key", "k"], ["starts-with", "$content-type", "a/"], ["content-length-range", 0, 9]]}
        """;
    var tagging = "<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>";
    return List.of(
        seed(Map.of("key", "k", "Content-Type", "a/b", "policy", policy)),
        seed(Map.of("key", "${filename}", "tagging", tagging, "acl", "private")),
        seed(Map.of("key", "k", "x-amz-meta-a", "b", "redirect", "http://a/?b#c")));
  }

  private static String seed(Map<String, String> fields) {
    return new String(SignedForm.body(fields, "a\r\r\n--fr\r".getBytes(ISO_8859_1)), ISO_8859_1);
  }

  @Override
  public boolean accepts(byte[] input) {
    var whole = parse(input, Math.max(1, input.length));
    if (!whole.equals(parse(input, 1 + input.length % 7))) {
      throw new AssertionError("The result depends on how the body is split");
    }
    if (!(whole.formOrError() instanceof UploadForm form)) {
      return false;
    }
    if (!new String(input, ISO_8859_1).contains("\n" + whole.file() + "\r\n--frontier")) {
      throw new AssertionError("The file is not a part of the body");
    }
    try {
      S3OperationParser.parse(form.toPutRequest(POST), null);
      form.redirectUrl("b-1", "etag");
      var policy = form.fields().get("policy");
      if (policy != null) {
        PostPolicy.parse(Base64.getEncoder().encodeToString(policy.getBytes(ISO_8859_1)))
            .check(form, "b-1", Instant.EPOCH);
      }
      return true;
    } catch (S3GatewayException _) {
      return false;
    } catch (KintsugiException e) {
      // The parsers shared with the REST API throw this, and the gateway responds with 400.
      if (e.is(FailureCode.INVALID_REQUEST)) {
        return false;
      }
      throw e;
    }
  }

  private static Outcome parse(byte[] input, int pieceBytes) {
    var file = new StringBuilder();
    var parser =
        new MultipartFormParser(
            SignedForm.CONTENT_TYPE,
            (bytes, offset, length) -> file.append(new String(bytes, offset, length, ISO_8859_1)));
    try {
      for (int at = 0; at < input.length; at += pieceBytes) {
        parser.parse(Arrays.copyOfRange(input, at, Math.min(input.length, at + pieceBytes)));
      }
      parser.finish();
      return new Outcome(requireNonNull(parser.form()), file.toString());
    } catch (S3GatewayException e) {
      return new Outcome(e.code(), "");
    }
  }
}
