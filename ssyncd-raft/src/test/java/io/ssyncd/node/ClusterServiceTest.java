package io.ssyncd.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.log.Outcome;
import io.ssyncd.node.internal.UnconfiguredService;
import io.ssyncd.node.runtime.VirtualTime;
import io.ssyncd.session.Bytes;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

class ClusterServiceTest {
  @RegisterExtension final VirtualTime time = new VirtualTime();
  @TempDir Path directory;
  private final Map<String, SummingService> sums = new ConcurrentHashMap<>();
  private TestCluster cluster;

  /** A replicated test service whose state is the sum of its one-byte log entries. */
  private static final class SummingService implements ClusterService {
    private final AtomicLong sum = new AtomicLong();
    private final CompletableFuture<Void> ready = new CompletableFuture<>();
    private volatile ClusterLink link;
    private volatile long epoch;
    private final CompletableFuture<Void> successorReady = new CompletableFuture<>();
    private volatile String successor = "";

    @Override
    public long lag(String member) {
      return member.equals("b") ? 1 : 0;
    }

    @Override
    public CompletionStage<Void> beforeTransfer(String to) {
      successor = to;
      return successorReady;
    }

    @Override
    public int code() {
      return 201;
    }

    @Override
    public void start(ClusterLink to) {
      link = to;
    }

    @Override
    public CompletionStage<Void> promoted(long inEpoch, WriteOrder.Fence fence) {
      epoch = fence.holds() ? inEpoch : -1;
      return ready;
    }

    @Override
    public CompletableFuture<byte[]> answer(String from, byte[] question) {
      return CompletableFuture.completedFuture(new byte[] {question[0], sum.byteValue()});
    }

    @Override
    public Outcome apply(long index, byte[] entry) {
      sum.addAndGet(entry[0]);
      return Outcome.APPLIED;
    }

    @Override
    public long stateDigest() {
      return sum.get();
    }

    @Override
    public void writeSnapshot(OutputStream to) throws IOException {
      new DataOutputStream(to).writeLong(sum.get());
    }

    @Override
    public void readSnapshot(InputStream from) throws IOException {
      sum.set(new DataInputStream(from).readLong());
    }
  }

  @AfterEach
  void closeCluster() {
    cluster.close();
  }

  private static Bytes singleByte(int number) {
    return Bytes.of((byte) number);
  }

  private void awaitSum(String member, long sum) {
    time.awaitThat(() -> sums.get(member).sum.get() == sum);
  }

  @Test
  void newLeaderStartsReplicatingOnlyWhenPluginIsReady() throws Exception {
    cluster = new TestCluster(time, directory, "a", "b", "w");
    cluster.services = name -> List.of(sums.computeIfAbsent(name, unused -> new SummingService()));
    cluster.startAll();
    cluster.log.elect("a");

    time.awaitThat(() -> sums.get("a").epoch > 0);
    assertThat(cluster.node("a").status().state()).isEqualTo(NodeState.WRITING);
    sums.get("a").ready.complete(null);
    cluster.awaitState("a", NodeState.INGESTING);
    assertThat(sums.get("a").epoch).isEqualTo(cluster.node("a").status().epoch());

    ClusterLink link = sums.get("b").link;
    assertThat(time.awaitDone(link.propose(singleByte(5))))
        .succeedsWithin(Duration.ZERO)
        .satisfies(committed -> assertThat(committed.outcome()).isEqualTo(Outcome.APPLIED));
    awaitSum("w", 5);
    assertThat(time.awaitDone(link.ask("w", singleByte(7))))
        .succeedsWithin(Duration.ZERO)
        .isEqualTo(new byte[] {7, 5});
    sums.get("w").link.publish(singleByte(9));
    time.awaitThat(() -> link.notices().equals(Map.of("w", singleByte(9))));
    assertThat(time.awaitDone(cluster.node("a").compareDigests()))
        .succeedsWithin(Duration.ZERO)
        .satisfies(report -> assertThat(report.equal()).isTrue());
  }

  @Test
  void pluginCanVetoLeadershipHandover() throws Exception {
    cluster = new TestCluster(time, directory, "a", "b", "c");
    cluster.services = name -> List.of(sums.computeIfAbsent(name, unused -> new SummingService()));
    cluster.startAll();
    sums.values().forEach(sum -> sum.ready.complete(null));
    cluster.log.elect("a");
    cluster.awaitState("a", NodeState.INGESTING);

    time.awaitThat(
        () -> !cluster.node("a").transfer(null).isDone() && sums.get("a").successor.equals("c"));

    assertThat(sums.get("a").link.leads()).isTrue();
    CompletableFuture<Void> handed = cluster.node("a").transfer("c");
    sums.get("a").successorReady.completeExceptionally(new IOException("its copy is old"));
    assertThat(time.awaitDone(handed))
        .failsWithin(Duration.ZERO)
        .withThrowableThat()
        .withMessageContaining("its copy is old");
    assertThat(sums.get("a").link.leads()).isTrue();
  }

  @Test
  void unconfiguredServiceBlocksTheFirstEntryButAppliesLaterOnes() throws Exception {
    cluster = new TestCluster(time, directory, "a", "b", "c");
    Set<String> configured = new HashSet<>(Set.of("a", "b"));
    cluster.services =
        name -> {
          SummingService service = new SummingService();
          service.ready.complete(null);
          sums.put(name, service);
          return List.of(
              configured.contains(name) ? service : new UnconfiguredService(201, link -> service));
        };
    cluster.startAll();
    cluster.log.elect("a");
    cluster.awaitState("a", NodeState.INGESTING);
    ClusterLink link = sums.get("a").link;
    assertThat(time.awaitDone(link.propose(singleByte(5))))
        .failsWithin(Duration.ZERO)
        .withThrowableThat()
        .withMessageContaining("Waiting for: c");

    configured.add("c");
    cluster.stop("c");
    cluster.start("c");
    sums.get("c").link.publish(singleByte(1));
    time.awaitThat(() -> link.notices().containsKey("c"));
    assertThat(time.awaitDone(link.propose(singleByte(5)))).succeedsWithin(Duration.ZERO);

    configured.remove("c");
    cluster.stop("c");
    cluster.start("c");
    assertThat(time.awaitDone(link.propose(singleByte(2)))).succeedsWithin(Duration.ZERO);
    awaitSum("c", 7);
    assertThat(sums.get("c").link).as("started, although no member uses the service").isNull();

    link.publish(singleByte(1));
    time.awaitThat(() -> sums.get("c").link != null);
    sums.get("c").link.publish(singleByte(2));
    time.runFor(Duration.ofSeconds(5));
    assertThat(link.notices()).isEmpty();
  }

  @Test
  void proposalFailsIfAnyMemberLacksThePlugin() throws Exception {
    cluster = new TestCluster(time, directory, "a", "b", "c");

    cluster.services =
        name ->
            name.equals("c")
                ? List.of()
                : List.of(sums.computeIfAbsent(name, n -> new SummingService()));
    cluster.startAll();
    cluster.log.elect("a");

    assertThat(time.awaitDone(sums.get("a").link.propose(singleByte(5))))
        .failsWithin(Duration.ZERO)
        .withThrowableThat()
        .withMessageContaining("Waiting for: c");
    assertThat(sums.get("b").sum).hasValue(0);
  }
}
