package io.ssyncd.source.nft;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.session.Bytes;
import io.ssyncd.session.Kind;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.OpaqueRecord;
import io.ssyncd.session.Scope;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/**
 * Tests that the encoding of an nftables element stays stable, because members of other releases
 * must read it.
 */
class NftEntryTest {
  private static final long NOW = 1_700_000_000_000L;
  private static final FieldTypes ADDRESS = new FieldTypes(List.of(FieldType.IPV4_ADDR));
  private static final FieldTypes MARK = new FieldTypes(List.of(FieldType.MARK));
  private static final MapShape CLIENTS = map(ADDRESS, MARK);
  private static final Bytes CLIENT = bytes("0a010007");

  @Test
  void recordEncodingStaysCompatibleWithEarlierReleases() {
    NftEntry entry = NftEntry.of(CLIENTS, element(0x201, 0, NOW + 100_000), NOW);
    OpaqueRecord record = entry.toRecord();
    assertThat(record.key())
        .isEqualTo(
            new OpaqueKey(
                new Scope(Kind.NFT, "inet shop clients"), bytes("00000007" + "0a010007")));
    assertThat(record.value().hex()).isEqualTo("01" + "00000013" + "000000000001d4c0" + "00000201");
    assertThat(record.usedMs()).isEqualTo(NOW - 20_000);
    assertThat(NftEntry.of(record)).contains(entry);
    assertThat(entry.element(CLIENTS)).isEqualTo(element(0x201, 0, NOW + 100_000));
  }

  @Test
  void encodesNftSetElementWithKeyButNoValue() {
    FieldTypes both = new FieldTypes(List.of(FieldType.ETHER_ADDR, FieldType.INET_SERVICE));
    MapShape set = map(both, FieldTypes.NONE);
    Bytes key = bytes("0200000a0bff000001bb0000");
    NftEntry entry = NftEntry.of(set, new Element(key, Bytes.EMPTY, 3_600_000, NOW + 1_000), NOW);
    OpaqueRecord record = entry.toRecord();
    assertThat(((OpaqueKey) record.key()).key().hex()).isEqualTo("0000024d" + key.hex());
    assertThat(record.value().hex()).isEqualTo("01" + "00000000" + "000000000036ee80");
    assertThat(NftEntry.of(record)).contains(entry);
  }

  /** A packet only extends the element's expiry, so the record's value must stay the same. */
  @Test
  void refreshChangesOnlyTheLastUsedTime() {
    OpaqueRecord before = NftEntry.of(CLIENTS, element(1, 0, NOW + 5_000), NOW).toRecord();
    OpaqueRecord after = NftEntry.of(CLIENTS, element(1, 0, NOW + 120_000), NOW).toRecord();
    assertThat(after.value()).isEqualTo(before.value());
    assertThat(after.usedMs() - before.usedMs()).isEqualTo(115_000);
  }

  /**
   * The lifetime is the element's own timeout, or else the map's. If a rule granted a longer time,
   * the remaining time is used.
   */
  @Test
  void recordLifetimeIsTheLongerOfTimeoutAndRemainingTime() {
    assertThat(NftEntry.of(CLIENTS, element(1, 0, NOW + 1), NOW).lifeMs()).isEqualTo(120_000);
    assertThat(NftEntry.of(CLIENTS, element(1, 9_000, NOW + 1), NOW).lifeMs()).isEqualTo(9_000);
    assertThat(NftEntry.of(CLIENTS, element(1, 0, NOW + 200_500), NOW).lifeMs()).isEqualTo(201_000);
    Element longer = NftEntry.of(CLIENTS, element(1, 9_000, NOW + 1), NOW).element(CLIENTS);
    assertThat(longer).isEqualTo(element(1, 9_000, NOW + 1));
  }

  @Test
  void recordsInAnUnknownFormatAreNotDecoded() {
    OpaqueRecord good = NftEntry.of(CLIENTS, element(1, 0, NOW), NOW).toRecord();
    OpaqueKey key = (OpaqueKey) good.key();
    for (String value :
        List.of("", "01", "02" + good.value().hex().substring(2), "01000000290000000000000001")) {
      assertThat(NftEntry.of(new OpaqueRecord(key, NOW, bytes(value)))).isEqualTo(Optional.empty());
    }
    OpaqueKey other = new OpaqueKey(key.scope(), bytes("00000029" + "0a010007"));
    assertThat(NftEntry.of(new OpaqueRecord(other, NOW, good.value()))).isEmpty();
  }

  private static MapShape map(FieldTypes key, FieldTypes data) {
    return new MapShape("inet shop clients", "1.1", key, data, 120_000, 0, Optional.empty(), false);
  }

  private static Element element(int mark, long timeoutMs, long endMs) {
    ByteBuffer data = ByteBuffer.allocate(4).order(ByteOrder.nativeOrder()).putInt(mark);
    return new Element(CLIENT, Bytes.of(data.array()), timeoutMs, endMs);
  }

  private static Bytes bytes(String hex) {
    return Bytes.of(HexFormat.of().parseHex(hex));
  }
}
