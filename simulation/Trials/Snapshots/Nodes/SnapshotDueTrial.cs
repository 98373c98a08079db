using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Persistence;
using DEngine.Core.Raft;
using DEngine.Core.Scrub;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Trials.Snapshots.Nodes;

/// <summary>
/// A follower, a witness or a single leader gets entries, damage, and room that is just enough for something or a byte less. It writes a snapshot if and
/// only if one is due, and keeps the room for the next one free (D7, S3, Y4).
/// </summary>
internal sealed class SnapshotDueTrial
{
    private const int Actions = 80;
    private const int WitnessEntriesMax = 256;

    private readonly Dictionary<long, int> _sizes = [];
    private readonly SnapshotPolicy _policy;
    private readonly PlayedNode _played;
    private readonly RaftNode _raft;
    private readonly bool _leads;
    private readonly bool _isWitness;
    private readonly bool _hasIdentity;
    private readonly double _shortChance;
    private DeterministicRandom _random;
    private LogPosition? _saving;
    private long _freeBytes = long.MaxValue;
    private long _appliedBytes;
    private long _capturedBytes;
    private long _coveredBytes;
    private long? _damagedSnapshot;
    private long _damagedLog;
    private bool _isIncomingRefused;
    private TimeSpan _retryAt;
    private TimeSpan _roomAt;

    private SnapshotDueTrial(DeterministicRandom random, Func<SnapshotPolicy, SnapshotPolicy> given)
    {
        _leads = random.Chance(0.3);
        (_isWitness, _hasIdentity, _shortChance) = (!_leads && random.Chance(0.2), !_leads && random.Chance(0.4), random.OneOf(0.05, 0.8));
        _policy = new SnapshotPolicy
        {
            IsEnabled = random.Chance(0.85),
            EntriesMax = _isWitness ? 1000 : random.OneOf(8, 30, 1000),
            LogBytesMax = _isWitness ? 1 << 20 : random.OneOf(256, 512, 1024, 1 << 20),
            RetainedEntries = random.OneOf(0, 3, 20),
            ReserveBytes = random.OneOf(0, 300),
        };
        Membership members = _leads ? new Membership(PlayedNode.Own) : PlayedNode.Three(_isWitness, isInitial: random.Chance(0.6));
        DirectoryStamp directory = _hasIdentity ? new DirectoryStamp(new NodeIdentity(7), default, HistoryId.None) : default;
        _played = new PlayedNode(members, members, new NodeOptions { Snapshots = given(_policy) }, directory) { OnBatch = Judge };
        (_raft, _random) = (_played.Raft, random);
    }

    private long Applied => _played.Node.AppliedIndex;

    private long Uncovered => Applied - _raft.Snapshot.Last.Index;

    /// <summary>If all that the log holds is new.</summary>
    private long NextSnapshotBytes => _raft.Snapshot.Bytes + _raft.Log.Bytes;

    /// <summary>A snapshot that does not name the members would be taken for a backup (Z6).</summary>
    private bool MaySave => _saving is null && !(_hasIdentity && _raft.MembershipAt(Applied).IsInitial);

    private bool IsOutOfRoom => _played.Node.IsStorageFull || _isIncomingRefused;

    public static void Run(DeterministicRandom random) => Run(random, policy => policy);

    /// <param name="random">Decides everything.</param>
    /// <param name="given">Makes the policy that the engine gets.</param>
    public static void Run(DeterministicRandom random, Func<SnapshotPolicy, SnapshotPolicy> given)
    {
        var trial = new SnapshotDueTrial(random, given);
        trial.Start();
        for (int i = 0; i < Actions; i++)
        {
            trial.Act();
            trial.Pass();
        }
    }

    private void Start()
    {
        if (_leads) _played.Node.Tick(_played.Now = _raft.NextDeadline);
        else Append();
        Pass();
        _played.Persist();
    }

    private void Act()
    {
        if (_random.Chance(0.2)) _played.Now = new TimeSpan(Math.Max(_played.Now.Ticks, _random.OneOf(_retryAt, _roomAt).Ticks - _random.Next(2)));
        if (_random.Chance(0.6)) _played.Persist();
        if (_saving is { } last && _random.Chance(0.5)) EndSave(last);
        switch (_random.Next(40))
        {
            case < 28:
                if (_leads) Propose();
                else Append();
                break;
            case 28 or 29:
                _played.Node.IsStorageFull = _random.Chance(0.3);
                break;
            case 30 or 31 or 32 when !_leads:
                Receive();
                break;
            case 33 when !_raft.Snapshot.IsNone:
                Damage(_random.Chance(0.8) ? _raft.Snapshot : new SnapshotId(new LogPosition(1, _raft.Log.LastIndex + 1), 1, 0));
                break;
            case 34:
                long through = _random.Next(_raft.Log.LastIndex + 1);
                _damagedLog = Math.Max(_damagedLog, through);
                _played.Node.OnLogDamaged(through, _played.Now);
                break;
            case 35:
                bool saves = MaySave && Uncovered > 0;
                Promise.Same((_played.Node.SaveSnapshot(), _played.Requests.Count), (saves, saves ? 1 : 0), "the answer to a request for a snapshot");
                if (saves) OnSave();
                break;
            default:
                break;
        }
    }

    private void SetRoom(params ReadOnlySpan<long> limits) =>
        _played.Node.OnRoom(_freeBytes = _random.Chance(_shortChance) ? Math.Max(0, _random.OneOf(limits) - _random.Next(2)) : long.MaxValue);

    private void Append()
    {
        LogPosition previous = _raft.Log.Last;
        long lacking = _raft.Snapshot.Last.Index + WitnessEntriesMax - previous.Index;
        bool isBurst = lacking > 2 && _policy.EntriesMax > WitnessEntriesMax && _random.Chance(_isWitness ? 0.03 : 0.002);
        var entries = new Entry[isBurst ? lacking - _random.Next(3) : _random.Next(3)];
        for (int i = 0; i < entries.Length; i++)
        {
            var position = new LogPosition(1, previous.Index + 1 + i);
            entries[i] = _raft.Membership.IsInitial && i == 0 && _random.Chance(0.15)
                ? new Entry(position, EntryKind.Membership, MembershipFormat.Write(PlayedNode.Three(_isWitness)))
                : _isWitness ? new Entry(position, EntryKind.Omitted, default) : new Entry(position, EntryKind.Command, new byte[32 * _random.Next(2)]);
        }

        long commit = Math.Max(0, previous.Index + entries.Length - _random.OneOf(0, 0, 1, 8));
        _raft.OnAppendRequest(PlayedNode.Second, new AppendRequest(1, previous, commit, 0, entries.Length), entries, _played.Now);
    }

    private void Propose()
    {
        byte[] command = new byte[32 * _random.Between(1, 2)];
        long needed = NextSnapshotBytes + _played.Node.PendingWriteBytes + command.Length;
        SetRoom(needed, needed + 1);
        _played.Node.SubmitCommand(0, EntryKind.Command, command, _played.Now);
        bool isFull = _played.Node.IsStorageFull || (_policy.IsEnabled && _freeBytes < needed);
        Promise.Same(_played.Answers.Contains(CommandStatus.StorageFull), isFull, "whether a command is refused for lack of room");
    }

    private void Receive()
    {
        var snapshot = new SnapshotId(new LogPosition(1, _raft.Log.LastIndex + _random.Between(1, 3)), 128 * _random.Between(1, 6), 0);
        long outcome = _random.Next(5);
        _isIncomingRefused = outcome < 2;
        if (outcome < 3)
        {
            _played.Tell(new SnapshotResult.Stored(snapshot, 0) { IsFull = _isIncomingRefused });
        }
        else if (outcome == 3)
        {
            _played.Tell(new SnapshotResult.NotAgreed(snapshot));
        }
        else
        {
            _played.Offer(1, snapshot);
            _played.Receive(snapshot, _isWitness);
            (_coveredBytes, _damagedSnapshot) = (_appliedBytes, null);
        }
    }

    private void Damage(SnapshotId snapshot)
    {
        if (snapshot == _raft.Snapshot) _damagedSnapshot = snapshot.Last.Index;
        if (_random.Chance(0.5)) _played.Tell(new SnapshotResult.Scrubbed(new ScrubStep(1, EndsPass: false, DamagedSnapshot: snapshot)));
        else _played.Tell(new SnapshotResult.Damaged(new SnapshotRequest.Read(PlayedNode.Second, 0, snapshot, 0, 1), "damage"));
    }

    private void OnSave() => (_saving, _capturedBytes) = (new LogPosition(1, Applied), _appliedBytes);

    private void EndSave(LogPosition last)
    {
        _saving = null;
        if (_random.Chance(0.15))
        {
            _retryAt = _played.Now + _policy.RetryInterval;
            _played.Tell(new SnapshotResult.NotSaved());
            return;
        }

        _coveredBytes = _capturedBytes;
        if (last.Index >= _damagedSnapshot) _damagedSnapshot = null;
        _played.Tell(new SnapshotResult.Saved(new SnapshotId(last, 128 * _random.Between(1, 8), 0)));
        Promise.Holds(_raft.MembershipAt(0).Equals(_raft.MembershipAt(last.Index)), "members from before a snapshot are forgotten (S3)");
    }

    /// <summary>Commands leave room for the next snapshot; or, where that has nothing new to cover, for as much as the last one took.</summary>
    private void Judge(PersistBatch batch)
    {
        foreach (Entry entry in batch.Entries) _sizes[entry.Index] = entry.Size;
        long next = NextSnapshotBytes;
        long leaves = Uncovered > 0 ? next : _raft.Snapshot.IsNone ? next / 2 : _raft.Snapshot.Bytes;
        Promise.Same(
            (batch.FullBelow, batch.LeavesFree, batch.IsBesideSnapshot),
            _policy.IsEnabled ? (next, leaves, _saving is not null) : default,
            "the room that a write leaves");
    }

    private void Pass()
    {
        (long before, long next, bool isLogLong) = (Applied, NextSnapshotBytes, _raft.Log.Bytes > _policy.LogBytesBeside(_raft.Snapshot.Bytes));
        long spared = Math.Max(_raft.Log.Base.Index, _raft.Snapshot.Last.Index - _policy.RetainedEntries);
        long one = _policy.ReserveBytes + next;
        SetRoom(one + next, one + next - 1, one + _appliedBytes - _coveredBytes, one);
        _played.Clear();
        _played.Node.Pump(_played.Now);
        for (long index = before + 1; index <= Applied; index++) _appliedBytes += _sizes[index];
        bool isShort = IsOutOfRoom || _freeBytes < one + next;
        Promise.Same(_raft.IsRoomShort, isShort && _policy.IsEnabled, "whether room counts as short");
        Promise.Holds(isLogLong || isShort || _isWitness || _damagedLog > 0 || _raft.Log.Base.Index <= spared, "a log within its limit retains its entries");
        bool mayAct = MaySave && _played.Now >= _retryAt;
        bool saves = mayAct && (IsOwed() || (_policy.IsEnabled && Uncovered > 0 && IsDue(isLogLong, isShort, spareBytes: _freeBytes - one)));
        bool makesRoom = mayAct && !saves && _policy.IsEnabled && IsOutOfRoom && _played.Now >= _roomAt;
        if (makesRoom) (_roomAt, saves, makesRoom) = (_played.Now + _policy.RetryInterval, Uncovered > 0, Uncovered == 0);
        var save = (SnapshotRequest.Save?)_played.Requests.Find(request => request is SnapshotRequest.Save);
        Promise.Same(
            (save?.Capture.Last.Index, save?.MayUseReserve, _played.Requests.Contains(new SnapshotRequest.MakeRoom())),
            (saves ? Applied : null, saves ? isShort : null, makesRoom),
            "what a pass asks for (a snapshot at, with the reserve, room)");
        if (saves) OnSave();
        _played.Clear();
    }

    private bool IsOwed() => _damagedSnapshot is not null || (_damagedLog > _raft.Snapshot.Last.Index && _damagedLog <= Applied);

    /// <summary>For bytes alone it is due only if it frees a quarter of the log's limit, a quarter of its own size, or more than is left to spare.</summary>
    private bool IsDue(bool isLogLong, bool isShort, long spareBytes)
    {
        long frees = _appliedBytes - _coveredBytes;
        return Uncovered >= (_isWitness ? WitnessEntriesMax : _policy.EntriesMax)
            || (isLogLong && 4 * frees >= _policy.LogBytesMax)
            || (isShort && (4 * frees > _raft.Snapshot.Bytes || frees > spareBytes));
    }
}
