package io.ssyncd.haproxy.override;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LedgerTest {
  private static final Scope MAP = new Scope(Kind.HAPROXY_MAP, "/etc/größe,\t.map");

  @TempDir Path directory;

  private Ledger open() {
    Ledger ledger = new Ledger(new StartFile(directory, Kind.HAPROXY_MAP));
    ledger.load();
    return ledger;
  }

  private static Applied entry(String key, String... values) {
    return new Applied(
        MAP,
        key,
        7,
        Applied.Status.IN_FORCE,
        false,
        -1,
        "*",
        "map",
        "",
        List.of(""),
        List.of(values));
  }

  @Test
  void anyTextSurvivesARestartAndATornLineIsIgnored() throws IOException {
    Ledger ledger = open();
    ledger.turnTo("first");
    Applied odd = entry("%41\t,\n\\$1\u00ff", "", ",", "%");
    ledger.put(odd);
    ledger.save();
    ledger.onWritten(odd);
    ledger.save();
    Files.writeString(
        directory.resolve("haproxy-map.overrides"), "drop\t", StandardOpenOption.APPEND);

    Ledger next = open();
    assertThat(next.process()).isEqualTo("first");
    assertThat(next.entriesOf(MAP).values())
        .containsExactly(odd.with(odd.status(), /* isWritten= */ true));
  }

  @Test
  void theEntriesOfAReplacedProcessLastUntilAllAreJudged() throws IOException {
    Ledger ledger = open();
    ledger.put(entry("a", "1"));
    ledger.turnTo("second");
    ledger.save();
    assertThat(open().getEarlier(MAP, "a")).isNotNull();
    assertThat(open().get(MAP, "a")).isNull();
    ledger.forgetEarlierProcesses();
    ledger.save();
    assertThat(open().isEmpty()).isTrue();
  }

  @Test
  void theFileDoesNotGrowWithTheNumberOfChanges() throws IOException {
    Ledger ledger = open();
    for (int i = 0; i < 1000; i++) {
      ledger.put(entry("a", "v".repeat(1000) + i));
      ledger.compactIfWasteful();
      ledger.save();
    }
    assertThat(Files.size(directory.resolve("haproxy-map.overrides"))).isLessThan(80_000);
    assertThat(open().get(MAP, "a").values().get(0)).endsWith("999");
  }
}
