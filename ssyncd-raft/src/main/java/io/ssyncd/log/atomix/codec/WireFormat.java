package io.ssyncd.log.atomix.codec;

import com.esotericsoftware.kryo.Kryo;
import com.esotericsoftware.kryo.pool.KryoPool;
import io.atomix.protocols.raft.protocol.TransferRequest;
import io.atomix.protocols.raft.protocol.TransferResponse;
import io.atomix.utils.serializer.Namespace;
import io.atomix.utils.serializer.Serializer;

/**
 * Serialises Raft messages with Kryo. Incoming messages are untrusted, see {@link
 * BoundedKryoInput}.
 *
 * <p>This class also registers the leadership transfer request and response with Kryo. Atomix omits
 * them, so every transfer would otherwise fail. Their type IDs must not change, because members
 * with different releases exchange them.
 */
public final class WireFormat implements Serializer {
  private static final int FIRST_OWN_ID = 1000;
  private static final int TYPE_ID_LIMIT = FIRST_OWN_ID + 2;

  private final Namespace types =
      Namespace.builder()
          .register(RaftKryoRegistrations.PROTOCOL)
          .nextId(FIRST_OWN_ID)
          .register(TransferRequest.class)
          .register(TransferResponse.class)
          .build("ssyncd");

  private final KryoPool readers =
      new KryoPool.Builder(
              () -> BoundedKryoInput.installLengthPrefixChecks(types.create(), TYPE_ID_LIMIT))
          .softReferences()
          .build();

  private WireFormat() {}

  public static Serializer serializer() {
    return new WireFormat();
  }

  @Override
  public <T> byte[] encode(T message) {
    return types.serialize(message);
  }

  @Override
  @SuppressWarnings("unchecked")
  public <T> T decode(byte[] bytes) {
    Kryo kryo = readers.borrow();
    T message = (T) kryo.readClassAndObject(new BoundedKryoInput(bytes));
    // Return the Kryo instance to the pool only on success, because a failed read may leave partial
    // state in it.
    readers.release(kryo);
    return message;
  }
}
