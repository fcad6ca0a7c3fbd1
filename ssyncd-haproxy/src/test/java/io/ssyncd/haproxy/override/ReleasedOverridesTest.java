package io.ssyncd.haproxy.override;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.haproxy.override.BalancerSurvey.Outcome;
import io.ssyncd.log.io.FieldReader;
import io.ssyncd.log.io.FieldWriter;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Kind;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.OpaqueRecord;
import io.ssyncd.session.Scope;
import io.ssyncd.testkit.release.EarlierReleases;
import io.ssyncd.testkit.release.RecordedBytes;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * This build exchanges overrides and their proposals with earlier releases. The samples must not
 * change.
 */
class ReleasedOverridesTest {
  private static final String FILE = "overrides.txt";
  private static final long AT_MS = 1_795_230_816_000L;
  private static final List<String> TYPES = List.of("CHANGE", "DELETE", "APPLIES", "SUPERSEDED");
  private static final Scope MAP = new Scope(Kind.HAPROXY_MAP, "/etc/haproxy/routes.map");
  private static final String TARGET = "10.1.0.11:8080";
  private static final Occurrence.Anchor SPARE = new Occurrence.Anchor("10.1.0.11", 0, 0);
  private static final DeploymentGoal GOAL =
      new DeploymentGoal("shop", "web1", TARGET, "drain", /* idle= */ true);
  private static final OverrideRecord OVERRIDE =
      new OverrideRecord(
              MAP,
              "/shop",
              "lb1",
              AT_MS,
              List.of(
                  new Occurrence(
                      "new",
                      new Occurrence.Anchor("/a", 1, 2),
                      new Occurrence.Anchor("/b", 3, 4),
                      5,
                      6),
                  new Occurrence("maint", SPARE, Occurrence.Anchor.NONE, 0, Occurrence.IN_FILE)),
              List.of("configured"),
              List.of(),
              List.of("lb3"),
              null)
          .alsoReplacing(OverrideRecord.hash(List.of("configured on lb2")));

  /** Records the baseline in the given directory, for {@code scripts/record-baseline}. */
  public static void main(String[] args) throws Exception {
    RecordedBytes.write(Path.of(args[0], FILE), encodeSamples());
  }

  @ParameterizedTest
  @MethodSource(EarlierReleases.SINCE_1_2_0)
  void sendsTheSameBytes(String release) throws IOException {
    assertThat(encodeSamples()).containsAllEntriesOf(RecordedBytes.read(release, FILE));
  }

  @ParameterizedTest
  @MethodSource(EarlierReleases.SINCE_1_2_0)
  void decodesOverrides(String release) throws IOException {
    Map<String, Bytes> recorded = RecordedBytes.read(release, FILE);
    OpaqueKey key = new OpaqueKey(MAP, recorded.get("key"));
    assertThat(OverrideRecord.of(new OpaqueRecord(key, AT_MS, recorded.get("override"))))
        .isEqualTo(OVERRIDE);
  }

  @ParameterizedTest
  @MethodSource("io.ssyncd.testkit.release.EarlierReleases#releasesSince130")
  void decodesProposals(String release) throws IOException {
    Map<String, Bytes> recorded = RecordedBytes.read(release, FILE);
    OpaqueKey key = new OpaqueKey(MAP, recorded.get("key"));
    for (String type : TYPES) {
      assertThat(Proposal.of(new OpaqueRecord(key, AT_MS, recorded.get("proposal-" + type))))
          .isEqualTo(proposal(type));
    }
  }

  @ParameterizedTest
  @MethodSource("io.ssyncd.testkit.release.EarlierReleases#releasesSince130")
  void decodesTheServerOfAnOverride(String release) throws IOException {
    Bytes value = RecordedBytes.read(release, FILE).get("server-override");
    OverrideRecord override =
        OverrideRecord.of(new OpaqueRecord(serverOverride().toRecord().key(), AT_MS, value));
    assertThat(override).isEqualTo(serverOverride());
    assertThat(override.target()).isEqualTo(TARGET);
  }

  @ParameterizedTest
  @MethodSource("io.ssyncd.testkit.release.EarlierReleases#releasesSince130")
  void decodesTheMessagesOfOverridesWait(String release) throws IOException {
    Map<String, Bytes> recorded = RecordedBytes.read(release, FILE);
    assertThat(DeploymentGoal.decode(new FieldReader("the data", recorded.get("goal").toArray())))
        .isEqualTo(GOAL);
    FieldReader outcomes = new FieldReader("the data", recorded.get("outcomes").toArray());
    assertThat(outcomes.readAll(outcomes::readUtf8))
        .allSatisfy(name -> assertThat(Outcome.valueOf(name)).hasToString(name))
        .isNotEmpty();
  }

  /** Release 1.3.0 has further facts about the server in the position and in alsoReplaces. */
  private static OverrideRecord serverOverride() {
    Occurrence stamped =
        new Occurrence(
            "maint", SPARE, new Occurrence.Anchor(TARGET, (int) AT_MS, 1), 9, Occurrence.IN_FILE);
    return new OverrideRecord(
        new Scope(Kind.HAPROXY_SERVER, "shop"),
        "web1 state",
        "lb1",
        AT_MS,
        List.of(stamped),
        List.of("ready"),
        List.of(0L),
        List.of(),
        null);
  }

  private static Proposal proposal(String type) {
    return new Proposal(Proposal.Type.valueOf(type), "lb2", OVERRIDE);
  }

  private static Map<String, Bytes> encodeSamples() {
    Map<String, Bytes> samples = new TreeMap<>();
    samples.put("key", OVERRIDE.toRecord().key().key());
    samples.put("key-hashed", OverrideRecord.recordKey(MAP, "k".repeat(5000)).key());
    samples.put("override", OVERRIDE.toRecord().value());
    TYPES.forEach(type -> samples.put("proposal-" + type, proposal(type).toRecord().value()));
    samples.put("server-override", serverOverride().toRecord().value());
    samples.put("goal", Bytes.of(GOAL.encode(new FieldWriter()).toByteArray()));
    FieldWriter outcomes = new FieldWriter();
    outcomes.writeAll(
        Stream.of(Outcome.REACHED, Outcome.PENDING, Outcome.UNKNOWN).map(Enum::name).toList(),
        outcomes::writeUtf8);
    samples.put("outcomes", Bytes.of(outcomes.toByteArray()));
    return samples;
  }
}
