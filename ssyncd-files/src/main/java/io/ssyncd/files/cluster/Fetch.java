package io.ssyncd.files.cluster;

import io.ssyncd.files.Blobs;
import io.ssyncd.files.Hash;
import io.ssyncd.node.ClusterLink;
import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.IntConsumer;
import java.util.stream.Collectors;

/**
 * Brings contents from other members, one question at a time to each. Thread-safe; blocks: each set
 * fetches on its own thread.
 */
final class Fetch {
  private final ClusterLink link;
  private final Contents contents;
  private final Counters counters;
  private final Map<String, Lock> turns = new ConcurrentHashMap<>();

  Fetch(ClusterLink link, Contents contents, Counters counters) {
    this.link = link;
    this.contents = contents;
    this.counters = counters;
  }

  /** A manifest, from this host's disk or another's; {@code first} is asked before others. */
  Contents.Named manifest(String set, Hash manifest, String first) throws IOException {
    if (!contents.blobs().has(manifest)) {
      bring(set, manifest, List.of(manifest), first, left -> {});
    }
    return contents.load(manifest);
  }

  /**
   * Has contents here that a manifest names.
   *
   * @param left hears again and again how many are still to come
   * @throws IOException if nobody in reach has them, or there is no room; says what each said
   */
  void bring(String set, Hash manifest, Collection<Hash> wanted, String first, IntConsumer left)
      throws IOException {
    List<Hash> missing = contents.blobs().missing(wanted);
    List<String> holders = holders(first);
    int came = Question.MOST_WHOLE;
    try (Blobs.Batch batch = contents.blobs().batch()) {
      for (int at = 0; at < missing.size(); at += came) {
        left.accept(missing.size() - at);
        // The other member looks up all that are asked for, however few fit into its answer.
        int end = Math.min(missing.size(), at + 2 * came);
        came = bringFirst(set, manifest, missing.subList(at, end), holders, batch);
      }
    }
  }

  /**
   * Brings the first of them, and says how many.
   *
   * @param holders are asked in turn; one that fails goes to their end
   */
  private int bringFirst(
      String set, Hash manifest, List<Hash> missing, List<String> holders, Blobs.Batch batch)
      throws IOException {
    List<String> said = new ArrayList<>();
    for (String member : List.copyOf(holders)) {
      try {
        int small = missing.size() == 1 ? 0 : bringWhole(member, set, manifest, missing, batch);
        if (small > 0) {
          return small;
        }
        try (InputStream from = new Chunks(member, set, manifest, missing.get(0))) {
          batch.put(missing.get(0), from);
        }
        return 1;
      } catch (InterruptedIOException e) {
        throw e;
      } catch (IOException e) {
        said.add(member + ": " + Shared.reasonFrom(member, e));
        Collections.rotate(holders, -1);
      }
    }
    throw new IOException(
        said.isEmpty()
            ? "no other member is reachable to fetch the files from"
            : String.join("; ", said));
  }

  /** As many as come in one answer: none if the first is too large for that. */
  private int bringWhole(
      String member, String set, Hash manifest, List<Hash> missing, Blobs.Batch batch)
      throws IOException {
    byte[] answer = ask(member, Question.whole(set, manifest, missing));
    counters.add("fetched_bytes", answer.length);
    DataInputStream in = new DataInputStream(new ByteArrayInputStream(answer));
    int came = 0;
    for (; in.available() > 0 && came < missing.size(); came++) {
      int length = in.readUnsignedShort();
      int at = answer.length - in.available();
      batch.put(missing.get(came), new ByteArrayInputStream(answer, at, length));
      in.skipNBytes(length);
    }
    return came;
  }

  private List<String> holders(String first) {
    return link.members().stream()
        .filter(member -> !member.self() && !member.witness() && member.reachable())
        .map(ClusterLink.Member::name)
        .sorted(Comparator.comparing(name -> !name.equals(first)))
        .collect(Collectors.toCollection(ArrayList::new));
  }

  private byte[] ask(String member, Question question) throws IOException {
    Lock turn = turns.computeIfAbsent(member, unused -> new ReentrantLock());
    turn.lock();
    try {
      return Shared.await(link.ask(member, question.encode()));
    } finally {
      turn.unlock();
    }
  }

  /** Some contents of one member, piece by piece. */
  private final class Chunks extends InputStream {
    private final String member;
    private final String set;
    private final Hash manifest;
    private final Hash hash;
    private byte[] chunk = new byte[0];
    private int at;
    private long offset;
    private boolean last;

    Chunks(String member, String set, Hash manifest, Hash hash) {
      this.member = member;
      this.set = set;
      this.manifest = manifest;
      this.hash = hash;
    }

    /** Whether there is more. */
    private boolean fill() throws IOException {
      while (at == chunk.length && !last) {
        chunk = ask(member, Question.chunk(set, manifest, hash, offset));
        at = 0;
        offset += chunk.length;
        last = chunk.length < Question.CHUNK_BYTES;
        counters.add("fetched_bytes", chunk.length);
      }
      return at < chunk.length;
    }

    @Override
    public int read() throws IOException {
      return fill() ? chunk[at++] & 0xFF : -1;
    }

    @Override
    public int read(byte[] to, int from, int most) throws IOException {
      if (most == 0) {
        return 0;
      }
      if (!fill()) {
        return -1;
      }
      int length = Math.min(most, chunk.length - at);
      System.arraycopy(chunk, at, to, from, length);
      at += length;
      return length;
    }
  }
}
