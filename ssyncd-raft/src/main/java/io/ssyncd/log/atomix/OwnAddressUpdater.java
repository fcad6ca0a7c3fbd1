package io.ssyncd.log.atomix;

import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogConfig.MemberAddress;
import io.ssyncd.log.atomix.net.Transport;
import io.ssyncd.log.atomix.roster.MemberList;
import io.ssyncd.log.atomix.roster.MemberListChange;
import io.ssyncd.log.atomix.roster.Membership;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Commits this member's configured address to the member list after the member has moved. It asks
 * the other members over which route they reach it. It proposes the change if one of them uses the
 * configured address and none uses the committed one.
 *
 * <p>The list cannot flap, because a member proposes only its own address, and stops for good once
 * the list has matched its configuration. It therefore does not undo a later {@code member add}.
 */
final class OwnAddressUpdater {
  private static final Logger log = LoggerFactory.getLogger(OwnAddressUpdater.class);

  /** The request is empty. The response is {@code HOST:PORT}, or empty without a connection. */
  private static final String SUBJECT = "ssyncd-route";

  private static final Duration POLL_INTERVAL = Duration.ofSeconds(1);

  private final LogConfig config;
  private final LocalRaftMember member;
  private final Transport transport;
  private final Membership membership;
  private volatile boolean finished;

  OwnAddressUpdater(
      LogConfig config, LocalRaftMember member, Transport transport, Membership membership) {
    this.config = config;
    this.member = member;
    this.transport = transport;
    this.membership = membership;
  }

  /** Runs on the member's probe thread until that thread is shut down. */
  void start() {
    transport.registerHandler(
        SUBJECT,
        (from, request) ->
            CompletableFuture.completedFuture(
                transport.routeInUse(from).orElse("").getBytes(StandardCharsets.UTF_8)));
    membership.addChangeListener(this::finishIfListMatches);
    finishIfListMatches(membership.memberList());
    if (!PairModeJoinHandler.isWildcardAddress(config.self())) {
      schedulePoll();
    }
  }

  private void finishIfListMatches(MemberList list) {
    MemberAddress committed = list.members().get(config.member());
    if (list.index() > 0 && committed != null && committed.text().equals(config.self().text())) {
      finished = true;
    }
  }

  private void schedulePoll() {
    if (!finished && !member.probeThread.isShutdown()) {
      var unused =
          member.probeThread.schedule(this::poll, POLL_INTERVAL.toMillis(), TimeUnit.MILLISECONDS);
    }
  }

  private void poll() {
    MemberList list = membership.memberList();
    MemberAddress committed = list.members().get(config.member());
    if (finished || list.index() == 0 || committed == null || !member.status().quorum()) {
      schedulePoll();
      return;
    }
    List<CompletableFuture<String>> routes =
        list.members().keySet().stream()
            .filter(name -> !name.equals(config.member()))
            .map(this::askForRoute)
            .toList();
    var unused =
        CompletableFuture.allOf(routes.toArray(CompletableFuture<?>[]::new))
            .thenApply(done -> routes.stream().map(CompletableFuture::join).toList())
            .thenCompose(routesInUse -> proposeIfMoved(committed, routesInUse))
            .whenComplete(
                (done, error) -> {
                  if (error != null) {
                    log.info("The address change failed and will be retried: {}", error.toString());
                  }
                  schedulePoll();
                });
  }

  private CompletableFuture<String> askForRoute(String peer) {
    return transport
        .sendRequest(peer, SUBJECT, new byte[0], POLL_INTERVAL)
        .thenApply(response -> new String(response, StandardCharsets.UTF_8))
        .exceptionally(
            error -> {
              log.debug("{} is unreachable, or too old to report its route.", peer, error);
              return "";
            });
  }

  private CompletableFuture<Void> proposeIfMoved(MemberAddress committed, List<String> routes) {
    MemberAddress moved =
        new MemberAddress(config.self().host(), config.self().port(), committed.witness());
    boolean confirmed = routes.isEmpty() || routes.contains(moved.text());
    if (finished || !confirmed || routes.contains(committed.text())) {
      return CompletableFuture.completedFuture(null);
    }
    log.info(
        "{} has moved from {} to {}, and is updating the cluster's member list.",
        config.member(),
        committed.text(),
        moved.text());
    return member.cluster.changeMembership(
        new MemberListChange.AddOrUpdateMember(config.member(), moved), /* force= */ true);
  }
}
