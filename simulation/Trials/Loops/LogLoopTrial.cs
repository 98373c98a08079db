using DEngine.Core.EventLoop;
using DEngine.Core.Persistence;
using DEngine.Core.Scrub;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;

namespace DEngine.Simulation.Trials.Loops;

/// <summary>
/// The body of the disk's thread, from its start to its stop, over a device that fills up and refuses. This part is its thread: it submits, lets time pass,
/// and holds each wait, step and report against what is due.
/// </summary>
internal sealed partial class LogLoopTrial : ILogLoopHost
{
    private const int Grain = BatchDraw.Grain;

    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(10);

    private readonly WorkQueue<PersistBatch> _queue = new();
    private readonly LogWorkOptions _options;
    private readonly LogWork _work;
    private readonly BatchDraw _node;
    private readonly WriteJudge _writes;
    private readonly RoomJudge _room;
    private readonly ScrubSchedule _scrub;
    private DeterministicRandom _random;
    private long _turnsLeft;
    private Turn _turn;
    private TimeSpan _retryAt;
    private bool _isRefused;
    private bool _isFull;
    private bool _hasGivenUp;
    private bool _toldFull;
    private long _toldRoom = long.MaxValue;

    private LogLoopTrial(DeterministicRandom random, Func<LogWorkOptions, LogWorkOptions> given)
    {
        _random = random;
        int threshold = (int)_random.Between(1, 12);
        _options = new LogWorkOptions
        {
            Flush = _random.Chance(0.5) ? new FlushLimits(threshold, Tick * _random.Between(1, 12), threshold + (int)_random.Next(12)) : null,
            Scrub = _random.Chance(0.3) ? new ScrubLimits(1000, Tick * _random.Between(1, 20), 10) : null,
            FullRetryInterval = Tick * _random.Between(1, 3),
            WriteBytesMax = Grain * _random.Between(1, _random.Chance(0.7) ? 16 : 100),
            RoomLookBytes = Grain * _random.Between(1, 40),
            RoomMarginBytes = 2 * Grain * _random.Next(4),
        };
        _node = new BatchDraw(new DeterministicRandom(_random.NextUInt64()));
        _writes = new WriteJudge(_node, _options.WriteBytesMax);
        _room = new RoomJudge(_options);
        _scrub = new ScrubSchedule(_options.Scrub, Now);
        _turnsLeft = _random.Between(1, 50);
        _isBounded = _random.Chance(0.9);
        _free = _isBounded ? DrawFree() : long.MaxValue;
        _work = new LogWork(this, given(_options), Now);
    }

    public TimeSpan Now { get; private set; }

    public long CommittedAtStop => _node.Committed;

    private bool IsOver => _queue.IsStopping && (_writes.Waiting == 0 || _hasGivenUp);

    private TimeSpan ScrubAt => (_queue.IsStopping ? null : _scrub.NextAt) ?? TimeSpan.MaxValue;

    /// <summary>When a step is due: for a sync, for a batch, for another try on a full device, or for a look at one that is not.</summary>
    private TimeSpan StepAt
    {
        get
        {
            if (IsOver) return TimeSpan.MaxValue;
            if (_writes.Waiting > 0 && !_isRefused) return TimeSpan.Zero;
            return Earlier(SyncAt, _isFull ? _retryAt : _room.Seen < long.MaxValue ? _room.LookAt : TimeSpan.MaxValue);
        }
    }

    public static void Run(DeterministicRandom random) => Run(random, static options => options);

    /// <param name="random">Decides everything.</param>
    /// <param name="given">The options that the log gets in place of those that it is judged by.</param>
    public static void Run(DeterministicRandom random, Func<LogWorkOptions, LogWorkOptions> given)
    {
        var trial = new LogLoopTrial(random, given);
        if (trial._random.Chance(0.02)) trial.TryWrongOption();
        new LogLoop(trial._work, trial).Run();
        trial.EndTurn();
        Require(trial.IsOver && trial._isEnded, "is left before it is finished");
        Require(trial._work.NextAt is null && !trial._work.IsDue(TimeSpan.MaxValue), "asks for a step after its end");
    }

    public List<PersistBatch> Take(Func<TimeSpan> timeToWait, out bool isStopping)
    {
        EndTurn();
        Require(!IsOver, "goes on after its end");
        _queue.Release();
        Require(_queue.LetsSleep != _queue.IsStopping, "has batches left in its queue");
        List<PersistBatch> submitted = _queue.IsStopping ? [] : Wait(timeToWait());
        isStopping = _queue.IsStopping;
        if (isStopping) _retryAt = TimeSpan.Zero;
        _turn = new Turn { Began = Now, IsStepDue = StepAt <= Now, IsForSync = SyncAt <= Now };
        if (_turn is { IsStepDue: true, IsForSync: false }) _room.BeginStep(Now, _free, _isFull);
        List<PersistBatch> taken = _queue.Take();
        Require(taken.SequenceEqual(submitted), "takes other batches than were submitted");
        return taken;
    }

    public void OnFullChanged(bool isFull)
    {
        Require(isFull != _toldFull, "tells twice whether it is full");
        _toldFull = isFull;
    }

    public void OnRoom(long freeBytes)
    {
        Require(freeBytes != _toldRoom, "tells the same room twice");
        _toldRoom = freeBytes;
    }

    public void OnBuffered(int entries)
    {
        Require(_turn.IsStepDue, "takes a step that is not due");
        if (!_turn.IsForSync)
        {
            EndWrites();
            _isFull = _room.EndStep() || _isRefused;
            _retryAt = _turn.Began + _options.FullRetryInterval;
            _hasGivenUp |= _isRefused && _queue.IsStopping;
        }

        _turn.IsStepDue = false;
        Require(!MustSync && (_turn.HasSynced || !_turn.IsForSync), "leaves out a sync");
        Require(entries == _buffered && _work.Waiting == _writes.Waiting && _work.DroppedBefore == _droppedBefore, "miscounts what it has done");
        Require(_toldFull == _isFull && _toldRoom == _room.Seen, "does not tell how much room it has");
    }

    public void OnSynced(TimeSpan duration)
    {
        Require(_turn.HasSynced && duration == Now - _turn.Began, "tells of a sync that it has not made");
        _turn.HasSynced = false;
    }

    public void OnDurable(long ticket)
    {
        Require(ticket == _turn.Ticket && ticket > 0 && !_turn.IsStepDue && !_turn.HasSynced, "acknowledges another batch than it has written, or too early");
        _turn.Ticket = 0;
        foreach (SubmittedBatch batch in _writes.Done.Where(batch => batch.Ticket <= ticket)) _node.Recycle(batch.Batch);
        _writes.Done.RemoveAll(batch => batch.Ticket <= ticket);
    }

    public void OnScrubbed(ScrubStep step) => _turn.IsScrubUntold = false;

    private static TimeSpan Earlier(TimeSpan left, TimeSpan right) => left < right ? left : right;

    private static void Require(bool holds, string otherwise)
    {
        if (!holds) throw new ViolationException($"LOG the log {otherwise}");
    }

    private void EndTurn()
    {
        Require(!_turn.IsStepDue && (_turn.HasScrubbed || ScrubAt > Now), "leaves out a step that is due");
        Require(_turn is { Ticket: 0, HasSynced: false, IsScrubUntold: false }, "does not report what it has done");
    }

    /// <summary>Sleeps as long as the log asks for, or less if batches or the stop come, or longer on a busy machine.</summary>
    /// <returns>What has been submitted meanwhile.</returns>
    private List<PersistBatch> Wait(TimeSpan wait)
    {
        TimeSpan due = Earlier(StepAt, ScrubAt);
        Require(wait == (due > Now ? due - Now : TimeSpan.Zero), "would sleep longer or shorter than until its next step");
        long batches = due == TimeSpan.MaxValue || _random.Chance(0.6) ? _random.Between(1, 3) : 0;
        Now += batches > 0 ? Earlier(wait, Tick * _random.Next(4)) : wait + (Tick * (_random.Next(5) / 4));
        if (_isBounded && _random.Chance(0.2)) _free = DrawFree();
        if (_random.Chance(0.1)) _isJammed = _random.Chance(0.4);
        List<PersistBatch> submitted = [];
        for (; batches > 0 && (_writes.Waiting < 10 || due == TimeSpan.MaxValue); batches--) submitted.Add(Submit());
        Require(_queue.LetsSleep == (submitted.Count == 0), "sleeps although batches wait");
        if (--_turnsLeft > 0) return submitted;
        _queue.Stop();
        Require(!_queue.TrySubmit(new PersistBatch()), "takes a batch after its stop");
        return submitted;
    }

    private PersistBatch Submit()
    {
        SubmittedBatch batch = _node.Draw();
        _writes.OnSubmitted(batch);
        _room.OnSubmitted(batch);

        // What may make room does not wait for the next try.
        if (_isRefused && (batch.TruncateFrom is not null || (batch.DropBefore is not null && _writes.Reach > _triedDrop))) _retryAt = TimeSpan.Zero;
        Require(_queue.TrySubmit(batch.Batch), "drops a batch");
        return batch.Batch;
    }

    private void TryWrongOption()
    {
        long below = _random.Next(3);
        LogWorkOptions wrong = _random.Next(4) switch
        {
            0 => _options with { FullRetryInterval = Tick * -below },
            1 => _options with { WriteBytesMax = -below },
            2 => _options with { RoomLookBytes = -below },
            _ => _options with { RoomMarginBytes = -1 - below },
        };
        try
        {
            _ = new LogWork(this, wrong, Now);
        }
        catch (ArgumentOutOfRangeException)
        {
            return;
        }

        Require(false, $"takes {wrong}");
    }

    /// <summary>What has happened since batches were last taken.</summary>
    private struct Turn
    {
        public TimeSpan Began;
        public bool IsStepDue;
        public bool IsForSync;
        public bool HasSynced;
        public bool HasScrubbed;
        public bool IsScrubUntold;
        public bool AreWritesOver;
        public bool IsWithinBatch;
        public bool IsPartRefused;
        public bool IsDropRefused;
        public bool IsCutRefused;
        public long Bytes;
        public long Ticket;
    }
}
