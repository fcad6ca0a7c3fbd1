package io.ssyncd.log.atomix.statemachine;

import io.atomix.primitive.operation.OperationId;
import io.atomix.primitive.service.AbstractPrimitiveService;
import io.atomix.primitive.service.BackupInput;
import io.atomix.primitive.service.BackupOutput;
import io.atomix.primitive.service.Commit;
import io.atomix.primitive.service.ServiceExecutor;
import io.ssyncd.log.atomix.roster.MemberListChange;

/**
 * The Atomix service that forwards operations to the {@link StateMachineAdapter}. The operations
 * take and return raw bytes, so replicated records never pass through Atomix's serialiser.
 */
public final class StateMachineService extends AbstractPrimitiveService<Object> {
  /** The ID of the Atomix command that applies a log entry to ssyncd's state machine. */
  public static final OperationId APPLY = OperationId.command("a");

  /**
   * The read barrier operation. It changes nothing and returns the last index applied to the state
   * machine.
   */
  public static final OperationId BARRIER = OperationId.command("b");

  /** The operation that applies a {@link MemberListChange} to the member list. */
  public static final OperationId MEMBERS = OperationId.command("m");

  private final StateMachineAdapter replica;

  StateMachineService(StateMachineServiceType type, StateMachineAdapter replica) {
    super(type);
    this.replica = replica;
  }

  @Override
  protected void configure(ServiceExecutor executor) {
    executor.handle(APPLY, this::applyEntry);
    executor.handle(
        MEMBERS, commit -> replica.applyMembershipChange(commit.index(), commit.value()));
    executor.handle(BARRIER, commit -> replica.encodeLastAppliedIndex());
  }

  private byte[] applyEntry(Commit<byte[]> commit) {
    return replica.apply(commit.index(), commit.wallClockTime().unixTimestamp(), commit.value());
  }

  @Override
  public void backup(BackupOutput output) {
    replica.handleSnapshotRequest(output);
  }

  @Override
  public void restore(BackupInput input) {
    replica.restore(input);
  }
}
