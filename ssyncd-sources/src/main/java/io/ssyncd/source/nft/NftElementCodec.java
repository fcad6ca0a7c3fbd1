package io.ssyncd.source.nft;

import io.ssyncd.session.Bytes;
import java.nio.ByteBuffer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Encodes and decodes map elements in netlink messages ({@code enum nft_set_elem_attributes} in
 * nf_tables.h).
 */
final class NftElementCodec {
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

  private NftElementCodec() {}

  /**
   * Passes each element of a message to the consumer.
   *
   * @param listedAtMs when the kernel created the message; remaining lifetimes count from this time
   */
  static void readElements(NetlinkAttributes message, long listedAtMs, Consumer<Element> consumer) {
    if (!message.advanceTo(LIST)) {
      return;
    }
    NetlinkAttributes items = message.nestedAttributes();
    while (items.next()) {
      Element element = readElement(items.nestedAttributes(), listedAtMs);
      if (element != null) {
        consumer.accept(element);
      }
    }
  }

  /**
   * Decodes one element. Returns null for elements that are not replicated: the map's default
   * element ({@code *}), and any element with a rate limit, quota or connection limit.
   */
  private static @Nullable Element readElement(NetlinkAttributes from, long listedAtMs) {
    Bytes key = null;
    Bytes data = Bytes.EMPTY;
    long timeoutMs = 0;
    long endMs = 0;
    boolean limit = false;
    while (from.next()) {
      switch (from.type()) {
        case KEY -> key = readValue(from.nestedAttributes());
        case DATA -> data = readValue(from.nestedAttributes());
        case TIMEOUT -> timeoutMs = from.readNumber();
        case EXPIRES -> endMs = listedAtMs + from.readNumber();
        case EXPRESSION ->
            limit |= NftElementLimits.nameIfLimitsTraffic(from.nestedAttributes()).isPresent();
        case EXPRESSIONS ->
            limit |=
                NftElementLimits.findTrafficLimitExpression(from.nestedAttributes()).isPresent();
        default -> {
          // Ignore all remaining attributes of the element, such as its comment, because they are
          // not replicated.
        }
      }
    }
    return key == null || limit ? null : new Element(key, data, timeoutMs, endMs);
  }

  /** Returns the bytes of a data attribute, or empty bytes if the attribute is a verdict. */
  private static Bytes readValue(NetlinkAttributes data) {
    return data.next() && data.type() == VALUE ? data.readBytes() : Bytes.EMPTY;
  }

  /** Appends an element that consists only of its key, for a lookup or a deletion. */
  static void appendKeyOnlyElement(NetlinkRequestBuilder out, Bytes key) {
    int item = out.beginNested(ITEM);
    writeNestedValueAttribute(out, KEY, key);
    out.endNested(item);
  }

  /**
   * Appends a complete element to the request.
   *
   * @param remainingMs the remaining lifetime, or 0 to use the map's default
   */
  static void appendCompleteElement(NetlinkRequestBuilder out, Element element, long remainingMs) {
    int item = out.beginNested(ITEM);
    writeNestedValueAttribute(out, KEY, element.key());
    if (element.data().length() > 0) {
      writeNestedValueAttribute(out, DATA, element.data());
    }
    if (element.timeoutMs() > 0) {
      out.putLong(TIMEOUT, element.timeoutMs());
    }
    if (remainingMs > 0) {
      out.putLong(EXPIRES, remainingMs);
    }
    out.endNested(item);
  }

  private static void writeNestedValueAttribute(NetlinkRequestBuilder out, int type, Bytes value) {
    int nest = out.beginNested(type);
    out.putBytes(VALUE, value).endNested(nest);
  }

  /**
   * Returns the key of the element that a netlink error refers to, or null if the error refers to
   * no element.
   *
   * @param sent the requests that were sent
   */
  static @Nullable Bytes findRejectedKey(ByteBuffer sent, NetlinkMessages error) {
    NetlinkMessages requests = new NetlinkMessages(sent);
    while (requests.next()) {
      if (requests.sequence() == error.sequence()) {
        int offset = requests.position() + error.rejectedAttributeOffset();
        NetlinkAttributes attributes = requests.attributes();
        return attributes.advanceTo(LIST)
            ? findKeyOfElementAtOffset(attributes.nestedAttributes(), offset)
            : null;
      }
    }
    return null;
  }

  private static @Nullable Bytes findKeyOfElementAtOffset(NetlinkAttributes items, int offset) {
    while (items.next()) {
      if (items.position() == offset) {
        Element element = readElement(items.nestedAttributes(), 0);
        return element == null ? null : element.key();
      }
    }
    return null;
  }
}
