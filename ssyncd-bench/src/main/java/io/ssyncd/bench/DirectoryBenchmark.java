package io.ssyncd.bench;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.testkit.NetworkNamespace;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * Measures a shared directory on three members, beside Syncthing and lsyncd. The products run one
 * after the other. {@link DirectoryMeter} explains the fields. A run fails if the copies differ.
 *
 * <p>Trees are deleted only after the last measurement, because ext4 can be slow to create files
 * after a mass deletion.
 */
final class DirectoryBenchmark {
  private final Path directory;
  private final int files;
  private final BenchmarkResults results = new BenchmarkResults();
  private boolean equal = true;

  DirectoryBenchmark(Path directory, int files) {
    this.directory = directory;
    this.files = files;
  }

  /**
   * Lets each product copy its own tree of files of 1 to 4 KiB to two empty members. The fields
   * {@code toSyncthing.*} and {@code toLsyncd.*} divide ssyncd's result by the other product's. If
   * the property {@code ssyncd.bench.from} names an earlier release, that release replaces the
   * other products as {@code baseline}.
   */
  boolean runFirstCopy(int rounds, ObjectNode out) throws IOException, InterruptedException {
    List<String> products =
        selectProducts(
            SystemBench.configuredBaseline().isPresent()
                ? "ssyncd,baseline"
                : "ssyncd,lsyncd,syncthing");
    for (int round = 0; round < rounds; round++) {
      for (String name : products) {
        Path own = directory.resolve(name + round);
        DirectoryTrees trees = new DirectoryTrees(own, files);
        trees.generate(trees.root(0), false);
        measureAlone(name, own, trees, true);
      }
    }
    return finish(out);
  }

  /**
   * Measures the running costs of a tree of empty files. Only the first product has to copy it,
   * because all products use the same three trees.
   *
   * @param keep a directory that keeps the trees and ssyncd's data for later runs; empty for none
   */
  boolean runLarge(String keep, int restarts, ObjectNode out)
      throws IOException, InterruptedException {
    List<String> products = selectProducts("ssyncd,lsyncd");
    Path kept = keep.isEmpty() ? directory : Path.of(keep, Integer.toString(files));
    DirectoryTrees trees = new DirectoryTrees(kept, files);
    boolean firstCopy = !Files.exists(kept.resolve("generated"));
    if (firstCopy) {
      trees.generate(trees.root(0), true);
      Files.createFile(kept.resolve("generated"));
    }
    for (String name : products) {
      if (name.equals("ssyncd")) {
        measureBesideEmptyCluster(kept.resolve(name), trees, firstCopy, restarts, out);
      } else {
        measureAlone(name, directory.resolve(name), trees, firstCopy);
      }
      firstCopy = false;
    }
    return finish(out);
  }

  private static List<String> selectProducts(String defaults) {
    List<String> selected = new ArrayList<>();
    for (String name : System.getProperty("ssyncd.bench.products", defaults).split(",", -1)) {
      boolean available =
          switch (name) {
            case "ssyncd" -> true;
            case "baseline" -> SystemBench.configuredBaseline().isPresent();
            case "lsyncd" ->
                MeasuredProcess.isInstalled(name) && MeasuredProcess.isInstalled("rsync");
            case "syncthing" ->
                MeasuredProcess.isInstalled(name) && NetworkNamespace.isRunningAsRoot();
            default -> throw new IllegalArgumentException("no product " + name);
          };
      if (available) {
        selected.add(name);
      }
    }
    return selected;
  }

  private void measureAlone(String name, Path own, DirectoryTrees trees, boolean firstCopy)
      throws IOException, InterruptedException {
    try (DirectoryReplicator product =
        switch (name) {
          case "lsyncd" -> new LsyncdReplicator(own, trees);
          case "syncthing" -> new SyncthingReplicator(own, trees);
          case "baseline" ->
              new SsyncdReplicator(own, trees, false)
                  .running(SystemBench.configuredBaseline().orElseThrow());
          default -> new SsyncdReplicator(own, trees, false);
        }) {
      DirectoryMeter meter = new DirectoryMeter(name, product, trees, results);
      meter.start(firstCopy);
      meter.warmUp();
      // Only a JVM has an idle load that takes long to measure.
      meter.measureChangesAndIdleLoad(
          Integer.getInteger("ssyncd.bench.seconds", product instanceof SsyncdReplicator ? 10 : 3));
      meter.measureMemory();
      meter.measureRestart(0);
    }
    equal &= trees.areEqual();
  }

  /**
   * Runs a second cluster, {@code empty}, whose directory has no generated files. Both clusters run
   * at the same time, because a daemon's idle load falls with its age. The fields {@code extra.*}
   * are the differences. {@code extra.restartCpuS} is therefore the cost of a full scan, including
   * the inotify watches.
   */
  private void measureBesideEmptyCluster(
      Path own, DirectoryTrees trees, boolean firstCopy, int restarts, ObjectNode out)
      throws IOException, InterruptedException {
    DirectoryTrees none = new DirectoryTrees(directory.resolve("empty"), 0);
    try (SsyncdReplicator baseline = new SsyncdReplicator(directory.resolve("empty"), none, false);
        SsyncdReplicator product = new SsyncdReplicator(own, trees, false)) {
      DirectoryMeter empty = new DirectoryMeter("empty", baseline, none, results);
      DirectoryMeter full = new DirectoryMeter("ssyncd", product, trees, results);
      empty.start(false);
      empty.warmUp();
      full.start(firstCopy);
      full.warmUp();
      // A minute includes one of the JVM's periodic garbage collections.
      full.measureChangesAndIdleLoad(Integer.getInteger("ssyncd.bench.seconds", 60), empty);
      empty.measureMemory();
      full.measureMemory();
      for (int member = 0; member < product.writers(); member++) {
        results.add(
            "ssyncd.indexMib" + (member + 1),
            product.indexBytes(member) / DirectoryMeter.BYTES_PER_MIB);
        writeExtra(out, "idleCpuPercent" + (member + 1));
        writeExtra(out, "residentMib" + (member + 1));
      }
      empty.measureRestart(0);
      for (int round = 0; round < restarts; round++) {
        full.measureRestart(round);
      }
      writeExtra(out, "restartCpuS");
    }
    equal &= trees.areEqual();
  }

  private void writeExtra(ObjectNode out, String field) {
    double extra = results.median("ssyncd." + field) - results.median("empty." + field);
    out.put("extra." + field, BenchmarkResults.roundForReport(extra));
  }

  private boolean finish(ObjectNode out) {
    out.put("files", files);
    out.put("tls", true);
    out.put("copiesEqual", equal);
    for (String field :
        List.of("firstCopyS", "firstCopyCpuS", "visibleP50Ms", "changeCpuS", "restartS")) {
      results.writeRatio(out, "toSyncthing." + field, "ssyncd." + field, "syncthing." + field);
      results.writeRatio(out, "toLsyncd." + field, "ssyncd." + field, "lsyncd." + field);
      results.writeRatio(out, "toBaseline." + field, "ssyncd." + field, "baseline." + field);
    }
    results.writeToJson(out);
    return equal;
  }
}
