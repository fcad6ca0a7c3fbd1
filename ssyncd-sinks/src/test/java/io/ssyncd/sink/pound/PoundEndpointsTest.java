package io.ssyncd.sink.pound;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.node.Endpoint;
import io.ssyncd.pound.standin.Farm;
import io.ssyncd.pound.standin.PoundCfgWriter;
import io.ssyncd.pound.standin.SimulatorSessionType;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Feed;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.Kind;
import io.ssyncd.source.pound.PoundLinkConfig;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class PoundEndpointsTest {
  @TempDir Path directory;

  private PoundEndpoints endpoints() {
    return new PoundEndpoints(
        farm -> PoundLinkConfig.of(farm).withSocketDirectory(directory),
        Map.of("named", directory.resolve("other.cfg")),
        directory + "/%s.cfg",
        Map.of(),
        Optional.empty());
  }

  @Test
  void usesDefaultPoundConfigPathUnlessFarmHasItsOwn() {
    assertThat(endpoints().kind()).isEqualTo(Kind.HTTP);
    try (Endpoint named = endpoints().open(Feed.farm("named"));
        Endpoint other = endpoints().open(Feed.farm("f2"))) {
      assertThat(named.sink().feed()).isEqualTo(Feed.farm("named"));
      assertThat(other.source().feed()).isEqualTo(Feed.farm("f2"));
      PoundFixture.awaitWithTimeout()
          .untilAsserted(
              () ->
                  assertThat(named.sink().warnings())
                      .singleElement()
                      .extracting("text")
                      .asString()
                      .contains("other.cfg"));
      PoundFixture.awaitWithTimeout()
          .untilAsserted(
              () ->
                  assertThat(other.sink().warnings())
                      .singleElement()
                      .extracting("text")
                      .asString()
                      .contains("f2.cfg"));
    }
  }

  @Test
  void sessionKeysAreSecretForBasicAuthAndUnknownServices() throws Exception {
    Farm.SimulatedBackend backend = Farm.SimulatedBackend.of("10.1.1.1", 80);
    Farm farm =
        new Farm(
            "named",
            List.of(
                new Farm.SimulatedListener(
                    "127.0.0.1",
                    80,
                    List.of(
                        new Farm.SimulatedService(
                            "c", SimulatorSessionType.COOKIE, "SID", 300, List.of(backend)),
                        new Farm.SimulatedService(
                            "b", SimulatorSessionType.BASIC, "", 300, List.of(backend))))));
    Files.writeString(directory.resolve("other.cfg"), PoundCfgWriter.write(farm));
    try (Endpoint named = endpoints().open(Feed.farm("named"));
        Endpoint unknown = endpoints().open(Feed.farm("f2"))) {
      PoundFixture.awaitWithTimeout().until(() -> !named.isSecret(key("named", 0)));
      assertThat(named.isSecret(key("named", 0, "dXNlcjpwYXNz"))).as("user:pass").isTrue();
      assertThat(named.isSecret(key("named", 1))).isTrue();
      assertThat(named.isSecret(key("named", 2))).isTrue();
      assertThat(unknown.isSecret(key("f2", 0))).isTrue();
    }
  }

  private static HttpKey key(String farm, int service) {
    return key(farm, service, "abc");
  }

  private static HttpKey key(String farm, int service, String text) {
    return new HttpKey(farm, 0, service, Bytes.utf8(text));
  }

  @Test
  void refusesToOpenPoundEndpointForXtRecentTables() {
    assertThatThrownBy(() -> endpoints().open(Feed.RECENT))
        .isInstanceOf(IllegalArgumentException.class);
  }
}
