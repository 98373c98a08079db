using DEngine.Core.Persistence;
using DEngine.Core.Scrub;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Snapshots;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.Tests.PropertyTests.Snapshots;

/// <summary>
/// <see cref="SnapshotWork"/> over <see cref="SnapshotFiles"/>, asked for anything that a node may ask, in any order, on a disk that fills up, rots, fails and
/// loses power. After each step, answer, directory and syncs are those of <see cref="WorkModel"/>, and the log has a snapshot to rest on.
/// </summary>
internal sealed class SnapshotWorkProperty : IDisposable
{
    private const int Actions = 300;

    private readonly TroubledDisk _disk = new();
    private readonly PieceMachine _machine = new();
    private readonly Dictionary<(long Index, OfferKind Kind), Offer> _offers = [];
    private readonly Queue<(SnapshotId Snapshot, bool LacksData)> _undecided = [];
    private readonly ScrubLimits _limits;
    private readonly int _retainCount;
    private readonly long _portionBytes;
    private readonly long _reserveBytes;
    private readonly double _troubleChance;
    private readonly double _stepChance;
    private readonly double _saveChance;
    private readonly double _damageChance;
    private DeterministicRandom _random;
    private SnapshotFiles _files = null!;
    private SnapshotWork _work = null!;
    private WorkModel _model = null!;
    private ScrubModel _scrub = null!;
    private TimeSpan _now;
    private Offer? _incoming;
    private int _sentBytes;
    private long _committed;
    private long _restsOn;

    private SnapshotWorkProperty(DeterministicRandom random)
    {
        (_retainCount, _portionBytes, _reserveBytes) = ((int)random.Between(1, 3), 4 * random.Between(5, 60), random.OneOf(0, 500));
        _limits = new ScrubLimits(1000, TimeSpan.FromMilliseconds(random.OneOf(100, 2000)), 4 * (int)random.Between(5, 100));
        (_troubleChance, _stepChance) = (random.OneOf(0.02, 0.15), random.OneOf(0.45, 0.6));
        (_saveChance, _damageChance) = (random.OneOf(0.1, 0.5, 1), random.OneOf(0.1, 1));
        _random = random;
    }

    public static void Run(DeterministicRandom random)
    {
        using var test = new SnapshotWorkProperty(random);
        test.Start();
        for (int i = 0; i < Actions; i++) test.Act();
        test.Stop();
    }

    public void Dispose() => _disk.Dispose();

    private void Act()
    {
        if (_random.Chance(_work.HasWork ? _stepChance : 0.02))
        {
            Step(isScrub: false);
            return;
        }

        switch (_random.Next(100))
        {
            case < 30:
                Send();
                break;
            case < 50:
                Read();
                break;
            case < 70:
                Step(isScrub: true);
                break;
            case < 80 when _undecided.Count > 0:
                Decide();
                break;
            case >= 80 and < 90 when _model.Saves.Waiting.Count < 2 && _random.Chance(_saveChance):
                Save();
                break;
            case >= 90 and < 96 when _model.Directory.Whole.Count > 0 && _random.Chance(_damageChance):
                Damage(AnyFile());
                break;
            case 96 or 97:
                Ask(new SnapshotRequest.MakeRoom());
                break;
            case 98:
                if (_random.Chance(0.5)) Stop();
                Start();
                break;
            default:
                break;
        }
    }

    private void Ask(SnapshotRequest request, SentPart sent = default)
    {
        _work.Add(request);
        _model.Add(request, sent);
    }

    private Offer OfferOf(long index, OfferKind kind) =>
        _offers.TryGetValue((index, kind), out Offer? offer) ? offer : _offers[(index, kind)] = new Offer(index, kind, _machine, ref _random);

    private KeptFile AnyFile() => _model.Directory.Whole.GetValueAtIndex((int)_random.Next(_model.Directory.Whole.Count));

    private void Save()
    {
        _committed = Math.Max(1, _committed + _random.Next(3));
        Offer offer = OfferOf(_committed, _random.OneOf(OfferKind.Plain, OfferKind.Plain, OfferKind.OtherPieces, OfferKind.Witness));
        bool hasData = offer.Kind != OfferKind.Witness;
        int failsAt = hasData && _random.Chance(0.1) ? (int)_random.Next(offer.Pieces.Length + 1) : -1;
        bool mayUseReserve = _random.Chance(0.25);
        SnapshotCapture capture = hasData
            ? new SnapshotCapture(offer.Id.Last, null, null, _machine.Capture(offer.Pieces, failsAt), 0, offer.Digest, TimeSpan.Zero) { Level = offer.Level }
            : SnapshotCapture.WithoutData(offer.Id.Last, null);
        _work.Add(new SnapshotRequest.Save(capture, mayUseReserve));
        _model.Saves.Waiting.Enqueue((offer, mayUseReserve, failsAt));
    }

    /// <summary>A node takes in only what is beyond its commit index.</summary>
    private void Send()
    {
        if (_incoming is null || _incoming.Index <= _committed || _random.Chance(0.05))
        {
            OfferKind kind = (OfferKind)_random.Next(_random.Chance(0.5) ? (int)OfferKind.Witness + 1 : (int)OfferKind.Unfinished + 1);
            (_incoming, _sentBytes) = (OfferOf(_committed + _random.Between(1, 3), kind), 0);
        }

        int size = _incoming.Bytes.Length;
        int offset = _random.Chance(0.1) ? (int)_random.Next(size) : _sentBytes;
        int length = _random.Chance(0.1) ? 0 : Math.Min(size - offset, 4 * (int)_random.Between(1, 70));
        long wrongAt = length > 0 && _random.Chance(0.04) ? offset + _random.Next(length) : long.MaxValue;
        SnapshotBytes bytes = SnapshotBytes.CopyOf(_incoming.Bytes.AsSpan(offset, length));
        if (wrongAt < size) bytes.Span[(int)wrongAt - offset] ^= 1;
        if (offset == _sentBytes) _sentBytes += length;
        var sent = new SentPart(_incoming, offset, length, wrongAt, _random.Chance(0.6));
        Ask(new SnapshotRequest.Store(_incoming.Id, offset, bytes) { MayLackData = sent.MayLackData }, sent);
    }

    private void SendWhole(Offer offer) => Ask(
        new SnapshotRequest.Store(offer.Id, 0, SnapshotBytes.CopyOf(offer.Bytes)) { MayLackData = true },
        new SentPart(offer, 0, offer.Bytes.Length, long.MaxValue, MayLackData: true));

    /// <summary>A node refuses only what lacks data, or what it does not know to be committed.</summary>
    private void Decide()
    {
        (SnapshotId snapshot, bool lacksData) = _undecided.Dequeue();
        long index = snapshot.Last.Index;
        bool keeps = (index <= _committed && !lacksData) || _random.Chance(0.5);
        if (keeps) (_committed, _restsOn) = (Math.Max(_committed, index), Math.Max(_restsOn, index));
        Ask(keeps ? new SnapshotRequest.Keep(snapshot) : new SnapshotRequest.Remove(snapshot));
    }

    private void Read()
    {
        if (_model.Directory.Whole.Count == 0) return;
        Offer offer = _random.Chance(0.85) ? AnyFile().Offer : OfferOf(Math.Max(1, _committed - _random.Next(4)), OfferKind.Plain);
        long offset = _random.Chance(0.3) ? 0 : 4 * _random.Next(offer.Bytes.Length / 4);
        long length = _random.Chance(0.25) ? 0 : Math.Min(offer.Bytes.Length - offset, 4 * _random.Between(1, 30));
        Ask(new SnapshotRequest.Read(new NodeId((uint)_random.Between(2, 3)), 1, offer.Id, offset, (int)length));
    }

    private void Damage(KeptFile file)
    {
        if (file.BadByte is not null) return;
        int at = (int)_random.Next(file.Offer.Bytes.Length);
        file.BadByte = at;
        _disk.Inner.FlipBit(file.Offer.Name, at, (int)_random.Next(8));
    }

    private void Step(bool isScrub)
    {
        DrawTrouble();
        SnapshotResult? result;
        ScrubStep step = default;
        try
        {
            if (isScrub) step = _work.Scrub(_now = _scrub.NextAt + TimeSpan.FromMilliseconds(_random.OneOf(0, 7)), out result);
            else result = _work.Step();
        }
        catch (Exception end) when (end is IOException or SimulatedCrashException)
        {
            if (!_disk.HasFailed || end is DiskFullException) Promise.Same(end.Message, "nothing", "what ends the process");
            Start();
            return;
        }

        Promise.Holds(!_disk.HasFailed, "a failed sync ends the process");
        if (isScrub) _scrub.Judge(step, result, _now);
        else _model.Judge(result);
        OnResult(result);
        JudgeState();
    }

    /// <summary>The room is often just enough for something, or one byte less.</summary>
    private void DrawTrouble()
    {
        Trouble trouble = !_random.Chance(_troubleChance) ? Trouble.None
            : _random.Chance(0.7) ? _random.OneOf(Trouble.NoRoomForNames, Trouble.NoRoomForNames, Trouble.NoRoomForBytes)
            : _random.OneOf(Trouble.SyncFails, Trouble.SyncFails, Trouble.SyncFindsNoRoom, Trouble.Crash);
        _disk.Begin(trouble, (int)_random.Next(trouble == Trouble.NoRoomForBytes ? 50 : 2));
        long newest = _model.Directory.Newest?.Offer.Bytes.Length ?? 0;
        long missing = (_incoming?.Bytes.Length ?? 0) - _model.Receptions.Length;
        _disk.FreeBytes = !_random.Chance(_troubleChance) ? long.MaxValue
            : Math.Max(0, _random.OneOf(_reserveBytes + newest, _reserveBytes + _portionBytes, missing) - _random.Next(2));
    }

    private void OnResult(SnapshotResult? result)
    {
        if (result is SnapshotResult.Saved saved) _restsOn = Math.Max(_restsOn, saved.Snapshot.Last.Index);
        if (result is SnapshotResult.Stored stored && stored.Snapshot == _incoming?.Id && !_model.HasRequests) _sentBytes = (int)stored.NextOffset;
        if (result is SnapshotResult.Received or SnapshotResult.NotAgreed or SnapshotResult.Stored { NextOffset: 0 } && _random.Chance(0.4)) _incoming = null;
        if (result is not SnapshotResult.Received received) return;
        _undecided.Enqueue((received.Snapshot, received.Restore.LacksData));
        received.Restore.Dispose();

        // The next leader sends the same position, and this time without data.
        if (received.Snapshot.Last.Index > _committed && _random.Chance(0.2)) SendWhole(OfferOf(received.Snapshot.Last.Index, OfferKind.Witness));
    }

    private void JudgeState()
    {
        DirectoryModel directory = _model.Directory;
        directory.Compare(_model.Saves.FileName, _model.Receptions.Part?.PartName);
        Promise.Holds(_restsOn == 0 || directory.Whole.ContainsKey(_restsOn) || directory.HasDecidedBeyond(_restsOn), "the log has a snapshot to rest on (K2)");
        Promise.Same(_disk.Syncs, 0, "the number of syncs beyond those that are due");
        Promise.Holds(!_disk.HasUnsyncedRename, "a new name is synced at once");
        Promise.Same(_machine.Lent, _model.States, "the number of states that are not disposed of");
        Promise.Same(_work.HasWork, _model.HasRequests || _model.Saves.Waiting.Count > 0, "whether there is work");
        Promise.Same(_work.NextScrubAt, _scrub.NextAt, "the time of the next scrub");
    }

    private void Stop() => _files.Dispose();

    private void Start()
    {
        if (_random.Chance(0.5)) _disk.Inner.ProcessCrash();
        else _disk.Inner.PowerLoss(ref _random, _random.OneOf(PowerLossPolicy.Shuffle, PowerLossPolicy.LoseEverything));
        _disk.Begin(Trouble.None);
        _undecided.Clear();
        _machine.Lent = 0;
        bool hadPart = _disk.Inner.Shown().Any(name => name.EndsWith(".part", StringComparison.Ordinal));
        _files = new SnapshotFiles(_disk) { PortionBytes = _portionBytes, ReserveBytes = _reserveBytes };
        SnapshotId newest = _files.Open();
        _work = new SnapshotWork(_files, _retainCount, _machine.BeginSnapshot, _limits, _now);
        _model = new WorkModel(_disk, _retainCount, _portionBytes, _reserveBytes);
        _scrub = new ScrubModel(_disk, _model.Directory, _limits, _now);
        foreach (string name in _disk.Inner.Shown()) Inherit(name);
        Promise.Same(newest.Last, _model.Directory.Newest?.Offer.Id.Last ?? LogPosition.Origin, "the snapshot that a start finds");
        Promise.Holds(newest.Last.Index >= _restsOn, "a start finds the snapshot on which the log rests (K5)");
        Promise.Same(_model.Receptions.Part is not null, hadPart, "whether a start keeps a part");
        _committed = _restsOn = newest.Last.Index;
        JudgeState();
    }

    /// <summary>Whatever has ended the process, a file that is named as whole is a snapshot, but for the bit that has been flipped in it.</summary>
    private void Inherit(string name)
    {
        byte[] bytes = _disk.Inner.Peek(name);
        if (name.EndsWith(".damaged", StringComparison.Ordinal)) _model.Directory.Aside.Add(name);
        foreach (Offer offer in _offers.Values)
        {
            if (offer.PartName == name) _model.Receptions.Inherit(offer, bytes);
            if (offer.Name != name || offer.Kind > OfferKind.Witness || offer.Bytes.Length != bytes.Length) continue;
            int same = bytes.AsSpan().CommonPrefixLength(offer.Bytes);
            if (same == bytes.Length) _model.Directory.Whole[offer.Index] = new KeptFile(offer);
            else if (bytes.AsSpan(same + 1).SequenceEqual(offer.Bytes.AsSpan(same + 1)))
                _model.Directory.Whole[offer.Index] = new KeptFile(offer) { BadByte = same };
        }
    }
}
