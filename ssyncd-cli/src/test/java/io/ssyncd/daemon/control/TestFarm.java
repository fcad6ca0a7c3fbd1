package io.ssyncd.daemon.control;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.ssyncd.log.Durability;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.atomix.AtomixLog;
import io.ssyncd.node.Endpoint;
import io.ssyncd.node.EndpointFactory;
import io.ssyncd.node.Fields;
import io.ssyncd.node.Intake;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.ScopeReport;
import io.ssyncd.node.SessionSink;
import io.ssyncd.node.SessionSource;
import io.ssyncd.node.SyncNode;
import io.ssyncd.node.Warning;
import io.ssyncd.node.WriteOrder;
import io.ssyncd.session.Feed;
import io.ssyncd.session.HttpSession;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Predicate;

/** A fake Pound farm that reports a fixed list of sessions and accepts every write. */
public final class TestFarm implements EndpointFactory, Endpoint, SessionSource, SessionSink {
  private final FakeLocalRecordView localView = new FakeLocalRecordView();
  private final List<HttpSession> sessions;
  private final Predicate<SessionKey> secret;

  public TestFarm(List<HttpSession> sessions, Predicate<SessionKey> secret) {
    this.sessions = sessions;
    this.secret = secret;
  }

  /** Starts a single-member cluster and waits until it has ingested this farm's sessions. */
  public SyncNode start(Path dir, EndpointFactory... otherKinds) throws Exception {
    List<EndpointFactory> kinds = new ArrayList<>(List.of(this));
    List<Feed> feeds = new ArrayList<>(List.of(feed()));
    for (EndpointFactory other : otherKinds) {
      kinds.add(other);
      feeds.add(new Feed(other.kind(), Feed.ALL_TABLES));
    }
    TreeMap<String, LogConfig.MemberAddress> members = new TreeMap<>();
    try (ServerSocket free = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      members.put("a", new LogConfig.MemberAddress("127.0.0.1", free.getLocalPort(), false));
    }
    LogConfig log =
        new LogConfig(
                "a",
                dir.resolve("log"),
                "test",
                members,
                Duration.ofMillis(500),
                Duration.ofMillis(100),
                Durability.OS)
            .withPlainText();
    NodeConfig config =
        new NodeConfig(
            dir,
            log,
            feeds,
            new NodeConfig.Promotion(
                List.of(), Optional.empty(), Duration.ofSeconds(10), NodeConfig.Gate.PRIORITY),
            new NodeConfig.Limits(100, 100),
            NodeConfig.DIGEST_EVERY,
            NodeConfig.Materialise.ON_PROMOTION,
            NodeConfig.CLOCK_LIMIT,
            List.of(),
            NodeConfig.COMMIT_INTERVAL);
    SyncNode node = new SyncNode(config, new AtomixLog(log), kinds);
    node.start();
    await()
        .atMost(Duration.ofSeconds(90))
        .until(() -> node.table().records(Scope.farm("shop")).size() == sessions.size());
    return node;
  }

  @Override
  public boolean isSecret(SessionKey key) {
    return secret.test(key);
  }

  @Override
  public Kind kind() {
    return Kind.HTTP;
  }

  @Override
  public Endpoint open(Feed feed) {
    return this;
  }

  @Override
  public SessionSource source() {
    return this;
  }

  @Override
  public SessionSink sink() {
    return this;
  }

  @Override
  public Feed feed() {
    return Feed.farm("shop");
  }

  @Override
  public Optional<SessionKey> here(SessionKey stored) {
    return localView.here(stored);
  }

  @Override
  public Optional<SessionRecord> here(SessionRecord stored) {
    return localView.here(stored);
  }

  @Override
  public Fields part(SessionKey stored) {
    return localView.part(stored);
  }

  @Override
  public Fields target(SessionRecord stored) {
    return localView.target(stored);
  }

  @Override
  public Fields identityOf(SessionKey key) {
    return FakeLocalRecordView.KINDS.get(0).identityOf(key);
  }

  @Override
  public Fields valuesOf(SessionRecord record) {
    return FakeLocalRecordView.KINDS.get(0).valuesOf(record);
  }

  @Override
  public Fields partOf(SessionKey key) {
    return FakeLocalRecordView.KINDS.get(0).partOf(key);
  }

  @Override
  public Fields targetOf(SessionRecord record) {
    return FakeLocalRecordView.KINDS.get(0).targetOf(record);
  }

  @Override
  public void start(Intake intake) {
    sessions.forEach(session -> assertThat(intake.offer(new Mutation.Put(session))).isTrue());
  }

  @Override
  public void stop() {}

  @Override
  public void resync() {}

  @Override
  public SourceStatus status() {
    return new SourceStatus(true, 0, 0, List.of());
  }

  @Override
  public List<ScopeReport> write(WriteOrder order) {
    return List.of();
  }

  @Override
  public List<Warning> warnings() {
    return List.of();
  }

  @Override
  public void close() {}
}
