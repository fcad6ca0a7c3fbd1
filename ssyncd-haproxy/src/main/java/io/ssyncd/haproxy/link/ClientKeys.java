package io.ssyncd.haproxy.link;

import static com.google.common.primitives.Bytes.concat;

import io.ssyncd.haproxy.peers.StickEntryCodec;
import io.ssyncd.haproxy.peers.TableLayout;
import io.ssyncd.log.net.IpLiterals;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Kind;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.table.TableView;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Converts an operator's address or key to the key of each stick table, as HAProxy would. */
public final class ClientKeys {
  private static final Pattern INTEGER = Pattern.compile("-?[0-9]{1,10}");
  private static final Pattern HEX = Pattern.compile("(?:[0-9a-fA-F]{2})+");
  private static final byte[] IPV4_MAPPED = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, -1, -1};

  private ClientKeys() {}

  /** Covers the local HAProxy's replicated and summed tables, and all tables that have records. */
  public static List<SessionKey> inAllTables(
      Bytes client, TableView state, @Nullable LocalTables local) {
    Map<Scope, @Nullable TableLayout> layouts = new TreeMap<>();
    if (local != null) {
      local.scopes().forEach(table -> layouts.put(table, local.layout(table)));
      local.summed().scopes().forEach(table -> layouts.put(table, local.summed().layout(table)));
    }
    for (Scope table : state.counts().keySet()) {
      if (table.kind() == Kind.HAPROXY && layouts.get(table) == null) {
        state.records(table).stream()
            .findFirst()
            .flatMap(StickEntryCodec::decodeHeader)
            .ifPresent(header -> layouts.put(table, header.layout()));
      }
    }
    List<SessionKey> keys = new ArrayList<>();
    layouts.forEach(
        (table, layout) -> {
          if (layout != null) {
            inTable(client, table, layout).ifPresent(keys::add);
          }
        });
    return keys;
  }

  /** Returns nothing if the text is no key of the table's type. */
  public static Optional<OpaqueKey> inTable(Bytes client, Scope table, TableLayout layout) {
    return convert(client, layout)
        .filter(key -> key.length < OpaqueKey.MAX_KEY_BYTES)
        .map(key -> concat(new byte[] {(byte) layout.keyType.code}, key))
        .map(key -> new OpaqueKey(table, Bytes.of(key)));
  }

  static Optional<byte[]> convert(Bytes client, TableLayout layout) {
    String text = client.latin1();
    Optional<byte[]> address = IpLiterals.parse(text).map(InetAddress::getAddress);
    return switch (layout.keyType) {
      case IP -> address.filter(bytes -> bytes.length == 4);
      case IPV6 -> address.map(bytes -> bytes.length == 4 ? concat(IPV4_MAPPED, bytes) : bytes);
      case INTEGER ->
          Optional.of(text)
              .filter(INTEGER.asMatchPredicate())
              .map(Long::parseLong)
              .filter(number -> number >= Integer.MIN_VALUE && number < 1L << Integer.SIZE)
              .map(number -> ByteBuffer.allocate(4).putInt(number.intValue()).array());
      // HAProxy truncates a long sample, and pads a short binary one with zeros.
      case STRING ->
          Optional.of(
              Arrays.copyOf(client.toArray(), Math.min(client.length(), layout.keySize - 1)));
      case BINARY ->
          Optional.of(text)
              .filter(HEX.asMatchPredicate())
              .map(HexFormat.of()::parseHex)
              .map(
                  bytes -> Arrays.copyOf(bytes, Math.min(layout.keySize, OpaqueKey.MAX_KEY_BYTES)));
    };
  }
}
