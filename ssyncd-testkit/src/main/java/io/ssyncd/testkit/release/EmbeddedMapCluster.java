package io.ssyncd.testkit.release;

import io.ssyncd.embed.ClusterMember;
import io.ssyncd.embed.Codec;
import io.ssyncd.embed.ReplicatedMap;
import io.ssyncd.log.LogRefusedException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * Three {@link ClusterMember}s in this JVM, whose data directories outlive them.
 *
 * <p>The data recorded from earlier releases contains the names of the cluster and its members, and
 * the members' addresses. These values must therefore never change.
 */
public final class EmbeddedMapCluster implements AutoCloseable {
  private static final Duration TIMEOUT = Duration.ofSeconds(60);
  private static final List<String> NAMES = List.of("n1", "n2", "n3");

  private final List<ClusterMember> members = new ArrayList<>();

  private EmbeddedMapCluster() {}

  /**
   * Starts the members, and waits until all have applied every committed write.
   *
   * @param directory the parent of the members' data directories
   */
  public static EmbeddedMapCluster start(Path directory)
      throws LogRefusedException, InterruptedException {
    return start(directory, NAMES);
  }

  /** Starts only the named members. The others may run in another JVM, or be added later. */
  public static EmbeddedMapCluster start(Path directory, List<String> names)
      throws LogRefusedException, InterruptedException {
    EmbeddedMapCluster cluster = new EmbeddedMapCluster();
    try {
      for (String name : names) {
        cluster.add(directory, name);
      }
      cluster.awaitAllMembersCaughtUp();
      return cluster;
    } catch (LogRefusedException | InterruptedException | RuntimeException e) {
      cluster.close();
      throw e;
    }
  }

  /** Starts one more member in this JVM. */
  public void add(Path directory, String name) throws LogRefusedException {
    members.add(startMember(directory, name));
  }

  /** Starts a member that the caller must close. */
  public static ClusterMember startMember(Path directory, String name) throws LogRefusedException {
    return ClusterMember.builder("maps", name)
        .members("n1=127.1.1.0:17701", "n2=127.1.1.0:17702", "n3=127.1.1.0:17703")
        .directory(directory.resolve(name))
        .plainText()
        .requestTimeout(TIMEOUT)
        .start();
  }

  /**
   * Waits until the members in this JVM have applied every committed write, and returns the leader,
   * which must be one of them.
   */
  public ClusterMember awaitAllMembersCaughtUp() throws InterruptedException {
    String leader = "";
    for (ClusterMember member : members) {
      leader = member.awaitLeader(TIMEOUT);
    }
    return members.get(members.stream().map(ClusterMember::name).toList().indexOf(leader));
  }

  public List<ClusterMember> members() {
    return List.copyOf(members);
  }

  public static ReplicatedMap<String, String> textMap(ClusterMember member, String name) {
    return member.map(name, Codec.UTF8, Codec.UTF8);
  }

  @Override
  public void close() {
    members.forEach(ClusterMember::close);
  }
}
