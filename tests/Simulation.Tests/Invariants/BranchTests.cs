using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Checking;
using DEngine.Simulation.Checking.Histories;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Invariants.Responses;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Runs;

namespace DEngine.Simulation.Tests.Invariants;

/// <summary>
/// Tests the checkers across an accepted data loss, which forks the committed log into an old and a new branch. Entries 1:1 and 1:2
/// (term:index) are committed, then 1:2 is lost, and 2:2 takes its place.
/// </summary>
[Trait("Size", "Medium")]
public sealed class BranchTests
{
    private static readonly LogPosition Kept = new(1, 1), Lost = new(1, 2), New = new(2, 2);

    private readonly CommittedBranches _branches = new(PlainPlan.Create(), new RunCoverage());
    private readonly HistoryRecorder _history = new();
    private readonly BranchHistories _histories;

    public BranchTests()
    {
        _histories = new BranchHistories(_history, _branches);
        foreach (LogPosition position in (LogPosition[])[Kept, Lost]) _branches.Add(_branches.Current, new Entry(position, EntryKind.Noop, default));
        _branches.Fork(_branches.Current, count: 1);
        _branches.Add(_branches.Current, new Entry(New, EntryKind.Noop, default));
    }

    private TimeSpan Now => TimeSpan.FromSeconds(_history.Events.Count);

    [Theory]
    [InlineData("lost", "kept", true)]
    [InlineData("lost", null, false)]
    [InlineData("kept", "kept", false)]
    public void An_accepted_loss_undoes_only_the_lost_write_and_only_from_then_on(string readBefore, string? readAfter, bool isLinearizable)
    {
        foreach ((string value, LogPosition source) in ((string, LogPosition)[])[("kept", Kept), ("lost", Lost)])
        {
            _history.InvokeWrite(0, "k", HistoryValue.From(value), Now);
            Respond(source, null);
        }

        foreach ((string? value, LogPosition source) in ((string?, LogPosition)[])[(readBefore, Lost), (readAfter, New)])
        {
            _history.InvokeRead(0, "k", Now);
            Respond(source, value);
        }

        Assert.Equal(
            isLinearizable,
            _histories.All.All(history => LinearizabilityChecker.Check(history, LinearizabilityModel.KeyValue).Verdict == Verdict.Linearizable));
    }

    [Fact]
    public void A_lost_counter_value_may_be_returned_again_but_a_retained_one_may_not()
    {
        var checker = new CounterChecker();
        checker.OnAdded("client 0", "c", checker.OnBegun("c", adds: true), 1, Kept);
        checker.OnAdded("client 0", "c", checker.OnBegun("c", adds: true), 2, Lost);
        checker.OnForked(_branches.Current);
        long floor = checker.OnBegun("c", adds: true);
        Assert.Throws<ViolationException>(() => checker.OnAdded("client 0", "c", floor, 1, New));
        checker.OnAdded("client 0", "c", floor, 2, New);
    }

    [Fact]
    public void A_read_from_the_old_branch_is_stale_once_the_new_branch_has_responded()
    {
        var reads = new ReadConsistencyChecker(nodeCount: 1);
        reads.CheckFreshness("a read", acknowledged: Lost, New);
        Assert.Throws<ViolationException>(() => reads.CheckFreshness("a read", reads.Acknowledged, Lost));
    }

    [Fact]
    public void Some_seeds_accept_the_loss_of_nodes_that_later_return_with_an_abandoned_log()
    {
        IEnumerable<RunPlan> plans =
            Enumerable.Range(1, 1000).Select(seed => RunPlan.Draw((ulong)seed)).Where(plan => plan.Faults.WeightOf(FaultKind.GiveUp) > 0);
        Assert.Contains(plans.Select(Simulator.Run), run => !run.IsFailure && run.Contents[Quantity.Abandonments] > 0);
    }

    private void Respond(LogPosition source, string? read)
    {
        _histories.BeforeResponse(0, source);
        _history.Ok(0, Now, HistoryValue.From(read));
    }
}
