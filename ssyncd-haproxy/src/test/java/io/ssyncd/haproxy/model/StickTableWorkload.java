package io.ssyncd.haproxy.model;

import io.ssyncd.haproxy.model.HaproxyProxies.Balancer;
import io.ssyncd.haproxy.model.HaproxyProxies.Data;
import io.ssyncd.node.simulation.Exemption;
import io.ssyncd.node.simulation.History;
import io.ssyncd.node.simulation.SiteView;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Adds clients that are tracked, banned, cleared and purged, and checks them against the guides.
 * Each client has one {@link Action} at a time, most often during a fault. It then either keeps
 * sending requests or stays idle, until the site has been undisturbed for a while.
 *
 * <ul>
 *   <li>Every change of the committed entry is the action's result, which is never undone.
 *   <li>In an undisturbed site, the result is committed, and every proxy has the committed entry.
 * </ul>
 */
final class StickTableWorkload {
  private static final int CLIENTS = 16;
  private static final int TICK_MS = 100;
  private static final long LAST_ACTION_MS = History.LENGTH.minusSeconds(90).toMillis();
  private static final long LAST_CHECK_MS = History.LENGTH.minusSeconds(1).toMillis();

  /** Covers three periodic reads, and the catch-up after a fault. */
  private static final long SETTLE_MS = 8000;

  /** How long a daemon needs a quorum to write a new proxy and to save its base. */
  private static final long FIRST_MARK_MS = 600;

  /** How long active-active balancers wait for each other's {@code clear table}. */
  private static final long CLEAR_WINDOW_MS = 30_000;

  private enum Action {
    NONE,
    /** A client without a server gets one, and a tracking rule may then see it elsewhere. */
    ARRIVE,
    BAN,
    LIFT,
    /** {@code clear table} on one balancer, which is a standby if there are any. */
    CLEAR_ONE,
    CLEAR_ALL,
    PURGE
  }

  private final SiteView site;
  private final HaproxyProxies proxies;
  private final List<Balancer> balancers;
  private final boolean activeActive;
  private final Random random;
  private final List<Client> clients = new ArrayList<>();

  /** When each balancer last had no running daemon, or one that could not catch up yet. */
  private final long[] daemonDownMs;

  /** When each balancer last lacked a daemon, a quorum or a proxy that was past its start. */
  private final long[] cutOffMs;

  /** When each balancer last had a daemon with a quorum. */
  private final long[] inQuorumMs;

  /** When each daemon first had a quorum after the latest start of its proxy. */
  private final long[] firstQuorumMs;

  /** When any balancer was last cut off, or the leader changed. */
  private long disturbedMs;

  private int leader = -1;
  private int purgesLeft = 2;

  StickTableWorkload(SiteView site, HaproxyProxies proxies, List<Balancer> balancers) {
    this.site = site;
    this.proxies = proxies;
    this.balancers = balancers;
    this.activeActive = proxies.isActiveActive();
    this.random = site.simulator().random();
    this.daemonDownMs = new long[balancers.size()];
    this.inQuorumMs = new long[balancers.size()];
    this.firstQuorumMs = new long[balancers.size()];
    this.cutOffMs = new long[balancers.size()];
  }

  void start() {
    for (int i = 0; i < CLIENTS; i++) {
      clients.add(new Client(SiteView.FIRST_CLIENT + i));
    }
    site.afterEachCommit(this::onCommit);
    tick();
  }

  private void tick() {
    site.simulator().after(Duration.ofMillis(TICK_MS), this::tick);
    observeFaults();
    // The last purge is kept for a partition, in which a balancer misses it.
    boolean partitioned =
        leader >= 0 && balancers.stream().anyMatch(each -> !site.isConnected(each.index, leader));
    if (partitioned
        ? purgesLeft > 0 && isActionDue(/* rarity= */ 1)
        : purgesLeft > 1 && isActionDue(/* rarity= */ 4)) {
      purge();
    }
    clients.forEach(Client::tick);
  }

  private void observeFaults() {
    if (site.leader() != leader) {
      leader = site.leader();
      disturbedMs = nowMs();
    }
    for (Balancer balancer : balancers) {
      int i = balancer.index;

      boolean hasQuorum = leader >= 0 && site.isConnected(i, leader);
      boolean stillBehind = activeActive && !hasQuorum && nowMs() - daemonDownMs[i] <= TICK_MS;
      if (!site.daemonRuns(i) || stillBehind) {
        daemonDownMs[i] = nowMs();
      }
      inQuorumMs[i] = hasQuorum && site.daemonRuns(i) ? nowMs() : inQuorumMs[i];
      firstQuorumMs[i] = firstQuorumMs[i] <= balancer.startedMs ? inQuorumMs[i] : firstQuorumMs[i];
      boolean works = hasQuorum && balancer.isFilled();
      cutOffMs[i] =
          Math.max(works ? cutOffMs[i] : nowMs(), Math.max(daemonDownMs[i], balancer.changedMs));
      disturbedMs = Math.max(disturbedMs, cutOffMs[i]);
    }
  }

  private boolean isActionDue(int rarity) {
    int meanTicks = nowMs() - disturbedMs < 1000 ? 60 : 300;
    return nowMs() < LAST_ACTION_MS && random.nextInt(rarity * meanTicks) == 0;
  }

  private void onCommit() {
    observeFaults();
    clients.forEach(Client::onCommit);
  }

  /** Only a ban shows whether a returning client has its old entry. */
  private void purge() {
    List<Client> banned =
        clients.stream().filter(each -> each.isFree() && each.settled.tag() != 0).limit(3).toList();
    Balancer balancer = pick(balancers);
    if (!banned.isEmpty() && site.daemonRuns(balancer.index)) {
      purgesLeft--;
      banned.forEach(each -> each.begin(Action.PURGE, balancer));
      site.purge(
          balancer.index,
          banned.stream().map(each -> each.key).collect(Collectors.toSet()),
          report ->
              banned.forEach(
                  each ->
                      each.require(
                          each.action != Action.PURGE || each.done, "survived its purge")));
    }
  }

  private final class Client {
    final int number;
    final String cookie;
    final SessionKey key;

    /** The entry that all balancers had before the action. */
    Data settled = Data.NONE;

    Data committed = Data.NONE;

    /** The entry before its last deletion, which a replica can have again after a power cut. */
    Data deleted = Data.NONE;

    @Nullable SessionRecord record;
    long recordCommittedMs;
    Action action = Action.NONE;
    Balancer actor = balancers.get(0);
    long beganMs;
    boolean busy;

    /** When the wait for the next check began. A request that changes the entry restarts it. */
    long quietSinceMs;

    /** Whether the action's result was ever committed. */
    boolean done;

    /** The balancers that have used the entry since it settled. */
    final Set<Balancer> users = new HashSet<>();

    /** The balancers that had lost the entry in a restart when they used it. */
    final Set<Balancer> unrestored = new HashSet<>();

    @Nullable Balancer clearedAlone;
    long settledMs;
    final Set<String> givenServers = new HashSet<>();

    /** A limit whose conditions have been met since the entry settled. */
    @Nullable Exemption limit;

    Client(int number) {
      this.number = number;
      this.cookie = HaproxyProxies.cookieOf(number);
      this.key = proxies.keyOf(number);
    }

    boolean isFree() {
      return action == Action.NONE && limit == null;
    }

    void tick() {
      noteLimits();
      long waitMs =
          SETTLE_MS
              + (isClear() && !done && (activeActive || action == Action.CLEAR_ALL)
                  ? CLEAR_WINDOW_MS + SETTLE_MS
                  : 0);
      if (nowMs() - Math.max(quietSinceMs, disturbedMs) >= waitMs) {
        settle();
        return;
      }
      require(nowMs() < LAST_CHECK_MS || isFree(), "has not settled");
      if (isFree() && isActionDue(/* rarity= */ 1)) {
        act();
      } else if (busy && random.nextInt(nowMs() - disturbedMs < 1000 ? 20 : 200) == 0) {
        request(/* denied= */ random.nextBoolean());
      }
    }

    private boolean isClear() {
      return action == Action.CLEAR_ONE || action == Action.CLEAR_ALL;
    }

    private void act() {
      Balancer balancer = pickServing();
      if (balancer == null) {
        return;
      }
      int choice = random.nextInt(12);
      if (settled.server() == null && choice < 9) {
        begin(Action.ARRIVE, balancer);
        send(balancer, /* denied= */ false);
        within(3000, () -> request(/* denied= */ true));
      } else if (settled.server() == null || choice < 9) {
        if (settled.tag() == 0 || balancer.dataOf(cookie).equals(settled)) {
          begin(settled.tag() == 0 ? Action.BAN : Action.LIFT, balancer);
          run(balancer, "set table shop key " + cookie + " data.gpt0 " + (1 - settled.tag()));
        }
      } else if (choice < 11) {
        begin(Action.CLEAR_ALL, balancer);
        balancers.forEach(each -> within(1500, () -> run(each, "clear table shop key " + cookie)));
      } else {
        Balancer target = pick(balancers);
        // Commands on several balancers within one window would add up to a CLEAR_ALL.
        boolean addsUp = clearedAlone != null && !clearedAlone.equals(target);
        if (activeActive || (leader >= 0 && target.index != leader && !addsUp)) {
          clearedAlone = target;
          begin(Action.CLEAR_ONE, target);
          run(target, "clear table shop key " + cookie);
        }
      }
    }

    void begin(Action next, Balancer balancer) {
      action = next;
      actor = balancer;
      beganMs = nowMs();

      quietSinceMs = beganMs;
      busy = !isClear() && random.nextBoolean();
      site.trace(number, "begins " + next + " on " + balancer + (busy ? "" : ", and stays idle"));
      for (int i = 0; busy && i < 4; i++) {
        // These requests race with the action's replication.
        within(20, () -> request(/* denied= */ random.nextBoolean()));
      }
    }

    private void run(Balancer balancer, String command) {
      if (balancer.haproxy.isRunning()) {
        site.trace(number, "has \"" + command + "\" run on " + balancer);
        noteUse(balancer);
        balancer.haproxy.command(command);
      }
    }

    private void request(boolean denied) {
      Balancer balancer = pickServing();
      if (balancer != null) {
        send(balancer, denied);
      }
    }

    /** A tracking rule sees every request, and a denied one reaches no server. */
    private void send(Balancer balancer, boolean denied) {
      Data found = balancer.dataOf(cookie);
      noteUse(balancer);
      balancer.haproxy.track(cookie);
      boolean mayGetServer = settled.server() != null || action == Action.ARRIVE;
      if (!denied && mayGetServer) {
        givenServers.add(balancer.haproxy.visit(cookie));
      }
      Data left = balancer.dataOf(cookie);
      if (!left.equals(committed) || !found.equals(committed) || (action != Action.NONE && !done)) {
        site.trace(number, "finds " + found + " on " + balancer + ", and leaves " + left);
      }
      if (!left.equals(found)) {
        quietSinceMs = nowMs();
      }
      if (!activeActive && action == Action.ARRIVE && givenServers.size() > 1) {
        limit = Exemption.CLIENT_USED_BOTH_SIDES;
      }
    }

    private void noteUse(Balancer balancer) {
      users.add(balancer);
      if (balancer.startedMs >= settledMs && !balancer.dataOf(cookie).equals(committed)) {
        unrestored.add(balancer);
        noteIfOutdated(balancer);
      }
    }

    /** Detects a ban or a server from before the entry settled. */
    private void noteIfOutdated(Balancer restarted) {
      Data found = restarted.dataOf(cookie);
      boolean oldServer =
          found.server() != null
              && !found.server().equals(settled.server())
              && !givenServers.contains(found.server());
      if (oldServer || (found.tag() > settled.tag() && action != Action.BAN)) {
        limit = Exemption.REPLICA_OUTDATED;
      }
    }

    private boolean isResult(Data data) {
      return switch (action) {
        case NONE, CLEAR_ONE -> data.equals(settled);
        case ARRIVE -> data.tag() == settled.tag() && givenServers.contains(data.server());
        case BAN, LIFT -> data.equals(new Data(settled.server(), 1 - settled.tag()));
        case CLEAR_ALL -> data.equals(Data.NONE);
        case PURGE ->
            data.tag() == 0 && (data.server() == null || givenServers.contains(data.server()));
      };
    }

    private void noteLimits() {
      boolean changesOneProxy =
          action == Action.ARRIVE || action == Action.BAN || action == Action.LIFT;
      if (changesOneProxy && !done) {
        if (actor.changedMs >= beganMs) {
          limit = Exemption.CHANGE_NOT_COMMITTED;
        }
      }
      // The restore can cross the command, and HAProxy then reports only the restored entry.
      if ((action == Action.LIFT || action == Action.BAN) && beganMs - actor.startedMs < TICK_MS) {
        limit = Exemption.PROXY_NOT_RESTORED;
      }
      // failover.md, "After a boot": the restore of this entry only ends with its newest version.
      long missedSinceMs = inQuorumMs[actor.index];
      if (action == Action.LIFT
          && !done
          && missedSinceMs < actor.startedMs
          && missedSinceMs <= recordCommittedMs) {
        limit = Exemption.REPLICA_OUTDATED;
      }
      for (Balancer each : balancers) {
        // On a new connection, a daemon cannot tell who has written an entry.
        if (each.startedMs >= settledMs && each.mayHaveHiddenItsStart()) {
          if (!activeActive && unrestored.contains(each)) {
            limit = Exemption.PROXY_START_UNKNOWN;
          } else if (each.haproxy.isRunning()) {
            noteIfOutdated(each);
          }
        }
      }
      for (Balancer each : balancers) {
        boolean involved = action == Action.CLEAR_ALL || (changesOneProxy && each.equals(actor));
        boolean wiped = each.wipedMs >= 0 && each.wipedMs >= inQuorumMs[each.index] - SETTLE_MS;
        boolean neverMarked =
            inQuorumMs[each.index] - firstQuorumMs[each.index] <= FIRST_MARK_MS
                && daemonDownMs[each.index] >= beganMs - 2 * TICK_MS;
        boolean startProvesBan =
            action == Action.BAN
                && each.startedMs > recordCommittedMs
                && !each.mayHaveHiddenItsStart();
        if (involved && !done && (wiped || neverMarked) && !startProvesBan) {
          limit = Exemption.BASE_LOST;
        }
      }
      if (action == Action.CLEAR_ALL
          && !done
          && balancers.stream()
              .anyMatch(
                  each -> each.startedMs >= beganMs - SETTLE_MS || !each.haproxy.isRunning())) {
        limit = Exemption.CLEAR_HIDDEN_BY_RESTART;
      }
    }

    void onCommit() {
      SessionRecord next = site.committed().get(key);
      if (Objects.equals(next, record)) {
        return;
      }
      noteLimits();
      record = next;
      recordCommittedMs = nowMs();
      Data previous = committed;
      committed = Data.of(next);
      if (!committed.equals(previous)) {
        site.trace(number, "is committed as " + committed);
        if (next == null) {
          deleted = previous;
        } else if (settled.server() == null
            && deleted.server() != null
            && deleted.server().equals(committed.server())
            && !isResult(committed)
            && users.stream().anyMatch(each -> each.startedMs >= settledMs)) {
          limit = Exemption.REPLICA_OUTDATED;
        }
        boolean moved =
            activeActive
                && previous.server() != null
                && committed.server() != null
                && !previous.server().equals(committed.server());
        require(
            limit != null || (isResult(committed) && !moved),
            "changed from " + previous + " to " + committed);
        done |= isResult(committed);
      }
    }

    private void settle() {
      for (Balancer balancer : balancers) {
        Data local = balancer.dataOf(cookie);
        require(
            local.equals(committed),
            "is " + local + " on " + balancer + ", but committed as " + committed);
      }
      // A purge that failed has told its operator so.
      if (!isResult(committed) && (action != Action.PURGE || done)) {
        require(limit != null, "has settled as " + committed);
        site.count(limit);
      }
      settled = committed;
      action = Action.NONE;
      quietSinceMs = nowMs();
      done = false;
      limit = null;
      givenServers.clear();
      users.clear();
      unrestored.clear();
      settledMs = nowMs();
    }

    void require(boolean condition, String failure) {
      if (!condition) {
        throw site.violation(
            number,
            "After the action %s, the entry of client %s %s.".formatted(action, number, failure));
      }
    }
  }

  /** Returns a balancer that would handle a request at once, or null. */
  private @Nullable Balancer pickServing() {
    List<Integer> serving = site.serving();
    Balancer balancer = serving.isEmpty() ? null : balancers.get(pick(serving));
    return balancer == null || balancer.isHolding() ? null : balancer;
  }

  private void within(int maxMs, Runnable task) {
    site.simulator().after(Duration.ofNanos(random.nextLong(maxMs * 1_000_000L)), task);
  }

  private <T> T pick(List<T> choices) {
    return choices.get(random.nextInt(choices.size()));
  }

  private long nowMs() {
    return site.simulator().nanos() / 1_000_000;
  }
}
