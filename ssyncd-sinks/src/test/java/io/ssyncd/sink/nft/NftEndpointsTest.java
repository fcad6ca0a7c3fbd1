package io.ssyncd.sink.nft;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.Fields;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.OpaqueRecord;
import io.ssyncd.source.nft.FieldType;
import io.ssyncd.source.nft.FieldTypes;
import io.ssyncd.source.nft.MapGlobs;
import io.ssyncd.source.nft.NftConfig;
import io.ssyncd.source.nft.NftEntry;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/**
 * Tests how the key, backend and remaining time of an nftables record are displayed to operators.
 */
class NftEndpointsTest {
  private static final FieldTypes TWO_ADDRESSES_AND_PORT =
      new FieldTypes(List.of(FieldType.IPV4_ADDR, FieldType.IPV4_ADDR, FieldType.INET_SERVICE));
  private static final Bytes KEY = Bytes.of(new byte[] {10, 0, 0, 1, 10, 0, 0, 9, 0, 80, 0, 0});

  private final NftEndpoints kind =
      new NftEndpoints(
          new NftConfig(
              new MapGlobs(List.of()), Duration.ofSeconds(1), 10, false, Map.of(), Map.of()),
          List.of());

  private static OpaqueRecord record(FieldTypes dataType, Bytes data, long usedMs) {
    return new NftEntry("ip s m", TWO_ADDRESSES_AND_PORT, KEY, dataType, data, 60_000, usedMs)
        .toRecord();
  }

  @Test
  void describesBothAddressesWhenMapKeyContainsTwoAddresses() {
    Fields identity = kind.identityOf(record(FieldTypes.NONE, Bytes.EMPTY, 0).key());
    assertThat(identity)
        .isEqualTo(
            Fields.of(
                "key",
                "10.0.0.1 . 10.0.0.9 . 80",
                "address",
                "10.0.0.1",
                "otherAddress",
                "10.0.0.9"));
  }

  @Test
  void describesElementWithBackendAndRemainingTime() {
    // The texts use the system clock, so they allow for a slow host.
    long now = System.currentTimeMillis();
    OpaqueRecord marked = record(NftSinkFixture.MARK, NftSinkFixture.mark(0x200), now - 30_100);
    assertThat(kind.valuesOf(marked).text("text")).matches("-> 0x200, [12][0-9] s left");
    assertThat(kind.targetOf(marked)).isEqualTo(Fields.of("data", "0x200"));

    OpaqueRecord ofSet = record(FieldTypes.NONE, Bytes.EMPTY, now - 90_050);
    assertThat(kind.valuesOf(ofSet).text("text")).matches("expired [34][0-9] s ago");
    assertThat(kind.targetOf(ofSet)).isEqualTo(Fields.NONE);
  }
}
