package io.ssyncd.node.members;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.log.entry.Entry;
import io.ssyncd.log.entry.EntryCodec;
import io.ssyncd.node.Endpoint;
import io.ssyncd.node.EndpointFactory;
import io.ssyncd.node.ScriptedEndpoint;
import io.ssyncd.node.SessionSink;
import io.ssyncd.node.SessionSource;
import io.ssyncd.node.TestCluster;
import io.ssyncd.node.peer.PeerEndpoints;
import io.ssyncd.node.peer.ProposalChannel;
import io.ssyncd.node.peer.ProposingEndpoint;
import io.ssyncd.node.runtime.VirtualTime;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Feed;
import io.ssyncd.session.HttpSession;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The part of {@code WireSamples} that a running leader must answer: proposals, requests between
 * endpoints, and the steps of a handover. The requests are spelled out here, because their encoders
 * are private. They must not change.
 */
final class RequestWireSamples {
  private static final byte HANDOVER = 121;
  private static final byte TRIAL = 122;
  private static final byte PROPOSAL = 124;
  private static final byte PREPARATION = 125;
  private static final byte ENDPOINT = 126;

  private RequestWireSamples() {}

  /** Returns the leader's responses in hexadecimal. */
  static Map<String, String> encodings() throws Exception {
    Path directory = Files.createTempDirectory("requests");
    VirtualTime time = new VirtualTime();
    try (TestCluster cluster = new TestCluster(time, directory, "a", "b")) {
      cluster.endpoints = name -> List.of(new EchoEndpoints());
      cluster.start("a");
      cluster.start("b");
      cluster.electAndAwaitIngest("a");
      return collectResponses(time, cluster);
    } finally {
      time.simulator().close();
      try (Stream<Path> files = Files.walk(directory)) {
        for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
          Files.delete(file);
        }
      }
    }
  }

  private static Map<String, String> collectResponses(VirtualTime time, TestCluster cluster)
      throws Exception {
    HttpSession session = WireSamples.http("proposed");
    byte[] batch =
        EntryCodec.encode(new Entry.Batch("-", 1, 1, List.of(new Mutation.Put(session))));
    long before = cluster.node("a").table().appliedIndex();
    Bytes index =
        ask(time, cluster, ByteBuffer.allocate(1 + batch.length).put(PROPOSAL).put(batch).array());
    assertThat(ByteBuffer.wrap(index.toArray()).getLong())
        .isBetween(before + 1, cluster.node("a").table().appliedIndex());
    assertThat(cluster.node("a").table().get(session.key())).isEqualTo(session);
    assertThat(ask(time, cluster, new byte[] {PREPARATION})).isEqualTo(Bytes.EMPTY);

    Map<String, String> responses = new TreeMap<>();
    responses.put("response-endpoint", ask(time, cluster, new byte[] {ENDPOINT, 1, 42}).hex());
    for (String step : List.of("BEGIN", "OBSERVE", "PASS", "END")) {
      responses.put("response-trial-" + step, ask(time, cluster, message(TRIAL, step, "")).hex());
    }
    for (String request : List.of("CHECK_IDLE", "ABORT")) {
      responses.put(
          "response-handover-" + request,
          ask(time, cluster, message(HANDOVER, request, "", "", "0")).hex());
    }
    // The other responses contain sentences or depend on timing, so only their start is checked.
    for (String request : List.of("POLL", "CANCEL")) {
      assertThat(ask(time, cluster, message(HANDOVER, request, "unknown", "", "0")).toArray())
          .startsWith(message(HANDOVER, "FAILED"));
    }
    time.awaitAsserted(
        () ->
            assertThat(ask(time, cluster, message(HANDOVER, "START", "id", "b", "1000")).toArray())
                .startsWith(message(HANDOVER, "UNVERIFIABLE")));
    assertThat(ask(time, cluster, message(TRIAL, "FAIL", "cause")).toArray())
        .startsWith(message(TRIAL, "false"));
    return responses;
  }

  private static Bytes ask(VirtualTime time, TestCluster cluster, byte[] request) throws Exception {
    return Bytes.of(time.await(cluster.logs.get("b").ask("a", request)));
  }

  private static byte[] message(byte tag, String... fields) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    DataOutputStream out = new DataOutputStream(bytes);
    out.writeByte(tag);
    for (String field : fields) {
      out.writeUTF(field);
    }
    return bytes.toByteArray();
  }

  private static final class EchoEndpoints implements EndpointFactory {
    @Override
    public Kind kind() {
      return Kind.HTTP;
    }

    @Override
    public Endpoint open(Feed feed) {
      ScriptedEndpoint farm = new ScriptedEndpoint(feed);
      return new EchoEndpoint(farm, farm);
    }
  }

  /** Returns each request as its response, and accepts every proposal. */
  private record EchoEndpoint(SessionSource source, SessionSink sink) implements ProposingEndpoint {
    @Override
    public byte[] respond(String member, byte[] request) {
      return request;
    }

    @Override
    public Mutation decide(SessionRecord proposal, @Nullable SessionRecord held, TableView state) {
      return new Mutation.Put(proposal);
    }

    @Override
    public void setPeers(PeerEndpoints peers) {}

    @Override
    public void setProposalChannel(ProposalChannel channel) {}

    @Override
    public void close() {}
  }
}
