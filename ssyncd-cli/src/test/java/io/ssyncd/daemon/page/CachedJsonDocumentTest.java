package io.ssyncd.daemon.page;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class CachedJsonDocumentTest {
  private final AtomicInteger made = new AtomicInteger();

  private ObjectNode make() {
    return JsonNodeFactory.instance.objectNode().put("made", made.incrementAndGet());
  }

  @Test
  void returnsCachedJsonUntilCacheExpires() {
    CachedJsonDocument shared = new CachedJsonDocument(this::make, Duration.ofDays(1));
    HttpResponseBody first = shared.get();

    assertThat(shared.get()).isSameAs(first);
    assertThat(new String(first.plain(), java.nio.charset.StandardCharsets.UTF_8))
        .isEqualTo("{\"made\":1}");
  }

  @Test
  void regeneratesJsonAfterCacheExpires() {
    CachedJsonDocument shared = new CachedJsonDocument(this::make, Duration.ZERO);

    assertThat(shared.get()).isNotSameAs(shared.get());
  }
}
