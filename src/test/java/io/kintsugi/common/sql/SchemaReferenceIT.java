package io.kintsugi.common.sql;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.SQLException;
import org.junit.jupiter.api.Test;

/// Compares the schema reference with a database to which all migrations were applied.
class SchemaReferenceIT {
  private static final Path PAGE = Path.of("docs/contributing/schema.md");
  private static final String REGENERATE =
      "mvn verify -Dtest=None -Dsurefire.failIfNoSpecifiedTests=false"
          + " -Dit.test=SchemaReferenceIT -Dkintsugi.regenerate=true";

  @Test
  void referenceIsCurrentAndDescribesEveryTable() throws IOException, SQLException {
    var reference = new SchemaReference(Files.readString(PAGE));
    String current;
    try (var connection = TestPostgres.freshDatabaseWithAllSchemas().connect()) {
      current = reference.render(connection);
    }
    if (Boolean.getBoolean("kintsugi.regenerate")) {
      Files.writeString(PAGE, current);
    }

    assertThat(PAGE)
        .as("The schema reference is outdated. Regenerate it with:%n%s%n", REGENERATE)
        .hasContent(current);
    assertThat(reference.undescribedTables())
        .as("Tables without a description. Write one below their heading in %s", PAGE)
        .isEmpty();
  }
}
