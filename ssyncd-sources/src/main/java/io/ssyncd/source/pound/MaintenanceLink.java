package io.ssyncd.source.pound;

import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.WarningCatalogue;
import io.ssyncd.session.Bytes;
import io.ssyncd.source.pound.PoundState.Part;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps what is disabled in the leader's Pound, so that it is disabled in the next one too. A
 * leader looks at its own Pound, the others hear of it; whoever writes a Pound brings it about
 * there. Remembered on disk. Thread-safe.
 */
public final class MaintenanceLink {
  private static final Logger log = LoggerFactory.getLogger(MaintenanceLink.class);

  private final PoundLink link;
  private final Poundctl poundctl;
  private final Optional<Path> file;
  private volatile @Nullable Bytes known;
  private volatile @Nullable Warning failed;
  private volatile @Nullable Done done;

  /** What was brought about where. */
  private record Done(@Nullable PeerProcess process, Bytes what) {}

  /**
   * @param kept a directory of this daemon's alone, where it is remembered
   */
  public MaintenanceLink(PoundLink link, PoundctlTool tool, Optional<Path> kept) {
    this.link = link;
    this.poundctl = new Poundctl(tool, link.config().maxSessions());
    this.file = kept.map(directory -> directory.resolve(link.config().farm() + ".maintenance"));
    file.ifPresent(this::recall);
  }

  private void recall(Path from) {
    try {
      known = Bytes.of(Files.readAllBytes(from));
    } catch (NoSuchFileException e) {
      log.debug(
          "Farm {}: there is no saved list of disabled services and backends.",
          link.config().farm(),
          e);
    } catch (IOException e) {
      log.warn(
          "Farm {}: cannot read {}, the saved list of disabled services and backends: {}",
          link.config().farm(),
          from,
          e.toString());
    }
  }

  /** What is disabled or enabled by hand, as members tell each other; empty if nobody has told. */
  public Optional<Bytes> known() {
    return Optional.ofNullable(known);
  }

  /** The leader's Pound has this; or this one, of the leader. */
  public synchronized void learn(Bytes now) {
    if (Optional.of(now).equals(known())) {
      return;
    }
    known = now;
    file.ifPresent(
        to -> {
          try {
            KeptFarm.replace(to, now.toArray());
          } catch (IOException e) {
            log.warn(
                "Farm {}: cannot save the list of disabled services and backends to {}: {}",
                link.config().farm(),
                to,
                e.toString());
          }
        });
  }

  /**
   * Looks what operators have disabled; for a leader, now and then. A Pound that was not written
   * yet knows nothing.
   */
  public void look() throws InterruptedException {
    PoundFarm farm = link.farm().running();
    PoundConnection asked = link.connected();
    if (farm == null || link.isUnwritten() || asked == null) {
      return;
    }
    Done last = done;
    if (known().isPresent()
        && (last == null || !Objects.equals(last.process(), link.lastProcess()))) {
      List<String> unused = bringAbout(farm); // what failed when it was written
      return;
    }
    try {
      Maintenance now = Maintenance.of(farm, poundctl.state());
      if (link.connected() == asked) { // else it may have been a new one that answered
        learn(now.encoded());
        done = new Done(link.lastProcess(), now.encoded());
      }
      failed = now.isWhole() ? null : tooMany();
    } catch (IOException e) {
      fail("cannot read which services and backends are disabled in Pound", e);
    }
  }

  /**
   * Brings the Pound that is written to the same. Where that was done and nothing was learnt since,
   * a difference was made by hand, while this host served alone for instance: it stays.
   *
   * @return what was disabled or enabled for it
   */
  public List<String> bringAbout(PoundFarm farm) throws InterruptedException {
    Bytes what = known().orElse(null);
    if (what == null) {
      return List.of();
    }
    Done now = new Done(link.lastProcess(), what);
    if (now.equals(done)) {
      return List.of();
    }
    List<String> changed = new ArrayList<>();
    try {
      for (Map.Entry<Part, Boolean> each : due(farm, what).entrySet()) {
        poundctl.run(Maintenance.command(each.getKey(), each.getValue()));
        changed.add((each.getValue() ? "disabled " : "enabled ") + farm.named(each.getKey()));
      }
      done = now;
      failed = null;
    } catch (IOException e) {
      fail("cannot disable the services and backends that were disabled in the leader's Pound", e);
    }
    return changed;
  }

  /** What {@link #bringAbout} would do. */
  public List<String> planned(PoundFarm farm) throws InterruptedException {
    Bytes what = known().orElse(null);
    if (what == null || new Done(link.lastProcess(), what).equals(done)) {
      return List.of();
    }
    try {
      return due(farm, what).entrySet().stream()
          .map(each -> (each.getValue() ? "disable " : "enable ") + farm.named(each.getKey()))
          .toList();
    } catch (IOException e) {
      fail("cannot read which services and backends are disabled in Pound", e);
      return List.of();
    }
  }

  private Map<Part, Boolean> due(PoundFarm farm, Bytes what)
      throws IOException, InterruptedException {
    return Maintenance.decoded(what).due(farm, poundctl.state());
  }

  /**
   * Whether the tool that has failed answers again, for a follower: what is to be disabled is then
   * so at the next write.
   */
  public void askAgain() throws InterruptedException {
    if (failed != null) {
      try {
        var unused = poundctl.state();
        failed = null;
      } catch (IOException e) {
        log.debug("Farm {}: poundctl is still failing.", link.config().farm(), e);
      }
    }
  }

  private Warning tooMany() {
    return WarningCatalogue.MAINTENANCE_UNKNOWN.with(
        "Farm "
            + link.config().farm()
            + ": more than "
            + Maintenance.MAX_CHANGES
            + " services and backends were disabled or enabled with poundctl. Changes beyond that"
            + " limit are lost at a failover.");
  }

  private void fail(String what, IOException e) {
    Warning now =
        WarningCatalogue.MAINTENANCE_UNKNOWN.with(
            "Farm " + link.config().farm() + ": " + what + ": " + e.getMessage());
    if (!now.equals(failed)) {
      log.warn(now.text());
    }
    failed = now;
  }

  /** What is wrong with it now. */
  public Optional<Warning> warning() {
    return Optional.ofNullable(failed);
  }
}
