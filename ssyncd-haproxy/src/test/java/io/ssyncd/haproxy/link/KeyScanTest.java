package io.ssyncd.haproxy.link;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.haproxy.admin.AdminSocket;
import io.ssyncd.haproxy.admin.TableCommands;
import io.ssyncd.haproxy.peers.KeyType;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Kind;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import io.ssyncd.testkit.HaproxyProcess;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class KeyScanTest {
  private static OpaqueKey keyOf(KeyType type, String listed) throws IOException {
    return new OpaqueKey(new Scope(Kind.HAPROXY, "shop"), Bytes.of(KeyScan.parseKey(type, listed)));
  }

  @Tag("haproxy")
  @ParameterizedTest
  @CsvSource({
    "INTEGER,4000000000",
    "IP,192.0.2.200",
    "IPV6,2001:db8::ff01",
    "IPV6,::ffff:192.0.2.1",
    "STRING,a b=#c"
  })
  void haproxyFindsAFormattedKey(KeyType type, String text, @TempDir Path directory)
      throws IOException {
    assumeTrue(HaproxyProcess.isInstalled(), "HAProxy is not installed");
    try (HaproxyProcess haproxy = new HaproxyProcess(directory)) {
      haproxy
          .configure("backend shop\n  stick-table type " + type.word() + " size 10 store gpc0\n")
          .start();
      haproxy.command("set table shop key " + AdminSocket.quote(text) + " data.gpc0 7");

      assertThat(
              haproxy.command(
                  "show table shop key " + TableCommands.keyArgument(keyOf(type, text))))
          .contains("gpc0=7");
    }
  }
}
