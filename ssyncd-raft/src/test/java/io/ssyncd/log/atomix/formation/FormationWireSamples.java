package io.ssyncd.log.atomix.formation;

import static org.assertj.core.api.Assertions.assertThat;

import io.atomix.protocols.raft.cluster.RaftMember;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.atomix.codec.LastLogPosition;
import io.ssyncd.log.atomix.peers.PeerProbeMessage;
import io.ssyncd.log.atomix.roster.ClusterIdentity;
import io.ssyncd.log.atomix.roster.ClusterStateResponse;
import io.ssyncd.log.atomix.roster.FormationVote;
import io.ssyncd.log.atomix.roster.MemberList;
import io.ssyncd.log.atomix.roster.MemberListChange;
import io.ssyncd.log.atomix.roster.VotingRestrictionAfterLogLoss;
import io.ssyncd.session.Bytes;
import java.nio.ByteBuffer;
import java.util.HexFormat;
import java.util.Map;
import java.util.TreeMap;

/**
 * The part of {@code WireSamples} that covers the cluster identity. The samples must not change.
 */
public final class FormationWireSamples {
  private static final ClusterIdentity IDENTITY =
      new ClusterIdentity(1, 2, 3, Map.of("lb1", 4L, "lb2", 5L), 6, 7);

  private FormationWireSamples() {}

  /** Returns the identity's text and its log entry, in hexadecimal. */
  public static Map<String, String> storedEncodings() {
    MemberListChange adoption = new MemberListChange.AdoptIdentity(IDENTITY);
    assertThat(MemberListChange.decode(adoption.encode())).isEqualTo(adoption);
    return new TreeMap<>(
        Map.of(
            "identity-text",
            IDENTITY.text(),
            "identity-adoption",
            Bytes.of(adoption.encode()).hex()));
  }

  /** Returns the messages in hexadecimal, and checks that each decodes to its sample. */
  public static Map<String, String> encodings() {
    StateRequest request = new StateRequest(8, IDENTITY);
    ClusterStateResponse cluster =
        new ClusterStateResponse(
            true,
            9,
            new LastLogPosition(10, 11),
            new ClusterStateResponse.RaftConfiguration(
                12, 13, 14, Map.of("lb1", RaftMember.Type.ACTIVE)),
            new MemberList(
                15,
                new TreeMap<>(
                    Map.of("lb1", new LogConfig.MemberAddress("10.0.0.1", 7777, false)))));
    PeerState state =
        new PeerState(
            16,
            IDENTITY,
            new FormationVote(17, 18, IDENTITY),
            19,
            new LastLogPosition(20, 21),
            cluster);
    PeerProbeMessage heartbeat = new PeerProbeMessage(22, 23, 24, new byte[] {25});
    assertThat(StateRequest.decode(request.encode())).isEqualTo(request);
    assertThat(PeerState.decode(state.encode())).isEqualTo(state);
    assertThat(PeerProbeMessage.decode(heartbeat.encode()).encode()).isEqualTo(heartbeat.encode());

    HexFormat hex = HexFormat.of();
    Map<String, String> encodings = new TreeMap<>();
    encodings.put("state-subject", Bytes.utf8(StateRequest.SUBJECT).hex());
    encodings.put("state-query", hex.formatHex(StateRequest.QUERY.encode()));
    encodings.put("state-request", hex.formatHex(request.encode()));
    encodings.put("state-response", hex.formatHex(state.encode()));
    encodings.put("peer-probe", hex.formatHex(heartbeat.encode()));
    return encodings;
  }

  /** Returns the position by which a member tells its peers that it was rolled back. */
  public static Map<String, String> rollbackEncodings() {
    LastLogPosition unknown = VotingRestrictionAfterLogLoss.UNKNOWN_TARGET;
    return Map.of("rolled-back-target", Bytes.of(write(unknown)).hex());
  }

  private static byte[] write(LastLogPosition position) {
    return ByteBuffer.allocate(2 * Long.BYTES)
        .putLong(position.term())
        .putLong(position.index())
        .array();
  }
}
