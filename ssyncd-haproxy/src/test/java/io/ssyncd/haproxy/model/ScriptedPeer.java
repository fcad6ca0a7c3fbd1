package io.ssyncd.haproxy.model;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.haproxy.peers.Connector;
import io.ssyncd.haproxy.peers.PeerDecoder;
import io.ssyncd.haproxy.peers.PeerEncoder;
import io.ssyncd.haproxy.peers.PeerProtocol;
import io.ssyncd.haproxy.peers.PeerSocket;
import io.ssyncd.haproxy.peers.ServerDictionary;
import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.peers.TableDefinition;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.OpaqueKey;
import java.io.Closeable;
import java.io.IOException;
import java.net.SocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** A peer that sends only what a test tells it to, and describes each message that it receives. */
final class ScriptedPeer implements PeerDecoder.Listener, Closeable {
  private static final Duration TIMEOUT = Duration.ofSeconds(20);
  private static final List<String> CONTROLS = List.of("request", "finished", "partial", "confirm");

  private final MemberRuntime runtime;
  private final PeerSocket socket;
  private final PeerEncoder encoder = new PeerEncoder();
  private final PeerDecoder decoder = new PeerDecoder(this, new ServerDictionary());
  private final ByteBuffer input = ByteBuffer.allocate(PeerProtocol.MAX_MESSAGE_BYTES);
  private final List<String> received = new ArrayList<>();
  private final Map<String, StickEntry> entries = new HashMap<>();
  private @Nullable TableDefinition table;

  ScriptedPeer(MemberRuntime runtime, Connector connector, SocketAddress address)
      throws IOException {
    this.runtime = runtime;
    this.socket = new PeerSocket(runtime, connector, address);
  }

  void handshake(String localPeer) throws IOException, InterruptedException {
    socket.connect(localPeer);
  }

  TableDefinition table() {
    return table;
  }

  /** Returns the last version of an entry that HAProxy has sent. */
  StickEntry entry(String cookie) {
    return entries.get(cookie);
  }

  /** Sends a control message, and returns the messages up to the first of the given ones. */
  List<String> exchange(int code, String... last) throws IOException, InterruptedException {
    encoder.control(code);
    socket.send(encoder.pending());
    return receiveUntil(last);
  }

  List<String> receiveUntil(String... last) throws IOException, InterruptedException {
    long deadline = runtime.nanoTime() + TIMEOUT.toNanos();
    for (int count = 1; ; count++) {
      while (received.size() < count) {
        socket.awaitBefore(SelectionKey.OP_READ, deadline);
        socket.read(input);
        decoder.decode(input.flip(), runtime.currentTimeMillis());
        input.compact();
      }
      if (List.of(last).contains(received.get(count - 1))) {
        List<String> messages = List.copyOf(received.subList(0, count));
        received.subList(0, count).clear();
        return messages;
      }
    }
  }

  /** Returns the messages that precede the confirmation of a barrier. */
  List<String> barrier() throws IOException, InterruptedException {
    List<String> messages = exchange(PeerProtocol.RESYNC_PARTIAL, "confirm");
    return messages.subList(0, messages.size() - 1);
  }

  /** Requests a full read, and leaves it unconfirmed. */
  List<String> startRead() throws IOException, InterruptedException {
    return exchange(PeerProtocol.RESYNC_REQUEST, "finished", "partial");
  }

  /** Confirms a full read, and returns the live updates that follow it. */
  List<String> confirmRead() throws IOException, InterruptedException {
    encoder.control(PeerProtocol.RESYNC_CONFIRM);
    return barrier();
  }

  /** Runs a full read that no live update may follow. */
  List<String> read() throws IOException, InterruptedException {
    List<String> messages = startRead();
    assertThat(confirmRead()).as("live updates").isEmpty();
    return messages;
  }

  void acknowledge() throws IOException, InterruptedException {
    decoder.acknowledge(encoder);
    assertThat(barrier()).as("live updates").isEmpty();
  }

  /** Writes an entry, which HAProxy must not report back. */
  void write(String cookie, String server, int serverId, Duration age)
      throws IOException, InterruptedException {
    long nowMs = runtime.currentTimeMillis();
    long[] values = new long[table.layout().valueCount];
    StickEntry entry =
        new StickEntry(
            key(cookie),
            table.layout(),
            nowMs - age.toMillis(),
            Bytes.utf8(server),
            serverId,
            values);
    encoder.replace(table, null, entry, nowMs);
    assertThat(barrier()).as("live updates").isEmpty();
  }

  void blank(String cookie) throws IOException, InterruptedException {
    encoder.blank(table, key(cookie));
    assertThat(barrier()).as("live updates").isEmpty();
  }

  private OpaqueKey key(String cookie) {
    return new OpaqueKey(table.scope(), Bytes.utf8("\6" + cookie));
  }

  @Override
  public void onControl(int code) {
    received.add(CONTROLS.get(code));
  }

  @Override
  public void onDefinition(TableDefinition definition) {
    table = definition;
  }

  @Override
  public void onEntry(TableDefinition definition, StickEntry entry, boolean live) {
    record(live ? "live" : "read", entry);
  }

  @Override
  public void onExpiredEntry(StickEntry entry) {
    record("expired", entry);
  }

  private void record(String kind, StickEntry entry) {
    String cookie = entry.key().key().latin1().substring(1);
    entries.put(cookie, entry);
    received.add(kind + " " + cookie + "=" + entry.server().latin1());
  }

  @Override
  public void onOversizedKey(TableDefinition definition) {
    received.add("oversized key");
  }

  @Override
  public @Nullable StickEntry knownEntry(OpaqueKey key) {
    return null;
  }

  @Override
  public boolean wasTransferred(OpaqueKey key, int serverId) {
    return false;
  }

  @Override
  public void onUnknownServer(TableDefinition definition, int updateId) {
    received.add("unknown server");
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }
}
