using DEngine.Core.Replication;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Trials.Snapshots.Nodes;

/// <summary>
/// A transfer gets reports that are new, late or repeated, and its timers fire just before and at their time. It sends what window and rate allow, goes back
/// once for each loss, and asks a silent peer at intervals that double.
/// </summary>
internal sealed class SnapshotPaceTrial
{
    private const int Actions = 120;
    private const int Bytes = 200;

    private readonly SnapshotPolicy _policy;
    private readonly SnapshotSender _sender;
    private readonly SnapshotTransfer _transfer = new(new SnapshotId(new LogPosition(1, 1), Bytes, 0));
    private DeterministicRandom _random;
    private TimeSpan _now;
    private TimeSpan _paidUntil;
    private TimeSpan _newsAt;
    private TimeSpan _readAt;
    private int _fruitlessQuestions;
    private int _reads;
    private long _confirmed;
    private long _next;
    private long? _lostAt;
    private bool _owesQuestion = true;
    private bool _awaitsAnswer = true;

    private SnapshotPaceTrial(DeterministicRandom random, Func<SnapshotPolicy, SnapshotPolicy> given)
    {
        _policy = new SnapshotPolicy { ChunkBytes = (int)random.Between(1, 8), WindowBytes = random.Between(1, 24), BytesPerSecondMax = random.OneOf(0, 8) };
        (_sender, _random) = (new SnapshotSender(given(_policy)), random);
    }

    private TimeSpan AsksAt => _newsAt + (_policy.Patience * (1 << Math.Min(_fruitlessQuestions, 4)));

    public static void Run(DeterministicRandom random) => Run(random, policy => policy);

    /// <param name="random">Decides everything.</param>
    /// <param name="given">Makes the policy that the engine gets.</param>
    public static void Run(DeterministicRandom random, Func<SnapshotPolicy, SnapshotPolicy> given)
    {
        var trial = new SnapshotPaceTrial(random, given);
        for (int i = 0; i < Actions; i++) trial.Act();
    }

    private void Act()
    {
        TimeSpan next = _random.OneOf(_now, _now + TimeSpan.FromMilliseconds(50), _paidUntil, AsksAt) - new TimeSpan(_random.Next(2));
        if (next > _now) _now = next;
        long action = _random.Next(10);
        if (action < 4) Read();
        else if (action < 7) Report(Math.Min(Bytes, _random.OneOf(_confirmed, _confirmed, _next, _random.Next(_next + 5))));
        else if (action < 8) OnHeartbeat();
        else OnDisk(isOver: _random.Chance(0.8));
        Promise.Same(_sender.ReadingSince, _reads > 0 ? _readAt : null, "since when the disk has read nothing");
    }

    private void Read()
    {
        bool hasRoom = !_awaitsAnswer && _next < Bytes && _next < _confirmed + _policy.WindowBytes;
        long? due = _owesQuestion ? 0 : hasRoom && _now >= _paidUntil ? Math.Min(_policy.ChunkBytes, Bytes - _next) : null;
        bool reads = _sender.TryBeginRead(_transfer, _now, out long offset, out int length);
        Promise.Same((offset, reads ? length : (long?)null), (_next, due), "the next part of a transfer");
        if (!reads) return;
        if (_reads++ == 0) _readAt = _now;
        if (_owesQuestion) (_owesQuestion, _newsAt) = (false, _now);
        else if (_policy.BytesPerSecondMax > 0) _paidUntil = _now + TimeSpan.FromSeconds((double)length / _policy.BytesPerSecondMax);
        _next += length;
    }

    private void Report(long has)
    {
        _transfer.OnProgress(has, _now);
        if (_awaitsAnswer || has > _confirmed)
        {
            if (has > _confirmed) _fruitlessQuestions = 0;
            (_next, _confirmed, _newsAt, _awaitsAnswer) = (_awaitsAnswer ? has : Math.Max(_next, has), has, _now, false);
        }
        else if (has == _confirmed && has < _next && has != _lostAt)
        {
            _lostAt = _next = has;
        }
    }

    private void OnHeartbeat()
    {
        _transfer.AskIfSilent(_now, _policy.Patience);
        if (_owesQuestion || _now < AsksAt) return;
        _owesQuestion = _awaitsAnswer = true;
        _fruitlessQuestions++;
    }

    /// <summary>A read of an earlier life may come back too.</summary>
    private void OnDisk(bool isOver)
    {
        if (isOver) _sender.EndRead(_now);
        else _sender.OnReadGoesOn(_now);
        (_reads, _readAt) = (Math.Max(0, isOver ? _reads - 1 : _reads), _now);
    }
}
