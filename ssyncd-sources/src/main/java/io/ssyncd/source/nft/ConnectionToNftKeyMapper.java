package io.ssyncd.source.nft;

import io.ssyncd.session.Bytes;
import java.nio.ByteBuffer;
import java.util.LinkedHashSet;
import java.util.Set;

/** Derives the keys under which nftables rules may have stored a new connection in a map. */
final class ConnectionToNftKeyMapper {
  private ConnectionToNftKeyMapper() {}

  /**
   * Returns the keys under which an nftables map may have stored the connection. A key's first
   * address field is assumed to hold the source address, and its second the destination address. A
   * port field may hold either the source or the destination port, so one key is returned for each
   * case.
   *
   * @param keyType the map's key type
   * @return an empty set if no key of that type can be built from a connection, or if the type is
   *     for the other IP version
   */
  static Set<Bytes> possibleMapKeysForConnection(FieldTypes keyType, Flow flow) {
    Set<Bytes> keys = new LinkedHashSet<>();
    addKeyForConnection(keyType, flow, flow.sourcePort(), flow.destinationPort(), keys);
    if (keyType.fields().contains(FieldType.INET_SERVICE)) {
      addKeyForConnection(keyType, flow, flow.destinationPort(), flow.sourcePort(), keys);
    }
    return keys;
  }

  private static void addKeyForConnection(
      FieldTypes keyType, Flow flow, int firstPortInKey, int secondPortInKey, Set<Bytes> to) {
    ByteBuffer key = ByteBuffer.allocate(keyType.bytes());
    boolean client = true;
    int nextPort = firstPortInKey;
    for (FieldType field : keyType.fields()) {
      int end = Math.min(key.limit(), key.position() + (field.bytes() + 3 & ~3));
      switch (field) {
        case IPV4_ADDR, IPV6_ADDR -> {
          Bytes address = client ? flow.source() : flow.destination();
          if (address.length() != field.bytes()) {
            return;
          }
          address.writeTo(key);
          client = false;
        }
        case INET_PROTO -> key.put((byte) flow.protocol());
        case INET_SERVICE -> {
          key.putShort((short) nextPort);
          nextPort = secondPortInKey;
        }
        default -> {
          return;
        }
      }
      key.position(end);
    }
    if (!client) {
      to.add(Bytes.of(key.array()));
    }
  }
}
