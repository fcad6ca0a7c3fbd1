package io.ssyncd.log.atomix.guard;

import io.atomix.cluster.MemberId;
import io.atomix.protocols.raft.cluster.RaftMember;
import io.atomix.protocols.raft.cluster.impl.DefaultRaftMember;
import io.atomix.protocols.raft.cluster.impl.RaftClusterContext;
import io.atomix.protocols.raft.impl.RaftContext;
import io.atomix.protocols.raft.protocol.AppendRequest;
import io.atomix.protocols.raft.protocol.ConfigureRequest;
import io.atomix.protocols.raft.storage.log.entry.ConfigurationEntry;
import io.atomix.protocols.raft.storage.log.entry.RaftLogEntry;
import io.atomix.protocols.raft.storage.system.Configuration;
import io.ssyncd.log.Durability;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.atomix.storage.LogFiles;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.reflect.Field;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Instant;
import java.util.Set;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes the Raft server use the latest cluster configuration in its log, whether committed or not
 * (Raft paper, section 6). This corrects three Atomix defects:
 *
 * <ul>
 *   <li>Atomix accepts a configuration from a leader with an outdated term.
 *   <li>Atomix stores a configuration only once it is committed, so a restart can undo an
 *       uncommitted one.
 *   <li>Atomix never rolls back a membership change that a new leader's log lacks.
 * </ul>
 *
 * <p>Runs on the Raft thread.
 */
public final class RaftConfigurationTracker {
  private static final Logger log = LoggerFactory.getLogger(RaftConfigurationTracker.class);

  private final LogConfig config;
  private final RaftContext context;
  private final Path file;
  private final Field configurationField;
  private long persistedIndex = -1;

  public RaftConfigurationTracker(LogConfig config, RaftContext context) {
    this.config = config;
    this.context = context;
    this.file = config.directory().resolve(LogFiles.PREFIX + ".conf");
    try {
      this.configurationField = RaftClusterContext.class.getDeclaredField("configuration");
      configurationField.setAccessible(true);
    } catch (NoSuchFieldException e) {
      throw new IllegalStateException("unsupported Atomix version; ssyncd requires 3.1.12", e);
    }
  }

  public boolean hasConfiguration() {
    return context.getCluster().getConfiguration() != null;
  }

  /**
   * Returns the Raft configuration for a new cluster, in which all configured members are voters.
   */
  public Configuration initialConfiguration() {
    Instant now = Instant.now();
    Set<RaftMember> members =
        config.members().keySet().stream()
            .map(name -> new DefaultRaftMember(MemberId.from(name), RaftMember.Type.ACTIVE, now))
            .collect(Collectors.toSet());
    return new Configuration(0, 0, now.toEpochMilli(), members);
  }

  public void applyAndPersistConfiguration(Configuration configuration) {
    context.getCluster().configure(configuration);
    persistConfiguration();
  }

  /**
   * Rolls back the local Raft configuration if the current leader sends an older one. This happens
   * when this member has appended a membership change that the leader's log lacks. Atomix itself
   * would ignore the leader's configuration and keep the change.
   */
  void rollBackIfLeaderConfigurationIsOlder(ConfigureRequest request) {
    Configuration current = context.getCluster().getConfiguration();
    if (current == null
        || request.term() != context.getTerm()
        || request.index() >= current.index()) {
      return;
    }
    log.info(
        "Discarding the membership change in log entry {}, because the leader does not have it."
            + " Returning to the member list of log entry {}.",
        current.index(),
        request.index());
    try {
      configurationField.set(context.getCluster(), null);
    } catch (IllegalAccessException e) {
      throw new IllegalStateException(e);
    }
    applyAndPersistConfiguration(
        new Configuration(request.index(), request.term(), request.timestamp(), request.members()));
  }

  /** Adopts the Raft configurations among the entries that were just appended. */
  void applyAppendedConfigurations(AppendRequest request) {
    long index = request.prevLogIndex();
    for (RaftLogEntry entry : request.entries()) {
      index++;
      if (entry instanceof ConfigurationEntry change) {
        applyAndPersistConfiguration(
            new Configuration(index, change.term(), change.timestamp(), change.members()));
      }
    }
  }

  /** Writes the current Raft configuration to disk, unless it is already stored. */
  void persistConfiguration() {
    Configuration current = context.getCluster().getConfiguration();
    if (current == null || current.index() == persistedIndex) {
      return;
    }
    context.getMetaStore().storeConfiguration(current);
    if (config.durability() == Durability.FSYNC) {
      try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
        channel.force(true);
      } catch (IOException e) {
        throw new UncheckedIOException("cannot sync " + file + " to disk", e);
      }
    }
    persistedIndex = current.index();
  }
}
