package io.ssyncd.node.lifecycle;

import io.ssyncd.node.base.NodeLoop;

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
 * @param persistence writes to disk the time at which the local replica was last up to date
 */
record NodeThreads(
    NodeLoop node,
    NodeLoop ingest,
    NodeLoop vipPoller,
    NodeLoop keepalivedChecker,
    NodeLoop trackFileWriter,
    NodeLoop faults,
    NodeLoop persistence)
    implements AutoCloseable {

  static NodeThreads of(String member) {
    return new NodeThreads(
        new NodeLoop("ssyncd-node-" + member),
        new NodeLoop("ssyncd-ingest-" + member),
        new NodeLoop("ssyncd-watch-" + member),
        new NodeLoop("ssyncd-vrrp-" + member),
        new NodeLoop("ssyncd-track-" + member),
        new NodeLoop("ssyncd-faults-" + member),
        new NodeLoop("ssyncd-keep-" + member));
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
