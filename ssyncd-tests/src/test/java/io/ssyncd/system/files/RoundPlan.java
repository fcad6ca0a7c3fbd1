package io.ssyncd.system.files;

import io.ssyncd.system.files.UserEdit.Kind;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;

/**
 * The edits and faults of one round of {@link RandomFilesTest}. A plan depends only on the seed and
 * the number of the round, never on the state of the cluster.
 */
final class RoundPlan {
  /** The file set's check script fails if these two files name the same port. */
  static final List<String> FRONTENDS = List.of("frontends/left", "frontends/right");

  /**
   * The paths that random edits modify. {@code site} is sometimes a file and sometimes a directory.
   */
  static final List<String> FILES =
      List.of(
          "main.cfg",
          "backends.cfg",
          "acl.cfg",
          "certs/shop.pem",
          "certs/api.pem",
          "maps/hosts.map",
          "maps/geo/eu.map",
          "maps/geo/us.map",
          "site",
          "site/index.html");

  private static final List<String> DIRECTORIES = List.of("certs", "maps", "maps/geo");

  private static final List<Crash> FIRST_CRASHES =
      List.of(Crash.NONE, Crash.NONE, Crash.NONE, Crash.NONE, Crash.KILL_IN_SWITCH, Crash.KILL);

  /** The longest pause between edits. It is long enough for the previous edit to be published. */
  private static final int MAX_PAUSE_MS = 600;

  /** What happens to the daemon of {@link #victim}. It is started again after the last edit. */
  enum Crash {
    NONE,
    KILL_IN_SWITCH,
    KILL,
    STOP,
    /** The daemon stays dead until the other members have decided on a version without it. */
    OUTAGE
  }

  /**
   * The way in which the simulated service's check or reload script rejects the edits of a round.
   */
  enum Objection {
    NONE,
    /** The next reload on {@link #survivor} fails. */
    FAILING_RELOAD,
    /** Two edits give both {@link #FRONTENDS} the same port. Each is valid without the other. */
    PORT_CLASH,
    /**
     * One member gives both {@link #FRONTENDS} the same port. The other members make no edits, so
     * no new version replaces those files.
     */
    LOCAL_PORT_CLASH;

    boolean isPortClash() {
      return this == PORT_CLASH || this == LOCAL_PORT_CLASH;
    }
  }

  record Step(int pauseMs, UserEdit edit) {}

  final Crash crash;
  final Objection objection;
  final String victim;
  final String survivor;
  final List<Step> beforeCrash = new ArrayList<>();
  final int pauseBeforeCrashMs;
  final List<Step> afterCrash = new ArrayList<>();

  private final int round;
  private final List<String> authors;
  private final Random random;
  private int contents;

  /**
   * Draws the plan for a round, counted from 1. The first rounds have fixed faults, so that a short
   * run covers those faults.
   */
  RoundPlan(int round, List<String> members, Random random) {
    this.round = round;
    this.random = random;
    crash = drawCrash();
    objection = drawObjection();
    authors = objection == Objection.LOCAL_PORT_CLASH ? List.of(pick(members)) : members;
    List<String> order = shuffled(members);
    victim = order.get(0);
    survivor = order.get(1);
    pauseBeforeCrashMs = random.nextInt(MAX_PAUSE_MS);

    // The conflicting port edits come first and without a pause, because the check script cannot
    // protect a reload from an edit made after the check.
    if (objection.isPortClash()) {
      for (String path : FRONTENDS) {
        beforeCrash.add(new Step(0, write(pick(authors), path, round + " " + newContent())));
      }
    }
    // No other edit touches these files, so the survivor always has a version to publish.
    if (crash == Crash.KILL_IN_SWITCH || crash == Crash.OUTAGE) {
      for (int i = 0; i < 4; i++) {
        beforeCrash.add(new Step(0, write(survivor, "release/" + i, newContent())));
      }
    }
    boolean burst = random.nextBoolean();
    for (int i = random.nextInt(1, 4); i > 0; i--) {
      addEdits(beforeCrash, burst || crash == Crash.KILL_IN_SWITCH);
    }
    for (int i = random.nextInt(1, 4); i > 0; i--) {
      addEdits(afterCrash, burst);
    }
  }

  /** Crashes are rare because a restart takes longer than several rounds without one. */
  private Crash drawCrash() {
    if (round <= FIRST_CRASHES.size()) {
      return FIRST_CRASHES.get(round - 1);
    }
    return switch (random.nextInt(100)) {
      case 0, 1, 2, 3 -> Crash.KILL_IN_SWITCH;
      case 4, 5, 6, 7 -> Crash.KILL;
      case 8, 9 -> Crash.STOP;
      case 10, 11 -> Crash.OUTAGE;
      default -> Crash.NONE;
    };
  }

  private Objection drawObjection() {
    if (round <= Objection.values().length) {
      return Objection.values()[round - 1];
    }
    return switch (random.nextInt(20)) {
      case 0, 1, 2, 3 -> Objection.FAILING_RELOAD;
      case 4, 5 -> Objection.PORT_CLASH;
      case 6 -> Objection.LOCAL_PORT_CLASH;
      default -> Objection.NONE;
    };
  }

  private void addEdits(List<Step> steps, boolean burst) {
    for (UserEdit edit : drawEdits()) {
      steps.add(new Step(burst || random.nextBoolean() ? 0 : random.nextInt(MAX_PAUSE_MS), edit));
    }
  }

  private List<UserEdit> drawEdits() {
    String path = pick(FILES);
    int percent = random.nextInt(100);
    // Simulate configuration management that writes the same content on every member.
    if (percent < 15) {
      String content = newContent();
      return shuffled(authors).stream().map(member -> write(member, path, content)).toList();
    }
    // Simulate two users who write different contents to the same file on different members.
    if (percent < 25) {
      return shuffled(authors).stream()
          .limit(2)
          .map(member -> write(member, path, newContent()))
          .toList();
    }
    if (percent < 40) {
      String deleted = percent < 30 ? pick(DIRECTORIES) : path;
      return List.of(new UserEdit(pick(authors), Kind.DELETE, deleted, ""));
    }
    return List.of(write(pick(authors), path, newContent()));
  }

  private UserEdit write(String member, String path, String content) {
    Kind kind = random.nextBoolean() ? Kind.WRITE_IN_PLACE : Kind.RENAME_INTO_PLACE;
    return new UserEdit(member, kind, path, content);
  }

  /** All contents have the same length, so that the size of a file does not reveal an edit. */
  private String newContent() {
    return "round %06d content %02d".formatted(round, ++contents);
  }

  private List<String> shuffled(List<String> members) {
    List<String> shuffled = new ArrayList<>(members);
    Collections.shuffle(shuffled, random);
    return shuffled;
  }

  private String pick(List<String> choices) {
    return choices.get(random.nextInt(choices.size()));
  }
}
