package io.ssyncd.data.cluster;

import io.ssyncd.data.DataException;
import io.ssyncd.data.Offer;
import io.ssyncd.data.stream.StreamServer;
import java.io.DataInput;
import java.io.IOException;
import java.io.OutputStream;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;

/** Handles the requests that other members send through a {@link RemoteSet}. Thread-safe. */
final class Answers implements StreamServer.Answers {
  /** Limits how long a hung local disk can delay another member's takeover. */
  private static final int MOST_SECONDS = 60;

  private final Cluster cluster;
  private final Map<String, SetLoop> sets;
  private final Map<Asker, Offer> offers = new ConcurrentHashMap<>();

  private record Asker(String member, String set) {}

  Answers(Cluster cluster, Map<String, SetLoop> sets) {
    this.cluster = cluster;
    this.sets = sets;
  }

  @Override
  public void answer(String member, byte[] question, OutputStream to) throws IOException {
    if (cluster.balancers().stream().noneMatch(each -> each.name().equals(member))) {
      throw DataException.refused(member + " is not a balancer in this cluster");
    }
    DataInput in = Codec.fields(question);
    int kind = in.readUnsignedByte();
    Asker asker = new Asker(member, in.readUTF());
    SetLoop set = sets.get(asker.set());
    if (set == null) {
      throw DataException.refused("the requested dataset is not configured on the sending member");
    }
    switch (kind) {
      case RemoteSet.OFFER ->
          offer(asker, await(set.offer(member, Codec.optional(in), Codec.optional(in)), to), to);
      case RemoteSet.RELEASE ->
          offer(asker, await(set.release(in.readLong(), Codec.catalogue(in)), to), to);
      case RemoteSet.SNAPSHOT -> to.write(await(set.snapshot(), to).encode());
      case RemoteSet.SEND ->
          Optional.ofNullable(offers.get(asker))
              .orElseThrow(
                  () ->
                      new IOException(
                          "a member requested a dataset transfer without first asking the sending"
                              + " member which snapshot it offers"))
              .send(new Offer.Request(in.readUTF(), in.readUTF(), in.readUTF()), to);
      default ->
          throw DataException.refused(
              "this release does not support dataset requests of type " + kind);
    }
  }

  private void offer(Asker asker, Optional<Offered> offered, OutputStream to) throws IOException {
    offers.compute(asker, (unused, before) -> offered.map(Offered::offer).orElse(null));
    to.write(
        Codec.message(
            out -> {
              Codec.writeOptional(out, offered.map(Offered::generation).orElse(null));
              if (offered.isPresent()) {
                Codec.write(out, offered.get().offer().parts());
              }
            }));
  }

  /**
   * Waits for a task, and sends a keep-alive to the requester every second. After a timeout or
   * disconnect, cancels the task if it has not started.
   */
  private static <T> T await(Future<T> work, OutputStream to) throws IOException {
    try {
      for (int i = 0; i < MOST_SECONDS; i++) {
        if (Waits.until(work::isDone, Duration.ofSeconds(1))) {
          return Waits.result(work);
        }
        to.flush();
      }
      throw new IOException(
          "the sending member's disk operation timed out after " + MOST_SECONDS + " s");
    } finally {
      work.cancel(false);
    }
  }
}
