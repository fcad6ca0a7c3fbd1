package io.ssyncd.node.members;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.node.ClusterLink;
import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.NodeState;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.service.ClusterServiceRegistry;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Scope;
import io.ssyncd.table.state.MarkedScopes;
import java.util.Arrays;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class MemberStatusCodecTest {
  private static MemberStatusMessage statusMessage(int farms) {
    TreeMap<String, String> configurations = new TreeMap<>();
    for (int i = 0; i < farms; i++) {
      configurations.put("farm-ä-" + i, "0123456789abcdef".repeat(4));
    }
    Map<String, Readiness> problems = new TreeMap<>();
    for (int i = 0; i < Math.min(farms, 40); i++) {
      problems.put("http farm-ä-" + i, Readiness.unavailable("not started"));
    }
    return StatusMessages.of(
        1L << 40,
        NodeState.VERIFIED,
        true,
        true,
        1_700_000_000_000L,
        MemberReadiness.of(problems),
        configurations,
        farms,
        sampleDigest(farms),
        Set.of(1, 127),
        new TreeMap<>(Map.of("f1", Bytes.of((byte) 1, (byte) -1), "f2", Bytes.EMPTY)),
        new TreeMap<>(Map.of(200, Bytes.utf8("its own"))));
  }

  private static MemberStatusMessage.StateDigest sampleDigest(int farms) {
    TreeMap<Scope, MarkedScopes.Marked> scopes = new TreeMap<>();
    for (int i = 0; i < Math.min(farms, 40); i++) {
      scopes.put(Scope.farm("farm-ä-" + i), new MarkedScopes.Marked(i, "9f00000000000001"));
    }
    return new MemberStatusMessage.StateDigest(77, "ff00000000000001", true, scopes);
  }

  @Test
  void truncatesOversizedListOfTableDigests() {
    TreeMap<Scope, MarkedScopes.Marked> scopes = new TreeMap<>();
    for (int i = 0; i < 1_000; i++) {
      scopes.put(Scope.table("T" + i), new MarkedScopes.Marked(i, "9f00000000000001"));
    }
    MemberStatusMessage many =
        StatusMessages.of(
            1,
            NodeState.FOLLOWER,
            false,
            false,
            1,
            MemberReadiness.of(Map.of()),
            new TreeMap<>(),
            0,
            new MemberStatusMessage.StateDigest(7, "00000000000000ff", true, scopes),
            Set.of(),
            new TreeMap<>(),
            new TreeMap<>());
    MemberStatusMessage.StateDigest read =
        MemberStatusCodec.decode(MemberStatusCodec.encode(many)).stateDigest();
    assertThat(read.listsAllScopes()).isFalse();
    assertThat(read.index()).isEqualTo(7);
    assertThat(read.digest()).isEqualTo("00000000000000ff");
    assertThat(read.scopes()).hasSizeBetween(50, 200);
    assertThat(scopes.entrySet()).containsAll(read.scopes().entrySet());
  }

  @Test
  void statusMessageSurvivesEncodingAndDecoding() {
    assertThat(MemberStatusCodec.decode(MemberStatusCodec.encode(statusMessage(3))))
        .isEqualTo(statusMessage(3));
  }

  @Test
  void omitsFarmConfigurationsThatExceedMessageSize() {
    byte[] bytes = MemberStatusCodec.encode(statusMessage(1_000));
    assertThat(bytes.length).isLessThanOrEqualTo(ReplicatedLog.MAX_NOTICE_BYTES);
    assertThat(MemberStatusCodec.decode(bytes).configurations().size()).isBetween(50, 200);
    assertThat(MemberStatusCodec.decode(bytes).readiness())
        .isEqualTo(statusMessage(1_000).readiness());
  }

  @Test
  void ignoresUnknownFieldsAndStatesOfANewerRelease() {
    byte[] known = MemberStatusCodec.encode(statusMessage(1));
    byte[] more = Arrays.copyOf(known, known.length + 5);
    more[known.length] = (byte) 200;
    more[known.length + 2] = 2;
    assertThat(MemberStatusCodec.decode(more)).isEqualTo(statusMessage(1));
    byte[] strange = known.clone();
    strange[1 + 3 + 8 + 3] = 'X';
    assertThat(MemberStatusCodec.decode(strange).state()).isEqualTo(NodeState.FOLLOWER);
  }

  @Test
  void memberWhoseProblemsDisplacedItsReadinessCountsAsUnavailable() {
    byte[] onlyAFarmProblem = {1, 6, 0, 3, 0, 'f', '1'};
    assertThat(MemberStatusCodec.decode(onlyAFarmProblem).readiness().worstProblemState())
        .isEqualTo(Readiness.State.NOT_READY);
  }

  @Test
  void readinessAndClockFitBesideTheLargestServiceMessages() {
    Map<String, Readiness> problems = new TreeMap<>();
    for (int i = 0; i < 1_000; i++) {
      problems.put("http " + i + "f".repeat(i % 250), Readiness.unavailable("x".repeat(300)));
    }
    TreeMap<Integer, Bytes> services = new TreeMap<>();
    for (int i = 0; i < ClusterServiceRegistry.MAX_SERVICES; i++) {
      services.put(200 + i, Bytes.of(new byte[ClusterLink.MAX_NOTICE_BYTES]));
    }
    MemberStatusMessage full =
        StatusMessages.of(
            1,
            NodeState.FOLLOWER,
            false,
            false,
            1,
            MemberReadiness.of(problems),
            statusMessage(1_000).configurations(),
            1,
            sampleDigest(40),
            IntStream.range(0, 256).boxed().collect(Collectors.toSet()),
            new TreeMap<>(),
            services);

    assertThat(StatusMessages.fieldsOf(MemberStatusCodec.encode(full)))
        .containsKeys(StatusMessages.READINESS, StatusMessages.STICK_CLOCK);
  }

  @Test
  void decodesTheRecordFormatsThatAMemberSupports() {
    byte[] labels = {1, 12, 0, 1, 1};
    assertThat(MemberStatusCodec.decode(labels).supportedFormats()).containsExactly(1);
    byte[] more = {1, 12, 0, 3, 7, 1, (byte) 200};
    assertThat(MemberStatusCodec.decode(more).supportedFormats()).containsExactly(1, 7, 200);
  }

  @Test
  void decodingCorruptBytesNeverThrows() {
    assertThat(MemberStatusCodec.decode(null)).isNull();
    assertThat(MemberStatusCodec.decode(new byte[0])).isNull();
    assertThat(MemberStatusCodec.decode(new byte[] {9, 1, 2})).isNull();
    SplittableRandom random = new SplittableRandom(Long.getLong("ssyncd.seed", System.nanoTime()));
    byte[] known = MemberStatusCodec.encode(statusMessage(3));
    for (int i = 0; i < 20_000; i++) {
      byte[] bytes = Arrays.copyOf(known, random.nextInt(known.length + 1));
      for (int j = random.nextInt(4); j > 0 && bytes.length > 0; j--) {
        bytes[random.nextInt(bytes.length)] = (byte) random.nextInt();
      }
      MemberStatusMessage unused = MemberStatusCodec.decode(bytes);
    }
  }

  @Test
  void encodesSoftwareVersionInSeparateOptionalField() {
    byte[] withRelease = {1, 17, 0, 4, 3, '1', '.', '1'};

    MemberStatusMessage read = MemberStatusCodec.decode(withRelease);

    assertThat(read.release()).isEqualTo("1.1");
    assertThat(MemberStatusCodec.decode(MemberStatusCodec.encode(read)).release()).isEqualTo("1.1");
  }
}
