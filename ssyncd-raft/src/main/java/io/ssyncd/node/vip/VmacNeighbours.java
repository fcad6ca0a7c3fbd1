package io.ssyncd.node.vip;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.ssyncd.log.process.ChildProcess;
import io.ssyncd.log.process.ProcessLauncher;
import io.ssyncd.node.warning.ClientDataRedactor;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Keeps this host's ARP entry for a VIP usable if keepalived has {@code use_vmac}.
 *
 * <p>The rule: on an interface with a VMAC, only a virtual MAC address is right for a VIP. The
 * holder's ARP requests also teach its own address. The next holder's gratuitous ARP corrects that
 * on clients, but not on balancers, because Linux passes a broadcast from a private macvlan's
 * address only to that macvlan. IPv6 needs no help, because a solicitation never has the address of
 * another interface as its source.
 *
 * <p>Entries on other interfaces stay, so that a probe still notices a lost gratuitous ARP.
 * Thread-safe.
 */
final class VmacNeighbours {
  private static final Path ARP_TABLE = Path.of("/proc/self/net/arp");
  private static final Path DEVICES = Path.of("/proc/self/net/dev");
  private static final Duration TIMEOUT = Duration.ofSeconds(2);
  private static final int MAX_OUTPUT_BYTES = 1 << 20;

  /** Captures the address, MAC address and device of an entry that is resolved but not static. */
  private static final Pattern ENTRY =
      Pattern.compile("(?m)^(\\S+) +\\S+ +0x2 +(\\S+) +\\S+ +(\\S+)$");

  /** Captures the parent and the MAC address. keepalived creates its macvlans in private mode. */
  private static final Pattern VMAC =
      Pattern.compile("(?m)^\\d+: \\S+@(\\S+): .* link/ether (\\S+) .* macvlan mode private ");

  /** The devices that existed when {@link #macsByParent} was read. */
  private List<String> devices = List.of();

  private Map<String, Set<String>> macsByParent = Map.of();

  /** Deletes the VIP's entry if it breaks the rule. The kernel then resolves the VIP again. */
  synchronized void forgetPhysicalAddressOf(InetAddress vip)
      throws IOException, InterruptedException {
    for (Matcher entry = ENTRY.matcher(Files.readString(ARP_TABLE)); entry.find(); ) {
      if (entry.group(1).equals(vip.getHostAddress())) {
        Set<String> virtual = virtualMacsOn(entry.group(3));
        if (!virtual.isEmpty() && !virtual.contains(entry.group(2))) {
          // A failure, for example without CAP_NET_ADMIN, is repeated only after the devices
          // change.
          macsByParent = Map.of();
          String unused = runIp("neighbour", "flush", "to", entry.group(1), "dev", entry.group(3));
          // A reload of keepalived may have given a device another MAC address.
          devices = List.of();
        }
      }
    }
  }

  /** Java lists no interface without an address, such as the VMAC of a standby. */
  private Set<String> virtualMacsOn(String parent) throws IOException, InterruptedException {
    List<String> current =
        Files.readString(DEVICES).lines().map(line -> line.split(":", 2)[0]).toList();
    if (!current.equals(devices)) {
      // A host without iproute2 then fails once, and not before every probe.
      devices = current;
      Map<String, Set<String>> found = new HashMap<>();
      Matcher link = VMAC.matcher(runIp("-oneline", "-details", "link", "show", "type", "macvlan"));
      while (link.find()) {
        found.computeIfAbsent(link.group(1), unused -> new HashSet<>()).add(link.group(2));
      }
      macsByParent = found;
    }
    return macsByParent.getOrDefault(parent, Set.of());
  }

  private static String runIp(String... arguments) throws IOException, InterruptedException {
    List<String> command = new ArrayList<>(List.of("ip"));
    command.addAll(List.of(arguments));
    try (ChildProcess ip =
        new ProcessLauncher(command).readInputFromDevNull().mergeErrorsIntoOutput().start()) {
      ip.killAfter(TIMEOUT);
      String output = new String(ip.process().getInputStream().readNBytes(MAX_OUTPUT_BYTES), UTF_8);
      if (!ip.awaitExit(TIMEOUT) || ip.process().exitValue() != 0) {
        throw new IOException(
            String.join(" ", command)
                + " failed: "
                + ClientDataRedactor.markAsPrivateText(output.strip()));
      }
      return output;
    }
  }
}
