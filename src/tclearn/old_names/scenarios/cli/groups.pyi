from tclearn.cli.groups import SCENARIO_GROUPS as SCENARIO_GROUPS
