package io.ssyncd.node.members;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.log.Entry;
import io.ssyncd.log.EntryCodec;
import io.ssyncd.table.SessionTable;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * During a rolling upgrade two releases form one cluster. This build must therefore decode what
 * each release encoded, encode the same bytes, and compute the same digests.
 */
class ReleasedBytesTest {
  /**
   * The first release's member status message ends with this configuration digest field, which
   * later releases ignore.
   */
  private static final String OLD_CONFIGURATION_FIELD = "05" + "0005" + "02" + "6631" + "6162";

  /**
   * The same list as the testkit's {@code EarlierReleases.allVersions()}, which this module cannot
   * depend on.
   */
  static List<String> releases() {
    return List.of(WireSamples.FIRST_RELEASE, "1.0.0", "1.1.0", "1.2.0", "1.3.0");
  }

  private static Properties recorded(String release) throws IOException {
    Properties recorded = new Properties();
    try (InputStream file =
        ReleasedBytesTest.class.getResourceAsStream("/released/" + release + "/bytes.txt")) {
      recorded.load(file);
    }
    return recorded;
  }

  private static byte[] bytes(String release, String name) throws IOException {
    return HexFormat.of().parseHex(recorded(release).getProperty(name));
  }

  @ParameterizedTest
  @MethodSource("releases")
  void encodingsAndDigestsMatchThoseOfEarlierReleases(String release) throws Exception {
    Map<String, String> encodings = new WireSamples(release).encodings();
    if (release.equals(WireSamples.FIRST_RELEASE)) {
      encodings.merge("notice", OLD_CONFIGURATION_FIELD, String::concat);
    }
    assertThat(recorded(release)).containsExactlyInAnyOrderEntriesOf(encodings);
  }

  @ParameterizedTest
  @MethodSource("releases")
  void decodesLogEntriesOfEarlierReleases(String release) throws Exception {
    for (Map.Entry<String, Entry> sample : new WireSamples(release).entries().entrySet()) {
      assertThat(EntryCodec.decode(bytes(release, sample.getKey())))
          .as(sample.getKey())
          .isEqualTo(sample.getValue());
    }
  }

  @ParameterizedTest
  @MethodSource("releases")
  void decodesMemberStatusMessagesOfEarlierReleases(String release) throws Exception {
    for (Map.Entry<String, MemberStatusMessage> sample :
        new WireSamples(release).notices().entrySet()) {
      assertThat(MemberStatusCodec.decode(bytes(release, sample.getKey())))
          .as(sample.getKey())
          .isEqualTo(sample.getValue());
    }
  }

  @ParameterizedTest
  @MethodSource("releases")
  void readsSnapshotWrittenByEarlierRelease(String release) throws Exception {
    SessionTable table = WireSamples.emptyTable();
    table.readSnapshot(new ByteArrayInputStream(bytes(release, "snapshot")));
    assertThat(table.digest()).isEqualTo(recorded(release).getProperty("digest"));
    assertThat(table.get(WireSamples.http("abc").key())).isEqualTo(WireSamples.http("abc"));
    assertThat(WireSamples.snapshot(table)).isEqualTo(bytes(release, "snapshot"));
  }
}
