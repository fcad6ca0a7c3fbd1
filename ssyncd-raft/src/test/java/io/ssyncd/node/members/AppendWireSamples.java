package io.ssyncd.node.members;

import static org.assertj.core.api.Assertions.assertThat;

import io.atomix.protocols.raft.protocol.AppendRequest;
import io.atomix.protocols.raft.protocol.AppendResponse;
import io.atomix.protocols.raft.protocol.RaftResponse;
import io.atomix.utils.serializer.Serializer;
import io.ssyncd.log.atomix.codec.FlushedAppend;
import io.ssyncd.log.atomix.codec.WireFormat;
import io.ssyncd.session.Bytes;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** The part of {@code WireSamples} that covers flushed appends. The samples must not change. */
final class AppendWireSamples {
  private AppendWireSamples() {}

  /** Returns the encodings in hexadecimal, and checks that each decodes to its sample's type. */
  static Map<String, String> encodings() {
    Map<String, Object> samples =
        Map.of(
            "flushed-request",
            new FlushedAppend.Request(new AppendRequest(1, "lb1", 2, 3, List.of(), 4)),
            "flushed-response",
            new FlushedAppend.Response(
                new AppendResponse(RaftResponse.Status.OK, null, 5, true, 6)));
    Serializer format = WireFormat.serializer();
    Map<String, String> encodings = new TreeMap<>();
    samples.forEach(
        (name, sample) -> {
          byte[] bytes = format.encode(sample);
          assertThat(format.<Object>decode(bytes)).hasSameClassAs(sample);
          encodings.put(name, Bytes.of(bytes).hex());
        });
    return encodings;
  }
}
