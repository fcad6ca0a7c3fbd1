package io.ssyncd.daemon.control;

import static org.awaitility.Awaitility.await;

import io.ssyncd.node.Endpoint;
import io.ssyncd.node.EndpointFactory;
import io.ssyncd.node.Fields;
import io.ssyncd.node.Intake;
import io.ssyncd.node.ScopeReport;
import io.ssyncd.node.SessionSink;
import io.ssyncd.node.SessionSource;
import io.ssyncd.node.Warning;
import io.ssyncd.node.WriteOrder;
import io.ssyncd.node.peer.ClusterAwareEndpoint;
import io.ssyncd.node.peer.PeerEndpoints;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.OpaqueRecord;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** An endpoint for one override kind, whose changes the test makes. */
final class FakeOverrides
    implements EndpointFactory, ClusterAwareEndpoint, SessionSource, SessionSink {
  private static final Duration POLL = Duration.ofMillis(50);

  private final Kind kind;
  private final List<OpaqueRecord> pending = new ArrayList<>();
  private volatile @Nullable Intake intake;
  volatile boolean searchFails;

  FakeOverrides(Kind kind) {
    this.kind = kind;
  }

  /** A dash stands for an absent value. */
  synchronized void change(
      String scope, String key, String value, String configured, String supersededOn) {
    pending.add(
        new OpaqueRecord(
            new OpaqueKey(new Scope(kind, scope), Bytes.utf8(key)),
            86_400_000,
            Bytes.utf8(String.join("|", value, configured, supersededOn))));
  }

  /** Offers each change until it is committed, because a feed that restarts drops its queue. */
  synchronized void commit() {
    await()
        .pollDelay(Duration.ZERO)
        .pollInterval(POLL)
        .until(
            () -> {
              pending.removeIf(this::isCommitted);
              pending.forEach(this::offer);
              return pending.isEmpty();
            });
  }

  @Override
  public List<SessionRecord> findLocalEntries(Predicate<SessionKey> filter) throws IOException {
    if (searchFails) {
      throw new IOException("timed out");
    }
    return List.of();
  }

  private void offer(OpaqueRecord record) {
    Intake to = intake;
    if (to != null) {
      boolean unused = to.offer(new Mutation.Put(record));
    }
  }

  private boolean isCommitted(OpaqueRecord record) {
    Intake to = intake;
    return to != null
        && to.table().get(record.key()) instanceof OpaqueRecord held
        && held.value().equals(record.value());
  }

  @Override
  public Fields identityOf(SessionKey key) {
    String text = ((OpaqueKey) key).key().latin1();
    String[] words = text.split(" ", -1);
    return kind.hasSecretContents()
        ? Fields.of("key", text)
        : Fields.of("key", text, "server", words[0], "setting", words[1]);
  }

  @Override
  public Fields valuesOf(SessionRecord record) {
    String[] parts = ((OpaqueRecord) record).value().latin1().split("\\|", -1);
    String value = parts[0].equals("-") ? null : parts[0];
    String configured = parts[1].equals("-") ? null : parts[1];
    String change = value == null ? "deleted" : configured == null ? "added" : "changed";
    return Fields.of(
        "member",
        "a",
        "user",
        "root",
        "usedMs",
        record.usedMs(),
        "value",
        value,
        "configured",
        configured,
        "change",
        change,
        "supersededOn",
        parts[2],
        "text",
        change + " on a");
  }

  @Override
  public Kind kind() {
    return kind;
  }

  @Override
  public Feed feed() {
    return new Feed(kind, Feed.ALL_TABLES);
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
  public void start(Intake started) {
    intake = started;
  }

  @Override
  public void stop() {
    intake = null;
  }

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
  public void setPeers(PeerEndpoints peers) {}

  @Override
  public byte[] respond(String member, byte[] request) {
    return new byte[0];
  }

  @Override
  public boolean needsHandoverPreparation() {
    return false;
  }

  @Override
  public void close() {}
}
