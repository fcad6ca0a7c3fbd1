package io.ssyncd.data.cluster;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.data.DatasetReplicationConfig;
import io.ssyncd.data.SnapshotRetention;
import io.ssyncd.data.stream.DataPort;
import io.ssyncd.log.LogConfig;
import io.ssyncd.node.ClusterLink;
import java.io.OutputStream;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class DatasetRequestHandlerTest {
  /** The handler has no datasets, so an admitted request fails with "not configured". */
  @ParameterizedTest
  @CsvSource({
    "aaaa, aaaa, not configured",
    "'', '', not configured",
    "aaaa, bbbb, different clusters",
    "aaaa, '', different clusters",
    "'', bbbb, different clusters"
  })
  @Tag("datasets")
  void admitsOnlyMembersOfTheSameHistory(String own, String requester, String expected) {
    byte[] request =
        DatasetCodec.encodeWithFormatByte(
            out -> {
              int flag = requester.isEmpty() ? 0 : RemoteDatasetClient.WITH_IDENTITY;
              out.writeByte(RemoteDatasetClient.SNAPSHOT | flag);
              out.writeUTF("www");
              if (flag != 0) {
                out.writeUTF(requester);
              }
            });
    DatasetRequestHandler handler = new DatasetRequestHandler(gateway(own), Map.of());

    assertThatThrownBy(() -> handler.handle("lb2", request, OutputStream.nullOutputStream()))
        .hasMessageContaining(expected);
  }

  private static DatasetClusterGateway gateway(String identity) {
    Map<String, Object> resultsByMethod =
        Map.of(
            "members", List.of(new ClusterLink.Member("lb2", false, false, true, false)),
            "clusterIdentity", Optional.of(identity).filter(text -> !text.isEmpty()));
    ClusterLink link =
        (ClusterLink)
            Proxy.newProxyInstance(
                ClusterLink.class.getClassLoader(),
                new Class<?>[] {ClusterLink.class},
                (proxy, method, arguments) -> resultsByMethod.get(method.getName()));
    Duration minute = Duration.ofMinutes(1);
    return new DatasetClusterGateway(
        new DatasetReplicationConfig(
            7778, minute, new SnapshotRetention(0, 1, 0, 0), minute, 0, 0, 1, List.of()),
        "lb1",
        new DataPort(
            7778,
            new LogConfig(
                "lb1",
                Path.of("unused"),
                "ssyncd",
                new TreeMap<>(
                    Map.of("lb1", new LogConfig.MemberAddress("127.0.0.1", 7777, false))))),
        link,
        new DatasetCatalogueTable(() -> 0));
  }
}
