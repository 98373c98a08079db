using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Exemptions;
using DEngine.Simulation.Oracle;
using DEngine.Simulation.Scenarios.Language;

namespace DEngine.Simulation.Tests.Invariants;

/// <summary>
/// Tests the exemptions, which are the bounded cases in which the simulator tolerates a failed check. Each must apply just inside its bound
/// and not just outside it. With a correct engine, no seed would reveal a bound that is too wide.
/// </summary>
public sealed class ExemptionTests
{
    private const string Write = "c0 put x 1; until c0 ok; wait 100ms";
    private const string Loses = "losing what was not synced for 1ms";

    [Fact]
    public void A_leader_may_lack_entries_only_after_an_accepted_loss_that_no_disk_covers_and_only_until_the_next_commit()
    {
        var stage = new Stage();
        (AcceptedLossExemption losses, RaftLog log) = (stage.World.Exemptions.Losses, stage.Raft(1).Log);
        Assert.False(losses.ExemptsLeader(log, log.Last));
        losses.OnAccepted(log, isRequestedByAdmin: false);
        losses.OnElected(2);
        Assert.False(losses.ExemptsLeader(log, LogPosition.Origin));
        Assert.False(losses.ExemptsFork(2));
        Assert.True(losses.ExemptsLeader(log, log.Last));
        Assert.Equal((false, true, false), (losses.ExemptsFork(1), losses.ExemptsFork(2), losses.ExemptsCommit(Stage.N1, 1)));
        losses.OnCommitted(new LogPosition(2, 2));
        Assert.Equal((false, false), (losses.ExemptsLeader(log, log.Last), losses.ExemptsFork(2)));
    }

    [Theory]
    [InlineData("corrupt n2", false)]
    [InlineData("corrupt n2; corrupt n3", true)]
    public void A_correct_node_may_stop_or_stay_undecided_only_when_a_majority_has_diverged(string faults, bool isExempt)
    {
        var stage = new Stage($"{faults}; {Write}");
        DivergedStateExemption wrong = stage.World.Exemptions.DivergedStates;
        Assert.Equal((isExempt, isExempt), (wrong.ExemptsStop(stage[1]), wrong.ExemptsUndecided()));
    }

    [Theory]
    [InlineData("", 1, "")]
    [InlineData("election 150ms..300ms, disk-latency 100us..149ms", 1, "")]
    [InlineData("election 150ms..300ms, disk-latency 100us..150ms", 12, nameof(Exemption.SlowDisk))]
    [InlineData("election 150ms..300ms, disk-latency 100us..150ms", 13, "")]
    [InlineData("election 150ms..300ms, heartbeat 50ms, delay 1ms..124ms", 1, "")]
    [InlineData("election 150ms..300ms, heartbeat 50ms, delay 1ms..125ms", 12, nameof(Exemption.SlowLink))]
    [InlineData("election 150ms..300ms, heartbeat 50ms, delay 1ms..125ms", 13, "")]
    public void A_few_elections_without_faults_are_allowed_only_if_a_healthy_disk_or_link_can_take_an_election_timeout(
        string settings, long terms, string exemption)
    {
        var exemptions = new ExemptionTracker(new Stage().World, ScenarioParser.Read("slow", $"{settings}\nfinish").Plan);
        Assert.Equal((exemption.Length > 0, exemption), (exemptions.ExemptsElections(terms), string.Join(' ', exemptions.Taken)));
    }

    [Theory]
    [InlineData("isolate n2; propose n1; wait 20ms", false)]
    [InlineData($"propose n1; wait 20ms; isolate n2; crash n2 {Loses}; wait 5ms", true)]
    [InlineData($"propose n1; wait 20ms; drop n1>n2 AppendRequest; crash n2 {Loses}; wait 1s", false)]
    public void A_leader_may_count_a_node_that_lacks_an_entry_only_if_the_node_had_it_and_has_not_reported_the_loss(string lines, bool isExempt)
    {
        var stage = new Stage(lines, "mem-first yes, flush-entries 1000, flush-interval 60s");
        var voter = new Member(Stage.N2, MembershipRole.Voter);
        Assert.Equal(isExempt, stage.World.Exemptions.ExemptsQuorum(Stage.N1, stage.Raft(1).Log.Last, counts => counts(voter)));
    }

    [Fact]
    public void Only_an_ambiguous_record_may_be_mistaken_for_corruption()
    {
        ExemptionTracker exemptions = new Stage().World.Exemptions;
        Assert.Equal(
            (false, true), (exemptions.ExemptsCorruptionReport(~PastCorruption.PossiblyTorn), exemptions.ExemptsCorruptionReport(PastCorruption.PossiblyTorn)));
    }

    [Theory]
    [InlineData("estrange n2 x3 term 2", MembershipStage.Replaced, true, true)]
    [InlineData("wipe n2 for 5ms; wait 10ms", MembershipStage.Replaced, true, false)]
    [InlineData("estrange n2 x3 term 2", MembershipStage.Replaced, false, false)]
    [InlineData("estrange n2 x3 term 2", MembershipStage.PeerReplaced, true, false)]
    [InlineData("", MembershipStage.Replaced, true, false)]
    internal void Only_a_node_that_belongs_to_no_cluster_may_blame_a_foreign_directory(string faults, MembershipStage stage, bool isInitial, bool isExempt)
    {
        var reported = new MembershipEvent(stage, new Membership([new Member(Stage.N1, MembershipRole.Voter)], isInitial), Index: 0);
        Assert.Equal(isExempt, new Stage(faults).World.Exemptions.ExemptsBlame(reported));
    }

    [Theory]
    [InlineData(1, 1, false)]
    [InlineData(2, 2, true)]
    [InlineData(2, 3, false)]
    [InlineData(3, 1, false)]
    public void A_node_may_keep_two_extra_snapshots_only_between_a_restart_and_its_next_save(int node, int surplus, bool isExempt)
    {
        var stage = new Stage("crash n2 for 5ms; crash n3 for 5ms; wait 200ms; snapshot n3; wait 100ms");
        Assert.Equal(isExempt, stage.World.Exemptions.ExemptsSnapshots(stage[node], surplus));
    }
}
