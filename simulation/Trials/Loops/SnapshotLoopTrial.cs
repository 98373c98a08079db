using DEngine.Core.EventLoop;
using DEngine.Core.Scrub;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;

namespace DEngine.Simulation.Trials.Loops;

/// <summary>
/// The body of the snapshots' thread over a storage that only takes time: it answers each request, rests for as long as it has worked, twice as long for a
/// save, and scrubs when that is due.
/// </summary>
internal sealed class SnapshotLoopTrial : ISnapshotLoopHost, ISnapshotStorage
{
    private static readonly TimeSpan RestMin = TimeSpan.FromMilliseconds(2);
    private static readonly TimeSpan RestMax = TimeSpan.FromMilliseconds(100);
    private static readonly SnapshotId Kept = new(new LogPosition(1, 1), 100, 0);

    private readonly Applier _state = new(new KeyValueStore(), new SessionOptions());
    private readonly ScrubLimits? _limits;
    private readonly ScrubSchedule _scrub;
    private DeterministicRandom _random;
    private long _turnsLeft;
    private int _saves;
    private int _reads;
    private int _untold;
    private TimeSpan _owed;
    private bool _isStepDue;
    private bool _isSaving;
    private bool _hasScrubbed;

    private SnapshotLoopTrial(DeterministicRandom random)
    {
        _random = random;
        _limits = _random.Chance(0.6) ? new ScrubLimits(1000, TimeSpan.FromMilliseconds(_random.Between(1, 50)), 4) : null;
        _scrub = new ScrubSchedule(_limits, Now);
        _turnsLeft = _random.Between(1, 40);
    }

    public TimeSpan Now { get; private set; }

    public static void Run(DeterministicRandom random) => Run(random, static limits => limits);

    /// <param name="random">Decides everything.</param>
    /// <param name="given">The limits that the work gets in place of those that it is judged by.</param>
    public static void Run(DeterministicRandom random, Func<ScrubLimits?, ScrubLimits?> given)
    {
        using var trial = new SnapshotLoopTrial(random);
        new SnapshotLoop(new SnapshotWork(trial, 1, trial._state.BeginRestore, given(trial._limits)), trial).Run();
        Require(trial._turnsLeft == 0, "ends before its stop");
    }

    public List<SnapshotRequest> Take(Func<TimeSpan> timeToWait, out bool isStopping)
    {
        Require(_turnsLeft > 0, "goes on after its stop");
        Require(!_isStepDue && _owed < RestMin && (_hasScrubbed || !(_scrub.NextAt <= Now)), "leaves out a step, a rest or a scrub");
        Require(_untold == 0, "does not report what a scrub has found");
        TimeSpan wait = timeToWait();
        Require(wait == (_saves + _reads > 0 ? TimeSpan.Zero : _scrub.NextAt - Now ?? TimeSpan.MaxValue), "would not wake for its next step");
        List<SnapshotRequest> submitted = [];
        if (wait == TimeSpan.MaxValue || _random.Chance(0.3)) submitted.Add(DrawRequest());
        else if (wait > TimeSpan.Zero) Now += wait;
        isStopping = --_turnsLeft == 0;
        (_isStepDue, _isSaving, _hasScrubbed) = (_saves + _reads > 0, _saves > 0, false);
        return submitted;
    }

    public void Rest(TimeSpan time)
    {
        Require(_owed >= RestMin && time == (_owed > RestMax ? RestMax : _owed), "rests longer or shorter than it has worked");
        _owed = TimeSpan.Zero;
        Now += time;
    }

    public void OnResult(SnapshotResult result)
    {
        if (result is SnapshotResult.BytesRead read) read.Bytes.Release();
        int left = result switch
        {
            SnapshotResult.Saved => --_saves,
            SnapshotResult.BytesRead => --_reads,
            SnapshotResult.Scrubbed => --_untold,
            _ => -1,
        };
        Require(left >= 0, "reports what was not asked for");
    }

    public void OnScrubbed(ScrubStep step) => _untold--;

    public ScrubStep Scrub(int bytesMax)
    {
        Require(_scrub.NextAt <= Now, "scrubs before that is due");
        var step = new ScrubStep(bytesMax, EndsPass: _random.Chance(0.5), DamagedSnapshot: _random.Chance(0.3) ? Kept : default);
        _scrub.OnStep(step, Now);
        _untold += step.DamagedSnapshot.IsNone ? 1 : 2;
        _hasScrubbed = true;
        return step;
    }

    public void BeginWrite(LogPosition last, FeatureLevel level = default) => Work();

    public void Write(SnapshotSection section, ReadOnlySpan<byte> piece) => Work();

    public SnapshotId FinishWrite()
    {
        Work();
        return Kept;
    }

    public int Read(SnapshotId snapshot, long offset, Span<byte> bytes)
    {
        Work();
        return bytes.Length;
    }

    public void Retain(int count)
    {
    }

    public void DropReceivedBefore(long index)
    {
    }

    public void Dispose()
    {
    }

    public SnapshotId Open() => throw Unexpected.Call();

    public SnapshotId Load(SnapshotId snapshot, SnapshotRestore restore) => throw Unexpected.Call();

    public SnapshotId OlderThan(SnapshotId snapshot) => throw Unexpected.Call();

    public void SetAside(SnapshotId snapshot) => throw Unexpected.Call();

    public void Remove(SnapshotId snapshot) => throw Unexpected.Call();

    public void DropWrite() => throw Unexpected.Call();

    public long BeginReceive(SnapshotId snapshot) => throw Unexpected.Call();

    public void Receive(ReadOnlySpan<byte> bytes) => throw Unexpected.Call();

    public SnapshotCheck FinishReceive(SnapshotRestore restore) => throw Unexpected.Call();

    private static void Require(bool holds, string otherwise)
    {
        if (!holds) throw new ViolationException($"LOOP the snapshots' thread {otherwise}");
    }

    private SnapshotRequest DrawRequest()
    {
        if (_random.Chance(0.3))
        {
            _saves++;
            return new SnapshotRequest.Save(_state.Capture());
        }

        _reads++;
        return new SnapshotRequest.Read(new NodeId(2), 1, Kept, 0, 8);
    }

    private void Work()
    {
        Require(_isStepDue && _turnsLeft > 0, "works without a request, or after its stop");
        _isStepDue = false;
        var time = TimeSpan.FromMicroseconds(500 * _random.Next(_random.Chance(0.1) ? 300 : 5));
        Now += time;
        _owed += _isSaving ? time + time : time;
    }
}
