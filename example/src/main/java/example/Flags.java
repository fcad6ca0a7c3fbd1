package example;

import io.ssyncd.embed.ClusterMember;
import io.ssyncd.embed.Codec;
import io.ssyncd.embed.ReplicatedMap;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;

/** One member of a cluster that replicates feature flags. It runs until you press Enter. */
public final class Flags {
  private Flags() {}

  public static void main(String[] args) throws Exception {
    if (args.length < 3) {
      System.err.println("usage: example.Flags NAME DIRECTORY NAME=HOST:PORT...");
      System.exit(64);
    }
    try (ClusterMember member =
        ClusterMember.builder("flags", args[0])
            .members(Arrays.copyOfRange(args, 2, args.length))
            .directory(Path.of(args[1]))
            .plainText() // Between hosts, use .tls(Path.of("/etc/flags")).
            .start()) {
      System.out.println("The leader is " + member.awaitLeader(Duration.ofMinutes(1)) + ".");
      ReplicatedMap<String, String> flags = member.map("flags", Codec.UTF8, Codec.UTF8);
      flags.onChange(System.out::println);

      flags.put("dark-mode", "on").join();
      System.out.println("Replaced: " + flags.replace("dark-mode", "on", "off").join());
      System.out.println("Local: " + flags.get("dark-mode").orElseThrow());
      System.out.println("Latest: " + flags.getLatest("dark-mode").join().orElseThrow());

      System.out.println("Press Enter to stop this member.");
      System.in.read();
    }
  }
}
