package io.ssyncd.demo;

import io.ssyncd.log.Durability;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogRefusedException;
import io.ssyncd.log.atomix.AtomixLog;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.NodeState;
import io.ssyncd.node.SyncNode;
import io.ssyncd.pound.standin.Farm;
import io.ssyncd.pound.standin.PoundSimulator;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.sink.pound.PoundEndpoints;
import io.ssyncd.source.pound.PoundLinkConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;

/** One balancer in the demo: a cluster member with its own simulated Pound. */
record DemoNode(String name, PoundSimulator pound, AtomixLog log, SyncNode node)
    implements AutoCloseable {

  /** Starts a simulated Pound and the cluster member that replicates its sessions. */
  static DemoNode start(
      String name,
      SortedMap<String, LogConfig.MemberAddress> members,
      Farm farm,
      Path poundCfg,
      Path directory)
      throws IOException, LogRefusedException {
    Path sockets = Files.createDirectories(directory.resolve("pound"));
    PoundSimulator pound =
        PoundSimulator.start(farm, sockets, PoundSimulator.SimulatorOptions.DEFAULT);
    NodeConfig config = createConfig(name, members, Feed.farm(farm.name()), directory);
    AtomixLog log = new AtomixLog(config.log());
    PoundEndpoints endpoints =
        new PoundEndpoints(
            its -> PoundLinkConfig.of(its).withSocketDirectory(sockets),
            Map.of(farm.name(), poundCfg),
            "",
            Map.of(),
            Optional.empty());
    SyncNode node = new SyncNode(config, log, List.of(endpoints));

    try {
      node.start();
      return new DemoNode(name, pound, log, node);
    } catch (LogRefusedException e) {
      pound.close();
      throw e;
    }
  }

  static NodeConfig createConfig(
      String name, SortedMap<String, LogConfig.MemberAddress> members, Feed feed, Path directory) {
    LogConfig logConfig =
        new LogConfig(
                name,
                directory.resolve("log"),
                "demo",
                members,
                Duration.ofMillis(500),
                Duration.ofMillis(100),
                Durability.OS)
            .withPlainText();
    return new NodeConfig(directory, logConfig, List.of(feed));
  }

  boolean isLeaderReplicatingSessions() {
    return node.status().state() == NodeState.INGESTING;
  }

  int sessionCount() {
    return node.table().count(Kind.HTTP);
  }

  /** Simulates a host crash: stops the Raft log and Pound without notifying the other members. */
  void crash() {
    log.abort();
    pound.close();
  }

  @Override
  public void close() {
    node.close();
    pound.close();
  }
}
