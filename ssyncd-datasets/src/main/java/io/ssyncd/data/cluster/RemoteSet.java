package io.ssyncd.data.cluster;

import io.ssyncd.data.Generation;
import io.ssyncd.data.Offer;
import io.ssyncd.data.stream.StreamClient;
import io.ssyncd.data.stream.Throttle;
import java.io.DataInput;
import java.io.IOException;
import java.io.OutputStream;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;

/**
 * The client for a dataset on another balancer. A request is {@code format u8 | kind u8 | set |
 * arguments}, and a response begins with {@code format u8}. A question mark denotes an optional
 * field.
 *
 * <ul>
 *   <li>OFFER takes {@code held generation? | generation to resume?} and returns {@code
 *       generation?}, followed by its parts if present.
 *   <li>RELEASE takes {@code epoch i64 | catalogue} and returns the same as OFFER.
 *   <li>SNAPSHOT returns {@code generation | incomplete u8}; release 1.0.0 omits the flag.
 *   <li>SEND takes {@code path | base | token} and returns the raw stream from the last offer,
 *       without a format byte.
 * </ul>
 */
final class RemoteSet implements AutoCloseable {
  static final int OFFER = 1;
  static final int RELEASE = 2;
  static final int SNAPSHOT = 3;
  static final int SEND = 4;

  private final Cluster cluster;
  private final String set;
  private final StreamClient client;
  private final Throttle throttle;
  private final LongAdder pulled;

  RemoteSet(Cluster cluster, String member, String set, Throttle throttle, LongAdder pulled)
      throws IOException {
    this.throttle = throttle;
    this.cluster = cluster;
    this.set = set;
    this.client = cluster.connect(member);
    this.pulled = pulled;
  }

  /**
   * Reports the generation that this member holds, and returns an offer if the other member has a
   * newer one.
   *
   * @param wish a generation whose interrupted transfer should be finished, if the other member
   *     still has it
   */
  Optional<Offered> offer(@Nullable Generation holds, @Nullable Generation wish)
      throws IOException {
    return offered(
        question(
            OFFER,
            out -> {
              Codec.writeOptional(out, holds);
              Codec.writeOptional(out, wish);
            }));
  }

  /** Reports the generation that this member holds, and ignores any offer in the response. */
  void report(Generation holds) throws IOException {
    var unused = offer(holds, null);
  }

  /**
   * Requests the previous leader to take the dataset offline for the leader of {@code epoch}.
   * Returns an offer of the final generation.
   */
  Optional<Offered> release(long epoch, Catalogue catalogue) throws IOException {
    return offered(
        question(
            RELEASE,
            out -> {
              out.writeLong(epoch);
              Codec.write(out, catalogue);
            }));
  }

  SnapshotResult snapshot() throws IOException {
    return SnapshotResult.decode(client.ask(question(SNAPSHOT, out -> {})));
  }

  private Optional<Offered> offered(byte[] question) throws IOException {
    DataInput in = Codec.fields(client.ask(question));
    Generation generation = Codec.optional(in);
    if (generation == null) {
      return Optional.empty();
    }
    List<Offer.Part> parts = Codec.parts(in);
    return Optional.of(
        new Offered(
            generation,
            new Offer() {
              @Override
              public List<Part> parts() {
                return parts;
              }

              @Override
              public int streams() {
                return cluster.config.streams();
              }

              @Override
              public void send(Request request, OutputStream to) throws IOException {
                client.stream(sendQuestion(request), throttle, to, pulled);
              }
            }));
  }

  private byte[] sendQuestion(Offer.Request request) {
    return question(
        SEND,
        out -> {
          out.writeUTF(request.path());
          out.writeUTF(request.base());
          out.writeUTF(request.token());
        });
  }

  private byte[] question(int kind, Codec.Fields rest) {
    return Codec.message(
        out -> {
          out.writeByte(kind);
          out.writeUTF(set);
          rest.write(out);
        });
  }

  /**
   * Closes the connections, which fails all requests in progress. Any thread may call this method.
   */
  @Override
  public void close() {
    client.close();
  }
}
