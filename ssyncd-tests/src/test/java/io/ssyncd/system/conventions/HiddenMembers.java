package io.ssyncd.system.conventions;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.joining;

import com.sun.source.tree.ClassTree;
import com.sun.source.tree.CompilationUnitTree;
import com.sun.source.tree.MethodTree;
import com.sun.source.tree.VariableTree;
import com.sun.source.util.JavacTask;
import com.sun.source.util.TreePathScanner;
import com.sun.source.util.Trees;
import java.io.IOException;
import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.Constructor;
import java.lang.reflect.Executable;
import java.lang.reflect.Field;
import java.lang.reflect.Type;
import java.nio.file.Path;
import java.util.Collection;
import java.util.HashSet;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.tools.JavaCompiler;
import javax.tools.StandardJavaFileManager;
import javax.tools.ToolProvider;

/**
 * The types and members whose Javadoc has the tag {@code @hidden}. Class files lack that tag, so it
 * is read from the sources.
 */
final class HiddenMembers {
  private static final Pattern TAG = Pattern.compile("(?m)^\\s*@hidden\\b");
  private static final Pattern QUALIFIER_OR_ANNOTATION = Pattern.compile("\\w+[.$]|@\\w+|\\s");

  private final Set<String> keys = new HashSet<>();

  HiddenMembers(Collection<Path> sources) throws IOException {
    JavaCompiler compiler = ToolProvider.getSystemJavaCompiler();
    try (StandardJavaFileManager files = compiler.getStandardFileManager(null, null, UTF_8)) {
      JavacTask task =
          (JavacTask)
              compiler.getTask(
                  null, files, null, null, null, files.getJavaFileObjectsFromPaths(sources));
      for (CompilationUnitTree unit : task.parse()) {
        new Scanner(Trees.instance(task)).scan(unit, unit.getPackageName() + ".");
      }
    }
  }

  /** Returns whether a class, field, method or constructor is hidden, or lies in a hidden class. */
  boolean contains(AnnotatedElement element) {
    if (element instanceof Class<?> type) {
      Class<?> outer = type.getEnclosingClass();
      return keys.contains(type.getName()) || (outer != null && contains(outer));
    }
    if (element instanceof Field field) {
      return keys.contains(field.getDeclaringClass().getName() + "$" + field.getName());
    }
    Executable called = (Executable) element;
    return keys.contains(
        called.getDeclaringClass().getName()
            + "$"
            + (called instanceof Constructor ? "<init>" : called.getName())
            + parameters(Stream.of(called.getGenericParameterTypes()).map(Type::getTypeName)));
  }

  /** Reduces parameter types to the simple names that sources and reflection have in common. */
  private static String parameters(Stream<String> types) {
    return types
        .map(type -> type.replace("...", "[]"))
        .map(type -> QUALIFIER_OR_ANNOTATION.matcher(type).replaceAll(""))
        .collect(joining(",", "(", ")"));
  }

  /** Each method's second argument is the prefix of the keys in the enclosing package or class. */
  private final class Scanner extends TreePathScanner<Void, String> {
    private final Trees trees;

    Scanner(Trees trees) {
      this.trees = trees;
    }

    @Override
    public Void visitClass(ClassTree type, String prefix) {
      addIfHidden(prefix + type.getSimpleName());
      return super.visitClass(type, prefix + type.getSimpleName() + "$");
    }

    @Override
    public Void visitMethod(MethodTree method, String prefix) {
      Stream<String> types = method.getParameters().stream().map(each -> each.getType().toString());
      addIfHidden(prefix + method.getName() + parameters(types));
      return null;
    }

    @Override
    public Void visitVariable(VariableTree field, String prefix) {
      addIfHidden(prefix + field.getName());
      return null;
    }

    private void addIfHidden(String key) {
      String comment = trees.getDocComment(getCurrentPath());
      if (comment != null && TAG.matcher(comment).find()) {
        keys.add(key);
      }
    }
  }
}
