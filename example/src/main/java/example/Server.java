package example;

import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogRefusedException;
import io.ssyncd.log.atomix.AtomixLog;
import io.ssyncd.node.EndpointFactory;
import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.NodeState;
import io.ssyncd.node.SyncNode;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;

/** A shop server with a member of the cluster in its own process. */
final class Server implements AutoCloseable {
  private final Carts carts = new Carts();
  private final String name;
  private final SyncNode node;

  /**
   * Starts the member, without waiting for the others.
   *
   * @param log the member list and this member's name
   * @throws LogRefusedException if the directory, the address or the certificate is unusable
   */
  Server(LogConfig log, Path directory) throws LogRefusedException {
    name = log.member();
    NodeConfig config =
        new NodeConfig(directory, log, List.of(Feed.CUSTOM))
            // Without this line a sink is written only when its node is elected.
            .withMaterialise(NodeConfig.Materialise.continuous(Set.of(Kind.CUSTOM)));
    EndpointFactory endpoints = EndpointFactory.of(new CartSource(carts), new CartSink(carts));
    node = SyncNode.create(config, AtomixLog::new, endpoints);
    node.start();
  }

  String name() {
    return name;
  }

  Carts carts() {
    return carts;
  }

  /** Returns whether this member is the leader and replicates its changes. */
  boolean serves() {
    return node.status().state() == NodeState.INGESTING;
  }

  /** Commits pending changes and transfers leadership. */
  @Override
  public void close() {
    node.close();
  }
}
