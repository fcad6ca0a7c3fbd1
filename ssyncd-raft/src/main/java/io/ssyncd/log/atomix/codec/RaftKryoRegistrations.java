package io.ssyncd.log.atomix.codec;

import com.esotericsoftware.kryo.Kryo;
import com.esotericsoftware.kryo.KryoException;
import com.esotericsoftware.kryo.Serializer;
import com.esotericsoftware.kryo.io.Input;
import com.esotericsoftware.kryo.io.Output;
import com.google.common.collect.HashMultiset;
import com.google.common.collect.ImmutableList;
import com.google.common.collect.ImmutableMap;
import com.google.common.collect.ImmutableSet;
import com.google.common.collect.Maps;
import com.google.common.collect.Multisets;
import com.google.common.collect.Sets;
import io.atomix.cluster.MemberId;
import io.atomix.primitive.event.PrimitiveEvent;
import io.atomix.primitive.event.impl.DefaultEventType;
import io.atomix.primitive.operation.OperationType;
import io.atomix.primitive.operation.PrimitiveOperation;
import io.atomix.primitive.operation.impl.DefaultOperationId;
import io.atomix.primitive.service.ServiceConfig;
import io.atomix.primitive.session.SessionId;
import io.atomix.primitive.session.SessionMetadata;
import io.atomix.protocols.raft.RaftError;
import io.atomix.protocols.raft.ReadConsistency;
import io.atomix.protocols.raft.cluster.RaftMember;
import io.atomix.protocols.raft.cluster.impl.DefaultRaftMember;
import io.atomix.protocols.raft.protocol.AppendRequest;
import io.atomix.protocols.raft.protocol.AppendResponse;
import io.atomix.protocols.raft.protocol.CloseSessionRequest;
import io.atomix.protocols.raft.protocol.CloseSessionResponse;
import io.atomix.protocols.raft.protocol.CommandRequest;
import io.atomix.protocols.raft.protocol.CommandResponse;
import io.atomix.protocols.raft.protocol.ConfigureRequest;
import io.atomix.protocols.raft.protocol.ConfigureResponse;
import io.atomix.protocols.raft.protocol.HeartbeatRequest;
import io.atomix.protocols.raft.protocol.HeartbeatResponse;
import io.atomix.protocols.raft.protocol.InstallRequest;
import io.atomix.protocols.raft.protocol.InstallResponse;
import io.atomix.protocols.raft.protocol.JoinRequest;
import io.atomix.protocols.raft.protocol.JoinResponse;
import io.atomix.protocols.raft.protocol.KeepAliveRequest;
import io.atomix.protocols.raft.protocol.KeepAliveResponse;
import io.atomix.protocols.raft.protocol.LeaveRequest;
import io.atomix.protocols.raft.protocol.LeaveResponse;
import io.atomix.protocols.raft.protocol.MetadataRequest;
import io.atomix.protocols.raft.protocol.MetadataResponse;
import io.atomix.protocols.raft.protocol.OpenSessionRequest;
import io.atomix.protocols.raft.protocol.OpenSessionResponse;
import io.atomix.protocols.raft.protocol.PollRequest;
import io.atomix.protocols.raft.protocol.PollResponse;
import io.atomix.protocols.raft.protocol.PublishRequest;
import io.atomix.protocols.raft.protocol.QueryRequest;
import io.atomix.protocols.raft.protocol.QueryResponse;
import io.atomix.protocols.raft.protocol.RaftResponse;
import io.atomix.protocols.raft.protocol.ReconfigureRequest;
import io.atomix.protocols.raft.protocol.ReconfigureResponse;
import io.atomix.protocols.raft.protocol.ResetRequest;
import io.atomix.protocols.raft.protocol.VoteRequest;
import io.atomix.protocols.raft.protocol.VoteResponse;
import io.atomix.protocols.raft.storage.log.entry.CloseSessionEntry;
import io.atomix.protocols.raft.storage.log.entry.CommandEntry;
import io.atomix.protocols.raft.storage.log.entry.ConfigurationEntry;
import io.atomix.protocols.raft.storage.log.entry.InitializeEntry;
import io.atomix.protocols.raft.storage.log.entry.KeepAliveEntry;
import io.atomix.protocols.raft.storage.log.entry.MetadataEntry;
import io.atomix.protocols.raft.storage.log.entry.OpenSessionEntry;
import io.atomix.protocols.raft.storage.log.entry.QueryEntry;
import io.atomix.protocols.raft.storage.system.Configuration;
import io.atomix.utils.Version;
import io.atomix.utils.serializer.Namespace;
import io.atomix.utils.serializer.serializers.ArraysAsListSerializer;
import io.atomix.utils.serializer.serializers.ImmutableListSerializer;
import io.atomix.utils.serializer.serializers.ImmutableMapSerializer;
import io.atomix.utils.serializer.serializers.ImmutableSetSerializer;
import io.atomix.utils.time.LogicalTimestamp;
import io.atomix.utils.time.WallClockTimestamp;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.LinkedList;
import java.util.Optional;
import java.util.Properties;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArraySet;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Registers the classes in Raft messages and files with Kryo, in the same order as Atomix 3.1.12
 * does (Namespaces, RaftNamespaces). Atomix's own registrations cannot be used, because they
 * include JDK classes that are never sent and on which a JVM with strong encapsulation forbids
 * reflection.
 *
 * <p>The order determines the type IDs, which are stored on disk and sent over the network. Never
 * reorder, insert or remove a registration.
 */
public final class RaftKryoRegistrations {
  private static final int FIRST_PROTOCOL_TYPE_ID = 500;
  private static final int FIRST_STORAGE_TYPE_ID = 600;

  /** The types in Raft messages between members. */
  static final Namespace PROTOCOL =
      newNamespaceBuilderWithBasicTypes()
          .nextId(FIRST_PROTOCOL_TYPE_ID)
          .register(OpenSessionRequest.class)
          .register(OpenSessionResponse.class)
          .register(CloseSessionRequest.class)
          .register(CloseSessionResponse.class)
          .register(KeepAliveRequest.class)
          .register(KeepAliveResponse.class)
          .register(HeartbeatRequest.class)
          .register(HeartbeatResponse.class)
          .register(QueryRequest.class)
          .register(QueryResponse.class)
          .register(CommandRequest.class)
          .register(CommandResponse.class)
          .register(MetadataRequest.class)
          .register(MetadataResponse.class)
          .register(JoinRequest.class)
          .register(JoinResponse.class)
          .register(LeaveRequest.class)
          .register(LeaveResponse.class)
          .register(ConfigureRequest.class)
          .register(ConfigureResponse.class)
          .register(ReconfigureRequest.class)
          .register(ReconfigureResponse.class)
          .register(InstallRequest.class)
          .register(InstallResponse.class)
          .register(PollRequest.class)
          .register(PollResponse.class)
          .register(VoteRequest.class)
          .register(VoteResponse.class)
          .register(AppendRequest.class)
          .register(AppendResponse.class)
          .register(PublishRequest.class)
          .register(ResetRequest.class)
          .register(RaftResponse.Status.class)
          .register(RaftError.class)
          .register(RaftError.Type.class)
          .register(ReadConsistency.class)
          .register(SessionMetadata.class)
          .register(CloseSessionEntry.class)
          .register(CommandEntry.class)
          .register(ConfigurationEntry.class)
          .register(InitializeEntry.class)
          .register(KeepAliveEntry.class)
          .register(MetadataEntry.class)
          .register(OpenSessionEntry.class)
          .register(QueryEntry.class)
          .register(PrimitiveOperation.class)
          .register(PrimitiveEvent.class)
          .register(DefaultEventType.class)
          .register(DefaultOperationId.class)
          .register(OperationType.class)
          .register(ReadConsistency.class)
          .register(ArrayList.class)
          .register(LinkedList.class)
          .register(Collections.emptyList().getClass())
          .register(HashSet.class)
          .register(DefaultRaftMember.class)
          .register(MemberId.class)
          .register(SessionId.class)
          .register(RaftMember.Type.class)
          .register(Instant.class)
          .register(Configuration.class)
          .build("RaftProtocol");

  /**
   * The classes that Kryo may serialise in Raft log segments and in the file that stores the Raft
   * configuration.
   */
  public static final Namespace STORAGE =
      newNamespaceBuilderWithBasicTypes()
          .nextId(FIRST_STORAGE_TYPE_ID)
          .register(CloseSessionEntry.class)
          .register(CommandEntry.class)
          .register(ConfigurationEntry.class)
          .register(InitializeEntry.class)
          .register(KeepAliveEntry.class)
          .register(MetadataEntry.class)
          .register(OpenSessionEntry.class)
          .register(QueryEntry.class)
          .register(PrimitiveOperation.class)
          .register(DefaultOperationId.class)
          .register(OperationType.class)
          .register(ReadConsistency.class)
          .register(ArrayList.class)
          .register(HashSet.class)
          .register(DefaultRaftMember.class)
          .register(MemberId.class)
          .register(RaftMember.Type.class)
          .register(Instant.class)
          .register(Configuration.class)
          .build("RaftStorage");

  /** The types in an Atomix service configuration. */
  public static final Namespace CONFIGURATION =
      newNamespaceBuilderWithBasicTypes().register(ServiceConfig.class).build("ServiceConfig");

  private RaftKryoRegistrations() {}

  private static Namespace.Builder newNamespaceBuilderWithBasicTypes() {
    return Namespace.builder()
        .register(byte[].class)
        .register(new RejectingSerializer(), AtomicBoolean.class)
        .register(new RejectingSerializer(), AtomicInteger.class)
        .register(new RejectingSerializer(), AtomicLong.class)
        .register(
            new ImmutableListSerializer(),
            ImmutableList.class,
            ImmutableList.of(1).getClass(),
            ImmutableList.of(1, 2).getClass(),
            ImmutableList.of(1, 2, 3).subList(1, 3).getClass())
        .register(
            new ImmutableSetSerializer(),
            ImmutableSet.class,
            ImmutableSet.of().getClass(),
            ImmutableSet.of(1).getClass(),
            ImmutableSet.of(1, 2).getClass())
        .register(
            new ImmutableMapSerializer(),
            ImmutableMap.class,
            ImmutableMap.of().getClass(),
            ImmutableMap.of("a", 1).getClass(),
            ImmutableMap.of("R", 2, "D", 2).getClass())
        .register(Collections.unmodifiableSet(Collections.emptySet()).getClass())
        .register(HashMap.class)
        .register(ConcurrentHashMap.class)
        .register(CopyOnWriteArraySet.class)
        .register(
            ArrayList.class, LinkedList.class, HashSet.class, LinkedHashSet.class, ArrayDeque.class)
        .register(new RejectingSerializer(), HashMultiset.class)
        .register(new RejectingSerializer(), Multisets.immutableEntry("", 0).getClass())
        .register(new RejectingSerializer(), Sets.class)
        .register(new RejectingSerializer(), Maps.immutableEntry("a", "b").getClass())
        .register(new ArraysAsListSerializer(), Arrays.asList().getClass())
        .register(Collections.singletonList(1).getClass())
        .register(Duration.class)
        .register(Collections.emptySet().getClass())
        .register(Optional.class)
        .register(Collections.emptyList().getClass())
        .register(Collections.singleton(Object.class).getClass())
        .register(Properties.class)
        .register(int[].class)
        .register(long[].class)
        .register(short[].class)
        .register(double[].class)
        .register(float[].class)
        .register(char[].class)
        .register(String[].class)
        .register(boolean[].class)
        .register(Object[].class)
        .register(LogicalTimestamp.class)
        .register(WallClockTimestamp.class)
        .register(Version.class);
  }

  /**
   * A serializer that always throws. It is registered for types that never occur in a valid
   * message, so that they still occupy their Kryo type IDs.
   */
  private static final class RejectingSerializer extends Serializer<Object> {
    @Override
    public void write(Kryo kryo, Output output, Object object) {
      throw new KryoException(object.getClass() + " is not allowed in a Raft message");
    }

    @Override
    public Object read(Kryo kryo, Input input, Class<Object> type) {
      throw new KryoException(type + " is not allowed in a Raft message");
    }
  }
}
