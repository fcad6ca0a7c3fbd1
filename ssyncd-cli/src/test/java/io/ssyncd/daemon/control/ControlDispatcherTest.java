package io.ssyncd.daemon.control;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.log.Durability;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.atomix.AtomixLog;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.SyncNode;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

public class ControlDispatcherTest {
  @TempDir Path dir;

  @Test
  void quitCommandRunsEvenIfClientHasDisconnected() {
    AtomicInteger quits = new AtomicInteger();
    ControlDispatcher dispatcher =
        new ControlDispatcher(createUnstartedNode(), quits::incrementAndGet);
    assertThatThrownBy(
            () ->
                dispatcher.dispatch(
                    JsonNodeFactory.instance.objectNode().put("verb", "quit"),
                    new DisconnectedReply()))
        .isInstanceOf(IOException.class);
    assertThat(quits).hasValue(1);
  }

  private SyncNode createUnstartedNode() {
    TreeMap<String, LogConfig.MemberAddress> members = new TreeMap<>();
    members.put("a", new LogConfig.MemberAddress("127.0.0.1", 1, false));
    LogConfig log =
        new LogConfig(
                "a",
                dir,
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
            List.of(),
            new NodeConfig.Promotion(
                List.of(), Optional.empty(), Duration.ofSeconds(10), NodeConfig.Gate.PRIORITY),
            new NodeConfig.Limits(1, 1),
            NodeConfig.DIGEST_EVERY,
            NodeConfig.Materialise.ON_PROMOTION,
            NodeConfig.CLOCK_LIMIT,
            List.of(),
            NodeConfig.COMMIT_INTERVAL);
    return new SyncNode(config, new AtomixLog(log), List.of());
  }

  /** Simulates a disconnected client: every send throws an IOException. */
  private static final class DisconnectedReply implements ControlResponse {
    @Override
    public void sendItem(JsonNode item) throws IOException {
      throw new IOException("gone");
    }

    @Override
    public void flush() throws IOException {
      throw new IOException("gone");
    }

    @Override
    public void sendResult(int exit, JsonNode result) throws IOException {
      throw new IOException("gone");
    }

    @Override
    public void sendError(int exit, String error) throws IOException {
      throw new IOException("gone");
    }
  }
}
