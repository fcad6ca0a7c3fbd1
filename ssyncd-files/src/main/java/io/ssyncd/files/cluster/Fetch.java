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
 * Fetches manifests and file contents from other members, with at most one request in flight per
 * member. Thread-safe. Methods block, so each file set fetches on its own thread.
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

  /**
   * Returns a manifest, fetching it from another member if it is not stored locally. The member
   * {@code first} is tried before the others.
   */
  Contents.Named manifest(String set, Hash manifest, String first) throws IOException {
    if (!contents.blobs().has(manifest)) {
      bring(set, manifest, List.of(manifest), first, left -> {});
    }
    return contents.load(manifest);
  }

  /**
   * Fetches those of a manifest's blobs that are not stored locally.
   *
   * @param left repeatedly receives the number of blobs still to fetch
   * @throws IOException if no reachable member has the blobs, or the disk is full; the message
   *     lists each member's error
   */
  void bring(String set, Hash manifest, Collection<Hash> wanted, String first, IntConsumer left)
      throws IOException {
    List<Hash> missing = contents.blobs().missing(wanted);
    List<String> holders = holders(first);
    int came = Question.MOST_WHOLE;
    try (Blobs.Batch batch = contents.blobs().batch()) {
      for (int at = 0; at < missing.size(); at += came) {
        left.accept(missing.size() - at);
        // Request at most twice as many blobs as the last response held, because the other member
        // looks up every requested hash even if few fit.
        int end = Math.min(missing.size(), at + 2 * came);
        came = bringFirst(set, manifest, missing.subList(at, end), holders, batch);
      }
    }
  }

  /**
   * Fetches one or more blobs from the start of the list, and returns their number.
   *
   * @param holders the members to try in order; a member that fails is moved to the end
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

  /**
   * Fetches as many complete blobs as fit into one response, and returns their number. Returns 0 if
   * the first blob is too large.
   */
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

  /** Streams one blob from another member, with one request per chunk. */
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

    /**
     * Requests the next chunk if the current one is used up, and returns whether more data is
     * available.
     */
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
