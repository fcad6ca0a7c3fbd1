package io.ssyncd.source.nft;

import io.ssyncd.session.Bytes;
import java.nio.ByteBuffer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Encodes and decodes map elements in netlink messages ({@code enum nft_set_elem_attributes} in
 * nf_tables.h).
 */
final class Elements {
  static final int TABLE = 1;
  static final int MAP = 2;

  /** The message attribute that contains the list of elements. */
  static final int LIST = 3;

  private static final int ITEM = 1;
  private static final int KEY = 1;
  private static final int DATA = 2;
  private static final int TIMEOUT = 4;
  private static final int EXPIRES = 5;
  private static final int EXPRESSION = 7;
  private static final int EXPRESSIONS = 11;
  private static final int VALUE = 1;

  private Elements() {}

  /**
   * Passes each element of a message to the consumer.
   *
   * @param madeMs when the kernel created the message; remaining lifetimes count from this time
   */
  static void read(Attributes message, long madeMs, Consumer<Element> each) {
    if (!message.find(LIST)) {
      return;
    }
    Attributes items = message.inner();
    while (items.next()) {
      Element element = read(items.inner(), madeMs);
      if (element != null) {
        each.accept(element);
      }
    }
  }

  /**
   * Decodes one element. Returns null for the catch-all element and for an element with a limit,
   * which are not replicated.
   */
  private static @Nullable Element read(Attributes from, long madeMs) {
    Bytes key = null;
    Bytes data = Bytes.EMPTY;
    long timeoutMs = 0;
    long endMs = 0;
    boolean limit = false;
    while (from.next()) {
      switch (from.type()) {
        case KEY -> key = value(from.inner());
        case DATA -> data = value(from.inner());
        case TIMEOUT -> timeoutMs = from.number();
        case EXPIRES -> endMs = madeMs + from.number();
        case EXPRESSION -> limit |= Limit.ofOne(from.inner()).isPresent();
        case EXPRESSIONS -> limit |= Limit.of(from.inner()).isPresent();
        default -> {
          // Other attributes, such as comments, are not replicated.
        }
      }
    }
    return key == null || limit ? null : new Element(key, data, timeoutMs, endMs);
  }

  /** Returns the bytes of a data attribute, or empty bytes if the attribute is a verdict. */
  private static Bytes value(Attributes data) {
    return data.next() && data.type() == VALUE ? data.bytes() : Bytes.EMPTY;
  }

  /** Appends an element that consists only of its key, for a lookup or a deletion. */
  static void write(Requests out, Bytes key) {
    int item = out.open(ITEM);
    write(out, KEY, key);
    out.close(item);
  }

  /**
   * Appends a complete element to the request.
   *
   * @param leftMs the remaining lifetime, or 0 to use the map's default
   */
  static void write(Requests out, Element element, long leftMs) {
    int item = out.open(ITEM);
    write(out, KEY, element.key());
    if (element.data().length() > 0) {
      write(out, DATA, element.data());
    }
    if (element.timeoutMs() > 0) {
      out.number(TIMEOUT, element.timeoutMs());
    }
    if (leftMs > 0) {
      out.number(EXPIRES, leftMs);
    }
    out.close(item);
  }

  private static void write(Requests out, int type, Bytes value) {
    int nest = out.open(type);
    out.bytes(VALUE, value).close(nest);
  }

  /**
   * Returns the key of the element that a netlink error refers to, or null if the error refers to
   * no element.
   *
   * @param sent the requests that were sent
   */
  static @Nullable Bytes key(ByteBuffer sent, Messages error) {
    Messages requests = new Messages(sent);
    while (requests.next()) {
      if (requests.sequence() == error.sequence()) {
        int offset = requests.position() + error.errorOffset();
        Attributes attributes = requests.attributes();
        return attributes.find(LIST) ? key(attributes.inner(), offset) : null;
      }
    }
    return null;
  }

  private static @Nullable Bytes key(Attributes items, int offset) {
    while (items.next()) {
      if (items.position() == offset) {
        Element element = read(items.inner(), 0);
        return element == null ? null : element.key();
      }
    }
    return null;
  }
}
