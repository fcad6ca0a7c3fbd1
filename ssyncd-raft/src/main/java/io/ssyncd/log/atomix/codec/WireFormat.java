package io.ssyncd.log.atomix.codec;

import com.esotericsoftware.kryo.Kryo;
import com.esotericsoftware.kryo.pool.KryoPool;
import io.atomix.protocols.raft.protocol.AppendRequest;
import io.atomix.protocols.raft.protocol.AppendResponse;
import io.atomix.protocols.raft.protocol.TransferRequest;
import io.atomix.protocols.raft.protocol.TransferResponse;
import io.atomix.utils.serializer.Namespace;
import io.atomix.utils.serializer.Serializer;
import java.util.Arrays;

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

  /** Follows the ordinary message in a {@link FlushedAppend}. */
  private static final byte FLUSHED = 1;

  private WireFormat() {}

  public static Serializer serializer() {
    return new WireFormat();
  }

  @Override
  public <T> byte[] encode(T message) {
    if (message instanceof FlushedAppend.Request request) {
      return withFlushedMark(encode(request.ordinary));
    }
    if (message instanceof FlushedAppend.Response response) {
      return withFlushedMark(encode(response.ordinary));
    }
    byte[] bytes = CommitCodec.encode(message);
    return bytes != null ? bytes : types.serialize(message);
  }

  private static byte[] withFlushedMark(byte[] ordinary) {
    byte[] marked = Arrays.copyOf(ordinary, ordinary.length + 1);
    marked[ordinary.length] = FLUSHED;
    return marked;
  }

  @Override
  @SuppressWarnings("unchecked")
  public <T> T decode(byte[] bytes) {
    BoundedKryoInput input = new BoundedKryoInput(bytes);
    Object message = CommitCodec.decode(input);
    if (message == null) {
      Kryo kryo = readers.borrow();
      input = new BoundedKryoInput(bytes);
      message = kryo.readClassAndObject(input);
      // Return the Kryo instance to the pool only on success, because a failed read may leave
      // partial state in it.
      readers.release(kryo);
    }
    boolean flushed = input.position() < input.limit() && input.readByte() == FLUSHED;
    if (flushed && message instanceof AppendRequest request) {
      return (T) new FlushedAppend.Request(request);
    }
    if (flushed && message instanceof AppendResponse response) {
      return (T) new FlushedAppend.Response(response);
    }
    return (T) message;
  }
}
