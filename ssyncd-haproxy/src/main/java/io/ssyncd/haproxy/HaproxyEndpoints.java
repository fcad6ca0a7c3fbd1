package io.ssyncd.haproxy;

import io.ssyncd.haproxy.admin.TableCommands;
import io.ssyncd.haproxy.link.ClientKeys;
import io.ssyncd.haproxy.link.HaproxyLink;
import io.ssyncd.haproxy.link.LocalTables;
import io.ssyncd.haproxy.monitor.AdminClient;
import io.ssyncd.haproxy.monitor.LocalServicesFile;
import io.ssyncd.haproxy.override.OverrideConfig;
import io.ssyncd.haproxy.override.OverrideEndpoints;
import io.ssyncd.haproxy.override.OverrideKind;
import io.ssyncd.haproxy.peers.KeyType;
import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.peers.StickEntryCodec;
import io.ssyncd.haproxy.table.HaproxyConfig;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.node.Endpoint;
import io.ssyncd.node.EndpointFactory;
import io.ssyncd.node.Fields;
import io.ssyncd.node.Warning;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.warning.HaproxyWarning;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.UnixDomainSocketAddress;
import java.net.UnknownHostException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Opens the endpoint for the local HAProxy, and defines how stick-table entries are displayed. */
public final class HaproxyEndpoints implements EndpointFactory {
  public static final Kind KIND = Kind.HAPROXY;

  private final MemberRuntime runtime;
  private final HaproxyConfig config;

  private final @Nullable Path dataDirectory;
  private final @Nullable Path clusterSocket;

  public HaproxyEndpoints(MemberRuntime runtime, HaproxyConfig config) {
    this(runtime, config, null, null);
  }

  /**
   * @param clusterSocket null for no such socket
   */
  public HaproxyEndpoints(
      MemberRuntime runtime,
      HaproxyConfig config,
      @Nullable Path dataDirectory,
      @Nullable Path clusterSocket) {
    this.runtime = runtime;
    this.config = config;
    this.dataDirectory = dataDirectory;
    this.clusterSocket = clusterSocket;
  }

  /** Returns a factory with the default cluster socket, unless this one has another. */
  public HaproxyEndpoints withClusterSocketBeside(Path controlSocket) {
    return clusterSocket != null
        ? this
        : new HaproxyEndpoints(
            runtime, config, dataDirectory, HaproxySection.defaultClusterSocket(controlSocket));
  }

  /** Returns the factories for this HAProxy's overrides, which need a data directory. */
  public List<OverrideEndpoints> overrideFactories() {
    Path directory = Objects.requireNonNull(dataDirectory).resolve("haproxy");
    return Arrays.stream(OverrideKind.values())
        .map(
            kind ->
                new OverrideConfig(
                    kind,
                    config.adminSocket(),
                    config.perHostAddresses(),
                    directory,
                    config.connector()))
        .map(its -> new OverrideEndpoints(runtime, its))
        .toList();
  }

  @Override
  public Kind kind() {
    return Kind.HAPROXY;
  }

  public boolean isActiveActive() {
    return config.activeActive();
  }

  @Override
  public Endpoint open(Feed feed) {
    return new HaproxyEndpoint(
        runtime, config, new LocalServicesFile(dataDirectory), clusterSocket);
  }

  /**
   * @param endpoint the open endpoint of this kind, if any
   * @param withRecords the tables that have replicated records
   */
  public StickTableNames tableNames(@Nullable Endpoint endpoint, Set<String> withRecords) {
    return new StickTableNames(runtime, config, endpoint, withRecords);
  }

  @Override
  public List<Warning> objections() {
    return config.peer() instanceof InetSocketAddress
        ? List.of(
            HaproxyWarning.HAPROXY_PEER_OPEN.createWarning(
                "haproxy.peer is a TCP address. Anyone who can connect to it can read and change"
                    + " the stick tables, and can crash HAProxy. Use a Unix socket."))
        : List.of();
  }

  @Override
  public List<Warning> findMissingHostPrerequisites() {
    List<Warning> warnings = new ArrayList<>();
    if (isAbsent(config.peer())) {
      warnings.add(
          HaproxyWarning.HAPROXY_UNREACHABLE.createWarning(
              ("The socket %s does not exist. Start HAProxy with the guide's peers section, or"
                      + " correct haproxy.peer, which must include any unix-bind prefix.")
                  .formatted(config.peer())));
    }
    try {
      SocketAddress admin = config.adminSocket().resolve();
      if (isAbsent(admin)) {
        warnings.add(
            HaproxyWarning.HAPROXY_ADMIN_SOCKET.createWarning(
                "The socket %s does not exist. Start HAProxy, or correct haproxy.admin-socket."
                    .formatted(admin)));
      }
    } catch (IOException e) {
      // Only a running HAProxy shows its sockets.
      if (warnings.isEmpty()) {
        warnings.add(HaproxyWarning.HAPROXY_ADMIN_SOCKET.createWarning(AdminClient.explain(e)));
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    return warnings;
  }

  private static boolean isAbsent(SocketAddress address) {
    return address instanceof UnixDomainSocketAddress socket && Files.notExists(socket.getPath());
  }

  @Override
  public boolean takesNewClients(Feed feed, TableView table) throws IOException {
    return config.connector().isListening(config.peer());
  }

  @Override
  public boolean forgets() {
    return true;
  }

  /** Only the admin socket deletes. A peer can only overwrite an entry with zeros. */
  @Override
  public boolean keepsKeyAfterDeletion(SessionKey key) {
    return TableCommands.keyArgument((OpaqueKey) key) == null;
  }

  @Override
  public boolean keepsAllKeysDuring(String warningCode) {
    return warningCode.equals(HaproxyWarning.HAPROXY_ADMIN_SOCKET.code());
  }

  @Override
  public boolean keepsZeroedEntry(SessionRecord record) {
    StickEntry entry = StickEntryCodec.decode(record, null);
    return entry != null && entry.layout().expireMs() == 0;
  }

  @Override
  public void requireAllTablesKnown(@Nullable Endpoint endpoint) throws LogUnavailableException {
    if (tablesOf(endpoint) == null && config.sumsAnyTable()) {
      throw new LogUnavailableException(
          "Only a running HAProxy knows the summed tables. Nothing was removed. Retry, or use"
              + " another balancer.");
    }
  }

  @Override
  public List<SessionKey> keysOf(
      Bytes client, Predicate<SessionKey> matches, TableView state, @Nullable Endpoint endpoint) {
    return ClientKeys.inAllTables(client, state, tablesOf(endpoint));
  }

  private static @Nullable LocalTables tablesOf(@Nullable Endpoint endpoint) {
    return endpoint != null && endpoint.source() instanceof HaproxyLink link ? link.tables() : null;
  }

  @Override
  public Fields identityOf(SessionKey key) {
    OpaqueKey opaque = (OpaqueKey) key;
    byte[] bytes = Arrays.copyOfRange(opaque.key().toArray(), 1, opaque.key().length());
    return switch (KeyType.of(opaque).orElse(KeyType.BINARY)) {
      case INTEGER -> Fields.of("key", Integer.toUnsignedString(ByteBuffer.wrap(bytes).getInt()));
      case IP, IPV6 -> Fields.of("key", formatAddress(bytes), "address", formatAddress(bytes));
      case STRING -> Fields.of("key", Bytes.of(bytes).latin1());
      case BINARY -> Fields.of("key", HexFormat.of().withUpperCase().formatHex(bytes));
    };
  }

  private static String formatAddress(byte[] address) {
    try {
      return InetAddress.getByAddress(address).getHostAddress();
    } catch (UnknownHostException e) {
      throw new IllegalArgumentException("an IP address must have 4 or 16 bytes", e);
    }
  }

  @Override
  public Fields valuesOf(SessionRecord record) {
    StickEntry entry = StickEntryCodec.decode(record, null);
    long usedMs = record.usedMs();
    if (entry == null) {
      return Fields.of("text", "(written by a newer ssyncd release)", "usedMs", usedMs);
    }
    long lifeMs = entry.layout().expireMs();
    if (lifeMs == 0) {
      return Fields.of("text", entry.describeData(), "usedMs", usedMs);
    }
    // A summed rate is compared with a limit now, so it must have decayed since the last use.
    String data =
        config.isSummed(record.key().scopeName())
            ? entry.describeDataAt(config.clock().millis())
            : entry.describeData();
    long leftSeconds = (usedMs + lifeMs - config.clock().millis()) / 1000;
    String expiry = leftSeconds < 0 ? ", expired" : ", expires in " + leftSeconds + " s";
    return Fields.of(
        "text", data + expiry, "endMs", usedMs + lifeMs, "lifeMs", lifeMs, "usedMs", usedMs);
  }

  @Override
  public Fields targetOf(SessionRecord record) {
    return StickEntryCodec.decodeHeader(record)
        .filter(header -> header.server().length() > 0)
        .map(header -> Fields.of("data", header.server().latin1()))
        .orElse(Fields.NONE);
  }
}
