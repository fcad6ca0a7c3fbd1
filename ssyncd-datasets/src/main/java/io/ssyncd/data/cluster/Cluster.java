package io.ssyncd.data.cluster;

import io.ssyncd.data.DataConfig;
import io.ssyncd.data.DataException;
import io.ssyncd.data.stream.MemberTls;
import io.ssyncd.data.stream.StreamClient;
import io.ssyncd.data.stream.StreamServer;
import io.ssyncd.data.stream.Throttle;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.Outcome;
import io.ssyncd.log.tls.MemberName;
import io.ssyncd.node.ClusterLink;
import io.ssyncd.session.Bytes;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Gives this member's datasets access to the Raft log and to the other members. Thread-safe. */
final class Cluster {
  private static final Logger log = LoggerFactory.getLogger(Cluster.class);

  final DataConfig config;
  final String self;
  final ClusterLink link;
  final Throttle throttle;
  private final LogConfig member;
  private final CatalogueTable table;
  private final Optional<MemberTls> tls;

  Cluster(DataConfig config, LogConfig member, ClusterLink link, CatalogueTable table) {
    this.config = config;
    this.self = member.member();
    this.link = link;
    this.throttle = new Throttle(config.streams(), config.bytesPerSecond());
    this.member = member;
    this.table = table;
    this.tls =
        member.tls().map(files -> new MemberTls(files, new MemberName(member.cluster(), self)));
  }

  long epoch() {
    return link.table().epoch();
  }

  /**
   * Returns a dataset's catalogue as of the last applied log entry, or null if its replication has
   * not been started.
   */
  @Nullable Catalogue catalogue(String set) {
    return table.of(set);
  }

  Catalogue started(String set) throws DataException {
    Catalogue catalogue = table.of(set);
    if (catalogue == null) {
      throw DataException.refused(
          "dataset "
              + set
              + " has not been started. Run ssyncdctl data start "
              + set
              + " on the member that has the data");
    }
    return catalogue;
  }

  /**
   * Waits until all committed log entries are applied, so that the disk is never changed on the
   * basis of a stale catalogue (Raft paper, section 8).
   */
  void catchUp() throws IOException {
    Waits.result(link.barrier());
  }

  void commit(String set, @Nullable Catalogue before, Catalogue next) throws IOException {
    Outcome outcome =
        Waits.result(link.propose(Bytes.of(CatalogueTable.entry(set, before, next)))).outcome();
    if (outcome == Outcome.STALE_EPOCH) {
      throw new IOException(
          "The leader changed before the cluster had recorded the state of "
              + set
              + ". Try again.");
    }
    if (outcome != Outcome.APPLIED && outcome != Outcome.DUPLICATE) {
      throw new IOException(
          "the dataset's state could not be committed to the Raft log: " + outcome);
    }
  }

  /** Returns all members except witnesses. This member is included. */
  List<ClusterLink.Member> balancers() {
    return link.members().stream().filter(each -> !each.witness()).toList();
  }

  boolean isReachable(String name) {
    return balancers().stream().anyMatch(each -> each.name().equals(name) && each.reachable());
  }

  Optional<Notice> notice(String of) {
    return Optional.ofNullable(link.notices().get(of)).flatMap(Notice::decode);
  }

  StreamClient connect(String to) throws IOException {
    String host =
        link.host(to).orElseThrow(() -> new IOException(to + " is not a member of the cluster"));
    int port = notice(to).map(Notice::port).orElse(config.port());
    return new StreamClient(
        to,
        new InetSocketAddress(member.self().host(), 0),
        new InetSocketAddress(host, port),
        tls());
  }

  StreamServer listen(StreamServer.Answers answers) throws IOException {
    return new StreamServer(
        new InetSocketAddress(member.self().host(), config.port()), tls(), this::admits, answers);
  }

  private MemberTls tls() throws DataException {
    return tls.orElseThrow(
        () -> DataException.refused("datasets require TLS between members. Configure cluster.tls"));
  }

  private boolean admits(InetAddress address) {
    return member.allow().stream().anyMatch(range -> range.contains(address))
        || balancers().stream()
            .flatMap(each -> link.host(each.name()).stream())
            .anyMatch(host -> isAt(host, address));
  }

  private static boolean isAt(String host, InetAddress address) {
    try {
      return Arrays.asList(InetAddress.getAllByName(host)).contains(address);
    } catch (UnknownHostException e) {
      log.debug("Cannot resolve the host name {}.", host, e);
      return false;
    }
  }
}
