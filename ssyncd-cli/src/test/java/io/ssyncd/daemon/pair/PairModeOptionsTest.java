package io.ssyncd.daemon.pair;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogConfig.MemberAddress;
import io.ssyncd.node.Warning;
import io.ssyncd.node.internal.Identity;
import io.ssyncd.session.Feed;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.ParameterException;

class PairModeOptionsTest {
  @TempDir Path dir;

  @Command(name = "test")
  private static final class Program {
    @Mixin private PairModeOptions pair = new PairModeOptions();
  }

  private static PairModeOptions options(String... args) {
    Program program = new Program();
    var unused = new CommandLine(program).parseArgs(args);
    return program.pair;
  }

  private PairModeOptions pair(String... args) {
    String[] all = new String[args.length + 4];
    System.arraycopy(args, 0, all, 0, args.length);
    all[args.length] = "--data-dir";
    all[args.length + 1] = dir.resolve("data").toString();
    all[args.length + 2] = "--socket";
    all[args.length + 3] = dir.resolve("s.sock").toString();
    PairModeOptions options = options(all);
    assertThat(options.isPairModeRequested()).isTrue();
    return options;
  }

  private Path key() throws Exception {
    Path file = Files.writeString(dir.resolve("key"), "k".repeat(40));
    return Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-------"));
  }

  @ParameterizedTest
  @CsvSource({
    "-M -B -a 127.0.0.1, -M cannot be combined with -B",
    "-p 9999, (-M or -B)",
    "-a 10.0.0.1, (-M or -B)",
    "--insecure, (-M or -B)",
    "--key-file k, (-M or -B)",
    "-M -p 0, 1 and 65535",
    "-M -p 70000, 1 and 65535",
    "-M --insecure --key-file k, combined with --insecure",
    "-M --bind x:y:z:0, --bind",
    "-M --pound-config /etc/x.cfg, farm's name",
  })
  void invalidFlagCombinationsAreUsageErrors(String line, String text) {
    assertThatExceptionOfType(ParameterException.class)
        .isThrownBy(() -> options(line.split(" ")).isPairModeRequested())
        .withMessageContaining(text);
  }

  @Test
  void pairModeIsOffWithoutPairFlags() {
    assertThat(options().isPairModeRequested()).isFalse();
  }

  @Test
  void backupRequiresMasterAddress() {
    assertThatExceptionOfType(ParameterException.class)
        .isThrownBy(() -> PairModeMemberConfig.of(pair("-B")))
        .withMessageContaining("-B requires -a");
  }

  @Test
  void nonLoopbackAddressRequiresKeyFileOrInsecureFlag() throws Exception {
    assertThatExceptionOfType(PairModeStartupException.class)
        .isThrownBy(() -> PairModeMemberConfig.of(pair("-M", "-p", "9999")))
        .withMessageContaining("--key-file")
        .withMessageContaining("0.0.0.0:9999")
        .satisfies(e -> assertThat(e.exitCode()).isEqualTo(ExitCode.CONFIGURATION));
    assertThatExceptionOfType(PairModeStartupException.class)
        .isThrownBy(() -> PairModeMemberConfig.of(pair("-M", "--bind", "10.1.2.3")))
        .withMessageContaining("--insecure");
    assertThat(PairModeMemberConfig.of(pair("-M", "--key-file", key().toString())).key())
        .isPresent();
    assertThat(PairModeMemberConfig.of(pair("-M", "--insecure")).key()).isEmpty();
    assertThat(PairModeMemberConfig.of(pair("-B", "-a", "127.0.0.1", "--bind", "127.0.0.2")).key())
        .isEmpty();
  }

  @Test
  void rejectsWorldReadableKeyFile() throws Exception {
    Path open = key();
    var unused = Files.setPosixFilePermissions(open, PosixFilePermissions.fromString("rw-r--r--"));
    assertThatExceptionOfType(PairModeStartupException.class)
        .isThrownBy(() -> PairModeMemberConfig.of(pair("-M", "--key-file", open.toString())))
        .withMessageContaining("chmod 600");
  }

  @Test
  void backupDerivesItsListenAddressFromRouteToMaster() throws Exception {
    PairModeMemberConfig node =
        PairModeMemberConfig.of(pair("-B", "-a", "127.9.9.9", "-p", "9998"));
    assertThat(node.ownAddress()).isEqualTo(new MemberAddress("127.0.0.1", 9998, false));
    assertThat(node.master()).contains(new MemberAddress("127.9.9.9", 9998, false));
  }

  @Test
  void rejectsBackupWithSameAddressAsMaster() {
    assertThatExceptionOfType(PairModeStartupException.class)
        .isThrownBy(() -> PairModeMemberConfig.of(pair("-B", "-a", "127.0.0.1")))
        .withMessageContaining("--bind 127.0.0.2");
  }

  @Test
  void masterWithoutPeerListensOnAllAddressesAndWarns() throws Exception {
    PairModeMemberConfig node = PairModeMemberConfig.of(pair("-M", "--insecure", "-p", "9999"));
    assertThat(node.ownAddress()).isEqualTo(new MemberAddress("0.0.0.0", 9999, false));
    Settings settings = node.saveAndJoinCluster(new Identity("pair-1", "lb1"), new TreeMap<>());
    assertThat(settings.warnings())
        .extracting(Warning::code)
        .containsExactly("plain-text", "no-key", "all-addresses");
    assertThat(settings.node().feeds())
        .as("start recent starts it, as ever")
        .doesNotContain(Feed.RECENT);
    assertThat(settings.node().log().pairing()).isPresent();
  }

  /**
   * Existing promotion scripts run only {@code ssyncd -d -M -p 9999}, so the other options must
   * come from the previous start.
   */
  @Test
  void reusesSavedOptionsAtNextStart() throws Exception {
    PairModeMemberConfig first =
        PairModeMemberConfig.of(
            pair("-B", "-a", "127.0.0.7", "-p", "9999", "--key-file", key().toString()));
    first.savedOptions().write(dir.resolve("data"));

    PairModeMemberConfig next = PairModeMemberConfig.of(pair("-M", "-p", "9999"));
    assertThat(next.key()).isPresent();
    assertThat(PairModeMemberConfig.of(pair("-B")).master())
        .contains(new MemberAddress("127.0.0.7", 9999, false));
    assertThat(next.savedOptions().keyFile()).contains(dir.resolve("key"));
  }

  @Test
  void readsBackSavedOptionsUnlessFileIsCorrupt() throws Exception {
    TreeMap<String, MemberAddress> members = new TreeMap<>();
    members.put("lb.1", new MemberAddress("::1", 7777, false));
    members.put("lb2", new MemberAddress("10.0.0.2", 9999, false));
    SavedPairModeOptions all =
        new SavedPairModeOptions(
            Optional.of("10.0.0.1:9999"),
            Optional.of("10.0.0.2"),
            Optional.of(Path.of("/etc/ssyncd/a \"key\"")),
            false,
            Optional.of("/etc/pound/%s.cfg"),
            Optional.of(Path.of("/tmp")),
            members,
            List.of("cluster = pair-1, member = lb2"));
    all.write(dir);
    assertThat(SavedPairModeOptions.read(dir)).isEqualTo(all);
    Files.writeString(dir.resolve("pair"), "members { a = [");
    assertThatExceptionOfType(PairModeStartupException.class)
        .isThrownBy(() -> SavedPairModeOptions.read(dir))
        .withMessageContaining(dir.resolve("pair").toString());
  }

  /** Starts a master up to the point at which it would open its data directory. */
  private Identity prepareMaster() throws Exception {
    LogConfig log =
        PairModeStartup.prepareToCreateOrJoinCluster(pair("-M", "--bind", "127.0.0.1"), () -> {})
            .orElseThrow()
            .node()
            .log();
    return new Identity(log.cluster(), log.member());
  }

  private void assertRefused(Path file, byte[] damaged) throws Exception {
    Files.write(file, damaged);
    assertThatExceptionOfType(PairModeStartupException.class)
        .as(new String(damaged, StandardCharsets.ISO_8859_1))
        .isThrownBy(() -> PairModeMemberConfig.of(pair("-M")))
        .withMessageContaining(file.toString());
  }

  @ParameterizedTest
  @CsvSource({"pair", "identity"})
  void refusesAFileThatIsAlteredOrTruncated(String name) throws Exception {
    prepareMaster().write(dir.resolve("data"));
    Path file = dir.resolve("data").resolve(name);
    byte[] intact = Files.readAllBytes(file);
    // The identity means the same without its last line feed.
    for (int at = 0; at < intact.length - 1; at++) {
      byte[] flipped = intact.clone();
      flipped[at] ^= (byte) (1 << (at % 8));
      assertRefused(file, flipped);
      assertRefused(file, Arrays.copyOf(intact, at));
    }
  }

  @Test
  void startsAgainAfterAPromotionThatEndedBeforeItStoredTheNewNames() throws Exception {
    Identity old = prepareMaster();
    old.write(dir.resolve("data"));
    assertThat(prepareMaster()).isNotEqualTo(old);

    assertThat(PairModeMemberConfig.of(pair("-M")).identity()).contains(old);
  }

  @Test
  void startsAgainAfterTheOperatorDeletedDamagedOptions() throws Exception {
    Identity stored = prepareMaster();
    stored.write(dir.resolve("data"));
    Files.delete(dir.resolve("data/pair"));

    assertThat(prepareMaster().member()).isEqualTo(stored.member());
  }

  @ParameterizedTest
  @CsvSource({
    "'# how ssyncd was started here; ssyncd writes this'",
    "'# Saved options of pair mode. ssyncd overwrites this file.'"
  })
  void opensTheFilesOfEarlierReleasesAndProtectsThemFromThenOn(String header) throws Exception {
    Path data = Files.createDirectories(dir.resolve("data"));
    Files.writeString(data.resolve("pair"), header + "\npound-sockets = \"/run\"\n");
    Files.writeString(data.resolve("identity"), "cluster = pair-1\nmember = lb1\n");

    assertThat(prepareMaster().member()).isEqualTo("lb1");

    assertThat(SavedPairModeOptions.read(data).poundSockets()).contains(Path.of("/run"));
    assertRefused(
        data.resolve("identity"),
        "cluster = pair-1\nmember = lb3\n".getBytes(StandardCharsets.UTF_8));
  }

  /**
   * A mistaken -M flag could otherwise turn a member of a three-member cluster into a single-member
   * cluster.
   */
  @Test
  void pairModeRefusesDataDirectoryOfAnotherCluster() throws Exception {
    Path data = Files.createDirectories(dir.resolve("data"));
    Files.writeString(data.resolve("identity"), "cluster = prod\nmember = lb1\n");
    assertThatExceptionOfType(PairModeStartupException.class)
        .isThrownBy(() -> PairModeMemberConfig.of(pair("-M", "--insecure")))
        .withMessageContainingAll("lb1", "prod", "--data-dir")
        .satisfies(refused -> assertThat(refused.exitCode()).isEqualTo(ExitCode.CONFIGURATION));
  }
}
