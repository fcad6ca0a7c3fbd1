package io.ssyncd.daemon.control;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.ctl.Main;
import io.ssyncd.daemon.control.api.ControlAccessRole;
import io.ssyncd.daemon.control.api.ControlClientCredentials;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.daemon.control.socket.ControlSocket;
import io.ssyncd.node.SyncNode;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Feed;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import io.ssyncd.session.Kind;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import io.ssyncd.table.state.SavedTableReader;
import io.ssyncd.table.state.SessionTable;
import io.ssyncd.table.state.StateBackup;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs ssyncdctl against a single member whose overrides come from {@link FakeOverrides}. */
@Timeout(120)
@Tag("haproxy")
@Tag("short")
class OverrideCommandsTest {
  private static final String MAP = "/etc/hosts.map";
  private static final FakeOverrides SERVERS = new FakeOverrides(Kind.HAPROXY_SERVER);
  private static final FakeOverrides MAPS = new FakeOverrides(Kind.HAPROXY_MAP);

  @TempDir static Path dir;
  private static SyncNode node;
  private static ControlDispatcher dispatcher;
  private static ControlSocket socket;

  private String out = "";
  private String err = "";

  @BeforeAll
  static void start() throws Exception {
    HttpSession session =
        new HttpSession(
            new HttpKey("shop", 0, 0, Bytes.utf8("ann")),
            0,
            Bytes.utf8("10.0.0.1"),
            System.currentTimeMillis());
    node = new TestFarm(List.of(session), key -> false).start(dir.resolve("data"), SERVERS, MAPS);
    dispatcher = new ControlDispatcher(node, () -> {});
    socket =
        new ControlSocket(
            dir.resolve("s"),
            PosixFilePermissions.fromString("rw-------"),
            Optional.empty(),
            dispatcher);
    socket.start();
  }

  @AfterAll
  static void stop() {
    socket.close();
    node.close();
  }

  @BeforeEach
  void makeChanges() throws Exception {
    SERVERS.searchFails = false;
    var unused = node.resetOverrides(key -> true, false);
    SERVERS.change("web", "s1 state", "maint", "ready", "");
    SERVERS.change("web", "s1 weight", "5", "1", "b, c");
    SERVERS.change("web", "s10 weight", "7", "1", "");
    MAPS.change(MAP, "geheim\u001b[2J", "größe", "-", "");
    MAPS.change(MAP, "token", "-", "former", "");
    MAPS.change("deny.acl", "192.0.2.7", "", "-", "");
    SERVERS.commit();
    MAPS.commit();
  }

  @Test
  void listsBothKinds() {
    assertThat(run("overrides list --reveal")).isEqualTo(ExitCode.OK);
    assertThat(out)
        .isEqualTo(
            """
            TARGET          KEY            VALUE      CONFIGURED  MEMBER  CHANGED               USER
            web/s1          state          maint      ready       a       1970-01-02T00:00:00Z  root
            web/s1          weight         5          1           a       1970-01-02T00:00:00Z  root  superseded on b, c
            web/s10         weight         7          1           a       1970-01-02T00:00:00Z  root
            /etc/hosts.map  geheim\\x1b[2J  größe      (absent)    a       1970-01-02T00:00:00Z  root
            /etc/hosts.map  token          (absent)   former      a       1970-01-02T00:00:00Z  root
            deny.acl        192.0.2.7      (present)  (absent)    a       1970-01-02T00:00:00Z  root
            """);
    run("show haproxy-map " + MAP + " --reveal");
    assertThat(out).contains("geheim\\x1b[2J: added on a; value: größe\n");
    assertThat(run("overrides list api")).isEqualTo(ExitCode.OK);
    assertThat(out).isEmpty();
    assertThat(err).contains("No override matches");
  }

  @Test
  void hidesTheContentsOfMaps() throws Exception {
    assertThat(run("overrides")).isEqualTo(ExitCode.OK);
    assertThat(out.lines()).hasSize(7);
    assertThat(out)
        .containsPattern("hidden-\\w{8} +\\(absent\\) +\\(hidden\\)")
        .containsPattern("hidden-\\w{8} +\\(hidden\\) +\\(absent\\)");
  }

  @Test
  void purgeReportsWhatItErasedAndWhichSearchFailed() throws Exception {
    SERVERS.searchFails = true;
    String purge = "purge --kind haproxy-server --older-than 1d --yes";
    String failure = "NOT SEARCHED for unreplicated entries (rerun purge): a: timed out\n";

    assertThat(run(purge + " --dry-run")).isEqualTo(ExitCode.TRY_AGAIN);
    assertThat(out).startsWith("would purge 3 records").endsWith(failure);
    assertThat(run(purge)).isEqualTo(ExitCode.TRY_AGAIN);
    assertThat(out).startsWith("purged 3 records").endsWith("Erased from disk on: a\n" + failure);
    assertThat(run("-o json purge --address nobody --yes")).isEqualTo(ExitCode.TRY_AGAIN);
    assertThat(out).contains("\"incomplete\"", "\"unsearched\"", "timed out");

    SERVERS.searchFails = false;
    assertThat(run(purge)).isEqualTo(ExitCode.OK);
    assertThat(out).doesNotContain("NOT SEARCHED");
  }

  @Test
  void hidesMapContentsUnlessAnAuthorizedUserRevealsThem() throws Exception {
    for (String command :
        List.of(
            "overrides",
            "show haproxy-map",
            "find token",
            "history token",
            "find geheim\\x1b[2J",
            "history geheim\\x1b[2J")) {
      for (String format : List.of("text", "json")) {
        assertThat(run("-o " + format + " " + command)).as(command).isEqualTo(ExitCode.OK);
        assertThat(out + err)
            .as(command)
            .contains(MAP)
            .doesNotContain("geheim", "größe", "grÃ", "token", "former", "192.0.2.7");
      }
    }
    assertThat(sendWithoutSecrets(request("overrides-list").put("reveal", true)).exit)
        .isEqualTo(ExitCode.NO_PERMISSION);
    assertThat(sendWithoutSecrets(request("snapshot-save")).exit).isEqualTo(ExitCode.NO_PERMISSION);
  }

  @Test
  void mapKeysAreSecretWithoutAnEndpoint() {
    assertThat(run("stop haproxy-map")).isEqualTo(ExitCode.OK);
    try {
      assertThat(node.isSecret(new OpaqueKey(new Scope(Kind.HAPROXY_MAP, MAP), Bytes.utf8("k"))))
          .isTrue();
      assertThat(node.wantedFeeds()).doesNotContain(new Feed(Kind.HAPROXY_MAP, Feed.ALL_TABLES));
    } finally {
      assertThat(run("start haproxy-map")).isEqualTo(ExitCode.OK);
    }
  }

  @Test
  void userWithoutSecretsResetsByAliasButCannotTestAGuessedKey() throws Exception {
    ObjectNode reset = request("overrides-reset").put("all", true);
    RecordingReply right = sendWithoutSecrets(reset.put("key", "token"));
    RecordingReply wrong = sendWithoutSecrets(reset.put("key", "guess"));
    assertThat(right.exit).isEqualTo(ExitCode.NO_PERMISSION).isEqualTo(wrong.exit);
    assertThat(right.result).isEqualTo(wrong.result);

    String alias = sendWithoutSecrets(request("overrides-list")).items.get(5).path("name").asText();
    assertThat(sendWithoutSecrets(reset.put("key", "hidden-" + alias)).exit).isEqualTo(ExitCode.OK);
    assertThat(node.table().counts()).doesNotContainKey(new Scope(Kind.HAPROXY_MAP, "deny.acl"));
    assertCounts(3, 2);
  }

  @Test
  void resetDeletesOnlyTheSelection() {
    assertThat(run("overrides reset " + MAP + " token --yes")).isEqualTo(ExitCode.NOT_FOUND);
    assertThat(run("overrides reset web/s1 --dry-run")).isEqualTo(ExitCode.OK);
    assertThat(out).isEqualTo("would reset 2 overrides: haproxy-server web 2\n");
    assertCounts(3, 3);

    long index = node.table().appliedIndex();
    assertThat(run("overrides reset web --key weight --yes")).isEqualTo(ExitCode.OK);
    assertCounts(1, 3);
    // The Raft library may add a keep-alive entry.
    assertThat(node.table().appliedIndex() - index).isLessThan(10);
    run("history --limit 1 --kind haproxy-server s1\\x20weight");
    assertThat(out).contains("delete", "no longer exists");

    assertThat(run("overrides reset " + MAP + " --key token --yes")).isEqualTo(ExitCode.OK);
    assertThat(out).isEqualTo("reset 1 override: haproxy-map " + MAP + " 1\n");
    assertThat(run("overrides reset shop web/s2 --yes")).isEqualTo(ExitCode.NOT_FOUND);
    assertCounts(1, 2);
    assertThat(run("overrides reset --all --yes")).isEqualTo(ExitCode.OK);
    assertCounts(0, 0);
    run("overrides");
    assertThat(err).isEqualTo("ssyncdctl: The cluster holds no overrides.\n");
  }

  @Test
  void resetNeedsEitherTargetsOrAll() throws Exception {
    assertThat(run("overrides reset --yes")).isEqualTo(ExitCode.USAGE);
    assertThat(run("overrides reset web --all --yes")).isEqualTo(ExitCode.USAGE);
    assertThat(sendWithoutSecrets(request("overrides-reset")).exit).isEqualTo(ExitCode.USAGE);
  }

  @Test
  void listsAndResetsMoreOverridesThanFitIntoOneLogEntry() {
    for (int i = 0; i < 5000; i++) {
      MAPS.change("big.map", "k" + i, "v", "-", "");
    }
    MAPS.commit();
    run("overrides list big.map");
    assertThat(out.lines().count()).isEqualTo(5001);
    assertThat(run("overrides reset big.map --yes")).isEqualTo(ExitCode.OK);
    assertCounts(3, 3);
  }

  @Test
  void purgeAndClearMatchOverridesOnlyIfTheirKindIsNamed() throws Exception {
    for (String filter :
        List.of("--older-than 1d", "--address 192.0.2.7", "--key token --scope " + MAP)) {
      run("purge --dry-run " + filter);
      assertThat(out).as(filter).isEqualTo("would purge 0 records\n");
    }
    assertThat(run("purge --yes --kind haproxy-map --key token")).isEqualTo(ExitCode.OK);
    assertCounts(3, 2);

    SERVERS.change("api", "s1 state", "drain", "ready", "");
    SERVERS.commit();
    assertThat(run("clear haproxy-server api --yes")).isEqualTo(ExitCode.OK);
    assertThat(err).isEqualTo("Cleared the server overrides of backend api.\n");
    assertCounts(3, 2);
  }

  @Test
  void restoreLeavesOverridesAloneUnlessTheirKindIsIncluded() throws Exception {
    Path file = dir.resolve("saved");
    assertThat(run("snapshot save " + file)).isEqualTo(ExitCode.OK);
    run("snapshot show " + file);
    assertThat(out)
        .startsWith("3 server overrides, 3 map overrides")
        .contains("\nhaproxy-server web ")
        .doesNotContain("0 recent");
    run("overrides reset web/s1 deny.acl --yes");
    SERVERS.change("api", "s1 state", "drain", "ready", "");
    SERVERS.commit();
    run("overrides list --reveal");
    String live = out;

    assertThat(run("snapshot restore --yes " + file)).isEqualTo(ExitCode.OK);
    assertThat(err)
        .contains("newer than the file: 0\n", "their kind: 6\n")
        .doesNotContain("server overrides", "map overrides");
    run("overrides list --reveal");
    assertThat(out).isEqualTo(live);
    run("history --limit 1 token");
    assertThat(out).contains("put").doesNotContain("restored");

    assertThat(run("-o json snapshot restore --yes --include haproxy-server " + file))
        .isEqualTo(ExitCode.OK);
    assertThat(out).contains("\"kept\":0", "\"skipped\":3");
    assertThat(node.table().counts()).doesNotContainKey(new Scope(Kind.HAPROXY_SERVER, "api"));
    assertCounts(3, 2);
    assertThat(run("snapshot restore --yes --include haproxy-map,haproxy-server " + file))
        .isEqualTo(ExitCode.OK);
    assertCounts(3, 3);
    assertThat(run("snapshot restore --yes --include http " + file)).isEqualTo(ExitCode.USAGE);
  }

  @Test
  void newClusterStartsWithAllOverridesOfTheFile() throws Exception {
    ByteArrayOutputStream file = new ByteArrayOutputStream();
    var unused = node.save(file, key -> false);
    ByteArrayOutputStream snapshot = new ByteArrayOutputStream();
    StateBackup.convertToSnapshot(
        new SavedTableReader(new ByteArrayInputStream(file.toByteArray())), snapshot);
    SessionTable table = new SessionTable();
    table.readSnapshot(new ByteArrayInputStream(snapshot.toByteArray()));
    assertThat(table.counts()).hasSize(4).isEqualTo(node.table().counts());
  }

  private static void assertCounts(int servers, int maps) {
    assertThat(List.of(Kind.HAPROXY_SERVER, Kind.HAPROXY_MAP, Kind.HTTP))
        .map(node.table()::count)
        .containsExactly(servers, maps, 1);
  }

  private static ObjectNode request(String verb) {
    return JsonNodeFactory.instance.objectNode().put("verb", verb);
  }

  private static RecordingReply sendWithoutSecrets(ObjectNode request) throws IOException {
    RecordingReply reply =
        new RecordingReply(new ControlClientCredentials("operator", ControlAccessRole.GROUP));
    dispatcher.dispatch(request, reply);
    return reply;
  }

  private int run(String command) {
    ByteArrayOutputStream stdout = new ByteArrayOutputStream();
    ByteArrayOutputStream stderr = new ByteArrayOutputStream();
    int exit =
        Main.run(
            new PrintStream(stdout, true, UTF_8),
            new PrintStream(stderr, true, UTF_8),
            ("--socket " + dir.resolve("s") + " " + command).split(" "));
    out = stdout.toString(UTF_8);
    err = stderr.toString(UTF_8);
    return exit;
  }

  @Test
  void helpNamesEveryKindOfOverrides() {
    List<String> kinds = Stream.of(Kind.values()).filter(Kind::isOverride).map(Kind::word).toList();
    for (String command :
        List.of("clear", "count", "purge", "show", "start", "stop", "write", "snapshot restore")) {
      assertThat(run(command + " --help")).isEqualTo(ExitCode.OK);
      assertThat(out).as(command).contains(kinds).doesNotContain("${", "null");
    }
  }
}
