package io.ssyncd.log.atomix;

import com.esotericsoftware.kryo.Kryo;
import com.esotericsoftware.kryo.KryoException;
import com.esotericsoftware.kryo.Registration;
import com.esotericsoftware.kryo.Serializer;
import com.esotericsoftware.kryo.io.Input;
import com.esotericsoftware.kryo.io.Output;
import com.esotericsoftware.kryo.serializers.CollectionSerializer;
import com.esotericsoftware.kryo.serializers.MapSerializer;
import io.atomix.utils.serializer.serializers.ArraysAsListSerializer;
import io.atomix.utils.serializer.serializers.ImmutableListSerializer;
import io.atomix.utils.serializer.serializers.ImmutableMapSerializer;
import io.atomix.utils.serializer.serializers.ImmutableSetSerializer;
import java.util.Set;

/**
 * One message while it is read. Kryo takes memory for as many elements as a length says, and misses
 * them afterwards; here a length has to fit into what is left of the message first. Each element
 * takes a byte at least, so all lengths of a message together are no more than it has bytes.
 */
final class MessageInput extends Input {
  /** Raft's own messages go to 8. */
  private static final int MOST_NESTED = 32;

  /** What begins with its length as Kryo writes one; arrays do as well. */
  private static final Set<Class<?>> COUNTED =
      Set.of(CollectionSerializer.class, MapSerializer.class, ArraysAsListSerializer.class);

  /** What begins with its length in four bytes. */
  private static final Set<Class<?>> COUNTED_IN_FOUR =
      Set.of(
          ImmutableListSerializer.class,
          ImmutableSetSerializer.class,
          ImmutableMapSerializer.class);

  /** Messages number their types: none is looked for by a name. */
  private static final ClassLoader NAMES =
      new ClassLoader(null) {
        @Override
        protected Class<?> loadClass(String name, boolean resolve) {
          throw new KryoException(
              "the Raft message identifies a type by name, but only numeric type IDs are allowed");
        }
      };

  private long room;

  MessageInput(byte[] message) {
    super(message);
    room = message.length;
  }

  /**
   * Makes a Kryo look at lengths first. It can read from such an input only.
   *
   * @param types how many numbers of types to go through
   */
  static Kryo guard(Kryo kryo, int types) {
    kryo.setMaxDepth(MOST_NESTED);
    kryo.setClassLoader(NAMES);
    for (int id = 0; id < types; id++) {
      Registration type = kryo.getRegistration(id);
      if (type == null) {
        continue;
      }
      Serializer<?> serializer = type.getSerializer();
      boolean inFour = COUNTED_IN_FOUR.contains(serializer.getClass());
      if (inFour || type.getType().isArray() || COUNTED.contains(serializer.getClass())) {
        type.setSerializer(new Counted<>(serializer, inFour));
      }
    }
    return kryo;
  }

  private void need(long elements) {
    room = Math.min(room, limit - position);
    if (elements < 0 || elements > room) {
      throw new KryoException(
          "the Raft message declares a length of "
              + elements
              + ", but only "
              + room
              + " bytes remain");
    }
    room -= elements;
  }

  /** Looks at the length that comes next, and leaves it to be read. */
  private void lookAhead(boolean inFour) {
    int start = position;
    int length = inFour ? readInt() : readVarInt(true);
    // Arrays write one more than they have elements, and 0 for none at all.
    need(length == 0 ? 0 : length - 1L);
    position = start;
  }

  @Override
  public String readString() {
    // Six bits of a length, and whether there are more; without the first bit there is no length.
    if (position < limit && (buffer[position] & 0xc0) == 0xc0) {
      int start = position++;
      need(((long) readVarInt(true) << 6) - 1); // one more than there are characters
      position = start;
    }
    return super.readString();
  }

  /** Reads what begins with a length, once that fits. */
  private static final class Counted<T> extends Serializer<T> {
    private final Serializer<T> serializer;
    private final boolean inFour;

    Counted(Serializer<T> serializer, boolean inFour) {
      super(serializer.getAcceptsNull(), serializer.isImmutable());
      this.serializer = serializer;
      this.inFour = inFour;
    }

    @Override
    public T read(Kryo kryo, Input input, Class<T> type) {
      ((MessageInput) input).lookAhead(inFour);
      return serializer.read(kryo, input, type);
    }

    @Override
    public void write(Kryo kryo, Output output, T object) {
      serializer.write(kryo, output, object);
    }

    @Override
    @SuppressWarnings("rawtypes")
    public void setGenerics(Kryo kryo, Class[] generics) {
      serializer.setGenerics(kryo, generics);
    }
  }
}
