package io.ssyncd.log.atomix;

import com.esotericsoftware.kryo.Kryo;
import io.atomix.utils.time.LogicalTimestamp;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogListener;
import io.ssyncd.log.LogRefusedException;
import io.ssyncd.log.SharedKey;
import io.ssyncd.log.StateMachine;
import io.ssyncd.log.atomix.base.AtomixTuning;
import io.ssyncd.log.atomix.base.ChecksummedFile;
import io.ssyncd.log.atomix.disk.FreeSpace;
import io.ssyncd.log.atomix.disk.VoteAndAckFiles;
import io.ssyncd.log.atomix.net.NetworkFaultInjector;
import io.ssyncd.log.atomix.net.Transport;
import io.ssyncd.log.atomix.net.TransportIdentity;
import io.ssyncd.log.atomix.net.TransportIdentity.MemberEndpoint;
import io.ssyncd.log.atomix.roster.MemberList;
import io.ssyncd.log.atomix.storage.BackupInstaller;
import io.ssyncd.log.atomix.storage.DiskSpaceMonitor.InitialPause;
import io.ssyncd.log.atomix.storage.LogEndTracker;
import io.ssyncd.log.atomix.storage.LogFiles;
import io.ssyncd.log.atomix.storage.LogSyncer;
import io.ssyncd.log.internal.InitialState;
import io.ssyncd.log.tls.internal.CredentialsException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.BindException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks that a member may start, and opens its files and its transport. Every refusal is a {@link
 * LogRefusedException} with a message for the operator.
 */
final class LogOpener {
  private static final Logger log = LoggerFactory.getLogger(LogOpener.class);
  private static final Duration STOP_TIMEOUT = Duration.ofSeconds(5);

  private final LogConfig config;
  private final AtomixTuning tuning;
  private final NetworkFaultInjector partitionFilter;
  private final LogSyncer.@Nullable FsyncTarget disk;
  private volatile boolean membersChecked;

  /**
   * @param disk null if fsync is disabled
   */
  LogOpener(
      LogConfig config,
      AtomixTuning tuning,
      NetworkFaultInjector partitionFilter,
      LogSyncer.@Nullable FsyncTarget disk) {
    this.config = config;
    this.tuning = tuning;
    this.partitionFilter = partitionFilter;
    this.disk = disk;
  }

  static SortedMap<String, LogConfig.MemberAddress> knownMembers(Path directory) {
    byte[] stored = new ChecksummedFile(directory, "members", MemberList.MAX_BYTES).read();
    return stored == null ? new TreeMap<>() : MemberList.decode(stored).members();
  }

  boolean isEmpty() {
    return !BackupInstaller.hasJoinedCluster(config.directory());
  }

  /** Runs the checks that change no file. May contact the other members. */
  void checkBeforeStart() throws LogRefusedException {
    if (config.tls().isEmpty() && sharedKey().isEmpty() && !config.plainText()) {
      throw new LogRefusedException(
          "This member does not start, because its traffic would be neither encrypted nor"
              + " authenticated. Call withTls(...) on its LogConfig, or withPlainText() on a"
              + " network that you trust.");
    }
    if (membersChecked || FirstStartCheck.hasPassed(config)) {
      return;
    }
    Map<String, LogConfig.MemberAddress> members = new HashMap<>(config.members());
    try {
      members.putAll(knownMembers(config.directory()));
    } catch (UncheckedIOException e) {
      log.debug("The stored member list is unreadable, which the start will report.", e);
    }
    if (members.size() > 1) {
      Transport transport = createTransport();
      transport.setMembers(MemberEndpoint.of(members));
      FirstStartCheck.run(config, transport);
    }
    membersChecked = true;
  }

  /**
   * Creates the local member, and does not start it.
   *
   * @param backup the state to restore, if any
   * @param pause null unless the member must start paused even if its disk reports free space
   * @throws LogRefusedException if the directory, the free disk space, the address or the JVM
   *     prevents the start
   */
  LocalRaftMember open(
      StateMachine machine,
      LogListener listener,
      @Nullable InitialState backup,
      @Nullable InitialPause pause)
      throws LogRefusedException {
    checkBeforeStart();
    if (backup == null) {
      refuseSecondClusterAfterRecovery();
    }
    requireSunMiscUnsafeAccess();
    LogFiles files = new LogFiles(config);
    files.ensureWritableDirectory();
    BackupInstaller.discardInterruptedRestore(config.directory());
    boolean alone = config.pairing().filter(LogConfig.Pairing::alone).isPresent();
    if (isEmpty() || alone) {
      // Any other member needs no new file. It starts paused, and serves from its stored log.
      requireFreeSpace(new FreeSpace(config.directory(), tuning.minFreeBytes(), config.audience()));
    }
    VoteAndAckFiles ledgers = VoteAndAckFiles.open(config.directory());
    try {
      long last = files.verifyAndRecoverLog(ledgers);
      if (alone) {
        ForceNewCluster.resetToSingleMemberCluster(config, last);
      }
      return openMember(
          ledgers,
          new LogEndTracker(ledgers.acks().acknowledgedTerm(), last),
          machine,
          listener,
          backup,
          pause);
    } catch (LogRefusedException | RuntimeException e) {
      ledgers.close();
      throw e;
    }
  }

  /** The founder of a cluster that has grown may still be configured as its only member. */
  private void refuseSecondClusterAfterRecovery() throws LogRefusedException {
    Path formerLog = Path.of(config.directory() + ".damaged");
    if (config.members().size() > 1
        || config.pairing().isPresent()
        || !Files.isDirectory(formerLog)
        || !isEmpty()) {
      return;
    }
    String formerMembers;
    try {
      formerMembers = String.join(", ", knownMembers(formerLog).keySet());
    } catch (UncheckedIOException unreadable) {
      formerMembers = "unknown members";
    }
    if (!formerMembers.isEmpty() && !formerMembers.equals(config.member())) {
      throw new LogRefusedException(
          String.format(
              "This member would form a second cluster, because %s names only %s, but its former"
                  + " log belongs to a cluster of %s. List all members, and start it again. To form"
                  + " a new, empty cluster instead, rename %s.",
              config.audience().choose("cluster.members", "members(...)"),
              config.member(),
              formerMembers,
              formerLog));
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

  private LocalRaftMember openMember(
      VoteAndAckFiles voteAndAckFiles,
      LogEndTracker logEndTracker,
      StateMachine machine,
      LogListener listener,
      @Nullable InitialState backup,
      @Nullable InitialPause pause)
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
          backup,
          pause);
    } catch (RuntimeException e) {
      transport.stop(STOP_TIMEOUT);
      throw new LogRefusedException(
          "Cannot open the Raft log in " + config.directory() + ": " + e, e);
    }
  }

  private Transport startTransport() throws LogRefusedException {
    try {
      Transport transport = createTransport();
      transport.start();
      return transport;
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

  private Transport createTransport() throws LogRefusedException {
    Map<String, MemberEndpoint> members = MemberEndpoint.of(config.members());
    try {
      return createTransport(
          new TransportIdentity(
              config.cluster(),
              config.member(),
              members,
              config.listen().map(at -> new MemberEndpoint(at.host(), at.port())).orElse(null),
              config.audience()));
    } catch (CredentialsException e) {
      throw new LogRefusedException(
          config
                  .audience()
                  .choose("cluster.tls." + e.part().word(), "Cannot use the directory in tls(...)")
              + ": "
              + e.getMessage(),
          e);
    } catch (IllegalArgumentException e) {
      throw new LogRefusedException("Cannot start: " + e.getMessage() + ".", e);
    }
  }

  private Optional<SharedKey> sharedKey() {
    return config.key().or(() -> config.pairing().flatMap(LogConfig.Pairing::key));
  }

  private Transport createTransport(TransportIdentity identity) throws CredentialsException {
    if (config.tls().isPresent()) {
      return Transport.withTls(identity, config.allow(), config.tls().get(), partitionFilter);
    }
    Optional<SharedKey> key = sharedKey();
    return key.isPresent()
        ? Transport.withSharedKey(identity, config.allow(), key.get(), partitionFilter)
        : new Transport(identity, config.allow(), partitionFilter);
  }
}
