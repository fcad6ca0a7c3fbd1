package io.ssyncd.daemon.pair;

import com.typesafe.config.ConfigUtil;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.daemon.settings.internal.SettingsException;
import io.ssyncd.daemon.settings.internal.SettingsFile;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogConfig.MemberAddress;
import io.ssyncd.log.LogRefusedException;
import io.ssyncd.log.SharedKey;
import io.ssyncd.log.atomix.AtomixLog;
import io.ssyncd.log.net.HostPort;
import io.ssyncd.node.Warning;
import io.ssyncd.node.internal.Identity;
import io.ssyncd.node.warning.ClusterWarning;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The validated configuration of one member in pair mode (two members without a configuration
 * file). It merges the command line with the options that an earlier start saved in the data
 * directory.
 *
 * @param options the options from this start's command line only
 * @param savedOptions the options to save for the next start: those of earlier starts, updated with
 *     {@code options}
 * @param identity the member and cluster that own the data directory; empty if there is no data
 * @param ownAddress this member's listen address
 * @param master the master's address; empty on the master
 * @param key the key that both members share
 */
record PairModeMemberConfig(
    PairModeOptions options,
    SavedPairModeOptions savedOptions,
    Optional<Identity> identity,
    MemberAddress ownAddress,
    Optional<MemberAddress> master,
    Optional<SharedKey> key) {

  /** Builds the configuration from local information, without contacting the other member. */
  static PairModeMemberConfig of(PairModeOptions options) throws PairModeStartupException {
    SavedPairModeOptions saved = SavedPairModeOptions.read(options.dataDir());
    Optional<Identity> identity = readSavedMemberIdentity(options.dataDir(), saved);

    Optional<MemberAddress> addressFromLog = readOwnAddressFromRaftLog(options.dataDir(), identity);
    Optional<MemberAddress> master =
        options.isMaster() ? Optional.empty() : Optional.of(resolveMasterAddress(options, saved));
    SavedPairModeOptions savedOptions = mergeOptions(options, saved, master, identity);
    MemberAddress ownAddress = chooseOwnAddress(options, savedOptions, addressFromLog, master);
    requireDistinctAddresses(ownAddress, master);

    return new PairModeMemberConfig(
        options,
        savedOptions,
        identity,
        ownAddress,
        master,
        loadSharedKey(savedOptions, ownAddress, master));
  }

  private static Optional<Identity> readSavedMemberIdentity(
      Path directory, SavedPairModeOptions saved) throws PairModeStartupException {
    try {
      Optional<Identity> found = Identity.read(directory);
      // The cluster's name lets an operator delete a damaged file of options.
      if (found.isPresent()
          && !SavedPairModeOptions.existsIn(directory)
          && !PairModeStartup.isGeneratedClusterName(found.get().cluster())) {
        throw new PairModeStartupException(
            ExitCode.CONFIGURATION,
            "The data directory "
                + directory
                + " belongs to member "
                + found.get().member()
                + " of cluster "
                + found.get().cluster()
                + ", which was started from a configuration file. Use --data-dir to give pair mode"
                + " another directory.");
      }
      List<String> expected = saved.identities();
      if (found.isPresent() && !expected.isEmpty() && !expected.contains(found.get().text())) {
        throw new PairModeStartupException(
            ExitCode.CONFIGURATION,
            "%s is damaged, so this member does not start. It should contain [%s], on two lines and without the comma. Correct the file."
                .formatted(directory.resolve("identity"), expected.get(expected.size() - 1)));
      }
      return found;
    } catch (IOException | LogRefusedException e) {
      throw new PairModeStartupException(ExitCode.CONFIGURATION, String.valueOf(e.getMessage()), e);
    }
  }

  private static SavedPairModeOptions mergeOptions(
      PairModeOptions options,
      SavedPairModeOptions saved,
      Optional<MemberAddress> master,
      Optional<Identity> identity) {
    Optional<Path> defaultKeyFile =
        Optional.of(PairModeOptions.DEFAULT_KEY_FILE).filter(Files::exists);
    boolean insecure = options.insecure() || (saved.insecure() && options.keyFile().isEmpty());
    return new SavedPairModeOptions(
        master.map(MemberAddress::text).or(saved::master),
        options.bindAddress().or(saved::bind),
        insecure ? Optional.empty() : options.keyFile().or(saved::keyFile).or(() -> defaultKeyFile),
        insecure,
        options.poundConfigPathPattern().or(saved::poundConfig),
        options.poundSocketDirectory().or(saved::poundSockets),
        saved.members(),
        identity.map(Identity::text).stream().toList());
  }

  /** Returns this member's address according to the membership stored with the Raft log. */
  private static Optional<MemberAddress> readOwnAddressFromRaftLog(
      Path directory, Optional<Identity> identity) throws PairModeStartupException {
    try {
      SortedMap<String, MemberAddress> members = AtomixLog.knownMembers(directory.resolve("log"));
      return identity.flatMap(is -> Optional.ofNullable(members.get(is.member())));
    } catch (UncheckedIOException | IllegalArgumentException e) {
      throw new PairModeStartupException(ExitCode.CONFIGURATION, String.valueOf(e.getMessage()), e);
    }
  }

  private static MemberAddress resolveMasterAddress(
      PairModeOptions options, SavedPairModeOptions savedOptions) throws PairModeStartupException {
    Optional<HostPort> before = savedOptions.master().flatMap(text -> HostPort.parse(text, 1));
    String host =
        options
            .peerAddress()
            .or(() -> before.map(HostPort::host))
            .orElseThrow(() -> options.usageError("-B requires -a with the master's IP address"));
    int port =
        options.port().or(() -> before.map(HostPort::port)).orElse(PairModeOptions.DEFAULT_PORT);
    return new MemberAddress(resolve(host).getHostAddress(), port);
  }

  private static InetAddress resolve(String host) throws PairModeStartupException {
    try {
      return InetAddress.getByName(host);
    } catch (IOException e) {
      throw new PairModeStartupException(
          ExitCode.TRY_AGAIN, "Cannot resolve the host name " + host + ".", e);
    }
  }

  private static MemberAddress chooseOwnAddress(
      PairModeOptions options,
      SavedPairModeOptions savedOptions,
      Optional<MemberAddress> addressFromLog,
      Optional<MemberAddress> master)
      throws PairModeStartupException {
    Optional<BindAddress> bind = savedOptions.bind().flatMap(BindAddress::parse);
    int port =
        bind.flatMap(BindAddress::port)
            .or(options::port)
            .or(() -> addressFromLog.map(MemberAddress::port))
            .or(() -> master.map(MemberAddress::port))
            .orElse(PairModeOptions.DEFAULT_PORT);
    Optional<String> other = options.peerAddress().or(() -> master.map(MemberAddress::host));
    try {
      if (bind.isPresent()) {
        return new MemberAddress(resolve(bind.get().host()).getHostAddress(), port);
      }
      if (addressFromLog.isPresent()
          && options.peerAddress().isEmpty()
          && LocalHostInfo.isLocalAddress(resolve(addressFromLog.get().host()))) {
        return new MemberAddress(addressFromLog.get().host(), port);
      }
      if (other.isPresent()) {
        InetAddress here = LocalHostInfo.sourceAddressFor(resolve(other.get()));
        return new MemberAddress(here.getHostAddress(), port);
      }
      return new MemberAddress("0.0.0.0", port);
    } catch (IOException e) {
      throw new PairModeStartupException(
          ExitCode.TRY_AGAIN,
          "Cannot find a local IP address with a route to "
              + other.orElse("the other member")
              + ": "
              + e.getMessage(),
          e);
    }
  }

  private static void requireDistinctAddresses(
      MemberAddress ownAddress, Optional<MemberAddress> master) throws PairModeStartupException {
    if (master.isPresent() && master.get().text().equals(ownAddress.text())) {
      throw new PairModeStartupException(
          ExitCode.CONFIGURATION,
          "Both members would have the address "
              + ownAddress.text()
              + ". Two members on one host need different addresses; for example, add --bind"
              + " 127.0.0.2.");
    }
    if (master.isPresent() && resolve(ownAddress.host()).isAnyLocalAddress()) {
      throw new PairModeStartupException(
          ExitCode.CONFIGURATION,
          "The master cannot connect to this backup at the wildcard address "
              + ownAddress.host()
              + ". Set --bind to one of this host's IP addresses.");
    }
  }

  private static Optional<SharedKey> loadSharedKey(
      SavedPairModeOptions savedOptions, MemberAddress ownAddress, Optional<MemberAddress> master)
      throws PairModeStartupException {
    if (savedOptions.keyFile().isPresent()) {
      try {
        return Optional.of(SharedKey.read(savedOptions.keyFile().get()));
      } catch (IOException e) {
        throw new PairModeStartupException(
            ExitCode.CONFIGURATION, String.valueOf(e.getMessage()), e);
      }
    }
    boolean loopback = isLoopback(ownAddress) && (master.isEmpty() || isLoopback(master.get()));
    if (!loopback && !savedOptions.insecure()) {
      throw new PairModeStartupException(
          ExitCode.CONFIGURATION,
          "Pair mode needs a shared key unless both members use loopback. Create one with (umask"
              + " 077; openssl rand -hex 32 > FILE), copy it to both hosts, and pass --key-file"
              + " FILE or save it as "
              + PairModeOptions.DEFAULT_KEY_FILE
              + ". Alternatively, use --insecure, which lets anyone who can reach "
              + ownAddress.text()
              + " join the cluster and modify sessions.");
    }
    return Optional.empty();
  }

  static boolean isLoopback(MemberAddress address) throws PairModeStartupException {
    return resolve(address.host()).isLoopbackAddress();
  }

  /** Saves the options, and returns the settings for joining or rejoining an existing cluster. */
  Settings saveAndJoinCluster(Identity member, SortedMap<String, MemberAddress> members)
      throws PairModeStartupException {
    savedOptions.withCluster(member, members).write(options.dataDir());
    return buildSettings(member.cluster(), member.member(), members, /* forceNewCluster= */ false);
  }

  /**
   * Returns the settings for {@code ssyncd -M}, which starts a new cluster with this host as its
   * only member. Existing data in the data directory is kept.
   *
   * @param cluster the new cluster's name
   * @param name this member's name
   */
  Settings settingsForNewCluster(String cluster, String name) throws PairModeStartupException {
    return buildSettings(cluster, name, new TreeMap<>(), identity().isPresent());
  }

  private Settings buildSettings(
      String cluster,
      String name,
      SortedMap<String, MemberAddress> members,
      boolean forceNewCluster)
      throws PairModeStartupException {
    SortedMap<String, MemberAddress> all = new TreeMap<>(members);
    all.put(name, ownAddress);
    try {
      Settings written = SettingsFile.parse(buildConfigText(cluster, name, all), "the options");
      LogConfig log = written.node().log().withPairing(new LogConfig.Pairing(key, forceNewCluster));
      return written.with(written.node().with(log, List.of()), warnings());
    } catch (SettingsException e) {
      throw new PairModeStartupException(
          ExitCode.CONFIGURATION, String.join("; ", e.problems()), e);
    }
  }

  private String buildConfigText(
      String cluster, String name, SortedMap<String, MemberAddress> members) {
    StringBuilder text = new StringBuilder();
    appendSetting(text, "node", name);
    appendSetting(text, "data-dir", options.dataDir().toAbsolutePath().toString());
    appendSetting(text, "control.socket", options.controlSocketPath().toAbsolutePath().toString());
    appendSetting(text, "cluster.name", cluster);
    members.forEach(
        (member, at) -> {
          String key = "cluster.members." + ConfigUtil.quoteString(member);
          appendSetting(text, key + ".address", at.text());
          text.append("ssyncd.%s.witness = %b\n".formatted(key, at.witness()));
        });
    text.append("ssyncd.cluster.tls.enabled = false\n");
    // As in the legacy C++ ssyncd, xt_recent entries are replicated only after the command "start
    // recent".
    text.append("ssyncd.recent.enabled = false\n");
    // Likewise, "start nft" replicates the maps in which nftlb keeps its sessions.
    text.append("ssyncd.nft.enabled = false\n");
    text.append(
        "ssyncd.nft.maps = [\"ip nftlb persist-*\", \"ip6 nftlb persist-*\", \"netdev nftlb"
            + " persist-*\"]\n");
    savedOptions
        .poundConfig()
        .ifPresent(pattern -> appendSetting(text, "http.config-pattern", pattern));
    savedOptions
        .poundSockets()
        .ifPresent(dir -> appendSetting(text, "http.socket-dir", dir.toString()));
    return text.toString();
  }

  private static void appendSetting(StringBuilder text, String key, String value) {
    text.append("ssyncd.").append(key).append(" = ").append(ConfigUtil.quoteString(value));
    text.append('\n');
  }

  /**
   * Returns the security warnings that are logged at every start in pair mode (two members without
   * a configuration file).
   */
  private List<Warning> warnings() throws PairModeStartupException {
    List<Warning> all = new ArrayList<>();
    boolean loopback = isLoopback(ownAddress);
    all.add(
        ClusterWarning.PLAIN_TEXT.createWarning(
            loopback
                ? "In pair mode, members communicate in plain text. Both members use loopback"
                    + " addresses, so the traffic stays on this host."
                : "In pair mode, members communicate in plain text, so anyone who can capture the"
                    + " traffic can read sessions. To use TLS, switch to a configuration file."));
    if (key.isEmpty() && !loopback) {
      all.add(
          ClusterWarning.NO_KEY.createWarning(
              "Because of --insecure, anyone who can reach "
                  + ownAddress.text()
                  + " can join the cluster and modify sessions. Use --key-file instead."));
    }
    if (resolve(ownAddress.host()).isAnyLocalAddress()) {
      all.add(
          ClusterWarning.ALL_ADDRESSES.createWarning(
              "Port "
                  + ownAddress.port()
                  + " is open on all addresses of this host, because neither -a nor --bind was"
                  + " given. Restart this daemon after a backup has joined. The daemon then listens"
                  + " only on the local address that has a route to that backup."));
    }
    return all;
  }
}
