package io.kintsugi.contract.risk;

import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.core.KintsugiException;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/// The risks that a caller has accepted for one action. They travel with the request to the code
/// that decides, which calls [#require] in the same transaction or lock as the action itself.
public record AcceptedRisks(List<Risk> risks) {
  public static final AcceptedRisks NONE = new AcceptedRisks(List.of());

  /// What `force` stands for when an origin or a node is removed.
  public static final AcceptedRisks FORCED_REMOVAL =
      of(Risk.DATA_LOSS, Risk.UNREADABLE_DATA, Risk.WRITES_STOP, Risk.LOWER_PROTECTION);

  public AcceptedRisks {
    risks = List.copyOf(risks.stream().distinct().sorted().toList());
  }

  public static AcceptedRisks of(Risk... risks) {
    return new AcceptedRisks(List.of(risks));
  }

  /// Parses labels that are separated by commas. Throws [IllegalArgumentException] for an unknown
  /// one.
  public static AcceptedRisks parse(String labels) {
    return new AcceptedRisks(
        Arrays.stream(labels.split(",", -1))
            .filter(label -> !label.isBlank())
            .map(label -> LabeledEnum.parse(Risk.class, label.strip()))
            .toList());
  }

  public boolean contains(Risk risk) {
    return risks.contains(risk);
  }

  public AcceptedRisks with(Risk risk) {
    return new AcceptedRisks(Stream.concat(risks.stream(), Stream.of(risk)).toList());
  }

  /// Adds the risk for which a flag such as `force` stands, if the flag is set.
  public AcceptedRisks withIf(boolean flag, Risk risk) {
    return flag ? with(risk) : this;
  }

  /// Throws the [refusal][Risk#refusal] of `risk`, unless it is accepted.
  public void require(Risk risk, String consequence) throws KintsugiException {
    if (!contains(risk)) {
      throw risk.refusal(consequence);
    }
  }

  /// Returns the text that [#parse] reads.
  public String labels() {
    return risks.stream().map(Risk::label).collect(Collectors.joining(","));
  }
}
