package io.ssyncd.directories.cluster;

import io.ssyncd.data.stream.DataClient;
import io.ssyncd.data.stream.DataPort;
import io.ssyncd.directories.DirectoryConfig;
import io.ssyncd.directories.DirectoryNetwork;
import io.ssyncd.log.concurrent.GracePeriod;
import io.ssyncd.node.ClusterLink;
import io.ssyncd.session.Bytes;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/**
 * Connects this member's shared directories to the other members. It needs no quorum, because the
 * member list and the cluster's identity are stored in the data directory, and notices bypass the
 * Raft log. Thread-safe.
 *
 * <pre>
 * request: 2 u8 | directory UTF | cluster identity UTF | the directory's own request
 * notice:  format u8 | data port u16 | n u8, hash code of a directory's name i32 [n]
 * </pre>
 */
final class DirectoryPeers {
  private static final byte NOTICE_FORMAT = 1;
  private static final int NOTICE_HEADER_BYTES = 4;

  private final ClusterLink link;
  private final DataPort port;
  private final String self;
  private final GracePeriod.PerKey<String> returning =
      new GracePeriod.PerKey<>(DirectoryHealth.PEER_GRACE_PERIOD);
  private volatile Set<String> settled = Set.of();

  /**
   * Services start before the Raft log. Until the log is open, the identity is empty and the member
   * list is the configured one, so no request may be sent or served. Changes notify {@code this}.
   */
  private volatile boolean logOpen;

  /** A directory that this member holds. */
  record Endpoint(DirectoryConfig config, DataPort.Handler handler) {}

  /**
   * Another member of the cluster, with respect to one directory.
   *
   * @param listed whether this member's configuration says that it holds the directory
   * @param configured whether its notice says that it has the directory in its configuration
   * @param settled whether it has been reachable on the cluster port for the whole grace period
   */
  record Member(
      String name,
      boolean witness,
      boolean listed,
      boolean configured,
      boolean reachable,
      boolean settled) {}

  DirectoryPeers(ClusterLink link, DataPort port, String self) {
    this.link = link;
    this.port = port;
    this.self = self;
  }

  /** Tells the other members this member's data port and the directories in its configuration. */
  void announce(Collection<DirectoryConfig> configured) {
    ByteBuffer notice = ByteBuffer.allocate(NOTICE_HEADER_BYTES + 4 * configured.size());
    notice.put(NOTICE_FORMAT).putShort((short) port.number()).put((byte) configured.size());
    configured.forEach(each -> notice.putInt(each.name().hashCode()));
    link.publish(Bytes.of(notice.array()));
  }

  /** Samples the state of the cluster. Call it several times a second. */
  synchronized void observe(long nowNanos) {
    List<String> reachable =
        link.members().stream()
            .filter(each -> !each.self() && each.reachable())
            .map(ClusterLink.Member::name)
            .toList();
    Set<String> lasting = new HashSet<>(reachable);
    returning.retainExpired(lasting, nowNanos);
    settled = lasting;
    // A cluster has no identity before its first quorum.
    if (!logOpen && (link.clusterIdentity().isPresent() || !reachable.isEmpty())) {
      logOpen = true;
      notifyAll();
    }
  }

  /** Returns all other members of the cluster. */
  List<Member> describe(DirectoryConfig config) {
    Map<String, Bytes> notices = link.notices();
    return link.members().stream()
        .filter(each -> !each.self())
        .map(
            each ->
                new Member(
                    each.name(),
                    each.witness(),
                    holds(each, config),
                    noticeOf(notices, each.name()).filter(its -> names(its, config)).isPresent(),
                    each.reachable(),
                    settled.contains(each.name())))
        .toList();
  }

  private static boolean holds(ClusterLink.Member member, DirectoryConfig config) {
    return DirectoryClusterService.isHeldBy(config, member.name(), member.witness());
  }

  private static Optional<ByteBuffer> noticeOf(Map<String, Bytes> notices, String member) {
    return Optional.ofNullable(notices.get(member))
        .map(bytes -> ByteBuffer.wrap(bytes.toArray()))
        .filter(notice -> notice.limit() >= NOTICE_HEADER_BYTES && notice.get(0) == NOTICE_FORMAT);
  }

  private static boolean names(ByteBuffer notice, DirectoryConfig config) {
    int end = Math.min(notice.limit(), NOTICE_HEADER_BYTES + 4 * (notice.get(3) & 0xff));
    for (int at = NOTICE_HEADER_BYTES; at + 4 <= end; at += 4) {
      if (notice.getInt(at) == config.name().hashCode()) {
        return true;
      }
    }
    return false;
  }

  private int portOf(String member) {
    return noticeOf(link.notices(), member)
        .map(notice -> notice.getShort(1) & 0xffff)
        .orElse(port.number());
  }

  private List<String> othersHolding(DirectoryConfig config) {
    return link.members().stream()
        .filter(each -> !each.self() && holds(each, config))
        .map(ClusterLink.Member::name)
        .toList();
  }

  /** Passes each request to its directory, if the requester is a member of that directory. */
  void serve(Map<String, Endpoint> byName) {
    port.serve(
        DataPort.DIRECTORIES,
        link,
        member -> byName.values().stream().anyMatch(each -> holds(member, each.config())),
        (member, request, to) -> handle(byName, member, request, to));
  }

  private void handle(Map<String, Endpoint> byName, String member, byte[] request, OutputStream to)
      throws IOException {
    DataInputStream in = new DataInputStream(new ByteArrayInputStream(request));
    in.skipNBytes(1);
    Endpoint directory = byName.get(in.readUTF());
    String identity = in.readUTF();
    if (!logOpen) {
      throw new IOException("the member is starting, or has not joined the cluster yet");
    }
    // Certificates carry only the cluster's name, which two histories can share.
    if (!identity.equals(link.clusterIdentity().orElse(""))) {
      throw new IOException(
          member
              + " and "
              + self
              + " hold the histories of different clusters, or one of them has not joined yet");
    }
    if (directory == null) {
      throw new IOException("the member's configuration does not make it hold this directory");
    }
    if (!othersHolding(directory.config()).contains(member)) {
      throw new IOException(
          "in the member's configuration, " + member + " does not hold this directory");
    }
    directory.handler().handle(member, in.readAllBytes(), to);
  }

  DirectoryNetwork openNetwork(DirectoryConfig config) {
    return new Network(config);
  }

  /** Its fields are guarded by the enclosing object's lock. */
  private final class Network implements DirectoryNetwork {
    private final DirectoryConfig config;
    private final Map<String, DataClient> clients = new HashMap<>();
    private boolean closed;

    Network(DirectoryConfig config) {
      this.config = config;
    }

    @Override
    public List<String> peers() {
      return othersHolding(config);
    }

    @Override
    public <T> T request(String peer, byte[] request, Duration timeout, ResponseReader<T> reader)
        throws IOException {
      DataClient client = clientFor(peer, timeout);
      ByteArrayOutputStream bytes = new ByteArrayOutputStream();
      DataOutputStream out = new DataOutputStream(bytes);
      out.writeByte(DataPort.DIRECTORIES);
      out.writeUTF(config.name());
      out.writeUTF(link.clusterIdentity().orElse(""));
      out.write(request);
      return client.sendRequest(
          bytes.toByteArray(), timeout, response -> reader.read(new DataInputStream(response)));
    }

    private DataClient clientFor(String peer, Duration timeout) throws IOException {
      synchronized (DirectoryPeers.this) {
        awaitOpenLog(timeout);
        if (closed) {
          throw new IOException("the request was cancelled");
        }
        DataClient client = clients.get(peer);
        if (client == null) {
          client = port.connect(link, peer, () -> portOf(peer));
          clients.put(peer, client);
        }
        return client;
      }
    }

    private void awaitOpenLog(Duration timeout) throws IOException {
      long deadline = System.nanoTime() + timeout.toNanos();
      try {
        while (!logOpen && !closed) {
          long left = deadline - System.nanoTime();
          if (left <= 0) {
            throw new IOException(self + " is starting, or has not joined the cluster yet");
          }
          TimeUnit.NANOSECONDS.timedWait(DirectoryPeers.this, left);
        }
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        throw new InterruptedIOException("the request was interrupted");
      }
    }

    @Override
    public void close() {
      synchronized (DirectoryPeers.this) {
        closed = true;
        clients.values().forEach(DataClient::close);
        DirectoryPeers.this.notifyAll();
      }
    }
  }
}
