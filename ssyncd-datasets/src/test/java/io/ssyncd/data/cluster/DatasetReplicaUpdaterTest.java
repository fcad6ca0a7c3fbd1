package io.ssyncd.data.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.data.DatasetDriver;
import io.ssyncd.data.DatasetReplicationConfig;
import io.ssyncd.data.DatasetSnapshot;
import io.ssyncd.data.Generation;
import io.ssyncd.data.GenerationName;
import io.ssyncd.data.SnapshotOffer;
import io.ssyncd.data.SnapshotRetention;
import io.ssyncd.data.stream.DataPort;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogConfig.MemberAddress;
import io.ssyncd.log.tls.Authority;
import io.ssyncd.log.tls.TlsFiles;
import io.ssyncd.node.ClusterLink;
import io.ssyncd.table.TableView;
import java.io.IOException;
import java.io.OutputStream;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiFunction;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The standby b pulls from the leader a, or from the standby c, through real data ports. */
@Tag("datasets")
class DatasetReplicaUpdaterTest {
  private static final long EPOCH = 7;
  private static final Generation HELD = generation(1);
  private static final Generation OFFERED = generation(2);
  private static final DatasetCatalogue CATALOGUE =
      new DatasetCatalogue(
          EPOCH,
          "a",
          "id",
          "",
          List.of(HELD, OFFERED),
          new TreeMap<>(
              Map.of("c", DatasetCatalogue.ReplicaState.ofNonDivergedReplica(OFFERED, null, 0))));
  private static final List<String> BASES = List.of(HELD.snapshot().id());
  private static final Map<String, String> HOSTS =
      Map.of("a", "127.0.0.1", "b", "127.0.0.2", "c", "127.0.0.3");

  @TempDir static Path directory;

  private final List<DatasetSnapshot> snapshots = new ArrayList<>(List.of(HELD.snapshot()));
  private final AtomicInteger requests = new AtomicInteger();
  private volatile List<String> basesOnLeader = BASES;
  private volatile Map<Integer, Runnable> onRequest = Map.of();
  private volatile boolean hasQuorum = true;
  private volatile long committedEpoch = EPOCH;
  private long appliedEpoch = EPOCH;
  private DataPort leader;
  private DataPort standby;
  private DatasetReplicaUpdater updater;

  @BeforeAll
  static void issueCertificates() throws IOException {
    Authority authority = Authority.create(directory, "test");
    for (String member : HOSTS.keySet()) {
      authority.issue(member, 1, directory);
    }
  }

  @BeforeEach
  void connect() throws IOException {
    ClusterLink link = stub(ClusterLink.class, this::answerAsCluster);
    leader = port("a", 0);
    leader.serve(DataPort.DATASETS, link, any -> true, this::answerAsLeader);
    leader.ensureListening();
    standby = port("c", leader.number());
    standby.serve(
        DataPort.DATASETS, link, any -> true, (member, request, to) -> writeOffer(to, BASES));
    standby.ensureListening();
    Duration minute = Duration.ofMinutes(1);
    DatasetReplicationConfig config =
        new DatasetReplicationConfig(
            leader.number(), minute, new SnapshotRetention(0, 1, 0, 0), minute, 0, 0, 1, List.of());
    DatasetCatalogueTable table = new DatasetCatalogueTable(() -> EPOCH);
    var unused = table.apply(1, DatasetCatalogueTable.encodeLogEntry("www", null, CATALOGUE));
    updater =
        new DatasetReplicaUpdater(
            new DatasetClusterGateway(config, "b", port("b", 0), link, table),
            new LocalDataset("www", stub(DatasetDriver.class, this::answerAsDisk), config));
  }

  @AfterEach
  void closePorts() {
    standby.stopServing(DataPort.DATASETS);
    leader.stopServing(DataPort.DATASETS);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void pullsTheSnapshotThatTheLeaderOffers(boolean leaderHasBase) throws IOException {
    basesOnLeader = leaderHasBase ? BASES : List.of();

    assertThat(updater.updateReplica(CATALOGUE, DatasetSyncMode.FORCED)).isEqualTo(OFFERED);
    assertThat(snapshots).containsExactly(HELD.snapshot(), OFFERED.snapshot());
  }

  /**
   * The next leader would prune that snapshot, and the replica would become a preserved copy. The
   * second request precedes a pull from the other standby.
   */
  @ParameterizedTest
  @ValueSource(ints = {1, 2})
  void pullsNoSnapshotThatAReplacedLeaderOffers(int request) {
    basesOnLeader = request == 1 ? BASES : List.of();
    onRequest = Map.of(request, () -> committedEpoch = EPOCH + 1);

    assertThatThrownBy(() -> updater.updateReplica(CATALOGUE, DatasetSyncMode.FORCED))
        .hasMessageContaining("the leader changed");
    assertThat(snapshots).containsExactly(HELD.snapshot());
  }

  @Test
  void briefLossOfTheQuorumCausesNoFullCopy() {
    basesOnLeader = List.of();
    onRequest = Map.of(2, () -> hasQuorum = false);

    assertThatThrownBy(() -> updater.updateReplica(CATALOGUE, DatasetSyncMode.FORCED))
        .hasMessage("no quorum");
    assertThat(snapshots).containsExactly(HELD.snapshot());
  }

  private void answerAsLeader(String member, byte[] request, OutputStream to) throws IOException {
    onRequest.getOrDefault(requests.incrementAndGet(), () -> {}).run();
    writeOffer(to, basesOnLeader);
  }

  private Object answerAsCluster(String method, Object[] arguments) {
    return switch (method) {
      case "members" ->
          HOSTS.keySet().stream()
              .map(name -> new ClusterLink.Member(name, name.equals("b"), false, true, false))
              .toList();
      case "host" -> Optional.of(HOSTS.get((String) arguments[0]));
      case "notices" -> new TreeMap<>();
      case "clusterIdentity" -> Optional.empty();
      case "restoredIndex" -> 0L;
      case "isOutdated" -> false;
      case "table" -> stub(TableView.class, (epoch, none) -> appliedEpoch);
      case "barrier" -> {
        appliedEpoch = committedEpoch;
        yield hasQuorum
            ? CompletableFuture.completedFuture(1L)
            : CompletableFuture.failedFuture(new IOException("no quorum"));
      }
      default -> throw new UnsupportedOperationException(method);
    };
  }

  private Object answerAsDisk(String method, Object[] arguments) {
    return switch (method) {
      case "snapshots" -> List.copyOf(snapshots);
      case "pullSnapshot" -> snapshots.add(OFFERED.snapshot());
      case "liveDatasetId", "recoverInterruptedOperations" -> null;
      default -> throw new UnsupportedOperationException(method);
    };
  }

  private static void writeOffer(OutputStream to, List<String> bases) throws IOException {
    var root = new SnapshotOffer.DatasetOrSubvolume("", OFFERED.snapshot().id(), bases, Map.of());
    to.write(
        DatasetCodec.encodeWithFormatByte(
            out -> {
              DatasetCodec.writeOptional(out, OFFERED);
              DatasetCodec.write(out, List.of(root));
            }));
  }

  private DataPort port(String member, int number) {
    SortedMap<String, MemberAddress> members = new TreeMap<>();
    HOSTS.forEach((name, host) -> members.put(name, new MemberAddress(host, 7777)));
    return new DataPort(
        number,
        new LogConfig(member, directory, "test", members).withTls(TlsFiles.in(directory, member)));
  }

  private static Generation generation(int number) {
    return new Generation(
        new DatasetSnapshot(new GenerationName(EPOCH, number), "id" + number, 0), 0, 0, 0);
  }

  private static <T> T stub(Class<T> type, BiFunction<String, Object[], Object> resultByMethod) {
    return type.cast(
        Proxy.newProxyInstance(
            type.getClassLoader(),
            new Class<?>[] {type},
            (proxy, method, arguments) -> resultByMethod.apply(method.getName(), arguments)));
  }
}
