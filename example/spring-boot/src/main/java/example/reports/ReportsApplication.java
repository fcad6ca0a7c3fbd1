package example.reports;

import io.ssyncd.embed.ClusterMember;
import io.ssyncd.log.LogRefusedException;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.boot.context.properties.ConfigurationPropertiesScan;
import org.springframework.context.annotation.Bean;

/** A service whose instances form a cluster, which creates one report for each period. */
@SpringBootApplication
@ConfigurationPropertiesScan
public class ReportsApplication {
  public static void main(String[] args) {
    SpringApplication.run(ReportsApplication.class, args);
  }

  /**
   * Does not wait for a quorum, so that instances can start one at a time. Spring closes the member
   * after the beans that depend on it.
   */
  @Bean
  ClusterMember clusterMember(MemberProperties properties) throws LogRefusedException {
    ClusterMember.Builder builder =
        ClusterMember.builder(properties.cluster(), properties.name())
            .members(properties.members().toArray(String[]::new))
            .directory(properties.directory());
    return (properties.tls() == null ? builder.plainText() : builder.tls(properties.tls())).start();
  }
}
