package io.ssyncd.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import io.ssyncd.daemon.control.api.ControlAccessRole;
import io.ssyncd.daemon.control.api.ControlClientCredentials;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.daemon.settings.internal.SettingsFile;
import io.ssyncd.session.Feed;
import io.ssyncd.source.settings.Reload;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

public class ReloadHandlerTest {
  private static final String CONFIG_TEMPLATE =
      """
      ssyncd {
        node = lb1
        cluster { tls { enabled = false }, members { lb1 { address = "127.0.0.1:7777" } } }
        http { farms { shop {} } }
        %s
      }
      """;

  @TempDir Path dir;
  private Path file;
  private final List<Settings> read = new ArrayList<>();
  private final List<String> hooks = new ArrayList<>();
  private ReloadHandler handler;

  @BeforeEach
  void start() throws Exception {
    file = dir.resolve("ssyncd.conf");
    write("hooks.timeout = 5 s");
    handler =
        new ReloadHandler(file, SettingsFile.read(file), read::add, () -> {})
            .registerComponent(Reload.HOOKS, (next, changed) -> hooks.addAll(changed))
            .registerComponent(
                Reload.METRICS,
                (next, changed) -> {
                  throw new IOException("that port is taken");
                });
  }

  private void write(String line) throws IOException {
    Files.writeString(file, CONFIG_TEMPLATE.formatted(line));
  }

  private RecordedReloadReply reload() throws IOException {
    RecordedReloadReply response = new RecordedReloadReply();
    handler.handle(JsonNodeFactory.instance.objectNode(), response);
    return response;
  }

  @Test
  void appliesReloadableKeysAndListsKeysThatNeedRestart() throws Exception {
    write("hooks.timeout = 7 s, promotion.deadline = 3 s, cluster.timers = standard");
    RecordedReloadReply response = reload();
    assertThat(response.exit).isEqualTo(ExitCode.OK);
    assertThat(response.list("taken")).containsExactly("hooks.timeout");
    assertThat(response.list("restart"))
        .as("an explicit default is no change")
        .containsExactly("promotion.deadline");
    assertThat(hooks).containsExactly("hooks.timeout");
    assertThat(read.get(0).hooks().timeout()).isEqualTo(Duration.ofSeconds(7));

    RecordedReloadReply again = reload();
    assertThat(again.list("taken")).isEmpty();
    assertThat(again.list("restart")).containsExactly("promotion.deadline");
  }

  @Test
  void appliesStandbySyncLimitsThatEqualTheDefaultsOfOtherKinds() throws Exception {
    handler.registerComponent(Reload.REPLICATION, (next, changed) -> {});
    write("hooks.timeout = 5 s, follower.cpu-percent = 10, haproxy.materialise-interval = 1 s");
    assertThat(reload().list("taken"))
        .containsExactly("follower.cpu-percent", "haproxy.materialise-interval");

    write("hooks.timeout = 5 s");
    assertThat(reload().list("taken"))
        .containsExactly("follower.cpu-percent", "haproxy.materialise-interval");
  }

  @Test
  void appliesOnlyTheReloadableKeysOfAFileSetThatExistedAtStartup() throws Exception {
    write("files.sets.a { path = /srv/a }");
    handler =
        new ReloadHandler(file, SettingsFile.read(file), read::add, () -> {})
            .registerComponent(Reload.FILE_SET, "files.sets.a.", (next, changed) -> {});
    write("files.sets { a { path = /srv/other, keep = 3 }, ab { path = /srv/ab } }");
    RecordedReloadReply response = reload();
    assertThat(response.list("taken")).containsExactly("files.sets.a.keep");
    assertThat(response.list("restart"))
        .contains("files.sets.a.path", "files.sets.ab", "files.sets.ab.keep");
  }

  @Test
  void datasetSettingsRequireRestart() throws Exception {
    write("hooks.timeout = 5 s, data.limit = off");
    RecordedReloadReply response = reload();
    assertThat(response.list("taken")).isEmpty();
    assertThat(response.list("restart")).contains("data.limit");
  }

  @Test
  void invalidFileChangesNothingAndReportsLineNumber() throws Exception {
    write("hooks.timeout = 7 s, promotion.gaet = strict");
    RecordedReloadReply response = reload();
    assertThat(response.exit).isEqualTo(ExitCode.CONFIGURATION);
    assertThat(response.error)
        .contains("\n" + file + ":5: ")
        .contains("promotion.gaet is unknown; did you mean gate?");
    assertThat(read).isEmpty();
    assertThat(hooks).isEmpty();
  }

  @Test
  void reportsFailedSettingAndRetriesItOnNextReload() throws Exception {
    write("hooks.timeout = 5 s, metrics.listen = \"127.0.0.1:1\"");
    for (int i = 0; i < 2; i++) {
      RecordedReloadReply response = reload();
      assertThat(response.exit).isEqualTo(ExitCode.REFUSED);
      assertThat(response.list("failed")).containsExactly("metrics.listen: that port is taken");
      assertThat(response.list("restart")).isEmpty();
    }
  }

  /**
   * A failed reload may already have torn down the previous listener, so the previous value must be
   * applied again.
   */
  @Test
  void reappliesOldValueWhenConfigIsRevertedAfterFailedReload() throws Exception {
    write("hooks.timeout = 5 s, metrics.listen = \"127.0.0.1:1\"");
    assertThat(reload().exit).isEqualTo(ExitCode.REFUSED);
    write("hooks.timeout = 5 s");
    assertThat(reload().list("failed")).containsExactly("metrics.listen: that port is taken");
  }

  @Test
  void reloadReopensFarmOnlyWhenItsSettingsChanged() {
    Feed shop = Feed.farm("shop");
    Feed other = Feed.farm("my shop");
    assertThat(new ReconnectOnReloadPolicy(Set.of("http.farms.shop.config")))
        .accepts(shop)
        .rejects(other);
    assertThat(new ReconnectOnReloadPolicy(Set.of("http.farms.\"my shop\"")))
        .accepts(other)
        .rejects(shop);
    assertThat(new ReconnectOnReloadPolicy(Set.of("http.thinning.least"))).accepts(shop, other);
    assertThat(
            new ReconnectOnReloadPolicy(
                Set.of("http.materialise", "follower.cpu-percent", "recent.interval")))
        .rejects(shop, other);
  }

  private static final class RecordedReloadReply implements ControlResponse {
    private int exit = -1;
    private JsonNode result = JsonNodeFactory.instance.objectNode();
    private String error = "";

    List<String> list(String name) {
      List<String> texts = new ArrayList<>();
      result.path(name).forEach(each -> texts.add(each.asText()));
      return texts;
    }

    @Override
    public void sendItem(JsonNode item) {
      throw new AssertionError("no items: " + item);
    }

    @Override
    public ControlClientCredentials clientCredentials() {
      return new ControlClientCredentials("root", ControlAccessRole.SECRETS);
    }

    @Override
    public void flush() {}

    @Override
    public void sendResult(int code, JsonNode all) {
      exit = code;
      result = all;
    }

    @Override
    public void sendError(int code, String text) {
      exit = code;
      error = text;
    }
  }
}
