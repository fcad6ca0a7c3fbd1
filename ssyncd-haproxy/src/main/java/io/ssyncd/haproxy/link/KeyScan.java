package io.ssyncd.haproxy.link;

import io.ssyncd.haproxy.admin.AdminSocket;
import io.ssyncd.haproxy.peers.KeyType;
import io.ssyncd.haproxy.peers.TableLayout;
import io.ssyncd.log.concurrent.Pacer;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds the entries that HAProxy has lost, by listing its keys through the admin socket. It
 * replaces the periodic read of large tables, because HAProxy reports no new entry while it sends a
 * full read. If the list does not match the mirrors, a full read decides instead. Runs on a thread
 * of its own.
 *
 * <p>A table is not listed if its {@link EntryCount} proves that it has lost nothing. It is still
 * listed at every 64th scan, after a full read, and in these cases:
 *
 * <ul>
 *   <li>The table is summed or small, or its {@code peers} section has plain peers.
 *   <li>Too many keys would need a lookup, or one of them has no safe form as an argument.
 *   <li>A recent count looked up many keys and found no match.
 *   <li>A reload's transfer is outstanding.
 * </ul>
 *
 * <p>It applies from 5,000 entries. Full reads then run only at a promotion, a reload, a handover
 * and {@code ssyncdctl write}, and after an overdue transfer. A new leader with more than 20,000
 * entries checks its tables only after it has taken the VIP.
 */
final class KeyScan implements Runnable {
  /** Below this size, a full read delays new entries by about 50 ms at most. */
  static final int MIN_ENTRIES = 5_000;

  /** Leaves most of a CPU core to the replication of new entries. */
  private static final Pacer PACER = new Pacer(9, Duration.ZERO, Duration.ofMillis(50));

  /**
   * One in this many scans lists every table, in case HAProxy counts something unknown. It must
   * stay below 256, after which the mirrors' marks repeat.
   */
  private static final int SCANS_PER_LISTING = 64;

  private static final int MAX_UNKNOWN_KEYS = 65_536;

  /**
   * A paused listing disturbs "clear table", so this many lines are read before the first pause.
   */
  private static final int READ_AHEAD_LINES = 32_768;

  private static final int LINES_PER_BATCH = 500;
  private static final String KEY = ": key=";

  /** HAProxy escapes every "=" in a key, so this text cannot be part of one. */
  private static final String AFTER_KEY = " use=";

  private static final Logger log = LoggerFactory.getLogger(KeyScan.class);

  private final MemberRuntime runtime;
  private final PeerConnection connection;
  private final LocalTables tables;
  private final List<Scope> replicatedTables;
  private final long readNumber;
  private final boolean transferOutstanding;

  /** The listed keys that the mirrors lacked. Their live updates may still be on the way. */
  private final List<OpaqueKey> unknown = new ArrayList<>();

  /** Needs the connection's lock. */
  KeyScan(PeerConnection connection) {
    this.runtime = connection.member.runtime;
    this.connection = connection;
    this.tables = connection.session.tables;
    this.replicatedTables = tables.checks.onScanStarted();
    this.readNumber = tables.checks.number();
    this.transferOutstanding = tables.transfers.replaced.mayStillSend();
  }

  @Override
  public void run() {
    boolean listed = false;
    try (AdminSocket admin =
        AdminSocket.open(
            runtime,
            connection.member.config.connector(),
            connection.member.config.adminSocket())) {
      AdminSocket.PeersSection peers = admin.findConnectedSection();
      if (transferOutstanding && peers.transferStarted()) {
        // Only a full read shows the data that a late transfer has overwritten.
        return;
      }
      String section = peers.name();
      // HAProxy does not report the entries that it receives from a plain peer or an old process.
      boolean mayCount =
          peers.remotePeers() == 1 && !transferOutstanding && readNumber % SCANS_PER_LISTING != 0;
      List<Scope> scopes = new ArrayList<>(replicatedTables);
      scopes.addAll(tables.summed().scopes());
      for (Scope scope : scopes) {
        String name = scope.name().startsWith("/") ? section + scope.name() : scope.name();
        if (!mayCount
            || tables.layout(scope) == null
            || !new EntryCount(connection, admin, scope, name, readNumber).provesTableComplete()) {
          list(admin, scope, name);
        }
      }
      listed = true;
    } catch (IOException | IllegalArgumentException | IndexOutOfBoundsException e) {
      // The message of an unchecked exception could contain a secret key.
      log.debug("The keys could not be listed ({}). A full read follows.", e.getClass().getName());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      finish(listed);
    }
  }

  private void list(AdminSocket admin, Scope scope, String name)
      throws IOException, InterruptedException {
    TableLayout replicated = tables.layout(scope);
    TableLayout layout =
        Objects.requireNonNull(replicated == null ? tables.summed().layout(scope) : replicated);
    String header = "# table: " + name + ",";
    List<String> headers = new ArrayList<>();
    InterruptedClear clear = new InterruptedClear(runtime, name, layout.keyType, layout.expireMs());
    Deque<String> backlog = new ArrayDeque<>();
    if (replicated != null) {
      collectUnmirroredKeysAgain(scope);
    }
    admin.stream(
        "show table " + name,
        lines -> {
          for (String line : lines) {
            clear.onLine(line);
            if (line.startsWith(header)) {
              headers.add(line);
            } else if (!line.isEmpty()) {
              backlog.add(line);
            }
          }
          process(scope, layout, backlog, READ_AHEAD_LINES);
        });
    if (headers.isEmpty()) {
      throw new IOException("HAProxy did not list the table " + name);
    }
    clear.complete(admin);
    process(scope, layout, backlog, 0);
  }

  private void collectUnmirroredKeysAgain(Scope scope) throws IOException, InterruptedException {
    connection.lock.lock();
    try {
      if (tables.checks.number() != readNumber) {
        throw new IOException("a full read has started");
      }
      tables.checks.unmirrored.onListingStarted(scope);
      // The listing must show the entries that earlier erasures create.
      awaitBarrier(connection);
    } finally {
      connection.lock.unlock();
    }
  }

  private void process(Scope scope, TableLayout layout, Deque<String> backlog, int linesToLeave)
      throws IOException, InterruptedException {
    while (backlog.size() > linesToLeave) {
      connection.lock.lock();
      long startNanos = runtime.nanoTime();
      try {
        connection.requireOpen();
        for (int i = 0; i < LINES_PER_BATCH && !backlog.isEmpty(); i++) {
          markAsSeen(scope, layout, backlog.remove());
        }
      } finally {
        connection.lock.unlock();
      }
      runtime.sleep(Duration.ofNanos(PACER.pauseNanos(runtime.nanoTime() - startNanos)));
    }
  }

  private void markAsSeen(Scope scope, TableLayout layout, String line) throws IOException {
    int end = line.indexOf(AFTER_KEY);
    byte[] key = parseKey(layout.keyType, line.substring(line.indexOf(KEY) + KEY.length(), end));
    boolean expired =
        layout.expireMs() != 0 && (line.indexOf(" exp=0 ", end) > 0 || line.endsWith(" exp=0"));
    if (key.length > OpaqueKey.MAX_KEY_BYTES) {
      tables.checks.unmirrored.forget(scope);
      return;
    }
    if (tables.checks.number() != readNumber || unknown.size() > MAX_UNKNOWN_KEYS) {
      throw new IOException("a full read has started, or is needed");
    }
    OpaqueKey listed = new OpaqueKey(scope, Bytes.of(key));
    if (!expired && tables.checks.markAsSeen(listed)) {
      return;
    }
    tables.checks.unmirrored.add(listed);
    // HAProxy reports an entry after its request. An erased entry has no server and is not
    // mirrored.
    if (!expired
        && line.startsWith(AFTER_KEY + "0 ", end)
        && line.indexOf(" server_key=-", end) < 0) {
      unknown.add(listed);
    }
  }

  /** Converts a key of {@code show table} to its replicated form. */
  static byte[] parseKey(KeyType type, String text) throws IOException {
    ByteArrayOutputStream key = new ByteArrayOutputStream();
    key.write(type.code);
    switch (type) {
      case INTEGER ->
          key.writeBytes(ByteBuffer.allocate(4).putInt(Integer.parseUnsignedInt(text)).array());
      case IP, IPV6 -> {
        // The brackets make it a literal, which is never looked up. Java shortens mapped addresses.
        byte[] address =
            InetAddress.getAllByName((type == KeyType.IP ? "[::ffff:" : "[") + text + "]")[0]
                .getAddress();
        if (address.length < type.fixedSize) {
          key.writeBytes(HexFormat.of().parseHex("00000000000000000000ffff"));
        }
        key.writeBytes(address);
      }
      case BINARY -> key.writeBytes(HexFormat.of().parseHex(text));
      case STRING -> unescape(text, key);
    }
    return key.toByteArray();
  }

  private static void unescape(String text, ByteArrayOutputStream to) {
    int at = 0;
    while (at < text.length()) {
      char next = text.charAt(at++);
      if (next != '\\') {
        to.write(next);
      } else if (text.charAt(at) == 'x') {
        to.write(HexFormat.fromHexDigits(text, at + 1, at + 3));
        at += 3;
      } else {
        char escaped = text.charAt(at++);
        int control = "tnre".indexOf(escaped);
        to.write(control < 0 ? escaped : "\t\n\r\u001b".charAt(control));
      }
    }
  }

  private void finish(boolean listed) {
    connection.lock.lock();
    try {
      boolean matches = listed && awaitLiveUpdates();
      if (tables.checks.number() != readNumber) {
        return;
      }
      if (matches && unknown.stream().allMatch(key -> tables.get(key) != null)) {
        connection.session.onScanCompleted();
      } else {
        connection.requestRead();
      }
    } finally {
      connection.scanning = false;
      connection.lock.unlock();
      connection.wakeUp();
    }
  }

  /** Waits until HAProxy and the mirrors have each other's updates. Needs the connection's lock. */
  static void awaitBarrier(PeerConnection connection) throws IOException, InterruptedException {
    long barrier = connection.session.tables.out.sendBarrier();
    connection.await(() -> connection.session.tables.out.hasPassed(barrier) && !connection.writing);
  }

  /** Returns false if the connection has ended, in which case the next one reads everything. */
  private boolean awaitLiveUpdates() {
    try {
      awaitBarrier(connection);
      return true;
    } catch (IOException closed) {
      return false;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
  }
}
