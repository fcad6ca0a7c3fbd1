package io.ssyncd.log.atomix.codec;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import com.esotericsoftware.kryo.KryoException;
import com.google.common.collect.ImmutableList;
import com.google.common.collect.ImmutableMap;
import com.google.common.collect.ImmutableSet;
import io.atomix.cluster.MemberId;
import io.atomix.primitive.operation.OperationType;
import io.atomix.primitive.operation.PrimitiveOperation;
import io.atomix.primitive.operation.impl.DefaultOperationId;
import io.atomix.protocols.raft.ReadConsistency;
import io.atomix.protocols.raft.cluster.RaftMember;
import io.atomix.protocols.raft.cluster.impl.DefaultRaftMember;
import io.atomix.protocols.raft.protocol.AppendRequest;
import io.atomix.protocols.raft.protocol.AppendResponse;
import io.atomix.protocols.raft.protocol.CommandRequest;
import io.atomix.protocols.raft.protocol.ConfigureRequest;
import io.atomix.protocols.raft.protocol.InstallRequest;
import io.atomix.protocols.raft.protocol.KeepAliveRequest;
import io.atomix.protocols.raft.protocol.OpenSessionRequest;
import io.atomix.protocols.raft.protocol.PollRequest;
import io.atomix.protocols.raft.protocol.RaftResponse;
import io.atomix.protocols.raft.protocol.TransferRequest;
import io.atomix.protocols.raft.protocol.TransferResponse;
import io.atomix.protocols.raft.storage.log.entry.CommandEntry;
import io.atomix.protocols.raft.storage.log.entry.ConfigurationEntry;
import io.atomix.protocols.raft.storage.log.entry.InitializeEntry;
import io.atomix.utils.serializer.Serializer;
import io.ssyncd.log.atomix.base.AppliedIndexTracker;
import io.ssyncd.log.atomix.base.FatalErrorHandler;
import io.ssyncd.log.atomix.statemachine.StateMachineAdapter;
import io.ssyncd.log.atomix.statemachine.StateMachineServiceType;
import io.ssyncd.session.ThreadAllocations;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class WireFormatTest {
  /**
   * A length above one hundred million, encoded as a variable-length integer and as a fixed-length
   * integer.
   */
  private static final List<byte[]> HUGE_LENGTHS =
      List.of(
          new byte[] {(byte) 0xc0, (byte) 0x80, (byte) 0x80, (byte) 0x80, 1},
          new byte[] {8, 0, 0, 0});

  /**
   * About one hundredth of the memory that a decoder would allocate if it trusted a corrupt length
   * field.
   */
  private static final long MAX_ALLOCATED_BYTES = 4 << 20;

  private final Serializer serializer = WireFormat.serializer();

  /**
   * Decodes one valid and one invalid message, so that class loading does not count toward the
   * measured allocations.
   */
  @BeforeEach
  void warmUpSerializer() {
    long unused =
        bytesAllocatedByDecode(serializer.encode("a"))
            + bytesAllocatedByDecode(new byte[] {-1, -1, -1, -1});
  }

  @Test
  void readerWithoutTheFlushedMarkSeesOrdinaryAppendMessages() {
    AppendRequest request = new AppendRequest(2, "m1", 7, 2, new ArrayList<>(), 7);
    AppendResponse response = new AppendResponse(RaftResponse.Status.OK, null, 2, true, 8);

    for (Object message :
        List.of(
            request,
            new FlushedAppend.Request(request),
            request,
            response,
            new FlushedAppend.Response(response),
            response)) {
      byte[] bytes = serializer.encode(message);

      assertThat(serializer.<Object>decode(bytes)).isEqualTo(message).hasSameClassAs(message);
      Object released = RaftKryoRegistrations.PROTOCOL.deserialize(bytes);
      assertThat(released)
          .isEqualTo(message)
          .isOfAnyClassIn(AppendRequest.class, AppendResponse.class);
    }
  }

  @Test
  void serializesLeadershipTransferMessages() {
    TransferRequest request = TransferRequest.builder().withMember(MemberId.from("m2")).build();
    TransferRequest read = serializer.decode(serializer.encode(request));
    assertThat(read.member()).isEqualTo(MemberId.from("m2"));
    TransferResponse response =
        serializer.decode(
            serializer.encode(
                TransferResponse.builder().withStatus(RaftResponse.Status.OK).build()));
    assertThat(response.status()).isEqualTo(RaftResponse.Status.OK);
  }

  private static OpenSessionRequest session(String service, byte[] config) {
    return OpenSessionRequest.builder()
        .withMemberId(MemberId.from("m1"))
        .withServiceName(service)
        .withServiceType(
            new StateMachineServiceType(
                new StateMachineAdapter(
                    null,
                    new AppliedIndexTracker(Runnable::run),
                    null,
                    new FatalErrorHandler(w -> {}))))
        .withServiceConfig(config)
        .withReadConsistency(ReadConsistency.SEQUENTIAL)
        .withMinTimeout(1)
        .withMaxTimeout(2)
        .build();
  }

  /**
   * Atomix decodes the service name and configuration only when it applies the entry, so they must
   * be validated beforehand.
   */
  @Test
  void rejectsOpenSessionRequestWithWrongServiceNameOrConfig() {
    assertThat(
            StateMachineServiceType.isValidAtomixOpenSessionRequest(
                session("table", StateMachineServiceType.CONFIG)))
        .isTrue();
    assertThat(
            StateMachineServiceType.isValidAtomixOpenSessionRequest(
                session("chair", StateMachineServiceType.CONFIG)))
        .isFalse();
    assertThat(
            StateMachineServiceType.isValidAtomixOpenSessionRequest(
                session("table", HUGE_LENGTHS.get(0))))
        .isFalse();
  }

  private static PrimitiveOperation operation(int bytes) {
    return new PrimitiveOperation(
        new DefaultOperationId("propose", OperationType.COMMAND), new byte[bytes]);
  }

  private static List<RaftMember> members() {
    List<RaftMember> members = new ArrayList<>();
    for (String name : List.of("m1", "m\u00fcnchen-2.".repeat(8))) {
      members.add(
          new DefaultRaftMember(
              MemberId.from(name),
              RaftMember.Type.ACTIVE,
              Instant.ofEpochMilli(1_700_000_000_000L)));
    }
    return members;
  }

  @Test
  void messagesSurviveEncodeDecodeRoundTrip() {
    for (Object message : messages()) {
      Object read = serializer.decode(serializer.encode(message));
      assertThat(read)
          .usingRecursiveComparison()
          .ignoringFieldsMatchingRegexes(".*typeChangeListeners")
          .isEqualTo(message);
    }
  }

  @Test
  @Tag("raft")
  void corruptLengthFieldDoesNotCauseLargeAllocation() {
    for (Object message : messages()) {
      byte[] good = serializer.encode(message);
      for (int at = 1; at < good.length; at++) {
        for (byte[] length : HUGE_LENGTHS) {
          byte[] bad = good.clone();
          System.arraycopy(length, 0, bad, at, Math.min(length.length, bad.length - at));
          assertThat(bytesAllocatedByDecode(bad))
              .as("%s, changed at %s", message, at)
              .isLessThan(MAX_ALLOCATED_BYTES);
        }
      }
    }
  }

  /** Each nested list claims to have as many elements as there are bytes left in the message. */
  @Test
  void nestedListsWithForgedSizesDoNotCauseLargeAllocation() {
    byte[] empty = serializer.encode(new ArrayList<>());
    ByteBuffer nested = ByteBuffer.allocate(400_000);
    while (nested.remaining() > empty.length + 2) {
      int claimed = Math.min(nested.remaining(), 1 << 20);
      nested.put(empty, 0, empty.length - 1);
      nested
          .put((byte) (claimed | 0x80))
          .put((byte) (claimed >> 7 | 0x80))
          .put((byte) (claimed >> 14));
    }
    assertThat(catchThrowable(() -> serializer.decode(nested.array())))
        .isInstanceOf(KryoException.class);
    assertThat(bytesAllocatedByDecode(nested.array())).isLessThan(MAX_ALLOCATED_BYTES);
  }

  /**
   * Returns the number of bytes allocated while decoding the message, whether or not decoding
   * succeeds.
   */
  private long bytesAllocatedByDecode(byte[] message) {
    long before = ThreadAllocations.bytes();
    Throwable refusal = catchThrowable(() -> serializer.decode(message));
    long after = ThreadAllocations.bytes();
    assertThat(refusal instanceof Error).as("%s", refusal).isFalse();
    return after - before;
  }

  /**
   * Returns sample messages that cover every field type and every type that is encoded with a
   * length.
   */
  private static List<Object> messages() {
    return List.of(
        AppendRequest.builder()
            .withTerm(7)
            .withLeader(MemberId.from("m1"))
            .withPrevLogIndex(41)
            .withPrevLogTerm(7)
            .withEntries(
                new InitializeEntry(7, 1_700_000_000_000L),
                new ConfigurationEntry(7, 1_700_000_000_000L, members()),
                new CommandEntry(7, 1_700_000_000_000L, 3, 9, operation(30)))
            .withCommitIndex(40)
            .build(),
        ConfigureRequest.builder()
            .withTerm(7)
            .withLeader(MemberId.from("m1"))
            .withIndex(40)
            .withTime(1)
            .withMembers(members())
            .build(),
        InstallRequest.builder()
            .withTerm(7)
            .withLeader(MemberId.from("m1"))
            .withIndex(40)
            .withTimestamp(1)
            .withVersion(1)
            .withOffset(0)
            .withData(new byte[200])
            .withComplete(true)
            .build(),
        KeepAliveRequest.builder()
            .withSessionIds(new long[] {1, 2, 3})
            .withCommandSequences(new long[] {4, 5, 6})
            .withEventIndexes(new long[] {7, 8, 9})
            .build(),
        session("table", new byte[100]),
        CommandRequest.builder()
            .withSession(1)
            .withSequence(2)
            .withOperation(operation(100))
            .build(),
        PollRequest.builder()
            .withTerm(7)
            .withCandidate(MemberId.from("m1"))
            .withLastLogIndex(41)
            .withLastLogTerm(7)
            .build(),
        ImmutableList.of("a", "b", "c"),
        ImmutableSet.of("a", "b", "c"),
        ImmutableMap.of("a", 1, "b", 2, "c", 3),
        Arrays.asList("a", "b", "c"),
        new ArrayList<>(List.of(new ArrayList<>(List.of("a", "b")), "c")),
        new HashSet<>(List.of("a", "b", "c")),
        new HashMap<>(Map.of("a", "b", "c", "d")),
        new Object[] {"a", "b", "c"},
        new String[] {"a", "b", "c"},
        new boolean[] {true, false, true},
        new int[] {1, 2, 3},
        new double[] {1, 2, 3});
  }
}
