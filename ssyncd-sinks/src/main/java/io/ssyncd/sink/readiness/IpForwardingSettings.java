package io.ssyncd.sink.readiness;

import io.ssyncd.source.nft.NftTableRuleSummary;
import java.io.IOException;
import java.net.Inet6Address;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Set;

/** Reads the kernel's settings for IP forwarding. */
public final class IpForwardingSettings {
  private static final Set<String> IGNORED_INTERFACES = Set.of("all", "default", "lo");

  private final Path net;

  /** Creates a reader of the settings in {@code net}, which is normally {@code /proc/sys/net}. */
  public IpForwardingSettings(Path net) {
    this.net = net;
  }

  /**
   * Returns whether IP forwarding is disabled for the given IP version although the nftables rules
   * need it. The rules need forwarding if they use DNAT to send packets to backends on other hosts.
   */
  public boolean isForwardingNeededButDisabled(NftTableRuleSummary rules, IpVersion family)
      throws IOException {
    return (family == IpVersion.IPV6 ? rules.hasIpv6DnatRule() : rules.hasIpv4DnatRule())
        && !isForwardingEnabledOnAnyInterface(family)
        && !areAllBackendsOnThisHost(rules.backends(), family);
  }

  private static boolean areAllBackendsOnThisHost(Set<InetAddress> backends, IpVersion family)
      throws IOException {
    for (InetAddress backend : backends) {
      if (backend instanceof Inet6Address == (family == IpVersion.IPV6)
          && !backend.isLoopbackAddress()
          && NetworkInterface.getByInetAddress(backend) == null) {
        return false;
      }
    }
    return !backends.isEmpty();
  }

  public boolean isForwardingEnabledOnAnyInterface(IpVersion family) throws IOException {
    Path conf = net.resolve(family == IpVersion.IPV6 ? "ipv6/conf" : "ipv4/conf");
    if (isSysctlEnabled(conf.resolve("all/forwarding"))) {
      return true;
    }
    // For IPv6, check the interface's "force_forwarding" setting, because its "forwarding" setting
    // only selects router behaviour.
    String setting = family == IpVersion.IPV6 ? "force_forwarding" : "forwarding";
    try (DirectoryStream<Path> interfaces = Files.newDirectoryStream(conf)) {
      for (Path each : interfaces) {
        if (!IGNORED_INTERFACES.contains(String.valueOf(each.getFileName()))
            && isSysctlEnabled(each.resolve(setting))) {
          return true;
        }
      }
      return false;
    } catch (NoSuchFileException e) {
      // The sysctl directory for this IP version is missing. If /proc/sys/net exists, the IP
      // version is disabled, so nothing is forwarded. If /proc/sys/net is missing too, a sandbox
      // hides the settings, so assume that forwarding is enabled.
      return !Files.isDirectory(net);
    }
  }

  private static boolean isSysctlEnabled(Path file) throws IOException {
    // Use a single read, because the kernel returns a numeric sysctl value only at offset 0.
    try (var in = Files.newInputStream(file)) {
      return in.read() != '0';
    } catch (NoSuchFileException e) {
      return false;
    }
  }

  /** The kernel has separate forwarding settings for each IP version. */
  public enum IpVersion {
    IPV4,
    IPV6
  }
}
