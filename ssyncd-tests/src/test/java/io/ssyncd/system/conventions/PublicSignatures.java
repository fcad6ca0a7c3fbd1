package io.ssyncd.system.conventions;

import static java.util.stream.Collectors.joining;

import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.Constructor;
import java.lang.reflect.Executable;
import java.lang.reflect.Field;
import java.lang.reflect.Member;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.Type;
import java.lang.reflect.TypeVariable;
import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Lists the public API of a type, one line for each item: its kind, supertypes, permitted subtypes,
 * constructors, methods and fields, including members inherited from other ssyncd types. Types are
 * written with their generics, which determine the erased types.
 *
 * <p>Lines that contain {@link #TO_IMPLEMENT} list the abstract methods that an implementer must
 * provide.
 */
final class PublicSignatures {
  static final String TO_IMPLEMENT = ": to implement ";

  private static final String OURS = "io.ssyncd.";
  private static final Set<String> OBJECT_METHODS = Set.of("equals", "hashCode", "toString");
  private static final Set<String> ENUM_METHODS = Set.of("values", "valueOf");

  private final Class<?> type;
  private final Predicate<AnnotatedElement> hidden;
  private final boolean open;
  private final SortedSet<String> lines = new TreeSet<>();

  private PublicSignatures(Class<?> type, Predicate<AnnotatedElement> hidden) {
    this.type = type;
    this.hidden = hidden;
    // A program cannot implement a type without knowing all of its abstract methods.
    this.open = isExtensible(type) && abstractMethods().noneMatch(hidden);
  }

  /**
   * Returns the signature lines of a type, or an empty set if external code cannot access the type.
   */
  static SortedSet<String> of(Class<?> type, Predicate<AnnotatedElement> hidden) {
    PublicSignatures signatures = new PublicSignatures(type, hidden);
    if (isAccessible(type) && !hidden.test(type)) {
      signatures.describe();
    }
    return signatures.lines;
  }

  /**
   * Returns the released signatures that were removed or changed, and the abstract methods that
   * were added to released types.
   */
  static SortedSet<String> findBreakingChanges(
      SortedSet<String> released, SortedSet<String> today) {
    SortedSet<String> breaks = new TreeSet<>();
    for (String line : released) {
      if (!today.contains(line) && !line.contains(TO_IMPLEMENT)) {
        breaks.add("gone or changed: " + line);
      }
    }
    for (String line : today) {
      String type = line.substring(0, line.indexOf(':'));
      boolean known = released.contains(type + ": open to subtypes");
      if (known && line.contains(TO_IMPLEMENT) && !released.contains(line)) {
        breaks.add("asked besides: " + line);
      }
    }
    return breaks;
  }

  /** Writes each type's name once, followed by its indented signatures. */
  static String group(SortedSet<String> lines) {
    StringBuilder text = new StringBuilder();
    String previous = "";
    for (String line : lines) {
      String[] parts = line.split(": ", 2);
      if (!parts[0].equals(previous)) {
        text.append(parts[0]).append('\n');
      }
      text.append("  ").append(parts[1]).append('\n');
      previous = parts[0];
    }
    return text.toString();
  }

  /** Reverses {@link #group}. */
  static SortedSet<String> ungroup(String text) {
    SortedSet<String> lines = new TreeSet<>();
    String type = "";
    for (String line : text.lines().toList()) {
      if (line.startsWith(" ")) {
        lines.add(type + ": " + line.substring(2));
      } else {
        type = line;
      }
    }
    return lines;
  }

  private void describe() {
    add(": " + kind() + formatTypeParameters(type.getTypeParameters()));
    if (open) {
      add(": open to subtypes");
      abstractMethods().forEach(method -> add(TO_IMPLEMENT + formatSignature(method)));
    }
    if (type.isSealed() && !type.isEnum()) {
      Stream.of(type.getPermittedSubclasses())
          .filter(PublicSignatures::isAccessible)
          .forEach(permitted -> add(": permits " + permitted.getName()));
    }
    accessibleMembers(type.getDeclaredConstructors())
        .forEach(made -> add(": " + formatSignature(made)));
    for (Class<?> from : withSupertypes()) {
      supertypes(from)
          .filter(supertype -> supertype != Object.class)
          .forEach(supertype -> add(": is " + supertype.getTypeName()));
      accessibleMembers(from.getDeclaredFields())
          .forEach(field -> add(": " + formatSignature(field)));
      accessibleMembers(from.getDeclaredMethods())
          .filter(method -> from == type || !isStaticInterfaceMethod(method))
          .filter(method -> !OBJECT_METHODS.contains(method.getName()))
          .filter(method -> !from.isEnum() || !ENUM_METHODS.contains(method.getName()))
          .forEach(method -> add(": " + formatSignature(method)));
    }
  }

  private Stream<Method> abstractMethods() {
    return Stream.of(type.getMethods())
        .filter(method -> Modifier.isAbstract(method.getModifiers()));
  }

  private void add(String line) {
    lines.add(type.getName() + line);
  }

  private String kind() {
    String kind =
        type.isAnnotation()
            ? "annotation"
            : type.isInterface()
                ? "interface"
                : type.isEnum() ? "enum" : type.isRecord() ? "record" : "class";
    boolean inner = type.isMemberClass() && !Modifier.isStatic(type.getModifiers());
    return accessModifier(type.getModifiers()) + (inner ? "inner " : "") + kind;
  }

  /** Returns the type and all of its supertypes that belong to ssyncd. */
  private Set<Class<?>> withSupertypes() {
    Set<Class<?>> found = new LinkedHashSet<>(Set.of(type));
    for (Set<Class<?>> next = found; !next.isEmpty(); found.addAll(next)) {
      Set<Class<?>> above = new LinkedHashSet<>();
      for (Class<?> each : next) {
        Stream.concat(Stream.ofNullable(each.getSuperclass()), Stream.of(each.getInterfaces()))
            .filter(one -> one.getName().startsWith(OURS) && !found.contains(one))
            .forEach(above::add);
      }
      next = above;
    }
    return found;
  }

  private static Stream<Type> supertypes(Class<?> of) {
    return Stream.concat(
        Stream.ofNullable(of.getGenericSuperclass()), Stream.of(of.getGenericInterfaces()));
  }

  /** Identifies static interface methods, which subtypes do not inherit. */
  private static boolean isStaticInterfaceMethod(Method method) {
    return method.getDeclaringClass().isInterface() && Modifier.isStatic(method.getModifiers());
  }

  private <M extends Member & AnnotatedElement> Stream<M> accessibleMembers(M[] members) {
    return Arrays.stream(members)
        .filter(member -> !member.isSynthetic() && !hidden.test(member))
        .filter(member -> isUsable(member.getModifiers(), open));
  }

  private String formatSignature(Executable called) {
    int modifiers = called.getModifiers();
    boolean made = called instanceof Constructor;
    // Only a subclass can call the constructor of an abstract class, so that constructor counts as
    // protected.
    boolean forSubclasses = made && Modifier.isAbstract(type.getModifiers());
    String returned =
        called instanceof Method method ? method.getGenericReturnType().getTypeName() + " " : "";
    return (forSubclasses ? "protected " : accessModifier(modifiers))
        + (Modifier.isStatic(modifiers) ? "static " : "")
        + (open && Modifier.isFinal(modifiers) ? "final " : "")
        + formatTypeParameters(called.getTypeParameters())
        + returned
        + (made ? "new" : called.getName())
        + Stream.of(called.getGenericParameterTypes())
            .map(Type::getTypeName)
            .collect(joining(", ", "(", called.isVarArgs() ? "...)" : ")"))
        + Stream.of(called.getGenericExceptionTypes())
            .filter(PublicSignatures::isChecked)
            .map(Type::getTypeName)
            .sorted()
            .map(thrown -> " throws " + thrown)
            .collect(joining());
  }

  private static String formatSignature(Field field) {
    int modifiers = field.getModifiers();
    return accessModifier(modifiers)
        + (Modifier.isStatic(modifiers) ? "static " : "")
        + (Modifier.isFinal(modifiers) ? "final " : "")
        + field.getGenericType().getTypeName()
        + " "
        + field.getName()
        + formatConstantValue(field);
  }

  /**
   * Returns " = value" for a constant field, or an empty string. The value is part of the API
   * because the compiler inlines it into callers.
   */
  private static String formatConstantValue(Field field) {
    int both = Modifier.STATIC | Modifier.FINAL;
    boolean copied = field.getType().isPrimitive() || field.getType() == String.class;
    if (!copied || (field.getModifiers() & both) != both) {
      return "";
    }
    try {
      field.setAccessible(true);
      return " = " + String.valueOf(field.get(null)).replace("\n", "\\n");
    } catch (IllegalAccessException e) {
      throw new IllegalStateException(field.toString(), e);
    }
  }

  private static String formatTypeParameters(TypeVariable<?>[] variables) {
    return variables.length == 0
        ? ""
        : Stream.of(variables)
            .map(
                variable ->
                    variable.getName()
                        + Stream.of(variable.getBounds())
                            .map(Type::getTypeName)
                            .collect(joining(" & ", " extends ", "")))
            .collect(joining(", ", "<", "> "));
  }

  private static boolean isChecked(Type thrown) {
    return !(thrown instanceof Class<?> known
        && (RuntimeException.class.isAssignableFrom(known) || Error.class.isAssignableFrom(known)));
  }

  private static String accessModifier(int modifiers) {
    return Modifier.isProtected(modifiers) ? "protected " : "";
  }

  private static boolean isUsable(int modifiers, boolean open) {
    return Modifier.isPublic(modifiers) || (open && Modifier.isProtected(modifiers));
  }

  private static boolean isAccessible(Class<?> type) {
    Class<?> around = type.getEnclosingClass();
    return !type.isAnonymousClass()
        && !type.isLocalClass()
        && (around == null
            ? Modifier.isPublic(type.getModifiers())
            : isAccessible(around) && isUsable(type.getModifiers(), isExtensible(around)));
  }

  /** Returns whether external code can extend or implement the type. */
  private static boolean isExtensible(Class<?> type) {
    return !type.isSealed()
        && !Modifier.isFinal(type.getModifiers())
        && (type.isInterface()
            || Stream.of(type.getDeclaredConstructors())
                .map(Constructor::getModifiers)
                .anyMatch(it -> Modifier.isPublic(it) || Modifier.isProtected(it)));
  }
}
