package io.ssyncd.log.atomix.codec;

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
 * A Kryo input that protects against forged lengths in a Raft message. Kryo allocates memory for a
 * declared length before it reads the elements. Each element needs at least one byte, so this class
 * rejects a length that exceeds the remaining bytes. It also rejects a message whose declared
 * lengths add up to more than its size.
 */
final class BoundedKryoInput extends Input {
  /** The maximum object nesting depth in a message. Valid Raft messages reach a depth of 8. */
  private static final int MAX_NESTING_DEPTH = 32;

  /**
   * The serializers whose encoding starts with the element count as a variable-length integer.
   * Kryo's encoding of arrays also starts with such a count.
   */
  private static final Set<Class<?>> VARINT_LENGTH_SERIALIZERS =
      Set.of(CollectionSerializer.class, MapSerializer.class, ArraysAsListSerializer.class);

  /** The serializers whose encoding starts with a four-byte element count. */
  private static final Set<Class<?>> INT_LENGTH_SERIALIZERS =
      Set.of(
          ImmutableListSerializer.class,
          ImmutableSetSerializer.class,
          ImmutableMapSerializer.class);

  /**
   * A class loader that rejects every lookup, because valid messages identify types only by numeric
   * ID.
   */
  private static final ClassLoader REJECTING_CLASS_LOADER =
      new ClassLoader(null) {
        @Override
        protected Class<?> loadClass(String name, boolean resolve) {
          throw new KryoException(
              "the Raft message identifies a type by name, but only numeric type IDs are allowed");
        }
      };

  private long remainingBudget;

  BoundedKryoInput(byte[] message) {
    super(message);
    remainingBudget = message.length;
  }

  /**
   * Makes a Kryo instance validate lengths before it allocates memory. The instance can then read
   * only from a {@link BoundedKryoInput}.
   *
   * @param typeIdLimit the exclusive upper bound of the registered type IDs
   */
  static Kryo installLengthPrefixChecks(Kryo kryo, int typeIdLimit) {
    kryo.setMaxDepth(MAX_NESTING_DEPTH);
    kryo.setClassLoader(REJECTING_CLASS_LOADER);
    for (int id = 0; id < typeIdLimit; id++) {
      Registration type = kryo.getRegistration(id);
      if (type == null) {
        continue;
      }
      Serializer<?> serializer = type.getSerializer();
      boolean fourByteLength = INT_LENGTH_SERIALIZERS.contains(serializer.getClass());
      if (fourByteLength
          || type.getType().isArray()
          || VARINT_LENGTH_SERIALIZERS.contains(serializer.getClass())) {
        type.setSerializer(new LengthCheckingSerializer<>(serializer, fourByteLength));
      }
    }
    return kryo;
  }

  private void validateDeclaredLength(long declaredLength) {
    remainingBudget = Math.min(remainingBudget, limit - position);
    if (declaredLength < 0 || declaredLength > remainingBudget) {
      throw new KryoException(
          "the Raft message declares a length of "
              + declaredLength
              + ", but only "
              + remainingBudget
              + " bytes remain");
    }
    remainingBudget -= declaredLength;
  }

  /** Validates the length prefix at the current position without consuming it. */
  private void validateNextLengthPrefix(boolean isFixedWidthInt) {
    int start = position;
    int length = isFixedWidthInt ? readInt() : readVarInt(true);
    // Kryo encodes an array's length as the element count plus one, and uses 0 for null.
    validateDeclaredLength(length == 0 ? 0 : length - 1L);
    position = start;
  }

  @Override
  public String readString() {
    // Check only strings with a multi-byte length. In the first byte of a Kryo string, bit 0x80
    // means that a length is present, and bit 0x40 that the length continues in further bytes.
    if (position < limit && (buffer[position] & 0xc0) == 0xc0) {
      int start = position++;
      // Check that the string's declared length fits into the message. Kryo stores the character
      // count plus one, with the low six bits in the first byte and the other bits in the following
      // varint. This check ignores the low six bits, so it uses a lower bound of the length.
      validateDeclaredLength(((long) readVarInt(true) << 6) - 1);
      position = start;
    }
    return super.readString();
  }

  /** Wraps a serializer, and validates the length prefix before the serializer reads a value. */
  private static final class LengthCheckingSerializer<T> extends Serializer<T> {
    private final Serializer<T> serializer;
    private final boolean fourByteLength;

    LengthCheckingSerializer(Serializer<T> serializer, boolean fourByteLength) {
      super(serializer.getAcceptsNull(), serializer.isImmutable());
      this.serializer = serializer;
      this.fourByteLength = fourByteLength;
    }

    @Override
    public T read(Kryo kryo, Input input, Class<T> type) {
      ((BoundedKryoInput) input).validateNextLengthPrefix(fourByteLength);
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
