package io.ssyncd.embed.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.log.Outcome;
import io.ssyncd.log.UnsupportedEntryException;
import io.ssyncd.session.Bytes;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;

class MapServiceTest {
  private static final Bytes MAP = Bytes.utf8("m");
  private static final Bytes KEY = Bytes.utf8("k");

  private final MapService service = new MapService(state -> {});

  private static MapCommand command(MapCommand.Type type, String value, long ttlMs) {
    return new MapCommand(type, MAP, KEY, Bytes.EMPTY, Bytes.utf8(value), ttlMs);
  }

  private static byte[] batch(long writer, long sequence, long nowMs, MapCommand... commands) {
    return new MapBatch(
            writer,
            sequence,
            nowMs,
            commands.length == 0,
            new MapLimits(1, 4096),
            History.NONE,
            List.of(commands))
        .encode()
        .toArray();
  }

  private byte[] snapshot() throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    service.writeSnapshot(bytes);
    return bytes.toByteArray();
  }

  private String value() {
    return service.state().entries(MAP).get(KEY).value().text();
  }

  @Test
  void ignoresRepeatedAndOvertakenBatchesEvenAfterASnapshot() throws IOException {
    byte[] repeated = batch(1, 2, 0, command(MapCommand.Type.PUT, "old", 0));
    service.apply(1, repeated);
    service.apply(2, batch(2, 1, 0, command(MapCommand.Type.PUT, "new", 0)));
    long digest = service.stateDigest();
    service.readSnapshot(new ByteArrayInputStream(snapshot()));

    assertThat(service.apply(3, repeated)).isEqualTo(Outcome.DUPLICATE);
    assertThat(service.apply(4, batch(1, 1, 0, command(MapCommand.Type.REMOVE, "", 0))))
        .isEqualTo(Outcome.DUPLICATE);
    assertThat(value()).isEqualTo("new");
    assertThat(service.stateDigest()).isEqualTo(digest);
  }

  @Test
  void expiresByTheTimeInTheLog() {
    service.apply(1, batch(1, 1, 1000, command(MapCommand.Type.PUT, "a", 50)));
    service.apply(2, batch(1, 2, 1049, command(MapCommand.Type.PUT_IF_ABSENT, "b", 50)));
    assertThat(value()).isEqualTo("a");
    service.apply(3, batch(1, 3, 1050, command(MapCommand.Type.PUT_IF_ABSENT, "c", 50)));
    assertThat(value()).isEqualTo("c");
    service.apply(4, batch(1, 4, 1060, command(MapCommand.Type.PUT, "d", 500)));
    service.apply(5, batch(1, 5, 1559));
    assertThat(value()).isEqualTo("d");
    service.apply(6, batch(1, 6, 1560));

    assertThat(service.state().bytes()).isZero();
    assertThat(service.stateDigest()).isZero();
  }

  @Test
  void enforcesTheLimitWithinABatch() {
    MapCommand other = new MapCommand(MapCommand.Type.PUT, MAP, MAP, Bytes.EMPTY, Bytes.EMPTY, 0);
    service.apply(1, batch(1, 1, 0, command(MapCommand.Type.PUT, "a", 0), other));

    assertThat(service.state().receipt(1).results().hex()).isEqualTo("0002");
    assertThat(service.state().entries(MAP)).containsOnlyKeys(KEY);
  }

  @Test
  void keepsTheStoredFormatAndRejectsOthers() throws IOException {
    byte[] entry = batch(7, 8, 9, command(MapCommand.Type.PUT, "v", 1));
    service.apply(1, entry);
    String writerAndSequence = "00000000000000070000000000000008";

    assertThat(Bytes.of(entry).hex())
        .isEqualTo(
            "01"
                + writerAndSequence
                + "000000000000000900000000010000000000001000"
                + "0100016d00016b00000001760000000000000001");
    assertThat(Bytes.of(snapshot()).hex())
        .isEqualTo(
            "0200000001"
                + writerAndSequence
                + "000100"
                + "0000000100016d00016b000176000000000000000a"
                + "0000"
                + "0".repeat(2 * (2 * Long.BYTES + 2 * Integer.BYTES)));
    assertThat(service.apply(2, Arrays.copyOf(entry, entry.length - 1)))
        .isEqualTo(Outcome.MALFORMED);
    assertThatThrownBy(() -> service.apply(3, new byte[] {3}))
        .isInstanceOf(UnsupportedEntryException.class);
    assertThatThrownBy(() -> service.readSnapshot(new ByteArrayInputStream(new byte[] {3})))
        .hasMessageContaining("upgraded");
    assertThat(value()).isEqualTo("v");
  }
}
