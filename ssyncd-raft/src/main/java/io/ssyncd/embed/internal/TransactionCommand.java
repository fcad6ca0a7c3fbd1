package io.ssyncd.embed.internal;

import io.ssyncd.session.Bytes;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Writes that take effect together if all conditions hold. This is the stored format:
 *
 * <pre>
 * type u8 = 16
 * fences:     n u16, then n times: name | token i64
 * conditions: n u16, then n times: map | key | present u8 | value
 * writes:     the same as conditions
 * </pre>
 *
 * @param writes at most one for each key of a map
 */
public record TransactionCommand(
    List<Fence> fences, List<KeyState> conditions, List<KeyState> writes) implements Command {
  static final int CODE = 16;

  /** Requires that a lease is still held with this token. */
  public record Fence(Bytes name, long token) {}

  /** The value that a key must have, or gets. A null value is an absent entry. */
  public record KeyState(Bytes map, Bytes key, @Nullable Bytes value) {
    public int valueLength() {
      return value == null ? 0 : value.length();
    }
  }

  public int operations() {
    return fences.size() + conditions.size() + writes.size();
  }

  /** Returns the conditions and the writes. */
  public List<KeyState> keys() {
    List<KeyState> all = new ArrayList<>(conditions);
    all.addAll(writes);
    return all;
  }

  @Override
  public int encodedSize() {
    int size = 1 + 3 * Short.BYTES;
    for (Fence fence : fences) {
      size += Short.BYTES + fence.name().length() + Long.BYTES;
    }
    return size + encodedSize(conditions) + encodedSize(writes);
  }

  private static int encodedSize(List<KeyState> states) {
    int size = 0;
    for (KeyState each : states) {
      size += 1 + 3 * Short.BYTES + each.map().length() + each.key().length() + each.valueLength();
    }
    return size;
  }

  @Override
  public void writeTo(ByteBuffer to) {
    to.put((byte) CODE).putChar((char) fences.size());
    for (Fence fence : fences) {
      MapBatch.writeBytes(fence.name(), to);
      to.putLong(fence.token());
    }
    write(conditions, to);
    write(writes, to);
  }

  private static void write(List<KeyState> states, ByteBuffer to) {
    to.putChar((char) states.size());
    for (KeyState each : states) {
      Bytes value = each.value();
      MapBatch.writeBytes(each.map(), to);
      MapBatch.writeBytes(each.key(), to);
      to.put((byte) (value == null ? 0 : 1));
      MapBatch.writeBytes(value == null ? Bytes.EMPTY : value, to);
    }
  }

  static TransactionCommand read(ByteBuffer from) {
    return new TransactionCommand(
        readList(from, in -> new Fence(MapBatch.readBytes(in), in.getLong())),
        readList(from, TransactionCommand::readKeyState),
        readList(from, TransactionCommand::readKeyState));
  }

  private static <T> List<T> readList(ByteBuffer from, Function<ByteBuffer, T> reader) {
    List<T> list = new ArrayList<>();
    for (int count = from.getChar(); count > 0; count--) {
      list.add(reader.apply(from));
    }
    return list;
  }

  private static KeyState readKeyState(ByteBuffer from) {
    Bytes map = MapBatch.readBytes(from);
    Bytes key = MapBatch.readBytes(from);
    boolean present = from.get() != 0;
    Bytes value = MapBatch.readBytes(from);
    return new KeyState(map, key, present ? value : null);
  }
}
