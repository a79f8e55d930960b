package io.kintsugi.gateway.s3.protocol;

import io.kintsugi.core.Pure;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/// Builds an S3 XML response. Like S3, it writes characters that XML 1.0 forbids as numeric
/// references, so that keys are preserved exactly. Errors and settings replace them with U+FFFD,
/// because a strict parser would otherwise lose the whole document.
@Pure
public final class XmlWriter {
  public static final String PROLOGUE = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n";
  private static final String NAMESPACE = "http://s3.amazonaws.com/doc/2006-03-01/";
  private static final DateTimeFormatter TIME =
      DateTimeFormatter.ofPattern("uuuu-MM-dd'T'HH:mm:ss.SSS'Z'", Locale.ROOT)
          .withZone(ZoneOffset.UTC);

  private final StringBuilder text = new StringBuilder(512);
  private final Deque<String> openElements = new ArrayDeque<>();
  private boolean replaceForbidden;

  private XmlWriter() {}

  /// Starts a document in the S3 namespace.
  public static XmlWriter document(String root) {
    return document(root, NAMESPACE);
  }

  public static XmlWriter document(String root, String namespace) {
    var xml = new XmlWriter();
    xml.text.append('<').append(root).append(" xmlns=\"").append(namespace).append("\">");
    xml.openElements.push(root);
    return xml;
  }

  /// Starts a document of settings, which has no `encoding-type` for a client to fall back on.
  public static XmlWriter settings(String root) {
    var xml = document(root);
    xml.replaceForbidden = true;
    return xml;
  }

  /// Starts an error document, which has no namespace.
  public static XmlWriter error() {
    var xml = plainDocument("Error");
    xml.replaceForbidden = true;
    return xml;
  }

  /// Starts a document without a namespace.
  public static XmlWriter plainDocument(String root) {
    return new XmlWriter().open(root);
  }

  public XmlWriter open(String element) {
    text.append('<').append(element).append('>');
    openElements.push(element);
    return this;
  }

  public XmlWriter close() {
    text.append("</").append(openElements.pop()).append('>');
    return this;
  }

  /// Adds a text element unless the value is null.
  public XmlWriter put(String element, @Nullable Object value) {
    if (value != null) {
      text.append('<').append(element).append('>');
      escape(value instanceof Instant instant ? TIME.format(instant) : value.toString());
      text.append("</").append(element).append('>');
    }
    return this;
  }

  /// Adds text to the current element.
  public XmlWriter text(String value) {
    escape(value);
    return this;
  }

  /// Opens an element with an `xsi:type` attribute.
  public XmlWriter openTyped(String element, String type) {
    text.append('<')
        .append(element)
        .append(" xmlns:xsi=\"http://www.w3.org/2001/XMLSchema-instance\" xsi:type=\"")
        .append(type)
        .append("\">");
    openElements.push(element);
    return this;
  }

  private void escape(String value) {
    for (int i = 0; i < value.length(); i++) {
      char c = value.charAt(i);
      switch (c) {
        case '&' -> text.append("&amp;");
        case '<' -> text.append("&lt;");
        case '>' -> text.append("&gt;");
        case '"' -> text.append("&quot;");
        default -> {
          if (replaceForbidden && isForbidden(c)) {
            text.append('\uFFFD');
          } else if (c < ' ' || c == 0x7f || c == 0xfffe || c == 0xffff) {
            text.append("&#").append((int) c).append(';');
          } else {
            text.append(c);
          }
        }
      }
    }
  }

  static boolean isForbidden(int c) {
    return (c < ' ' && c != '\t' && c != '\n' && c != '\r') || c >= 0xfffe;
  }

  @Override
  public String toString() {
    return PROLOGUE + body();
  }

  /// Returns the document without its XML declaration, closing any open elements.
  public String body() {
    var document = new StringBuilder(text);
    openElements.forEach(element -> document.append("</").append(element).append('>'));
    return document.toString();
  }
}
