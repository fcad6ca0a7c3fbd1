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
import org.jspecify.annotations.Nullable;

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

  /** An append request or response, and its encoding. Neither is ever modified. */
  private record Recent(Object message, byte[] bytes) {}

  // Idle members repeat their heartbeats and responses, and a leader exchanges the same messages
  // with each follower.
  private volatile @Nullable Recent lastEncoded;
  private volatile @Nullable Recent lastDecoded;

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
    if (!isRepeatable(message)) {
      return types.serialize(message);
    }
    Recent recent = lastEncoded;
    if (recent == null || !recent.message.equals(message)) {
      recent = new Recent(message, types.serialize(message));
      lastEncoded = recent;
    }
    return recent.bytes;
  }

  private static byte[] withFlushedMark(byte[] ordinary) {
    byte[] marked = Arrays.copyOf(ordinary, ordinary.length + 1);
    marked[ordinary.length] = FLUSHED;
    return marked;
  }

  /** Excludes a response with an error, because its {@code equals} ignores the error. */
  private static boolean isRepeatable(Object message) {
    return message instanceof AppendRequest
        || (message instanceof AppendResponse response && response.error() == null);
  }

  @Override
  @SuppressWarnings("unchecked")
  public <T> T decode(byte[] bytes) {
    Recent recent = lastDecoded;
    if (recent != null && Arrays.equals(recent.bytes, bytes)) {
      return (T) recent.message;
    }
    Kryo kryo = readers.borrow();
    BoundedKryoInput input = new BoundedKryoInput(bytes);
    Object message = kryo.readClassAndObject(input);
    // Return the Kryo instance to the pool only on success, because a failed read may leave partial
    // state in it.
    readers.release(kryo);
    if (isRepeatable(message)) {
      if (input.position() < bytes.length && bytes[input.position()] == FLUSHED) {
        message =
            message instanceof AppendRequest request
                ? new FlushedAppend.Request(request)
                : new FlushedAppend.Response((AppendResponse) message);
      }
      lastDecoded = new Recent(message, bytes);
    }
    return (T) message;
  }
}
