using DEngine.Simulation.Checking.Histories;
using DEngine.Simulation.Operators;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Runs;
using DEngine.Simulation.Tests.Invariants;
using DEngine.Storage.Pages;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Runs;

/// <summary>Each checker runs on a healthy cluster, and on one that has a hidden fault or is checked against options that it does not use.</summary>
public sealed class CheckerTests
{
    private static readonly TimeSpan WaitLimit = Ms(3000);

    [Theory]
    [InlineData("", null)]
    [InlineData("drop n2>n1 ReadIndexRequest", "read at n2 takes more than")]
    [InlineData("disk n1 hangs for 50ms; disk n2 hangs for 50ms; disk n3 hangs for 50ms", "a write at n1 takes more than")]
    [InlineData("drop n1>n2 TimeoutNow", "a transfer to n2 takes more than one term")]
    [InlineData("drop n1<>n3 PreVoteRequest", "elections")]
    public void A_request_or_a_fault_that_costs_too_much_is_detected(string hindrance, string? excess)
    {
        var stage = new Stage(hindrance);
        string? found = new CostBoundChecker(stage.World, stage.Plan, WaitLimit).FindExcess();
        if (excess is null) Assert.Null(found);
        else Assert.Contains(excess, found, StringComparison.Ordinal);
    }

    [Fact]
    public void A_lease_with_gaps_is_detected()
    {
        RunPlan plan = new Stage().Plan;
        string Watch(string settings)
        {
            var stage = new Stage(settings: settings);
            var watch = new LeaseWatch(stage.World, plan);
            stage.World.RunUntil(Ms(1000), watch.Observe);
            return watch.FindLeaseShortfall();
        }

        Assert.Empty(Watch(""));
        AssertViolation("LIVE", "has held a lease for", Watch("lease 10ms"));
    }

    [Fact]
    public void A_state_that_is_not_compared_is_detected()
    {
        static string? Find(Stage stage) => stage.Missed((world, _, deadline) => DigestComparisonChecker.Compare(world, deadline));
        Assert.Null(Find(new Stage()));
        AssertViolation("DIG", "n3 has applied", Find(new Stage("drop n1>n3 DigestNotice; propose n1; wait 9ms")));
    }

    [Fact]
    public void An_overdue_snapshot_and_leftover_entries_that_a_snapshot_covers_are_detected()
    {
        var stage = new Stage("propose n1 x4; wait 9ms; snapshot n1; wait 50ms");
        string? Find(int entriesMax, int retained) => LeftoverChecker.FindLeftovers(
            stage.World, stage.Plan with { Node = stage.Plan.Node with { Snapshots = new() { EntriesMax = entriesMax, RetainedEntries = retained } } });
        Assert.Null(Find(entriesMax: 6, retained: 5));
        AssertViolation("LEFT", "n2 has applied 5 entries", Find(entriesMax: 5, retained: 5));
        AssertViolation("LEFT", "n1 keeps 5 entries", Find(entriesMax: 6, retained: 4));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_page_is_a_leftover_only_if_it_outlasts_the_running_save(bool hasStrayPage)
    {
        // Each save writes one small page. The last one merges them all, including its own, which no checkpoint ever names.
        IEnumerable<string> saves = Enumerable.Range(1, 18).Select(key => $"wait 100ms; c0 put k{key} {key} length 100; until c0 ok; snapshot n1");
        var stage = new Stage($"wait 50ms; {string.Join("; ", saves)}", "pages 4096");
        Assert.True(stage.World.RunUntil(stage.World.Queue.Now + WaitLimit, () => LeftoverChecker.FindLeftovers(stage.World, stage.Plan) is not null));
        AssertViolation("LEFT", "n1 keeps page", LeftoverChecker.FindLeftovers(stage.World, stage.Plan));
        if (hasStrayPage) stage[1].Disk.Create(PageName.Of(99)).Dispose();

        string? found = stage.Pending(LeftoverChecker.FindLeftovers);

        if (hasStrayPage) AssertViolation("LEFT", "n1 keeps page 99", found);
        else Assert.Null(found);
    }

    [Fact]
    public void A_membership_that_cannot_be_changed_is_detected()
    {
        static string? Find(Stage stage) => stage.Missed(MembershipChangeChecker.ChangeRole);
        Assert.Null(Find(new Stage()));
        AssertViolation("LIVE", "n2 should become a Voter", Find(new Stage("drop n1>n3 AppendRequest")));
    }

    [Fact]
    public void A_node_that_cannot_be_replaced_is_detected()
    {
        const string Wiped = "wipe n3 for 1ms; until n3 replaced";
        static string? Find(string lines) => new Stage(lines).Missed((world, _, deadline) => ReplacementOutcomeChecker.ReplaceLostMembers(world, deadline));
        Assert.Null(Find(Wiped));
        AssertViolation("LIVE", "the remedy does not work (replace n3)", Find($"{Wiped}; drop n1>n3 AppendRequest"));
    }

    /// <summary>The <see cref="ScriptedOperator"/> knows of the wiped disk, but waits for the advice.</summary>
    [Fact]
    public void A_fault_whose_remedy_no_node_advises_is_detected() => AssertViolation("LIVE", "no node advises the remedy (replace n3)",
        new Stage("drop n1>n3 n2>n3 IdentityNotice; wipe n3 for 1ms; wait 50ms")
            .Missed((world, _, deadline) => ReplacementOutcomeChecker.ReplaceLostMembers(world, deadline)));

    [Fact]
    public void An_admin_request_that_does_not_end_or_does_not_take_effect_is_detected()
    {
        var sound = new Stage("order n2 transfer to n1", "addresses yes");
        Assert.Null(sound.Pending(AdminRequestOutcomeChecker.FindUnsettled));
        Assert.Null(sound.Missed(AdminRequestOutcomeChecker.MoveAndRemove));
        var mute = new Stage("drop n2>n1 OrderRequest; order n2 transfer to n1 for 60s", "addresses yes");
        AssertViolation("LIVE", "does not end", mute.Pending(AdminRequestOutcomeChecker.FindUnsettled));
        var stuck = new Stage("drop n1>n2 n1>n3 AppendRequest", "addresses yes");
        AssertViolation("LIVE", "n3 does not get its new address", stuck.Missed(AdminRequestOutcomeChecker.MoveAndRemove));
    }

    [Fact]
    public void An_admin_request_with_an_unexpected_response_is_detected()
    {
        static string? Find(Stage stage) => AdminResponseChecker.FindWrong(stage.World, stage[1], stage[2], WaitLimit);
        Assert.Null(Find(new Stage(settings: "addresses yes")));
        Assert.Contains("gets the response Busy instead of Done",
            Find(new Stage("drop n1>n2 n1>n3 AppendRequest; members n1 n3 learner", "addresses yes")), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", "does not find a flipped bit")]
    [InlineData("disk n2 damages entry 3", "has not covered all data")]
    public void A_scrub_that_does_not_run_is_detected(string corruption, string reason)
    {
        string lines = $"c0 works x60; until c0 done; {corruption}";
        var scrubbing = new Stage(lines, "segment 4096, scrub yes");
        Assert.Empty(ScrubChecker.FindCorruption(scrubbing.World, scrubbing.Plan));
        Assert.Contains(reason, ScrubChecker.FindCorruption(new Stage(lines, "segment 4096").World, scrubbing.Plan), StringComparison.Ordinal);
    }

    [Fact]
    public void The_phases_detect_a_cluster_that_makes_no_progress_and_a_history_that_is_not_linearizable()
    {
        var sound = new Stage();
        Assert.Equal(RunVerdict.Passed, Phases.Finish(sound.World, sound.Plan).Verdict);
        var hung = new Stage("disk n1 hangs for 400s; propose n1; wait 1ms", "nodes 1", election: "wait 1s");
        AssertViolation("LIVE", "no progress", Phases.Finish(hung.World, hung.Plan).Reason);

        sound.World.History.InvokeRead(0, "x", sound.World.Queue.Now);
        sound.World.History.Ok(0, sound.World.Queue.Now, HistoryValue.From("never written"));
        AssertViolation("LIN", "never written", () => Phases.CheckHistory(sound.World));
    }
}
