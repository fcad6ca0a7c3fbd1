import io.ssyncd.daemon.Main;
import io.ssyncd.daemon.Services;
import io.ssyncd.daemon.settings.RecordKinds;
import io.ssyncd.log.Outcome;
import io.ssyncd.node.ClusterLink;
import io.ssyncd.node.ClusterService;
import io.ssyncd.node.Endpoint;
import io.ssyncd.node.EndpointFactory;
import io.ssyncd.node.WriteOrder;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * A plug-in written against release 1.0.0, as docs/new-kind.md describes. It registers a record kind
 * and a service and starts a one-member daemon. It exits with 0 once the service has applied an
 * entry made from the plug-in's settings. Do not adapt this file to API changes.
 */
public final class PlugInProgram implements ClusterService {
  private static final String CONFIG =
      """
      ssyncd {
        node = a
        data-dir = "%1$s/data"
        control.socket = "%1$s/run/ssyncd.sock"
        cluster { members.a.address = "127.0.0.1:%2$d", durability = os }
        metrics.listen = off
        custom.greeting = hello
      }
      """;

  private static volatile String greeting = "(the custom section was not read)";

  private final String member;
  private volatile ClusterLink link;

  private PlugInProgram(String member) {
    this.member = member;
  }

  public static void main(String[] args) throws Exception {
    RecordKinds.add(
        Kind.CUSTOM,
        (section, most, data) -> {
          greeting = section.required("greeting");
          return new DisabledEndpoints();
        });
    Services.add(settings -> Optional.of(new PlugInProgram(settings.node().log().member())));
    int port;
    try (ServerSocket free = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      port = free.getLocalPort();
    }
    Path config = Files.writeString(Path.of(args[0], "ssyncd.conf"), CONFIG.formatted(args[0], port));
    Main.main(new String[] {"--config", config.toString()});
  }

  @Override
  public int code() {
    return 240;
  }

  @Override
  public void start(ClusterLink link) {
    this.link = link;
  }

  @Override
  public CompletionStage<Void> promoted(long epoch, WriteOrder.Fence fence) {
    return link.propose(Bytes.utf8(greeting + " " + member)).thenApply(committed -> null);
  }

  @Override
  public Outcome apply(long index, byte[] entry) {
    String text = new String(entry, StandardCharsets.UTF_8);
    System.out.println("applied: " + text);
    // System.exit would run the daemon's shutdown hook, which waits for this thread.
    Runtime.getRuntime().halt(text.equals("hello a") ? 0 : 1);
    return Outcome.APPLIED;
  }

  @Override
  public CompletableFuture<byte[]> answer(String from, byte[] question) {
    return CompletableFuture.completedFuture(question);
  }

  @Override
  public void writeSnapshot(OutputStream to) {}

  @Override
  public void readSnapshot(InputStream from) {}

  private static final class DisabledEndpoints implements EndpointFactory {
    @Override
    public Kind kind() {
      return Kind.CUSTOM;
    }

    @Override
    public Endpoint open(Feed feed) {
      throw new IllegalStateException("custom.enabled is false, but " + feed + " was opened");
    }
  }
}
