package io.ssyncd.log.atomix.codec;

import com.esotericsoftware.kryo.io.Input;
import com.esotericsoftware.kryo.io.Output;
import io.atomix.primitive.operation.OperationId;
import io.atomix.primitive.operation.PrimitiveOperation;
import io.atomix.protocols.raft.protocol.AppendRequest;
import io.atomix.protocols.raft.protocol.AppendResponse;
import io.atomix.protocols.raft.protocol.RaftResponse;
import io.atomix.protocols.raft.storage.log.entry.CommandEntry;
import io.atomix.protocols.raft.storage.log.entry.RaftLogEntry;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Writes and reads Kryo's bytes for heartbeats and ordinary commits without Kryo's reflection,
 * which costs several times as much. For anything else, a method returns null and the caller uses
 * Kryo.
 *
 * <p>Kryo writes an object as its type ID, a byte 1, and its fields in the order of their names.
 * The constants are the runs of bytes between the fields that vary.
 */
public final class CommitCodec {
  /** The command that carries an entry for ssyncd's state machine. */
  public static final OperationId APPLY = OperationId.command("a");

  private static final byte[] STORED_COMMAND = hex("db0401 e20401 e30401 03018261 0101 01");
  private static final byte[] REQUEST = hex("920401");
  private static final byte[] ONE_COMMAND = hex("1d0101 9c0401 a30401 a60401 03018261 0101 01");
  private static final byte[] NO_ENTRIES = hex("2b01");
  private static final byte[] NEW_STRING = hex("01");
  private static final byte[] RESPONSE_WITHOUT_ERROR = hex("930401 00");
  private static final byte[] OK_AND_SUCCEEDED = hex("0101 01");

  /** Usually holds all fields but the payload. The buffer grows otherwise. */
  private static final int FIELD_BYTES = 128;

  private CommitCodec() {}

  private static byte[] hex(String text) {
    return HexFormat.of().parseHex(text.replace(" ", ""));
  }

  /** Encodes an entry like {@link RaftKryoRegistrations#STORAGE}. */
  public static byte @Nullable [] encodeForLog(RaftLogEntry entry) {
    CommandEntry command = ordinaryCommand(entry);
    if (command == null) {
      return null;
    }
    Output to = start(STORED_COMMAND, command);
    writeFields(command, to);
    return to.toBytes();
  }

  /** Encodes a message like {@link RaftKryoRegistrations#PROTOCOL}. */
  static byte @Nullable [] encode(Object message) {
    if (message instanceof AppendRequest request) {
      return encodeRequest(request);
    }
    if (message instanceof AppendResponse response
        && response.succeeded()
        && response.error() == null
        && response.status() == RaftResponse.Status.OK) {
      Output to = start(RESPONSE_WITHOUT_ERROR, null);
      writeLongs(to, response.lastLogIndex());
      to.writeBytes(OK_AND_SUCCEEDED);
      writeLongs(to, response.term());
      return to.toBytes();
    }
    return null;
  }

  private static byte @Nullable [] encodeRequest(AppendRequest request) {
    List<RaftLogEntry> entries = request.entries();
    CommandEntry command = entries.size() == 1 ? ordinaryCommand(entries.get(0)) : null;
    if (command == null && !entries.isEmpty()) {
      return null;
    }
    Output to = start(REQUEST, command);
    writeLongs(to, request.commitIndex());
    to.writeBytes(command == null ? NO_ENTRIES : ONE_COMMAND);
    if (command != null) {
      writeFields(command, to);
    }
    to.writeBytes(NEW_STRING);
    to.writeString(request.leader().id());
    writeLongs(to, request.prevLogIndex(), request.prevLogTerm(), request.term());
    return to.toBytes();
  }

  private static @Nullable CommandEntry ordinaryCommand(RaftLogEntry entry) {
    return entry instanceof CommandEntry command
            && command.operation().id().equals(APPLY)
            && command.operation().value() != null
        ? command
        : null;
  }

  private static Output start(byte[] prefix, @Nullable CommandEntry command) {
    Output to =
        new Output(
            FIELD_BYTES + (command == null ? 0 : command.operation().value().length),
            Integer.MAX_VALUE);
    to.writeBytes(prefix);
    return to;
  }

  private static void writeFields(CommandEntry command, Output to) {
    byte[] payload = command.operation().value();
    to.writeVarInt(payload.length + 1, /* optimizePositive= */ true);
    to.writeBytes(payload);
    writeLongs(
        to, command.sequenceNumber(), command.session(), command.term(), command.timestamp());
  }

  private static void writeLongs(Output to, long... values) {
    for (long value : values) {
      to.writeVarLong(value, /* optimizePositive= */ false);
    }
  }

  /** Reads a message. After a null result, the input's position is undefined. */
  static @Nullable Object decode(BoundedKryoInput from) {
    if (skip(from, RESPONSE_WITHOUT_ERROR)) {
      long lastLogIndex = readLong(from);
      return skip(from, OK_AND_SUCCEEDED)
          ? new AppendResponse(RaftResponse.Status.OK, null, readLong(from), true, lastLogIndex)
          : null;
    }
    return skip(from, REQUEST) ? decodeRequest(from) : null;
  }

  private static @Nullable AppendRequest decodeRequest(Input from) {
    long commitIndex = readLong(from);
    List<RaftLogEntry> entries = new ArrayList<>(1);
    if (skip(from, ONE_COMMAND)) {
      int length = from.readVarInt(/* optimizePositive= */ true) - 1;
      if (length < 0 || length > from.limit() - from.position()) {
        return null;
      }
      PrimitiveOperation operation = new PrimitiveOperation(APPLY, from.readBytes(length));
      long sequence = readLong(from);
      long session = readLong(from);
      long term = readLong(from);
      entries.add(new CommandEntry(term, readLong(from), session, sequence, operation));
    } else if (!skip(from, NO_ENTRIES)) {
      return null;
    }
    if (!skip(from, NEW_STRING)) {
      return null;
    }
    String leader = from.readString();
    long prevLogIndex = readLong(from);
    long prevLogTerm = readLong(from);
    return new AppendRequest(
        readLong(from), leader, prevLogIndex, prevLogTerm, entries, commitIndex);
  }

  private static long readLong(Input from) {
    return from.readVarLong(/* optimizePositive= */ false);
  }

  /** Consumes the expected bytes if they come next. */
  private static boolean skip(Input from, byte[] expected) {
    int end = from.position() + expected.length;
    boolean found =
        end <= from.limit()
            && Arrays.equals(from.getBuffer(), from.position(), end, expected, 0, expected.length);
    if (found) {
      from.setPosition(end);
    }
    return found;
  }
}
