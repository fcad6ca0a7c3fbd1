package io.ssyncd.system.conventions;

import com.tngtech.archunit.junit.AnalyzeClasses;
import com.tngtech.archunit.junit.ArchTag;
import com.tngtech.archunit.junit.ArchTest;
import com.tngtech.archunit.junit.ArchTests;

/**
 * Runs all ArchUnit rules from one test class, because importing the product's classes takes longer
 * than checking the rules.
 */
@AnalyzeClasses(packages = "io.ssyncd", importOptions = ProductClasses.class)
@ArchTag("build")
@ArchTag("short")
class ArchitectureRulesTest {
  @ArchTest static final ArchTests DEPENDENCIES = ArchTests.in(DependencyRules.class);
  @ArchTest static final ArchTests CODING = ArchTests.in(CodingRules.class);
}
