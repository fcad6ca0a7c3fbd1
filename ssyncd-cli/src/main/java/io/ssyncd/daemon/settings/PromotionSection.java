package io.ssyncd.daemon.settings;

import io.ssyncd.node.NodeConfig.Following;
import io.ssyncd.node.NodeConfig.Gate;
import io.ssyncd.node.NodeConfig.Probes;
import io.ssyncd.node.NodeConfig.Promotion;
import io.ssyncd.session.Kind;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;

/**
 * Reads the configuration section {@code promotion}. The section selects the types of records that
 * a new leader writes to its Pound and kernel. It also configures how ssyncd coordinates with
 * keepalived.
 */
final class PromotionSection {
  private PromotionSection() {}

  static Promotion read(ConfigSection promotion) {
    List<String> words = RecordKinds.readersByKind().keySet().stream().map(Kind::word).toList();
    List<Kind> write = new ArrayList<>();
    for (String word : promotion.strings("write", words)) {
      Optional<Kind> kind =
          RecordKinds.readersByKind().keySet().stream()
              .filter(k -> k.word().equals(word))
              .findFirst();
      kind.ifPresentOrElse(
          write::add,
          () ->
              promotion.wrong(
                  "write", "may list only " + String.join(", ", words) + ", not \"" + word + "\""));
    }
    if (write.contains(Kind.HAPROXY)) {
      Arrays.stream(Kind.values()).filter(Kind::isOverride).forEach(write::add);
    }
    List<InetAddress> vip = parseAddresses(promotion, "vip", promotion.strings("vip", List.of()));
    Optional<Path> trackFile =
        promotion.has("track-file")
            ? Optional.of(promotion.path("track-file", ""))
            : Optional.empty();
    Duration deadline =
        promotion.duration(
            "deadline", Promotion.DEADLINE, Duration.ofMillis(100), Duration.ofHours(1));
    Gate gate = promotion.word("gate", Gate.PRIORITY, Gate.class);
    if (gate == Gate.STRICT && trackFile.isEmpty()) {
      promotion.wrong("gate", "is strict, which requires promotion.track-file");
    }
    Following following = readLeaderFollowsVipSettings(promotion, vip, trackFile);
    Probes probes = ProbesSection.read(promotion, vip);
    boolean checksKeepalived = promotion.bool("check-keepalived", true);
    promotion.reportUnknownKeys();
    return new Promotion(
        write, vip, trackFile, deadline, gate, following, probes, checksKeepalived);
  }

  /** Parses IP addresses without a DNS lookup, and reports the invalid ones under the key. */
  static List<InetAddress> parseAddresses(ConfigSection section, String key, List<String> texts) {
    List<InetAddress> addresses = new ArrayList<>();
    for (String address : texts) {
      try {
        if (!address.matches("[0-9.]+|[0-9A-Fa-f:.]+")) {
          throw new UnknownHostException(address);
        }
        addresses.add(InetAddress.getByName(address));
      } catch (UnknownHostException e) {
        section.wrong(key, "must be a list of IP addresses, but contains \"" + address + "\"");
      }
    }
    return addresses;
  }

  private static Following readLeaderFollowsVipSettings(
      ConfigSection promotion, List<InetAddress> vip, Optional<Path> trackFile) {
    Optional<Path> fifo =
        promotion.has("notify-fifo")
            ? Optional.of(promotion.path("notify-fifo", ""))
            : Optional.empty();
    List<String> instances = promotion.strings("instances", List.of());
    if (!instances.isEmpty() && fifo.isEmpty()) {
      promotion.wrong(
          "instances",
          "requires promotion.notify-fifo, through which keepalived reports its VRRP instances");
    }
    boolean watches = !vip.isEmpty() || fifo.isPresent();
    boolean follow = promotion.bool("follow-vip", watches && trackFile.isEmpty());
    if (follow && !watches) {
      promotion.wrong(
          "follow-vip",
          "requires promotion.vip or promotion.notify-fifo, so that ssyncd can tell which host"
              + " holds the VIP");
    }
    Duration holdDown =
        promotion.duration(
            "hold-down", Following.HOLD_DOWN, Duration.ofMillis(100), Duration.ofHours(1));
    return new Following(follow, fifo, instances, holdDown);
  }
}
