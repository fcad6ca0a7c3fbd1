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
 * A set on another balancer, whose {@link Answers} are at the other end.
 *
 * <pre>
 * question: format u8 | kind u8 | set | ...        answer: format u8 | ...
 * OFFER     holds? | wish?                         generation? | parts, if there is one
 * RELEASE   epoch i64 | catalogue                  the same
 * SNAPSHOT                                         generation | incomplete u8 (not from 1.0.0)
 * SEND      path | base | token                    no format: the stream, of the last offer
 * </pre>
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
   * Tells what this member holds; returns something later, if the other has that.
   *
   * @param wish what was begun and is to be finished, if it is still there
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

  /** Only tells what this member holds. */
  void report(Generation holds) throws IOException {
    var unused = offer(holds, null);
  }

  /** Has the member that was live give the set up, for the leader of this epoch. */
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

  /** From any thread: what is under way fails. */
  @Override
  public void close() {
    client.close();
  }
}
