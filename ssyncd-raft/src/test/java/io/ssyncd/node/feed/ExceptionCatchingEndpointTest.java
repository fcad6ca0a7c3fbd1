package io.ssyncd.node.feed;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import io.ssyncd.node.Endpoint;
import io.ssyncd.node.ScriptedEndpoint;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.session.Feed;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class ExceptionCatchingEndpointTest {
  private final Endpoint endpoint = new ScriptedEndpoint(Feed.RECENT);
  private final ExceptionCatchingEndpoint open =
      new ExceptionCatchingEndpoint(MemberRuntime.system(), Feed.RECENT, endpoint);
  private final List<Endpoint> invoked = new ArrayList<>();

  @Test
  void delegatesCallsIfEndpointIsOpen() throws IOException {
    open.runIfOpen(invoked::add);

    assertThat(invoked).containsExactly(endpoint);
    assertThat(open.requireOpen()).isSameAs(endpoint);
    assertThat(open.queryOrFallback(target -> "result", "fallback")).isEqualTo("result");
    assertThat(open.endpointSatisfies(target -> true)).isTrue();
  }

  @Test
  void queryReturnsFallbackValueIfEndpointIsNotOpen() {
    ExceptionCatchingEndpoint missing =
        new ExceptionCatchingEndpoint(MemberRuntime.system(), Feed.RECENT, null);
    missing.runIfOpen(invoked::add);

    assertThat(invoked).isEmpty();
    assertThat(missing.queryOrFallback(target -> "result", "fallback")).isEqualTo("fallback");
    assertThat(missing.endpointSatisfies(target -> true)).isFalse();
    assertThatIOException()
        .isThrownBy(missing::requireOpen)
        .withMessageContaining("cannot be started");
  }

  @Test
  void queryReturnsFallbackValueIfPluginThrowsLinkageError() {
    String result =
        open.queryOrFallback(
            target -> {
              throw new NoSuchMethodError("built against another release");
            },
            "fallback");

    assertThat(result).isEqualTo("fallback");
  }
}
