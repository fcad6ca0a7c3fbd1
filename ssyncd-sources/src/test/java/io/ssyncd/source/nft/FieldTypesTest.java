package io.ssyncd.source.nft;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.session.Bytes;
import java.nio.ByteOrder;
import java.util.HexFormat;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests that field types use nft's type codes and names, and the byte layouts of the kernel and of
 * replicated records.
 */
class FieldTypesTest {
  @ParameterizedTest
  @CsvSource({
    "0x7,              ipv4_addr,                0a010007,                         10.1.0.7",
    "0x8,              ipv6_addr,                fd000000000000000000000000010007,"
        + " fd00:0:0:0:0:0:1:7",
    "0x8,              ipv6_addr,                00000000000000000000ffff0a010007, ::ffff:10.1.0.7",
    "0x9,              ether_addr,               0200000a0bff,                    "
        + " 02:00:00:0a:0b:ff",
    "0xc,              inet_proto,               84,                               132",
    "0xd,              inet_service,             ffff,                             65535",
    "0x13,             mark,                     80000201,                         0x80000201",
    "0x1cd,            ipv4_addr . inet_service, 0a01000701bb0000,                 10.1.0.7 . 443",
    "0x9313,           ether_addr . inet_proto . mark, 0200000a0bff00000600000000000201,"
        + " 02:00:00:0a:0b:ff . 6 . 0x201",
  })
  void formatsFieldsInNftSyntax(String code, String name, String hex, String text) {
    FieldTypes types = FieldTypes.of(Integer.decode(code)).orElseThrow();
    assertThat(types).hasToString(name);
    assertThat(types.code()).isEqualTo(Integer.decode(code));
    Bytes bytes = bytes(hex);
    assertThat(types.bytes()).isEqualTo(bytes.length());
    assertThat(types.text(bytes)).isEqualTo(text);
  }

  @Test
  void formatsAValueOfTheWrongLengthInHexadecimal() {
    FieldTypes two = FieldTypes.of(0x1cd).orElseThrow();
    assertThat(two.text(bytes("0a010007"))).isEqualTo("0a010007");
  }

  @Test
  void findsNoFieldTypesForUnsupportedNftTypeCodes() {
    assertThat(FieldTypes.of(0)).contains(FieldTypes.NONE);
    assertThat(FieldTypes.of(0x29)).isEqualTo(Optional.empty());
    assertThat(FieldTypes.of(0x7 << 6 | 0x29)).isEmpty();
    assertThat(FieldTypes.of(0xffffff00)).isEmpty();
  }

  @Test
  void convertsByteOrderOfPacketMarksButNotOfPorts() {
    FieldTypes types = FieldTypes.of(0xd << 6 | 0x13).orElseThrow();
    boolean little = ByteOrder.nativeOrder() == ByteOrder.LITTLE_ENDIAN;
    assertThat(types.swapMarks(bytes("01bb000000000201")))
        .isEqualTo(bytes(little ? "01bb000001020000" : "01bb000000000201"));
  }

  private static Bytes bytes(String hex) {
    return Bytes.of(HexFormat.of().parseHex(hex));
  }
}
