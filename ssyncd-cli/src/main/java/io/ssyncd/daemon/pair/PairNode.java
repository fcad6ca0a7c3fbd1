package io.ssyncd.daemon.pair;

import com.typesafe.config.ConfigUtil;
import io.ssyncd.daemon.control.Exit;
import io.ssyncd.daemon.settings.HostPort;
import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.daemon.settings.SettingsException;
import io.ssyncd.daemon.settings.SettingsFile;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogConfig.MemberAddress;
import io.ssyncd.log.LogRefusedException;
import io.ssyncd.log.SharedKey;
import io.ssyncd.log.atomix.AtomixLog;
import io.ssyncd.node.Identity;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.WarningCatalogue;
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
 * The validated configuration of one member in pair mode, merged from the command line and the
 * saved options.
 *
 * @param options the current command-line options
 * @param memory the saved options, updated with the current ones
 * @param identity the member and cluster that own the data directory; empty if there is no data
 * @param own this member's listen address
 * @param master the master's address; empty on the master
 * @param key the key that both members share
 */
record PairNode(
    PairOptions options,
    PairMemory memory,
    Optional<Identity> identity,
    MemberAddress own,
    Optional<MemberAddress> master,
    Optional<SharedKey> key) {

  /** Builds the configuration from local information, without contacting the other member. */
  static PairNode of(PairOptions options) throws StartRefused {
    PairMemory kept = PairMemory.read(options.dataDir());
    Optional<Identity> identity = identity(options.dataDir());
    PairMemory memory = remembering(options, kept);
    Optional<MemberAddress> known = known(options.dataDir(), identity);
    Optional<MemberAddress> master =
        options.isMaster() ? Optional.empty() : Optional.of(master(options, memory));
    MemberAddress own = own(options, memory, known, master);
    requireApart(own, master);
    PairMemory told =
        new PairMemory(
            master.map(MemberAddress::text).or(memory::master),
            memory.bind(),
            memory.keyFile(),
            memory.insecure(),
            memory.poundConfig(),
            memory.poundSockets(),
            memory.members());
    return new PairNode(options, told, identity, own, master, key(memory, own, master));
  }

  private static Optional<Identity> identity(Path directory) throws StartRefused {
    try {
      Optional<Identity> found = Identity.read(directory);
      if (found.isPresent() && !PairMemory.isIn(directory)) {
        throw new StartRefused(
            Exit.CONFIGURATION,
            "The data directory "
                + directory
                + " belongs to member "
                + found.get().member()
                + " of cluster "
                + found.get().cluster()
                + ", which was started from a configuration file. Use --data-dir to give pair mode"
                + " another directory.");
      }
      return found;
    } catch (IOException | LogRefusedException e) {
      throw new StartRefused(Exit.CONFIGURATION, String.valueOf(e.getMessage()), e);
    }
  }

  private static PairMemory remembering(PairOptions options, PairMemory kept) {
    Optional<Path> usual =
        Files.exists(PairOptions.USUAL_KEY) ? Optional.of(PairOptions.USUAL_KEY) : Optional.empty();
    boolean insecure = options.insecure() || (kept.insecure() && options.keyFile().isEmpty());
    return new PairMemory(
        kept.master(),
        options.bind().or(kept::bind),
        insecure ? Optional.empty() : options.keyFile().or(kept::keyFile).or(() -> usual),
        insecure,
        options.poundConfig().or(kept::poundConfig),
        options.poundSockets().or(kept::poundSockets),
        kept.members());
  }

  /** Returns this member's address according to the membership stored with the Raft log. */
  private static Optional<MemberAddress> known(Path directory, Optional<Identity> identity)
      throws StartRefused {
    try {
      SortedMap<String, MemberAddress> members = AtomixLog.knownMembers(directory.resolve("log"));
      return identity.flatMap(is -> Optional.ofNullable(members.get(is.member())));
    } catch (UncheckedIOException | IllegalArgumentException e) {
      throw new StartRefused(Exit.CONFIGURATION, String.valueOf(e.getMessage()), e);
    }
  }

  private static MemberAddress master(PairOptions options, PairMemory memory) throws StartRefused {
    Optional<HostPort> before = memory.master().flatMap(text -> HostPort.parse(text, 1));
    String host =
        options
            .address()
            .or(() -> before.map(HostPort::host))
            .orElseThrow(() -> options.wrong("-B requires -a with the master's IP address"));
    int port = options.port().or(() -> before.map(HostPort::port)).orElse(PairOptions.USUAL_PORT);
    return new MemberAddress(resolve(host).getHostAddress(), port);
  }

  private static InetAddress resolve(String host) throws StartRefused {
    try {
      return InetAddress.getByName(host);
    } catch (IOException e) {
      throw new StartRefused(Exit.TRY_AGAIN, "Cannot resolve the host name " + host + ".", e);
    }
  }

  private static MemberAddress own(
      PairOptions options,
      PairMemory memory,
      Optional<MemberAddress> known,
      Optional<MemberAddress> master)
      throws StartRefused {
    Optional<BindAddress> bind = memory.bind().flatMap(BindAddress::parse);
    int port =
        bind.flatMap(BindAddress::port)
            .or(options::port)
            .or(() -> known.map(MemberAddress::port))
            .or(() -> master.map(MemberAddress::port))
            .orElse(PairOptions.USUAL_PORT);
    Optional<String> other = options.address().or(() -> master.map(MemberAddress::host));
    try {
      if (bind.isPresent()) {
        return new MemberAddress(resolve(bind.get().host()).getHostAddress(), port);
      }
      if (known.isPresent()
          && options.address().isEmpty()
          && HostNetwork.isHere(resolve(known.get().host()))) {
        return new MemberAddress(known.get().host(), port);
      }
      if (other.isPresent()) {
        InetAddress here = HostNetwork.towards(resolve(other.get()));
        return new MemberAddress(here.getHostAddress(), port);
      }
      return new MemberAddress("0.0.0.0", port);
    } catch (IOException e) {
      throw new StartRefused(
          Exit.TRY_AGAIN,
          "Cannot find a local IP address with a route to "
              + other.orElse("the other member")
              + ": "
              + e.getMessage(),
          e);
    }
  }

  private static void requireApart(MemberAddress own, Optional<MemberAddress> master)
      throws StartRefused {
    if (master.isPresent() && master.get().text().equals(own.text())) {
      throw new StartRefused(
          Exit.CONFIGURATION,
          "Both members would have the address "
              + own.text()
              + ". Two members on one host need different addresses; for example, add --bind"
              + " 127.0.0.2.");
    }
    if (master.isPresent() && resolve(own.host()).isAnyLocalAddress()) {
      throw new StartRefused(
          Exit.CONFIGURATION,
          "The master cannot connect to this backup at the wildcard address "
              + own.host()
              + ". Set --bind to one of this host's IP addresses.");
    }
  }

  private static Optional<SharedKey> key(
      PairMemory memory, MemberAddress own, Optional<MemberAddress> master) throws StartRefused {
    if (memory.keyFile().isPresent()) {
      try {
        return Optional.of(SharedKey.read(memory.keyFile().get()));
      } catch (IOException e) {
        throw new StartRefused(Exit.CONFIGURATION, String.valueOf(e.getMessage()), e);
      }
    }
    boolean loopback = isLoopback(own) && (master.isEmpty() || isLoopback(master.get()));
    if (!loopback && !memory.insecure()) {
      throw new StartRefused(
          Exit.CONFIGURATION,
          "Pair mode needs a shared key unless both members use loopback. Create one with (umask"
              + " 077; openssl rand -hex 32 > FILE), copy it to both hosts, and pass --key-file"
              + " FILE or save it as "
              + PairOptions.USUAL_KEY
              + ". Alternatively, use --insecure, which lets anyone who can reach "
              + own.text()
              + " join the cluster and modify sessions.");
    }
    return Optional.empty();
  }

  static boolean isLoopback(MemberAddress address) throws StartRefused {
    return resolve(address.host()).isLoopbackAddress();
  }

  /** Returns the settings for joining or rejoining an existing cluster. */
  Settings backupSettings(String cluster, String name, SortedMap<String, MemberAddress> members)
      throws StartRefused {
    return settings(cluster, name, members, /* alone= */ false);
  }

  /** Returns the settings for a new cluster of one member, which keeps any data that it has. */
  Settings masterSettings(String cluster, String name) throws StartRefused {
    return settings(cluster, name, new TreeMap<>(), identity().isPresent());
  }

  private Settings settings(
      String cluster, String name, SortedMap<String, MemberAddress> members, boolean alone)
      throws StartRefused {
    SortedMap<String, MemberAddress> all = new TreeMap<>(members);
    all.put(name, own);
    try {
      Settings written = SettingsFile.parse(text(cluster, name, all), "the options");
      LogConfig log = written.node().log().withPairing(new LogConfig.Pairing(key, alone));
      return written.with(written.node().with(log, List.of()), warnings());
    } catch (SettingsException e) {
      throw new StartRefused(Exit.CONFIGURATION, String.join("; ", e.problems()), e);
    }
  }

  private String text(String cluster, String name, SortedMap<String, MemberAddress> members) {
    StringBuilder text = new StringBuilder();
    line(text, "node", name);
    line(text, "data-dir", options.dataDir().toAbsolutePath().toString());
    line(text, "control.socket", options.socket().toAbsolutePath().toString());
    line(text, "cluster.name", cluster);
    members.forEach(
        (member, at) -> {
          String key = "cluster.members." + ConfigUtil.quoteString(member);
          line(text, key + ".address", at.text());
          text.append("ssyncd.")
              .append(key)
              .append(".witness = ")
              .append(at.witness())
              .append('\n');
        });
    text.append("ssyncd.cluster.tls.enabled = false\n");
    // As in the legacy C++ ssyncd, xt_recent entries are replicated only after the command "start
    // recent".
    text.append("ssyncd.recent.enabled = false\n");
    memory.poundConfig().ifPresent(pattern -> line(text, "http.config-pattern", pattern));
    memory.poundSockets().ifPresent(dir -> line(text, "http.socket-dir", dir.toString()));
    return text.toString();
  }

  private static void line(StringBuilder text, String key, String value) {
    text.append("ssyncd.").append(key).append(" = ").append(ConfigUtil.quoteString(value));
    text.append('\n');
  }

  /** Returns the security warnings that are logged at every start in pair mode. */
  private List<Warning> warnings() throws StartRefused {
    List<Warning> all = new ArrayList<>();
    boolean loopback = isLoopback(own);
    all.add(
        WarningCatalogue.PLAIN_TEXT.with(
            loopback
                ? "In pair mode, members communicate in plain text. Both members use loopback"
                    + " addresses, so the traffic stays on this host."
                : "In pair mode, members communicate in plain text, so anyone who can capture the"
                    + " traffic can read sessions. To use TLS, switch to a configuration file."));
    if (key.isEmpty() && !loopback) {
      all.add(
          WarningCatalogue.NO_KEY.with(
              "Because of --insecure, anyone who can reach "
                  + own.text()
                  + " can join the cluster and modify sessions. Use --key-file instead."));
    }
    if (resolve(own.host()).isAnyLocalAddress()) {
      all.add(
          WarningCatalogue.ALL_ADDRESSES.with(
              "Port "
                  + own.port()
                  + " is open on all addresses of this host, because neither -a nor --bind was"
                  + " given. Restart this daemon after a backup has joined. The daemon then listens"
                  + " only on the local address that has a route to that backup."));
    }
    return all;
  }
}
