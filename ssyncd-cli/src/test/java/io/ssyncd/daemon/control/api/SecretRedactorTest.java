package io.ssyncd.daemon.control.api;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.daemon.control.FakeLocalRecordView;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import io.ssyncd.session.internal.KeyName;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SecretRedactorTest {
  private static final RecordJsonConverter JSON = FakeLocalRecordView.json();
  private static final ControlClientCredentials EVE =
      new ControlClientCredentials("eve", ControlAccessRole.GROUP);
  private static final HttpSession PASSWORD = session(0, "YWxpY2U6c2VjcmV0");
  private static final HttpSession PLAIN = session(1, "abc");

  @TempDir Path dir;

  @Test
  void replacesSecretSessionKeyWithItsHash() throws Exception {
    SecretRedactor mask =
        SecretRedactor.forRequest(SecretRedactorTest::secret, JSON, request(), EVE);

    JsonNode hidden = mask.recordToJson(PASSWORD);
    assertThat(hidden.path("key").isNull()).isTrue();
    assertThat(hidden.path("name").asText()).isEqualTo(KeyName.of(PASSWORD.key()));
    assertThat(hidden.toString()).doesNotContain("YWxpY2U6c2VjcmV0");
    assertThat(mask.recordToJson(PLAIN)).isEqualTo(JSON.recordToJson(PLAIN));
  }

  @Test
  void userWithSecretsRoleCanRevealSessionKeys() throws Exception {
    SecretRedactor mask =
        SecretRedactor.forRequest(
            SecretRedactorTest::secret,
            JSON,
            request().put("reveal", true),
            new ControlClientCredentials("ann", ControlAccessRole.SECRETS));
    assertThat(mask.recordToJson(PASSWORD)).isEqualTo(JSON.recordToJson(PASSWORD));
  }

  @Test
  void rejectsRevealRequestFromUserWhoMayNotSeeSecretKeys() {
    assertThatThrownBy(
            () ->
                SecretRedactor.forRequest(
                    SecretRedactorTest::secret, JSON, request().put("reveal", true), EVE))
        .isInstanceOf(NotPermittedException.class)
        .hasMessageContaining("user eve");
  }

  @Test
  void identifiesCallerByPeerCredentials() throws Exception {
    UnixDomainSocketAddress address = UnixDomainSocketAddress.of(dir.resolve("s"));
    try (ServerSocketChannel server = ServerSocketChannel.open(StandardProtocolFamily.UNIX)) {
      server.bind(address);
      try (SocketChannel client = SocketChannel.open(address);
          SocketChannel accepted = server.accept()) {
        assertThat(client.isConnected()).isTrue();
        assertThat(ControlClientCredentials.fromSocketPeer(accepted, ControlAccessRole.VIEWERS))
            .as("the daemon's own user, by whatever socket")
            .isEqualTo(
                new ControlClientCredentials(
                    System.getProperty("user.name"), ControlAccessRole.SECRETS));
      }
    }
  }

  private static boolean secret(io.ssyncd.session.SessionKey key) {
    return key instanceof HttpKey http && http.service() == 0;
  }

  private static HttpSession session(int service, String key) {
    return new HttpSession(
        new HttpKey("f1", 0, service, Bytes.utf8(key)), 0, Bytes.utf8("10.0.0.1"), 1000);
  }

  private static ObjectNode request() {
    return JsonNodeFactory.instance.objectNode().put("verb", "show");
  }
}
