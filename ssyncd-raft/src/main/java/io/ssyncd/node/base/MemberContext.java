package io.ssyncd.node.base;

import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.runtime.NodeLoop;
import io.ssyncd.node.time.ClusterTime;
import io.ssyncd.table.state.SessionTable;

/** The settings, threads and storage that all parts of one member share. */
public record MemberContext(
    MemberRuntime runtime,
    NodeConfig config,
    NodeTuning tuning,
    ReplicatedLog raft,
    SessionTable table,
    ClusterTime time,
    DataDirectory directory,
    MaintenanceModeFlag maintenanceMode,
    Loops threads) {

  public String name() {
    return config.name();
  }

  /** Returns the node thread. */
  public NodeLoop loop() {
    return threads.node();
  }

  /** Returns whether this member is a witness or in maintenance mode. */
  public boolean mustNotServe() {
    return config.witness() || maintenanceMode.isEnabled();
  }

  /**
   * The threads of a member. Each replicated farm or record kind has an additional writer thread.
   *
   * <p>Because a disk can hang, each file has its own thread, and the thread that polls the VIP
   * writes no file.
   *
   * @param node owns the promotion and replication state
   * @param ingest batches changes and proposes them to the Raft log
   * @param vipPoller polls the operating system, mainly for the VIP
   * @param keepalivedChecker waits for keepalived's dump
   * @param trackFileWriter writes keepalived's track file
   * @param faults samples the warnings for the other members, and runs checks that may block
   * @param persistence writes the small files that tell the next daemon how far this one came
   */
  public record Loops(
      NodeLoop node,
      NodeLoop ingest,
      NodeLoop vipPoller,
      NodeLoop keepalivedChecker,
      NodeLoop trackFileWriter,
      NodeLoop faults,
      NodeLoop persistence)
      implements AutoCloseable {

    public static Loops of(MemberRuntime runtime, String member) {
      return new Loops(
          runtime.newLoop("ssyncd-node-" + member),
          runtime.newLoop("ssyncd-ingest-" + member),
          runtime.newLoop("ssyncd-watch-" + member),
          runtime.newLoop("ssyncd-vrrp-" + member),
          runtime.newLoop("ssyncd-track-" + member),
          runtime.newLoop("ssyncd-faults-" + member),
          runtime.newLoop("ssyncd-keep-" + member));
    }

    /** Shuts down all threads without waiting for their running tasks. */
    @Override
    public void close() {
      node.close();
      ingest.close();
      vipPoller.close();
      keepalivedChecker.close();
      trackFileWriter.close();
      faults.close();
      persistence.close();
    }
  }
}
