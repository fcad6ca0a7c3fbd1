package io.ssyncd.node.lifecycle;

import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogListener;
import io.ssyncd.log.LogRefusedException;
import io.ssyncd.log.Role;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.base.DataDirectory;
import io.ssyncd.node.runtime.MemberRuntime;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Starts a node once, gives access to its {@link NodeComponents}, and stops the node once. The
 * components stay accessible after {@link #close}, so that the last status can still be read.
 *
 * <p>Thread-safe. {@link #start} and {@link #close} block the calling thread.
 */
public final class NodeLifecycle {
  /**
   * Uses {@code SyncNode}'s logger, so that operators can configure these log messages under a
   * public class name.
   */
  private static final Logger log = LoggerFactory.getLogger("io.ssyncd.node.SyncNode");

  @FunctionalInterface
  public interface ComponentsFactory {
    NodeComponents create(DataDirectory directory);
  }

  private final MemberRuntime runtime;
  private final NodeConfig config;
  private final CompletableFuture<String> haltReason = new CompletableFuture<>();
  private final AtomicBoolean started = new AtomicBoolean();
  private final AtomicBoolean closed = new AtomicBoolean();

  /** The node's components; null before the node is started and after a failed start. */
  private volatile @Nullable NodeComponents components;

  public NodeLifecycle(MemberRuntime runtime, NodeConfig config) {
    this.runtime = runtime;
    this.config = config;
  }

  /**
   * Opens the data directory, creates the node's components and starts the Raft log; see {@link
   * SyncNode#start}. If the log fails to start, the components are closed again.
   */
  public void start(ComponentsFactory factory) throws LogRefusedException {
    if (!started.compareAndSet(false, true)) {
      throw new IllegalStateException("This SyncNode has already been started.");
    }
    DataDirectory directory =
        DataDirectory.open(
            config.dataDirectory(),
            config.log().cluster(),
            config.name(),
            config.log().pairing().filter(LogConfig.Pairing::alone).isPresent());
    NodeComponents created = factory.create(directory);
    components = created;
    try {
      created.dispatcher.initializeBeforeRaftLogStarts();
      created.raft.start(created.table, new RaftEventForwarder(created.dispatcher));
    } catch (LogRefusedException | RuntimeException e) {
      components = null;
      new NodeShutdown(runtime, created).closeComponents();
      throw e;
    }
    created.dispatcher.openEndpointsAndStartPeriodicTasks();
  }

  /**
   * Returns the components of the started node.
   *
   * @throws IllegalStateException if the node has not been started or its start failed
   */
  public NodeComponents requireStarted() {
    NodeComponents current = components;
    if (current == null) {
      throw new IllegalStateException("This SyncNode has not been started.");
    }
    return current;
  }

  /**
   * Returns a future that completes with the reason when a fatal error halts this member; see
   * {@code SyncNode.halted}.
   */
  public CompletableFuture<String> whenHalted() {
    return haltReason.copy();
  }

  /**
   * Commits pending changes, hands over the VIP and stops the node; see {@code SyncNode.close}.
   * Only the first call has an effect.
   */
  public void close() {
    NodeComponents current = components;
    if (!closed.compareAndSet(false, true) || current == null) {
      return;
    }
    NodeShutdown shutdown = new NodeShutdown(runtime, current);
    shutdown.commitPendingChangesAndStopLeading();
    shutdown.handOverVip();
    current.raft.close();
    shutdown.closeComponents();
    log.info("Member {} has stopped.", config.name());
  }

  /** Passes role changes and halts to the node. The Raft log calls it on its own thread. */
  private final class RaftEventForwarder implements LogListener {
    private final NodeEventDispatcher dispatcher;

    RaftEventForwarder(NodeEventDispatcher dispatcher) {
      this.dispatcher = dispatcher;
    }

    @Override
    public void roleChanged(Role role, long term) {
      dispatcher.onRoleChanged(role, term);
    }

    @Override
    public void leaderChanged(@Nullable String leader, long term) {
      log.debug("The leader of term {} is {}.", term, leader == null ? "unknown" : leader);
    }

    @Override
    public void halted(String reason) {
      dispatcher.onHalted(reason);
      haltReason.complete(reason);
    }
  }
}
