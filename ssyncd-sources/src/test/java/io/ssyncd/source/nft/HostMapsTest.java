package io.ssyncd.source.nft;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.NetworkNamespace;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIf;

/** Tests the errors for a native library that cannot be loaded and a missing CAP_NET_ADMIN. */
@EnabledIf("io.ssyncd.testkit.NetworkNamespace#isRunningAsRoot")
@Tag("nftables")
class HostMapsTest {
  /** Runs in a child JVM and prints the number of maps. */
  static final class NftAccessProbe {
    private NftAccessProbe() {}

    public static void main(String... args) throws Exception {
      CompletableFuture<String> unavailable = new CompletableFuture<>();
      try (NetfilterEvents unused = new NetfilterEvents(listener(unavailable))) {
        if (args.length > 0) {
          System.out.println(unavailable.get());
        }
      }
      try (NftMaps maps = HostMaps.open()) {
        System.out.println(maps.all().size());
      }
    }
  }

  private static NetfilterEvents.Listener listener(CompletableFuture<String> unavailable) {
    return new NetfilterEvents.Listener() {
      @Override
      public void newFlow(Flow flow) {}

      @Override
      public void rulesChanged() {}

      @Override
      public void eventsLost() {}

      @Override
      public void unavailable(String why) {
        unavailable.complete(why);
      }
    };
  }

  private static final String JAVA = ProcessHandle.current().info().command().orElseThrow();

  @Test
  void namesTheRemedyIfTheNativeLibraryCannotBeExtracted() throws Exception {
    try (NetworkNamespace namespace = NetworkNamespace.create()) {
      namespace.run("nft", "add table ip shop; add set ip shop clients { type ipv4_addr; }");
      List<String> enter = List.of("ip", "netns", "exec", namespace.name());
      assertThat(runProbe(enter, "-Dsome=thing").assertSuccess().stdout()).isEqualTo("1\n");
      assertThat(runProbe(enter, "-Djffi.extract.dir=/proc/sys").stderr())
          .contains("IOException: cannot load the native library", "-Djffi.extract.dir=DIR");
    }
  }

  @Test
  void reportsMissingCapNetAdmin() {
    ExternalCommand.ExitCodeAndOutput result =
        runProbe(List.of("setpriv", "--bounding-set", "-net_admin"), "-Dsome=thing", "events");
    assertThat(result.exitCode()).isNotZero();
    assertThat(result.stdout()).contains("EPERM");
    assertThat(result.stderr()).contains("nftables: ", "CAP_NET_ADMIN");
  }

  private static ExternalCommand.ExitCodeAndOutput runProbe(
      List<String> before, String option, String... words) {
    List<String> command = new ArrayList<>(before);
    command.addAll(List.of(JAVA, option, "-cp", System.getProperty("java.class.path")));
    command.add(NftAccessProbe.class.getName());
    command.addAll(List.of(words));
    return ExternalCommand.run(command);
  }
}
