package io.ssyncd.node.admin;

import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.log.concurrent.FailureCause;
import io.ssyncd.log.entry.MalformedEntryException;
import io.ssyncd.log.entry.RecordCodec;
import io.ssyncd.node.base.MemberContext;
import io.ssyncd.node.base.MemberRequest;
import io.ssyncd.node.feed.LocalFeedRegistry;
import io.ssyncd.node.peer.ClusterAwareEndpoint;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.locks.Lock;

/**
 * Finds the entries that a balancer's proxy has without a record, because the cluster has evicted,
 * refused or not yet committed it. A purge's filter cannot be sent, so each balancer lists all such
 * entries, in pages. Thread-safe; a member runs one search at a time.
 *
 * <pre>
 * request:  119 | first u8
 * response: kind's code u8 | name's length u8 | table's name | entry...; empty after the last page
 * entry:    length i32 | record, as in {@link RecordCodec}
 * </pre>
 */
final class LocalEntrySearch implements ReplicatedLog.Questions, AutoCloseable {
  private static final int MAX_QUEUED_REQUESTS = 64;

  /** A listing is discarded if its next page is not requested within this time. */
  private static final Duration IDLE_TIMEOUT = Duration.ofMinutes(1);

  /**
   * @param entries the latest use of each key on any balancer, with wall-clock times
   * @param failures why a reachable balancer could not be searched, by its name
   */
  record Result(Collection<SessionRecord> entries, SortedMap<String, String> failures) {}

  private record Listing(Queue<SessionRecord> unsent, long usedNanos) {}

  private final MemberContext context;
  private final LocalFeedRegistry feeds;
  private final ExecutorService thread;
  private final Lock searching;
  private final Map<String, Listing> listingsByMember = new ConcurrentHashMap<>();

  LocalEntrySearch(MemberContext context, LocalFeedRegistry feeds) {
    this.context = context;
    this.feeds = feeds;
    this.searching = context.runtime().newLock();
    this.thread =
        context.runtime().newPool("ssyncd-search-" + context.name(), 1, MAX_QUEUED_REQUESTS);
  }

  /** Searches the given balancers. Blocks. */
  Result find(List<String> balancers) throws InterruptedException {
    Map<SessionKey, SessionRecord> latest = new HashMap<>();
    SortedMap<String, String> failures = new TreeMap<>();
    searching.lockInterruptibly();
    try {
      // The first page takes longest, so all balancers prepare theirs at once.
      Map<String, CompletableFuture<byte[]>> firstPages = new LinkedHashMap<>();
      balancers.forEach(each -> firstPages.put(each, requestPage(each, /* first= */ true)));
      for (String balancer : balancers) {
        try {
          search(balancer, Objects.requireNonNull(firstPages.get(balancer)), latest);
        } catch (ExecutionException | MalformedEntryException e) {
          failures.put(balancer, FailureCause.messageOf(FailureCause.unwrap(e)));
        }
      }
    } finally {
      searching.unlock();
    }
    latest.keySet().removeIf(key -> context.table().get(key) != null);
    return new Result(latest.values(), failures);
  }

  private void search(
      String balancer, CompletableFuture<byte[]> firstPage, Map<SessionKey, SessionRecord> latest)
      throws ExecutionException, MalformedEntryException, InterruptedException {
    for (ByteBuffer page = await(firstPage);
        page.hasRemaining();
        page = await(requestPage(balancer, /* first= */ false))) {
      Kind kind = Kind.ofCode(page.get());
      byte[] name = new byte[Byte.toUnsignedInt(page.get())];
      page.get(name);
      Scope table = new Scope(kind, new String(name, StandardCharsets.UTF_8));
      while (page.hasRemaining()) {
        byte[] bytes = new byte[page.getInt()];
        page.get(bytes);
        SessionRecord entry = RecordCodec.read(table, bytes, 0, bytes.length, null);
        latest.merge(entry.key(), entry, (a, b) -> a.usedMs() > b.usedMs() ? a : b);
      }
    }
  }

  private CompletableFuture<byte[]> requestPage(String member, boolean first) {
    byte[] request = {MemberRequest.LIST_LOCAL_ENTRIES.tag(), (byte) (first ? 1 : 0)};
    return member.equals(context.name())
        ? answer(member, request)
        : context.raft().ask(member, request);
  }

  private ByteBuffer await(CompletableFuture<byte[]> page)
      throws ExecutionException, InterruptedException {
    return ByteBuffer.wrap(context.runtime().await(page));
  }

  /** Handles {@link MemberRequest#LIST_LOCAL_ENTRIES}. */
  @Override
  public CompletableFuture<byte[]> answer(String member, byte[] request) {
    return CompletableFuture.completedFuture(request)
        .thenApplyAsync(bytes -> nextPage(member, bytes), thread);
  }

  private byte[] nextPage(String member, byte[] request) {
    Listing listing = listingsByMember.remove(member);
    Queue<SessionRecord> unsent;
    if (request[1] != 0) {
      unsent = listLocalEntries();
    } else if (listing != null) {
      unsent = listing.unsent();
    } else {
      throw new IllegalStateException("the search has expired");
    }
    if (unsent.isEmpty()) {
      return new byte[0];
    }
    Scope table = unsent.element().key().scope();
    byte[] name = table.name().getBytes(StandardCharsets.UTF_8);
    ByteBuffer page = ByteBuffer.allocate(ReplicatedLog.MAX_TALK_BYTES);
    page.put((byte) table.kind().code()).put((byte) name.length).put(name);
    while (!unsent.isEmpty()
        && unsent.element().key().scope().equals(table)
        && Integer.BYTES + RecordCodec.size(unsent.element()) <= page.remaining()) {
      page.putInt(RecordCodec.size(unsent.element()));
      RecordCodec.write(unsent.remove(), page);
    }
    listingsByMember.put(member, new Listing(unsent, context.runtime().nanoTime()));
    return Arrays.copyOf(page.array(), page.position());
  }

  private Queue<SessionRecord> listLocalEntries() {
    Queue<SessionRecord> entries = new ArrayDeque<>();
    try {
      for (ClusterAwareEndpoint endpoint : feeds.clusterAwareEndpoints()) {
        entries.addAll(endpoint.findLocalEntries(key -> context.table().get(key) == null));
      }
    } catch (IOException e) {
      throw new CompletionException(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new CompletionException(e);
    }
    return entries;
  }

  /** Discards the listings of abandoned searches. Call periodically. */
  void tick() {
    long now = context.runtime().nanoTime();
    listingsByMember.values().removeIf(each -> now - each.usedNanos() > IDLE_TIMEOUT.toNanos());
  }

  @Override
  public void close() {
    thread.shutdownNow();
  }
}
