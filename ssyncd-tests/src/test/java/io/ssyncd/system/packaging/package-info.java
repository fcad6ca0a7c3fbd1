/**
 * System tests of the Debian packages, the systemd units, the launchers and the tutorial. Start
 * with {@link PackageTest}.
 */
@NullMarked
package io.ssyncd.system.packaging;

import org.jspecify.annotations.NullMarked;
