package io.ssyncd.haproxy.override;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.haproxy.admin.AdminAddress;
import io.ssyncd.haproxy.admin.AdminSocket;
import io.ssyncd.haproxy.peers.Connector;
import io.ssyncd.node.peer.ProposalChannel;
import io.ssyncd.node.peer.SyncedReplica;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.OpaqueRecord;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.source.nft.MapGlobs;
import io.ssyncd.table.TableView;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.InMemoryReplicatedState;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.awaitility.Awaitility;
import org.awaitility.core.ThrowingRunnable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;

/** Two real HAProxy processes whose synchronizers share one state. The test runs each poll. */
abstract class OverrideFixture {
  final InMemoryReplicatedState cluster = new InMemoryReplicatedState();
  private final ProposalArbiter arbiter = new ProposalArbiter();
  private final List<Balancer> balancers = new CopyOnWriteArrayList<>();

  @TempDir Path directory;
  Balancer one;
  Balancer two;

  /** Shifts the clocks of both daemons. */
  Duration clockStep = Duration.ZERO;

  List<String> initialSelection() {
    return List.of("*");
  }

  abstract OverrideKind descriptor();

  Kind kind() {
    return descriptor().recordKind();
  }

  /** Returns the sections of haproxy.cfg, and writes the files that they name. */
  abstract String prepare() throws IOException;

  final class Balancer implements ProposalChannel {
    final String name;
    final HaproxyProcess haproxy;
    volatile boolean hasQuorum = true;
    volatile boolean caughtUp = true;
    volatile TableView replica = cluster.table();
    List<String> selection = initialSelection();
    List<String> perHostAddresses = List.of();
    final OutdatedKeys outdatedKeys = new OutdatedKeys();
    OverrideSynchronizer daemon;
    OverrideSynchronizer.Status status;

    Balancer(String name, String sections) throws IOException {
      this.name = name;
      haproxy = new HaproxyProcess(directory.resolve(name)).configure(sections);
      balancers.add(this);
      haproxy.start();
      startDaemon();
    }

    OverrideConfig config() {
      return new OverrideConfig(
          descriptor(),
          AdminAddress.of(UnixDomainSocketAddress.of(haproxy.adminSocket())),
          new MapGlobs(selection),
          new MapGlobs(perHostAddresses),
          directory.resolve(name + "-data"),
          () -> Instant.now().plus(clockStep),
          Connector.system());
    }

    void startDaemon() {
      daemon =
          new OverrideSynchronizer(
              MemberRuntime.system(), config(), this, outdatedKeys, () -> {}, started -> {});
    }

    void stopDaemon() {
      if (daemon != null) {
        daemon.close();
        daemon = null;
      }
    }

    void poll() throws InterruptedException {
      status = daemon.poll(/* readAll= */ true);
    }

    void run(String command) throws IOException {
      assertThat(haproxy.command(command)).as(command).isBlank();
    }

    /** Reloads HAProxy, and polls until the new process is written. */
    void reload() throws IOException {
      Instant before = status.applied();
      haproxy.reload();
      eventually(() -> assertThat(status.applied()).isNotNull().isNotEqualTo(before));
    }

    String warnings() {
      return status.findings().warnings().stream()
          .map(each -> each.code() + ": " + each.text())
          .collect(Collectors.joining("\n"));
    }

    boolean isReady() {
      return !status.findings().readiness().isProblem();
    }

    @Override
    public TableView state() {
      return replica;
    }

    @Override
    public boolean isCaughtUp() {
      return caughtUp;
    }

    @Override
    public boolean loadLastKnownState() {
      return true;
    }

    @Override
    public boolean isLeader() {
      return name.equals("one");
    }

    @Override
    public String member() {
      return name;
    }

    @Override
    public Set<String> balancers() {
      return Set.of("one", "two");
    }

    @Override
    public long basis() {
      return 0;
    }

    @Override
    public boolean hasWholeReplica() {
      return true;
    }

    @Override
    public boolean isUpgraded() {
      return true;
    }

    @Override
    public boolean writesAtOnce() {
      return true;
    }

    @Override
    public boolean isOvertaken(SessionKey key, long basis) {
      return false;
    }

    @Override
    public void markSynced(long index, Bytes note) {}

    @Override
    public CompletableFuture<Optional<SyncedReplica>> previouslySynced() {
      return CompletableFuture.completedFuture(Optional.empty());
    }

    @Override
    public void releaseSynced() {}

    @Override
    public boolean isBeingErased(SessionKey key) {
      return false;
    }

    @Override
    public CompletableFuture<Boolean> propose(long basis, List<SessionRecord> proposals) {
      boolean accepted = hasQuorum;
      synchronized (cluster) {
        for (SessionRecord record : accepted ? proposals : List.<SessionRecord>of()) {
          Mutation decision =
              arbiter.decide(
                  (OpaqueRecord) record,
                  cluster.table().get(record.key()),
                  cluster.table(),
                  balancers(),
                  System.currentTimeMillis());
          if (decision != null) {
            cluster.offer(decision);
            balancers.forEach(each -> each.outdatedKeys.add((OpaqueKey) record.key()));
          }
        }
      }
      return CompletableFuture.completedFuture(accepted);
    }
  }

  @BeforeEach
  void startBalancers() throws Exception {
    assumeTrue(HaproxyProcess.isInstalled(), "HAProxy is not installed");
    String sections = prepare();
    one = new Balancer("one", sections);
    two = new Balancer("two", sections);
    settle();
  }

  @AfterEach
  void stopBalancers() {
    for (Balancer balancer : balancers) {
      balancer.stopDaemon();
      balancer.haproxy.close();
    }
  }

  private void pollAll() throws InterruptedException {
    for (Balancer balancer : balancers) {
      if (balancer.daemon != null) {
        balancer.poll();
      }
    }
  }

  /** Polls until the changes of all balancers with a quorum are committed and applied. */
  void settle() throws InterruptedException {
    eventually(
        () ->
            assertThat(balancers)
                .filteredOn(each -> each.daemon != null && each.hasQuorum)
                .allMatch(each -> each.status.pending() == 0 && each.status.applied() != null));
    pollAll();
  }

  void eventually(ThrowingRunnable assertion) {
    Awaitility.await()
        .atMost(Duration.ofSeconds(40))
        .pollInSameThread()
        .pollInterval(Duration.ofMillis(5))
        .untilAsserted(
            () -> {
              pollAll();
              assertion.run();
            });
  }

  int overrideCount() {
    return cluster.table().count(kind());
  }

  /**
   * Plans to write a value, sends a command before the write, and returns the values that ssyncd
   * then finds.
   */
  List<String> raceWithWrite(Scope scope, String key, String value, String command)
      throws Exception {
    OverrideConfig config = one.config();
    RuntimeState state =
        descriptor()
            .newState(
                MemberRuntime.system(),
                config,
                new RuntimeState.Succession("one", null, false, true));
    List<String> found = new ArrayList<>();
    Consumer<RuntimeState.Change> onChange =
        change -> found.addAll(Occurrence.valuesOf(change.after()));
    try (AdminSocket socket =
        AdminSocket.open(MemberRuntime.system(), Connector.system(), config.adminSocket())) {
      state.read(socket, socket.process(), any -> true, onChange);
      state.setWanted(scope, key, List.of(Occurrence.ofSetting(value, "")));
      assertThat(state.findOutdatedScopes()).contains(scope);
      state.planWrite();
      one.run(command);
      state.write(socket);
      state.read(socket, socket.process(), any -> true, onChange);
    }
    return found;
  }
}
