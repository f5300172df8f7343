"""Checks of the verifier that no case of the corpus misses, each with the test that does.

They need what the corpus does not write (a search, a list of records, an earlier format) or change
what it does not compare. `tests.mutants.defences` runs each test against its mutant.
"""

from dataclasses import dataclass
from functools import cache

from tests.corpus.mutants import Mutant, mutants


@cache
def _mutants_by_name(file: str) -> dict[str, Mutant]:
    return {each.name: each for each in mutants([file])}


@dataclass(frozen=True)
class Check:
    """A defence that is taken out by a mutant of `tests.corpus.mutants`."""

    against: str
    """The name of the mutant."""
    test: str
    """The test that fails with it."""

    @property
    def file(self) -> str:
        """Where the check stands, relative to the root."""
        return self.against.partition(":")[0] + ".py"

    def code(self) -> str:
        """The changed source."""
        return _mutants_by_name(self.file)[self.against].code()


CHECKS = (
    Check(
        "ledger/audit/compare:_build_fork: [replica for replica in chain.replicas if "
        "replica.holds(expected)] without replica.holds(expected)",
        "tests/ledger/audit/test_owners.py::test_a_fork_names_the_replicas_of_both_sides",
    ),
    Check(
        "ledger/audit/duplicates:list_differing_duplicates: (owner_of(other) == copy.owner and "
        "has_root(log, copy.tree.size, copy.tree.root()) for other, log in "
        "target.folders.items()) without owner_of(other) == copy.owner",
        "tests/ledger/audit/test_owners.py::test_a_second_copy_that_differs_exposes_a_rewrite",
    ),
    Check(
        "ledger/audit/duplicates:list_differing_duplicates: (owner_of(other) == copy.owner and "
        "has_root(log, copy.tree.size, copy.tree.root()) for other, log in "
        "target.folders.items()) without has_root(log, copy.tree.size, copy.tree.root())",
        "tests/ledger/audit/test_owners.py::test_a_second_copy_that_differs_exposes_a_rewrite",
    ),
    Check(
        "ledger/audit/witnesses:compare_with_copies: (twin.owner == copy.owner and "
        "has_root(twin.directory, head.size, head.root) for twin in replicas) without "
        "twin.owner == copy.owner",
        "tests/ledger/audit/test_owners.py::test_a_second_copy_that_differs_exposes_a_rewrite",
    ),
    Check(
        "ledger/audit/witnesses:compare_with_copies: (twin.owner == copy.owner and "
        "has_root(twin.directory, head.size, head.root) for twin in replicas) without "
        "has_root(twin.directory, head.size, head.root)",
        "tests/ledger/audit/test_owners.py::test_a_second_copy_that_differs_exposes_a_rewrite",
    ),
    Check(
        "ledger/audit/changes:_locate: (other for other in sound if other.identity == "
        "replica.identity) without other.identity == replica.identity",
        "tests/ledger/audit/test_owners.py::test_a_kept_copy_shows_which_verdict_was_removed",
    ),
    Check(
        "ledger/audit/cosigned:read_notes: report(path, violation)",
        "tests/ledger/audit/test_damage.py::"
        "test_windows_line_ends_in_a_checkpoint_are_named_as_the_cause",
    ),
    Check(
        'ledger/audit/coverage:describe_unknown_owners: yield f"The owner of {replica.name} is '
        "unknown, because it has no signed checkpoint. If it is a member's replica, name the "
        'folder after that hospital."',
        "tests/ledger/audit/test_owners.py::"
        "test_without_a_checkpoint_the_owner_is_unknown_and_nothing_is_called_altered",
    ),
    Check(
        "ledger/audit/run:audit_run: {folder.name: name for folder, name in owners.items() if "
        "folder.name != name} without folder.name != name",
        "tests/ledger/audit/test_owners.py::test_the_folders_of_a_run_may_be_renamed_and_swapped",
    ),
    Check(
        "ledger/audit/run:audit_run: {folder: name for name, folder in target.folders.items() "
        "if name not in target.presumed} without name not in target.presumed",
        "tests/ledger/audit/test_owners.py::"
        "test_twins_that_lost_their_names_are_not_called_altered",
    ),
    Check(
        "ledger/audit/target:_name_replicas: if name != path.name or _is_replica(path) "
        "without name != path.name",
        "tests/ledger/audit/test_owners.py::test_the_folders_of_a_run_may_be_renamed_and_swapped",
    ),
    Check(
        "ledger/audit/target:_name_replicas: owners.add(owner_of(name))",
        "tests/ledger/audit/test_owners.py::"
        "test_a_folder_that_names_nobody_counts_only_while_a_replica_is_missing",
    ),
    Check(
        "ledger/audit/target:_select_own: [path for path, name in names.items() if name == "
        "path.name] without name == path.name",
        "tests/ledger/audit/test_owners.py::test_a_stray_replica_of_another_run_is_nobodys_copy",
    ),
    Check(
        "ledger/audit/target:_select_own: run_geneses.add(max(counts, key=lambda genesis: "
        "(counts[genesis], genesis in run_geneses)))",
        "tests/ledger/audit/test_owners.py::test_a_run_is_valid_if_all_its_folders_are_renamed",
    ),
    Check(
        "ledger/audit/target:_select_own: [path for path in names if geneses[path] in "
        "run_geneses] without geneses[path] in run_geneses",
        "tests/ledger/audit/test_owners.py::test_a_stray_replica_of_another_run_is_nobodys_copy",
    ),
    Check(
        "ledger/audit/twins:match_twins: {path: name for path, name in target.duplicates.items() "
        "if path not in assigned} without path not in assigned",
        "tests/ledger/audit/test_owners.py::"
        "test_twins_that_lost_their_names_are_not_called_altered",
    ),
    Check(
        'ledger/audit/twins:describe_presumed: yield f"{owner_of(name)} has signed the logs in '
        "the folders {target.folders[name].name} and {target.folders[twin].name}, and "
        "signatures cannot tell which is its twin's. They were taken for {name} and {twin}; if "
        'that is right, give them these names."',
        "tests/ledger/audit/test_owners.py::"
        "test_twins_that_lost_their_names_are_not_called_altered",
    ),
    Check(
        "ledger/audit/twins:_find_second_log: (folder for folder, other in "
        "target.duplicates.items() if other == name) without other == name",
        "tests/ledger/audit/test_owners.py::"
        "test_a_second_copy_does_not_stand_in_for_a_missing_twin",
    ),
    Check(
        "ledger/audit/twins:_find_second_log: (candidate for candidate in folders if not "
        "shares_checkpoint(candidate, target.folders[name])) without not "
        "shares_checkpoint(candidate, target.folders[name])",
        "tests/ledger/audit/test_owners.py::"
        "test_a_second_copy_does_not_stand_in_for_a_missing_twin",
    ),
    Check(
        "ledger/audit/summary:_check_ends: [by_name[name] for name in names - stated.keys() if "
        "by_name[name].has_unknown_owner] without by_name[name].has_unknown_owner",
        "tests/ledger/audit/test_owners.py::test_a_summary_must_list_the_replica_of_every_member",
    ),
    Check(
        "ledger/audit/replica:_check_notes: [violation for violation in violations if "
        "violation.code != Code.UNKNOWN_SIGNER] without violation.code != Code.UNKNOWN_SIGNER",
        "tests/cli/test_audit_answers.py::"
        "test_a_replica_that_lost_a_join_does_not_call_the_new_witness_unknown",
    ),
    Check(
        "ledger/audit/continuations:read_prefix: tree.append(leaf_hash(payload))",
        "tests/ledger/audit/test_owners.py::test_a_second_copy_that_differs_exposes_a_rewrite",
    ),
    Check(
        "ledger/audit/witnesses:_compare_roots: {witness.owner for witness in dissenters if "
        "_name_execution(witness) == execution} without _name_execution(witness) == execution",
        "tests/simulation/runs/test_continuations.py::"
        "test_witnesses_of_another_continuation_show_no_rewrite",
    ),
    Check(
        "ledger/audit/witnesses:_report_unread_journals: [witness for witness in without_journal "
        "if witness.owner in missing] without witness.owner in missing",
        "tests/cli/test_histories.py::"
        "test_no_honest_history_is_invalid_at_any_level[another account]",
    ),
    Check(
        "ledger/audit/witnesses:compare_with_copies: log.add_rewrite(pin.level, violation, "
        "min(pin.size - 1, log.tree.size))",
        "tests/cli/test_histories.py::test_resuming_is_no_excuse_for_a_lost_verdict",
    ),
    Check(
        "ledger/audit/agreement:_list_ancestors: if state is None or state.head != "
        "replica.core_hash(replica.block_count - 1) without state is None",
        "tests/ledger/test_audit_agreement.py::"
        "test_a_model_has_no_origin_in_a_replica_that_changes_during_the_audit",
    ),
    Check(
        "ledger/audit/agreement:_list_ancestors: if state is None or state.head != "
        "replica.core_hash(replica.block_count - 1) without state.head != "
        "replica.core_hash(replica.block_count - 1)",
        "tests/ledger/test_audit_agreement.py::"
        "test_a_model_has_no_origin_in_a_replica_that_changes_during_the_audit",
    ),
    Check(
        "ledger/audit/agreement:list_damage: {finding.node for finding in findings if "
        "finding.code == Code.REPLICA_DIFFERS} without finding.code == Code.REPLICA_DIFFERS",
        "tests/ledger/test_audit_agreement.py::"
        "test_a_short_replica_is_damaged_only_if_it_lost_stated_blocks",
    ),
    Check(
        "ledger/audit/agreement:list_damage: yield Damage(replica.name, replica.block_count)",
        "tests/ledger/test_audit_agreement.py::"
        "test_a_short_replica_is_damaged_only_if_it_lost_stated_blocks",
    ),
    Check(
        "ledger/audit/agreement:_is_prefix_of_another: (other.block_count > replica.block_count "
        "and other.holds(head) for other in replicas) without other.block_count > "
        "replica.block_count",
        "tests/ledger/test_audit_agreement.py::"
        "test_a_short_replica_is_damaged_only_if_it_lost_stated_blocks",
    ),
    Check(
        "ledger/audit/agreement:_is_prefix_of_another: (other.block_count > replica.block_count "
        "and other.holds(head) for other in replicas) without other.holds(head)",
        "tests/ledger/test_audit_agreement.py::"
        "test_a_short_replica_is_damaged_only_if_it_lost_stated_blocks",
    ),
    Check(
        "ledger/audit/agreement:trace_model: raise StoreError(f'{replica.directory} changed while"
        " it was audited') from None",
        "tests/ledger/test_audit_agreement.py::"
        "test_a_model_has_no_origin_in_a_replica_that_changes_during_the_audit",
    ),
    Check(
        "ledger/audit/agreement:_list_ancestors: [model for model in accepted if model.height <= "
        "target] without model.height <= target",
        "tests/cli/test_audit_answers.py::"
        "test_rejected_and_withdrawn_updates_are_not_in_the_model[roll-back]",
    ),
    Check(
        "ledger/audit/agreement:_list_ancestors: raise StoreError('these are not the blocks that "
        "were audited')",
        "tests/ledger/test_audit_agreement.py::"
        "test_a_model_has_no_origin_in_a_replica_that_changes_during_the_audit",
    ),
    Check(
        "ledger/audit/chains:convicts: self.withheld.add(node)",
        "tests/ledger/test_audit_one_liar.py::"
        "test_who_begins_its_replica_anew_is_named_only_by_an_anchor",
    ),
    Check(
        "ledger/audit/compare:_drop_invalid_votes: (vote for vote in block.seal.votes if "
        "vote.node in valid) without vote.node in valid",
        "tests/ledger/test_audit.py::"
        "test_a_culprit_cannot_spoil_the_evidence_of_a_fork_with_a_false_vote",
    ),
    Check(
        "ledger/audit/consent:_count_withdrawn: {patient for patient, since in "
        "listed.withdrawn.items() if since <= listed.round_number} without since <= "
        "listed.round_number",
        "tests/simulation/coalition/test_records.py::"
        "test_the_audit_counts_only_in_lists_that_open_the_ledger",
    ),
    Check(
        'ledger/audit/coverage:_report_few_witnesses: yield f"The genesis limits the witnesses '
        "to {len(state.witnesses)} of {len(state.members.nodes)} members: {', "
        "'.join(state.witnesses)}. With their help, a hospital could have shown different logs,"
        ' or removed checkpoints."',
        "tests/cli/test_witnesses.py::test_an_audit_names_the_witnesses_and_what_they_could_hide",
    ),
    Check(
        "ledger/audit/coverage:not_ruled_out: yield from _report_few_witnesses(scan.originals, "
        "options.level)",
        "tests/cli/test_witnesses.py::test_an_audit_names_the_witnesses_and_what_they_could_hide",
    ),
    Check(
        "ledger/audit/coverage:_report_few_witnesses: [log.name for log in replicas if "
        "log.cosigners and (not log.is_witnessed)] without log.cosigners",
        "tests/cli/test_witnesses.py::"
        "test_a_replica_without_a_genesis_does_not_count_as_unwitnessed",
    ),
    Check(
        "ledger/audit/coverage:_report_few_witnesses: [log.name for log in replicas if "
        "log.cosigners and (not log.is_witnessed)] without not log.is_witnessed",
        "tests/cli/test_witnesses.py::test_an_audit_names_the_witnesses_and_what_they_could_hide",
    ),
    Check(
        'ledger/audit/coverage:_report_few_witnesses: yield f"Too few witnesses (other hospitals) '
        "signed the latest hash of {', '.join(owners)}, so a second history is not ruled out. "
        'More than two thirds are needed."',
        "tests/cli/test_witnesses.py::test_an_audit_lists_a_log_that_too_few_witnesses_cosigned",
    ),
    Check(
        "ledger/audit/run:_audit_consent: {replica.directory: report.size for replica, report in"
        " pairs if not replica.findings} without not replica.findings",
        "tests/simulation/coalition/test_records.py::"
        "test_without_a_valid_replica_the_audit_gives_no_count",
    ),
    Check(
        "ledger/audit/run:_audit_consent: consent.not_ruled_out.append(salt_caveat(block_rule))",
        "tests/simulation/coalition/test_records.py::"
        "test_the_audit_warns_of_salts_that_derive_from_the_seed",
    ),
    Check(
        "ledger/audit/coverage:describe_gaps: yield (LOCKED if locked else _NO_FILES)",
        "tests/ledger/test_attack_equivocation.py::"
        "test_a_replica_that_was_taken_elsewhere_is_audited_as_far_as_its_files_go",
    ),
    Check(
        "ledger/audit/witnesses:_report_withheld: yield f'The newest checkpoint of "
        "{logs[0].owner} covers {size} blocks, but {_join(sizes)} noted cosigning one of "
        "{max(sizes.values())}. Later checkpoints may have been removed.'",
        "tests/cli/test_ledger.py::"
        "test_the_newest_head_is_not_replaced_by_an_older_one_without_a_word",
    ),
    Check(
        "ledger/audit/onchain_evidence:find_faults: yield FaultOnChain(chain_id, Exclusion(node, "
        "code, height, replica))",
        "tests/ledger/test_audit_one_liar.py::"
        "test_where_the_file_of_a_record_is_gone_its_hospital_is_excluded_and_not_convicted",
    ),
    Check(
        "ledger/audit/proofs:_check_total: check_short_count(rule, short_count, content)",
        "tests/simulation/coalition/test_search.py::test_the_audit_finds_a_false_count",
    ),
    Check(
        "ledger/audit/proofs:_verify_commitment: check_direction(entry, file, context.direction)",
        "tests/simulation/coalition/test_search.py::"
        "test_hospitals_and_the_audit_find_a_false_direction",
    ),
    Check(
        "ledger/audit/cosigned:read_again: raise "
        "_malformed(expected, 'a file that changed while it was audited')",
        "tests/ledger/test_attack_checkpoints.py::"
        "test_a_checkpoint_that_is_replaced_or_removed_during_the_audit_is_a_finding",
    ),
    Check(
        "ledger/audit/replica:block_at: raise "
        "StoreError(f'{directory} changed while it was audited')",
        "tests/ledger/test_audit.py::"
        "test_a_replica_that_loses_its_blocks_during_the_audit_is_said_to_have_changed",
    ),
    Check(
        "ledger/audit/target:identify_target: raise StoreError(f'{path} is a link; give the "
        "replica itself: {path.resolve()}')",
        "tests/ledger/test_attack_equivocation.py::test_a_link_does_not_stand_in_for_a_replica",
    ),
    Check(
        "ledger/candidates:_check_collection: raise Violation(Code.BAD_COLLECTION, 'authors that "
        "the search admits', ', '.join(barred))",
        "tests/simulation/coalition/test_search.py::"
        "test_in_a_group_test_the_authors_are_exactly_the_group",
    ),
    Check(
        "ledger/format/norm:check_update_proof: raise Violation(Code.BAD_PROOF_FILE, expected, "
        "f'{len(content)} bytes')",
        "tests/ledger/test_norm.py::test_a_proof_file_that_is_too_long_is_not_read",
    ),
    Check(
        "ledger/format/norm:half_spaces: constraints.append(half_space(params, last, 0))",
        "tests/ledger/test_poisoner_search.py::test_only_a_report_of_0_or_1_can_be_proven",
    ),
    Check(
        "ledger/format/norm:half_spaces: constraints.append(half_space(params, normal, "
        "max(offset, 0)))",
        "tests/fl/defences/test_direction.py::test_an_update_goes_uphill_by_the_tolerance_at_most",
    ),
    Check(
        "ledger/seal_verification:_check_verdicts: yield Violation(Code.BAD_SCHEMA, f'at most "
        "{most} scores', str(len(seal.scores)))",
        "tests/ledger/test_versions.py::test_format_5_keeps_its_limit_of_16_scores",
    ),
    Check(
        "ledger/audit/false_updates:_accuse: yield _build_accusation(second, pair, Code.UPDATES, "
        "actual)",
        "tests/ledger/test_false_updates.py::"
        "test_two_updates_on_the_branches_of_a_fork_convict_their_author",
    ),
    Check(
        "ledger/audit/false_updates:_find_suspects: {entry.author for entry in entries if "
        "is_fork or self._invalid_proof(entry)} without is_fork",
        "tests/ledger/test_false_updates.py::"
        "test_two_updates_on_the_branches_of_a_fork_convict_their_author",
    ),
    Check(
        "ledger/format/block:decode_block: raise Violation(Code.BAD_SCHEMA, f'a launch of format "
        "{core.format.number}', 'barrier_every')",
        "tests/simulation/runs/test_continuations.py::"
        "test_a_record_of_format_6_has_neither_barriers_nor_a_nonce",
    ),
    Check(
        "ledger/format/candidate:admitted: (entry for entry in self.entries if entry.author not"
        " in refused) without entry.author not in refused",
        "tests/ledger/test_selection.py::"
        "test_an_update_without_a_cost_is_refused_and_one_with_a_cost_only_outranked",
    ),
    Check(
        "ledger/format/candidate:refused: (entry.author for entry in self.left_out if "
        "entry.author not in costs) without entry.author not in costs",
        "tests/ledger/test_selection.py::"
        "test_an_update_without_a_cost_is_refused_and_one_with_a_cost_only_outranked",
    ),
    Check(
        "ledger/seal_verification:check_restart: yield Violation(Code.BAD_RESTART, 'a restart "
        "nonce after a barrier', 'none')",
        "tests/simulation/runs/test_continuations.py::"
        "test_a_quorum_cannot_hide_a_fork_behind_a_nonce_of_its_own",
    ),
    Check(
        "ledger/seal_verification:check_restart: yield Violation(Code.BAD_RESTART, 'proofs of "
        "possession only after a barrier', 'some')",
        "tests/simulation/runs/test_continuations.py::"
        "test_only_the_first_block_after_a_barrier_may_change_the_nonce",
    ),
    Check(
        "ledger/seal_verification:check_restart: yield Violation(Code.BAD_RESTART, 'the restart "
        "nonce of the previous block', 'another')",
        "tests/simulation/runs/test_continuations.py::"
        "test_only_the_first_block_after_a_barrier_may_change_the_nonce",
    ),
    Check(
        "ledger/seal_verification:check_restart: yield from "
        "check_possessions(restart.possessions, keys, scope)",
        "tests/simulation/runs/test_continuations.py::"
        "test_a_quorum_cannot_hide_a_fork_behind_a_nonce_of_its_own",
    ),
    Check(
        "ledger/audit/consent:check_consent: "
        "result.findings.append(Finding(Code.WITHDRAWN_COMMITTED, *location, expected, "
        "str(count)))",
        "tests/simulation/coalition/test_records.py::"
        "test_the_audit_counts_only_in_lists_that_open_the_ledger",
    ),
    Check(
        "ledger/format/norm:check_short_count: raise Violation(Code.BAD_TOTAL, "
        "f'a count of {counted} short updates', str(claimed))",
        "tests/simulation/coalition/test_search.py::test_the_audit_finds_a_false_count",
    ),
    Check(
        "ledger/candidates:_check_guided_step: raise Violation(Code.BAD_GUIDE, 'no guided step "
        "without a guide', 'one')",
        "tests/ledger/test_collection.py::test_a_guided_step_needs_a_guide_in_the_genesis",
    ),
    Check(
        "ledger/state:epoch_of: raise Violation(Code.BAD_EPOCH, 'keys that members have for "
        "each other', 'none')",
        "tests/ledger/test_collection.py::test_a_chain_has_no_keys_before_its_first_epoch",
    ),
    Check(
        "ledger/membership:quorum_sets_after: raise _refuse_change(*mismatch)",
        "tests/simulation/coalition/test_quorum_slices.py::"
        "test_each_change_must_leave_slices_of_two_thirds",
    ),
    Check(
        "ledger/audit/consent:check_consent: result.findings.append(Finding(Code.RECORDS_DIFFER, "
        "*location, expected, root.hex()))",
        "tests/simulation/coalition/test_records.py::"
        "test_the_audit_counts_only_in_lists_that_open_the_ledger",
    ),
    Check(
        "ledger/audit/equivocation:_find_contradictions: {(sealed.node, sealed.statement): "
        "sealed for sealed in sources if sealed.node in suspects and "
        "self._verify(signature_check(Code.BAD_SIGNATURE, sealed, context)) is None} without "
        "self._verify(signature_check(Code.BAD_SIGNATURE, sealed, context)) is None",
        "tests/ledger/test_attack_equivocation.py::"
        "test_a_liar_cannot_escape_by_spoiling_its_own_copy_of_the_signature",
    ),
    Check(
        "ledger/audit/convictions:collect_convictions: [ruling for ruling in allowed if "
        "isinstance(ruling, Exclusion) and ruling.node not in convicted] without ruling.node "
        "not in convicted",
        "tests/ledger/test_audit_one_liar.py::"
        "test_a_hospital_that_a_file_convicts_is_not_also_listed_as_excluded",
    ),
    Check(
        "ledger/audit/convictions:_limit_culprits: [node for node in finding.culprits if "
        "chains.scope.convicts(fork.chain_id, node)] without "
        "chains.scope.convicts(fork.chain_id, node)",
        "tests/ledger/test_audit_one_liar.py::"
        "test_a_fork_does_not_convict_a_hospital_of_another_chain",
    ),
    Check(
        "ledger/audit/equivocation:_find_contradictions: (holder for holder in holders if "
        "holder.keys.is_head_certified) without holder.keys.is_head_certified",
        "tests/ledger/test_audit_one_liar.py::test_a_replica_without_votes_judges_no_equivocation",
    ),
    Check(
        "ledger/audit/replica:_link: {verdict.reason for verdict in block.seal.verdicts if "
        "not verdict.accept} without not verdict.accept",
        "tests/ledger/test_postponed_ends.py::"
        "test_a_refusal_in_only_one_replica_allows_both_counts",
    ),
    Check(
        "ledger/audit/summary:_count_rejected_rounds: {height for height in in_any if "
        "all((height in replica.postponed_ends for replica in replicas if height < "
        "replica.block_count))} without all((height in replica.postponed_ends for replica in "
        "replicas if height < replica.block_count))",
        "tests/ledger/test_postponed_ends.py::"
        "test_a_refusal_in_only_one_replica_allows_both_counts",
    ),
    Check(
        "ledger/audit/agreement:_list_ancestors: [model for model in accepted if model.height <= "
        "target] without model.height <= target",
        "tests/cli/test_audit_answers.py::test_rejected_and_withdrawn_updates_are_not_in_the_model",
    ),
    Check(
        "ledger/audit/causes:list_causes: [cause for cause in Cause if cause in causes] without "
        "cause in causes",
        "tests/ledger/audit/test_damage.py::"
        "test_a_cut_is_blamed_on_the_anchor_only_if_no_own_checkpoint_shows_it",
    ),
    Check(
        "ledger/audit/changes:_compare: [peer for peer in peers if peer.core_hash(height) == "
        "replica.core_hash(height)] without peer.core_hash(height) == replica.core_hash(height)",
        "tests/cli/test_audit_changes.py::test_in_a_fork_only_the_own_side_is_compared",
    ),
    Check(
        "ledger/audit/changes:_find_verdict: (replace(seal, signature=b'') for seal in verdicts"
        " if seal.node == node) without seal.node == node",
        "tests/cli/test_audit_changes.py::"
        "test_without_a_sound_copy_no_original_is_named[ledger/h1]",
    ),
    Check(
        "ledger/audit/changes:_list_forgeries: yield Forgery(check.code, check.node, "
        "_find_verdict(block, check.node), tuple(signed))",
        "tests/cli/test_audit_changes.py::"
        "test_without_a_sound_copy_no_original_is_named[ledger/h1]",
    ),
    Check(
        "ledger/audit/changes:list_changes: [replica for replica in main.replicas if not "
        "replica.findings] without not replica.findings",
        "tests/cli/test_audit_changes.py::"
        "test_without_a_sound_copy_no_original_is_named[ledger/h1]",
    ),
    Check(
        "ledger/audit/changes:list_model_changes: yield ModelChange(finding, "
        "places[name].height, substitute)",
        "tests/cli/test_audit_changes.py::test_a_swapped_model_is_recognised",
    ),
    Check(
        "ledger/audit/compare:check_anchored_evidence: yield _make_finding(None, None, source, "
        "Violation(Code.EVIDENCE_MISSING, expected, 'none'))",
        "tests/ledger/audit/test_summary.py::"
        "test_a_replica_alone_is_not_asked_for_the_evidence_of_the_run",
    ),
    Check(
        "ledger/audit/consent:_read_commitments: yield from ((author, "
        "_Commitment(*round_and_height, data.root)) for author, data in statements)",
        "tests/ledger/audit/test_consent.py::test_a_missing_list_is_asked_for",
    ),
    Check(
        "ledger/audit/consent:_read_records_behind: raise StoreError(f'this needs "
        "{HOSPITALS_FOLDER}/NAME/{RECORDS_FILE}')",
        "tests/ledger/audit/test_consent.py::test_a_missing_list_is_asked_for",
    ),
    Check(
        "ledger/audit/consent:_read_records_behind: raise StoreError(f'{RECORDS_FILE} is of "
        "another round')",
        "tests/ledger/audit/test_consent.py::test_a_list_counts_only_for_its_own_root_and_round",
    ),
    Check(
        "ledger/audit/consent:check_consent: unopened_by_reason.setdefault(str(error), "
        "[]).append(node)",
        "tests/ledger/audit/test_consent.py::test_a_missing_list_is_asked_for",
    ),
    Check(
        "ledger/audit/consent:check_consent: opened.append(record_list)",
        "tests/ledger/audit/test_consent.py::test_a_list_counts_only_for_its_own_root_and_round",
    ),
    Check(
        "ledger/audit/consent:check_consent: result.not_ruled_out.append(f'{what}: {reason}.')",
        "tests/ledger/audit/test_consent.py::test_a_missing_list_is_asked_for",
    ),
    Check(
        "ledger/audit/continuations:read_payloads: yield record.payload",
        "tests/ledger/audit/test_witnesses.py::test_a_log_must_reach_the_checkpoint_of_a_kept_copy",
    ),
    Check(
        "ledger/audit/continuations:renew_pins: {prefix.last.seal.nonce for name, prefix in "
        "prefixes.items() if prefix.root == pins[name].root} without prefix.root == "
        "pins[name].root",
        "tests/ledger/audit/test_witnesses.py::"
        "test_a_report_without_content_allows_resuming_only_before_the_end",
    ),
    Check(
        "ledger/audit/convictions:collect_convictions: [ruling.recorded for ruling in rulings "
        "if chains.scope.convicts(ruling.chain_id, ruling.node)] without "
        "chains.scope.convicts(ruling.chain_id, ruling.node)",
        "tests/ledger/audit/test_convictions.py::"
        "test_only_an_anchor_convicts_a_hospital_that_keeps_another_chain",
    ),
    Check(
        "ledger/audit/convictions:collect_convictions: {fault.node for fault in proven if "
        "fault.proof is EvidenceSource.RECORD} without fault.proof is EvidenceSource.RECORD",
        "tests/ledger/audit/test_convictions.py::"
        "test_an_evidence_file_does_not_hide_an_equivocation_in_the_seals",
    ),
    Check(
        "ledger/audit/coverage:not_ruled_out: yield (_GIVEN_ONLY if scan.copies else _ALONE)",
        "tests/ledger/test_attack_equivocation.py::"
        "test_a_replica_that_is_compared_with_another_is_not_said_to_be_the_only_one",
    ),
    Check(
        "ledger/audit/permissions:describe_denied: yield f'{DENIED} {files[0]}{others}. Ask the"
        " owner for access, or for a shared copy.'",
        "tests/ledger/audit/test_excuses.py::test_a_denied_summary_is_a_gap_and_no_finding",
    ),
    Check(
        "ledger/audit/replica:keys: raise StoreError(f'{self.name} contains no genesis')",
        "tests/ledger/audit/test_reference.py::"
        "test_an_empty_replica_has_no_keys_and_the_lowest_rank",
    ),
    Check(
        "ledger/audit/run:_compare_external: yield from check_anchored_evidence(culprits, "
        "options.anchor, options.anchor_source)",
        "tests/ledger/audit/test_summary.py::"
        "test_a_replica_alone_is_not_asked_for_the_evidence_of_the_run",
    ),
    Check(
        "ledger/audit/run:audit_run: [finding for finding in run_findings if finding not in "
        "denied] without finding not in denied",
        "tests/ledger/audit/test_excuses.py::test_a_denied_summary_is_a_gap_and_no_finding",
    ),
    Check(
        "ledger/audit/run:audit_run: raise StoreError(f'{run} cannot be audited: its format is "
        "{OTHER_DRAFT}')",
        "tests/ledger/test_versions.py::"
        "test_a_broken_ledger_is_judged_with_the_mark_of_the_release_alone",
    ),
    Check(
        "ledger/audit/witnesses:_compare_roots: [witness for witness, head in "
        "cosigned_by_witness.items() if roots[head.size] and head.root not in roots[head.size]] "
        "without roots[head.size]",
        "tests/ledger/audit/test_witnesses.py::"
        "test_a_journal_shows_that_the_newest_checkpoint_was_removed",
    ),
    Check(
        "ledger/audit/witnesses:_compare_roots: log.add_rewrite('L2', Violation(Code.REWRITTEN,"
        " expected, 'another root'), size - 1)",
        "tests/ledger/audit/test_witnesses.py::test_a_rewrite_needs_the_word_of_more_than_half",
    ),
    Check(
        "ledger/audit/witnesses:_compare_roots: yield f'{_join({witness.owner for witness in "
        "dissenters})} noted cosigning another log of {log.owner} than this one. Either that "
        "unsigned note or the log was changed.'",
        "tests/ledger/audit/test_witnesses.py::test_a_rewrite_needs_the_word_of_more_than_half",
    ),
    Check(
        "ledger/audit/witnesses:_report_withheld: {witness.owner: head.size for witness, head in "
        "cosigned_by_witness.items() if head.size > size} without head.size > size",
        "tests/ledger/audit/test_witnesses.py::"
        "test_a_journal_shows_that_the_newest_checkpoint_was_removed",
    ),
    Check(
        "ledger/audit/witnesses:compare_with_witnesses: yield from _compare_roots(logs, state, "
        "cosigned_by_witness)",
        "tests/ledger/audit/test_witnesses.py::test_a_rewrite_needs_the_word_of_more_than_half",
    ),
    Check(
        "ledger/audit/witnesses:compare_with_witnesses: yield from "
        "_report_unread_journals(logs, state, without_journal, is_any_cosigned=is_any_cosigned)",
        "tests/ledger/audit/test_witnesses.py::"
        "test_silent_witnesses_raise_a_doubt_if_they_outnumber_the_cosigners",
    ),
    Check(
        "ledger/candidates:check_candidate: _check_guided_step(state, candidate)",
        "tests/ledger/test_collection.py::test_a_guided_step_needs_a_guide_in_the_genesis",
    ),
    Check(
        "ledger/format/block:_read_core: check_draft(value)",
        "tests/ledger/test_versions.py::"
        "test_a_ledger_that_cannot_be_read_says_who_wrote_it_and_is_not_judged",
    ),
    Check(
        "ledger/format/codec:check_reads_back: raise Violation(Code.BAD_SCHEMA, 'a value that "
        "can be encoded', str(error)) from None",
        "tests/ledger/test_statement.py::test_what_would_make_a_replica_unreadable_is_refused",
    ),
    Check(
        "ledger/format/codec:check_reads_back: raise Violation(Code.BAD_SCHEMA, 'a value that "
        "reads back as it is', 'another')",
        "tests/ledger/test_statement.py::test_what_would_make_a_replica_unreadable_is_refused",
    ),
    Check(
        "ledger/format/norm:derive_proof_params: layers.append(Layer(1, 1))",
        "tests/ledger/test_poisoner_search.py::test_only_a_report_of_0_or_1_can_be_proven",
    ),
    Check(
        "ledger/format/norm:derive_proof_params: margins.append(1)",
        "tests/ledger/test_poisoner_search.py::test_only_a_report_of_0_or_1_can_be_proven",
    ),
    Check(
        "ledger/format/norm:derive_proof_params: margins.append(rule.bound * norm_max + "
        "rule.search.offset(rule.bound, rule.direction_norm))",
        "tests/ledger/test_poisoner_search.py::test_only_a_report_of_0_or_1_can_be_proven",
    ),
    Check(
        "ledger/format/scalars:_read_atoms: if type(value) is not list or len(value) > "
        "ITEM_COUNT_MAX without type(value) is not list",
        "tests/ledger/test_statement.py::"
        "test_a_field_of_a_wrong_type_or_missing_or_unknown_is_refused",
    ),
    Check(
        "ledger/format/scalars:_read_atoms: raise schema_violation(f'an array of at most "
        "{ITEM_COUNT_MAX} numbers, texts and bytes', value)",
        "tests/ledger/test_statement.py::"
        "test_a_field_of_a_wrong_type_or_missing_or_unknown_is_refused",
    ),
    Check(
        "ledger/models:check_known_model: [accepted.height for accepted in models if "
        "accepted.height > notice.height] without accepted.height > notice.height",
        "tests/ledger/test_recalls.py::test_the_evidence_is_about_a_model_that_is_withdrawn",
    ),
    Check(
        "ledger/models:check_known_model: raise Violation(Code.UNKNOWN_MODEL, expected, "
        "f'height {notice.recall.tested}')",
        "tests/ledger/test_recalls.py::test_the_evidence_is_about_a_model_that_is_withdrawn",
    ),
    Check(
        "ledger/storage/frames:skim_frames: check_payload(payload, crc)",
        "tests/ledger/test_store.py::"
        "test_skimming_refuses_a_damaged_last_record_and_a_missing_file",
    ),
    Check(
        "ledger/storage/frames:skim_frames: raise StoreError(f'cannot read {path}: "
        "{error.strerror}') from None",
        "tests/ledger/test_store.py::"
        "test_skimming_refuses_a_damaged_last_record_and_a_missing_file",
    ),
    Check(
        "ledger/storage/segments:list_own_files: (path for path in own if path.name != "
        "CHECKPOINTS_FOLDER) without path.name != CHECKPOINTS_FOLDER",
        "tests/ledger/test_store.py::"
        "test_the_folder_of_checkpoints_is_not_listed_as_a_file_of_the_ledger",
    ),
    Check(
        "ledger/audit/causes:list_causes: causes.add(Cause.MISCONDUCT)",
        "tests/ledger/audit/test_convictions.py::"
        "test_a_fork_that_convicts_its_signers_is_also_misconduct",
    ),
    Check(
        "ledger/audit/changes:_list_forgeries: yield Forgery(check.code, check.node)",
        "tests/ledger/audit/test_changes.py::test_a_forged_vote_is_listed_under_its_voter",
    ),
    Check(
        "ledger/audit/changes:_list_forgeries: {finding.code for finding in replica.findings if"
        " finding.height == height} without finding.height == height",
        "tests/ledger/audit/test_changes.py::"
        "test_no_forgery_is_listed_in_a_seal_that_the_audit_did_not_verify",
    ),
    Check(
        "ledger/audit/changes:_list_peers: (other for other in sound if other.block_count > "
        "height) without other.block_count > height",
        "tests/ledger/audit/test_changes.py::"
        "test_a_replica_that_ends_or_forks_earlier_does_not_dispute_the_original",
    ),
    Check(
        "ledger/audit/changes:_list_peers: [other for other in longer if _count_shared(replica,"
        " other) >= height] without _count_shared(replica, other) >= height",
        "tests/ledger/audit/test_changes.py::"
        "test_a_replica_that_ends_or_forks_earlier_does_not_dispute_the_original",
    ),
    Check(
        "ledger/audit/changes:_locate: [finding for finding in replica.findings if "
        "finding.offset is not None and finding.code != Code.REWRITTEN] without finding.code !="
        " Code.REWRITTEN",
        "tests/ledger/audit/test_changes.py::"
        "test_a_checkpoint_that_does_not_fit_is_not_the_cause_of_a_change",
    ),
    Check(
        "ledger/audit/changes:_locate: [finding for finding in replica.findings if "
        "finding.offset is not None and finding.code != Code.REWRITTEN] without finding.offset "
        "is not None",
        "tests/ledger/audit/test_changes.py::"
        "test_a_checkpoint_that_does_not_fit_is_not_the_cause_of_a_change",
    ),
    Check(
        "ledger/audit/changes:list_changes: {change.height for change in changes if "
        "change.height is not None} without change.height is not None",
        "tests/ledger/audit/test_changes.py::test_a_change_outside_the_blocks_comes_last",
    ),
    Check(
        "ledger/audit/changes:list_model_changes: {finding.file: finding for finding in "
        "findings if finding.code in FILE_CODES} without finding.code in FILE_CODES",
        "tests/ledger/audit/test_changes.py::"
        "test_a_model_file_is_not_called_changed_if_its_block_misstates_it",
    ),
    Check(
        "ledger/audit/cosigned:_check_line_ends: raise "
        "ConvertedLineEnds(Code.CHECKPOINT_MALFORMED, 'line ends of LF', found)",
        "tests/ledger/audit/test_damage.py::"
        "test_windows_line_ends_in_a_checkpoint_are_named_as_the_cause",
    ),
    Check(
        "ledger/audit/cosigned:read_notes: _check_line_ends(content)",
        "tests/ledger/audit/test_damage.py::"
        "test_windows_line_ends_in_a_checkpoint_are_named_as_the_cause",
    ),
    Check(
        "ledger/audit/equivocation:_intern: (known for known in self._interned.values() if "
        "known == members) without known == members",
        "tests/ledger/audit/test_convictions.py::"
        "test_an_equivocation_is_judged_by_the_keys_of_its_own_branch",
    ),
    Check(
        "ledger/audit/evidence_files:doubts: yield f'{files} in {EVIDENCE_FOLDER}/ could not be"
        " read, or came after the first {EVIDENCE_FILES_MAX} files or {EVIDENCE_BYTES_MAX // 2 "
        "** 20} MiB. Evidence in them was not checked.'",
        "tests/ledger/audit/test_convictions.py::test_evidence_files_are_read_up_to_each_limit",
    ),
    Check(
        "ledger/audit/finding:limits: (limit for limit in self.not_ruled_out if limit not in "
        "self.incomplete_because) without limit not in self.incomplete_because",
        "tests/ledger/audit/test_levels.py::"
        "test_the_gaps_of_an_incomplete_audit_are_not_repeated_as_limits",
    ),
    Check(
        "ledger/audit/onchain_evidence:hear: {node for node in core.body.culprits if "
        "keys.convinces(node)} without keys.convinces(node)",
        "tests/ledger/audit/test_convictions.py::"
        "test_without_its_file_evidence_excludes_only_who_trusts_the_voters",
    ),
    Check(
        "ledger/audit/onchain_evidence:named: (name for record_exhibits in exhibits for name, "
        "is_in_run in record_exhibits if is_in_run) without is_in_run",
        "tests/ledger/audit/test_damage.py::"
        "test_an_altered_file_is_found_although_only_a_kept_copy_names_it",
    ),
    Check(
        "ledger/audit/power_failure:excuse_lost_writes: [replica for replica in damaged if "
        "_is_whole_up_to(barrier, sizes, replica)] without _is_whole_up_to(barrier, sizes, "
        "replica)",
        "tests/ledger/audit/test_excuses.py::"
        "test_a_record_may_be_damaged_from_the_first_byte_after_the_barrier",
    ),
    Check(
        "ledger/audit/power_failure:excuse_lost_writes: yield from _excuse(damaged, "
        "'its last writes')",
        "tests/ledger/audit/test_excuses.py::"
        "test_a_run_that_keeps_its_work_needs_no_barrier_to_be_excused",
    ),
    Check(
        "ledger/audit/reading:_open_replicas: {pin.source for pin in renewed if pin.content is "
        "None} without pin.content is None",
        "tests/ledger/audit/test_witnesses.py::"
        "test_a_report_with_content_is_not_outdated_by_resuming",
    ),
    Check(
        "ledger/audit/replica:_link: self.postponed_ends.add(height)",
        "tests/ledger/audit/test_summary.py::"
        "test_a_replica_that_ends_before_a_postponed_end_says_nothing_of_it",
    ),
    Check(
        "ledger/audit/replica:_withdraw_pin: [finding for finding in self.findings if finding "
        "not in unfounded] without finding not in unfounded",
        "tests/ledger/audit/test_damage.py::"
        "test_a_checkpoint_counts_against_the_blocks_if_its_owner_signed_it",
    ),
    Check(
        "ledger/audit/replica:add_rewrite: self._add(level, violation, height, None, self.file)",
        "tests/ledger/audit/test_witnesses.py::test_a_rewrite_needs_the_word_of_more_than_half",
    ),
    Check(
        "ledger/audit/replica:steps: self._add('L0', unread, None, None, self.file if denied is"
        " None else self.named(denied))",
        "tests/ledger/audit/test_excuses.py::"
        "test_a_denied_replica_does_not_fail_the_witness_policy",
    ),
    Check(
        "ledger/audit/replica:steps: self._settle(0)",
        "tests/ledger/audit/test_excuses.py::"
        "test_a_denied_segment_hides_no_false_signature_before_it",
    ),
    Check(
        "ledger/audit/run:_compare_external: [replica for replica in replicas if not "
        "is_only_denied(target.root, replica)] without not is_only_denied(target.root, replica)",
        "tests/ledger/audit/test_excuses.py::"
        "test_a_denied_replica_does_not_fail_the_witness_policy",
    ),
    Check(
        "ledger/audit/summary:_count_rejected_rounds: (height in replica.postponed_ends for "
        "replica in replicas if height < replica.block_count) without height < "
        "replica.block_count",
        "tests/ledger/audit/test_summary.py::"
        "test_a_replica_that_ends_before_a_postponed_end_says_nothing_of_it",
    ),
    Check(
        "ledger/audit/summary:compare_summary: findings.append(_report_difference('the chain "
        "head of a replica', 'another', None, None))",
        "tests/ledger/audit/test_summary.py::test_the_stated_head_of_the_run_is_that_of_a_replica",
    ),
    Check(
        "ledger/audit/witnesses:_compare_roots: [witness for witness, head in "
        "cosigned_by_witness.items() if roots[head.size] and head.root not in roots[head.size]] "
        "without head.root not in roots[head.size]",
        "tests/ledger/audit/test_witnesses.py::"
        "test_a_journal_shows_that_the_newest_checkpoint_was_removed",
    ),
    Check(
        "ledger/audit/witnesses:_report_unread_journals: yield f'The newest checkpoint of {owner} "
        "is not cosigned by {_join({witness.owner for witness in silent})}, whose journals "
        "cannot be read here. They may have been slow or unwilling, or the log was rewritten.'",
        "tests/ledger/audit/test_witnesses.py::"
        "test_silent_witnesses_raise_a_doubt_if_they_outnumber_the_cosigners",
    ),
    Check(
        "ledger/audit/witnesses:compare_with_witnesses: [replica for replica in replicas if "
        "replica not in journals] without replica not in journals",
        "tests/ledger/audit/test_witnesses.py::test_the_journals_of_silent_witnesses_confirm_a_log",
    ),
    Check(
        "ledger/audit/witnesses:compare_with_witnesses: logs_by_origin.setdefault(origin, "
        "[]).append(replica)",
        "tests/ledger/audit/test_witnesses.py::"
        "test_a_journal_shows_that_the_newest_checkpoint_was_removed",
    ),
    Check(
        "ledger/audit/witnesses:compare_with_witnesses: yield from _report_withheld(logs, "
        "cosigned_by_witness)",
        "tests/ledger/audit/test_witnesses.py::"
        "test_a_journal_shows_that_the_newest_checkpoint_was_removed",
    ),
    Check(
        "ledger/format/norm:check_direction: raise Violation(Code.BAD_DIRECTION, f'a proof by "
        "{entry.author} for direction {expected_hex}', actual_hex)",
        "tests/simulation/coalition/test_search.py::"
        "test_hospitals_and_the_audit_find_a_false_direction",
    ),
    Check(
        "ledger/format/norm:check_update_proof: raise Violation(Code.BAD_PROOF, expected, "
        "str(error)) from None",
        "tests/ledger/test_norm.py::test_a_proof_of_the_signed_update_holds_only_in_its_own_place",
    ),
    Check(
        "ledger/format/norm:half_spaces: raise ProofError(f'expected no direction of "
        "{len(direction)} bytes')",
        "tests/ledger/test_poisoner_search.py::"
        "test_a_direction_needs_a_search_and_a_value_for_each_weight",
    ),
    Check(
        "ledger/format/scalars:_read_atoms: if type(value) is not list or len(value) > "
        "ITEM_COUNT_MAX without len(value) > ITEM_COUNT_MAX",
        "tests/ledger/test_scalars.py::test_an_array_of_atoms_is_read_up_to_its_limit",
    ),
    Check(
        "ledger/format/scalars:_read_implied: raise schema_violation('nothing', value)",
        "tests/ledger/test_norm.py::test_a_rule_that_cannot_be_proven_is_refused",
    ),
    Check(
        "ledger/format/scalars:_read_no_atom: raise schema_violation('a number, a text or "
        "bytes', value)",
        "tests/ledger/test_scalars.py::test_only_numbers_texts_and_bytes_are_atoms",
    ),
    Check(
        "ledger/reputation:_rejection_of: {node: shortfall for node, shortfall in "
        "shortfalls.items() if shortfall} without shortfall",
        "tests/ledger/test_reputation.py::"
        "test_a_rejection_names_who_refused_this_model_and_by_how_much",
    ),
    Check(
        "ledger/reputation:_rejection_of: {verdict.node: measure_shortfall(verdict.scores) for "
        "verdict in block.seal.verdicts if not verdict.accept and verdict.candidate == "
        "candidate} without not verdict.accept",
        "tests/ledger/test_reputation.py::"
        "test_a_rejection_names_who_refused_this_model_and_by_how_much",
    ),
    Check(
        "ledger/reputation:_rejection_of: {verdict.node: measure_shortfall(verdict.scores) for "
        "verdict in block.seal.verdicts if not verdict.accept and verdict.candidate == "
        "candidate} without verdict.candidate == candidate",
        "tests/ledger/test_reputation.py::"
        "test_a_rejection_names_who_refused_this_model_and_by_how_much",
    ),
    Check(
        "ledger/seal_verification:check_possessions: check_generated(key, node)",
        "tests/crypto/test_identity.py::"
        "test_anybody_can_sign_under_a_zero_key_so_its_proof_is_refused",
    ),
    Check(
        "ledger/state:rekeyed: (n for n, key in self.members.nodes.items() if first.get(n, key)"
        " != key) without first.get(n, key) != key",
        "tests/ledger/test_membership.py::test_only_a_founder_with_another_key_counts_as_rekeyed",
    ),
    Check(
        "ledger/state:witnesses: (node for node in seniority if node in self.members.nodes) "
        "without node in self.members.nodes",
        "tests/ledger/test_membership.py::test_a_member_that_has_left_is_no_witness",
    ),
    Check(
        "ledger/audit/proofs:_advance: {value: collected for value, collected in "
        "self._collected.items() if height <= collected.height + OPEN_SLOTS_MAX} "
        "without height <= collected.height + OPEN_SLOTS_MAX",
        "tests/simulation/coalition/test_search.py::"
        "test_the_audit_forgets_a_collection_that_no_model_can_follow",
    ),
    Check(
        "ledger/audit/witnesses:_is_other_continuation: [verdict for verdict in seal.verdicts if "
        "verdict.node != owner] without verdict.node != owner",
        "tests/ledger/audit/test_witnesses.py::"
        "test_new_signatures_of_its_owner_alone_make_a_log_no_other_continuation",
    ),
    Check(
        "ledger/audit/witnesses:_is_other_continuation: [vote for vote in seal.votes if "
        "vote.node != owner] without vote.node != owner",
        "tests/ledger/audit/test_witnesses.py::"
        "test_new_signatures_of_its_owner_alone_make_a_log_no_other_continuation",
    ),
    Check(
        "ledger/audit/replica:_iter_notes: self._add('L1', violation, None, None, "
        "self.named(path))",
        "tests/ledger/audit/test_memory.py::"
        "test_an_old_checkpoint_that_changes_during_the_audit_is_a_finding",
    ),
    Check(
        "ledger/audit/summary:_parse_privacy: raise ValueError(f'{PRIVACY_KEY} has an impossible "
        "level, epsilon or delta')",
        "tests/cli/test_share.py::test_only_a_copy_that_says_so_had_no_differential_privacy",
    ),
    Check(
        "ledger/reputation:_list_refusers: nodes[name].append(verdict.node)",
        "tests/ledger/test_reputation.py::"
        "test_a_left_out_author_is_noted_with_the_validators_who_refused_its_update",
    ),
)
