using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;

namespace DEngine.Simulation.Trials.Loops;

/// <summary>
/// Draws the batches of a node that appends, is overruled, takes snapshots over, compacts its log and fills a gap in it. Batches are used again, as a node
/// does. The term of an entry is a number of its own, by which its link is found.
/// </summary>
internal sealed class BatchDraw
{
    /// <summary>All sizes are multiples of this, so that they often meet a limit exactly.</summary>
    public const int Grain = 16;

    private static readonly byte[] Payload = new byte[4 * Grain];
    private static readonly EntryKind[] Kinds =
        [EntryKind.Command, EntryKind.Command, EntryKind.Command, EntryKind.RegisterSession, EntryKind.Noop, EntryKind.Noop, EntryKind.Membership];

    private readonly List<LogLink> _links = [];
    private readonly Dictionary<long, LogLink> _snapshots = [];
    private readonly Stack<PersistBatch> _spare = new();
    private readonly List<Entry> _fills = [];
    private readonly double _overruled;
    private DeterministicRandom _random;
    private LogLink _tip = new(0, null);
    private (long LeavesFree, long FullBelow, bool IsBesideSnapshot) _room;
    private long _first = 1;
    private long _term;
    private long _ticket;

    public BatchDraw(DeterministicRandom random)
    {
        _random = random;
        _overruled = _random.Next(4) * 0.15;
        for (long i = _random.Next(4); i > 0; i--) Next();
        Behind = Start = _tip;
        if (!_random.Chance(0.4)) return;
        for (long i = _random.Between(1, 6); i > 0; i--) _fills.Add(Next());
        LastFill = _tip;
        Next();
        (Behind, _tip) = (_tip, Start);
    }

    /// <summary>The log that the disk begins with.</summary>
    public LogLink Start { get; }

    /// <summary>The last entry of the gap behind that; null: there is none.</summary>
    public LogLink? LastFill { get; }

    /// <summary>The log when the gap is closed.</summary>
    public LogLink Behind { get; }

    public long Committed { get; private set; }

    public LogLink LinkOf(in Entry entry) => _links[(int)entry.Term];

    public LogLink SnapshotAt(long index) => _snapshots[index];

    public void Recycle(PersistBatch batch)
    {
        batch.Reset();
        _spare.Push(batch);
    }

    public SubmittedBatch Draw()
    {
        PersistBatch batch = _spare.TryPop(out PersistBatch? spare) ? spare : new PersistBatch();
        var meant = new SubmittedBatch(batch, _tip);
        JudgeEmptiness(batch, isEmpty: true);
        if (Committed > 0 && _random.Chance(0.3)) meant.DropBefore = batch.DropBefore = _first = _random.Between(Math.Max(_first, 2), Committed + 1);
        if (_random.Chance(0.2)) meant.HardState = batch.HardState = new HardState(++_term, NodeId.None);
        if (_fills.Count > 0 && _random.Chance(0.7)) Fill(meant);
        if (meant.Fills > 0 || _random.Chance(0.05)) meant.Recovery = batch.Recovery = RecoveryReason.None;
        bool hasOther = meant.DropBefore is not null || meant.HardState is not null || meant.Recovery is not null;
        JudgeEmptiness(batch, !hasOther);
        for (long i = _random.Between(hasOther ? 0 : 1, 2); i > 0; i--) Change(meant);
        if (_random.Chance(0.4)) Committed = _random.Between(Committed, _tip.Index);
        DrawRoom(batch);
        meant.Ticket = batch.Ticket = ++_ticket;
        meant.Committed = batch.Committed = Committed;
        (meant.After, meant.First, meant.Term, meant.Room) = (_tip, _first, _term, _room);
        (meant.Entries, meant.TruncateFrom) = ([.. batch.Fills, .. batch.Entries], batch.TruncateFrom);
        return meant;
    }

    private static void JudgeEmptiness(PersistBatch batch, bool isEmpty)
    {
        if (batch.IsEmpty != isEmpty) throw new ViolationException("LOG a batch is wrong about whether it is empty");
    }

    private void Fill(SubmittedBatch meant)
    {
        meant.Batch.Fills.AddRange(_fills);
        JudgeEmptiness(meant.Batch, isEmpty: false);
        meant.Fills = _fills.Count;
        meant.FilledThrough = meant.Batch.FilledThrough = Behind.Index;
        _tip = Behind;
        _fills.Clear();
    }

    private void Change(SubmittedBatch meant)
    {
        // Whatever else changes the log takes the place of what is behind the gap.
        _fills.Clear();
        PersistBatch batch = meant.Batch;
        if (_random.Chance(_overruled / 3))
        {
            meant.RestartsBehind = batch.RestartsBehind = Committed = _random.Between(Committed + 1, _tip.Index + 3);
            _snapshots[Committed] = _tip = new LogLink(Committed, null);
            _first = Committed + 1;
            batch.Truncate(1);
        }
        else
        {
            if (Committed < _tip.Index && _random.Chance(_overruled))
            {
                _tip = _tip.At(_random.Chance(0.5) ? Committed : _random.Between(Committed, _tip.Index - 1))!;
                batch.Truncate(_tip.Index + 1);
            }

            for (long i = _random.Between(1, 4); i > 0; i--) batch.Add(Next());
        }

        JudgeEmptiness(batch, isEmpty: false);
    }

    /// <summary>What is 0 or false is left as the batch has it.</summary>
    private void DrawRoom(PersistBatch batch)
    {
        if (_random.Chance(0.3)) _room = (DrawBytes(), DrawBytes(), _random.Chance(0.3));
        if (_room.LeavesFree > 0) batch.LeavesFree = _room.LeavesFree;
        if (_room.FullBelow > 0) batch.FullBelow = _room.FullBelow;
        if (_room.IsBesideSnapshot) batch.IsBesideSnapshot = true;
    }

    private long DrawBytes() => _random.Chance(0.3) ? 0 : Grain * _random.Between(1, 24);

    private Entry Next()
    {
        _links.Add(_tip = new LogLink(_tip.Index + 1, _tip));
        return new Entry(new LogPosition(_links.Count - 1, _tip.Index), Kinds[_random.Next(Kinds.Length)], Payload.AsMemory(0, Grain * (int)_random.Next(5)));
    }
}
