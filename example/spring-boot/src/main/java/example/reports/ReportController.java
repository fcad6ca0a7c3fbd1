package example.reports;

import java.time.Instant;
import java.util.SortedMap;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;

/** Serves the reports on every instance. */
@RestController
class ReportController {
  private final ReportJob job;

  ReportController(ReportJob job) {
    this.job = job;
  }

  @GetMapping("/reports")
  SortedMap<Instant, String> reports() {
    return job.reports();
  }
}
