package io.ssyncd.bench;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.zip.CRC32;

/**
 * The three copies of a replicated directory. The generated files are three levels deep, with 100
 * in each directory. Member 0 is the source of the first copy.
 */
final class DirectoryTrees {
  static final int MEMBERS = 3;
  private static final int FILES_PER_DIRECTORY = 100;
  private static final int FAN_OUT = 20;

  /** The products' own entries, which may differ between the members. */
  private static final Set<String> UNREPLICATED = Set.of(".ssyncd", ".stfolder", ".stignore");

  private final Path directory;
  private final int files;
  private final Random random = new Random(1);

  /** Both receivers have all generated files with a lower number. */
  private int firstMissing;

  DirectoryTrees(Path directory, int files) throws IOException {
    this.directory = directory;
    this.files = files;
    for (int member = 0; member < MEMBERS; member++) {
      Files.createDirectories(root(member));
    }
  }

  Path root(int member) {
    return directory.resolve("tree" + member);
  }

  /** Writes the files below a directory, and flushes them so that no product pays for that. */
  void generate(Path below, boolean empty) throws IOException {
    for (int i = 0; i < files; i++) {
      Path file = below.resolve(pathOf(i));
      if (i % FILES_PER_DIRECTORY == 0) {
        Files.createDirectories(below.resolve(directoryOf(i)));
      }
      Files.write(file, empty ? new byte[0] : randomContents());
    }
    DirectoryMeter.flush(below);
  }

  /** Returns 1 to 4 KiB. */
  byte[] randomContents() {
    byte[] contents = new byte[random.nextInt(1024, 4097)];
    random.nextBytes(contents);
    return contents;
  }

  /** Returns the relative path of a random innermost directory, or of the root if there is none. */
  String randomDirectory() {
    return files == 0 ? "." : directoryOf(random.nextInt(files));
  }

  private static String directoryOf(int file) {
    int leaf = file / FILES_PER_DIRECTORY;
    return leaf / FAN_OUT / FAN_OUT + "/" + leaf / FAN_OUT % FAN_OUT + "/" + leaf % FAN_OUT;
  }

  private static String pathOf(int file) {
    return directoryOf(file) + "/upload-" + file + ".jpg";
  }

  /** Returns whether all members have all generated files. Each file is found only once. */
  boolean isCopied() {
    while (firstMissing < files && existsEverywhere(pathOf(firstMissing))) {
      firstMissing++;
    }
    return firstMissing == files;
  }

  private boolean existsEverywhere(String path) {
    return IntStream.range(0, MEMBERS).allMatch(member -> Files.exists(root(member).resolve(path)));
  }

  /** Compares the paths and contents of the three trees, and prints a notice if they differ. */
  boolean areEqual() {
    List<Summary> all =
        IntStream.range(0, MEMBERS).parallel().mapToObj(member -> summarize(root(member))).toList();
    boolean equal = Set.copyOf(all).size() == 1 && all.get(0).files() >= files;
    if (!equal) {
      System.err.println("bench: The copies in " + directory + " differ or lack files: " + all);
    }
    return equal;
  }

  private record Summary(long files, long checksum) {}

  private static Summary summarize(Path root) {
    var visitor =
        new SimpleFileVisitor<Path>() {
          long count;
          long checksum;

          @Override
          public FileVisitResult preVisitDirectory(Path path, BasicFileAttributes attributes) {
            return isUnreplicated(path) ? FileVisitResult.SKIP_SUBTREE : FileVisitResult.CONTINUE;
          }

          @Override
          public FileVisitResult visitFile(Path path, BasicFileAttributes attributes)
              throws IOException {
            if (!isUnreplicated(path)) {
              CRC32 crc = new CRC32();
              crc.update(root.relativize(path).toString().getBytes(StandardCharsets.UTF_8));
              if (attributes.size() > 0) {
                crc.update(Files.readAllBytes(path));
              }
              count++;
              checksum += crc.getValue();
            }
            return FileVisitResult.CONTINUE;
          }
        };
    try {
      Files.walkFileTree(root, visitor);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return new Summary(visitor.count, visitor.checksum);
  }

  private static boolean isUnreplicated(Path path) {
    return UNREPLICATED.contains(String.valueOf(path.getFileName()));
  }
}
