package io.ssyncd.node.vip;

import io.ssyncd.log.concurrent.FailureCause;
import io.ssyncd.node.vip.KeepalivedDump.Instance;
import io.ssyncd.node.vrrp.VrrpReceiver;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.ServiceConfigurationError;
import java.util.ServiceLoader;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Feeds a {@link VrrpCheck} with the packets that arrive while keepalived runs. Thread-safe. */
final class VrrpMonitor implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(VrrpMonitor.class);

  private final VipWatch.HostNetworkState host;
  private final Supplier<VrrpCheck> newCheck;
  private VrrpCheck check;
  private ActiveActiveVrrpCheck activeActiveCheck = new ActiveActiveVrrpCheck();
  private Map<String, VrrpReceiver.Transport> keepalivedSockets = Map.of();
  private @Nullable VrrpReceiver receiver;
  private boolean closed;
  private volatile @Nullable VrrpReport report;

  VrrpMonitor(VipWatch.HostNetworkState host, Supplier<VrrpCheck> newCheck) {
    this.host = host;
    this.newCheck = newCheck;
    this.check = newCheck.get();
  }

  /** Returns null while keepalived does not run. */
  @Nullable VrrpReport report() {
    return report;
  }

  synchronized void poll(
      List<Instance> instances,
      boolean activeActive,
      Supplier<KeepalivedAgreement> members,
      String self) {
    try {
      Map<String, VrrpReceiver.Transport> open = closed ? Map.of() : host.transportsByVrrpSocket();
      if (!open.equals(keepalivedSockets)) {
        // keepalived has started, stopped or reloaded, so earlier packets prove nothing.
        keepalivedSockets = open;
        activeActiveCheck = new ActiveActiveVrrpCheck();
        check = newCheck.get();
        if (receiver == null && !open.isEmpty()) {
          receiver = ServiceLoader.load(VrrpReceiver.class).findFirst().orElse(null);
        }
      }
      if (receiver == null) {
        report = open.isEmpty() ? null : unchecked("this program cannot open raw sockets");
        return;
      }
      VrrpReceiver.Batch batch = receiver.receive(Set.copyOf(open.values()));
      List<VrrpAdvertisement> arrived = new ArrayList<>();
      for (VrrpReceiver.Packet packet : batch.packets()) {
        VrrpAdvertisement.parse(packet).ifPresent(arrived::add);
      }
      if (open.isEmpty()) {
        report = null;
      } else if (activeActive) {
        report =
            activeActiveCheck.poll(
                arrived, batch.overflowed(), instances, host.interfaces(), members.get(), self);
      } else {
        report =
            check.poll(arrived, batch.overflowed(), instances, members.get().clusterSeenBy(self));
      }
    } catch (IOException e) {
      report = unchecked(FailureCause.messageOf(e));
    } catch (ServiceConfigurationError e) {
      log.warn("Cannot load the native library, so VRRP advertisements are unchecked.", e);
    }
  }

  static VrrpReport unchecked(String reason) {
    return new VrrpReport("", "", reason, "", List.of());
  }

  @Override
  public synchronized void close() {
    closed = true;
    if (receiver != null) {
      receiver.close();
    }
  }
}
