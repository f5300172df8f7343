"""The rules of earlier releases: for each one, the switches of `semantics.py` that are off.

Each row starts from that of the next release, so a new switch is turned off only in the first row.
"""

from collections.abc import Mapping
from dataclasses import replace
from typing import Final

from .semantics import CURRENT_SEMANTICS, Semantics

_RELEASE_0_13: Final = replace(
    CURRENT_SEMANTICS,
    number=12,
)
_RELEASE_0_12: Final = replace(
    _RELEASE_0_13,
    number=11,
    empties_outlying_codes=False,
    paces_decryption=False,
    allows_three_decryptions=False,
    explains_failed_decryption=False,
    screens_at_cut_off=False,
    ends_faults_with_latest_round=False,
    counts_lost_keys_as_absent=False,
    excuses_hospitals_behind_stopped_peers=False,
)
_RELEASE_0_11: Final = replace(
    _RELEASE_0_12,
    number=10,
    times_signatures_by_algorithm=False,
    counts_handshakes=False,
    credits_false_quorum_sets=False,
    excuses_dependent_hospitals=False,
    ignores_updates_at_twins=False,
    detects_ballot_cycles=False,
    omits_last_ballot_timer=False,
    awaits_empty_block_deadline=False,
    requires_recordable_decisions=False,
    sizes_sums_by_median_threshold=False,
    outlasts_outages=False,
    keeps_leaders_by_declared_sets=False,
    allows_for_untrusted_leaders=False,
    updates_awaited_hospitals=False,
    lets_all_ask_in_trials=False,
    fits_attempts_to_link_loss=False,
    pauses_overdue_requests=False,
    counts_statements_as_progress=False,
    votes_on_fetched_blocks=False,
    waits_for_downloads=False,
    fits_answers_to_uplink=False,
    keeps_missing_ranges=False,
    keeps_doubtful_codes=False,
    keeps_second_class=False,
    refuses_joined_markers=False,
)
_RELEASE_0_10: Final = replace(
    _RELEASE_0_11,
    number=9,
    evens_baseline_rounds=False,
    uses_codebooks=False,
    keeps_scores_numeric=False,
    keeps_decimals_per_file=False,
    decodes_statistical_text=False,
    keeps_long_durations=False,
    derives_delta_from_largest=False,
    counts_records_for_delta=False,
    lists_uncovered_by_data=False,
    passes_over_down_hospitals=False,
    outwaits_cut_off_leaders=False,
    asks_about_overdue_slots=False,
    keeps_enough_leaders=False,
    rotates_disputed_requests=False,
    trains_before_reviews=False,
    orders_reviews_by_age=False,
    waits_for_failing_requests=False,
)
_RELEASE_0_9: Final = replace(
    _RELEASE_0_10,
    number=8,
    skips_missing_gradients=False,
    seeds_module_constructors=False,
    counts_1d_convolutions=False,
    unifies_typed_cells=False,
    allows_empty_class=False,
    skips_split_folders=False,
    proves_votes=False,
    retransmits_until_recorded=False,
    keeps_votes_of_earlier_views=False,
    retransmits_before_leaving=False,
    treats_extra_slots_as_last=False,
    keeps_key_after_leaving=False,
    sends_files_to_former_members=False,
    keeps_slot_start_on_restart=False,
    limits_barrier_starters=False,
    puts_requests_before_late_quarantines=False,
    computes_in_float64=False,
    trains_root_on_cpu=False,
    ranks_by_log_odds=False,
)
_RELEASE_0_8: Final = replace(
    _RELEASE_0_9,
    number=7,
    prefers_exact_names=False,
    reads_columns_strictly=False,
    keeps_zeros_in_markers=False,
    matches_date_markers_by_day=False,
    fills_merged_cells=False,
    numbers_patients_by_site=False,
    names_sites_before_merging=False,
    pairs_hospitals_by_name=False,
    gives_lone_sites_their_g_rows=False,
    skips_tuning_for_one_class=False,
    compares_squared_errors=False,
    counts_finished_work=False,
    charges_every_signature=False,
    counts_payloads_as_updates=False,
    omits_unsent_updates=False,
    passes_barriers_promptly=False,
    stores_rule_state=False,
    redraws_root_batches=False,
    breaks_ties_by_order=False,
)
_RELEASE_0_7: Final = replace(
    _RELEASE_0_8,
    number=6,
    states_mean_risk=False,
    claims_no_gain_after_rejections=False,
    keeps_false_labels=False,
    forwards_key_cards=False,
    explains_missing_updates=False,
    limits_accepts_to_its_rounds=False,
    lets_collude_overrule_bias=False,
    foresees_vote_faults=False,
    outages_stop_all_messages=False,
    applies_faults_by_original_slot=False,
    reunites_sides=False,
    credits_deciding_faults=False,
    excuses_links_only_without_quorum=False,
    avoids_conflicting_faults=False,
    checks_merges_of_arrays=False,
    merges_whole_sites=False,
    counts_g_outside_t=False,
    tunes_baselines=False,
    uses_kernel_beyond_plain_sgd=False,
)
_RELEASE_0_6: Final = replace(
    _RELEASE_0_7,
    number=5,
    searches_attacks_in_numpy=False,
    stratifies_by_rarest=False,
    gives_baselines_all_rounds=False,
    trains_lone_hospitals_on_l=False,
    stops_pooled_model_early=False,
    drops_prox_in_baselines=False,
    measures_gains=False,
    keeps_explicit_timeouts=False,
    shortens_partial_sums=False,
    forgives_near_misses=False,
)
_RELEASE_0_5: Final = replace(
    _RELEASE_0_6,
    number=4,
    pools_rare_categories=False,
    keeps_token_ids=False,
    verifies_custom_modules=False,
    checks_first_candidate=False,
    limits_steps=False,
    fits_timeouts=False,
    dates_empty_blocks_earlier=False,
)
_RELEASE_0_4: Final = replace(
    _RELEASE_0_5,
    number=3,
    knows_lettered_missing=False,
    refuses_oversized_masks=False,
    guards_frozen_layers=False,
    caches_custom_modules=False,
    shares_class_weights=False,
    clips_in_selection=False,
    demands_honest_majority=False,
    protects_pretrained=False,
)
_RELEASE_0_3: Final = replace(
    _RELEASE_0_4,
    number=2,
    pairs_masks_anywhere=False,
    follows_dataset_json=False,
    reads_masks_as_shown=False,
    compares_mask_affines=False,
    limits_padding=False,
    compares_images=False,
    refuses_cox_batch_of_one=False,
    limits_moments=False,
    averages_variances=False,
    guides_proofs_by_task_loss=False,
    counts_patients_in_tolerance=False,
    hashes_sibling_modules=False,
)
FIRST_SEMANTICS: Final = replace(
    _RELEASE_0_3,
    number=1,
    reads_codes_as_text=False,
    rounds_count_for_delta=False,
    times_models_by_size=False,
)
"""The rules up to release 0.2.0, whose runs state no number."""

SEMANTICS: Final[Mapping[int, Semantics]] = {
    semantics.number: semantics
    for semantics in (
        FIRST_SEMANTICS,
        _RELEASE_0_3,
        _RELEASE_0_4,
        _RELEASE_0_5,
        _RELEASE_0_6,
        _RELEASE_0_7,
        _RELEASE_0_8,
        _RELEASE_0_9,
        _RELEASE_0_10,
        _RELEASE_0_11,
        _RELEASE_0_12,
        _RELEASE_0_13,
        CURRENT_SEMANTICS,
    )
}
"""The rules of all releases and of new runs, by number."""
SEMANTICS_OF_RELEASES: Final = {f"0.{minor}.0": minor - 1 for minor in range(2, 14)}
"""The default of `data.semantics` in each earlier release."""
