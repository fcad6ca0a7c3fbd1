package io.ssyncd.source.nft;

import static io.ssyncd.source.nft.FieldType.ETHER_ADDR;
import static io.ssyncd.source.nft.FieldType.INET_PROTO;
import static io.ssyncd.source.nft.FieldType.INET_SERVICE;
import static io.ssyncd.source.nft.FieldType.IPV4_ADDR;
import static io.ssyncd.source.nft.FieldType.IPV6_ADDR;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.session.Bytes;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class ConnectionToNftKeyMapperTest {
  private static final Flow FLOW =
      new Flow(
          Bytes.of((byte) 10, (byte) 1, (byte) 0, (byte) 7),
          Bytes.of((byte) 10, (byte) 2, (byte) 0, (byte) 9),
          6,
          40_000,
          80);

  private static Stream<String> keys(FieldType... fields) {
    FieldTypes type = new FieldTypes(List.of(fields));
    return ConnectionToNftKeyMapper.possibleMapKeysForConnection(type, FLOW).stream()
        .map(type::text);
  }

  @Test
  void mapKeyListsClientAddressFirstAndServiceAddressSecond() {
    assertThat(keys(IPV4_ADDR)).containsExactly("10.1.0.7");
    assertThat(keys(IPV4_ADDR, IPV4_ADDR)).containsExactly("10.1.0.7 . 10.2.0.9");
    assertThat(keys(IPV4_ADDR, INET_PROTO)).containsExactly("10.1.0.7 . 6");
  }

  @Test
  void derivesMapKeysFromBothSourceAndDestinationPort() {
    assertThat(keys(IPV4_ADDR, INET_SERVICE)).containsExactly("10.1.0.7 . 40000", "10.1.0.7 . 80");
    assertThat(keys(IPV4_ADDR, INET_SERVICE, INET_SERVICE))
        .containsExactly("10.1.0.7 . 40000 . 80", "10.1.0.7 . 80 . 40000");
  }

  @Test
  void returnsNoKeysForIncompatibleKeyType() {
    assertThat(keys(IPV6_ADDR)).isEmpty();
    assertThat(keys(IPV4_ADDR, ETHER_ADDR)).isEmpty();
    assertThat(keys(INET_SERVICE)).isEmpty();
  }
}
