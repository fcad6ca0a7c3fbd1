package io.ssyncd.system.failover;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.pound.standin.Farm;
import io.ssyncd.pound.standin.SimulatedSession;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.BackendServers;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.FarmConfigChangeTestCase;
import io.ssyncd.testkit.Host;
import io.ssyncd.testkit.PoundHttpClient;
import io.ssyncd.testkit.PoundProcess;
import io.ssyncd.testkit.RealPound;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Function;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that clients keep their backends across a failover after pound.cfg has changed, provided
 * that those backends still exist. All changes are tested at once, each on its own listener of one
 * farm. {@code scripts/pound-drill} runs the same cases with one farm for each change and real
 * clients.
 */
@Tag("pound")
class ChangedFarmTest {
  private static final String FARM = "shop";
  private static final int CLIENTS = 6;
  private static final int FIRST_PORT = 9001;

  @Nested
  class StandIn extends Contract {
    @Override
    PoundProcess start(Path directory, Farm farm) throws IOException {
      return PoundProcess.startSimulator(directory, farm);
    }
  }

  @Nested
  @EnabledIf(value = "available", disabledReason = "needs a real Pound")
  class Real extends Contract {
    static boolean available() {
      return RealPound.unavailableReason().isEmpty();
    }

    @Override
    PoundProcess start(Path directory, Farm farm) throws IOException {
      return PoundProcess.startReal(directory, farm);
    }
  }

  /** Identifies a client by listener port, service path and session key. */
  private record Client(int port, String path, String key) {}

  @ExtendWith(ShowsLogsOnFailure.class)
  abstract static class Contract {
    @TempDir Path dir;

    /** The Pound process of each member, by member name. */
    private final Map<String, PoundProcess> pounds = new HashMap<>();

    private String network = "";

    abstract PoundProcess start(Path directory, Farm farm) throws IOException;

    @Test
    void clientsKeepTheirBackendsAfterPoundConfigChanges() throws Exception {
      List<Host> hosts = Host.createLoopbackHosts(2);
      network = hosts.get(0).address().replaceAll("[0-9]+$", "");
      ClusterSpec spec = ClusterSpec.inDirectory(dir).setMemberNames("lb1", "lb2").onHosts(hosts);
      try (BackendServers servers = new BackendServers();
          DaemonCluster cluster =
              spec.addFarm(farm(hosts.get(0), FarmConfigChangeTestCase::before)).build()) {
        for (Farm.SimulatedBackend backend : backends(hosts.get(0))) {
          servers.start(backend);
        }
        for (TestClusterMember member : cluster.members()) {
          Path directory = member.poundSocket(FARM).getParent();
          pounds.put(
              member.name(),
              start(directory, farm(member.host(), FarmConfigChangeTestCase::before)));
        }
        TestClusterMember first = cluster.start().awaitLeader();
        TestClusterMember second = cluster.followers().get(0);
        Map<Client, String> originalBackends = sendClientRequests(pound(first));
        cluster.awaitSessionCount(FARM, originalBackends.size());

        pound(second).writeConfigFile(farm(second.host(), FarmConfigChangeTestCase::before));
        transferLeadershipTo(cluster, second);
        assertThat(reassignedClients(originalBackends, second))
            .as("pound.cfg was touched on the standby")
            .isEmpty();

        for (TestClusterMember member : cluster.members()) {
          pound(member).writeConfigFile(farm(member.host(), FarmConfigChangeTestCase::after));
        }
        pound(first).restartWithCurrentConfig();
        transferLeadershipTo(cluster, first);
        assertThat(reassignedClients(originalBackends, first))
            .as("the standby has the changed file")
            .isEmpty();

        pound(first).writeConfigFile(farm(first.host(), FarmConfigChangeTestCase::before));
        pound(first).restartWithCurrentConfig();
        cluster.awaitThat(
            "the leader's Pound read another file: it is written, or another member leads",
            () -> reassignedClients(originalBackends, cluster.awaitLeader()).isEmpty());
      } finally {
        pounds.values().forEach(PoundProcess::close);
      }
    }

    /**
     * An operator has renamed a Pound service on one standby by mistake. The other standby must
     * take over.
     */
    @Test
    void failoverSkipsStandbyWithRenamedPoundService() throws Exception {
      List<Host> hosts = Host.createLoopbackHosts(3);
      network = hosts.get(0).address().replaceAll("[0-9]+$", "");
      ClusterSpec spec =
          ClusterSpec.inDirectory(dir).setMemberNames("lb1", "lb2", "lb3").onHosts(hosts);
      try (BackendServers servers = new BackendServers();
          DaemonCluster cluster =
              spec.addFarm(farm(hosts.get(0), FarmConfigChangeTestCase::before)).build()) {
        for (Farm.SimulatedBackend backend : backends(hosts.get(0))) {
          servers.start(backend);
        }
        for (TestClusterMember member : cluster.members()) {
          Path directory = member.poundSocket(FARM).getParent();
          pounds.put(
              member.name(),
              start(directory, farm(member.host(), FarmConfigChangeTestCase::before)));
        }
        TestClusterMember leader = cluster.start().awaitLeader();
        TestClusterMember renamed = cluster.followers().get(0);
        TestClusterMember other = cluster.followers().get(1);
        Map<Client, String> originalBackends = sendClientRequests(pound(leader));
        cluster.awaitSessionCount(FARM, originalBackends.size());

        pound(renamed)
            .writeConfigFile(
                withRenamedServices(farm(renamed.host(), FarmConfigChangeTestCase::before)));
        pound(renamed).restartWithCurrentConfig();
        cluster.awaitThat(
            "the leader names who is not prepared",
            () -> leader.runCtl("-o", "json", "status").stdout().contains("member-unprepared"));

        leader.kill();
        cluster.awaitThat("the other leads", () -> cluster.awaitLeader() == other);
        cluster.awaitThat(
            "all clients are where they were",
            () -> reassignedClients(originalBackends, other).isEmpty());
      } finally {
        pounds.values().forEach(PoundProcess::close);
      }
    }

    private static Farm withRenamedServices(Farm farm) {
      return new Farm(
          farm.name(),
          farm.listeners().stream()
              .map(
                  at ->
                      new Farm.SimulatedListener(
                          at.address(),
                          at.port(),
                          at.services().stream().map(Contract::withRenamedService).toList()))
              .toList(),
          farm.globalServices());
    }

    private static Farm.SimulatedService withRenamedService(Farm.SimulatedService service) {
      return new Farm.SimulatedService(
          service.name().isEmpty() ? "" : service.name() + "-new",
          service.type(),
          service.id(),
          service.ttlSeconds(),
          service.backends(),
          service.emergency(),
          service.path());
    }

    private List<FarmConfigChangeTestCase> changes(Host host) {
      return FarmConfigChangeTestCase.allTestCases(host.address(), FIRST_PORT, network);
    }

    /**
     * Returns one farm that combines the listeners and global services of all configuration
     * changes, in the given state (before or after).
     */
    private Farm farm(Host host, Function<FarmConfigChangeTestCase, Farm> state) {
      List<Farm> farms = changes(host).stream().map(state).toList();
      return new Farm(
          FARM,
          farms.stream().flatMap(farm -> farm.listeners().stream()).toList(),
          farms.stream().flatMap(farm -> farm.globalServices().stream()).toList());
    }

    private Set<Farm.SimulatedBackend> backends(Host host) {
      Set<Farm.SimulatedBackend> all =
          new HashSet<>(
              FarmConfigChangeTestCase.allBackendsOf(farm(host, FarmConfigChangeTestCase::before)));
      all.addAll(
          FarmConfigChangeTestCase.allBackendsOf(farm(host, FarmConfigChangeTestCase::after)));
      return all;
    }

    private PoundProcess pound(TestClusterMember member) {
      return Objects.requireNonNull(pounds.get(member.name()));
    }

    private static void transferLeadershipTo(DaemonCluster cluster, TestClusterMember member) {
      cluster.awaitThat("it takes over", () -> member.runCtl("switch", "master").exitCode() == 0);
      cluster.awaitThat(member.name() + " leads", () -> cluster.awaitLeader() == member);
    }

    /**
     * Sends the same clients to every service, including the global services, and returns the
     * backend assigned to each client.
     */
    private Map<Client, String> sendClientRequests(PoundProcess pound) throws IOException {
      Farm farm = pound.farm();
      for (int i = 0; i < CLIENTS; i++) {
        for (int l = 0; l < farm.listeners().size(); l++) {
          List<Farm.SimulatedService> services = farm.listeners().get(l).services();
          for (int s = 0; s < services.size(); s++) {
            pound.sendClientRequest(l, s, key(services.get(s), i));
          }
        }
        for (int g = 0; g < farm.globalServices().size(); g++) {
          pound.sendClientRequest(-1, g, key(farm.globalServices().get(g), i));
        }
      }
      return backendsByClient(pound);
    }

    private byte[] key(Farm.SimulatedService service, int client) {
      return PoundProcess.encodeSessionKeyAsLatin1(
          PoundHttpClient.sessionKey(service.type(), "client" + client, network + (100 + client)));
    }

    /** Returns the backend of each client that has a session in this Pound. */
    private static Map<Client, String> backendsByClient(PoundProcess pound) {
      Map<Client, String> all = new HashMap<>();
      try {
        for (SimulatedSession session : pound.sessions()) {
          Farm.SimulatedListener listener = pound.farm().listeners().get(session.listener());
          Farm.SimulatedService service = listener.services().get(session.service());
          String key = new String(session.key(), StandardCharsets.ISO_8859_1);
          // The keys of ssyncd's own probe sessions begin with a control character and are skipped.
          if (key.charAt(0) >= ' ') {
            all.put(
                new Client(listener.port(), service.path(), key),
                FarmConfigChangeTestCase.backendAddressAndPort(
                    service.backends().get(session.backend())));
          }
        }
        return all;
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }

    /**
     * Returns the clients that would lose their backend on this member although that backend is
     * still configured.
     */
    private List<String> reassignedClients(
        Map<Client, String> originalBackends, TestClusterMember member) {
      Map<Client, String> now = backendsByClient(pound(member));
      List<String> moved = new ArrayList<>();
      originalBackends.forEach(
          (client, backend) -> {
            FarmConfigChangeTestCase change =
                changes(member.host()).get(client.port() - FIRST_PORT);
            if (change.backendExistsAfterChange(client.path(), backend)
                && !backend.equals(now.get(client))) {
              moved.add(change.name() + ": " + client + " had " + backend + ", " + now.get(client));
            }
          });
      return moved.stream().sorted().toList();
    }
  }
}
