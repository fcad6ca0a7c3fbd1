package io.ssyncd.node.leader;

import io.ssyncd.log.LogMember;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.log.Role;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.Warning;
import io.ssyncd.node.WarningCode;
import io.ssyncd.node.base.Backoff;
import io.ssyncd.node.base.NodeLoop;
import io.ssyncd.node.base.NodeTuning;
import io.ssyncd.node.members.FarmHealth;
import io.ssyncd.node.members.Members;
import io.ssyncd.node.service.ClusterServices;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Hands leadership on: by an operator's word from any thread; on the node's thread off a witness or
 * a node that is out of service, off a node whose Pound is dead, deaf or would refuse what is
 * replicated, and to the member that traffic comes to.
 */
public final class Transfers {
  private static final Logger log = LoggerFactory.getLogger(Transfers.class);

  /**
   * The longest pause between two tries of a node that hears less to be rid of leadership; one that
   * heard all for so long begins anew with the shortest.
   */
  private static final Duration MOST_SILENT_PAUSE = Duration.ofMinutes(1);

  /**
   * The address of a dead leader's host moves while another one is elected, so the first try often
   * comes to nothing, and sessions are not kept until the second.
   */
  private static final Duration FIRST_ASK_PAUSE = Duration.ofMillis(250);

  /** So long after the start a Pound that is not heard yet may just not have been asked. */
  private static final Duration FIRST_LINK = Duration.ofSeconds(3);

  private final NodeTuning tuning;
  private final boolean witness;
  private final boolean draws;

  /**
   * For how long another member has to hold the address, and this one has to be done with its
   * write, before leadership is handed to it.
   */
  private final Duration holdDown;

  private final NodeLoop loop;
  private final ReplicatedLog raft;
  private final Members members;
  private final ClusterServices services;
  private final Backoff askPause;
  private boolean handingOn;
  private long elsewhereSince;
  private @Nullable String elsewhere;
  private long notBefore = System.nanoTime();
  private volatile @Nullable Warning warning;
  private final Backoff silentPause;
  private volatile FarmHealth lastHealth = FarmHealth.GOOD;
  private long healthSince = System.nanoTime();
  private final long begunNanos = System.nanoTime();
  private volatile boolean outdone;
  private volatile @Nullable String better;
  private volatile boolean succeeded;
  private volatile @Nullable Warning deafWarning;

  public Transfers(
      NodeConfig config,
      NodeTuning tuning,
      NodeLoop loop,
      ReplicatedLog raft,
      Members members,
      ClusterServices services) {
    this.services = services;
    this.tuning = tuning;
    this.witness = config.witness();
    this.draws = config.promotion().drawsAddress();
    this.holdDown = config.promotion().following().holdDown();
    this.loop = loop;
    this.raft = raft;
    this.members = members;
    this.silentPause = new Backoff(tuning.transferPause(), MOST_SILENT_PAUSE);
    this.askPause = new Backoff(FIRST_ASK_PAUSE, tuning.transferPause());
  }

  public @Nullable Warning warning() {
    return warning;
  }

  public @Nullable Warning deafWarning() {
    return deafWarning;
  }

  /** Whether another member could serve what this host cannot, and all else. */
  public boolean isOutdone() {
    return outdone;
  }

  /**
   * The member that this node would hand leadership on to at once, because it hears more; null if
   * it would keep it.
   */
  public @Nullable String better() {
    return better;
  }

  /** Whether this node leads, and another member is to lead instead because it is better. */
  public boolean isSucceeded() {
    return succeeded;
  }

  /** To that member, or to the best one. From any thread. */
  public CompletableFuture<Void> to(@Nullable String member) {
    if (member == null) {
      Optional<String> best = members.heir();
      if (best.isEmpty()) {
        return refused("no other member that could lead is in reach");
      }
      // Where the address follows the leader it would hand leadership back, and nobody would serve
      // meanwhile. Elsewhere its Pound may be one that is started once it leads.
      boolean back = draws && raft.status().role() == Role.LEADER;
      Optional<String> lacks = back ? members.lacks(best.get(), lastHealth) : Optional.empty();
      return lacks.isPresent() ? refused(lacks.get()) : services.transfer(raft, best.get());
    }
    Optional<LogMember> heir =
        raft.members().stream().filter(one -> one.name().equals(member)).findFirst();
    if (heir.isEmpty() || heir.get().witness()) {
      return CompletableFuture.failedFuture(
          new IllegalArgumentException(
              heir.isEmpty()
                  ? "there is no member " + member
                  : member + " is a witness and leads nobody"));
    }
    if (members.isOutOfService(member)) {
      return CompletableFuture.failedFuture(
          new LogUnavailableException(
              member + " is out of service: there, ssyncdctl maintenance off puts it back"));
    }
    return services.transfer(raft, member);
  }

  private static CompletableFuture<Void> refused(String why) {
    return CompletableFuture.failedFuture(new LogUnavailableException(why));
  }

  /**
   * Of a node that is to lead nobody: a witness, or one that is out of service.
   *
   * @param leads whether it was elected all the same
   */
  public void tickAside(boolean leads) {
    if (!leads) {
      warning = null;
    } else if (!handingOn && System.nanoTime() - notBefore >= 0) {
      Optional<String> heir = members.heir();
      if (heir.isPresent()) {
        handOn(heir.get(), tuning.transferPause());
      } else {
        warning =
            witness
                ? WarningCode.WITNESS_LEADS.with(
                    "this witness leads, and no other member is in reach: nobody ingests")
                : WarningCode.OUT_OF_SERVICE.with(
                    "this node is out of service, and leads, for no other member that could is in"
                        + " reach: nobody serves");
      }
    }
  }

  /**
   * Leadership follows traffic.
   *
   * @param away whether this node leads, is done with its sinks, and traffic does not come here
   * @param health what this node hears
   */
  public void tickVip(boolean away, FarmHealth health) {
    if (!away) {
      elsewhere = null;
      warning = null;
      return;
    }
    long now = System.nanoTime();
    String holder = members.holderOfVip(health).orElse(null);
    if (holder == null || !holder.equals(elsewhere)) {
      elsewhere = holder;
      elsewhereSince = now;
    }
    warning =
        WarningCode.VIP_ELSEWHERE.with(
            "this node leads, but the address is not on this host: nothing is ingested; "
                + (holder == null
                    ? "no other member that could lead holds it"
                    : holder + " holds it"));
    if (holder != null
        && !handingOn
        && now - elsewhereSince >= holdDown.toNanos()
        && now - notBefore >= 0) {
      handOn(holder, tuning.transferPause());
    }
  }

  /**
   * A leader that cannot hear or write a Pound lets a member lead that can. Not before what the
   * others last told is younger than what this node found out, by when a worker that was killed is
   * back; and less often each time, should a Pound fail again and again. Where clients would stay
   * here only for a deaf one.
   *
   * @param leads whether this node leads
   * @param health what it hears
   */
  public void tickSilent(boolean leads, FarmHealth health) {
    long now = System.nanoTime();
    if (!health.equals(lastHealth)) {
      lastHealth = health;
      healthSince = now;
    }
    if (health.problems().isEmpty() || !draws && !health.isDeaf()) {
      outdone = false;
      better = null;
      succeeded = false;
      deafWarning = null;
      if (now - healthSince >= MOST_SILENT_PAUSE.toNanos()) {
        silentPause.reset();
      }
      return;
    }
    String best = members.betterHealth(health, raft.status()).orElse(null);
    better = best;
    if (now - healthSince < tuning.noticeAge().toNanos()) {
      return;
    }
    outdone = now - begunNanos >= FIRST_LINK.toNanos() && members.anyServesMore(health);
    String heir = leads ? best : null;
    succeeded = heir != null;
    warnOfDeaf(leads && health.isDeaf(), health, heir);
    if (heir != null && !handingOn && now - notBefore >= 0) {
      log.warn("{}", health);
      handOn(heir, silentPause.next());
    }
  }

  private void warnOfDeaf(boolean deafLeads, FarmHealth health, @Nullable String heir) {
    if (!deafLeads) {
      deafWarning = null;
      return;
    }
    Warning found =
        WarningCode.DEAF_LEADS.with(
            "this node leads, but the Pound of "
                + health.deafFarms()
                + " tells of no session, and none is collected from it: "
                + (heir == null
                    ? "no other member that could lead hears more; that Pound needs another worker"
                    : heir + " is to lead"));
    if (!found.equals(deafWarning)) {
      log.warn("{}", found.text());
    }
    deafWarning = found;
  }

  /**
   * Asks whoever leads to let this node lead; not while leadership is being handed on, nor again
   * before the pause is over, or one that begins short and doubles while it comes to nothing.
   */
  void ask(String self, String why, Duration pause) {
    if (!handingOn && System.nanoTime() - notBefore >= 0) {
      log.info("asking for leadership: {}", why);
      handOn(self, pause, askPause.next());
    }
  }

  private void handOn(String heir, Duration pause) {
    handOn(heir, pause, pause);
  }

  private void handOn(String heir, Duration pause, Duration pauseAfterNothing) {
    handingOn = true;
    notBefore = System.nanoTime() + pause.toNanos();
    log.info("handing leadership to {}", heir);
    var unused =
        raft.transfer(heir)
            .whenComplete(
                (done, error) ->
                    loop.execute(
                        () -> {
                          handingOn = false;
                          if (error == null) {
                            askPause.reset();
                          } else {
                            notBefore = System.nanoTime() + pauseAfterNothing.toNanos();
                            log.warn("{} did not take the lead: {}", heir, error.toString());
                          }
                        }));
  }
}
