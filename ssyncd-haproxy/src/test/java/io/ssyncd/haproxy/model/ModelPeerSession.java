package io.ssyncd.haproxy.model;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.ssyncd.haproxy.model.ModelProcess.Resync;
import io.ssyncd.haproxy.model.SimulatedSockets.Connection;
import io.ssyncd.haproxy.peers.Varint;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * HAProxy's side of one peers connection. It shares no codec with the product, apart from {@link
 * Varint}. A message that ssyncd must never send fails the test.
 */
final class ModelPeerSession implements SimulatedSockets.Handler {
  private static final int RESYNC_REQUEST = 0x0000;
  private static final int RESYNC_FINISHED = 0x0001;
  private static final int RESYNC_PARTIAL = 0x0002;
  private static final int RESYNC_CONFIRM = 0x0003;
  private static final int HEARTBEAT = 0x0004;
  private static final int UPDATE = 0x0A80;
  private static final int DEFINITION = 0x0A82;
  private static final int ACK = 0x0A84;
  private static final int TIMED_UPDATE = 0x0A85;
  private static final int HAS_BODY = 0x80;

  private static final int TABLE_ID = 1;
  private static final int STRING_KEYS = 6;

  /** The bits of {@code server_id}, {@code gpt0} and {@code server_key}. */
  private static final int STORED_DATA = 1 | 1 << 1 | 1 << 19;

  /** Includes the NUL after a key of 32 characters. */
  private static final int KEY_SIZE = 33;

  private static final int DICTIONARY_SLOTS = 128;
  private static final int MAX_MESSAGE_BYTES = 128;
  private static final int HELLO_LINES = 3;
  private static final long HEARTBEAT_MS = 3000;
  private static final long SILENCE_MS = 5000;
  private static final Duration TIMER_INTERVAL = Duration.ofSeconds(1);

  /** A full read sends the unacknowledged updates and the peers' entries first, then the rest. */
  private enum Teaching {
    NONE,
    AFTER_ORIGIN,
    UP_TO_ORIGIN,
    UNCONFIRMED
  }

  private final ModelProcess process;
  private final ModelTable table;
  private final Connection connection;
  private final List<String> sentNames = new ArrayList<>();
  private final Map<Integer, String> receivedNames = new HashMap<>();
  private final ByteBuffer body = ByteBuffer.allocate(MAX_MESSAGE_BYTES);
  private final ByteBuffer output = ByteBuffer.allocate(16_384);

  private boolean established;
  private boolean definitionSent;
  private boolean definitionReceived;
  private boolean learning;
  private boolean respondedPartial;
  private boolean stepScheduled;
  private Teaching teaching = Teaching.NONE;
  private long teachingOriginId;
  private long pushedId;
  private int confirmationsDue;
  private int receivedId;
  private int confirmedId;
  private long receivedMs;
  private long heartbeatMs;

  ModelPeerSession(ModelProcess process, Connection connection) {
    this.process = process;
    this.table = process.table;
    this.connection = connection;
  }

  /** Returns whether the process awaits the response to its resync request. */
  boolean isLearning() {
    return learning;
  }

  @Override
  public void onInput(ByteBuffer input) {
    receivedMs = process.nowMs();
    if (!established) {
      handshake(input);
    }
    while (process.peer == this && input.remaining() >= Short.BYTES) {
      int code = input.mark().getShort() & 0xFFFF;
      int length = (code & HAS_BODY) == 0 ? 0 : readLength(input);
      if (length > input.remaining()) {
        input.reset();
        break;
      }
      onMessage(code, input.slice(input.position(), length));
      input.position(input.position() + length);
    }
    sendPending();
  }

  private static int readLength(ByteBuffer input) {
    try {
      return (int) Varint.read(input);
    } catch (BufferUnderflowException incomplete) {
      return Integer.MAX_VALUE;
    }
  }

  private void handshake(ByteBuffer input) {
    String[] lines = ISO_8859_1.decode(input.duplicate()).toString().split("\n", HELLO_LINES + 1);
    if (lines.length <= HELLO_LINES) {
      return;
    }
    input.position(input.limit() - lines[HELLO_LINES].length());
    require(lines[0].equals("HAProxyS 2.1") && lines[2].startsWith("ssyncd "), "a wrong hello");
    boolean accepted = lines[1].equals(HaproxyModel.LOCAL_PEER);
    if (!process.stopping) {
      connection.respond(ISO_8859_1.encode(accepted ? "200\n" : "503\n"));
    }
    if (process.stopping || !accepted) {
      connection.hangUp();
      return;
    }
    process.disconnectPeer();
    process.peer = this;
    established = true;
    pushedId = process.acknowledgedId;
    teachingOriginId = pushedId;
    heartbeatMs = process.nowMs();
    process.after(TIMER_INTERVAL, this::onTimer);
  }

  private void onTimer() {
    if (process.peer != this) {
      return;
    }
    if (process.nowMs() - receivedMs >= SILENCE_MS) {
      hangUp();
      return;
    }
    if (process.nowMs() - heartbeatMs >= HEARTBEAT_MS) {
      heartbeatMs = process.nowMs();
      output.putShort((short) HEARTBEAT);
      sendPending();
    }
    process.after(TIMER_INTERVAL, this::onTimer);
  }

  private void onMessage(int code, ByteBuffer message) {
    switch (code) {
      case RESYNC_REQUEST -> {
        teaching = Teaching.AFTER_ORIGIN;
        teachingOriginId = process.acknowledgedId;
        pushedId = teachingOriginId;
      }
      case RESYNC_FINISHED, RESYNC_PARTIAL -> {
        if (learning && code == RESYNC_FINISHED) {
          process.resync = Resync.FINISHED;
        } else if (learning) {
          respondedPartial = true;
          process.restartResyncTimeout();
        }
        learning = false;
        confirmationsDue++;
      }
      case RESYNC_CONFIRM -> {
        teaching = Teaching.NONE;
        process.acknowledgedId = teachingOriginId;
        pushedId = teachingOriginId;
      }
      case HEARTBEAT -> {}
      case DEFINITION -> {
        require(message.equals(encodeDefinition().flip()), "another table's definition");
        body.clear();
        definitionReceived = true;
      }
      case ACK -> {
        require(Varint.read(message) == TABLE_ID, "an acknowledgement for another table");
        if (teaching == Teaching.NONE) {
          process.acknowledgedId = Integer.toUnsignedLong(message.getInt());
        }
      }
      case TIMED_UPDATE -> onUpdate(message);
      default -> require(false, "the message 0x" + Integer.toHexString(code));
    }
  }

  private void onUpdate(ByteBuffer message) {
    require(definitionReceived, "an update before its table's definition");
    receivedId = message.getInt();
    int lifetimeMs = message.getInt();
    String key = readText(message);
    int serverId = (int) Varint.read(message);
    long tag = Varint.read(message);
    String name = null;
    if (Varint.read(message) > 0) {
      int slot = Varint.read(message, 1, DICTIONARY_SLOTS, "A dictionary slot");
      if (message.hasRemaining()) {
        receivedNames.put(slot, readText(message));
      }
      name = receivedNames.get(slot);
    }
    process.receive(key, lifetimeMs, serverId, name, tag);
  }

  /** Sends what is due. Confirmations follow all updates, and wait for the end of a full read. */
  void sendPending() {
    if (process.peer != this) {
      return;
    }
    if (process.resync == Resync.FROM_PEER && !learning && !respondedPartial) {
      learning = true;
      output.putShort((short) RESYNC_REQUEST);
    }
    if (receivedId != confirmedId) {
      Varint.write(TABLE_ID, body);
      body.putInt(receivedId);
      endMessage(ACK);
      confirmedId = receivedId;
    }
    if (!stepScheduled && sendEntries()) {
      for (; confirmationsDue > 0; confirmationsDue--) {
        output.putShort((short) RESYNC_CONFIRM);
      }
    } else if (!stepScheduled) {
      stepScheduled = true;
      process.inNextStep(
          () -> {
            stepScheduled = false;
            sendPending();
          });
    }
    connection.respond(output.flip());
    output.clear();
  }

  /** Returns false if more entries are due. */
  private boolean sendEntries() {
    if (teaching == Teaching.UNCONFIRMED
        || (teaching == Teaching.NONE && (learning || pushedId == table.lastLocalUpdateId()))) {
      return true;
    }
    if (!definitionSent) {
      encodeDefinition();
      endMessage(DEFINITION);
      definitionSent = true;
    }
    for (int left = process.entriesPerStep(); left > 0; left--) {
      long maxId =
          switch (teaching) {
            case AFTER_ORIGIN -> Long.MAX_VALUE;
            case UP_TO_ORIGIN -> teachingOriginId;
            default -> table.lastLocalUpdateId();
          };
      ModelTable.Entry entry = table.nextUpdate(pushedId, maxId);
      if (entry != null) {
        sendUpdate(entry);
        pushedId = entry.updateId;
      } else if (teaching == Teaching.AFTER_ORIGIN) {
        teaching = Teaching.UP_TO_ORIGIN;
        pushedId = 0;
      } else if (teaching == Teaching.UP_TO_ORIGIN) {
        teaching = Teaching.UNCONFIRMED;
        boolean complete = process.resync == Resync.FINISHED;
        output.putShort((short) (complete ? RESYNC_FINISHED : RESYNC_PARTIAL));
        return true;
      } else {
        pushedId = maxId;
        return true;
      }
    }
    return false;
  }

  private ByteBuffer encodeDefinition() {
    Varint.write(TABLE_ID, body);
    writeText(HaproxyModel.TABLE, body);
    for (int number : new int[] {STRING_KEYS, KEY_SIZE, STORED_DATA, table.expireMs}) {
      Varint.write(number, body);
    }
    return body;
  }

  /** Only a full read carries the entry's remaining lifetime. */
  private void sendUpdate(ModelTable.Entry entry) {
    boolean timed = teaching != Teaching.NONE;
    body.putInt((int) entry.updateId);
    if (timed) {
      body.putInt((int) table.remainingMs(entry));
    }
    writeText(entry.key, body);
    Varint.write(entry.serverId, body);
    Varint.write(entry.tag, body);
    ByteBuffer server = ByteBuffer.allocate(MAX_MESSAGE_BYTES);
    if (entry.serverName != null) {
      int index = sentNames.indexOf(entry.serverName);
      Varint.write((index < 0 ? sentNames.size() : index) + 1, server);
      if (index < 0) {
        sentNames.add(entry.serverName);
        writeText(entry.serverName, server);
      }
    }
    Varint.write(server.position(), body);
    body.put(server.flip());
    endMessage(timed ? TIMED_UPDATE : UPDATE);
  }

  private void endMessage(int code) {
    Varint.write(body.position(), output.putShort((short) code));
    output.put(body.flip());
    body.clear();
  }

  private static void writeText(String text, ByteBuffer to) {
    Varint.write(text.length(), to);
    to.put(text.getBytes(ISO_8859_1));
  }

  private static String readText(ByteBuffer from) {
    byte[] text = new byte[(int) Varint.read(from)];
    from.get(text);
    return new String(text, ISO_8859_1);
  }

  private static void require(boolean valid, String violation) {
    if (!valid) {
      throw new AssertionError("ssyncd sent " + violation + " to HAProxy.");
    }
  }

  void hangUp() {
    connection.hangUp();
    onClosed();
  }

  @Override
  public void onClosed() {
    if (process.peer == this) {
      process.peer = null;
      if (learning) {
        process.restartResyncTimeout();
      }
    }
  }
}
