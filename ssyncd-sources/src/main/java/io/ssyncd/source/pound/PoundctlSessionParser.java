package io.ssyncd.source.pound;

import io.ssyncd.session.Bytes;
import java.io.IOException;
import java.io.InputStream;
import javax.xml.stream.XMLInputFactory;
import javax.xml.stream.XMLStreamConstants;
import javax.xml.stream.XMLStreamException;
import javax.xml.stream.XMLStreamReader;

/**
 * Parses the output of {@code poundctl -X} (Pound 2.8a.15): listeners, their services, and each
 * service's sessions with their backend index. Services outside of listeners are ignored, because
 * Pound's session protocol cannot address their sessions.
 */
final class PoundctlSessionParser {
  private final XMLStreamReader xml;
  private final Poundctl.Sessions to;
  private long listener = -1;
  private long service = -1;

  private PoundctlSessionParser(XMLStreamReader xml, Poundctl.Sessions to) {
    this.xml = xml;
    this.to = to;
  }

  /**
   * Parses poundctl's entire output and passes each session to {@code sessionConsumer}.
   *
   * @throws IOException if the input is not a session list, or is longer than {@code maxBytes}
   */
  static void read(InputStream from, long maxBytes, Poundctl.Sessions sessionConsumer)
      throws IOException {
    try (PoundctlXmlReader text = new PoundctlXmlReader(from, maxBytes)) {
      XMLStreamReader xml = newSecureFactory().createXMLStreamReader(text);
      new PoundctlSessionParser(xml, sessionConsumer).parseDocument();
      xml.close();
    } catch (XMLStreamException e) {
      Throwable cause = e.getNestedException();
      if (cause instanceof IOException io) {
        throw io;
      }
      // Omit the parser's message, because it may quote session keys.
      throw new IOException(
          "the poundctl output is not a valid session list (error on line "
              + e.getLocation().getLineNumber()
              + ")");
    }
  }

  /** Returns a parser factory with DTDs and external entities disabled. */
  private static XMLInputFactory newSecureFactory() {
    XMLInputFactory factory = XMLInputFactory.newDefaultFactory();
    factory.setProperty(XMLInputFactory.SUPPORT_DTD, false);
    factory.setProperty(XMLInputFactory.IS_SUPPORTING_EXTERNAL_ENTITIES, false);
    factory.setProperty(XMLInputFactory.IS_COALESCING, false);
    return factory;
  }

  private void parseDocument() throws XMLStreamException, IOException {
    boolean complete = false;
    while (xml.hasNext()) {
      int event = xml.next();
      if (event == XMLStreamConstants.START_ELEMENT) {
        startElement(xml.getLocalName());
      } else if (event == XMLStreamConstants.DTD || event == XMLStreamConstants.ENTITY_REFERENCE) {
        throw new IOException(
            "the poundctl output contains an XML DTD or entity reference, which is not allowed");
      } else if (event == XMLStreamConstants.END_ELEMENT) {
        complete = xml.getLocalName().equals("pound");
        endElement(xml.getLocalName());
      }
    }
    if (!complete) {
      throw new IOException("the poundctl output is not a complete session list");
    }
  }

  private void startElement(String element) throws IOException {
    switch (element) {
      case "listener" -> listener = longAttribute("index");
      case "service" -> service = longAttribute("index");
      case "session" -> parseSession();
      default -> {
        // Other elements, such as the root, queues and backends, are not needed.
      }
    }
  }

  private void endElement(String element) {
    if (element.equals("listener")) {
      listener = -1;
    } else if (element.equals("service")) {
      service = -1;
    }
  }

  private void parseSession() throws IOException {
    String key = xml.getAttributeValue(null, "key");
    if (service < 0 || key == null) {
      throw new IOException("the poundctl output has a session without a service or a key");
    }
    if (listener >= 0 && !key.isEmpty()) {
      to.session(
          listener,
          service,
          Bytes.of(PoundctlXmlReader.decodeAttributeValue(key)),
          longAttribute("backend"));
    }
  }

  private long longAttribute(String attribute) throws IOException {
    String value = xml.getAttributeValue(null, attribute);
    try {
      return Long.parseLong(String.valueOf(value));
    } catch (NumberFormatException e) {
      throw new IOException(
          "the poundctl output has a <"
              + xml.getLocalName()
              + "> element whose attribute "
              + attribute
              + " is not a number",
          e);
    }
  }
}
