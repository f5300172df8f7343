"""The modules of 0.2.0 that have moved or were merged, and where they are now."""

from typing import Final

PACKAGES: Final = ("consensus", "crypto", "fl", "ledger", "scenarios")
"""The packages that 0.1.0 installed at the top level, and 0.2.0 below `tclearn`."""

MOVED: Final = {
    "consensus.judging": "consensus.validity",
    "consensus.protocols.pbft.grounds": "consensus.protocols.pbft.justification",
    "consensus.protocols.scp.pledges": "consensus.protocols.scp.predicates",
    "consensus.protocols.scp.searching": "consensus.protocols.scp.ballot_candidates",
    "consensus.quorums.analysis.health": "consensus.quorums.analysis.intactness",
    "consensus.quorums.analysis.trust": "consensus.quorums.analysis.fbas",
    "consensus.quorums.masks": "consensus.quorums.bitsets",
    "crypto.classical": "crypto.pki",
    "crypto.known_items": "crypto.decode_cache",
    "crypto.norm_proof.edition": "crypto.norm_proof.versions",
    "crypto.once": "crypto.identity_cache",
    "crypto.sealed_file": "crypto.encrypted_file",
    "crypto.stretch": "crypto.prg",
    "fl.certificate": "fl.certified_robustness",
    "fl.cohort": "fl.data",
    "fl.cohort.division": "fl.data.splits",
    "fl.cohort.oddities": "fl.data.column_warnings",
    "fl.cohort.preparation": "fl.data.preprocessing",
    "fl.cohort.proposal": "fl.data.column_inference",
    "fl.cohort.recipes": "fl.data.builtin_datasets",
    "fl.cohort.units": "fl.data.patient_groups",
    "fl.foreign": "fl.weight_import",
    "fl.harm": "fl.backdoor_detection",
    "fl.history": "fl.adaptive_thresholds",
    "fl.marks": "fl.watermarking",
    "fl.membership": "fl.membership_inference",
    "fl.planning.yardsticks": "fl.planning.baselines",
    "fl.prepared": "fl.pipeline",
    "fl.private": "fl.dp",
    "fl.tables": "fl.readers",
    "fl.tables.gaps": "fl.readers.missing_values",
    "fl.tables.leftovers": "fl.readers.non_data_rows",
    "ledger.audit.charges": "ledger.audit.attribution",
    "ledger.audit.kept": "ledger.audit.evidence_files",
    "ledger.audit.lone_record": "ledger.audit.inclusion",
    "ledger.audit.misplaced": "ledger.audit.renamed_segments",
    "ledger.audit.recorded": "ledger.audit.onchain_evidence",
    "ledger.audit.subject": "ledger.audit.target",
    "ledger.authority": "ledger.seal_verification",
    "ledger.evidence.judgement": "ledger.evidence.verify",
    "ledger.evidence.words": "ledger.evidence.describe",
    "ledger.groups": "ledger.group_testing",
    "ledger.hiding": "ledger.secure_aggregation",
    "ledger.hiding.collecting": "ledger.secure_aggregation.masking",
    "ledger.hiding.kept_keys": "ledger.secure_aggregation.keystore",
    "ledger.hiding.opening": "ledger.secure_aggregation.unmasking",
    "ledger.hiding.summed": "ledger.secure_aggregation.unmasking_state",
    "ledger.holdings": "ledger.data_commitments",
    "ledger.search": "ledger.poisoner_search",
    "ledger.standing": "ledger.reputation",
    "ledger.storage.guards": "ledger.storage.sign_state",
    "ledger.storage.opened_sums": "ledger.storage.decryption_log",
    "scenarios.adversaries": "simulation.adversaries",
    "scenarios.adversaries.conduct": "simulation.adversaries.fault_model",
    "scenarios.agreement": "simulation.consensus_only",
    "scenarios.articles": "studies.papers",
    "scenarios.cli": "cli",
    "scenarios.coalition": "simulation.coalition",
    "scenarios.coalition.conclusion": "simulation.coalition.collect_results",
    "scenarios.coalition.founding": "simulation.coalition.bootstrap",
    "scenarios.coalition.hospital.catching_up": "simulation.coalition.hospital.state_sync",
    "scenarios.coalition.hospital.contributing": "simulation.coalition.hospital.training_round",
    "scenarios.coalition.hospital.judgement": "simulation.coalition.hospital.validation",
    "scenarios.coalition.hospital.member": "simulation.coalition.hospital.hospital",
    "scenarios.coalition.hospital.reception": "simulation.coalition.hospital.message_checks",
    "scenarios.coalition.learning.own_learning": "simulation.coalition.learning.plugins",
    "scenarios.coalition.learning_alone": "simulation.coalition.fl_only",
    "scenarios.coalition.on_test": "simulation.coalition.evaluation",
    "scenarios.coalition.sums": "simulation.coalition.aggregation",
    "scenarios.coalition.wire.sealing": "simulation.coalition.wire.block_builder",
    "scenarios.errors": "config.errors",
    "scenarios.exploration": "analysis.exploration",
    "scenarios.marks": "analysis.watermarking",
    "scenarios.notebook": "api",
    "scenarios.observers": "analysis.leakage",
    "scenarios.observers.members": "analysis.leakage.matrix",
    "scenarios.observers.overheard": "analysis.leakage.transcript",
    "scenarios.observers.years": "analysis.leakage.quantum_horizon",
    "scenarios.replay": "analysis.replay",
    "scenarios.replay.again": "analysis.replay.replay_run",
    "scenarios.replay.levels": "analysis.replay.audit",
    "scenarios.replay.parting": "analysis.replay.fork_point",
    "scenarios.reports": "reports",
    "scenarios.reports.compared": "analysis.security_comparison",
    "scenarios.reports.dimensions": "analysis.security_scores",
    "scenarios.reports.measured": "analysis.run_measurements",
    "scenarios.reports.story": "reports.summary",
    "scenarios.reports.thinning": "reports.downsampling",
    "scenarios.results": "",
    "scenarios.runs": "simulation.runs",
    "scenarios.runs.drill": "simulation.runs.recall_metrics",
    "scenarios.runs.frame": "simulation.runs.dataframe_input",
    "scenarios.runs.joint_key_cheats": "simulation.runs.threshold_he_attacks",
    "scenarios.runs.moments": "simulation.runs.chain_position",
    "scenarios.runs.words": "simulation.runs.summary_text",
    "scenarios.runtime": "simulation.engine",
    "scenarios.runtime.barrier": "simulation.engine.resume_point",
    "scenarios.runtime.me": "simulation.engine.node_config",
    "scenarios.runtime.moves": "simulation.engine.adversary_api",
    "scenarios.runtime.network.cuts": "simulation.engine.network.partitions",
    "scenarios.runtime.own_adversary": "simulation.engine.adversary_plugin",
    "scenarios.runtime.own_protocol": "simulation.engine.protocol_plugin",
    "scenarios.runtime.own_state": "simulation.engine.plugin_snapshot",
    "scenarios.scenario": "config",
    "scenarios.scenario.later_keys": "config.digest_defaults",
    "scenarios.scenario.own_code": "config.plugins",
    "scenarios.scenario.own_determinism": "config.plugin_imports",
    "scenarios.scenario.own_names": "config.plugin_refs",
    "scenarios.scenario.own_objects": "config.python_overrides",
    "scenarios.scenario.shipped": "config.library",
    "scenarios.scenario.shortening": "config.fault_pruning",
    "scenarios.scenario.streams": "config.rng",
    "scenarios.scenario.yaml_places": "config.yaml_loader",
    "scenarios.screening": "simulation.screening",
    "scenarios.studies": "studies",
    "scenarios.studies.chance": "studies.random_faults",
    "scenarios.studies.combining": "studies.grid",
    "scenarios.studies.coordinate": "studies.scheduler",
    "scenarios.studies.facts": "studies.results_schema",
    "scenarios.system": "osutil",
    "scenarios.system.collector": "osutil.gc_tuning",
    "scenarios.text": "formatting",
    "scenarios.text.words": "formatting.humanize",
    "scenarios.trust": "analysis.quorums",
    "scenarios.trust.scenario": "analysis.quorums.inputs",
    "scenarios.trust.picture": "reports.quorum_graph",
    "scenarios.views": "reports.console",
    "scenarios.views.sees": "reports.console.leakage",
}
"""Old and new names below `tclearn`. The modules of a package follow it, unless they are listed."""


def _move(name: str) -> str:
    if name in MOVED:
        return MOVED[name]
    package, dot, module = name.rpartition(".")
    return f"{_move(package)}.{module}" if dot else name


_FROM_IMPORTS: Final = {
    f"{_move(old.rpartition('.')[0])}.{old.rpartition('.')[2]}": old for old in MOVED
}
"""``from OLD_PACKAGE import OLD_MODULE`` asks for the old module in the new package."""


def new_name(name: str) -> str:
    """The present name of a module, which is given with or without ``tclearn.``."""
    if name == "tclearn":
        return name
    short = name.removeprefix("tclearn.")
    return f"tclearn.{_move(_FROM_IMPORTS.get(short, short))}".rstrip(".")
