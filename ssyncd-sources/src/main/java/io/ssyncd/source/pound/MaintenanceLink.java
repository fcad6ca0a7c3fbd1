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
 * Replicates which services and backends are disabled in the leader's Pound, so that they stay
 * disabled after a failover. The leader polls its Pound and sends the state to the other members,
 * which apply it when they write to their Pound. The state is saved on disk. Thread-safe.
 */
public final class MaintenanceLink {
  private static final Logger log = LoggerFactory.getLogger(MaintenanceLink.class);

  private final PoundLink link;
  private final Poundctl poundctl;
  private final Optional<Path> file;
  private volatile @Nullable Bytes known;
  private volatile @Nullable Warning failed;
  private volatile @Nullable Done done;

  /** The overrides that were last applied to, or read from, a Pound process. */
  private record Done(@Nullable PeerProcess process, Bytes what) {}

  /**
   * Loads the saved overrides, if any.
   *
   * @param kept a private directory in which the overrides are saved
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

  /**
   * Returns the encoded list of services and backends that operators disabled or enabled, or empty
   * if the list is not known yet.
   */
  public Optional<Bytes> known() {
    return Optional.ofNullable(known);
  }

  /**
   * Stores and saves the encoded list of services and backends that were disabled or enabled in the
   * leader's Pound.
   */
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
   * Polls which services and backends operators have disabled in Pound. Called periodically on the
   * leader. Does nothing until the replicated state has been written to this Pound.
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
      List<String> unused =
          bringAbout(
              farm); // The overrides could not be applied when this Pound was written, so the call
                     // above retried
      // them.
      return;
    }
    try {
      Maintenance now = Maintenance.of(farm, poundctl.state());
      if (link.connected()
          == asked) { // Use the result only if the connection is unchanged, because a restarted
                      // Pound may otherwise
        // have responded.
        learn(now.encoded());
        done = new Done(link.lastProcess(), now.encoded());
      }
      failed = now.isWhole() ? null : tooMany();
    } catch (IOException e) {
      fail("cannot read which services and backends are disabled in Pound", e);
    }
  }

  /**
   * Applies the known overrides to the local Pound. Does nothing if they were already applied to
   * this process, so later manual changes are preserved.
   *
   * @return descriptions of the services and backends that were disabled or enabled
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

  /** Returns the changes that {@link #bringAbout} would make, without making them. */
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
   * Retries poundctl on a follower after a failure, and clears the warning on success. The
   * overrides are then applied at the next write.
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

  /**
   * Returns the current warning about reading or applying the disabled services and backends, if
   * any.
   */
  public Optional<Warning> warning() {
    return Optional.ofNullable(failed);
  }
}
