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
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The standby b pulls from the leader a through a real data port. */
@Tag("datasets")
class DatasetReplicaUpdaterTest {
  private static final long EPOCH = 7;
  private static final Generation HELD = generation(1);
  private static final Generation OFFERED = generation(2);
  private static final DatasetCatalogue CATALOGUE =
      new DatasetCatalogue(EPOCH, "a", "id", "", List.of(HELD, OFFERED), new TreeMap<>());

  @TempDir Path directory;

  private final List<DatasetSnapshot> snapshots = new ArrayList<>(List.of(HELD.snapshot()));
  private long committedEpoch = EPOCH;
  private long appliedEpoch = EPOCH;
  private DataPort leader;
  private DatasetReplicaUpdater updater;

  @BeforeEach
  void connect() throws IOException {
    Authority authority = Authority.create(directory, "test");
    authority.issue("a", 1, directory);
    authority.issue("b", 1, directory);
    ClusterLink link = stub(ClusterLink.class, this::answerAsCluster);
    leader = port("a");
    leader.serve(DataPort.DATASETS, link, any -> true, (member, request, to) -> writeOffer(to));
    leader.ensureListening();
    Duration minute = Duration.ofMinutes(1);
    DatasetReplicationConfig config =
        new DatasetReplicationConfig(
            leader.number(), minute, new SnapshotRetention(0, 1, 0, 0), minute, 0, 0, 1, List.of());
    DatasetCatalogueTable table = new DatasetCatalogueTable(() -> EPOCH);
    var unused = table.apply(1, DatasetCatalogueTable.encodeLogEntry("www", null, CATALOGUE));
    updater =
        new DatasetReplicaUpdater(
            new DatasetClusterGateway(config, "b", port("b"), link, table),
            new LocalDataset("www", stub(DatasetDriver.class, this::answerAsDisk), config));
  }

  @AfterEach
  void closePort() {
    leader.stopServing(DataPort.DATASETS);
  }

  @Test
  void pullsTheSnapshotThatTheLeaderOffers() throws IOException {
    assertThat(updater.updateReplica(CATALOGUE, DatasetSyncMode.FORCED)).isEqualTo(OFFERED);
    assertThat(snapshots).containsExactly(HELD.snapshot(), OFFERED.snapshot());
  }

  /** The next leader would prune that snapshot, and the replica would become a preserved copy. */
  @Test
  void pullsNoSnapshotThatAReplacedLeaderOffers() {
    committedEpoch = EPOCH + 1;

    assertThatThrownBy(() -> updater.updateReplica(CATALOGUE, DatasetSyncMode.FORCED))
        .hasMessageContaining("the leader changed");
    assertThat(snapshots).containsExactly(HELD.snapshot());
  }

  private Object answerAsCluster(String method) {
    return switch (method) {
      case "members" -> List.of(new ClusterLink.Member("b", false, false, true, false));
      case "host" -> Optional.of("127.0.0.1");
      case "notices" -> new TreeMap<>();
      case "clusterIdentity" -> Optional.empty();
      case "restoredIndex" -> 0L;
      case "table" -> stub(TableView.class, epoch -> appliedEpoch);
      case "barrier" -> {
        appliedEpoch = committedEpoch;
        yield CompletableFuture.completedFuture(1L);
      }
      default -> throw new UnsupportedOperationException(method);
    };
  }

  private Object answerAsDisk(String method) {
    return switch (method) {
      case "snapshots" -> List.copyOf(snapshots);
      case "pullSnapshot" -> snapshots.add(OFFERED.snapshot());
      case "liveDatasetId" -> null;
      default -> throw new UnsupportedOperationException(method);
    };
  }

  private static void writeOffer(OutputStream to) throws IOException {
    var root =
        new SnapshotOffer.DatasetOrSubvolume(
            "", OFFERED.snapshot().id(), List.of(HELD.snapshot().id()), Map.of());
    to.write(
        DatasetCodec.encodeWithFormatByte(
            out -> {
              DatasetCodec.writeOptional(out, OFFERED);
              DatasetCodec.write(out, List.of(root));
            }));
  }

  private DataPort port(String member) {
    Map<String, MemberAddress> members =
        Map.of(
            "a", new MemberAddress("127.0.0.1", 7777), "b", new MemberAddress("127.0.0.1", 7779));
    return new DataPort(
        0,
        new LogConfig(member, directory, "test", new TreeMap<>(members))
            .withTls(TlsFiles.in(directory, member)));
  }

  private static Generation generation(int number) {
    return new Generation(
        new DatasetSnapshot(new GenerationName(EPOCH, number), "id" + number, 0), 0, 0, 0);
  }

  private static <T> T stub(Class<T> type, Function<String, Object> resultByMethod) {
    return type.cast(
        Proxy.newProxyInstance(
            type.getClassLoader(),
            new Class<?>[] {type},
            (proxy, method, arguments) -> resultByMethod.apply(method.getName())));
  }
}
