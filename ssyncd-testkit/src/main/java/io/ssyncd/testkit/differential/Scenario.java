package io.ssyncd.testkit.differential;

import io.ssyncd.testkit.differential.Deployment.Change;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.SplittableRandom;

/** The steps of one round, which depend only on the site, the mode and the seed. */
record Scenario(Site site, boolean active, long seed, Deployment initial, List<Step> steps) {
  private static final int EPISODES = 3;

  static Scenario generate(Site site, boolean active, long seed) {
    // The first numbers of Random are similar for consecutive seeds.
    Random random = new Random(new SplittableRandom(seed).nextLong());
    Deployment initial = Deployment.initial(site, random.nextBoolean());
    return new Scenario(
        site, active, seed, initial, new Generator(site, active, random, initial).generate());
  }

  private static final class Generator {
    private final Site site;
    private final boolean active;
    private final Random random;
    private final List<Step> steps = new ArrayList<>();
    private Deployment deployment;
    private int downMachine;
    private boolean hasCrashed;

    Generator(Site site, boolean active, Random random, Deployment initial) {
      this.site = site;
      this.active = active;
      this.random = random;
      this.deployment = initial;
    }

    /** Ends with a failover, because only a failover shows what the standbys hold. */
    List<Step> generate() {
      addBanChange();
      addTraffic();
      // Each of the two costs seconds, so it happens in every fourth round.
      int floodEpisode = random.nextInt(4 * EPISODES);
      int lostQuorumEpisode = random.nextInt(4 * EPISODES);
      for (int i = 0; i < EPISODES; i++) {
        if (i == floodEpisode) {
          steps.add(new Step.Flood(random.nextLong()));
        }
        if (i == lostQuorumEpisode) {
          addLostQuorum();
        }
        if (active) {
          addRace();
        }
        addOperatorCommand();
        switch (random.nextInt(10)) {
          case 0, 1, 2, 3 -> addRollout();
          case 4, 5, 6 -> addReload();
          case 7 -> addOutageOrRecovery();
          default -> addFailover();
        }
      }
      addOperatorCommand();
      addFailover();
      return List.copyOf(steps);
    }

    private void addRace() {
      // Balancers fill a template's slots in different orders, so a name is not one machine.
      if (site.has(Site.Trait.DNS)) {
        return;
      }
      int choice = random.nextInt(4);
      int machine = deployment.machines().get(random.nextInt(deployment.servers().size()));
      if (choice == 0 && machine != downMachine) {
        steps.add(new Step.ShortOutage(machine, random.nextLong()));
      } else if (choice == 1 && !site.has(Site.Trait.DERIVED_KEY)) {
        steps.add(new Step.Purge(random.nextLong()));
      } else if (choice == 2) {
        steps.add(new Step.Conflict(random.nextLong()));
      }
    }

    private void addBanChange() {
      steps.add(new Step.ChangeBans(random.nextLong()));
    }

    private void addLostQuorum() {
      boolean kill = !hasCrashed && random.nextInt(3) == 0;
      hasCrashed |= kill;
      steps.add(new Step.LostQuorum(random.nextInt(3), kill, random.nextLong()));
      addTraffic();
    }

    private void addTraffic() {
      steps.add(new Step.Traffic(random.nextLong()));
    }

    /** No traffic follows the command, so that the next event meets its unrefreshed result. */
    private void addOperatorCommand() {
      int choice = random.nextInt(8);
      if (choice == 0) {
        steps.add(new Step.ClearSessions(random.nextLong()));
      } else if (site.limit() != null && choice <= 3) {
        steps.add(new Step.SetEntries(random.nextLong()));
      } else if (site.limit() != null && choice <= 6) {
        steps.add(new Step.ClearEntries(random.nextLong(), random.nextBoolean()));
      }
      if (random.nextBoolean()) {
        addBanChange();
      }
    }

    private void addReload() {
      int offset = Math.max(0, random.nextInt(5) - 2);
      steps.add(new Step.Reload(offset, random.nextInt(3) == 0, chooseUnderTraffic()));
      if (offset == 0 || active) {
        addTraffic();
      }
    }

    private boolean chooseUnderTraffic() {
      return random.nextInt(3) > 0 && !site.has(Site.Trait.DNS);
    }

    private void addOutageOrRecovery() {
      if (downMachine == 0) {
        downMachine = deployment.machines().get(random.nextInt(deployment.servers().size()));
        steps.add(new Step.Outage(downMachine, true));
      } else {
        steps.add(new Step.Outage(downMachine, false));
        downMachine = 0;
      }
      if (random.nextBoolean()) {
        addTraffic();
      }
    }

    /** A round has at most one crash, because a daemon takes seconds to start again. */
    private void addFailover() {
      if (hasCrashed || random.nextInt(3) > 0) {
        steps.add(new Step.Handover(1 + random.nextInt(2)));
        addTraffic();
      } else {
        hasCrashed = true;
        steps.add(new Step.Crash(random.nextInt(4) > 0));
        addTraffic();
        addBanChange();
        steps.add(new Step.Boot());
      }
    }

    private void addRollout() {
      Change change = Change.values()[random.nextInt(Change.values().length)];
      if (change == Change.REMOVE_SERVER && deployment.servers().size() <= 2) {
        change = Change.ADD_SERVER;
      }
      deployment = deployment.apply(change, random);
      if (site.has(Site.Trait.DNS) && change.affectsServers()) {
        steps.add(new Step.DnsChange(deployment));
        addTraffic();
        // A new process fills its slots in another order than one that saw the change.
        addReload();
        return;
      }
      List<Integer> order = new ArrayList<>(List.of(0, 1, 2));
      Collections.shuffle(order, random);
      boolean restart = random.nextInt(4) == 0;
      for (int balancer : order) {
        steps.add(new Step.Deploy(balancer, change, deployment, restart, chooseUnderTraffic()));
        int next = random.nextInt(8);
        if (next == 0) {
          addFailover();
        } else if (next <= 3) {
          addTraffic();
        }
      }
    }
  }
}
