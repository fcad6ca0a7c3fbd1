package io.ssyncd.log.atomix;

import com.esotericsoftware.kryo.Kryo;
import io.atomix.utils.time.LogicalTimestamp;
import io.ssyncd.log.InitialState;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogListener;
import io.ssyncd.log.LogRefusedException;
import io.ssyncd.log.SharedKey;
import io.ssyncd.log.StateMachine;
import io.ssyncd.log.atomix.disk.FreeSpace;
import io.ssyncd.log.atomix.disk.VoteAndAckFiles;
import io.ssyncd.log.atomix.net.NetworkFaultInjector;
import io.ssyncd.log.atomix.net.Transport;
import io.ssyncd.log.atomix.net.TransportIdentity;
import io.ssyncd.log.atomix.storage.BackupInstaller;
import io.ssyncd.log.atomix.storage.LogEndTracker;
import io.ssyncd.log.atomix.storage.LogFiles;
import io.ssyncd.log.atomix.storage.LogSyncer;
import io.ssyncd.log.tls.CredentialsException;
import java.io.IOException;
import java.net.BindException;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Prepares the local member for startup: checks its directory, opens its files and binds its port.
 * On failure, it reports the cause and releases all resources.
 */
final class RaftMemberFactory {
  private static final Duration STOP_TIMEOUT = Duration.ofSeconds(5);

  private final LogConfig config;
  private final AtomixTuning tuning;
  private final NetworkFaultInjector partitionFilter;
  private final LogSyncer.@Nullable FsyncTarget disk;
  private final @Nullable InitialState backup;

  /**
   * Creates a factory for the local Raft member.
   *
   * @param disk syncs the log before entries are acknowledged, or null if fsync is disabled
   */
  RaftMemberFactory(
      LogConfig config,
      AtomixTuning tuning,
      NetworkFaultInjector partitionFilter,
      LogSyncer.@Nullable FsyncTarget disk,
      @Nullable InitialState backup) {
    this.config = config;
    this.tuning = tuning;
    this.partitionFilter = partitionFilter;
    this.disk = disk;
    this.backup = backup;
  }

  /**
   * Creates the local member without contacting any other member.
   *
   * @throws LogRefusedException if the directory, the free disk space, the address or the JVM
   *     prevents the start
   */
  LocalRaftMember open(StateMachine machine, LogListener listener) throws LogRefusedException {
    requireSunMiscUnsafeAccess();
    LogFiles files = new LogFiles(config);
    files.ensureWritableDirectory();
    BackupInstaller.discardInterruptedRestore(config.directory());
    FreeSpace space = new FreeSpace(config.directory(), tuning.minFreeBytes(), config.audience());
    requireFreeSpace(space);
    VoteAndAckFiles ledgers = VoteAndAckFiles.open(config.directory());
    try {
      long last = files.verifyAndRecoverLog(ledgers);
      if (config.pairing().filter(LogConfig.Pairing::alone).isPresent()) {
        ForceNewCluster.resetToSingleMemberCluster(config, last);
      }
      return open(
          ledgers, new LogEndTracker(ledgers.acks().acknowledgedTerm(), last), machine, listener);
    } catch (LogRefusedException | RuntimeException e) {
      ledgers.close();
      throw e;
    }
  }

  /**
   * Fails early if the JVM denies access to sun.misc.Unsafe, as Java 24 and later can. Kryo 4 needs
   * that class to access fields.
   */
  private static void requireSunMiscUnsafeAccess() throws LogRefusedException {
    try {
      var unused = new Kryo().register(LogicalTimestamp.class);
    } catch (IllegalArgumentException e) {
      throw new LogRefusedException(
          "This Java runtime denies access to sun.misc.Unsafe, which the Raft log needs. Start Java"
              + " with --sun-misc-unsafe-memory-access=allow.",
          e);
    }
  }

  private static void requireFreeSpace(FreeSpace space) throws LogRefusedException {
    try {
      FreeSpace.Measurement measurement = space.measure();
      if (measurement.level() == FreeSpace.FreeSpaceLevel.BELOW_MINIMUM) {
        throw new LogRefusedException(
            "Cannot start because "
                + space.describeFreeAndRequiredSpace(measurement.freeBytes())
                + ". Free some disk space"
                + space.audience().choose(" or lower cluster.min-free", "")
                + ", then start this member again.");
      }
    } catch (IOException e) {
      throw new LogRefusedException(
          "Cannot determine the free disk space in " + space.directory() + ": " + e, e);
    }
  }

  private LocalRaftMember open(
      VoteAndAckFiles voteAndAckFiles,
      LogEndTracker logEndTracker,
      StateMachine machine,
      LogListener listener)
      throws LogRefusedException {
    Transport transport = startTransport();
    try {
      return new LocalRaftMember(
          config,
          tuning,
          transport,
          disk,
          voteAndAckFiles,
          logEndTracker,
          machine,
          listener,
          backup);
    } catch (RuntimeException e) {
      transport.stop(STOP_TIMEOUT);
      throw new LogRefusedException(
          "Cannot open the Raft log in " + config.directory() + ": " + e, e);
    }
  }

  private Transport startTransport() throws LogRefusedException {
    Map<String, TransportIdentity.MemberEndpoint> members = new HashMap<>();
    config
        .members()
        .forEach(
            (name, address) ->
                members.put(
                    name, new TransportIdentity.MemberEndpoint(address.host(), address.port())));
    try {
      TransportIdentity identity =
          new TransportIdentity(
              config.cluster(),
              config.member(),
              members,
              config
                  .listen()
                  .map(at -> new TransportIdentity.MemberEndpoint(at.host(), at.port()))
                  .orElse(null),
              config.audience());
      Transport transport = createTransport(identity);
      transport.start();
      return transport;
    } catch (CredentialsException e) {
      throw new LogRefusedException(
          config
                  .audience()
                  .choose("cluster.tls." + e.part().word(), "Cannot use the directory in tls(...)")
              + ": "
              + e.getMessage(),
          e);
    } catch (IOException | IllegalArgumentException e) {
      boolean mayNeedListen = config.listen().isEmpty() && e instanceof BindException;
      throw new LogRefusedException(
          String.format(
              "Cannot listen on %s, the %s of %s: %s.%s",
              config.listenAddress().text(),
              config.listen().isPresent() ? "listen address" : "address",
              config.member(),
              e.getMessage(),
              mayNeedListen
                  ? " If NAT or a sidecar forwards that address to this host, set the local address"
                      + " with "
                      + config.audience().choose("cluster.listen.", "listen(...).")
                  : ""),
          e);
    }
  }

  private Transport createTransport(TransportIdentity identity) throws CredentialsException {
    if (config.tls().isPresent()) {
      return Transport.withTls(identity, config.allow(), config.tls().get(), partitionFilter);
    }
    Optional<SharedKey> key =
        config.key().or(() -> config.pairing().flatMap(LogConfig.Pairing::key));
    return key.isPresent()
        ? Transport.withSharedKey(identity, config.allow(), key.get(), partitionFilter)
        : new Transport(identity, config.allow(), partitionFilter);
  }
}
