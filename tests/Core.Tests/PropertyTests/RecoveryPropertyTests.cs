using DEngine.Core.Tests.PropertyTests.Recovery;
using DEngine.Tests.Shared;

namespace DEngine.Core.Tests.PropertyTests;

/// <summary>Tests one node that has lost data, among randomly simulated peers.</summary>
public sealed class RecoveryPropertyTests
{
    [Fact]
    public void A_node_accepts_a_loss_only_when_the_responses_of_its_members_allow_it() => Seeds.Check(300, LossProperty.Run);

    [Fact]
    public void A_returning_node_ends_its_recovery_as_soon_as_it_may_and_no_sooner() => Seeds.Check(300, RejoinProperty.Run);

    [Fact]
    public void A_leader_counts_only_peers_that_have_their_data() => Seeds.Check(300, CountingProperty.Run);

    [Fact]
    public void Entries_for_a_gap_never_replace_committed_or_matched_entries() => Seeds.Check(300, EntryRestoreProperty.Run);

    [Fact]
    public void A_node_with_gaps_recovers_everything_that_its_peers_have_between_them() => Seeds.Check(300, GapProperty.Run);

    [Fact]
    public void Startup_joins_a_log_only_with_a_snapshot_of_the_same_history() => Seeds.Check(300, JoiningProperty.Run);
}
