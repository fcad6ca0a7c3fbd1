package io.ssyncd.node.probe;

import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.log.internal.LogMember;
import io.ssyncd.log.io.ErrorText;
import io.ssyncd.node.NodeConfig.Probe;
import io.ssyncd.node.base.MemberRequest;
import io.ssyncd.node.probe.ProbeResult.Outcome;
import io.ssyncd.node.probe.ProbeRound.Listener;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.vip.FloatingIp;
import io.ssyncd.node.vip.VipWatch;
import io.ssyncd.node.vrrp.MasterMarker;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NoRouteToHostException;
import java.net.SocketTimeoutException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Runs a probe through a static {@link FloatingIp}. Every balancer responds on that address, so a
 * response does not show where the provider routes it. The prober therefore opens a {@link
 * MarkedConnection}, and asks the other balancers which of them has received it. The probe passes
 * if that one is keepalived's MASTER and serves the probe's request.
 *
 * <p>Each balancer reads its whole table of TCP connections for that, so only verified handovers
 * use this class often. Thread-safe; its methods block.
 */
record FloatingIpProbe(
    MemberRuntime runtime,
    String self,
    ReplicatedLog raft,
    VipWatch.HostNetworkState host,
    ProbeRunner runner,
    ProbeClient client) {

  /** Begins the cause of a failure during which another balancer still receives the clients. */
  static final String MISROUTED = "the floating IP leads to ";

  // The flags of a response. A request has the tag, the source port (u16) and the probe's checksum.
  private static final int RECEIVED = 1;
  private static final int MASTER = 2;
  private static final int LISTENS_ONLY_ON_FLOATING_IP = 4;

  /** The question can overtake the connection, which may take another route. */
  private static final Duration ARRIVAL_TIME = Duration.ofMillis(50);

  private record Receiver(String name, int flags) {}

  void run(Probe probe, InetAddress address, Duration timeout, Consumer<ProbeResult> onResult)
      throws IOException, InterruptedException {
    long start = runtime.nanoTime();
    boolean isLocal = host.hasAddress(address);
    InetSocketAddress target = new InetSocketAddress(address, probe.port());
    Receiver receiver = null;
    String cause = "no other balancer received the connection to " + ProbeClient.format(address);
    try (MarkedConnection connection = new MarkedConnection(target)) {
      int sourcePort = connection.open(isLocal, timeout);
      runtime.sleep(ARRIVAL_TIME);
      receiver = findReceiver(probe, sourcePort, start + timeout.toNanos());
    } catch (SocketTimeoutException | ConnectException | NoRouteToHostException e) {
      cause = ProbeClient.format(address) + " accepted no connection: " + ErrorText.describe(e);
    }
    Duration elapsed = Duration.ofNanos(runtime.nanoTime() - start);
    if (receiver == null || (receiver.flags & MASTER) == 0) {
      cause = receiver == null ? cause : MISROUTED + receiver.name + ", which is not MASTER";
      onResult.accept(new ProbeResult(probe.name(), Outcome.FAILED, cause, elapsed, null, 0));
    } else if (isLocal && (receiver.flags & LISTENS_ONLY_ON_FLOATING_IP) != 0) {
      onResult.accept(new ProbeResult(probe.name(), Outcome.PASSED, "", elapsed, null, 0));
    } else {
      client.run(
          probe,
          isLocal ? runner.addressOf(receiver.name, probe) : address,
          timeout,
          its ->
              onResult.accept(
                  new ProbeResult(
                      its.probe(),
                      its.outcome(),
                      its.cause(),
                      its.duration().plus(elapsed),
                      its.certificate(),
                      its.ownRedirectPort())));
    }
  }

  private @Nullable Receiver findReceiver(Probe probe, int sourcePort, long deadlineNanos)
      throws IOException, InterruptedException {
    byte[] request =
        ByteBuffer.allocate(1 + Character.BYTES + Integer.BYTES)
            .put(MemberRequest.FIND_CONNECTION.tag())
            .putChar((char) sourcePort)
            .putInt(ProbeCodec.checksum(probe))
            .array();
    Map<String, CompletableFuture<byte[]>> responses = new TreeMap<>();
    for (LogMember member : raft.members()) {
      if (member.reachable() && !member.witness() && !member.name().equals(self)) {
        responses.put(member.name(), raft.ask(member.name(), request));
      }
    }
    IOException unanswered = null;
    for (var response : responses.entrySet()) {
      try {
        Duration left = Duration.ofNanos(Math.max(0, deadlineNanos - runtime.nanoTime()));
        int flags = runtime.await(response.getValue(), left)[0];
        if ((flags & RECEIVED) != 0) {
          return new Receiver(response.getKey(), flags);
        }
      } catch (ExecutionException | TimeoutException e) {
        unanswered =
            new IOException(response.getKey() + " did not list its connections in time", e);
      }
    }
    if (unanswered != null) {
      throw unanswered;
    }
    return null;
  }

  /** Handles {@link MemberRequest#FIND_CONNECTION}. */
  byte[] answer(byte[] request) throws IOException {
    ByteBuffer from = ByteBuffer.wrap(request).position(1);
    int sourcePort = from.getChar();
    int checksum = from.getInt();
    Probe probe =
        runner.probes().stream()
            .filter(own -> ProbeCodec.checksum(own) == checksum && own.vip().isPresent())
            .findAny()
            .orElseThrow(() -> new IOException(self + " lacks this probe"));
    if (!LocalSockets.hasConnection(probe.port(), sourcePort)) {
      return new byte[] {0};
    }
    Listener listener =
        LocalSockets.findListener(
            probe.vip().orElseThrow(), runner.addressOf(self, probe), probe.port());
    int flags =
        RECEIVED
            | (host.hasAddress(MasterMarker.ADDRESS) ? MASTER : 0)
            | (listener == Listener.VIP_ONLY ? LISTENS_ONLY_ON_FLOATING_IP : 0);
    return new byte[] {(byte) flags};
  }
}
