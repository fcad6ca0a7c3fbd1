package io.ssyncd.log.atomix;

import io.atomix.cluster.MemberId;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.log.StateMachine;
import io.ssyncd.log.atomix.base.AppliedIndexTracker;
import io.ssyncd.log.atomix.base.FatalErrorHandler;
import io.ssyncd.log.atomix.base.LocalRaftRequestHandlers;
import io.ssyncd.log.atomix.client.ProposalPipeline;
import io.ssyncd.log.atomix.statemachine.StateMachineAdapter;
import io.ssyncd.log.atomix.statemachine.StateMachineServiceType;
import java.util.concurrent.ScheduledExecutorService;
import java.util.function.BooleanSupplier;

/** Wires both ends of a proposal's path through Atomix: the client and the state machine. */
final class ProposalPath {
  final LocalRaftRequestHandlers localServer = new LocalRaftRequestHandlers();
  final ProposalPipeline pipeline;
  final StateMachineServiceType serviceType;
  final AppliedIndexTracker applied;

  ProposalPath(
      LocalRaftMember member,
      StateMachine machine,
      ScheduledExecutorService thread,
      FatalErrorHandler halt,
      BooleanSupplier hasLeader) {
    applied = new AppliedIndexTracker(thread);
    serviceType =
        new StateMachineServiceType(
            new StateMachineAdapter(machine, applied, member.membership, halt));
    pipeline =
        new ProposalPipeline(
            localServer,
            MemberId.from(member.config.member()),
            serviceType,
            thread,
            hasLeader,
            member.counters,
            member.flushes,
            ReplicatedLog.MAX_WAITING,
            member.tuning.sessionTimeout());
  }
}
