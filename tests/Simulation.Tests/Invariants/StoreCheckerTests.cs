using DEngine.Core.Nodes;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.KeyValue;
using DEngine.Simulation.Invariants.Responses;
using DEngine.Simulation.Model;
using DEngine.Simulation.Runs;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Invariants;

/// <summary>The checkers of history, watches, leases and locks, in a cluster of feature level 0.2 where x was put twice.</summary>
public sealed class StoreCheckerTests
{
    private static readonly ModelLease Lease = new(Id: 7, TimeToLiveMs: 100, DeadlineMs: 100, IsImplicit: false, Granted: 1, Renewed: 1);

    private readonly Stage _stage = new("wait 50ms; c0 put x 1; c0 put x 2; wait 50ms");

    private CommittedStates States => _stage.World.States;

    private PublishedRoot Root => _stage[1].Root;

    private long Second => States.LastIndex;

    private long First => Second - 1;

    private TimeSpan Now => _stage.World.Queue.Now;

    [Fact]
    public void A_read_at_a_past_revision_returns_that_revision_and_reports_a_compaction_only_if_there_was_one()
    {
        static StoreQuery At(long revision) => new StoreQuery.Ranges([new RangeQuery("x", new() { Revision = revision })]);
        var checker = new QueryChecker(States, "a reader");
        StoreResponse past = QueryReader.Execute(Root, At(First));
        StoreResponse overtaken = past with { Status = StoreStatus.Compacted, CompactRevision = Second };
        checker.Check(At(First), past);
        AssertViolation("PAST", "the model has", () => checker.Check(At(Second), past));
        AssertViolation("PAST", "Compacted", () => checker.Check(At(First), overtaken));
        new QueryChecker(States, "a reader") { CompactedTo = Second }.Check(At(First), overtaken);
    }

    [Fact]
    public void A_watch_gets_each_event_once_in_order_with_its_previous_value_and_no_progress_before_it()
    {
        var request = new WatchRequest("x", new() { FromRevision = First, WithPrevious = true });
        List<WatchBatch> batches = [];
        Assert.Equal(StoreStatus.Ok, new WatchCursor(request).Read(Root, batches));
        var checker = new WatchChecker("a watcher", request);
        AssertViolation("WATCH", "the model has", () => checker.Check(States, Second, batches[1]));
        AssertViolation("WATCH", "gets []", () => checker.Check(States, Second, new WatchBatch(First, [])));
        checker.Check(States, Second, batches[0]);
        AssertViolation("WATCH", $"gets revision {First}", () => checker.Check(States, Second, batches[0]));
        AssertViolation("WATCH", "the model has",
            () => checker.Check(States, Second, batches[1] with { Events = [batches[1].Events[0] with { Previous = null }] }));
        checker.Check(States, Second, batches[1]);
        AssertViolation("WATCH", "from a node at index", () => checker.Check(States, Second, new WatchBatch(Second + 1, [])));
    }

    [Fact]
    public void A_lease_lasts_for_its_TTL_from_when_its_renewal_was_sent()
    {
        var checker = new KeyLeaseChecker(_stage.World);
        checker.OnRenewed(Lease, sentAt: Now - Ms(100));
        checker.OnExpired(Lease);
        AssertViolation("TTL", "ends 99.000 ms after", () => checker.OnRenewed(Lease, sentAt: Now - Ms(99)));
    }

    [Fact]
    public void A_lock_has_one_holder_and_its_fencing_numbers_rise()
    {
        var checker = new KeyLeaseChecker(_stage.World);
        ModelLease other = Lease with { Id = 8 };
        checker.OnRenewed(Lease, Now);
        checker.OnRenewed(other, Now);
        checker.OnLocked(client: 0, Lease, fencing: 5);
        AssertViolation("LOCK", "while client 0 holds it", () => checker.OnLocked(client: 1, other, fencing: 6));
        checker.OnUnlocking(client: 0);
        AssertViolation("LOCK", "fencing number 4 after 5", () => checker.OnLocked(client: 1, other, fencing: 4));
        checker.OnLocked(client: 1, other, fencing: 6);
    }

    [Fact]
    public void No_two_clients_believe_that_they_hold_the_lock_and_none_does_after_its_key_is_gone()
    {
        var checker = new HolderChecker(_stage.World);
        checker.OnLockAcquired("one", "x", Ms(100), fencing: 5);
        checker.Observe();
        AssertViolation("LOCK", "other and one believe", () => checker.OnLockAcquired("other", "y", Ms(100), fencing: 6));
        checker.OnLockEnded("one");
        AssertViolation("LOCK", "fencing number 4 after 5", () => checker.OnLockAcquired("other", "y", Ms(100), fencing: 4));
        checker.OnLockAcquired("other", "y", Ms(100), fencing: 6);
        AssertViolation("LOCK", "its key y is gone", checker.Observe);
    }

    [Fact]
    public void The_request_limits_must_allow_every_command_that_the_store_accepts()
    {
        RequestLimitsChecker.OnAccepted("one", new StoreCommand.Revoke(7));
        AssertViolation("TXN", "limits reject", () => RequestLimitsChecker.OnAccepted("one", new StoreCommand.Maintain(0, 0)));
    }

    [Fact]
    public void History_must_shrink_back_within_its_bounds()
    {
        Assert.Null(_stage.Pending(StoreMaintenanceChecker.FindOldHistory));

        // The nodes were started with wider bounds than these.
        NodeOptions narrow = _stage.Plan.Node with { Store = new StoreBounds { HistoryRevisionsMax = 1 } };
        AssertViolation("LIVE", "history keeps 2 revisions", StoreMaintenanceChecker.FindOldHistory(_stage.World, _stage.Plan with { Node = narrow }));
    }
}
