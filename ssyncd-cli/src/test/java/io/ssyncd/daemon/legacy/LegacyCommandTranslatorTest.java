package io.ssyncd.daemon.legacy;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.daemon.control.api.ExitCode;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Test;

class LegacyCommandTranslatorTest {
  private static final JsonNodeFactory JSON = JsonNodeFactory.instance;

  /** Regression test: every session with a secret key was listed with the key "null". */
  @Test
  void showsHashInsteadOfSecretSessionKey() throws IOException {
    ObjectNode item = JSON.objectNode().put("scope", "f1").put("listener", 0).put("service", 0);
    item.putNull("key").put("name", "1a2b3c4d");
    item.put("lastAccessMs", 5_000).put("address", "10.0.0.1:80");
    LegacyCommandTranslator translator =
        new LegacyCommandTranslator(
            (request, reply) -> {
              reply.sendItem(item);
              reply.sendResult(ExitCode.OK, JSON.objectNode());
            });
    assertThat(show(translator)).endsWith("\t\t\tSession: hidden-1a2b3c4d [ 5 ] >> 10.0.0.1:80\n");
  }

  /**
   * The C++ ssyncdctl prints responses verbatim, so a session key could send escape sequences to
   * the terminal.
   */
  @Test
  void escapesTerminalControlCharacters() throws IOException {
    ObjectNode item = JSON.objectNode().put("scope", "f1").put("listener", 0).put("service", 0);
    item.put("key", "a\u001b[2Jb").put("lastAccessMs", 5_000).put("address", "10.0.0.1");
    LegacyCommandTranslator translator =
        new LegacyCommandTranslator(
            (request, reply) -> {
              reply.sendItem(item);
              reply.sendResult(ExitCode.OK, JSON.objectNode());
            });
    assertThat(show(translator)).endsWith("\t\t\tSession: a\\x1b[2Jb [ 5 ] >> 10.0.0.1\n");
  }

  /**
   * Regression test: sixteen clients that did not read their responses made the daemon buffer a
   * gigabyte.
   */
  @Test
  void truncatesResponseWhenSharedBufferLimitIsReached() throws IOException {
    ObjectNode item = JSON.objectNode().put("scope", "f1").put("listener", 0).put("service", 0);
    item.put("key", "k".repeat(1_000)).put("lastAccessMs", 5_000).put("address", "10.0.0.1");
    LegacyCommandTranslator translator =
        new LegacyCommandTranslator(
            (request, reply) -> {
              reply.sendItem(item);
              reply.sendResult(ExitCode.OK, JSON.objectNode());
            },
            1_500);
    LegacyControlRequest request =
        new LegacyControlRequest(LegacyControlRequest.LegacyCommand.SHOW_HTTP, "");
    try (LegacyCommandTranslator.LegacyResponse waits = translator.execute(request)) {
      assertThat(waits.bytes()).hasSizeGreaterThan(1_000);
      assertThat(show(translator)).hasSizeLessThan(500).endsWith("... cut\n");
    }
    assertThat(show(translator)).hasSizeGreaterThan(1_000).doesNotContain("cut");
  }

  private static String show(LegacyCommandTranslator translator) throws IOException {
    try (LegacyCommandTranslator.LegacyResponse response =
        translator.execute(
            new LegacyControlRequest(LegacyControlRequest.LegacyCommand.SHOW_HTTP, ""))) {
      return new String(response.bytes(), StandardCharsets.UTF_8);
    }
  }
}
