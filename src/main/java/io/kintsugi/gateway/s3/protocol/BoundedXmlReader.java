package io.kintsugi.gateway.s3.protocol;

import java.io.ByteArrayInputStream;
import javax.xml.stream.XMLInputFactory;
import javax.xml.stream.XMLStreamException;
import javax.xml.stream.XMLStreamReader;
import javax.xml.stream.util.StreamReaderDelegate;

/// Reads an XML request document and stops as soon as it exceeds a limit, with MalformedXML. DTDs
/// and external entities are rejected.
///
/// The JDK's parser takes quadratic time for the namespace declarations of one tag, and returns
/// only at the end of the tag. The input is therefore cut off if one event takes too much of it.
final class BoundedXmlReader extends StreamReaderDelegate {
  private static final int MAX_DEPTH = 8;
  private static final int MAX_ATTRIBUTES = 16;

  /// Includes what the parser reads ahead, so a tag or text can have at least half as much.
  static final int MAX_EVENT_BYTES = 32 * 1024;

  private static final XMLInputFactory FACTORY = createFactory();

  private static final class MeteredInput extends ByteArrayInputStream {
    private final int maxEventBytes;
    private int eventStart;

    MeteredInput(byte[] document, int maxEventBytes) {
      super(document);
      this.maxEventBytes = maxEventBytes;
    }

    void startEvent() {
      eventStart = pos;
    }

    @Override
    public synchronized int read(byte[] bytes, int offset, int length) {
      if (pos - eventStart > maxEventBytes) {
        throw XmlElement.malformed("A tag or text of the document is too long.");
      }
      return super.read(bytes, offset, length);
    }
  }

  private final MeteredInput input;
  private int remainingNodes;
  private int depth;

  /// @param maxNodes the limit for elements, comments and processing instructions
  BoundedXmlReader(byte[] document, int maxNodes, int maxEventBytes) throws XMLStreamException {
    input = new MeteredInput(document, maxEventBytes);
    remainingNodes = maxNodes;
    setParent(FACTORY.createXMLStreamReader(input));
  }

  private static XMLInputFactory createFactory() {
    var factory = XMLInputFactory.newDefaultFactory();
    factory.setProperty(XMLInputFactory.SUPPORT_DTD, false);
    factory.setProperty(XMLInputFactory.IS_SUPPORTING_EXTERNAL_ENTITIES, false);
    factory.setProperty(XMLInputFactory.IS_COALESCING, true);
    return factory;
  }

  @Override
  public int next() throws XMLStreamException {
    input.startEvent();
    int event = super.next();
    switch (event) {
      case XMLStreamReader.START_ELEMENT -> {
        require(++depth <= MAX_DEPTH, "The document is nested too deeply.");
        require(
            getAttributeCount() + getNamespaceCount() <= MAX_ATTRIBUTES,
            "An element has too many attributes.");
        countNode();
      }
      case XMLStreamReader.END_ELEMENT -> depth--;
      case XMLStreamReader.COMMENT, XMLStreamReader.PROCESSING_INSTRUCTION -> countNode();
      case XMLStreamReader.DTD -> throw XmlElement.malformed("A DTD is not allowed.");
      default -> {}
    }
    return event;
  }

  private void countNode() {
    require(remainingNodes-- > 0, "The document has too many elements.");
  }

  private static void require(boolean condition, String message) {
    if (!condition) {
      throw XmlElement.malformed(message);
    }
  }
}
