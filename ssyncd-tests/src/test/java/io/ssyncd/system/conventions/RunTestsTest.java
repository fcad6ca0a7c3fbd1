package io.ssyncd.system.conventions;

import static io.ssyncd.system.conventions.Checkout.TOP;
import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.testkit.ExternalCommand;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs {@code ./run-tests} and the scripts that its steps call in a small repository with the areas
 * a, b and c. Maven and the linters are stubs there.
 */
@Tag("build")
class RunTestsTest {
  private static final String MAVEN =
      """
      #!/bin/bash
      echo "mvn $*"
      [[ $* =~ ssyncd.reports=([a-z]+) ]] || exit 0
      reports=ssyncd-testkit/target/surefire-reports/${BASH_REMATCH[1]}
      mkdir -p "$reports"
      echo "<testsuite name='A'><testcase name='t'/></testsuite>" >"$reports/TEST-A.xml"
      """;

  @TempDir Path checkout;

  @BeforeEach
  void createRepository() throws IOException {
    Files.writeString(Files.createDirectory(checkout.resolve("bin")).resolve("mvn"), MAVEN);
    shell(
        """
        env -C "$1" cp --parents run-tests scripts/{build-and-test,build-release,changed-areas} \
          scripts/test-areas.sh build/expected-skips.txt \
          ssyncd-testkit/src/main/java/io/ssyncd/testkit/report/TestSummary.java "$PWD"
        chmod +x bin/mvn
        for stub in bin/ansible-lint scripts/{check-shell,check-python,install-packages}; do
          ln -s /bin/true $stub
        done
        mkdir -p deploy/ansible ssyncd-testkit/src/test
        printf '@%s("a")' Tag >ssyncd-testkit/src/test/ATest.java
        git init -q
        commit a.0 b.0 c.0
        cat >build/test-areas.conf <<END
        last-release $(git rev-parse HEAD)
        area a
        paths a.*
        drill 60 echo slow
        area b
        paths b.*
        drill 1 . ./b.0
        area c
        paths c.*
        short . ./c.0
        drill 1 echo last
        END
        """);
  }

  @Test
  void ordersAreasByTheirLatestChange() throws IOException {
    assertThat(changedAfter("commit README.md")).isEmpty();
    assertThat(changedAfter("commit a.1; commit c.1")).containsExactly("c", "a");
    assertThat(changedAfter("commit a.1 b.1 b.2")).containsExactly("b", "a", "c");
    assertThat(changedAfter("git rm -q c.1; commit")).containsExactly("c", "b", "a");
    assertThat(changedAfter("commit ssyncd-testkit/src/test/ATest.java"))
        .containsExactly("a", "c", "b");
    assertThat(changedAfter("touch b.uncommitted")).containsExactly("b", "a", "c");
  }

  @Test
  void allAreasFollowAfterAChangeToASharedFileOrWithoutHistory() throws IOException {
    assertThat(changedAfter("commit b.1; commit pom.xml")).startsWith("b").hasSize(3);
    assertThat(changedAfter("rm -rf .git")).containsExactlyInAnyOrder("a", "b", "c");
  }

  @Test
  void ciRunsTheFixedStepsThenTheChangedAreasAndNamesWhatDidNotFit() throws IOException {
    assertThat(shell("commit a.1; commit b.1; SSYNCD_SEED=17 ./run-tests ci"))
        .containsSubsequence(
            "ShellCheck: passed",
            "-Dssyncd.seed=17",
            "everyday tests: passed",
            "-Dssyncd.groups=short & !soak",
            "c: . ./c.0: passed",
            "b: . ./b.0: passed",
            "-Dssyncd.groups=a & !short & !soak -Dssyncd.deadline=",
            "left out for lack of time",
            "\n  a: echo slow\n",
            "ci passed",
            "SSYNCD_SEED=17")
        .doesNotContain("echo last");
  }

  @Test
  void everydayTestsFailIfEitherMavenProcessFails() throws IOException {
    shell("echo '[[ $* != *$FAILING_GOAL* ]] || exit 7' >>bin/mvn");
    for (String goal : List.of("verify", "surefire:test")) {
      assertThat(shell("! FAILING_GOAL=" + goal + " ./run-tests"))
          .contains("everyday tests: FAILED with exit code 7");
    }
  }

  @Test
  void allContinuesAfterAFailedAreaAndThenFails() throws IOException {
    assertThat(shell("echo 'exit 7' >b.0; ! ./run-tests all"))
        .containsSubsequence(
            "a: echo slow: passed",
            "b.0: FAILED with exit code 7",
            "c: echo last: passed",
            "all FAILED");
  }

  @Test
  void drillThatCannotRunIsNotReportedAsComplete() throws IOException {
    String output = shell("echo 'exit 69' >b.0; ./run-tests b || echo 'The run failed.'");

    assertThat(output).contains("expected-skips.txt does not list");
    if (System.getProperty("user.name").equals("root")
        && Files.readString(Path.of("/etc/os-release")).contains("VERSION_CODENAME=bookworm")) {
      assertThat(output).contains("The run failed.");
    } else {
      assertThat(output).contains("passed with INCOMPLETE steps");
    }
  }

  @Test
  void stepThatHangsFailsCiAtTheTimeLimit() throws IOException {
    assertThat(shell("echo 'sleep infinity' >c.0; ! SSYNCD_CI_MINUTES=1 ./run-tests ci"))
        .contains("FAILED, because it still ran at the time limit of 1 min");
  }

  @Test
  void failedStepLeavesNoDetachedProcessAndSparesOtherProcesses() throws IOException {
    String commands =
        """
        sleep 50 &
        echo 'setsid sleep 50 & echo $! >child; exit 7' >b.0
        ./run-tests b || echo "Exit code $?."
        kill $!
        """;

    assertThat(shell(commands)).contains("outlived the step", "Exit code 1.");
    assertChildHasExited();
  }

  @Test
  void runInterruptedTwiceKillsAProcessThatIgnoresSigtermAndPrintsTheSummary() throws IOException {
    String commands =
        """
        mkfifo started
        cat >b.0 <<'END'
        trap 'kill -INT $(<runner); exit' TERM
        setsid bash -c 'trap "" TERM; echo $$ >started; exec sleep 50' &
        wait
        END
        env --default-signal=INT ./run-tests b &
        echo $! >runner
        cat started >child
        kill -INT $!
        wait $! || echo "Exit code $?."
        """;

    assertThat(shell(commands)).containsSubsequence("INTERRUPTED", "b FAILED", "Exit code 130.");
    assertChildHasExited();
  }

  @Test
  void rejectsWrongArguments() throws IOException {
    assertThat(shell("./run-tests $'b\\nc' || echo $?")).isEqualTo("64\n");
    assertThat(shell("scripts/changed-areas HEAD || echo $?")).isEqualTo("64\n");
  }

  @Test
  void readsAreasWithCrlfLineEndings() throws IOException {
    assertThat(shell("sed -i 's/$/\\r/' build/test-areas.conf; commit b.1; scripts/changed-areas"))
        .isEqualTo("b\n");
  }

  @Test
  void findsBothAreasOfARenamedFileFromAnotherDirectory() throws IOException {
    assertThat(shell("git mv a.0 'b.new name'; cd build; ../scripts/changed-areas").lines())
        .containsExactlyInAnyOrder("a", "b");
  }

  @Test
  void allAreasCountAsChangedInAShallowCloneThatHoldsTheRelease() throws IOException {
    assertThat(shell("commit b.1; git rev-parse HEAD >.git/shallow; scripts/changed-areas 2>&1"))
        .contains("every area counts as changed")
        .doesNotContain("fatal");
  }

  @Test
  void concurrentRequestsForAReleaseShareOneBuild() throws IOException {
    String commands =
        """
        mkfifo started finish errors
        echo "echo >>'$PWD/builds'; echo >'$PWD/started'; read -r <'$PWD/finish'" >bin/mvn
        scripts/build-release HEAD >first 2>/dev/null &
        read -r <started
        scripts/build-release HEAD >second 2>errors &
        head -n 1 errors
        echo >finish
        wait
        cmp first second
        echo "Builds: $(wc -l <builds)"
        """;

    assertThat(shell(commands).lines())
        .containsExactly("build-release: waiting for another build of HEAD", "Builds: 1");
  }

  /** A zombie counts as exited, because a container's init may never reap it. */
  private void assertChildHasExited() throws IOException {
    assertThat(shell("pid=$(<child); grep -s ^State /proc/$pid/status || echo gone"))
        .containsAnyOf("gone", "zombie");
  }

  private List<String> changedAfter(String commands) throws IOException {
    return shell(commands + "; scripts/changed-areas").lines().toList();
  }

  /** Runs commands that must succeed. {@code commit FILE...} changes and commits those files. */
  private String shell(String commands) throws IOException {
    String prelude =
        """
        cd "$0"
        unset SSYNCD_CI_MINUTES "${!GIT_@}"
        export PATH=$PWD/bin:$PATH GIT_CONFIG_GLOBAL=/dev/null
        commit() {
          for file; do echo >>"$file"; done
          git add --all
          git -c user.name=test -c user.email=test@ssyncd.invalid commit -qm change
        }
        """;
    var result =
        ExternalCommand.run(
            List.of("bash", "-ec", prelude + commands, checkout.toString(), TOP.toString()));
    assertThat(result.exitCode()).as("%s%s", result.stdout(), result.stderr()).isZero();
    return result.stdout();
  }
}
