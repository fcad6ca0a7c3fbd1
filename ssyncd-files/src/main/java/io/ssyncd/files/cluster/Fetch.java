package io.ssyncd.files.cluster;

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
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.IntConsumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Brings contents from other members, one question at a time to each. Thread-safe; blocks: each set
 * fetches on its own thread.
 */
final class Fetch {
  private static final Logger log = LoggerFactory.getLogger(Fetch.class);

  private final ClusterLink link;
  private final Contents contents;
  private final Counters counters;
  private final Executor disk;
  private final Map<String, Lock> turns = new ConcurrentHashMap<>();

  /** Writes by {@code disk} while more is on its way. */
  Fetch(ClusterLink link, Contents contents, Counters counters, Executor disk) {
    this.link = link;
    this.contents = contents;
    this.counters = counters;
    this.disk = disk;
  }

  /** A manifest, from this host's disk or another's; {@code first} is asked before others. */
  Contents.Named manifest(String set, Hash manifest, String first) throws IOException {
    if (!contents.blobs().has(manifest)) {
      int unused = bringFirst(set, manifest, List.of(manifest), holders(first), null);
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
    Writing writing = new Writing();
    bring(set, manifest, contents.blobs().missing(wanted), first, left, writing);
    writing.end();
    if (writing.failed) { // what one member had may be damaged: then each is asked in turn
      bring(set, manifest, contents.blobs().missing(wanted), first, left, null);
    }
  }

  private void bring(
      String set,
      Hash manifest,
      List<Hash> missing,
      String first,
      IntConsumer left,
      @Nullable Writing writing)
      throws IOException {
    List<String> holders = holders(first);
    int came = Question.MOST_WHOLE;
    for (int at = 0; at < missing.size() && (writing == null || !writing.failed); ) {
      left.accept(missing.size() - at);
      // The other member looks up all that are asked for, however few fit into its answer.
      int end = Math.min(missing.size(), at + 2 * came);
      came = bringFirst(set, manifest, missing.subList(at, end), holders, writing);
      at += came;
    }
  }

  /**
   * Brings the first of them, and says how many.
   *
   * @param holders are asked in turn; one that fails goes to their end
   */
  private int bringFirst(
      String set,
      Hash manifest,
      List<Hash> missing,
      List<String> holders,
      @Nullable Writing writing)
      throws IOException {
    List<String> said = new ArrayList<>();
    for (String member : List.copyOf(holders)) {
      try {
        int small = missing.size() == 1 ? 0 : bringWhole(member, set, manifest, missing, writing);
        if (small > 0) {
          return small;
        }
        try (InputStream from = new Chunks(member, set, manifest, missing.get(0))) {
          contents.blobs().put(missing.get(0), from);
        }
        return 1;
      } catch (InterruptedIOException e) {
        throw e;
      } catch (IOException e) {
        said.add(member + ": " + e.getMessage());
        Collections.rotate(holders, -1);
      }
    }
    throw new IOException(
        said.isEmpty() ? "nobody is in reach who has it" : String.join("; ", said));
  }

  /** As many as come in one answer: none if the first is too large for that. */
  private int bringWhole(
      String member, String set, Hash manifest, List<Hash> missing, @Nullable Writing writing)
      throws IOException {
    byte[] answer = ask(member, Question.whole(set, manifest, missing));
    counters.add("fetched_bytes", answer.length);
    DataInputStream in = new DataInputStream(new ByteArrayInputStream(answer));
    Map<Hash, byte[]> whole = new LinkedHashMap<>();
    while (in.available() > 0 && whole.size() < missing.size()) {
      whole.put(missing.get(whole.size()), in.readNBytes(in.readUnsignedShort()));
    }
    if (writing == null) {
      put(whole);
    } else {
      writing.next(whole);
    }
    return whole.size();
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

  private void put(Map<Hash, byte[]> whole) throws IOException {
    for (Map.Entry<Hash, byte[]> each : whole.entrySet()) {
      contents.blobs().put(each.getKey(), new ByteArrayInputStream(each.getValue()));
    }
  }

  /** What has come is written while the next is asked for: one answer at a time. */
  private final class Writing {
    private CompletableFuture<Void> last = CompletableFuture.completedFuture(null);

    /** Whether something of it was not taken. */
    private volatile boolean failed;

    void next(Map<Hash, byte[]> whole) throws IOException {
      end();
      try {
        last = CompletableFuture.runAsync(() -> write(whole), disk);
      } catch (RejectedExecutionException e) {
        write(whole); // others ask it for so much
      }
    }

    private void write(Map<Hash, byte[]> whole) {
      try {
        put(whole);
      } catch (IOException e) {
        log.debug("what came is not taken, and asked for again", e);
        failed = true;
      }
    }

    void end() throws IOException {
      Void unused = Shared.await(last);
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
