package io.ssyncd.haproxy.override;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.log.io.FieldReader;
import io.ssyncd.log.io.FieldWriter;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.FileTime;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Real files on a virtual clock. HAProxy has loaded "old 1", and loads it again at the reload. */
class MapFileHistoryTest {
  private static final long STARTED_MS = 1;
  private static final long CHANGED_MS = 2;

  @TempDir Path directory;
  private final Map<String, OverrideRecord> overrides = new HashMap<>();
  private Path file;
  private Scope scope;
  private MapFileHistory history;

  @BeforeEach
  void loadFile() throws IOException {
    file = directory.resolve("hosts.map");
    scope = new Scope(Kind.HAPROXY_MAP, file.toString());
    history = new MapFileHistory(scope);
    save("old 1\n", 0);
  }

  private OverrideRecord override(String key, String... values) {
    OverrideRecord override =
        new OverrideRecord(
            scope,
            key,
            "one",
            CHANGED_MS,
            Stream.of(values)
                .map(
                    value ->
                        new Occurrence(value, Occurrence.Anchor.NONE, Occurrence.Anchor.NONE, 0, 1))
                .toList(),
            key.equals("old") ? List.of("1") : List.of(),
            List.of(),
            List.of());
    overrides.put(key, override);
    assertThat(history.hasEnded(override, override.configured(), STARTED_MS)).isFalse();
    return override;
  }

  private void save(String contents, long ageMs) throws IOException {
    Files.writeString(file, contents);
    pollAtAge(0);
    pollAtAge(ageMs);
  }

  private void pollAtAge(long ageMs) throws IOException {
    pollAt(((FileTime) Files.getAttribute(file, "unix:ctime")).toMillis() + ageMs);
  }

  private void pollAt(long nowMs) {
    history.poll(/* acl= */ false, /* mayRead= */ true, nowMs);
    history.review((unused, key) -> overrides.get(key), STARTED_MS);
  }

  private boolean endsAtReload(OverrideRecord override) {
    assertThat(history.hasEnded(override, override.configured(), STARTED_MS))
        .as("before the reload")
        .isFalse();
    return history.hasEnded(override, override.configured(), Long.MAX_VALUE);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"old 22\r\n", "\uFEFF# hosts\nold 22\n", " old\t22 \t\n", "old 22\nold 22\n"})
  void recognisesAChangedValueAtOnce(String contents) throws IOException {
    OverrideRecord change = override("old", "22");
    save(contents, 0);
    assertThat(endsAtReload(change)).isTrue();
  }

  @ParameterizedTest
  @ValueSource(strings = {"#old 22\n", "\uFEFFold 22\n", "old 222\n", "old 1\nold 22\n", ""})
  void ignoresAFileThatWouldNotGiveHaproxyTheValue(String contents) throws IOException {
    OverrideRecord change = override("old", "22");
    save(contents, MapFileWatcher.SETTLE_EMPTY_MS);
    assertThat(endsAtReload(change)).isFalse();
  }

  @Test
  void aHalfWrittenOrMissingFileDoesNotReflectADeletion() throws IOException {
    OverrideRecord deletion = override("old");
    save("", MapFileWatcher.SETTLE_EMPTY_MS - 1);
    save("first 1\n", MapFileWatcher.SETTLE_MS - 1);
    Files.delete(file);
    pollAt(Long.MAX_VALUE);
    save("first 1\nold 1\n", MapFileWatcher.SETTLE_MS);
    assertThat(endsAtReload(deletion)).isFalse();
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "other 1\n"})
  void aSettledFileReflectsADeletion(String contents) throws IOException {
    OverrideRecord deletion = override("old");
    save(contents, contents.isEmpty() ? MapFileWatcher.SETTLE_EMPTY_MS : MapFileWatcher.SETTLE_MS);
    assertThat(endsAtReload(deletion)).isTrue();
  }

  @Test
  void aLastLineWithoutALineBreakCountsOnceTheFileHasSettled() throws IOException {
    OverrideRecord addition = override("new", "1");
    save("old 1\nnew 1", MapFileWatcher.SETTLE_MS - 1);
    assertThat(endsAtReload(addition)).isFalse();
    pollAtAge(MapFileWatcher.SETTLE_MS);
    assertThat(endsAtReload(addition)).isTrue();
  }

  @Test
  void followsRenamesAndSymbolicLinks() throws IOException {
    for (String value : List.of("2", "3")) {
      OverrideRecord change = override("old", value);
      Path target = Files.writeString(directory.resolve(value), "old " + value + "\n");
      Files.move(
          Files.createSymbolicLink(directory.resolve("link"), target),
          file,
          StandardCopyOption.ATOMIC_MOVE);
      pollAtAge(0);
      assertThat(endsAtReload(change)).isTrue();
    }
  }

  @Test
  void remembersAnOverrideLongerThanTheVersionThatReflectedIt() throws IOException {
    OverrideRecord addition = override("new", "1");
    save("old 1\nnew 1\n", 0);
    for (int i = 0; i <= MapFileWatcher.MAX_VERSIONS; i++) {
      save("old 1\n" + "\n".repeat(i), 0);
    }
    assertThat(endsAtReload(addition)).isTrue();
  }

  @Test
  void forgetsDeletedOverrides() throws IOException {
    List<String> keys = IntStream.range(0, 5000).mapToObj(i -> "key" + i).toList();
    keys.forEach(key -> override(key, ""));
    save(String.join("\n", keys), MapFileWatcher.SETTLE_MS);
    assertThat(history.needsCheckpoint()).isTrue();

    overrides.keySet().retainAll(Set.of("key7"));
    save("old 1\n", 2 * MapFileWatcher.SETTLE_MS);
    FieldWriter checkpoint = new FieldWriter();
    history.encodeCheckpoint(checkpoint);
    assertThat(new FieldReader("the data", checkpoint.toByteArray()).readI32())
        .as("saved overrides")
        .isEqualTo(1);
    assertThat(endsAtReload(overrides.get("key7"))).isTrue();
  }

  @Test
  void aProcessThatStartedBeforeTheEditDoesNotEndTheOverride() throws IOException {
    OverrideRecord addition = override("new", "1");
    save("old 1\nnew 1\n", 0);

    assertThat(history.hasEnded(addition, List.of(), STARTED_MS + 1)).isFalse();
    assertThat(endsAtReload(addition)).isTrue();
  }
}
