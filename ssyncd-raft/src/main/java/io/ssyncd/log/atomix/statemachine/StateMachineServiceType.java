package io.ssyncd.log.atomix.statemachine;

import io.atomix.primitive.PrimitiveBuilder;
import io.atomix.primitive.PrimitiveManagementService;
import io.atomix.primitive.PrimitiveType;
import io.atomix.primitive.PrimitiveTypeRegistry;
import io.atomix.primitive.config.PrimitiveConfig;
import io.atomix.primitive.service.PrimitiveService;
import io.atomix.primitive.service.ServiceConfig;
import io.atomix.protocols.raft.protocol.OpenSessionRequest;
import io.atomix.utils.serializer.Namespace;
import io.atomix.utils.serializer.Serializer;
import io.ssyncd.log.atomix.codec.RaftKryoRegistrations;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;

/**
 * The only Atomix service type that ssyncd runs. It also serves as a registry that contains only
 * this type.
 */
@SuppressWarnings("rawtypes")
public final class StateMachineServiceType implements PrimitiveType, PrimitiveTypeRegistry {
  /**
   * The name of the service type and of its only instance. It is stored in the Raft log and must
   * never change.
   */
  public static final String NAME = "table";

  /** The serialised service configuration, which is empty. */
  public static final byte[] CONFIG =
      Serializer.using(RaftKryoRegistrations.CONFIGURATION).encode(new ServiceConfig());

  private final StateMachineAdapter replica;

  public StateMachineServiceType(StateMachineAdapter replica) {
    this.replica = replica;
  }

  /**
   * Returns whether a request to open an Atomix client session is acceptable. The request must name
   * ssyncd's service and carry an empty service configuration. Any other configuration is unsafe,
   * because every member would deserialise it without length checks.
   */
  public static boolean isValidAtomixOpenSessionRequest(OpenSessionRequest request) {
    return NAME.equals(request.serviceName()) && Arrays.equals(CONFIG, request.serviceConfig());
  }

  public StateMachineAdapter stateMachineAdapter() {
    return replica;
  }

  @Override
  public String name() {
    return NAME;
  }

  @Override
  public Namespace namespace() {
    return RaftKryoRegistrations.CONFIGURATION;
  }

  @Override
  public PrimitiveService newService(ServiceConfig config) {
    return replica.newService(this);
  }

  @Override
  public PrimitiveConfig newConfig() {
    throw new UnsupportedOperationException(
        "ssyncd does not support Atomix's client API, so this call is a bug");
  }

  @Override
  public PrimitiveBuilder newBuilder(
      String name, PrimitiveConfig config, PrimitiveManagementService service) {
    throw new UnsupportedOperationException(
        "ssyncd does not support Atomix's client API, so this call is a bug");
  }

  @Override
  public Collection<PrimitiveType> getPrimitiveTypes() {
    return List.of(this);
  }

  @Override
  public PrimitiveType getPrimitiveType(String name) {
    return this;
  }
}
