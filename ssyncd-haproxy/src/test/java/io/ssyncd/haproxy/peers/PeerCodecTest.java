package io.ssyncd.haproxy.peers;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.session.Bytes;
import io.ssyncd.session.OpaqueRecord;
import java.nio.ByteBuffer;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class PeerCodecTest {
  private static DecodedStream decode(String hex) {
    return new DecodedStream(HexFormat.of().parseHex(hex), 7);
  }

  @Test
  void decodesMessagesOfHaproxy() {
    List<OpaqueRecord> records = decode(DecodedStream.SAMPLE).records;

    assertThat(records)
        .extracting(record -> StickEntryCodec.decode(record, null).describeData())
        .containsExactly("server=a", "server=a", "gpt=0,4000000000 gpc=0,4 gpc_rate(10000)=0,4");
    assertThat(records)
        .extracting(record -> DecodedStream.NOW_MS - record.usedMs())
        .containsExactly(0L, 213L, 208L);
  }

  @Test
  void keepsTheStoredFormat() {
    OpaqueRecord record = decode(DecodedStream.SAMPLE).records.get(0);

    assertThat(record.key().key().hex()).isEqualTo("06616c696365");
    assertThat(record.value().hex()).isEqualTo("000c010621f1f1fe00f0971c016100");
  }

  @Test
  void repeatsTheDefinitionAndNamesTheServerInSlotOneWithoutItsPosition() {
    OpaqueRecord record = decode(DecodedStream.SHOP + "0a810701780503800161").records.get(0);

    assertThat(HexFormat.of().formatHex(DecodedStream.encode(StickEntryCodec.decode(record, null))))
        .isEqualTo(DecodedStream.SHOP + "0a850f00000000000003e801780003010161");
  }

  /** The lengths of the name and of its field each need a second byte from 240 on. */
  @ParameterizedTest
  @ValueSource(ints = {237, 238, 239, 240, StickEntryCodec.MAX_SERVER_BYTES})
  void encodesALongServerName(int length) {
    StickEntry sample = StickEntryCodec.decode(decode(DecodedStream.SAMPLE).records.get(0), null);
    Bytes server = Bytes.utf8("s".repeat(length));
    StickEntry entry = new StickEntry(sample.key(), sample.layout(), 0, server, sample.values);

    DecodedStream echo = new DecodedStream(DecodedStream.encode(entry), 7);

    assertThat(echo.error).isEmpty();
    assertThat(StickEntryCodec.decode(echo.records.get(0), null).server()).isEqualTo(server);
  }

  @Test
  void reportsAnEntryWhoseServerWasNeverSpelledOut() {
    DecodedStream stream = decode(DecodedStream.SHOP + "0a8009000000070178010102");

    assertThat(stream.error).isEmpty();
    assertThat(stream.otherMessages).endsWith(7);
    assertThat(StickEntryCodec.decode(stream.records.get(0), null).hasServer()).isFalse();
  }

  @Test
  void skipsUnknownMessagesAndDataTypes() {
    ByteBuffer bits = ByteBuffer.allocate(5);
    Varint.write((1L << 28) | (1L << DataType.GPC0.bit), bits);
    String definition = "0a820d0101740204" + HexFormat.of().formatHex(bits.array()) + "001c05";
    DecodedStream stream = decode("0509" + "0a9f02ffff" + definition + "0a8106000000010709");

    assertThat(StickEntryCodec.decode(stream.records.get(0), null).describeData())
        .isEqualTo("gpc0=7");
  }

  @ParameterizedTest
  @CsvSource({
    "0a810701780103810161, a dictionary slot is 129",
    "0a810801780102020161ff, slot 2 has no valid server name",
    "0a81022178, length is 33",
    "0a81020178, shorter than its contents",
    "0a820703017409040000, key type 9 is unknown",
    "0a820702017404040000, changed its definition",
    "0a820703011b04040000, not printable",
    "0a8301070a8100, undefined table",
    "0a80ffffffffffffffffffffff, more than 64 bits",
    "0101, HAProxy rejected"
  })
  void rejectsMalformedMessage(String hex, String cause) {
    DecodedStream stream = decode(DecodedStream.SHOP + hex);

    assertThat(stream.error).contains(cause);
    assertThat(stream.records).isEmpty();
  }

  @Test
  @Tag("haproxy")
  void survivesRandomDamage() {
    long seed = Long.getLong("ssyncd.seed", 37);
    System.out.println("PeerCodecTest seed " + seed);
    Random random = new Random(seed);
    for (int round = 0; round < 3000; round++) {
      byte[] stream = HexFormat.of().parseHex(DecodedStream.SAMPLE);
      for (int changes = random.nextInt(4); changes >= 0; changes--) {
        stream[random.nextInt(stream.length)] = (byte) random.nextInt();
      }
      DecodedStream.checkInvariants(stream);
    }
  }
}
