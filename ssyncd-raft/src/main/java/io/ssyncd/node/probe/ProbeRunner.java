package io.ssyncd.node.probe;

import static java.util.concurrent.CompletableFuture.completedFuture;

import io.ssyncd.log.ReplicatedLog;
import io.ssyncd.log.internal.LogMember;
import io.ssyncd.log.io.ErrorText;
import io.ssyncd.node.NodeConfig.Probe;
import io.ssyncd.node.NodeConfig.Probes;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.runtime.NodeLoop;
import io.ssyncd.node.vip.VipWatch;
import io.ssyncd.node.vrrp.MasterMarker;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.RejectedExecutionException;
import org.jspecify.annotations.Nullable;

/**
 * Has a member run a probe once, and runs probes for other members. The member that sends a probe
 * (the prober) takes the address, port and request from its own configuration, so another member
 * cannot direct it anywhere else.
 *
 * <p>Thread-safe. No method blocks, and the futures never fail. They complete on any thread.
 */
public final class ProbeRunner implements AutoCloseable {
  /** The target that stands for the probe's VIP. Every other target is a member's name. */
  static final String VIP = "";

  private static final int MAX_RUNNING = 256;

  /** How much longer than a probe's timeout the prober may take to report the result. */
  private static final Duration REPORT_TIMEOUT = Duration.ofSeconds(1);

  private final MemberRuntime runtime;
  private final String self;
  private final ReplicatedLog raft;
  private final VipWatch.HostNetworkState host;
  private final NodeLoop timers;
  private final ProbeClient client;
  private final ExecutorService threads;
  private final @Nullable FloatingIpProbe floatingIp;
  private volatile Probes config;

  public ProbeRunner(
      MemberRuntime runtime,
      String self,
      Probes config,
      ReplicatedLog raft,
      VipWatch.HostNetworkState host,
      boolean hasStaticFloatingIp) {
    this.runtime = runtime;
    this.self = self;
    this.config = config;
    this.raft = raft;
    this.host = host;
    this.timers = runtime.newLoop("ssyncd-probe-timer-" + self);
    this.client = new ProbeClient(runtime, timers);
    this.threads = runtime.newPool("ssyncd-probe-" + self, MAX_RUNNING, /* maxQueued= */ 0);
    this.floatingIp =
        hasStaticFloatingIp ? new FloatingIpProbe(runtime, self, raft, host, this, client) : null;
  }

  /** Returns whether a probe of the VIP is a {@link FloatingIpProbe}, which is expensive. */
  public boolean hasStaticFloatingIp() {
    return floatingIp != null;
  }

  public void reconfigure(Probes next) {
    config = next;
  }

  /** Returns the probes that this member's configuration lists now. */
  public List<Probe> probes() {
    return config.list();
  }

  /**
   * Has a member, which may be this one, run probes once against their VIPs, all at the same time.
   * A probe is {@link ProbeResult.Outcome#NOT_RUN} if it has no VIP, or if the prober is
   * unreachable, lacks the same probe or holds the VIP itself.
   *
   * @param timeout limits each probe, up to {@link Probe#MAX_TIMEOUT}. The future completes at most
   *     a second later.
   * @return the results, in the order of {@code probes}
   */
  public CompletableFuture<List<ProbeResult>> probeVip(
      String prober, List<Probe> probes, Duration timeout) {
    return all(probes.stream().map(probe -> run(prober, probe, VIP, timeout)).toList());
  }

  <T> CompletableFuture<List<T>> all(List<CompletableFuture<T>> futures) {
    return CompletableFuture.allOf(futures.toArray(CompletableFuture<?>[]::new))
        .thenApply(done -> futures.stream().map(runtime::join).toList());
  }

  /**
   * Has a member run a probe once.
   *
   * @param target a member's name, or {@link #VIP}
   */
  CompletableFuture<ProbeResult> run(String prober, Probe probe, String target, Duration timeout) {
    String name = probe.name();
    var request = new ProbeCodec.Request(name, checksumOf(probe), target, timeout);
    CompletableFuture<ProbeResult> result =
        prober.equals(self)
            ? runHere(request)
            : raft.ask(prober, ProbeCodec.encode(request))
                .thenApply(response -> ProbeCodec.decodeResult(name, response));
    return runtime.completeOnTimeout(
        result.exceptionally(error -> ProbeResult.notRun(name, prober + " is unreachable")),
        ProbeResult.notRun(name, prober + " did not report a result in time"),
        timeout.plus(REPORT_TIMEOUT));
  }

  /** An ordinary probe of a static floating IP would pass wherever that address leads. */
  private int checksumOf(Probe probe) {
    return ProbeCodec.checksum(probe) + (floatingIp == null ? 0 : 1);
  }

  /** Handles {@link MemberRequest#RUN_PROBE}. */
  public CompletableFuture<byte[]> answer(String from, byte[] request) {
    return completedFuture(request)
        .thenApply(ProbeCodec::decodeRequest)
        .thenCompose(this::runHere)
        .thenApply(ProbeCodec::encode);
  }

  /** Handles {@link MemberRequest#FIND_CONNECTION}. Unlike the other futures, this one can fail. */
  public CompletableFuture<byte[]> findConnection(String from, byte[] request) {
    return completedFuture(request)
        .thenApplyAsync(
            bytes -> {
              try {
                return floatingIp == null ? new byte[1] : floatingIp.answer(bytes);
              } catch (IOException e) {
                throw new UncheckedIOException(e);
              }
            },
            threads);
  }

  private CompletableFuture<ProbeResult> runHere(ProbeCodec.Request request) {
    String name = request.probe();
    Probe probe = probes().stream().filter(own -> own.name().equals(name)).findAny().orElse(null);
    if (probe == null || checksumOf(probe) != request.checksum()) {
      return completedFuture(
          ProbeResult.notRun(
              name,
              self + (probe == null ? " lacks this probe" : " defines this probe differently")));
    }
    Duration timeout =
        Duration.ofMillis(
            Math.max(1, Math.min(request.timeout().toMillis(), Probe.MAX_TIMEOUT.toMillis())));
    CompletableFuture<ProbeResult> result = new CompletableFuture<>();
    try {
      threads.execute(
          () -> {
            try {
              String target = request.target();
              InetAddress address = target.equals(VIP) ? vipOf(probe) : addressOf(target, probe);
              if (floatingIp != null && target.equals(VIP)) {
                floatingIp.run(probe, address, timeout, result::complete);
              } else {
                client.run(probe, address, timeout, result::complete);
              }
            } catch (InterruptedException e) {
              Thread.currentThread().interrupt();
              result.complete(ProbeResult.notRun(name, self + " is stopping"));
            } catch (IOException | RuntimeException e) {
              result.complete(ProbeResult.notRun(name, ErrorText.describe(e)));
            }
          });
    } catch (RejectedExecutionException e) {
      result.complete(ProbeResult.notRun(name, self + " is stopping or runs too many probes"));
    }
    return result;
  }

  private InetAddress vipOf(Probe probe) throws IOException, InterruptedException {
    InetAddress vip = probe.vip().orElseThrow(() -> new IOException("promotion.vip is not set"));
    if (host.hasAddress(floatingIp == null ? vip : MasterMarker.ADDRESS)) {
      // The request would stay on this host, and bypass the network and the firewall.
      throw new IOException(self + " holds the VIP itself");
    }
    host.prepareToProbe(vip);
    return vip;
  }

  /** Returns the address at which a member is probed. May block on a DNS lookup. */
  InetAddress addressOf(String member, Probe probe) throws IOException {
    LogMember known =
        raft.members().stream()
            .filter(each -> each.name().equals(member))
            .findAny()
            .orElseThrow(() -> new IOException(member + " is not a member"));
    List<InetAddress> addresses = config.addresses().get(member);
    if (addresses == null) {
      String name = known.address().substring(0, known.address().lastIndexOf(':'));
      try {
        addresses = List.of(InetAddress.getAllByName(name));
      } catch (UnknownHostException e) {
        throw new IOException(self + " cannot resolve " + name, e);
      }
    }
    Optional<InetAddress> vip = probe.vip();
    return addresses.stream()
        .filter(each -> vip.isEmpty() || each.getAddress().length == vip.get().getAddress().length)
        .findFirst()
        .orElseThrow(
            () ->
                new IOException(
                    member + " has no address of the VIP's family; set promotion.probe-addresses"));
  }

  /** Rejects new probes and aborts the running ones. */
  @Override
  public void close() {
    threads.shutdownNow();
    timers.close();
  }
}
