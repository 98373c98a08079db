using DEngine.Core.EventLoop;
using DEngine.Protocol.Client;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;

namespace DEngine.Simulation.Trials.Loops;

/// <summary>The inbox of a loop against a list: what it admits (S3), the order in which that comes out, its load, and how long the loop sleeps at it.</summary>
internal sealed class InboxTrial
{
    private const int Grain = 8;

    private readonly List<(InboxItem Item, bool IsOfPeer, int Bytes)> _waiting = [];
    private readonly InboxQueue _inbox;
    private readonly int _places;
    private readonly int _bytesMax;
    private DeterministicRandom _random;
    private TimeSpan _now;
    private TimeSpan _lag;
    private long _batches;
    private bool _isClosed;

    private InboxTrial(DeterministicRandom random, int morePlaces)
    {
        _random = random;
        _places = (int)_random.Between(1, 6);
        _bytesMax = _places * Grain * (int)_random.Between(1, 6);
        _inbox = new InboxQueue(_places + morePlaces, _bytesMax, () => _now);
    }

    public static void Run(DeterministicRandom random) => Run(random, morePlaces: 0);

    /// <param name="random">Decides everything.</param>
    /// <param name="morePlaces">So many more the inbox has than it is judged by.</param>
    public static void Run(DeterministicRandom random, int morePlaces)
    {
        var trial = new InboxTrial(random, morePlaces);
        for (ulong step = 0; step < 60; step++) trial.Step(step);
    }

    private static void Require(bool holds, string otherwise)
    {
        if (!holds) throw new ViolationException($"LOOP the inbox {otherwise}");
    }

    private void Step(ulong number)
    {
        var passed = TimeSpan.FromTicks(_random.Next(100));
        _now += passed;
        if (_waiting.Count > 0) _lag += passed;
        if (_random.Chance(0.01)) Close();
        else if (_random.Chance(0.2)) Take();
        else Post(number);
        Require(_inbox.Load == new InboxLoad(_waiting.Count, _batches, _lag) && _inbox.IsEmpty == (_waiting.Count == 0), "misstates its load");
        Require(_inbox.HoldsUpPeers == (!_isClosed && _waiting.Exists(other => other.IsOfPeer)), "lets a peer wait for nothing, or spin");
    }

    private void Close()
    {
        _inbox.Close();
        _isClosed = true;
    }

    private void Post(ulong number)
    {
        if (_random.Chance(0.1))
        {
            var report = InboxItem.Persisted((long)number);
            Require(_inbox.Post(report) != _isClosed, "refuses a report while it is open, or takes one when it is closed");
            if (!_isClosed) _waiting.Add((report, false, 0));
            return;
        }

        bool isOfPeer = _random.Chance(0.5);
        int bytes = Grain * (int)_random.Next(12);
        InboxItem item = isOfPeer ? InboxItem.PeerFrames(new NodeId(2), default, new byte[bytes], (int)_random.Next(bytes + 1))
            : bytes >= SessionEnvelope.HeaderSize && _random.Chance(0.5) ? InboxItem.Operation(new LoopCaller(), new CommandBuffer(new byte[bytes]), _now)
            : InboxItem.Command(new LoopCaller(), number, EntryKind.Command, new byte[bytes]);
        int[] held = [.. _waiting.Where(other => other.IsOfPeer == isOfPeer).Select(other => other.Bytes)];

        // A single one may be of any length, and one that is no longer than a place's part of the bytes needs a place only.
        bool fits = held.Length < _places && (held.Sum() == 0 || bytes * _places <= _bytesMax || held.Sum() + bytes <= _bytesMax);
        PostResult due = _isClosed ? PostResult.Closed : fits ? PostResult.Accepted : PostResult.Full;
        Require(_inbox.TryPost(item) == due, "takes what has no room, or refuses what has");
        if (due == PostResult.Accepted) _waiting.Add((item, isOfPeer, bytes));
    }

    private void Take()
    {
        TimeSpan wait = DrawWait();
        Require(_inbox.LetsSleep(wait) == (_waiting.Count == 0 && !_isClosed && wait > TimeSpan.Zero), "lets the loop sleep that has something to do, or spin");
        var taken = new InboxItem[_random.Between(1, 6)];
        int count = Math.Min(taken.Length, _waiting.Count);
        Require(_inbox.Take(taken) == count, "gives more than fits, or less than it could");
        for (int i = 0; i < count; i++)
            Require((taken[i].Reference, taken[i].Id) == (_waiting[i].Item.Reference, _waiting[i].Item.Id), "does not keep the order of arrival");
        _waiting.RemoveRange(0, count);
        if (count > 0) _batches++;
    }

    private TimeSpan DrawWait()
    {
        const long Millisecond = TimeSpan.TicksPerMillisecond;
        long longest = Millisecond * _random.Between(1, 4);
        long time = (Millisecond * _random.Between(-2, 5)) + _random.Between(-1, 1);
        long wait = Waits.Round(new TimeSpan(time), new TimeSpan(longest)).Ticks;
        long least = Math.Clamp(time, 0, longest);
        Require(wait % Millisecond == 0 && wait >= least && wait < least + Millisecond, "is not waited at for the next whole millisecond");
        return new TimeSpan(wait);
    }
}
