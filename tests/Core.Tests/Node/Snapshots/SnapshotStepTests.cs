using DEngine.Core.Scrub;
using DEngine.Core.Snapshots;
using DEngine.Core.Tests.StateMachine;
using DEngine.Core.Tests.StateMachine.Applying;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Snapshots.Work;

/// <summary>Covers the storage calls that <see cref="SnapshotWork"/> makes for each request, its results, and what it releases.</summary>
public sealed partial class SnapshotStepTests : IDisposable
{
    private const string WholeSave = "begin 1 at 0.1, write State 3, write Digest 32, finish";

    private static readonly SnapshotId Sent = new(new LogPosition(1, 20), 100, 7), Other = new(new LogPosition(1, 30), 100, 7);

    private readonly ScriptedSnapshotStorage _storage = new();
    private readonly TracedMachine _machine = new();
    private readonly ApplierDriver _driver;
    private readonly SnapshotWork _work;

    public SnapshotStepTests()
    {
        _driver = new ApplierDriver(_machine);
        _driver.Send(0, 0, Parts.Bytes("abc"));
        _work = new SnapshotWork(_storage, 2, _driver.Applier.BeginRestore, new ScrubLimits(100, TimeSpan.FromSeconds(60), 500), TimeSpan.FromSeconds(1));
    }

    public void Dispose()
    {
        _storage.Dispose();
        _machine.Dispose();
    }

    [Fact]
    public void Without_requests_a_step_does_nothing() =>
        Assert.Equal((false, false, null, ""), (_work.HasWork, _work.IsSaving, _work.Step(), _storage.TakeCalls()));

    [Theory]
    [InlineData(false, "retain 2")]
    [InlineData(true, "make room")]
    public void A_save_removes_unneeded_snapshots_before_and_after_it_and_releases_the_state(bool mayUseReserve, string before)
    {
        _storage.MayUseReserve = !mayUseReserve;
        _work.Add(Save() with { MayUseReserve = mayUseReserve });
        Assert.True(_work.IsSaving);
        Assert.Null(_work.Step());
        Assert.Equal((true, mayUseReserve), (_work.IsSaving, _storage.MayUseReserve));
        Assert.Equal(new SnapshotResult.Saved(new SnapshotId(new LogPosition(1, 1), 100, 7)), Assert.Single(Run()));
        Assert.Equal($"{before}, {WholeSave}, retain 2, drop parts before 1", _storage.TakeCalls());
        Assert.Equal((false, 0), (_work.IsSaving, _machine.OpenCopies));
    }

    /// <summary>A peer that has lost many values requests them continuously.</summary>
    [Fact]
    public void Short_jobs_that_never_run_out_hold_up_neither_a_save_nor_a_transfer()
    {
        _work.Add(Save());
        _work.Add(new SnapshotRequest.Read(new NodeId(2), 1, Sent, 0, 0));
        List<SnapshotResult?> results = [];
        for (int step = 0; step < 100; step++)
        {
            _work.Add(new SnapshotRequest.ForStore(StoreJob.Of(static () => { })));
            results.Add(_work.Step());
        }

        Assert.Single(results.OfType<SnapshotResult.Saved>());
        Assert.Single(results.OfType<SnapshotResult.BytesRead>());
    }

    [Fact]
    public void A_long_job_a_save_and_a_transfer_get_equal_shares_of_the_steps()
    {
        var job = new EndlessJob();
        _work.Add(new SnapshotRequest.ForStore(job));
        _work.Add(Save());
        for (int read = 0; read < 10; read++) _work.Add(new SnapshotRequest.Read(new NodeId(2), 1, Sent, 0, 0));

        // The save needs four steps.
        List<SnapshotResult?> results = [.. Enumerable.Range(0, 3 * 4).Select(_ => _work.Step())];

        Assert.Single(results.OfType<SnapshotResult.Saved>());
        Assert.Equal((4, 4), (job.Steps, results.OfType<SnapshotResult.BytesRead>().Count()));
    }

    [Fact]
    public void Each_step_of_a_save_sets_whether_it_may_use_the_reserve()
    {
        _work.Add(Save() with { MayUseReserve = true });
        while (_work.HasWork)
        {
            _storage.MayUseReserve = false;
            _work.Step();
            Assert.True(_storage.MayUseReserve);
        }
    }

    [Theory]
    [InlineData("begin")]
    [InlineData("write")]
    [InlineData("finish")]
    public void A_save_that_runs_out_of_space_is_dropped_and_frees_space_for_the_next(string call)
    {
        _storage.FullAt = call;
        Assert.Equal(new SnapshotResult.NotSaved(), Do(Save()));
        Assert.EndsWith(", drop, make room", _storage.TakeCalls(), StringComparison.Ordinal);
        Assert.Equal(0, _machine.OpenCopies);
    }

    [Fact]
    public void A_state_that_cannot_be_written_is_dropped_with_its_reason_and_costs_no_older_snapshot()
    {
        _driver.Send(0, 0, Parts.Bytes("unfit"));
        Assert.Equal(new SnapshotResult.NotSaved("It is unfit."), Do(Save()));
        Assert.EndsWith("write State 3, drop", _storage.TakeCalls(), StringComparison.Ordinal);
        Assert.Equal(0, _machine.OpenCopies);
    }

    [Fact]
    public void A_save_that_has_nothing_to_take_turns_with_gets_every_step()
    {
        _work.Add(Save());
        for (int step = 0; step < 3; step++) Assert.Null(_work.Step());
        Assert.IsType<SnapshotResult.Saved>(_work.Step());
    }

    [Fact]
    public void A_save_and_a_check_take_turns_and_the_save_leaves_the_checked_part_alone()
    {
        _storage.Check = _ => SnapshotCheck.GoesOn;
        _work.Add(Store(Sent, 0, 100));
        _work.Step();
        Assert.True(_work.HasWork);
        while (_driver.Applier.AppliedIndex < 21) _driver.Apply(EntryKind.Noop, []);
        _storage.TakeCalls();
        _work.Add(Save());
        for (int step = 0; step < 7; step++) _work.Step();
        Assert.Equal("retain 2, begin 21 at 0.1, check, write State 3, check, write Digest 32, check, finish, retain 2", _storage.TakeCalls());
        _storage.Check = _ => SnapshotCheck.Whole;
        Assert.Equal(Sent, Assert.IsType<SnapshotResult.Received>(Assert.Single(Run())).Snapshot);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_scrub_keeps_its_pace_and_notifies_the_node_only_of_a_snapshot_that_it_must_replace(bool isCorrupted)
    {
        Assert.Equal(TimeSpan.FromSeconds(61), _work.NextScrubAt);
        _storage.ScrubResult = new ScrubStep(200, EndsPass: false, Damage: "somewhere", DamagedSnapshot: isCorrupted ? Sent : default);
        Assert.Equal(_storage.ScrubResult, _work.Scrub(TimeSpan.FromSeconds(70), out SnapshotResult? result));
        Assert.Equal(isCorrupted ? new SnapshotResult.Scrubbed(_storage.ScrubResult) : null, result);
        Assert.Equal(("scrub 500", TimeSpan.FromSeconds(72)), (_storage.TakeCalls(), _work.NextScrubAt));
    }

    private static SnapshotRequest.Store Store(SnapshotId snapshot, long offset, int length) => new(snapshot, offset, SnapshotBytes.Rent(length));

    private SaveRequest Save() => new(_driver.Applier.Capture(level: FeatureLevel.First));

    /// <summary>Runs one request. Afterwards the storage has recorded only that request's calls.</summary>
    private SnapshotResult? Do(SnapshotRequest request)
    {
        _storage.TakeCalls();
        _work.Add(request);
        return Run().SingleOrDefault();
    }

    private string CallsFor(SnapshotRequest request)
    {
        Do(request);
        return _storage.TakeCalls();
    }

    private List<SnapshotResult> Run()
    {
        List<SnapshotResult> results = [];
        for (int steps = 0; _work.HasWork; steps++)
        {
            Assert.True(steps < 100, "the work ends");
            if (_work.Step() is { } result) results.Add(result);
        }

        return results;
    }

    private sealed class EndlessJob : StoreJob
    {
        public override bool IsLong => true;

        public int Steps { get; private set; }

        public override bool Step()
        {
            Steps++;
            return true;
        }
    }
}
