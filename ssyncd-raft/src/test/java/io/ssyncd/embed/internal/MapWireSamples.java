package io.ssyncd.embed.internal;

import io.ssyncd.embed.internal.MapCommand.Type;
import io.ssyncd.embed.internal.TransactionCommand.Fence;
import io.ssyncd.embed.internal.TransactionCommand.KeyState;
import io.ssyncd.log.Outcome;
import io.ssyncd.session.Bytes;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** The part of {@code WireSamples} that covers replicated maps. The samples must not change. */
public final class MapWireSamples {
  private static final long AT_MS = 1_795_230_816_000L;

  private MapWireSamples() {}

  /**
   * Returns a batch with every operation, and the resulting snapshot and digest, in hexadecimal.
   * Only one entry remains, because the order of entries in a snapshot is unspecified.
   */
  public static Map<String, String> encodings() throws IOException {
    List<MapCommand> commands =
        List.of(
            command(Type.PUT, "kept", "", "first", 0),
            command(Type.PUT_IF_ABSENT, "kept", "", "refused", 0),
            command(Type.REPLACE, "kept", "first", "second", 60_000),
            command(Type.REMOVE_IF_EQUAL, "kept", "first", "", 0),
            command(Type.PUT_IF_ABSENT, "removed", "", "value", 0),
            command(Type.REMOVE, "removed", "", "", 0),
            command(Type.READ, "kept", "", "", 0));
    Bytes batch =
        new MapBatch(
                7, 1, AT_MS, /* sweep= */ true, new MapLimits(10, 4096), History.NONE, commands)
            .encode();
    return encodingsAfter("maps", batch);
  }

  /** Returns the same for leases and transactions. One lease and one entry remain. */
  public static Map<String, String> leaseEncodings() throws IOException {
    Bytes held = Bytes.utf8("held");
    long firstToken = AT_MS * 1000 + 1;
    List<Command> commands =
        List.of(
            new LeaseCommand.Acquire(held, 1, 60_000, 10),
            new LeaseCommand.Acquire(held, 2, 60_000, 10),
            new LeaseCommand.Acquire(Bytes.utf8("released"), 3, 60_000, 10),
            new LeaseCommand.Release(Bytes.utf8("released"), 3),
            new LeaseCommand.Acquire(Bytes.utf8("expired"), 4, 500, 10),
            new LeaseCommand.Expire(7, 1, 500),
            command(Type.PUT, "removed", "", "value", 0),
            new TransactionCommand(
                List.of(new Fence(held, firstToken)),
                List.of(keyState("removed", "value"), keyState("kept", null)),
                List.of(keyState("removed", null), keyState("kept", "moved"))),
            new TransactionCommand(
                List.of(new Fence(held, firstToken - 1)),
                List.of(),
                List.of(keyState("kept", "refused"))));
    History history = new History(Bytes.utf8("0123456789abcdef"), 5);
    return encodingsAfter(
        "leases",
        new MapBatch(7, 1, AT_MS, /* sweep= */ true, new MapLimits(10, 4096), history, commands)
            .encode());
  }

  /** Returns the same for a checkpoint of a holder's silence, which shortens its lease. */
  public static Map<String, String> checkpointEncodings() throws IOException {
    List<Command> commands =
        List.of(
            new LeaseCommand.Acquire(Bytes.utf8("held"), 1, 60_000, 10),
            new LeaseCommand.Expire(7, 1, 20_000));
    History history = new History(Bytes.utf8("0123456789abcdef"), 5);
    return encodingsAfter(
        "checkpoint",
        new MapBatch(7, 1, AT_MS, /* sweep= */ true, new MapLimits(10, 4096), history, commands)
            .encode());
  }

  private static KeyState keyState(String key, @Nullable String value) {
    return new KeyState(
        Bytes.utf8("flags"), Bytes.utf8(key), value == null ? null : Bytes.utf8(value));
  }

  private static Map<String, String> encodingsAfter(String name, Bytes batch) throws IOException {
    MapService service = new MapService(state -> {});
    Outcome outcome = service.apply(1, batch.toArray());
    if (outcome != Outcome.APPLIED) {
      throw new AssertionError("the outcome of the map batch is " + outcome);
    }
    ByteArrayOutputStream snapshot = new ByteArrayOutputStream();
    service.writeSnapshot(snapshot);

    HexFormat hex = HexFormat.of();
    Map<String, String> encodings = new TreeMap<>();
    encodings.put(name + "-code", hex.toHexDigits((byte) service.code()));
    encodings.put(name + "-batch", batch.hex());
    encodings.put(name + "-digest", hex.toHexDigits(service.stateDigest()));
    encodings.put(name + "-snapshot", hex.formatHex(snapshot.toByteArray()));
    return encodings;
  }

  private static MapCommand command(
      Type type, String key, String expected, String value, long ttlMs) {
    return new MapCommand(
        type, Bytes.utf8("flags"), Bytes.utf8(key), Bytes.utf8(expected), Bytes.utf8(value), ttlMs);
  }
}
