package io.ssyncd.source.pound;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.session.Bytes;
import io.ssyncd.session.HttpKey;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that session keys go only to a control socket of a trusted user. */
class PoundControlSocketOwnerTest {
  @Test
  void sendsNothingToAnUntrustedUser(@TempDir Path directory) throws Exception {
    Path path = directory.resolve("f1.ctl");
    try (ServerSocketChannel server = ServerSocketChannel.open(StandardProtocolFamily.UNIX)) {
      server.bind(UnixDomainSocketAddress.of(path));
      PoundControlSocket socket = new PoundControlSocket(path, uid -> false, Duration.ofSeconds(1));
      assertThatThrownBy(() -> socket.send(8, new HttpKey("f1", 0, 0, Bytes.utf8("key")), 0))
          .hasMessageContaining("untrusted uid " + Files.getAttribute(path, "unix:uid") + " ");
      try (SocketChannel accepted = server.accept()) {
        assertThat(accepted.read(ByteBuffer.allocate(1))).isEqualTo(-1);
      }
    }
  }
}
